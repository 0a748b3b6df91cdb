//! forget: replaces each name of a person by a pseudonym, in all tables and histories.
//!
//! The name of the order is marked first, which stops all changes of the person's links. It is removed last, so a repeated order finds the
//! names that are left.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use api::ops::orders;
use api::ops::persons::{ForgottenRows, Pseudonym};
use api::ops::texts;
use model::decide::operate::forgotten::Forgotten;
use model::ids::SubjectId;
use model::proposal::Ending;
use pipeline::relay::Relay;
use serde::Deserialize;
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::persons::names_of;
use shared::store::Store;
use shared::transactions::access::forget::rows::{ForgetRows, ForgetRowsOutcome, TablePosition};
use shared::transactions::access::forget::{EndForgetting, Forget, forgotten};
use shared::transactions::admit::proposals::EndProposal;
use shared::transactions::command::{Change, Command, CommandOutcome};

use crate::access::names::typed::Person;
use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid, wrong};
use crate::settings::rules;

/// Requests that an answer lists.
const SHOWN_MAX: usize = 100;
/// A call of a dry run ends after so many rows, so that their keys fit into its answer. A real run is slower, and its time ends first.
const ROWS_MAX: u64 = 10_000;

/// Where a call continues.
#[derive(Debug)]
struct Position {
    /// The number of names after the present one.
    names_left: usize,
    place: TablePosition,
}

impl Position {
    fn parse(text: &str) -> Option<Self> {
        let (names_left, place) = text.strip_prefix('+').map_or(Some(("0", text)), |rest| rest.split_once(' '))?;
        Some(Self { names_left: names_left.parse().ok()?, place: TablePosition::parse(place)? })
    }
}

impl std::fmt::Display for Position {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        if self.names_left > 0 {
            write!(f, "+{} ", self.names_left)?;
        }
        self.place.fmt(f)
    }
}

fn refuse_name_in_audit(names: &[SubjectId], command: &Command) -> Answered<()> {
    let persons: Vec<Forgotten> = names.iter().map(|name| Forgotten::new(name, "-", &[], &[])).collect();
    if persons.iter().any(|person| person.text(&command.reason).is_some()) {
        let why = "reason contains the person's name, and it stays in the audit; give a reason without the name, such as a ticket number";
        return Err(wrong("reason", why));
    }
    if persons.iter().any(|person| person.id(command.actor.as_str()).is_some()) {
        return Err(wrong("actor", "actor is the person to forget, and stays in the audit; another operator must order it"));
    }
    Ok(())
}

pub async fn forget(relay: &Relay, event: Event, stop_at: Instant) -> Answered {
    let (command, order) = event.signed::<orders::Forget>()?;
    let subject = valid("subject_id", SubjectId::parse(order.subject_id))?;
    let from = order.after.map(|text| Position::parse(&text).ok_or("after must be the `next` of an earlier answer of forget"));
    let from = valid("after", from.transpose())?;
    let store = &relay.store;
    let names = names_of(store, &subject).await?;
    refuse_name_in_audit(&names, &command)?;
    // The links end with the person, so nothing would lead to this name afterwards.
    if from.is_none()
        && names.len() > 1
        && let Some(login) = Person::read(store, &subject, &BTreeSet::new()).await?.subjects.get(1)
    {
        let cure = format!("run `muster link {subject} {login} -m REASON` first, so that Muster forgets it, too");
        return Err(Halt::refused(format!("a link of {subject} names {login} in another form; {cure}")));
    }
    let dry_run = command.dry_run;
    let goes_on = from.is_some();
    let named_in_rules = texts(rules::naming(store, &subject).await?);
    if !goes_on {
        for other in &names[1..] {
            mark_other_name(store, other, &Command { dry_run: true, ..command.clone() }).await?;
        }
    }
    let begin = Forget { subject: subject.clone(), goes_on, command };
    if !goes_on && !dry_run && names.len() == 1 {
        let (person, is_known) = forgotten(store, &subject, &begin.pseudonym()).await?;
        if !is_known {
            // No access had this name. It may still be the name of an operator or a requester, or a typing error.
            let mut found = ForgottenRows::default();
            let rehearsal = Command { dry_run: true, ..begin.command.clone() };
            let next = walk(store, person, TablePosition::default(), &rehearsal, stop_at, &mut found).await?;
            if next.is_none() && found.tally.rows.is_empty() {
                return Ok(OpsAnswer::already(Value::Null).and(&shown(found, goes_on, named_in_rules)));
            }
        }
    }
    let outcome = if goes_on && dry_run {
        CommandOutcome::WouldDo { change: Change { before: Value::Null, after: json!(Pseudonym { pseudonym: Some(begin.pseudonym()) }) } }
    } else {
        store.run(&begin).await.map_err(missing_right)?
    };
    let pseudonym = match &outcome {
        CommandOutcome::Done { change, .. } | CommandOutcome::WouldDo { change } => {
            Pseudonym::deserialize(&change.after).unwrap_or_default().pseudonym
        }
        _ => None,
    };
    let answer = OpsAnswer::from_outcome(outcome, |held| OpsAnswer::refused(held, Value::Null));
    let Some(pseudonym) = pseudonym else { return Ok(answer) };
    let done = replace_names(store, &begin, &pseudonym, from, stop_at).await?;
    Ok(answer.and(&shown(done, goes_on, named_in_rules)))
}

