//! `GET /promotions/{promotion_id}` and `POST /promotions/{promotion_id}/decisions`.

mod rolled_back;
mod seen;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use adapters::Request;
use api::sent_promotions::SentPromotion;
use model::ids::{OperationId, PartitionKey, ProposalId};
use model::request::PROMOTION_STEP;
use pipeline::promotions::end_rolled_back;
use shared::StoreError;
use shared::read::values::promotions::StoredPart;
use shared::transactions::admit::proposals::{Decide, DecideOutcome, DecideTogether};

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::routes::access::decisions;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use seen::{Seen, hash_of, parts_of, seen, undecided};

pub(crate) async fn show(state: &AdmitState, caller: &Caller, id: &str) -> Answered {
    let sight = Sight::of(state, caller).await?;
    answer::ok(&seen(state, &sight, id, &parts_of(state, id).await?).await?.answer)
}

/// One decision counts for each service that the caller may decide. If the time of the call is too short, the answer says so.
pub(crate) async fn decide(state: &AdmitState, caller: &Caller, id: &str, request: &Request) -> Answered {
    let begun = Instant::now();
    let (verdict, hash, comment) = decisions::read(request)?;
    let sight = Sight::of(state, caller).await?;
    let mut parts = parts_of(state, id).await?;
    let mut to_decide = undecided(state, &sight, &parts).await?;
    if to_decide.is_empty() {
        // The caller may not see the promotion at all.
        seen(state, &sight, id, &parts).await?;
        decisions::decider(caller)?;
        return Err(problems::refused("no service of this promotion waits for your decision"));
    }
    let person = decisions::decider(caller)?;
    if hash_of(&to_decide).as_ref() != Some(&hash) {
        let why = "the hash is not that of the services that you may decide now; nothing was done; read the promotion again";
        return Err(problems::OTHER_CONTENT.because(why));
    }

    parts.retain(|stored| to_decide.contains_key(stored.id.as_str()));
    let decision = |stored: &StoredPart| Decide {
        proposal: ProposalId::from(&stored.id),
        actor: caller.principal.clone(),
        person: person.clone(),
        groups: caller.identity.groups.clone(),
        verdict,
        hash: to_decide[stored.id.as_str()].clone(),
        comment: comment.clone(),
        operation: OperationId::new(),
        terms: state.admissions.terms(),
    };
    let mut decided: Vec<(Decide, DecideOutcome)> = Vec::new();
    let mut ended = 0;
    for step in steps(&parts) {
        // The rest of the time is for one more step, and for the answer.
        let has_stored = decided.iter().any(|(_, outcome)| is_stored(outcome));
        if has_stored && begun.elapsed() > state.call_limit / 2 {
            break;
        }
        let some: Vec<Decide> = step.iter().map(decision).collect();
        match Box::pin(decide_step(state, &step, &some)).await {
            Ok((rolled_back, outcomes)) => {
                ended += rolled_back;
                decided.extend(some.into_iter().zip(outcomes));
            }
            Err(_) if has_stored => break,
            Err(error) => return Err(problems::store(error)),
        }
    }

    // The rounds start only now, so that they find all steps.
    let reached: BTreeSet<String> = decided.iter().map(|(decision, _)| decision.proposal.to_string()).collect();
    let mut refusals = Vec::new();
    for (decision, outcome) in decided {
        refusals.extend(decisions::act_on(state, request, &decision, outcome).await.err());
    }

    // Otherwise something has changed, and the answer shows what has become of each service.
    if refusals.len() == reached.len()
        && ended == 0
        && let Some(refusal) = refusals.pop()
    {
        return Err(refusal);
    }
    let promotion_id = parts[0].promotion_id.clone();
    let mut all = parts_of(state, &promotion_id).await?;
    if reached.len() == parts.len() {
        return answer::ok(&seen(state, &sight, &promotion_id, &all).await?.answer);
    }

    // If each call read all services, their number would count twice in the time of a decision.
    all.retain(|stored| reached.contains(stored.id.as_str()));
    let Seen { answer, to_decide: refused } = seen(state, &sight, &promotion_id, &all).await?;
    to_decide.retain(|proposal, _| !reached.contains(proposal) || refused.contains_key(proposal));
    answer::ok(&SentPromotion { is_partly_decided: true, hash: hash_of(&to_decide), ..answer })
}

/// Also returns the number of services that have ended first, because their sources were rolled back.
async fn decide_step(state: &AdmitState, step: &[StoredPart], decisions: &[Decide]) -> Result<(usize, Vec<DecideOutcome>), StoreError> {
    let ended = Box::pin(end_rolled_back(&state.store, step)).await?;
    Ok((ended, Box::pin(state.store.run(&DecideTogether(decisions))).await?))
}

/// One list for each transaction. Only the services of one partition can share a merge request.
fn steps(parts: &[StoredPart]) -> Vec<Vec<StoredPart>> {
    let mut by_partition: BTreeMap<&PartitionKey, Vec<StoredPart>> = BTreeMap::new();
    for stored in parts {
        by_partition.entry(&stored.partition_key).or_default().push(stored.clone());
    }
    by_partition.values().flat_map(|own| own.chunks(PROMOTION_STEP)).map(<[StoredPart]>::to_vec).collect()
}

fn is_stored(outcome: &DecideOutcome) -> bool {
    matches!(outcome, DecideOutcome::Counted { .. } | DecideOutcome::Approved(_) | DecideOutcome::Denied | DecideOutcome::Refused { .. })
}
