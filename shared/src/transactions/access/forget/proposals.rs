//! Finds the proposals with the name: as subject, requester or approver, or in a text. An ended proposal is deleted with its decisions, as
//! the purge would do later. Its content cannot be rewritten, because the decisions name its hash. The caller ends an open proposal first.

use std::collections::BTreeSet;

use model::decide::operate::forgotten::Forgotten;
use model::ids::ProposalId;
use model::rows::FromRow;
use serde_json::json;

use super::rows::Rewrites;
use super::tables::next_window;
use crate::error::StoreError;
use crate::sql::sql;
use crate::transactions::sweep::purge::proposals::{DELETE_DECISIONS, DELETE_PROPOSALS, DELETE_PROPOSED_MARKS};
use crate::tx::Tx;

/// Few rows at a time, because each is read with its content, which can have 1 MB.
const WINDOW_OF_PROPOSALS: &str = "/* forget.window_of_proposals */ \
    SELECT MAX(proposal_id) FROM (SELECT proposal_id FROM proposal FORCE INDEX (PRIMARY) \
        WHERE proposal_id > ? ORDER BY proposal_id LIMIT 50) AS w";

const READ_PROPOSALS: &str = sql!(
    "/* forget.read_proposals */ \
    SELECT proposal_id, status = {ProposalStatus::Open} AS is_open, principal, requester, subject_id, request_key, message, content \
    FROM proposal FORCE INDEX (PRIMARY) WHERE proposal_id > ? AND proposal_id <= ? ORDER BY proposal_id"
);

const READ_DECISIONS: &str = "/* forget.read_decisions */ \
    SELECT proposal_id, person, comment, principal, subject_principal \
    FROM decision FORCE INDEX (PRIMARY) WHERE proposal_id > ? AND proposal_id <= ?";

const READ_PROPOSED_MARKS: &str = sql!(
    "/* forget.read_proposed_marks */ \
    SELECT mark.operation_id, mark.path FROM JSON_TABLE(?, '$[*]' COLUMNS (proposal_id {UUID} PATH '$')) AS listed \
    STRAIGHT_JOIN place_mark mark FORCE INDEX (PRIMARY) ON mark.operation_id = listed.proposal_id"
);

/// The proposal, the person, the comment, and the accounts of the person and of the subject.
type DecisionRow = (String, String, String, Option<String>, Option<String>);

#[derive(FromRow)]
struct ProposalRow {
    proposal_id: String,
    is_open: bool,
    principal: String,
    requester: Option<String>,
    subject_id: String,
    request_key: String,
    message: Option<String>,
    content: String,
}

impl ProposalRow {
    fn names(&self, person: &Forgotten) -> bool {
        // The table of spellings does not know a person who has only a proposal.
        let person = person.beside([&self.subject_id].into_iter().chain(&self.requester));
        [&self.principal, &self.subject_id].into_iter().chain(&self.requester).any(|id| person.id(id).is_some())
            || self.message.iter().chain([&self.request_key]).any(|text| person.text(text).is_some())
            || person.is_in(&self.content)
    }
}

pub(super) async fn find(tx: &mut Tx<'_>, person: &Forgotten, after: Option<&str>) -> Result<Rewrites, StoreError> {
    let after = after.unwrap_or_default();
    let Some(last) = next_window(tx, WINDOW_OF_PROPOSALS, after).await? else { return Ok(Rewrites::default()) };
    // The proposals are read first: one that has ended by then gets no more decisions.
    let proposals = tx.look_one::<ProposalRow>(READ_PROPOSALS, (after, &last)).await?;
    let decisions = tx.look_one::<DecisionRow>(READ_DECISIONS, (after, &last)).await?;
    let naming = decisions.iter().filter(|(_, decider, comment, account, of_subject)| {
        account.iter().chain(of_subject).chain([decider]).any(|id| person.id(id).is_some()) || person.text(comment).is_some()
    });
    let named_by_decision: BTreeSet<&String> = naming.map(|(proposal, ..)| proposal).collect();
    let named: Vec<&ProposalRow> =
        proposals.iter().filter(|row| named_by_decision.contains(&row.proposal_id) || row.names(person)).collect();
    let ids: BTreeSet<&String> = named.iter().map(|row| &row.proposal_id).collect();
    let decided = decisions.iter().filter(|(proposal, ..)| ids.contains(proposal));
    let mut found = Rewrites {
        open_proposals: named.iter().filter(|row| row.is_open).map(|row| ProposalId::parse(&row.proposal_id)).collect::<Result<_, _>>()?,
        after: Some(last),
        ..Rewrites::default()
    };
    found.tally.count("proposal", &ids);
    found.tally.count("decision", decided.map(|(proposal, decider, ..)| format!("{proposal} {decider}")));
    if ids.is_empty() {
        return Ok(found);
    }
    let ids = json!(ids).to_string();
    let marks = tx.look_one::<(String, String)>(READ_PROPOSED_MARKS, (&ids,)).await?;
    found.tally.count("place_mark", marks.iter().map(|(proposal, path)| format!("{proposal} {path}")));
    if found.open_proposals.is_empty() {
        found.writes.extend([DELETE_PROPOSALS, DELETE_DECISIONS, DELETE_PROPOSED_MARKS].map(|sql| (sql, (&ids,).into())));
    }
    Ok(found)
}
