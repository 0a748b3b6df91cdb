//! adopt: makes the database agree with the target branch. It stores the accesses that were given without Muster, and the targets with an
//! empty list. It ends the accesses that the branch does not have any more, up to the number that the order allows.
//! It confirms the edits that the reader of the branch has recorded, and counts them as if it had found them itself.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use api::ops::branch::{AccessName, AdoptState, Adopted};
use api::ops::orders;
use api::ops::partitions::LostEnd;
use model::ids::{OperationId, TargetKey};
use model::state::HandChange;
use pipeline::accesses::{AT_ONCE, Difference, Finding};
use pipeline::relay::{EffectError, Relay};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shared::transactions::access::note_comparison::NoteComparison;
use shared::transactions::command::{Change, Command, CommandOutcome, Concerns};
use shared::transactions::operate::record_command::RecordCommand;

use crate::access::absent::Ending;
use crate::access::adoption::Adoption;
use crate::access::branch::{self, Branch, Cursor, Scope, Targets, Wanted};
use crate::access::differing::{self, record_gone};
use crate::answer::{Answered, OpsAnswer, Shown};
use crate::event::Event;

/// Accesses that a dry run lists.
const SHOWN_MAX: usize = 100;

/// Where the next order continues.
#[derive(Debug, Default, Serialize, Deserialize)]
struct Position {
    #[serde(flatten)]
    branch: Cursor,
    /// The accesses that the earlier orders have ended.
    #[serde(default)]
    ended: usize,
}

#[derive(Debug, Default)]
struct Done {
    adoption: Adoption,
    ending: Ending,
    targets: usize,
    vanished: usize,
    /// The first accesses to adopt.
    shown: Vec<AccessName>,
    unreadable: Shown,
}

pub async fn adopt(relay: &Relay, mut event: Event, stop_at: Instant) -> Answered {
    if event.chooses("only_values") {
        return Box::pin(crate::values::adopt_values::adopt(relay, event, stop_at)).await;
    }
    let (command, orders::Adopt { partition, target_key, end_at_most, take_back: taken_back, after }) = event.signed()?;
    let wanted = Wanted::of(partition, target_key)?;
    let from: Position = branch::after(after.as_deref())?;
    let scope = wanted.scope(relay).await?;
    let followed = scope.follow_first(relay, &from.branch, &command).await?;
    let mut reader = scope.full_reader(relay, from.branch, stop_at).await?;
    if command.dry_run {
        // The plan would take each move that is not followed yet for a removal.
        reader.check(followed)?;
    }
    let mut done = Done::default();
    let mut files_left = 0;
    done.ending.allowed = end_at_most.saturating_sub(from.ended);
    done.adoption.taken_back = taken_back.iter().map(|name| edits::folded(name)).collect();
    let adopting = async {
        while let Some(branch) = done.adoption.next_part(relay, &mut reader, &command, stop_at).await? {
            finish_part(relay, &scope, &reader.expected, &branch, &command, &mut done).await?;
            files_left = branch.found.files_left;
            reader.pass(&branch);
        }
        Ok(())
    };
    let result = adopting.await;
    reader.check(result)?;
    let Done { adoption, ending, targets, vanished, shown, unreadable } = done;
    let change = Change {
        before: Value::Null,
        after: json!(AdoptState { adopted: Some(adoption.adopted), ended: ending.ended.count, accesses: None }),
    };
    let is_dry_run = command.dry_run;
    let outcome = if adoption.adopted + targets + vanished + ending.ended.count == 0 {
        CommandOutcome::Already { state: json!(AdoptState { adopted: None, ended: 0, accesses: Some(adoption.held) }) }
    } else if is_dry_run {
        CommandOutcome::WouldDo { change }
    } else {
        let concerns = Concerns { partition: Some(scope.partition.key.clone()), ..Concerns::default() };
        relay.store.run(&RecordCommand { command, concerns, change }).await?
    };
    let lost_ends = adoption.lost_ends.into_iter().map(|((subject, target), end)| LostEnd {
        subject_id: subject.to_string(),
        target_key: target.to_string(),
        expires_at: Some(end.to_rfc3339()),
    });
    let mut refused = Shown::default();
    refused.extend(adoption.refused.into_values());
    Ok(OpsAnswer::of_record(outcome).and(&Adopted {
        held: adoption.held,
        targets,
        vanished,
        left: adoption.left + files_left,
        refused: refused.sentences(),
        unreadable: unreadable.sentences(),
        unmatched: reader.unmatched(),
        next: branch::next(reader.cursor().map(|branch| Position { branch: branch.clone(), ended: from.ended + ending.ended.count })),
        ended: ending.ended,
        absent: ending.left,
        returned: adoption.returned.into_values().take(SHOWN_MAX).collect(),
        lost_ends: lost_ends.collect(),
        accesses: is_dry_run.then_some(shown),
    }))
}

