//! The list of a period: from when it is complete, and its pages.
//!
//! The statements order only the accesses, and a page can begin and end among the grants of one.

use model::ids::{PartitionKey, Principal, SubjectId, TargetKey};
use model::moment::Moment;
use model::state::AccessStatus;
use serde_json::json;

use super::statements::BY_KEYS;
use super::{AccessCursor, AccessFilter, AccessView, view_from};
use crate::error::StoreError;
use crate::read::spellings;
use crate::read::view::Page;
use crate::store::Store;

/// The ids of requests are in the order of their times. Muster knows the commit of each entry that it records by itself.
const READ_LAST_ADOPTION: &str = "/* access_list.read_last_adoption */ SELECT adopted.settled_at FROM audit_record record FORCE INDEX (PRIMARY) \
    STRAIGHT_JOIN operation adopted FORCE INDEX (PRIMARY) ON adopted.operation_id = record.operation_id \
    LEFT JOIN hand_edit edit FORCE INDEX (PRIMARY) ON edit.operation_id = adopted.operation_id \
    WHERE record.dedup_key > 'adopt:' AND record.dedup_key < 'adopt;' AND adopted.partition_key = ? \
        AND (? IS NULL OR adopted.target_key = ?) AND adopted.changes = 0 AND adopted.settled_at IS NOT NULL \
        AND adopted.requested_by NOT IN (?, ?) AND edit.commit_sha IS NULL AND edit.carried_from IS NULL \
    ORDER BY record.dedup_key DESC LIMIT 1";

/// When `adopt` last found an access whose start Muster does not know. The lists of earlier times lack it.
pub async fn last_adoption(store: &Store, partition: &PartitionKey, target: Option<&TargetKey>) -> Result<Option<Moment>, StoreError> {
    let target = match target {
        Some(target) => Some(spellings::target(store, target).await?),
        None => None,
    };
    let params = (partition, target.clone(), target, Principal::muster(), Principal::branch());
    Ok(store.first::<(Moment,)>(READ_LAST_ADOPTION, params).await?.map(|(at,)| at))
}

/// Gives the status CLOSED to each role that had ended before the end of the period.
pub(super) fn close_ended(grants: &mut [AccessView], until: Moment) {
    for grant in grants {
        if grant.ended_at.as_deref().is_some_and(|end| Moment::parse(end).is_ok_and(|end| end < until)) {
            grant.status = AccessStatus::Closed;
        }
    }
}

/// The entries of this page, and one more if another page follows.
///
/// `following` has the first grants of the accesses after the cursor. `target` is the wanted target in its stored spelling.
pub(super) async fn in_order(
    store: &Store,
    filter: &AccessFilter,
    own: &[SubjectId],
    target: Option<&TargetKey>,
    page: &Page<AccessCursor>,
    mut following: Vec<AccessView>,
) -> Result<Vec<AccessView>, StoreError> {
    let most = page.limit as usize + 1;
    // The limit may have left out any grants of the last access.
    if let Some(last) = following.get(most - 1).cloned() {
        following.retain(|grant| !is_same_access(grant, &last));
        following.extend(grants_of(store, filter, own, last.subject_id.as_str(), last.target_key.as_str()).await?);
    }
    for grants in following.chunk_by_mut(is_same_access) {
        grants.sort_by(|a, b| a.operation_id.cmp(&b.operation_id));
    }

    let mut entries = Vec::new();
    if let Some(after) = &page.after
        && let Some(shown) = &after.grant
        && is_wanted(store, filter, target, after).await?
    {
        entries = grants_of(store, filter, own, &after.subject, &after.target).await?;
        entries.retain(|grant| grant.operation_id > *shown);
        entries.sort_by(|a, b| a.operation_id.cmp(&b.operation_id));
    }
    entries.extend(following);
    entries.truncate(most);
    Ok(entries)
}

fn is_same_access(a: &AccessView, b: &AccessView) -> bool {
    a.subject_id == b.subject_id && a.target_key == b.target_key
}

/// A caller can write any access into a cursor, and its scope is valid only for the wanted target.
async fn is_wanted(store: &Store, filter: &AccessFilter, target: Option<&TargetKey>, cursor: &AccessCursor) -> Result<bool, StoreError> {
    if target.is_some_and(|target| target.as_str() != cursor.target) {
        return Ok(false);
    }
    let Some(subject) = &filter.subject else { return Ok(true) };
    Ok(spellings::subjects(store, subject).await?.iter().any(|name| name.as_str() == cursor.subject))
}

async fn grants_of(
    store: &Store,
    filter: &AccessFilter,
    own: &[SubjectId],
    subject: &str,
    target: &str,
) -> Result<Vec<AccessView>, StoreError> {
    let listed = json!([{ "subject": subject, "target": target }]).to_string();
    filter.rows(store, own, BY_KEYS, Some(listed.into()), Vec::new(), u32::MAX).await?.into_iter().map(view_from).collect()
}
