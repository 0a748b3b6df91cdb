//! Open proposals that must end without a decision.

use std::collections::BTreeSet;

use model::ids::{PartitionKey, Principal, ProposalId, SubjectId, TargetKey};
use model::proposal::Ending;
use model::rows::FromRow;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// Why open proposals must end.
#[derive(Debug, Clone, Copy)]
pub enum Obsolete<'o> {
    /// The deadline has passed.
    Late,
    TargetClosed,
    /// The partition has no rules.
    RulesOff,
    /// This person has left, and is the subject or the requester, also under a linked or an earlier name.
    Offboarded(&'o SubjectId),
}

impl Obsolete<'_> {
    pub fn ending(self) -> Ending {
        match self {
            Self::Late => Ending::Expired,
            Self::TargetClosed => Ending::TargetClosed,
            Self::RulesOff => Ending::RulesOff,
            Self::Offboarded(_) => Ending::Offboarded,
        }
    }
}

const LIST_LATE: &str = sql!(
    "/* obsolete_proposals.list_late */ SELECT proposal_id FROM proposal FORCE INDEX (idx_proposal_deadline) \
    WHERE status = {ProposalStatus::Open} AND deadline <= CURRENT_TIMESTAMP(6)"
);

const LIST_OF_CLOSED_TARGETS: &str = sql!(
    "/* obsolete_proposals.list_of_closed_targets */ SELECT proposal.proposal_id FROM proposal FORCE INDEX (idx_proposal_deadline) \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = proposal.target_key \
    WHERE proposal.status = {ProposalStatus::Open} AND target.closed_at IS NOT NULL"
);

const LIST_WITHOUT_RULES: &str = sql!(
    "/* obsolete_proposals.list_without_rules */ SELECT proposal.proposal_id FROM proposal FORCE INDEX (idx_proposal_deadline) \
    LEFT JOIN rule_set FORCE INDEX (PRIMARY) ON rule_set.partition_key = proposal.partition_key \
    WHERE proposal.status = {ProposalStatus::Open} AND rule_set.partition_key IS NULL"
);

const LIST_OF_PERSON: &str = sql!(
    "/* obsolete_proposals.list_of_person */ SELECT proposal_id FROM proposal FORCE INDEX (idx_proposal_deadline) \
    WHERE status = {ProposalStatus::Open} AND (? IN (folded_subject, folded_requester) \
        OR principal = (SELECT account.principal FROM sign_in_account account WHERE account.person = ? AND account.is_current = 1))"
);

const LIST_OPEN: &str = sql!(
    "/* obsolete_proposals.list_open */ SELECT proposal_id, partition_key, target_key, subject_id, folded_requester, rule_name, needed, \
    principal, requester, JSON_CONTAINS(content, 'true', '$.is_operator') IS TRUE AS is_operator \
    FROM proposal FORCE INDEX (idx_proposal_deadline) WHERE status = {ProposalStatus::Open}"
);

#[derive(Debug, FromRow)]
pub struct OpenProposal {
    pub proposal_id: ProposalId,
    pub partition_key: PartitionKey,
    pub target_key: TargetKey,
    pub subject_id: SubjectId,
    pub folded_requester: String,
    pub rule_name: String,
    pub needed: u8,
    pub principal: Principal,
    pub requester: Option<SubjectId>,
    /// Of the sender.
    pub is_operator: bool,
}

/// For a dry run, whose order has not made them obsolete, and for `doctor`.
pub async fn open_proposals(store: &Store) -> Result<Vec<OpenProposal>, StoreError> {
    store.rows(LIST_OPEN, ()).await
}

/// The list has no pages, because it contains only ids, and each caller can have only a limited number of open proposals.
pub async fn obsolete_proposals(store: &Store, obsolete: Obsolete<'_>) -> Result<Vec<ProposalId>, StoreError> {
    match obsolete {
        Obsolete::Late => store.rows(LIST_LATE, ()).await,
        Obsolete::TargetClosed => store.rows(LIST_OF_CLOSED_TARGETS, ()).await,
        Obsolete::RulesOff => store.rows(LIST_WITHOUT_RULES, ()).await,
        Obsolete::Offboarded(person) => {
            let mut all = BTreeSet::new();
            for name in crate::read::persons::names_of(store, person).await? {
                all.extend(store.rows::<ProposalId>(LIST_OF_PERSON, (name.folded(), name.folded())).await?);
            }
            Ok(all.into_iter().collect())
        }
    }
}
