//! A step of `offboard` in a partition: finds the person's entries on the target branch, and adopts them.

use std::time::Instant;

use api::ops::persons::ProbableEntry;
use model::decide::claim::render::Members;
use model::ids::{OperationId, SubjectId, TargetKey};
use model::request::{Change, Purpose, RevokeChange, Undoing};
use pipeline::contents::first_rendering;
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::access::logins;
use shared::transactions::command::Command;

use super::{Report, entries_of, leaves_call_to_next_order, listed_revoke};
use crate::access::adoption::Adoption;
use crate::access::branch::{Branch, Cursor, Scope};

/// Finds and adopts the entries of all names of the person. Returns where to continue, if the time or the rate limit is used up.
pub(super) async fn read_branch(
    relay: &Relay,
    scope: &Scope,
    cursor: Cursor,
    command: &Command,
    stop_at: Instant,
    report: &mut Report,
) -> Result<Option<Cursor>, StoreError> {
    let key = &scope.partition.key;
    // The entries must go, also if the new commits cannot be read.
    let _ = scope.follow_first(relay, &cursor, command).await?;
    let mut reader = scope.reader(cursor, Some(stop_at));
    let mut adoption = Adoption { planned_targets: report.planned_targets.clone(), ..Adoption::default() };
    reader.has_progressed = report.has_progressed;
    let reading = async {
        while let Some(branch) = adoption.next_part(relay, &mut reader, command, stop_at).await? {
            if command.dry_run {
                Box::pin(try_removals(relay, scope, &branch, report)).await?;
            }
            for (subject, target) in adoption.planned.drain(..) {
                report.requests.push(listed_revoke(key, &subject, &target, None));
                report.planned_targets.insert(target.folded(), key.clone());
            }
            for ((name, target), found) in &branch.probable {
                let is_typed = scope.person.as_ref().is_some_and(|person| person.is_typed(name.as_str()));
                if !is_typed && scope.person.as_ref().is_some_and(|person| !person.is_probable(name.as_str())) {
                    report.similar.insert(name.to_string());
                } else if is_typed || !logins::has_owner(&relay.store, name).await? {
                    let probable = |entry| ProbableEntry { name: name.to_string(), entry };
                    report.probable.extend(entries_of(key, target, found).into_iter().map(probable));
                }
            }
            report.add(key, &branch);
            reader.pass(&branch);
        }
        Ok(())
    };
    let result: Result<(), EffectError> = reading.await;
    match result {
        Ok(()) => {}
        Err(EffectError::Store(error)) => return Err(error),
        Err(EffectError::Forge(error)) if reader.has_progressed && leaves_call_to_next_order(&error, stop_at) => {}
        // The recorded accesses are revoked nevertheless.
        Err(EffectError::Forge(error)) => {
            report.refuse_branch(key, &error);
            return Ok(None);
        }
    }
    report.has_progressed = true;
    report.refused.extend(adoption.refused.into_values());
    Ok(reader.cursor().cloned())
}

/// Renders the removal of the entries as a round does, and reports those that it refuses.
async fn try_removals(relay: &Relay, scope: &Scope, branch: &Branch, report: &mut Report) -> Result<(), EffectError> {
    let revoke = |(subject, target): &(SubjectId, TargetKey)| {
        let purpose = Some(Purpose::of(places::Access { subject: subject.to_string(), target: target.to_string() }));
        let undoing = Some(Undoing { needs_file: true, is_offboard: true });
        (OperationId::new(), Change::Revoke(RevokeChange { removes_entries: true, undoing, purpose, ..RevokeChange::default() }))
    };
    let members: Members = branch.found.accesses.keys().map(revoke).collect();
    if members.is_empty() {
        return Ok(());
    }
    let project = scope.project();
    let prefixes = &scope.partition.settings.allowed_prefixes;
    let (_, rendered) =
        first_rendering(project.at(&*relay.forge, &branch.commit), &scope.places, &members, prefixes, &scope.partition.settings.secrets)
            .await?;
    report.refused.extend(rendered.expelled.iter().map(|one| format!("partition {}: {}", scope.partition.key, one.reason)));
    Ok(())
}
