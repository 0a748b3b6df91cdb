//! Counts several decisions of one person in one transaction, such as those about the services of a promotion.
//!
//! Each has its own outcome, and a refused one stops no other. The requests that they complete are admitted together.

use std::collections::BTreeMap;

use super::{Decide, DecideOutcome, read};
use crate::error::StoreError;
use crate::packet::Statement;
use crate::transactions::admit::proposals::access_key;
use crate::transactions::admit::{AdmittedTogether, admit_approved};
use crate::tx::{Begin, Guarded, Tx, TxResult, refuse};

/// At most [`MEMBERS_MAX`](crate::transactions::admit::MEMBERS_MAX) decisions about different proposals.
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
    let mut states = Vec::new();
    for decide in all {
        states.push(read::state(tx, decide).await?);
    }
    let mut checked = Vec::new();
    for (decide, state) in all.iter().zip(&states) {
        checked.push(decide.checked(tx, state.as_ref()).await?);
    }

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
    let mut records_and_guards = Vec::new();
    for one in checked {
        outcomes.push(match one {
            Ok(one) => {
                let (outcome, writes) = one.decided(results.remove(&one.decide.operation));
                let heading = &one.state.heading;
                let rank = access_key(heading.action, heading.subject_id.as_str(), heading.target_key.as_str());
                of_proposals.insert((rank, &heading.proposal_id), writes.of_proposal);
                records_and_guards.extend(writes.records_and_guards);
                outcome
            }
            Err(refusal) => refusal,
        });
    }
    Ok((outcomes, of_proposals.into_values().flatten().chain(of_admissions).chain(records_and_guards).collect()))
}
