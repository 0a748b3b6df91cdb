//! adopt: makes the database agree with the target branch. It stores the accesses that were given without Muster, and the targets with an
//! empty list. It records the accesses that the branch does not have any more.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use pipeline::relay::{EffectError, Relay};
use serde_json::{Value, json};
use shared::StoreError;
use shared::answers::ops::branch::{AccessName, AdoptState, Adopted};
use shared::ids::TargetKey;
use shared::read::{spellings, targets};
use shared::transactions::command::{Change, Command, CommandOutcome, Concerns};
use shared::transactions::record_command::RecordCommand;
use shared::transactions::set_target::SetTarget;

use crate::adoption::Adoption;
use crate::answer::{Answered, OpsAnswer, Shown};
use crate::branch::{self, Branch, Scope, Targets, Wanted};
use crate::differing::{self, Difference, record_gone};
use crate::fields::Fields;

/// Accesses that a dry run lists.
const SHOWN_MAX: usize = 100;

#[derive(Debug, Default)]
struct Done {
    adoption: Adoption,
    targets: usize,
    vanished: usize,
    /// The first accesses to adopt.
    shown: Vec<AccessName>,
    unreadable: Shown,
}

pub async fn adopt(relay: &Relay, mut fields: Fields, stop_at: Instant) -> Answered {
    let command = fields.command("adopt");
    let (wanted, cursor) = (Wanted::taken(&mut fields), branch::after(&mut fields));
    let (command, wanted) = fields.checked(command.zip(wanted))?;
    let scope = wanted.scope(relay).await?;
    let (mut reader, stored) = (scope.reader(cursor, Some(stop_at)), scope.targets(relay).await?);
    let (mut done, mut files_left) = (Done::default(), 0);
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
    let Done { adoption, targets, vanished, shown, unreadable } = done;
    let change = Change { before: Value::Null, after: json!(AdoptState { adopted: Some(adoption.adopted), accesses: None }) };
    let is_dry_run = command.dry_run;
    let outcome = if shown.is_empty() && adoption.adopted + targets + vanished == 0 {
        CommandOutcome::Already { state: json!(AdoptState { adopted: None, accesses: Some(adoption.held) }) }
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
        next: branch::next(reader.cursor()),
        accesses: is_dry_run.then_some(shown),
    }))
}

/// Records the missing accesses and the empty targets of a part whose new accesses are stored.
async fn finish_part(
    relay: &Relay,
    scope: &Scope,
    stored: &Targets,
    branch: &Branch,
    command: &Command,
    done: &mut Done,
) -> Result<(), EffectError> {
    let compared = differing::of_part(relay, scope, stored, branch).await?;
    // An unreadable file may hide an entry.
    let is_hidden = |access: &shared::read::accesses::Access| {
        access.granted.undo.iter().any(|file| branch.found.unreadable.iter().any(|sentence| sentence.starts_with(&file.path)))
    };
    for (access, difference) in compared.differing.iter().filter(|(access, _)| !is_hidden(access)) {
        // A grant by the layout writes its entry over any other. A grant of a file or with its own edits would be refused.
        if matches!(difference, Difference::Gone) || access.granted.listed.is_some() {
            done.vanished += usize::from(record_gone(relay, access, command).await?);
        }
    }
    let with_access: BTreeSet<String> = branch.found.accesses.keys().map(|(_, target)| target.folded()).collect();
    let all: BTreeMap<String, &TargetKey> = branch.found.targets.iter().map(|target| (target.folded(), target)).collect();
    for (_, target) in all.into_iter().filter(|(folded, _)| !with_access.contains(folded) && !stored.contains_key(folded)) {
        done.targets += usize::from(create_target(relay, scope, target, command).await?);
    }
    let found = branch.without_access().take(SHOWN_MAX - done.shown.len());
    done.shown.extend(found.map(|((subject, target), _)| AccessName::new(subject, target)));
    done.adoption.adopted += if command.dry_run { branch.without_access().count() } else { 0 };
    done.unreadable.extend(&branch.found.unreadable);
    Ok(())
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