/// Ends the missing accesses, confirms the recorded edits, and stores the empty targets of a part whose new accesses are stored.
async fn finish_part(
    relay: &Relay,
    scope: &Scope,
    stored: &Targets,
    branch: &Branch,
    command: &Command,
    done: &mut Done,
) -> Result<(), EffectError> {
    let recorder = scope.recorder(relay, command);
    let own = |one: &&Finding| branch.is_certain(one) && scope.has(one);
    let (removed, others): (Vec<&Finding>, Vec<_>) = branch.findings.iter().filter(own).partition(|one| differing::is_removed(one));
    let [mut accepted, left] = done.ending.end(&recorder, &removed).await?;
    let adoption = &mut done.adoption;
    adoption.lost_ends.extend(removed.iter().chain(&others).filter_map(|one| Some((one.key.clone(), differing::lost_end(one)?))));
    for finding in &removed {
        let Some(old) = &finding.recorded else { continue };
        let moved = old.end_lost_by_move(&relay.store).await?;
        let end = old.end_lost_by_rename(branch.findings.iter().filter_map(|one| one.recorded.as_ref())).or(moved);
        adoption.lost_ends.extend(end.map(|end| (finding.key.clone(), end)));
    }
    for &finding in &others {
        if differing::pending(finding).is_some() {
            adoption.refuse(&finding.key, "a request for this edited entry has not ended; wait for it or withdraw it, and adopt again");
        }
        if let Some(edit) = differing::unconfirmed(finding) {
            adoption.held = adoption.held.saturating_sub(1);
            if edit == HandChange::Returned && !adoption.takes_back(finding) {
                adoption.leave_returned(finding);
                continue;
            }
            adoption.adopted += 1;
            adoption.planned.push(finding.key.clone());
        }
        accepted.push(finding);
    }
    let edits: Vec<OperationId> = accepted.into_iter().filter_map(recorded_edit).collect();
    if !command.dry_run {
        for some in edits.chunks(AT_ONCE) {
            relay.store.run(&NoteComparison::Confirmed(some.to_vec())).await?;
        }
    }
    for finding in [left, others].concat() {
        done.vanished += usize::from(record_gone(relay, finding, command).await?);
    }
    let with_access: BTreeSet<String> = branch.found.accesses.keys().map(|(_, target)| target.folded()).collect();
    let all: BTreeMap<String, &TargetKey> = branch.found.targets.iter().map(|target| (target.folded(), target)).collect();
    for (_, target) in all.into_iter().filter(|(folded, _)| !with_access.contains(folded) && !stored.contains_key(folded)) {
        if recorder.create_target(target).await? {
            done.targets += 1;
        }
    }
    let planned = std::mem::take(&mut done.adoption.planned);
    let first = planned.iter().take(SHOWN_MAX - done.shown.len());
    done.shown.extend(first.map(|(subject, target)| AccessName::new(subject, target)));
    done.unreadable.extend(branch.found.unreadable.iter().map(ToString::to_string));
    Ok(())
}

/// The request that stands for the unconfirmed edit which the branch has.
fn recorded_edit(finding: &Finding) -> Option<OperationId> {
    let row = &finding.recorded.as_ref()?.row;
    match (&finding.difference, row.written, row.removed) {
        (Difference::Same, _, Some(_)) => Some(row.last_request.clone()),
        (Difference::Same, Some(_), None) => row.written_by.clone(),
        _ => None,
    }
}
