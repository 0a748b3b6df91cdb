//! Completes an access from its merged grants: the first one, and those that changed it. The purge keeps these rows.

use std::collections::BTreeMap;

use api::accesses::ByHand;
use model::columns::truth;
use model::ids::{OperationId, Principal};
use model::state::HandChange;
use serde::{Deserialize, Serialize};
use serde_json::json;

use super::{AccessView, kept_edits};
use crate::error::StoreError;
use crate::read::origin::Origin;
use crate::read::view::from_json;
use crate::sql::sql;
use crate::store::Store;

/// Most earlier reasons of one access. A program may extend an access each day.
const REASONS_MAX: usize = 5;

/// For each listed grant: the merged grants of its access, from the last one that began the access up to the listed one.
const READ_GRANTS: &str = sql!(
    "/* access_list.read_grants */ SELECT listed.operation_id, JSON_OBJECT( \
        'operation_id', merged.operation_id, \
        'requested_by', merged.requested_by, 'approval_ref', merged.approval_ref, 'requester', merged.requester, 'reason', merged.reason, \
        'clearance', merged.clearance, 'proposal_id', proposal.proposal_id, 'expires_at', CAST(merged.expires_at AS CHAR), \
        'since', DATE_FORMAT(merged.settled_at, {RFC_3339}), 'code', merged.code, \
        'is_withdrawn', merged.withdraw_requested_at IS NOT NULL, 'edit', edit.kind, 'commit', edit.commit_sha, 'author', edit.author, \
        'is_confirmed', edit.is_confirmed <=> 1, 'carried_from', edit.carried_from) \
    FROM (SELECT present.operation_id, present.subject_id, present.target_key, (SELECT MAX(began.operation_id) \
            FROM operation began FORCE INDEX (idx_subject_target) WHERE began.subject_id = present.subject_id \
            AND began.target_key = present.target_key AND began.operation_id <= present.operation_id AND began.changes = 0 \
            AND began.action = {Action::Grant}) AS first_id \
        FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
        STRAIGHT_JOIN operation present FORCE INDEX (PRIMARY) ON present.operation_id = asked.operation_id) AS listed \
    STRAIGHT_JOIN operation merged FORCE INDEX (idx_subject_target) ON merged.subject_id = listed.subject_id \
        AND merged.target_key = listed.target_key AND merged.operation_id BETWEEN listed.first_id AND listed.operation_id \
    LEFT JOIN proposal FORCE INDEX (uk_proposal_operation) ON proposal.operation_id = merged.operation_id \
    LEFT JOIN hand_edit edit FORCE INDEX (PRIMARY) ON edit.operation_id = merged.operation_id \
    WHERE merged.action = {Action::Grant} AND merged.status = {OperationStatus::Merged} ORDER BY merged.operation_id"
);

/// What the grants before the present one say, the oldest first.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct EarlierGrants {
    pub approvers: Vec<String>,
    pub reasons: Vec<String>,
    pub break_glass: bool,
}

#[derive(Clone, Deserialize)]
pub(super) struct Grant {
    pub operation_id: OperationId,
    requested_by: String,
    approval_ref: Option<String>,
    #[serde(flatten, deserialize_with = "crate::read::origin::stored")]
    origin: Origin,
    pub expires_at: Option<String>,
    since: String,
    code: Option<String>,
    #[serde(deserialize_with = "truth")]
    is_withdrawn: bool,
    /// The code of a [`HandChange`], if the grant stands for an edit by hand.
    pub edit: Option<i64>,
    commit: Option<String>,
    author: Option<String>,
    #[serde(deserialize_with = "truth")]
    pub is_confirmed: bool,
    carried_from: Option<OperationId>,
}

impl Grant {
    pub fn mark(&self) -> Option<ByHand> {
        Some(ByHand { commit: self.commit.clone()?, author: self.author.clone(), confirmed: self.is_confirmed })
    }
}

type Grants = BTreeMap<OperationId, Vec<Grant>>;

/// Also reads the grants of the accesses that moved entries continue.
pub(super) async fn read(store: &Store, mut listed: Vec<OperationId>) -> Result<Grants, StoreError> {
    let mut all = Grants::new();
    while !listed.is_empty() {
        let asked = json!(std::mem::take(&mut listed)).to_string();
        for (present, grant) in store.rows::<(OperationId, String)>(READ_GRANTS, (asked,)).await? {
            let grant: Grant = from_json("access_list.read_grants", &grant)?;
            listed.extend(grant.carried_from.clone());
            all.entry(present).or_default().push(grant);
        }
        listed.retain(|grant| !all.contains_key(grant));
        listed.sort();
        listed.dedup();
    }
    Ok(all)
}

