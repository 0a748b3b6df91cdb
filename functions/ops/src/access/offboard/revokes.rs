//! Admits a revoke for each recorded access of the person. It calls no forge.

use api::ops::persons::Revoke;
use model::ids::{OperationId, PartitionKey, RequestKey, SubjectId};
use model::request::Request;
use model::state::{Action, OperationStatus};
use pipeline::relay::Relay;
use shared::StoreError;
use shared::read::access::accesses::{Unended, unended};
use shared::read::partitions::Partition;
use shared::transactions::admit::due_return::EndDueReturn;
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_or_rehearse};
use shared::transactions::command::Command;
use shared::transactions::settle::recover::{Recover, RecoverOutcome, RecoverTo};

use super::{Report, listed_revoke};

/// How often an access is read and revoked, if other requests or rounds change it at the same time.
const TRIES_MAX: u32 = 4;

/// Admits the revokes in all partitions, so that they land even if the caller stops, or the forge does not answer now.
///
/// It starts no round and reports no refusal: [`revoke_all`] does both when the branch is read. Without that, the schedule starts the round.
pub(super) async fn revoke_recorded(
    relay: &Relay,
    open: &[Partition],
    subjects: &[SubjectId],
    command: &Command,
) -> Result<Vec<Revoke>, StoreError> {
    let mut report = Report::default();
    for partition in open {
        admit_revokes(relay, &partition.key, subjects, command, &mut report).await?;
    }
    Ok(report.requests)
}

/// Makes sure that each recorded access of the person in this partition has a revoke under way, and starts a round.
pub(super) async fn revoke_all(
    relay: &Relay,
    partition: &PartitionKey,
    subjects: &[SubjectId],
    command: &Command,
    report: &mut Report,
) -> Result<(), StoreError> {
    let known = report.requests.len();
    admit_revokes(relay, partition, subjects, command, report).await?;

    // If this call fails, the schedule starts the round.
    if report.requests.len() > known
        && !command.dry_run
        && let Err(error) = relay.outbound.start_round(partition).await
    {
        tracing::warn!(event = "round_not_started", %partition, error);
    }
    Ok(())
}

/// A refusal whose cause can be a change of the access after it was read.
struct LostRace {
    access: Unended,
    why: String,
    is_transient: bool,
}

async fn admit_revokes(
    relay: &Relay,
    partition: &PartitionKey,
    subjects: &[SubjectId],
    command: &Command,
    report: &mut Report,
) -> Result<(), StoreError> {
    let mut lost: Vec<LostRace> = Vec::new();
    for _ in 0..TRIES_MAX {
        for LostRace { access, .. } in lost {
            report.seen.remove(&(access.subject, access.target));
        }
        lost = Box::pin(try_revokes(relay, partition, subjects, command, report)).await?;
        if lost.is_empty() {
            break;
        }
    }

    for LostRace { access, why, is_transient } in lost {
        report.refuse(format!("{}: {why}", access.target), is_transient);
    }
    Ok(())
}

