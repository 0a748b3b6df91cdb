//! `GET /promotions/{promotion_id}` and `POST /promotions/{promotion_id}/decisions`.

mod rolled_back;
mod seen;

use adapters::Request;
use model::ids::{OperationId, ProposalId};
use pipeline::promotions::end_rolled_back;
use shared::read::values::promotions;
use shared::transactions::admit::MEMBERS_MAX;
use shared::transactions::admit::proposals::{Decide, DecideTogether};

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

/// One decision counts for each service that the caller may decide.
pub(crate) async fn decide(state: &AdmitState, caller: &Caller, id: &str, request: &Request) -> Answered {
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

    let mut all = Vec::new();
    for stored in &parts {
        all.push(Decide {
            proposal: ProposalId::from(&stored.id),
            actor: caller.principal.clone(),
            person: person.clone(),
            groups: caller.identity.groups.clone(),
            verdict,
            hash: to_decide[stored.id.as_str()].clone(),
            comment: comment.clone(),
            operation: OperationId::new(),
            terms: state.admissions.terms(),
        });
    }
    let mut refusals = Vec::new();
    for some in all.chunks(MEMBERS_MAX) {
        let outcomes = Box::pin(state.store.run(&DecideTogether(some))).await.map_err(problems::store)?;
        for (decision, outcome) in some.iter().zip(outcomes) {
            refusals.extend(decisions::act_on(state, request, decision, outcome).await.err());
        }
    }

    // Otherwise something has changed, and the answer shows what has become of each service.
    if refusals.len() == all.len()
        && ended == 0
        && let Some(refusal) = refusals.pop()
    {
        return Err(refusal);
    }
    answer::ok(&seen(state, &sight, &promotion.promotion_id).await?.answer)
}
