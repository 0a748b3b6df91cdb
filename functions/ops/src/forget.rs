//! forget: replaces a person's name by a pseudonym, in all tables and histories.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use pipeline::relay::Relay;
use serde::Deserialize;
use serde_json::{Value, json};
use shared::StoreError;
use shared::answers::ops::persons::{ForgottenRows, Pseudonym};
use shared::answers::ops::texts;
use shared::decide::forgotten::Forgotten;
use shared::ids::{OperationId, Principal, SubjectId};
use shared::store::Store;
use shared::transactions::command::{Change, CommandOutcome};
use shared::transactions::forget::rows::{ForgetRows, ForgetRowsOutcome, Place};
use shared::transactions::forget::{EndForgetting, Forget, forgotten};
use shared::transactions::proposals::{EndProposal, Ending};

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::fields::Fields;
use crate::rules;

/// Requests that an answer lists.
const SHOWN_MAX: usize = 100;

/// The result of one call.
#[derive(Debug, Default)]
struct Done {
    rows: BTreeMap<&'static str, u64>,
    kept: Vec<OperationId>,
    /// Where the next call continues; `None`: all rows are done.
    next: Option<Place>,
}

impl Done {
    fn shown(&self, named_in_rules: Vec<String>) -> ForgottenRows {
        ForgottenRows {
            rows: self.rows.iter().map(|(table, count)| ((*table).to_owned(), *count)).collect(),
            kept: texts(self.kept.iter().take(SHOWN_MAX)),
            next: self.next.as_ref().map(ToString::to_string),
            named_in_rules,
        }
    }
}

pub async fn forget(relay: &Relay, mut fields: Fields, stop_at: Instant) -> Answered {
    let command = fields.command("forget");
    let subject = fields.needed_id("subject_id", SubjectId::parse);
    let place = fields.parsed("after", |text| Place::parse(text).ok_or("after must be the `next` of an earlier answer of forget"));
    if let (Some(command), Some(subject)) = (&command, &subject) {
        let person = Forgotten::new(subject, "-", &[], &[]);
        if person.text(&command.reason).is_some() {
            fields.wrong(
                "reason contains the person's name, and it stays in the audit; give a reason without the name, such as a ticket number",
            );
        }
        if person.id(command.actor.as_str()).is_some() {
            fields.wrong("actor is the person to forget, and stays in the audit; another operator must order it");
        }
    }
    let (command, subject) = fields.checked(command.zip(subject))?;
    let store = &relay.store;
    let (dry_run, goes_on) = (command.dry_run, place.is_some());
    let place = place.unwrap_or_default();
    let (actor, named_in_rules) = (command.actor.clone(), texts(rules::naming(store, &subject).await?));
    let begin = Forget { subject: subject.clone(), goes_on, command };
    if !goes_on && !dry_run {
        let (person, is_known) = forgotten(store, &subject, &begin.pseudonym()).await?;
        if !is_known {
            // No access had this name. It may still be the name of an operator or a requester, or a typing error.
            let found = walk(store, person, place.clone(), true, &actor, stop_at).await?;
            if found.next.is_none() && found.rows.is_empty() {
                return Ok(OpsAnswer::already(Value::Null).and(&found.shown(named_in_rules)));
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
    let (person, _) = forgotten(store, &subject, &pseudonym).await?;
    let done = walk(store, person, place, dry_run, &actor, stop_at).await?;
    if done.next.is_none() && !dry_run {
        // The outcome does not matter: if another call was faster, the name is removed as well.
        let _ = store.run(&EndForgetting { subject, pseudonym }).await?;
    }
    Ok(answer.and(&done.shown(named_in_rules)))
}

/// Works on one part after another until all rows are done, or the time is over.
async fn walk(
    store: &Store,
    person: Forgotten,
    place: Place,
    dry_run: bool,
    actor: &Principal,
    stop_at: Instant,
) -> Result<Done, StoreError> {
    let person = Arc::new(person);
    let mut done = Done { next: Some(place), ..Done::default() };
    while let Some(place) = done.next.clone() {
        match store.run(&ForgetRows { person: Arc::clone(&person), place, dry_run }).await? {
            // The same rows are tried again after these proposals have ended.
            ForgetRowsOutcome::Done(part) if !dry_run && !part.open_proposals.is_empty() => {
                for proposal in part.open_proposals {
                    let _ = store.run(&EndProposal { proposal, actor: actor.clone(), ending: Ending::Forgotten }).await?;
                }
            }
            ForgetRowsOutcome::Done(part) => {
                for (table, rows) in part.rows {
                    *done.rows.entry(table).or_default() += rows;
                }
                done.kept.extend(part.kept);
                done.next = part.next;
            }
            ForgetRowsOutcome::Over => done.next = None,
            // The same rows are tried again, as long as there is time.
            ForgetRowsOutcome::Preempted => {}
        }
        if Instant::now() >= stop_at {
            break;
        }
    }
    Ok(done)
}

fn missing_right(error: StoreError) -> Halt {
    let Some(right) = error.missing_right() else { return Halt::Store(error) };
    Halt::refused(format!(
        "the database user of the function ops lacks a right that docs/sql/grants.sql grants ({right}); run the grants again as described \
         in docs/guides/INSTALL.md under \"Upgrade\""
    ))
}
