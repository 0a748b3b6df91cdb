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

/// One call reads one section of the changed keys. A cursor names the row before its section, and the commits of it that were listed.
#[derive(Default)]
struct Cursor {
    before: Option<SeenRow>,
    skipped: usize,
}

impl Cursor {
    fn parse(text: &str) -> Option<Self> {
        let (skipped, before) = match Vec::from_iter(text.split('_'))[..] {
            [skipped] => (skipped, None),
            [skipped, at, batch, entry, number] if entry.is_ascii() => {
                let id = (BatchId(batch.parse().ok()?), entry.to_owned(), number.parse().ok()?);
                (skipped, Some(SeenRow { at: Moment::parse(at).ok()?, id }))
            }
            _ => return None,
        };
        Some(Self { before, skipped: skipped.parse::<u32>().ok()? as usize })
    }

    fn text(&self) -> String {
        match &self.before {
            Some(SeenRow { at, id: (batch, entry, number) }) => format!("{}_{}_{batch}_{entry}_{number}", self.skipped, at.to_rfc3339()),
            None => self.skipped.to_string(),
        }
    }
}

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["text", "since", "cursor", "limit"]);
    let text = query.optional("text", |text| Ok(edits::folded(text.trim())));
    let since =
        query.optional("since", |text| Moment::parse(text).map_err(|_| format!("{text:?} is no time such as 2027-01-31T09:00:00Z")));
    let cursor = query.optional("cursor", |text| Cursor::parse(text).ok_or_else(|| "it is not the next_cursor of a page".to_owned()));
    let Cursor { before, skipped } = cursor.unwrap_or_default();
    let limit = query.limit() as usize;
    query.end()?;

    let sight = Sight::of(state, caller).await?;
    let (changes, last) = by_hand(&state.store, since.unwrap_or(Moment::EPOCH), before.as_ref()).await.map_err(problems::store)?;
    let mut all = readable(&state.store, &sight, &changes).await.map_err(problems::store)?;
    if let Some(text) = &text {
        all.retain(|commit| commit.iter().any(|change| has_text(change, text)));
    }

    let next = if skipped + limit < all.len() {
        Some(Cursor { before, skipped: skipped + limit })
    } else {
        last.map(|last| Cursor { before: Some(last), skipped: 0 })
    };
    let page: Vec<Vec<Landed>> = all.into_iter().skip(skipped).take(limit).collect();
    let commits = shown(&state.store, &sight, &page).await.map_err(problems::store)?;
    answer::ok(&CommitPage { commits, next_cursor: next.as_ref().map(Cursor::text) })
}

/// The changes of each commit that the caller may read, the newest commit first.
async fn readable(store: &Store, sight: &Sight<'_>, changes: &[Landed]) -> Result<Vec<Vec<Landed>>, StoreError> {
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

    let mut commits: Vec<Vec<Landed>> = by_commit.into_values().collect();
    commits.sort_by(|a, b| (b[0].merged_at, b[0].position()).cmp(&(a[0].merged_at, a[0].position())));
    for changes in &mut commits {
        changes.sort_by(|a, b| (&a.path, a.number).cmp(&(&b.path, b.number)));
    }
    Ok(commits)
}

fn has_text(change: &Landed, text: &str) -> bool {
    let values = [&change.old, &change.new].map(|value| value.in_words().unwrap_or_default());
    let mut names = [&change.asked_by, &change.path, &change.key].into_iter().chain(&values);
    change.merge_sha.as_ref().is_some_and(|commit| commit.starts_with(text)) || names.any(|name| edits::folded(name).contains(text))
}

async fn shown(store: &Store, sight: &Sight<'_>, commits: &[Vec<Landed>]) -> Result<Vec<HandCommit>, StoreError> {
    let gaps: Vec<Gap> = commits.iter().flat_map(|changes| changes.iter().take(LISTED_MAX)).filter_map(gap_of).collect();
    let inherited = inherited_values(store, sight, &gaps).await?;
    let layouts = ServiceLayouts::read(store).await?;

    let value = |change: &Landed| {
        let (old, new) = Kept::pair_in_words(&change.old, &change.new);
        let declared = layouts.of(change.partition_key.as_str()).and_then(|layout| layout.locate(&change.path, &change.key));
        let mut value = ChangedValue { path: change.path.clone(), key: change.key.clone(), old, new, declared, ..ChangedValue::default() };
        if let Some(gap) = gap_of(change) {
            inherited.fill(&gap, &mut value);
        }
        value
    };
    let commit = |changes: &Vec<Landed>| {
        let values: Vec<ChangedValue> = changes.iter().take(LISTED_MAX).map(value).collect();
        HandCommit {
            commit: changes[0].merge_sha.clone().unwrap_or_default(),
            by: changes.iter().find_map(Landed::by),
            at: changes[0].merged_at.to_rfc3339(),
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
