//! A caller's revoke that makes no request: it meets another revoke, or it only ends a proposal. Its key is stored with that answer.
//! Otherwise a repeated call would end a newer access or proposal. The same table has the keys of [refusals](super::refusals).
//!
//! Guards: the key is new, the access of a met revoke is as read, and that revoke is not being withdrawn.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{OperationId, Principal, RequestKey, SubjectId, TargetKey};
use model::rows::FromRow;
use model::state::{AccessStatus, Action, HandChange, OperationStatus};
use mysql_async::Params;
use serde_json::json;

use super::stored_state::{FirstAnswer, StoredState};
use super::{Admission, AdmitOutcome, Member, Terms};
use crate::error::StoreError;
use crate::packet::{Statement, insert};
use crate::sql::{require, sql};
use crate::tx::Tx;

/// `is_removal_by_hand`: the revoke stands for a commit that has removed an entry. It is not so if the entry has moved, or may have moved
/// with its list.
const READ_MET_REVOKES: &str = sql!(
    "/* admit.read_met_revokes */ \
    SELECT request.operation_id, request.status, request.created_at, request.withdraw_requested_at IS NOT NULL AS withdraw_requested, \
        edit.operation_id IS NOT NULL AND heir.operation_id IS NULL AS is_removal_by_hand \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (operation_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = asked.operation_id \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = request.subject_id AND binding.target_key = request.target_key \
    LEFT JOIN hand_edit edit FORCE INDEX (PRIMARY) ON edit.operation_id = request.operation_id AND edit.kind = ? \
    LEFT JOIN hand_edit heir FORCE INDEX (idx_carried_from) ON heir.carried_from = binding.granted_by_operation_id \
    WHERE request.action = {Action::Revoke}"
);

/// A second copy of the call could make a request only after the access has changed. That change waits for this lock, so the copy finds
/// the key.
const PIN_READ_ACCESS: &str = sql!(
    "/* admit.pin_read_access */ SELECT ",
    require!("COUNT(*) = 1"),
    " FROM binding FORCE INDEX (PRIMARY) WHERE subject_id = ? AND target_key = ? AND version = ? LOCK IN SHARE MODE"
);

/// The withdrawal of a revoke that is in a batch or FAILED does not change its access. This read takes no lock, so it waits for no claim:
/// a withdrawal that commits after it counts as later than the admission.
const EXPECT_WANTED_REVOKE: &str = sql!(
    "/* admit.expect_wanted_revoke */ SELECT ",
    require!("COUNT(*) = 1"),
    " FROM operation FORCE INDEX (PRIMARY) WHERE operation_id = ? AND withdraw_requested_at IS NULL"
);

const INSERT_NEW_REVOKE_KEYS: &str = "/* admit.insert_new_revoke_keys */ \
    INSERT INTO revoke_key (principal, request_key, payload_hash, subject_id, operation_id, proposal_id, refusal, expires_at) \
    VALUES (?, ?, ?, ?, ?, ?, ?, CURRENT_TIMESTAMP(6) + INTERVAL 7 DAY)";

#[derive(FromRow)]
struct RevokeRow {
    operation_id: OperationId,
    status: OperationStatus,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    created_at: String,
    withdraw_requested: bool,
    is_removal_by_hand: bool,
}

/// The last request of an access, if it is a revoke.
#[derive(Debug)]
struct LastRevoke {
    admission: Admission,
    is_removal_by_hand: bool,
    /// The version of its access. `None`: this transaction admits the revoke.
    read_version: Option<u64>,
}

#[derive(Debug, Default)]
pub(super) struct RevokeKeys {
    last_revokes: BTreeMap<OperationId, LastRevoke>,
    /// The revokes whose ids the members get.
    pub met: BTreeSet<OperationId>,
    /// The accesses of the met revokes that were read, each with its version and its revoke.
    read_accesses: BTreeMap<(SubjectId, TargetKey), (u64, OperationId)>,
    new_keys: BTreeMap<(Principal, RequestKey), Params>,
}

impl RevokeKeys {
    /// The members after an admitted revoke can meet it.
    pub fn add_admitted(&mut self, member: &Member, admission: &Admission) {
        if member.request.action == Action::Revoke {
            let admission = Admission { asks_round: None, ..admission.clone() };
            self.last_revokes.insert(member.operation.clone(), LastRevoke { admission, is_removal_by_hand: false, read_version: None });
        }
    }