/// Reads and revokes the accesses that the report has not seen yet.
async fn try_revokes(
    relay: &Relay,
    partition: &PartitionKey,
    subjects: &[SubjectId],
    command: &Command,
    report: &mut Report,
) -> Result<Vec<LostRace>, StoreError> {
    let mut accesses = Vec::new();
    for subject in subjects {
        accesses.extend(unended(&relay.store, subject).await?);
    }
    accesses.retain(|access| access.partition == *partition && report.seen.insert((access.subject.clone(), access.target.clone())));
    let has_revoke = |access: &Unended| {
        access.action == Action::Revoke
            && matches!(access.status, OperationStatus::Waiting | OperationStatus::InBatch | OperationStatus::Failed)
    };
    let (revoked, others): (Vec<Unended>, Vec<Unended>) = accesses.into_iter().partition(has_revoke);
    let shown = |access: &Unended, operation: Option<&OperationId>| listed_revoke(partition, &access.subject, &access.target, operation);
    let mut lost = Vec::new();
    for access in &revoked {
        // Without this, an earlier role could return after `unlock`.
        relay.store.run_or_rehearse(&EndDueReturn { revoke: access.operation.clone() }, command.dry_run).await?;
        if access.withdraw_requested {
            let why = format!("its revoke {} is being withdrawn; run `muster offboard` again in a minute", access.operation);
            lost.push(LostRace { access: access.clone(), why, is_transient: true });
            continue;
        }
        if access.status == OperationStatus::Failed {
            let again = Recover {
                operation: access.operation.clone(),
                version: access.version,
                to: RecoverTo::Waiting,
                actor: command.actor.clone(),
            };
            if relay.store.run_or_rehearse(&again, command.dry_run).await? != RecoverOutcome::Recovered {
                let why = format!("its revoke has failed, and Muster cannot send it again now; see `muster why {}`", access.operation);
                lost.push(LostRace { access: access.clone(), why, is_transient: false });
                continue;
            }
        }
        report.requests.push(shown(access, Some(&access.operation)));
    }
    let members: Vec<Member> = others.iter().map(|access| revoke(access, command, Removal::UndoGrant)).collect::<Result<_, _>>()?;
    for (access, answer) in others.iter().zip(admit_or_rehearse(&relay.store, &members, Terms::STRICT_TARGETS, command.dry_run).await) {
        let is_listed = report.entries.iter().any(|entry| entry.target_key == access.target.as_str());
        let answer = match answer {
            // Muster cannot undo the grant, but the layout finds the entries.
            Ok(AdmitOutcome::PathRefused { .. }) if is_listed => {
                let member = [revoke(access, command, Removal::ByPlaces)?];
                let mut answers = admit_or_rehearse(&relay.store, &member, Terms::STRICT_TARGETS, command.dry_run).await;
                answers.pop().unwrap_or(Ok(AdmitOutcome::Unknown))
            }
            other => other,
        };
        match answer {
            Ok(AdmitOutcome::Admitted(_)) if command.dry_run => report.requests.push(shown(access, None)),
            Ok(AdmitOutcome::Admitted(admission)) => report.requests.push(shown(access, Some(&admission.operation))),
            Ok(AdmitOutcome::PathRefused { problems }) => report.refused.push(format!("{}: {}", access.target, problems.join("; "))),
            Ok(other) => {
                let why = format!("{}; run `muster offboard` again", why_refused(&other));
                lost.push(LostRace { access: access.clone(), why, is_transient: matches!(other, AdmitOutcome::Preempted) });
            }
            Err(error) => report.refuse(format!("{}: {error}; run `muster offboard` again", access.target), error.is_fault()),
        }
    }
    Ok(lost)
}

fn why_refused(outcome: &AdmitOutcome) -> &'static str {
    match outcome {
        AdmitOutcome::BindingHeld { .. } | AdmitOutcome::Preempted => "another request has changed the access at the same time",
        AdmitOutcome::PartitionClosed { .. } => "its partition is closed",
        AdmitOutcome::Unknown => "the database has not confirmed the revoke",
        _ => "Muster has not accepted the revoke",
    }
}

/// How a revoke finds what it removes.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Removal {
    UndoGrant,
    ByPlaces,
}

fn revoke(access: &Unended, command: &Command, removal: Removal) -> Result<Member, StoreError> {
    let operation = OperationId::new();
    let reason = Some(Request::offboard_reason(&command.reason));
    let offboarding = if removal == Removal::ByPlaces {
        Request::offboarding_by_places(access.subject.clone(), access.target.clone())
    } else {
        Request::offboarding(access.subject.clone(), access.target.clone())
    };
    let request = Request { ordered_by: command.person.clone(), reason, ..offboarding };
    Ok(Member {
        principal: command.actor.clone(),
        key: RequestKey::parse(format!("offboard:{operation}"))?,
        operation,
        request,
        is_operator: true,
        caller: None,
        // An offboard ends the access in any state.
        read_version: None,
        forbidden_file: None,
    })
}
