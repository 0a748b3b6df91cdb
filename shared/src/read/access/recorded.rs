//! Accesses with all that a comparison with the branch needs: their grants, their last requests, and what persons did to their entries.

mod statements;
mod unmerged_grants;

use std::collections::BTreeSet;

use api::accesses::ByHand;
use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::{GrantChange, is_same_attribute};
use model::rows::FromRow;
use model::state::{AccessStatus, Action, HandChange, OperationStatus};
use mysql_async::Params;
use places::Attributes;
use serde_json::{Value, json};

use self::statements::{
    ACTIVE_OF_PERSON, ENDING_NEXT, LIST_TARGETS_WITH_PATH, OF_NAMES, OVERDUE, READ_GRANT_BEFORE, REMOVED_OF_TARGETS, UNCONFIRMED_OF_KIND,
    UNENDED_OF_TARGETS, WITH_PENDING_EDIT,
};
use super::access_list::{attributes_of, kept_edits};
use crate::error::StoreError;
use crate::packet::CHUNK;
use crate::read::view::from_optional_json;
use crate::store::Store;

/// A person and a target.
pub type Key = (SubjectId, TargetKey);

#[derive(Debug, Clone)]
pub struct Recorded {
    pub row: AccessRow,
    /// Empty if the access has no grant, or if the purge has removed its content.
    pub granted: GrantChange,
}

#[derive(Debug, Clone, FromRow)]
pub struct AccessRow {
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    pub partition_key: PartitionKey,
    pub status: AccessStatus,
    pub version: u64,
    pub expires_at: Option<Moment>,
    pub created_at: Moment,
    pub updated_at: Moment,
    pub now: Moment,
    pub in_force: bool,
    pub last_request: OperationId,
    pub last_action: Action,
    pub last_status: OperationStatus,
    last_code: Option<String>,
    last_requested_at: Moment,
    /// Muster has made the last request, at the end of the access.
    pub is_expiring: bool,
    /// The last request is a revoke that Muster has derived from another request. That request may have removed the entry.
    pub is_implied: bool,
    /// The end that the last request asks for.
    pub requested_until: Option<Moment>,
    pub unreviewed_since: Option<Moment>,
    pub granted_by: Option<OperationId>,
    /// Its grant describes an entry that Muster has found.
    pub is_adopted: bool,
    /// Its grant has brought back an earlier state.
    pub is_restored: bool,
    /// Its grant has set its expiry. A withdrawal or a revoke that came too late has not.
    has_own_expiry: bool,
    /// Its grant has changed an access in force.
    pub is_change: bool,
    /// Another entry continues its grant, for example under a linked name.
    pub is_carried: bool,
    content: Option<String>,
    /// The edit for which its grant stands, also if it is confirmed.
    granted_for: Option<HandChange>,
    /// The unconfirmed edit for which its grant stands, or which that grant has kept.
    pub written: Option<HandChange>,
    /// The request that stands for that edit.
    pub written_by: Option<OperationId>,
    /// The unconfirmed edit that has ended it.
    pub removed: Option<HandChange>,
    /// Of the later one of these edits.
    pub commit_sha: Option<String>,
    pub author: Option<String>,
    /// The edit that can be recorded only when its last request has ended.
    pub pending: Option<HandChange>,
    /// As JSON.
    pub pending_role: Option<String>,
    pending_commit: Option<String>,
    pending_author: Option<String>,
}

impl Recorded {
    pub fn key(&self) -> Key {
        (self.row.subject_id.clone(), self.row.target_key.clone())
    }

    /// Its last request waits, is in a batch, or has failed.
    pub fn is_underway(&self) -> bool {
        matches!(self.row.last_status, OperationStatus::Waiting | OperationStatus::InBatch | OperationStatus::Failed)
    }

    pub fn pending_mark(&self) -> Option<ByHand> {
        self.row.pending?;
        Some(ByHand { commit: self.row.pending_commit.clone()?, author: self.row.pending_author.clone(), confirmed: false })
    }

    /// It has ended, because the branch did not have its entry.
    pub fn is_absent(&self) -> bool {
        self.row.last_code.as_deref() == Some("absent")
    }

