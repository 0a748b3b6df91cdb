//! `GET /batches`, `GET /batches/{id}` and `GET /status`.

use adapters::Request;
use api::batches::{BatchAnswer, BatchPage, Member};
use api::lists::Listed;
use deploys::summary::summary;
use model::ids::{BatchId, PartitionKey};
use model::state::{Action, BatchStatus};
use shared::read::settle::batches::{self as read, MemberView};
use shared::read::view::Page;
use shared::{Store, StoreError};

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::redact;
use crate::caller::sight::Sight;
use crate::routes::follow::queue;
use crate::routes::values::asked::{asked_values, rollbacks_among};
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["status", "partition", "cursor", "limit"]);
    let status = query.one_of("status", BatchStatus::ALL);
    let partition = query.optional("partition", |text| PartitionKey::parse(text).map_err(|why| why.to_string()));
    let after = query.optional("cursor", |text| parse(text).ok_or_else(|| format!("{text:?} is not a batch id")));
    let page = Page { after, limit: query.limit() };
    query.end()?;
    let listed = read::batches(&state.store, partition.as_ref(), status, &page).await;
    let Listed { items, next_cursor } = listed.map_err(problems::store)?;
    let sight = Sight::of(state, caller).await?;
    let batches: Vec<BatchAnswer> = items.into_iter().map(|batch| redact::batch(&sight, batch)).collect();
    answer::ok(&BatchPage { batches, next_cursor })
}

pub(crate) async fn show(state: &AdmitState, caller: &Caller, id: &str) -> Answered {
    let missing = || problems::not_found(&format!("batch {:?}", id.chars().take(80).collect::<String>()));
    let id = parse(id).ok_or_else(missing)?;
    let batch = read::batch(&state.store, id).await.map_err(problems::store)?.ok_or_else(missing)?;
    let sight = Sight::of(state, caller).await?;
    let mut members = read::members(&state.store, id).await.map_err(problems::store)?;
    members.retain(|member| sight.sees(&member.about(&batch)));
    let members = Some(with_summaries(&state.store, &sight, &batch, members).await.map_err(problems::store)?);
    answer::ok(&BatchAnswer { members, ..redact::batch(&sight, batch) })
}

async fn with_summaries(
    store: &Store,
    sight: &Sight<'_>,
    batch: &BatchAnswer,
    members: Vec<MemberView>,
) -> Result<Vec<Member>, StoreError> {
    let changes = members.iter().filter(|member| member.action == Action::Change).map(|member| member.operation_id.as_str()).collect();
    let mut found = asked_values(store, sight, &changes).await?;
    let rollbacks = rollbacks_among(store, &found).await?;

    let mut shown = Vec::new();
    for mut member in members {
        if member.action == Action::Change {
            member.evidence = member.evidence.map(|evidence| redact::rejection(sight, &batch.partition, &evidence));
        }
        let asked = found.remove(member.operation_id.as_str()).unwrap_or_default();
        let values = redact::values(sight, member.about(batch), member.target_key.as_str(), &asked);
        let is_rollback = !values.is_empty() && rollbacks.contains(member.operation_id.as_str());
        let has_own_evidence = member.has_own_evidence(batch);
        shown.push(Member { summary: summary(&values), is_rollback, has_own_evidence, ..Member::from(member) });
    }
    Ok(shown)
}

pub(crate) async fn status(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["view"]);
    let has_lanes = query.one_of("view", &["queue"]).is_some();
    query.end()?;
    let status = shared::read::operate::status::status(&state.store).await.map_err(problems::store)?;
    let sight = Sight::of(state, caller).await?;
    let status = redact::status(&sight, status);
    if !has_lanes {
        return answer::ok(&status);
    }
    answer::ok(&Box::pin(queue::with_lanes(&state.store, &sight, status)).await.map_err(problems::store)?)
}

/// Accepts only the form that Muster writes.
fn parse(id: &str) -> Option<BatchId> {
    id.parse().ok().filter(|number: &u64| number.to_string() == id).map(BatchId)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_batch_number_has_one_valid_form() {
        assert_eq!(parse("18446744073709551615"), Some(BatchId(u64::MAX)));
        for other in ["", "+1", "01", "-1", "1.0", " 1", "18446744073709551616", "x"] {
            assert_eq!(parse(other), None, "{other:?}");
        }
    }
}
