//! `GET /accesses`.

mod past;

use std::time::Instant;

use adapters::Request;
use adapters::problem::Problem;
use api::Behind;
use api::accesses::{Access, AccessPage, Gap};
use api::lists::Listed;
use http::header::ACCEPT;
use model::ids::{PartitionKey, SubjectId, TargetKey};
use model::state::AccessStatus;
use serde_json::json;
use shared::StoreError;
use shared::read::access::access_list::{self as read, AccessCursor, AccessFilter, AccessView, When};
use shared::read::access::renames;
use shared::read::operate::behind;
use shared::read::partitions::partitions;
use shared::read::view::Page;
use shared::read::{spellings, targets};

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::redact;
use crate::caller::sight::{Act, Role, Sight};
use crate::web::answer::{self, Answered};
use crate::web::query::Query;
use crate::web::{csv, problems};

const KNOWN: [&str; 13] = [
    "subject",
    "subject_id",
    "target",
    "target_key",
    "status",
    "partition",
    "expires_before",
    "at",
    "since",
    "until",
    "format",
    "cursor",
    "limit",
];
/// Most rows and bytes of a table in one answer. Lambda escapes the quotes of an answer again, and allows 6 MB after that.
const TABLE_ROWS_MAX: u32 = 10_000;
pub(crate) const TABLE_BYTES_MAX: usize = 3 * 1024 * 1024;
/// Rows of a table that are read at once.
pub(crate) const TABLE_PAGE: u32 = 500;

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &KNOWN);
    let mut filter = AccessFilter {
        subject: query.either(["subject", "subject_id"], |text| SubjectId::parse(text).map_err(|why| why.to_string())),
        target: query.either(["target", "target_key"], |text| TargetKey::parse(text).map_err(|why| why.to_string())),
        partition: query.optional("partition", |text| PartitionKey::parse(text).map_err(|why| why.to_string())),
        status: query.one_of("status", AccessStatus::IN_FORCE),
        expires_before: query.optional("expires_before", past::start),
        when: When::Now,
        scope: None,
    };
    let times = past::Times::of(&mut query);
    let is_table = query.one_of("format", &["json", "csv"]).map_or_else(|| accepts_csv(request), |format| format == "csv");
    let after = query.optional("cursor", AccessCursor::parse);
    let limit = if is_table { query.number("limit", TABLE_ROWS_MAX).unwrap_or(TABLE_ROWS_MAX) } else { query.limit() };
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    filter.scope = sight.scope_of_accesses(filter.target.as_ref());
    filter.when = times.checked(&state.store).await?;
    // This comes before the list, so the list has all that is not reported here.
    let mut behind = redact::behind(&sight, behind::of_accesses(&state.store).await.map_err(problems::store)?);
    behind.retain(|behind| filter.partition.as_ref().is_none_or(|partition| partition.as_str() == behind.partition));
    let gaps = if after.is_none() { past::gaps(state, &filter).await.map_err(problems::store)? } else { Vec::new() };
    let is_unknown_target = is_unknown_target(state, &filter).await.map_err(problems::store)?;
    if is_table {
        return table(state, &sight, &filter, Remarks { behind: &behind, gaps: &gaps, is_unknown_target }, after, limit).await;
    }
    let Listed { items, next_cursor } = page(state, &sight, &filter, after, limit).await?;
    let renamed_to = if items.is_empty() { new_name(state, &sight, &filter).await? } else { None };
    let is_partial = is_partial(state, &filter).await.map_err(problems::store)?;
    answer::ok(&AccessPage { accesses: items, next_cursor, behind, renamed_to, is_partial, is_unknown_target, gaps })
}

async fn is_unknown_target(state: &AdmitState, filter: &AccessFilter) -> Result<bool, StoreError> {
    let Some(target) = &filter.target else { return Ok(false) };
    let sees_new_target = filter.scope.as_ref().is_none_or(|scope| scope.partitions.contains(&PartitionKey::default_partition()));
    if !sees_new_target {
        return Ok(false);
    }
    let target = spellings::target(&state.store, target).await?;
    Ok(targets::home(&state.store, &target).await?.is_none())
}

/// It depends only on the caller's rights, so it does not tell whether a hidden access exists.
async fn is_partial(state: &AdmitState, filter: &AccessFilter) -> Result<bool, StoreError> {
    let Some(scope) = &filter.scope else { return Ok(false) };
    if filter.subject.is_some() && !is_about_another_person(filter) {
        return Ok(false);
    }
    if scope.partitions.is_empty() {
        return Ok(true);
    }

    let concerned = match (&filter.target, &filter.partition) {
        (Some(target), _) => vec![home_of(state, target).await?],
        (None, Some(partition)) => vec![partition.clone()],
        (None, None) => partitions(&state.store).await?.into_iter().map(|partition| partition.key).collect(),
    };
    Ok(concerned.iter().any(|partition| !scope.partitions.contains(partition)))
}