    /// The outcome of a member that makes no request. A revoke gets the state of the revoke that it meets, even if that one has failed,
    /// because Muster tries it again. It does not meet one that is being withdrawn, because the access would stay.
    pub fn answer(&mut self, member: &Member, refusal: AdmitOutcome, terms: Terms) -> AdmitOutcome {
        if !is_callers_revoke(member) {
            return refusal;
        }
        if let AdmitOutcome::RevokedProposal { proposal } = &refusal {
            self.add_key(member, Some(&FirstAnswer::Proposal(proposal.clone())), None);
            return refusal;
        }

        let AdmitOutcome::BindingHeld { status, operation: Some(holder) } = &refusal else { return refusal };
        let Some(revoke) = self.last_revokes.get(holder) else { return refusal };
        if revoke.admission.withdraw_requested {
            return refusal;
        }

        let is_underway = matches!(status, Some(AccessStatus::Revoking | AccessStatus::Failed));
        // An unread commit may have brought the entry back.
        let is_removed = revoke.is_removal_by_hand && !terms.doubts_stored_names;
        if !is_underway && !is_removed {
            return refusal;
        }

        let admission = revoke.admission.clone();
        if let Some(version) = revoke.read_version {
            self.read_accesses.insert((member.request.subject.clone(), member.request.target.clone()), (version, holder.clone()));
        }
        self.met.insert(holder.clone());
        self.add_key(member, Some(&FirstAnswer::Request(admission.clone())), None);
        AdmitOutcome::Replayed(admission)
    }

    /// `later`: the answer of the item that has overtaken it. The row names its request, so the purge keeps both keys equally long.
    pub fn add_refusal(&mut self, member: &Member, later: Option<&FirstAnswer>, refusal: String) {
        self.add_key(member, later, Some(refusal));
    }

    /// Whether this transaction stores the member's key here.
    pub fn is_new(&self, member: &Member) -> bool {
        self.new_keys.contains_key(&(member.principal.clone(), member.key.clone()))
    }

    fn add_key(&mut self, member: &Member, answer: Option<&FirstAnswer>, refusal: Option<String>) {
        let (operation, proposal) = match answer {
            Some(FirstAnswer::Request(admission)) => (Some(&admission.operation), None),
            Some(FirstAnswer::Proposal(proposal)) => (None, Some(proposal)),
            Some(FirstAnswer::Refusal(_)) | None => (None, None),
        };
        let Member { principal, key, request, .. } = member;
        let row: Params = (principal, key, request.payload_hash().to_vec(), &request.subject, operation, proposal, refusal).into();
        self.new_keys.insert((principal.clone(), key.clone()), row);
    }

    pub fn has_writes(&self) -> bool {
        !self.new_keys.is_empty()
    }

    /// They come before the writes of accesses, because a later member may change the same access.
    pub fn guards(&self) -> Vec<Statement> {
        let mut guards: Vec<Statement> = Vec::new();
        for ((subject, target), (version, revoke)) in &self.read_accesses {
            guards.push((PIN_READ_ACCESS, (subject, target, *version).into()));
            guards.push((EXPECT_WANTED_REVOKE, (revoke,).into()));
        }
        guards
    }

    pub fn rows(&self) -> Vec<Statement> {
        insert(INSERT_NEW_REVOKE_KEYS, self.new_keys.values().cloned())
    }
}

/// Muster's own revokes are decided from the present state each time, so they need no first answer.
pub(super) fn is_callers_revoke(member: &Member) -> bool {
    member.request.action == Action::Revoke && member.caller.is_some()
}

/// Reads the revokes that the members may meet. A revoke that its access takes needs no such read.
pub(super) async fn read(tx: &mut Tx<'_>, members: &[Member], state: &StoredState) -> Result<RevokeKeys, StoreError> {
    let mut versions: BTreeMap<&OperationId, u64> = BTreeMap::new();
    for (at, member) in members.iter().enumerate() {
        if is_callers_revoke(member)
            && !state.known.contains_key(&at)
            && let Some(access) = state.accesses.get(&(member.request.subject.clone(), member.request.target.clone()))
            && !access.takes_revoke(&member.principal)
        {
            versions.insert(&access.operation, access.version);
        }
    }

    let mut keys = RevokeKeys::default();
    if versions.is_empty() {
        return Ok(keys);
    }

    let holders: Vec<&OperationId> = versions.keys().copied().collect();
    let holders = json!(holders).to_string();
    let rows = tx.look_one::<RevokeRow>(READ_MET_REVOKES, (holders, HandChange::Removed)).await?;
    for RevokeRow { operation_id, status, created_at, withdraw_requested, is_removal_by_hand } in rows {
        let read_version = versions.get(&operation_id).copied();
        let admission = Admission { withdraw_requested, ..Admission::new(operation_id.clone(), status, created_at) };
        keys.last_revokes.insert(operation_id, LastRevoke { admission, is_removal_by_hand, read_version });
    }
    Ok(keys)
}
