//! Counts several decisions of one person in one transaction, such as those about the services of a promotion.
//!
//! Each has its own outcome, and a refused one stops no other. The requests that they complete are admitted together.

use std::collections::{BTreeMap, BTreeSet};

use super::read::{self, States};
use super::{Checked, Decide, DecideOutcome};
use crate::error::StoreError;
use crate::packet::Statement;
use crate::read::standing::{Party, expect_none_locked, locked_among};
use crate::sql::{require, sql};
use crate::transactions::admit::proposals::access_key;
use crate::transactions::admit::{AdmittedTogether, EXPECT_READ_PARTITION, admit_approved};
use crate::tx::{Begin, Guarded, Tx, TxResult, refuse};

/// A lock-out deletes approvals. It waits for the lock-out gate, so a plain read is enough.
const EXPECT_READ_DECISIONS: &str =
    sql!("/* decide.expect_read_decisions */ SELECT ", require!("COUNT(*) = ?"), " FROM decision WHERE proposal_id = ?");

/// At most [`MEMBERS_MAX`](crate::transactions::admit::MEMBERS_MAX) decisions of one account about different proposals.
#[derive(Debug, Clone)]
pub struct DecideTogether<'d>(pub &'d [Decide]);

impl Guarded for DecideTogether<'_> {
    const NAME: &'static str = Decide::NAME;
    const BEGIN: Begin = Decide::BEGIN;
    /// One for each decision, in their order.
    type Outcome = Vec<DecideOutcome>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Vec<DecideOutcome>> {
        let (outcomes, rows) = prepare(tx, self.0).await?;
        if rows.is_empty() {
            return refuse(outcomes);
        }
        tx.end(rows).await?.commit_or_rerun(outcomes, vec![DecideOutcome::Preempted; self.0.len()])
    }

    fn outcome_name(outcomes: &Vec<DecideOutcome>) -> &'static str {
        outcomes.first().unwrap_or(&DecideOutcome::Unknown).name()
    }
}

/// The outcome of each decision, and all writes in the house order.
pub(super) async fn prepare(tx: &mut Tx<'_>, all: &[Decide]) -> Result<(Vec<DecideOutcome>, Vec<Statement>), StoreError> {
    let states = read::states(tx, all).await?;
    let with_states = || all.iter().zip(states.each.iter().map(Option::as_ref));
    let parties: BTreeSet<Party> = with_states().filter_map(|(decide, state)| Some(decide.parties(state?))).flatten().collect();
    let locked = locked_among(tx, &parties).await?;
    let is_resumed = tx.is_resumed();
    let checked = Vec::from_iter(with_states().map(|(decide, state)| decide.checked(state, &locked, is_resumed)));
    let guards = guards(&Vec::from_iter(checked.iter().flatten()), &states);

    let mut approved = Vec::new();
    let mut against_rule = Vec::new();
    for one in checked.iter().flatten().filter(|one| one.is_last_approval()) {
        match one.approved() {
            Ok(request) => approved.push(request),
            Err(why) => against_rule.push((one.decide.operation.clone(), Err(why))),
        }
    }
    let terms = all.first().map(|decide| decide.terms).unwrap_or_default();
    let AdmittedTogether { mut results, rows: of_admissions } = Box::pin(admit_approved(tx, approved, terms)).await?;
    results.extend(against_rule);

    let mut outcomes = Vec::new();
    // An admission locks proposals in this order, too.
    let mut of_proposals = BTreeMap::new();
    let mut records = Vec::new();
    for one in checked {
        outcomes.push(match one {
            Ok(one) => {
                let (outcome, writes) = one.decided(results.remove(&one.decide.operation));
                let heading = &one.state.heading;
                let rank = access_key(heading.action, heading.subject_id.as_str(), heading.target_key.as_str());
                of_proposals.insert((rank, &heading.proposal_id), writes.of_proposal);
                records.extend(writes.records);
                outcome
            }
            Err(refusal) => refusal,
        });
    }
    Ok((outcomes, of_proposals.into_values().flatten().chain(of_admissions).chain(records).chain(guards).collect()))
}

/// They fail if the rules, a lock-out, a link or another decision has changed since the read.
fn guards(checked: &[&Checked<'_>], states: &States) -> Vec<Statement> {
    let mut guards: Vec<Statement> = Vec::new();
    if checked.is_empty() {
        return guards;
    }

    let partitions: BTreeSet<_> =
        checked.iter().map(|one| (&one.state.heading.partition_key, one.state.proposal.partition_version)).collect();
    for (partition, version) in partitions {
        guards.push((EXPECT_READ_PARTITION, (partition, version).into()));
    }

    let parties: BTreeSet<&Party> = checked.iter().flat_map(|one| &one.parties).collect();
    guards.extend(expect_none_locked(&parties));
    guards.push(states.names.expect_as_read(&states.persons));
    for one in checked {
        guards.push((EXPECT_READ_DECISIONS, (one.state.verdicts.len() + 1, &one.decide.proposal).into()));
    }
    guards
}