/// The grants up to this one. Before a move, they are those of the earlier target.
pub(super) fn up_to(all: &Grants, last: &OperationId) -> Vec<Grant> {
    let mut grants = Vec::new();
    for grant in all.get(last).into_iter().flatten() {
        if let Some(earlier) = grant.carried_from.as_ref().filter(|earlier| *earlier < last) {
            grants = up_to(all, earlier);
        }
        grants.push(grant.clone());
    }
    grants
}

pub(super) async fn complete(store: &Store, accesses: &mut [AccessView]) -> Result<(), StoreError> {
    let listed = accesses.iter().map(|access| access.operation_id.clone()).collect();
    let all = read(store, listed).await?;
    for access in accesses {
        let mut grants = up_to(&all, &access.operation_id);
        let kept = kept_edits::find(store, &access.subject_id, &access.target_key, &grants).await?;
        access.by_hand = kept.or(grants.last()).and_then(Grant::mark);
        access.first_since = grants.first().map_or(&access.since, |first| &first.since).clone();
        // Muster itself adopts what `requires` has just added.
        let is_adopted = |first: &Grant| first.code.as_deref() == Some("adopted") && first.requested_by != Principal::muster().as_str();
        access.adopted = grants.first().is_some_and(is_adopted);
        // A move leaves the approvals as they are.
        grants.retain(|grant| grant.edit != Some(HandChange::Moved.code()));
        let mut grants = in_force(grants);
        let Some(present) = grants.pop() else { continue };
        if let Some(returning) = access.afterwards.first() {
            let mut undone = grants.iter().rev().take_while(|grant| grant.expires_at != returning.expires_at);
            access.has_several_senders = undone.any(|grant| grant.requested_by != present.requested_by);
        }
        access.requested_by = present.requested_by;
        access.approval_ref = present.approval_ref;
        access.origin = present.origin;
        for Grant { origin, .. } in grants {
            add_new(&mut access.earlier.approvers, origin.approvers);
            add_new(&mut access.earlier.reasons, origin.reason);
            access.earlier.break_glass |= origin.break_glass;
        }
        access.earlier.reasons.truncate(REASONS_MAX);
    }
    Ok(())
}

/// A grant whose time is over.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
pub struct ExpiredGrant {
    pub operation_id: OperationId,
    pub requested_by: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub approval_ref: Option<String>,
}

/// For each of these requests of an expiry: the grant that it ends.
pub async fn expired_grants(store: &Store, ends: Vec<OperationId>) -> Result<BTreeMap<OperationId, ExpiredGrant>, StoreError> {
    let all = read(store, ends.clone()).await?;
    let mut expired = BTreeMap::new();
    for end in ends {
        let mut grants = up_to(&all, &end);
        // The end of a temporary role is a grant itself.
        grants.retain(|grant| grant.operation_id != end);

        // An edit by hand keeps the expiry of the grant before it.
        let last_asked = in_force(grants).into_iter().rfind(|grant| grant.edit.is_none());
        if let Some(Grant { operation_id, requested_by, approval_ref, .. }) = last_asked {
            expired.insert(end, ExpiredGrant { operation_id, requested_by, approval_ref });
        }
    }
    Ok(expired)
}

/// The grants without those that Muster has undone. It restores an earlier grant with the end of that grant, which identifies it.
fn in_force(merged: Vec<Grant>) -> Vec<Grant> {
    let mut kept: Vec<Grant> = Vec::new();
    for grant in merged {
        if grant.requested_by == Principal::expiry().as_str() {
            kept.pop();
            while kept.pop_if(|earlier| earlier.is_withdrawn || earlier.expires_at != grant.expires_at).is_some() {}
            // An entry that was made by hand returns without a grant.
            if !kept.is_empty() {
                continue;
            }
        }
        kept.push(grant);
    }
    kept
}

fn add_new(list: &mut Vec<String>, texts: impl IntoIterator<Item = String>) {
    for text in texts {
        if !list.contains(&text) {
            list.push(text);
        }
    }
}
