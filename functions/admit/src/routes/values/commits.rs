//! `GET /values/commits`: the commits by which people have changed values without Muster.

use std::collections::BTreeMap;

use adapters::Request;
use api::deploys::{ChangedValue, CommitPage, HandCommit};
use deploys::summary::summary;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::gap::Gap;
use model::ids::BatchId;
use model::moment::Moment;
use pipeline::inherited_values::InheritedValues;
use pipeline::service_layouts::ServiceLayouts;
use shared::StoreError;
use shared::read::values::{Branches, LISTED_MAX, SeenRow, by_hand};
use shared::store::Store;

use super::gaps::inherited_values;
use super::view::View;
use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

/// A commit has its position in the list from its newest row. So it is on one page, also if new commits arrive between two calls.
fn parse_cursor(text: &str) -> Option<SeenRow> {
    match Vec::from_iter(text.split('_'))[..] {
        [at, batch, entry, number] if entry.is_ascii() => {
            let id = (BatchId(batch.parse().ok()?), entry.to_owned(), number.parse().ok()?);
            Some(SeenRow { at: Moment::parse(at).ok()?, id })
        }
        _ => None,
    }
}

fn cursor_of(SeenRow { at, id: (batch, entry, number) }: &SeenRow) -> String {
    format!("{}_{batch}_{entry}_{number}", at.to_rfc3339())
}

struct Commit {
    newest: SeenRow,
    /// Not empty.
    changes: Vec<Landed>,
}

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["text", "since", "cursor", "limit"]);
    let text = query.optional("text", |text| Ok(edits::folded(text.trim())));
    let since =
        query.optional("since", |text| Moment::parse(text).map_err(|_| format!("{text:?} is no time such as 2027-01-31T09:00:00Z")));
    let before = query.optional("cursor", |text| parse_cursor(text).ok_or_else(|| "it is not the next_cursor of a page".to_owned()));
    let limit = query.limit() as usize;
    query.end()?;

    let sight = Sight::of(state, caller).await?;
    let (changes, last) = by_hand(&state.store, since.unwrap_or(Moment::EPOCH), before.as_ref()).await.map_err(problems::store)?;
    let mut all = readable(&state.store, &sight, &changes).await.map_err(problems::store)?;
    all.retain(|commit| before.as_ref().is_none_or(|row| commit.newest < *row) && last.as_ref().is_none_or(|row| commit.newest >= *row));
    if let Some(text) = &text {
        let gaps: Vec<Gap> = all.iter().flat_map(|commit| &commit.changes).filter_map(gap_of).collect();
        let inherited = inherited_values(&state.store, &sight, &gaps).await.map_err(problems::store)?;
        all.retain(|commit| commit.changes.iter().any(|change| has_text(change, &inherited, text)));
    }

    let has_more = all.len() > limit;
    all.truncate(limit);
    let next = if has_more { all.last().map(|commit| &commit.newest) } else { last.as_ref() };
    let commits = shown(&state.store, &sight, &all).await.map_err(problems::store)?;
    answer::ok(&CommitPage { commits, next_cursor: next.map(cursor_of) })
}

/// The changes of each commit that the caller may read, the newest commit first.
async fn readable(store: &Store, sight: &Sight<'_>, changes: &[Landed]) -> Result<Vec<Commit>, StoreError> {
    let branches = Branches::read(store).await?;
    let view = View::read(store, sight).await?;

    let mut by_commit = BTreeMap::<_, Vec<Landed>>::new();
    for change in changes.iter().filter(|change| sight.reads_values(&change.partition_key, &change.target_key, &change.path)) {
        let mut shown = view.change(change);
        if change.is_first_value() {
            shown.old = Kept::Missing;
            shown.old_sha = None;
        }
        by_commit.entry((branches.of(&change.partition_key), &change.merge_sha)).or_default().push(shown);
    }

    let mut commits = Vec::new();
    for mut changes in by_commit.into_values() {
        changes.sort_by(|a, b| (&a.path, a.number).cmp(&(&b.path, b.number)));
        let newest = changes.iter().map(SeenRow::of).max();
        commits.extend(newest.map(|newest| Commit { newest, changes }));
    }
    commits.sort_by(|a, b| b.newest.cmp(&a.newest));
    Ok(commits)
}

fn value_of(change: &Landed, inherited: &InheritedValues) -> ChangedValue {
    let (old, new) = Kept::pair_in_words(&change.old, &change.new);
    let mut value = ChangedValue { path: change.path.clone(), key: change.key.clone(), old, new, ..ChangedValue::default() };
    if let Some(gap) = gap_of(change) {
        inherited.fill(&gap, &mut value);
    }
    value
}

fn has_text(change: &Landed, inherited: &InheritedValues, text: &str) -> bool {
    change.merge_sha.as_ref().is_some_and(|commit| commit.starts_with(text))
        || edits::folded(&change.asked_by).contains(text)
        || value_of(change, inherited).has_text(text)
}

async fn shown(store: &Store, sight: &Sight<'_>, commits: &[Commit]) -> Result<Vec<HandCommit>, StoreError> {
    let gaps: Vec<Gap> = commits.iter().flat_map(|commit| commit.changes.iter().take(LISTED_MAX)).filter_map(gap_of).collect();
    let inherited = inherited_values(store, sight, &gaps).await?;
    let layouts = ServiceLayouts::read(store).await?;

    let value = |change: &Landed| {
        let declared = layouts.of(change.partition_key.as_str()).and_then(|layout| layout.locate(&change.path, &change.key));
        ChangedValue { declared, ..value_of(change, &inherited) }
    };
    let commit = |Commit { newest, changes }: &Commit| {
        let values: Vec<ChangedValue> = changes.iter().take(LISTED_MAX).map(value).collect();
        HandCommit {
            commit: changes[0].merge_sha.clone().unwrap_or_default(),
            by: changes.iter().find_map(Landed::by),
            at: newest.at.to_rfc3339(),
            partition: changes[0].partition_key.to_string(),
            target_key: changes[0].target_key.to_string(),
            value_count: changes.len(),
            summary: summary(&values),
            values,
        }
    };
    Ok(commits.iter().map(commit).collect())
}

/// Before a commit has added its file or its key, an environment may not have had the service at all.
fn gap_of(change: &Landed) -> Option<Gap> {
    change.old_sha.as_ref()?;
    Gap::of_landed(change)
}
