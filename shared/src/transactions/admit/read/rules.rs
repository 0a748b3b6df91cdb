//! The reads that an admission needs only in a partition with rules.

use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use model::ids::Principal;
use model::rules::stored::RuleSet;
use serde_json::{Value, json};

use super::read_list;
use super::statements::READ_RULES;
use crate::error::StoreError;
use crate::sql::sql;
use crate::transactions::admit::Member;
use crate::transactions::admit::proposals::{Heading, proposal_heading_columns};
use crate::transactions::admit::proposing::{Keyed, key_of};
use crate::transactions::admit::stored_state::StoredState;
use crate::tx::{Answers, RowsOf, Trip};

const READ_OPEN_PROPOSALS: &str = sql!(
    "/* admit.read_open_proposals */ SELECT ",
    proposal_heading_columns!(),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (access_key {KEY} PATH '$')) AS asked \
    STRAIGHT_JOIN proposal FORCE INDEX (uk_open_access) ON proposal.access_key = asked.access_key AND proposal.open_slot = 1"
);

const COUNT_OPEN_PROPOSALS: &str = sql!(
    "/* admit.count_open_proposals */ \
    SELECT asked.principal, (SELECT COUNT(*) FROM proposal FORCE INDEX (idx_proposal_caller) \
        WHERE proposal.principal = asked.principal AND proposal.status = {ProposalStatus::Open}) \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (principal {ASCII_TEXT} PATH '$')) AS asked"
);

const READ_PROPOSED_KEYS: &str = sql!(
    "/* admit.read_proposed_keys */ \
    SELECT proposal.principal, proposal.request_key, proposal.payload_hash, proposal.proposal_id, proposal.status, proposal.rule_name, \
        proposal.needed, proposal.deadline, request.operation_id, \
        request.status AS operation_status, request.created_at AS admitted_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (principal {ASCII_TEXT} PATH '$.principal', request_key {ASCII_TEXT} PATH '$.key')) AS asked \
    STRAIGHT_JOIN proposal FORCE INDEX (uk_proposal_key) ON proposal.principal = asked.principal AND proposal.request_key = asked.request_key \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = proposal.operation_id"
);

/// The first read of the trip. `None`: this store has met no partition with rules.
///
/// The open proposals are read before the accesses, so a revoke finds either the proposal or the request that its approval has admitted.
pub(super) fn read_open_proposals(trip: &mut Trip, members: &[Member], state: &StoredState) -> Option<RowsOf<Heading>> {
    if !state.has_read_rules {
        return None;
    }
    let keys: BTreeSet<_> = members.iter().map(|member| key_of(&member.request)).collect();
    Some(read_list(trip, READ_OPEN_PROPOSALS, &json!(keys)))
}

pub(super) struct RuleReads {
    open_proposals: RowsOf<Heading>,
    rule_sets: RowsOf<RuleSet>,
    proposal_counts: RowsOf<(Principal, u64)>,
    proposed_keys: RowsOf<Keyed>,
}

impl RuleReads {
    /// The last reads of the trip. The rules are read after the partitions, so the guard of a partition's version also covers its rules.
    pub fn new(trip: &mut Trip, open_proposals: RowsOf<Heading>, members: &[Member], targets: &Value) -> Self {
        let callers: BTreeSet<_> = members.iter().map(|member| &member.principal).collect();
        let keys = members.iter().map(|member| json!({ "principal": member.principal, "key": member.key })).collect();
        Self {
            open_proposals,
            rule_sets: read_list(trip, READ_RULES, targets),
            proposal_counts: read_list(trip, COUNT_OPEN_PROPOSALS, &json!(callers)),
            proposed_keys: read_list(trip, READ_PROPOSED_KEYS, &keys),
        }
    }

    pub fn add_to(self, state: &mut StoredState, answers: &mut Answers) -> Result<(), StoreError> {
        for open in answers.take(self.open_proposals)? {
            state.proposals.open.extend(open.access_key.clone().map(|key| (key, open)));
        }
        for set in answers.take(self.rule_sets)? {
            state.rules.insert(set.partition.clone(), set);
        }
        state.proposals.of_caller = answers.take(self.proposal_counts)?.into_iter().collect();
        for keyed in answers.take(self.proposed_keys)? {
            state.proposals.by_key.insert((keyed.principal.clone(), keyed.request_key.clone()), keyed);
        }
        Ok(())
    }
}

/// Whether a partition has rules that were not read. All later admissions of this store then read the rules.
pub(super) fn are_missing(has_seen_rules: &AtomicBool, state: &StoredState) -> bool {
    let are_missing = !state.has_read_rules && state.partitions.values().any(|partition| partition.has_rules);
    if are_missing {
        has_seen_rules.store(true, Ordering::Relaxed);
    }
    are_missing
}
