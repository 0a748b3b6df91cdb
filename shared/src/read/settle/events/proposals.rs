//! Additional data of an event about a proposal.

use std::collections::BTreeMap;

use model::ids::ProposalId;
use model::proposal::Content;
use model::rows::FromRow;
use model::state::OwnerVerdict;
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// One denial ends a proposal, so the join finds at most one.
const READ_PROPOSALS_OF_EVENTS: &str = sql!(
    "/* events.read_proposals */ \
    SELECT proposal.proposal_id, proposal.principal, proposal.requester, proposal.rule_name, proposal.needed, proposal.content, \
           proposal.deadline, proposal.code, proposal.message, \
           denial.person AS denied_by, denial.comment AS denial_comment \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (proposal_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = j.proposal_id \
    LEFT JOIN decision denial FORCE INDEX (PRIMARY) ON denial.proposal_id = proposal.proposal_id AND denial.verdict = ?"
);

/// Data of a proposal.
#[derive(Debug, Clone, FromRow)]
pub struct ProposalNow {
    proposal_id: ProposalId,
    pub principal: String,
    pub requester: Option<String>,
    pub rule_name: String,
    pub needed: u8,
    content: String,
    /// RFC 3339.
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub deadline: String,
    pub code: Option<String>,
    pub message: Option<String>,
    pub denied_by: Option<String>,
    pub denial_comment: Option<String>,
}

impl ProposalNow {
    /// `None` if the content cannot be read: the event then has fewer members, and does not stop other events.
    pub fn content(&self) -> Option<Content> {
        serde_json::from_str(&self.content).ok()
    }
}

/// Data of those proposals that exist. `ids` contains each id once.
pub async fn proposals(store: &Store, ids: &[ProposalId]) -> Result<BTreeMap<ProposalId, ProposalNow>, StoreError> {
    if ids.is_empty() {
        return Ok(BTreeMap::new());
    }
    let rows: Vec<ProposalNow> = store.rows(READ_PROPOSALS_OF_EVENTS, (json!(ids).to_string(), OwnerVerdict::Deny)).await?;
    Ok(rows.into_iter().map(|row| (row.proposal_id.clone(), row)).collect())
}