/// A request creates an unknown target in the default partition.
pub(super) async fn home_of(state: &AdmitState, target: &TargetKey) -> Result<PartitionKey, StoreError> {
    let target = spellings::target(&state.store, target).await?;
    Ok(targets::home(&state.store, &target).await?.unwrap_or_else(PartitionKey::default_partition))
}

/// Only for a caller who would see an access under that name.
async fn new_name(state: &AdmitState, sight: &Sight<'_>, filter: &AccessFilter) -> Result<Option<String>, Problem> {
    let Some(old) = &filter.target else { return Ok(None) };
    let Some(new) = renames::new_name(&state.store, old).await.map_err(problems::store)? else { return Ok(None) };

    let renamed = AccessFilter { target: Some(new.clone()), scope: sight.scope_of_accesses(Some(&new)), ..filter.clone() };
    let seen = page(state, sight, &renamed, None, 1).await?;
    Ok((!seen.items.is_empty()).then(|| new.to_string()))
}

async fn page(
    state: &AdmitState,
    sight: &Sight<'_>,
    filter: &AccessFilter,
    after: Option<AccessCursor>,
    limit: u32,
) -> Result<Listed<Access>, Problem> {
    let page = Page { after, limit };
    let listed = if sight.has_somewhere(Role::ApproverOfTarget) && is_about_another_person(filter) {
        // A scope cannot name all targets of an owner.
        let unscoped = AccessFilter { scope: None, ..filter.clone() };
        read::wanted_of_person(&state.store, &unscoped, &page, |access| sight.sees(&access.about())).await
    } else {
        read::accesses(&state.store, filter, &page).await
    };
    let Listed { mut items, next_cursor } = listed.map_err(problems::store)?;
    add_default_roles(state, &mut items).await?;
    let shown = |access: AccessView| {
        let is_temporary = filter.when == When::Now && access.status == AccessStatus::Active && !access.afterwards.is_empty();
        let may_end_role = is_temporary && sight.may(Act::EndRole, &access.about_temporary_role());
        let access = redact::access(sight, access);
        Access { may_end_role: may_end_role && !access.afterwards.is_empty(), ..access.into() }
    };
    Ok(Listed { items: items.into_iter().map(shown).collect(), next_cursor })
}

/// A grant stores only the role that it has named. Each other role than the default would be an edit by hand.
async fn add_default_roles(state: &AdmitState, accesses: &mut [AccessView]) -> Result<(), Problem> {
    let is_default = |access: &AccessView| access.has_default_role && !access.adopted && access.by_hand.is_none();
    if !accesses.iter().any(is_default) {
        return Ok(());
    }

    for partition in partitions(&state.store).await.map_err(problems::store)? {
        let layout = partition.settings.access_layout();
        for access in accesses.iter_mut().filter(|access| access.partition == partition.key.as_str() && is_default(access)) {
            if let Some(role) = layout.default_role(access.subject_id.as_str(), access.target_key.as_str()) {
                access.attributes.get_or_insert_default().insert("role".to_owned(), role.into());
            }
        }
    }
    Ok(())
}

fn is_about_another_person(filter: &AccessFilter) -> bool {
    let (Some(subject), Some(scope)) = (&filter.subject, &filter.scope) else { return false };
    scope.subjects.iter().all(|own| own.folded() != subject.folded())
}

/// What a table says below its rows.
#[derive(Clone, Copy)]
struct Remarks<'r> {
    behind: &'r [Behind],
    gaps: &'r [Gap],
    is_unknown_target: bool,
}

/// As many rows as fit into one answer. If there are more, the last line says so.
async fn table(
    state: &AdmitState,
    sight: &Sight<'_>,
    filter: &AccessFilter,
    remarks: Remarks<'_>,
    mut after: Option<AccessCursor>,
    mut rows: u32,
) -> Answered {
    let begun = Instant::now();
    let form = if matches!(filter.when, When::During { .. }) { csv::Form::Period } else { csv::Form::Moment };
    let mut table = form.start();
    let rest = loop {
        let listed = page(state, sight, filter, after, rows.min(TABLE_PAGE)).await?;
        table.extend(listed.items.iter().map(|access| form.row(&json!(access))));
        rows = rows.saturating_sub(TABLE_PAGE);
        let Some(next) = listed.next_cursor else { break None };
        if rows == 0 || table.len() > TABLE_BYTES_MAX || begun.elapsed() > state.call_limit / 2 {
            break Some(next);
        }
        after = Some(AccessCursor::parse(&next).map_err(|why| problems::internal(&why))?);
    };
    table.extend(remarks.behind.iter().map(csv::not_up_to_date));
    table.extend(remarks.gaps.iter().map(csv::not_complete));
    table.extend((remarks.is_unknown_target && filter.when != When::Now).then(csv::unknown_target));
    table.extend(rest.map(|next| csv::unfinished(&next, "accesses")));
    Ok(answer::table("accesses.csv", table))
}

pub(crate) fn accepts_csv(request: &Request) -> bool {
    request.headers().get_all(ACCEPT).iter().filter_map(|value| value.to_str().ok()).any(|value| value.contains("text/csv"))
}
