//! `GET /promotions/{promotion_id}` and `POST /promotions/{promotion_id}/decisions`.

mod rolled_back;
mod seen;

use std::collections::BTreeMap;
use std::time::Instant;

use adapters::Request;
use api::sent_promotions::SentPromotion;
use model::ids::{OperationId, PartitionKey, ProposalId};
use model::request::PROMOTION_STEP;
use pipeline::promotions::end_rolled_back;
use shared::read::values::promotions::{self, StoredPart};
use shared::transactions::admit::proposals::{Decide, DecideOutcome, DecideTogether};

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::routes::access::decisions;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use seen::{Seen, seen};

pub(crate) async fn show(state: &AdmitState, caller: &Caller, id: &str) -> Answered {
    let sight = Sight::of(state, caller).await?;
    answer::ok(&seen(state, &sight, id).await?.answer)
}

/// One decision counts for each service that the caller may decide. If the time of the call is too short, the answer says so.
pub(crate) async fn decide(state: &AdmitState, caller: &Caller, id: &str, request: &Request) -> Answered {
    let begun = Instant::now();
    let (verdict, hash, comment) = decisions::read(request)?;
    let sight = Sight::of(state, caller).await?;
    let Seen { answer: promotion, to_decide } = seen(state, &sight, id).await?;
    let person = decisions::decider(caller)?;
    if to_decide.is_empty() {
        return Err(problems::refused("no service of this promotion waits for your decision"));
    }
    if promotion.hash.as_ref() != Some(&hash) {
        let why = "the hash is not that of the services that you may decide now; nothing was done; read the promotion again";
        return Err(problems::OTHER_CONTENT.because(why));
    }

    let ids: Vec<&str> = to_decide.keys().map(String::as_str).collect();
    let parts = promotions::of_ids(&state.store, &ids).await.map_err(problems::store)?;
    let ended = Box::pin(end_rolled_back(&state.store, &parts)).await.map_err(problems::store)?;

    let decision = |stored: &&StoredPart| Decide {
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
    for step in steps(&parts) {
        // The rest of the time is for one more step, and for the answer.
        let has_stored = decided.iter().any(|(_, outcome)| is_stored(outcome));
        if has_stored && begun.elapsed() > state.call_limit / 2 {
            break;
        }
        let some: Vec<Decide> = step.iter().map(decision).collect();
        let outcomes = Box::pin(state.store.run(&DecideTogether(&some))).await;
        match outcomes {
            Ok(outcomes) => decided.extend(some.into_iter().zip(outcomes)),
            Err(_) if has_stored => break,
            Err(error) => return Err(problems::store(error)),
        }
    }

    // The rounds start only now, so that they find all steps.
    let count = decided.len();
    let mut refusals = Vec::new();
    for (decision, outcome) in decided {
        refusals.extend(decisions::act_on(state, request, &decision, outcome).await.err());
    }

    // Otherwise something has changed, and the answer shows what has become of each service.
    if refusals.len() == count
        && ended == 0
        && let Some(refusal) = refusals.pop()
    {
        return Err(refusal);
    }
    let after = seen(state, &sight, &promotion.promotion_id).await?.answer;
    answer::ok(&SentPromotion { is_partly_decided: count < parts.len(), ..after })
}

/// One list for each transaction. Only the services of one partition can share a merge request.
fn steps(parts: &[StoredPart]) -> Vec<Vec<&StoredPart>> {
    let mut by_partition: BTreeMap<&PartitionKey, Vec<&StoredPart>> = BTreeMap::new();
    for stored in parts {
        by_partition.entry(&stored.partition_key).or_default().push(stored);
    }
    by_partition.values().flat_map(|own| own.chunks(PROMOTION_STEP)).map(<[&StoredPart]>::to_vec).collect()
}

fn is_stored(outcome: &DecideOutcome) -> bool {
    matches!(outcome, DecideOutcome::Counted { .. } | DecideOutcome::Approved(_) | DecideOutcome::Denied | DecideOutcome::Refused { .. })
}