/// The caller needs the keys only to add the answers of several calls.
fn shown(mut done: ForgottenRows, goes_on: bool, named_in_rules: Vec<String>) -> ForgottenRows {
    if !goes_on && done.next.is_none() {
        done.tally.key_hashes.clear();
    }
    done.kept.truncate(SHOWN_MAX);
    ForgottenRows { named_in_rules, ..done }
}

/// Replaces the linked names, and then the name of the order, which has this pseudonym.
async fn replace_names(
    store: &Store,
    order: &Forget,
    pseudonym: &str,
    from: Option<Position>,
    stop_at: Instant,
) -> Answered<ForgottenRows> {
    let command = &order.command;
    let mut done = ForgottenRows::default();
    for (names_left, name) in names_of(store, &order.subject).await?.into_iter().enumerate().rev() {
        let place = match &from {
            Some(from) if from.names_left == names_left => from.place.clone(),
            // A dry run removes no name that it has finished.
            Some(from) if command.dry_run && from.names_left < names_left => continue,
            _ => TablePosition::default(),
        };
        let pseudonym = if names_left == 0 { pseudonym.to_owned() } else { mark_other_name(store, &name, command).await? };
        let (person, _) = forgotten(store, &name, &pseudonym).await?;
        if let Some(place) = walk(store, person, place, command, stop_at, &mut done).await? {
            done.next = Some(Position { names_left, place }.to_string());
            break;
        }
        if !command.dry_run {
            // The outcome does not matter: if another call was faster, the name is removed as well.
            let _ = store.run(&EndForgetting { subject: name, pseudonym }).await?;
        }
    }
    Ok(done)
}

/// Returns the pseudonym of a linked name. Each name has its own, because two names may have had an access to the same target.
async fn mark_other_name(store: &Store, name: &SubjectId, order: &Command) -> Answered<String> {
    let begin = Forget { subject: name.clone(), goes_on: false, command: order.causing("forget", &order.reason) };
    match store.run(&begin).await.map_err(missing_right)? {
        CommandOutcome::Done { change, .. } | CommandOutcome::WouldDo { change } => {
            Ok(Pseudonym::deserialize(&change.after).unwrap_or_default().pseudonym.unwrap_or_else(|| begin.pseudonym()))
        }
        other => {
            let refusal = |held| OpsAnswer::refused(format!("under the linked name {name}, {held}"), Value::Null);
            Err(Halt::Refused(OpsAnswer::from_outcome(other, refusal)))
        }
    }
}

/// Works on one part after another until all rows are done, or the call must end. Returns where to continue.
async fn walk(
    store: &Store,
    person: Forgotten,
    place: TablePosition,
    command: &Command,
    stop_at: Instant,
    done: &mut ForgottenRows,
) -> Result<Option<TablePosition>, StoreError> {
    let person = Arc::new(person);
    let dry_run = command.dry_run;
    let mut next = Some(place);
    while let Some(place) = next.clone() {
        match store.run(&ForgetRows { person: Arc::clone(&person), place, dry_run }).await? {
            // The same rows are tried again after these proposals have ended.
            ForgetRowsOutcome::Done(part) if !dry_run && !part.open_proposals.is_empty() => {
                for proposal in part.open_proposals {
                    let _ = store.run(&EndProposal { proposal, actor: command.actor.clone(), ending: Ending::Forgotten }).await?;
                }
            }
            ForgetRowsOutcome::Done(part) => {
                done.add(part.tally, texts(&part.kept));
                next = part.next;
            }
            ForgetRowsOutcome::Over => next = None,
            // The same rows are tried again, as long as there is time.
            ForgetRowsOutcome::Preempted => {}
        }
        if Instant::now() >= stop_at || dry_run && done.tally.total() >= ROWS_MAX {
            break;
        }
    }
    Ok(next)
}

fn missing_right(error: StoreError) -> Halt {
    let Some(right) = error.missing_right() else { return Halt::Store(error) };
    Halt::refused(format!(
        "the database user of the function ops lacks a right that docs/sql/grants.sql grants ({right}); run the grants again as described \
         in docs/guides/INSTALL.md under \"Upgrade\""
    ))
}
