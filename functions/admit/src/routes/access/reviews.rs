//! `GET /reviews` and `GET /reviews/decisions`.

mod decide;

use std::time::Instant;

use adapters::Request;
use adapters::problem::Problem;
use api::lists::Listed;
use api::reviews::{Decision, DecisionPage, DueReview, ReviewPage};
use model::ids::{OperationId, PartitionKey, TargetKey};
use model::moment::Moment;
use model::rules::Kind;
use serde_json::json;
use shared::read::access::reviews::persons::{Reviewer, Reviewers};
use shared::read::access::reviews::{self as read, Due, DueRow, Position, Reviewed, Subjects};
use shared::read::view::Page;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{About, Act, Sight};
use crate::routes::access::accesses::{TABLE_BYTES_MAX, TABLE_PAGE, accepts_csv, home_of};
use crate::web::answer::{self, Answered};
use crate::web::query::Query;
use crate::web::{csv, problems};
pub(crate) use decide::decide;

/// `None`: the caller is no signed-in person, so Muster cannot tell which accesses are its own.
fn reviewer(caller: &Caller) -> Option<Reviewer> {
    if caller.identity.kind != Kind::SignedIn {
        return None;
    }
    Some(Reviewer { person: caller.identity.person.clone()?, groups: caller.identity.groups.clone(), is_operator: caller.is_operator })
}

fn is_seen(sight: &Sight<'_>, partition: &PartitionKey, target: &TargetKey) -> bool {
    sight.may(Act::ReadReviews, &About::target(partition.as_str(), target))
}

fn target(query: &mut Query) -> Option<TargetKey> {
    query.optional("target", |text| TargetKey::parse(text).map_err(|why| why.to_string()))
}

/// The accesses that are due: those that the caller may decide, or with `view=all` those that it may see.
pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["view", "target", "cursor", "limit"]);
    let shows_all = query.one_of("view", &["inbox", "all"]) == Some("all");
    let only = target(&mut query);
    let page = Page { after: query.optional("cursor", Position::parse), limit: query.limit() };
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    let reviewer = reviewer(caller);
    let targets = read::reviewed_targets(&state.store, &sight.rule_sets, only.as_ref(), page.after.as_ref()).await;
    let mut targets = targets.map_err(problems::store)?;
    let lacks_target = only.is_some() && !targets.iter().any(|of| is_seen(&sight, &of.partition, &of.target));
    let is_forbidden = match &only {
        Some(target) if lacks_target => !is_seen(&sight, &home_of(state, target).await.map_err(problems::store)?, target),
        _ => false,
    };
    targets.retain(|of| is_seen(&sight, &of.partition, &of.target) && (shows_all || reviewer.is_some()));
    let persons = match &reviewer {
        Some(reviewer) => Reviewers::read(&state.store, reviewer, &targets).await.map_err(problems::store)?,
        None => Reviewers::default(),
    };
    let may_decide =
        |of: &Reviewed, row: &DueRow| reviewer.as_ref().is_some_and(|one| persons.authority(one, of, &row.subject_id).may_decide());
    let subjects = |of: &Reviewed| match &reviewer {
        Some(reviewer) if !shows_all => persons.subjects(reviewer, of),
        _ => Subjects::All,
    };
    let listed = read::due(&state.store, &targets, &page, subjects, |of, row| shows_all || may_decide(of, row)).await;
    let Listed { items, next_cursor } = listed.map_err(problems::store)?;
    let shown = |Due { of, row, access }: Due<'_>| {
        let due_at = row.due_at(of.every);
        let deadline = due_at.plus(of.within);
        DueReview {
            access: access.into(),
            version: row.version,
            due_at: due_at.to_rfc3339(),
            deadline: deadline.to_rfc3339(),
            is_overdue: deadline <= row.now,
            kept_at: row.kept_at.map(Moment::to_rfc3339),
            may_decide: may_decide(of, &row),
        }
    };
    answer::ok(&ReviewPage { reviews: items.into_iter().map(shown).collect(), lacks_target, is_forbidden, next_cursor })
}

pub(crate) async fn decisions(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["target", "format", "cursor", "limit"]);
    let only = target(&mut query);
    let is_table = query.one_of("format", &["json", "csv"]).map_or_else(|| accepts_csv(request), |format| format == "csv");
    let after = query.optional("cursor", |text| OperationId::parse(text).map_err(|_| "it is no next_cursor of this list".to_owned()));
    let limit = query.limit();
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    if is_table {
        return table(state, &sight, only.as_ref(), after).await;
    }
    let Listed { items, next_cursor } = decided(state, &sight, only.as_ref(), Page { after, limit }).await?;
    answer::ok(&DecisionPage { decisions: items, next_cursor })
}

async fn decided(
    state: &AdmitState,
    sight: &Sight<'_>,
    only: Option<&TargetKey>,
    page: Page<OperationId>,
) -> Result<Listed<Decision>, Problem> {
    if !sight.may_somewhere(Act::ReadReviews) {
        return Ok(Listed { items: Vec::new(), next_cursor: None });
    }
    let listed = read::decisions::decisions(&state.store, only, &page, |partition, target| is_seen(sight, partition, target)).await;
    listed.map_err(problems::store)
}

/// As many decisions as fit into one answer. If there are more, the last line says so.
async fn table(state: &AdmitState, sight: &Sight<'_>, only: Option<&TargetKey>, mut after: Option<OperationId>) -> Answered {
    let begun = Instant::now();
    let mut table = csv::headings(&csv::DECISIONS);
    loop {
        let listed = decided(state, sight, only, Page { after, limit: TABLE_PAGE }).await?;
        table.extend(listed.items.iter().map(|decision| csv::cells(&csv::DECISIONS, &json!(decision))));
        let Some(next) = listed.next_cursor else { break };
        if table.len() > TABLE_BYTES_MAX || begun.elapsed() > state.call_limit / 2 {
            table += &csv::unfinished(&next, "review");
            break;
        }
        after = Some(OperationId::parse(next).map_err(|why| problems::internal(&why))?);
    }
    Ok(answer::table("reviews.csv", table))
}
