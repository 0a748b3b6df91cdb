//! adopt: makes the database agree with the target branch. It stores the accesses that were given without Muster, and the targets with an
//! empty list. It ends the accesses that the branch does not have any more, up to the number that the order allows.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use api::ops::branch::{AccessName, AdoptState, Adopted};
use model::ids::TargetKey;
use pipeline::relay::{EffectError, Relay};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::access::accesses::Access;
use shared::read::{spellings, targets};
use shared::transactions::command::{Change, Command, CommandOutcome, Concerns};
use shared::transactions::operate::record_command::RecordCommand;
use shared::transactions::operate::set_target::SetTarget;

use crate::absent::{Ending, is_absent};
use crate::adoption::Adoption;
use crate::answer::{Answered, OpsAnswer, Shown};
use crate::branch::{self, Branch, Cursor, Scope, Targets, Wanted};
use crate::differing::{self, Difference, record_gone};
use crate::fields::Fields;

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

pub async fn adopt(relay: &Relay, mut fields: Fields, stop_at: Instant) -> Answered {
    if fields.flag("only_values") == Some(true) {
        return Box::pin(crate::adopt_values::adopt(relay, fields, stop_at)).await;
    }
    let command = fields.command("adopt");
    let wanted = Wanted::taken(&mut fields);
    let from = branch::after::<Position>(&mut fields);
    let end_at_most = usize::try_from(fields.number("end_at_most").unwrap_or_default()).unwrap_or(usize::MAX);
    let (command, wanted) = fields.checked(command.zip(wanted))?;
    let scope = wanted.scope(relay).await?;
    let mut reader = scope.reader(from.branch, Some(stop_at));
    let stored = scope.targets(relay).await?;
    let mut done = Done::default();
    let mut files_left = 0;
    done.ending.allowed = end_at_most.saturating_sub(from.ended);
    let adopting = async {
        while let Some(branch) = done.adoption.next_part(relay, &mut reader, &command, stop_at).await? {
            finish_part(relay, &scope, &stored, &branch, &command, &mut done).await?;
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
        accesses: is_dry_run.then_some(shown),
    }))
}

/// Ends or records the missing accesses, and stores the empty targets of a part whose new accesses are stored.
async fn finish_part(
    relay: &Relay,
    scope: &Scope,
    stored: &Targets,
    branch: &Branch,
    command: &Command,
    done: &mut Done,
) -> Result<(), EffectError> {
    let compared = differing::of_part(relay, scope, stored, branch).await?;
    // `Difference::Hidden` covers only a grant by the layout that has no entry. A grant's own edit, or a changed entry, can also lie
    // in an unreadable file.
    let wrote_unreadable_file = |access: &Access| {
        access.granted.undo.iter().any(|file| branch.found.unreadable.iter().any(|sentence| sentence.starts_with(&file.path)))
    };
    let mut absent = Vec::new();
    let mut vanished = Vec::new();
    for (access, difference) in compared.differing.iter().filter(|(access, _)| !wrote_unreadable_file(access)) {
        match difference {
            _ if is_absent(access, difference, branch) => absent.push(access),
            Difference::Gone | Difference::Rewritten => vanished.push(access),
            // A grant by the layout writes its entry over any other. A grant of a file or with its own edits would be refused.
            Difference::Changed { .. } if access.granted.listed.is_some() => vanished.push(access),
            Difference::Changed { .. } | Difference::Hidden => {}
        }
    }
    vanished.extend(done.ending.end(relay, &scope.partition.key, &absent, command).await?);
    for access in vanished {
        if record_gone(relay, access, command).await? {
            done.vanished += 1;
        }
    }
    let with_access: BTreeSet<String> = branch.found.accesses.keys().map(|(_, target)| target.folded()).collect();
    let all: BTreeMap<String, &TargetKey> = branch.found.targets.iter().map(|target| (target.folded(), target)).collect();
    for (_, target) in all.into_iter().filter(|(folded, _)| !with_access.contains(folded) && !stored.contains_key(folded)) {
        if create_target(relay, scope, target, command).await? {
            done.targets += 1;
        }
    }
    let planned = std::mem::take(&mut done.adoption.planned);
    let first = planned.iter().take(SHOWN_MAX - done.shown.len());
    done.shown.extend(first.map(|(subject, target)| AccessName::new(subject, target)));
    done.unreadable.extend(&branch.found.unreadable);
    Ok(())
}

/// Returns whether the target is new. A target of another partition stays there.
async fn create_target(relay: &Relay, scope: &Scope, target: &TargetKey, order: &Command) -> Result<bool, StoreError> {
    if targets::target(&relay.store, &spellings::target(&relay.store, target).await?).await?.is_some() {
        return Ok(false);
    }
    let command = order.causing("set_target", &order.reason);
    let transaction = SetTarget {
        target: target.clone(),
        partition: Some(scope.partition.key.clone()),
        capacity: None,
        closed: None,
        only_if_absent: true,
        command,
    };
    Ok(matches!(relay.store.run(&transaction).await?, CommandOutcome::Done { .. } | CommandOutcome::WouldDo { .. }))
}
