//! adopt: makes the database agree with the target branch. It stores the accesses that were given without Muster, and the targets with an
//! empty list. It records the accesses that the branch does not have any more.

use std::collections::{BTreeMap, BTreeSet};
use std::convert::Infallible;
use std::time::{Duration, Instant};

use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::StoreError;
use shared::ids::TargetKey;
use shared::read::{spellings, targets};
use shared::transactions::command::{Change, Command, CommandOutcome, Concerns};
use shared::transactions::record_command::RecordCommand;
use shared::transactions::set_target::SetTarget;

use crate::adoption::{self, Adoption};
use crate::answer::{OpsAnswer, Shown};
use crate::branch::{self, Branch, Scope, Wanted};
use crate::differing::{self, Difference, record_gone};
use crate::fields::Fields;

/// The next part of the branch is read only if this much time is left.
const TIME_FOR_PART: Duration = Duration::from_secs(10);
/// Accesses that a dry run lists.
const SHOWN_MAX: usize = 100;

#[derive(Debug, Default)]
struct Done {
    adoption: Adoption,
    /// Accesses on the branch that the database has already.
    held: usize,
    targets: usize,
    vanished: usize,
    /// The first accesses to adopt.
    shown: Vec<Value>,
    unreadable: Shown,
}

pub async fn adopt(relay: &Relay, mut fields: Fields, stop_at: Instant) -> Result<OpsAnswer, StoreError> {
    let command = fields.command("adopt");
    let (wanted, cursor) = (Wanted::taken(&mut fields), branch::after(&mut fields));
    let problems = fields.end(Vec::new());
    let (Some(command), Some(wanted), true) = (command, wanted, problems.is_empty()) else {
        return Ok(OpsAnswer::malformed(problems));
    };
    let scope = match wanted.scope(relay).await? {
        Ok(scope) => scope,
        Err(missing) => return Ok(OpsAnswer::refused(missing, Value::Null)),
    };
    let (mut reader, stored) = (scope.reader(cursor), scope.targets(relay).await?);
    let (mut done, mut files_left, mut is_first) = (Done::default(), 0, true);
    while reader.cursor().is_some() && (is_first || Instant::now() + TIME_FOR_PART < stop_at) {
        let outcome = match reader.read(relay).await? {
            Ok(branch) => adopt_part(relay, &scope, &stored, &branch, &command, stop_at, &mut done).await?.map(|()| branch),
            Err(error) => Err(format!("the target branch could not be read, so nothing was written: {error}")),
        };
        match outcome {
            Ok(_) if done.adoption.unreached > 0 => break,
            Ok(branch) => {
                done.held += branch.found.accesses.len() - branch.without_access().count();
                done.unreadable.extend(&branch.found.unreadable);
                files_left = branch.found.files_left;
                reader.pass(&branch);
            }
            Err(why) if is_first => return Ok(OpsAnswer::refused(why, Value::Null)),
            // The next order begins with this part.
            Err(_) => break,
        }
        is_first = false;
    }
    let Done { adoption, held, targets, vanished, shown, unreadable } = done;
    let change = Change { before: Value::Null, after: json!({ "adopted": adoption.adopted }) };
    let is_dry_run = command.dry_run;
    let outcome: CommandOutcome<Infallible> = if shown.is_empty() && targets + vanished == 0 {
        CommandOutcome::Already { state: json!({ "accesses": held }) }
    } else if is_dry_run {
        CommandOutcome::WouldDo { change }
    } else {
        let concerns = Concerns { partition: Some(scope.partition.key.clone()), ..Concerns::default() };
        relay.store.run(&RecordCommand { command, concerns, change }).await?
    };
    let mut refused = Shown::default();
    refused.extend(adoption.refused.into_values());
    let answer = OpsAnswer::from_outcome(outcome, |never| match never {})
        .with("held", json!(held))
        .with("targets", json!(targets))
        .with("vanished", json!(vanished))
        .with("left", json!(adoption.preempted + adoption.unreached + files_left))
        .with("refused", refused.sentences())
        .with("unreadable", unreadable.sentences())
        .with("unmatched", json!(reader.unmatched()))
        // Accesses that changed meanwhile are in a part that is done, so the next order must begin at the start.
        .with("next", branch::next(reader.cursor().filter(|_| adoption.preempted == 0)));
    Ok(if is_dry_run { answer.with("accesses", shown.into()) } else { answer })
}

/// The error says why nothing of this part was written.
async fn adopt_part(
    relay: &Relay,
    scope: &Scope,
    stored: &[TargetKey],
    branch: &Branch,
    command: &Command,
    stop_at: Instant,
    done: &mut Done,
) -> Result<Result<(), String>, StoreError> {
    let compared = match differing::of_part(relay, scope, stored, branch).await? {
        Ok(compared) => compared,
        Err(error) => return Ok(Err(format!("the target branch could not be read, so nothing was written: {error}"))),
    };
    if let Err(why) = adoption::adopt(relay, scope, branch, command, stop_at, &mut done.adoption).await? {
        return Ok(Err(why));
    }
    let found = branch.without_access().take(SHOWN_MAX - done.shown.len());
    done.shown.extend(found.map(|((subject, target), _)| json!({ "subject_id": subject, "target_key": target })));
    // An unreadable file may hide an entry.
    let is_hidden = |access: &shared::read::accesses::Access| {
        access.granted.undo.iter().any(|file| branch.found.unreadable.iter().any(|sentence| sentence.starts_with(&file.path)))
    };
    for (access, difference) in compared.differing.iter().filter(|(access, _)| !is_hidden(access)) {
        // A grant by the layout writes its entry over any other. A grant of a file or with its own edits would be refused.
        if matches!(difference, Difference::Gone) || access.granted.entries.is_some() {
            done.vanished += usize::from(record_gone(relay, access, command).await?);
        }
    }
    let known: BTreeSet<String> =
        stored.iter().chain(branch.found.accesses.keys().map(|(_, target)| target)).map(TargetKey::folded).collect();
    let empty: BTreeMap<String, &TargetKey> = branch.found.targets.iter().map(|target| (target.folded(), target)).collect();
    for (_, target) in empty.into_iter().filter(|(folded, _)| !known.contains(folded)) {
        done.targets += usize::from(create_target(relay, scope, target, command).await?);
    }
    Ok(Ok(()))
}

/// Returns whether the target is new. A target of another partition stays there.
async fn create_target(relay: &Relay, scope: &Scope, target: &TargetKey, order: &Command) -> Result<bool, StoreError> {
    if targets::target(&relay.store, &spellings::target(&relay.store, target).await?).await?.is_some() {
        return Ok(false);
    }
    let command = order.causing("set_target", &order.reason);
    let transaction =
        SetTarget { target: target.clone(), partition: Some(scope.partition.key.clone()), capacity: None, closed: None, command };
    Ok(matches!(relay.store.run(&transaction).await?, CommandOutcome::Done { .. } | CommandOutcome::WouldDo { .. }))
}