    /// A revoke has ended it.
    pub fn is_revoked(&self) -> bool {
        self.row.last_action == Action::Revoke && self.row.last_status == OperationStatus::Merged && !self.is_absent()
    }

    /// That revoke was Muster's own, at the expiry of its grant.
    pub fn has_expired(&self) -> bool {
        self.is_revoked() && self.row.is_expiring && self.row.has_own_expiry
    }

    /// The edit by hand that `adopt` must confirm. A removal needs none if the entry has moved, or if it undoes an unconfirmed addition.
    pub fn unconfirmed(&self) -> Option<HandChange> {
        let row = &self.row;
        if row.in_force {
            return row.written;
        }
        let is_undone = matches!(row.written, Some(HandChange::Added | HandChange::Returned)) && row.expires_at.is_none();
        if row.is_carried || is_undone { None } else { row.removed }
    }

    /// The end that will not happen because of the unconfirmed edit.
    pub fn lost_end(&self) -> Option<Moment> {
        match self.unconfirmed()? {
            HandChange::ListRemoved => self.row.expires_at,
            HandChange::Removed => None,
            HandChange::Changed if !self.row.is_adopted => None,
            HandChange::Added | HandChange::Changed | HandChange::Moved | HandChange::Returned => self.granted.cut_short()?.expires_at,
        }
    }

    /// The end of a removed entry that may only have a new name: since its grant, a person has added one of `others`, which has no end.
    pub fn end_lost_by_rename<'o>(&self, mut others: impl Iterator<Item = &'o Self>) -> Option<Moment> {
        let end = self.row.expires_at?;
        others.any(|new| new.is_added_after(self) && new.has_replaced(self)).then_some(end)
    }

    /// The end of a removed entry that may only have a new target. It is so if its file has moved, and another file has the old path.
    pub async fn end_lost_by_move(&self, store: &Store) -> Result<Option<Moment>, StoreError> {
        let Some(end) = self.row.expires_at else { return Ok(None) };
        let others = read(store, ACTIVE_OF_PERSON, (&self.row.subject_id,).into()).await?;
        Ok(others.iter().any(|new| (new.is_added_after(self) || new.has_got_role_of(self)) && new.may_continue(self)).then_some(end))
    }

    fn is_added_after(&self, old: &Self) -> bool {
        self.row.granted_for == Some(HandChange::Added) && self.row.granted_by > old.row.granted_by
    }

    /// Whether a person has given this entry the role of `old`, after the grant of `old`.
    fn has_got_role_of(&self, old: &Self) -> bool {
        let role = |access: &Self| access.granted.listed.as_ref()?.get("role").cloned();
        let is_same_role = role(self).zip(role(old)).is_some_and(|(own, other)| is_same_attribute(&own, &other));
        self.row.granted_for == Some(HandChange::Changed) && self.row.granted_by > old.row.granted_by && is_same_role
    }

    /// Whether this access may continue `old` on the same target.
    pub fn has_replaced(&self, old: &Self) -> bool {
        old.row.target_key == self.row.target_key && self.may_continue(old)
    }

    /// Whether Muster has found this access without an end, and the entry of `old` is gone, although it was in force or should have been.
    fn may_continue(&self, old: &Self) -> bool {
        let row = &self.row;
        let is_found = row.status == AccessStatus::Active && row.expires_at.is_none() && row.last_code.as_deref() == Some("adopted");
        let overlaps = old.row.last_requested_at >= row.last_requested_at || old.row.expires_at > Some(row.last_requested_at);
        is_found && old.is_absent() && overlaps
    }
}

async fn read(store: &Store, sql: &'static str, params: Params) -> Result<Vec<Recorded>, StoreError> {
    let parsed = |mut row: AccessRow| {
        let granted = from_optional_json("recorded", row.content.take())?.unwrap_or_default();
        Ok(Recorded { row, granted })
    };
    let mut rows = store.rows::<AccessRow>(sql, params).await?;
    for row in &mut rows {
        if row.status.is_reappliable()
            && row.last_action == Action::Grant
            && let Some(earlier) = Box::pin(unmerged_grants::before(store, row)).await?
        {
            *row = earlier;
        }
    }

    let mut all = rows.into_iter().map(parsed).collect::<Result<Vec<_>, StoreError>>()?;
    Box::pin(kept_edits::add_to(store, &mut all)).await?;
    Ok(all)
}

