//! Reads what Muster could not record of the commits after a backup, and sets the expiries that had to wait for a request.

use model::ids::OperationId;
use model::moment::Moment;
use shared::StoreError;
use shared::read::access::comparisons;
use shared::read::access::recorded::{self, Recorded};
use shared::read::partitions::Partition;
use shared::read::sweep::unread;
use shared::store::Store;
use shared::transactions::access::adopt::{AccessState, Present};
use shared::transactions::access::by_hand::{Committed, HandEdit};
use shared::transactions::command::Command;
use shared::transactions::values::record_lost::{Gaps, UnappliedExpiry};

use crate::accesses::Recorder;
use crate::forge::{Commit, ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};

/// The gaps of these commits, in the opposite order.
///
/// # Errors
/// The database did not answer.
pub async fn of_commits(store: &Store, commits: Vec<Commit>) -> Result<Vec<(String, Gaps)>, StoreError> {
    let mut all = Vec::new();
    for commit in commits.into_iter().rev() {
        let gaps = Gaps::of_commit(store, &commit.id).await?;
        all.push((commit.id, gaps));
    }
    Ok(all)
}

/// Returns the accesses that still lack their expiry, because a request for them has not ended.
///
/// # Errors
/// If the database or the forge does not answer.
pub async fn set_postponed_expiries(
    relay: &Relay,
    partition: &Partition,
    all: &[(String, Gaps)],
    command: &Command,
) -> Result<Vec<Recorded>, EffectError> {
    let store = &relay.store;
    let postponed: Vec<&UnappliedExpiry> =
        all.iter().flat_map(|(_, gaps)| gaps.expiries.iter().filter(move |expiry| gaps.is_postponed(expiry))).collect();
    if postponed.is_empty() {
        return Ok(Vec::new());
    }
    // Only a comparison with the head records the entry of an access whose request has ended since.
    let project = ProjectRef::of(&partition.settings);
    super::catch_up(relay, &project).await?;
    let is_behind = !unread::of_branch(store, &project.path, &project.target_branch).await?.is_empty()
        || !comparisons::due(store, &project.path, &project.target_branch, None).await?.is_empty();

    let places = partition.settings.places();
    let recorder = Recorder { store, partition, places: &places, command, compared: None, landed_at: None };
    let mut open = Vec::new();
    for UnappliedExpiry { subject_id, target_key, expires_at } in postponed {
        let Ok(until) = Moment::parse(expires_at) else { continue };
        let Some(access) = recorded::of_names(store, &[(subject_id.clone(), target_key.clone())]).await?.pop() else { continue };
        let row = &access.row;
        let ends_in_time = row.in_force && row.expires_at.is_some_and(|end| end <= until.max(row.now));
        if row.partition_key != partition.key || ends_in_time {
            continue;
        }

        if access.is_underway() || row.in_force && !recorder.store(vec![ending_at(&access, until)]).await? {
            open.push(access);
        } else if !row.in_force && is_behind {
            return Err(ForgeError::Busy { detail: format!("the entries of {target_key} are not compared yet") }.into());
        }
    }
    Ok(open)
}

/// Muster does not know which role the person had before the lost grant, so none returns.
fn ending_at(access: &Recorded, until: Moment) -> Present {
    let row = &access.row;
    let mut change = access.granted.clone();
    change.is_temporary = false;
    change.earlier = None;

    let by = row.commit_sha.clone().map(|commit| Committed { commit, author: row.author.clone() });
    Present {
        subject: row.subject_id.clone(),
        target: row.target_key.clone(),
        operation: OperationId::new(),
        change,
        expires_at: Some(until),
        from: Some(AccessState { status: row.status, version: row.version }),
        by_hand: row.written.map(|kind| HandEdit { kind, by, carried_from: None, unreviewed_since: None }),
    }
}
