//! Proposals with their contents and decisions.

use std::collections::BTreeMap;

use api::lists::Listed;
use model::ids::{OperationId, ProposalId, SubjectId, TargetKey};
use model::proposal::Content;
use model::rows::FromRow;
use model::rules::Clearance;
use model::rules::rights::About;
use model::state::{Action, OwnerVerdict, ProposalStatus};
use serde_json::json;

use crate::error::StoreError;
use crate::read::persons::{by_subjects_account, person_of, same_person};
use crate::read::view::{from_json, from_optional_json};
use crate::sql::sql;
use crate::store::Store;

/// Most bytes of contents in one page. Lambda escapes the quotes of an answer again, and allows 6 MB after that.
const PAGE_BYTES_MAX: u64 = 1024 * 1024;

const READ_SIZES: &str = sql!(
    "/* proposal_view.read_sizes */ SELECT proposal.proposal_id, LENGTH(proposal.content) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (proposal_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = asked.proposal_id ORDER BY proposal.proposal_id DESC"
);

const READ_PROPOSALS: &str = sql!(
    "/* proposal_view.read */ SELECT proposal.proposal_id, proposal.status, proposal.action, proposal.subject_id, proposal.target_key, \
        proposal.partition_key, proposal.rule_name, proposal.principal, proposal.requester, proposal.content_hash, proposal.needed, \
        proposal.given, proposal.code, proposal.message, proposal.operation_id, proposal.content, request.clearance, \
        proposal.deadline <= CURRENT_TIMESTAMP(6) AS is_late, proposal.deadline, proposal.created_at, proposal.ended_at, \
        CURRENT_TIMESTAMP(6) AS now \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (proposal_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN proposal FORCE INDEX (PRIMARY) ON proposal.proposal_id = asked.proposal_id \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = proposal.operation_id"
);

const READ_DECISIONS: &str = sql!(
    "/* proposal_view.read_decisions */ SELECT decision.proposal_id, decision.person, decision.verdict, decision.comment, \
        decision.decided_at, decision.member_of, ",
    person_of!("decision.person"),
    " AS main_name, (",
    same_person!("decision.person", "decision.folded_requester"),
    " OR ",
    same_person!("decision.person", "decision.folded_subject"),
    " OR ",
    by_subjects_account!(),
    ") AS is_by_party \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (proposal_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN decision FORCE INDEX (PRIMARY) ON decision.proposal_id = asked.proposal_id ORDER BY decision.decided_at"
);

#[derive(Debug, Clone)]
pub struct ProposalView {
    pub row: ProposalRow,
    pub content: Content,
    /// Of its request, after the last approval.
    pub clearance: Option<Clearance>,
    /// The oldest first.
    pub decisions: Vec<DecisionView>,
}

/// Times are RFC 3339, in UTC, with microseconds.
#[derive(Debug, Clone, FromRow)]
pub struct ProposalRow {
    pub proposal_id: ProposalId,
    pub status: ProposalStatus,
    pub action: Action,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    #[mysql(rename = "partition_key")]
    pub partition: String,
    #[mysql(rename = "rule_name")]
    pub rule: String,
    #[mysql(rename = "principal")]
    pub requested_by: String,
    pub requester: Option<String>,
    #[mysql(rename = "content_hash")]
    pub hash: String,
    pub needed: u8,
    pub given: u8,
    pub code: Option<String>,
    pub message: Option<String>,
    pub operation_id: Option<OperationId>,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub deadline: String,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub created_at: String,
    #[mysql(deserialize_with = "model::columns::optional_rfc3339")]
    pub ended_at: Option<String>,
    pub is_late: bool,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub now: String,
    content: String,
    clearance: Option<String>,
}

impl ProposalRow {
    pub fn about(&self) -> About<'_> {
        About {
            rule: Some(&self.rule),
            requester: self.requester.as_deref(),
            ..About::sent(&self.partition, &self.target_key, &self.subject_id, &self.requested_by)
        }
    }
}

#[derive(Debug, Clone, FromRow)]
pub struct DecisionView {
    proposal_id: ProposalId,
    /// Folded.
    pub person: String,
    pub verdict: OwnerVerdict,
    pub comment: String,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    pub decided_at: String,
    /// The groups of the person at the decision.
    pub member_of: Option<String>,
    /// Folded, by the present links.
    pub main_name: String,
    /// By these links, the person is the requester or the subject, or the account belongs to the subject.
    pub is_by_party: bool,
}

pub async fn proposal(store: &Store, id: &ProposalId) -> Result<Option<ProposalView>, StoreError> {
    Ok(read(store, &[id]).await?.pop())
}

/// The proposals of a page. If their contents are large, the page ends earlier.
pub async fn page(store: &Store, ids: Listed<ProposalId>) -> Result<Listed<ProposalView>, StoreError> {
    let sizes: Vec<(ProposalId, u64)> = store.rows(READ_SIZES, (json!(ids.items).to_string(),)).await?;
    let mut fitting = Vec::new();
    let mut bytes = 0_u64;
    for (id, size) in &sizes {
        bytes += size;
        if bytes > PAGE_BYTES_MAX && !fitting.is_empty() {
            break;
        }
        fitting.push(id);
    }
    let next_cursor = if fitting.len() < sizes.len() { fitting.last().map(ToString::to_string) } else { ids.next_cursor };
    Ok(Listed { items: read(store, &fitting).await?, next_cursor })
}

/// Newest first.
pub async fn read(store: &Store, ids: &[&ProposalId]) -> Result<Vec<ProposalView>, StoreError> {
    let ids = json!(ids).to_string();
    let mut rows: Vec<ProposalRow> = store.rows(READ_PROPOSALS, (&ids,)).await?;
    rows.sort_unstable_by(|a, b| b.proposal_id.cmp(&a.proposal_id));
    let mut decisions: BTreeMap<ProposalId, Vec<DecisionView>> = BTreeMap::new();
    for decision in store.rows::<DecisionView>(READ_DECISIONS, (&ids,)).await? {
        decisions.entry(decision.proposal_id.clone()).or_default().push(decision);
    }
    let view = |mut row: ProposalRow| {
        Ok(ProposalView {
            content: from_json("proposal_view.read", &std::mem::take(&mut row.content))?,
            clearance: from_optional_json("proposal_view.read", row.clearance.take())?,
            decisions: decisions.get(&row.proposal_id).cloned().unwrap_or_default(),
            row,
        })
    };
    rows.into_iter().map(view).collect()
}