/// An access can have several unconfirmed edits, and each gives a row.
fn each_once(mut all: Vec<Recorded>) -> Vec<Recorded> {
    let mut seen = BTreeSet::new();
    all.retain(|access| seen.insert(access.key()));
    all
}

/// Those of these accesses that are stored, in any spelling.
pub async fn of_names(store: &Store, wanted: &[Key]) -> Result<Vec<Recorded>, StoreError> {
    let mut all = Vec::new();
    for some in wanted.chunks(CHUNK) {
        let asked: Value = some.iter().map(|(name, target)| json!({ "name": name.folded(), "target": target.folded() })).collect();
        all.extend(read(store, OF_NAMES, (asked.to_string(),).into()).await?);
    }
    Ok(all)
}

/// The accesses of these targets that have not ended, or whose removal is not confirmed.
pub async fn of_targets(store: &Store, targets: &[TargetKey]) -> Result<Vec<Recorded>, StoreError> {
    let unended = [AccessStatus::Applying, AccessStatus::Active, AccessStatus::Revoking, AccessStatus::Failed].map(AccessStatus::code);
    let removals = [HandChange::Removed, HandChange::ListRemoved].map(HandChange::code);
    let mut all = Vec::new();
    for some in targets.chunks(CHUNK) {
        all.extend(read(store, UNENDED_OF_TARGETS, with_each_code(some, &unended)).await?);
        let ended = read(store, REMOVED_OF_TARGETS, with_each_code(some, &removals)).await?;
        all.extend(each_once(ended).into_iter().filter(|access| access.row.removed.is_some()));
    }
    Ok(all)
}

/// With one code in each row, the server uses the whole index, and passes over no other rows.
fn with_each_code(targets: &[TargetKey], codes: &[i64]) -> Params {
    let rows = targets.iter().flat_map(|target| codes.iter().map(move |code| json!({ "target": target, "code": code })));
    (rows.collect::<Value>().to_string(),).into()
}

/// The accesses with an unconfirmed edit of this kind.
pub async fn unconfirmed(store: &Store, kind: HandChange) -> Result<Vec<Recorded>, StoreError> {
    let mut all = each_once(read(store, UNCONFIRMED_OF_KIND, (kind,).into()).await?);
    all.retain(|access| access.unconfirmed() == Some(kind));
    Ok(all)
}

pub(super) async fn with_pending_edit(store: &Store) -> Result<Vec<Recorded>, StoreError> {
    read(store, WITH_PENDING_EDIT, Params::Empty).await
}

/// The accesses in force whose end has passed so long ago, or whose end a round has rejected.
pub async fn overdue(store: &Store, minutes: u32) -> Result<Vec<Recorded>, StoreError> {
    read(store, OVERDUE, (minutes,).into()).await
}

/// The ACTIVE accesses with the nearest ends.
pub async fn ending_next(store: &Store, limit: u32) -> Result<Vec<Recorded>, StoreError> {
    read(store, ENDING_NEXT, (limit,).into()).await
}

/// The targets with an access in a file whose path begins like this.
pub async fn targets_with_path(store: &Store, partition: &PartitionKey, start: &str) -> Result<Vec<TargetKey>, StoreError> {
    let mut member = format!("\"path\":{}", json!(start));
    member.pop();
    store.rows(LIST_TARGETS_WITH_PATH, (partition, member)).await
}

/// The attributes that an access had before its present grant.
pub async fn attributes_before(store: &Store, row: &AccessRow) -> Result<Option<Attributes>, StoreError> {
    let before = store.first(READ_GRANT_BEFORE, (&row.subject_id, &row.target_key, &row.granted_by)).await?;
    let Some((content, role)) = before else { return Ok(None) };
    attributes_of(&row.subject_id, &row.target_key, content, role)
}
