//! The reads that an admission needs only in a partition with rules.

use std::collections::BTreeSet;

use mysql_async::Row;
use serde_json::{Value, json};

use super::statements::READ_RULES;
use crate::error::StoreError;
use crate::packet::Statement;
use crate::read::rules::RuleSetRow;
use crate::sql::sql;
use crate::transactions::admit::Member;
use crate::transactions::admit::ground::Ground;
use crate::transactions::admit::proposing::{Keyed, key_of};
use crate::transactions::proposals::{Heading, access_key, proposal_heading_columns};
use crate::tx::{Tx, typed};

const READ_OPEN_PROPOSALS: &str = sql!(
    "/* admit.read_open_proposals */ SELECT ",
    proposal_heading_columns!(),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (access_key {KEY} PATH '$')) AS j \
    STRAIGHT_JOIN proposal FORCE INDEX (uk_open_access) ON proposal.access_key = j.access_key AND proposal.open_slot = 1"
);

const COUNT_OPEN_PROPOSALS: &str = sql!(
    "/* admit.count_open_proposals */ \
    SELECT j.principal, (SELECT COUNT(*) FROM proposal FORCE INDEX (idx_proposal_caller) WHERE proposal.principal = j.principal AND proposal.status = 1) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (principal {ASCII_TEXT} PATH '$')) AS j"
);

const READ_PROPOSED_KEYS: &str = sql!(
    "/* admit.read_proposed_keys */ \
    SELECT proposal.principal, proposal.request_key, proposal.payload_hash, proposal.proposal_id, proposal.status, proposal.rule_name, \
        proposal.needed, DATE_FORMAT(proposal.deadline, '%Y-%m-%dT%H:%i:%s.%fZ') AS deadline, request.operation_id, \
        request.status AS operation_status, DATE_FORMAT(request.created_at, '%Y-%m-%dT%H:%i:%s.%fZ') AS admitted_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (principal {ASCII_TEXT} PATH '$.p', \
        request_key {ASCII_TEXT} PATH '$.k')) AS j \
    STRAIGHT_JOIN proposal FORCE INDEX (uk_proposal_key) ON proposal.principal = j.principal AND proposal.request_key = j.request_key \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = proposal.operation_id"
);

/// The rows of each statement.
type Answers = Vec<Vec<Row>>;

/// Sends the reads of every admission together with those for rules, and returns the answers of both.
///
/// The open proposals are read before the accesses, so a revoke finds either the proposal or the request that its approval has admitted. The
/// rules are read after the partitions, so the guard of a partition's version also covers its rules.
pub(super) async fn look_around(tx: &mut Tx<'_>, members: &[Member], others: Vec<Statement>) -> Result<(Answers, Answers), StoreError> {
    let targets: BTreeSet<_> = members.iter().map(|one| &one.request.target).collect();
    let lists: [(&'static str, Value); 4] = [
        (READ_OPEN_PROPOSALS, json!(members.iter().map(|one| key_of(&one.request)).collect::<BTreeSet<_>>())),
        (READ_RULES, targets.into_iter().map(|target| json!({ "t": target, "f": target.folded() })).collect()),
        (COUNT_OPEN_PROPOSALS, json!(members.iter().map(|one| &one.principal).collect::<BTreeSet<_>>())),
        (READ_PROPOSED_KEYS, members.iter().map(|one| json!({ "p": one.principal, "k": one.key })).collect()),
    ];
    let mut reads: Vec<Statement> = lists.into_iter().map(|(sql, list)| (sql, (list.to_string(),).into())).collect();
    let inner = 1..1 + others.len();
    reads.splice(1..1, others);
    let mut answers = tx.look(reads).await?;
    Ok((answers.drain(inner).collect(), answers))
}

pub(super) fn add(answers: Answers, ground: &mut Ground) -> Result<(), StoreError> {
    let mut answers = answers.into_iter();
    let mut next = || answers.next().unwrap_or_default();
    for open in typed::<Heading>(READ_OPEN_PROPOSALS, next())? {
        ground.proposals.open.insert(access_key(open.action, open.subject_id.as_str(), open.target_key.as_str()), open);
    }
    for row in typed::<RuleSetRow>(READ_RULES, next())? {
        let set = row.parsed()?;
        ground.rules.insert(set.partition.clone(), set);
    }
    ground.proposals.of_caller = typed(COUNT_OPEN_PROPOSALS, next())?.into_iter().collect();
    for keyed in typed::<Keyed>(READ_PROPOSED_KEYS, next())? {
        ground.proposals.by_key.insert((keyed.principal.clone(), keyed.request_key.clone()), keyed);
    }
    Ok(())
}
