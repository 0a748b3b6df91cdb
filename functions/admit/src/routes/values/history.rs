//! `GET /values/history`: the changes of one file.

use std::collections::{BTreeMap, BTreeSet};

use adapters::Request;
use api::deploys::{ChangedValue, HistoryEntry, HistoryPage};
use deploys::rollback::is_rollback;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::gap::Gap;
use model::input_error::InputError;
use model::state::ApplyStatus;
use pipeline::inherited_values::InheritedValues;
use serde_json::Value;
use shared::StoreError;
use shared::read::values::{Branches, HISTORY_MAX, Present, before, rollbacks};
use shared::store::Store;

use super::file::{History, NamedFile, target_of};
use super::gaps::inherited_values;
use super::view::View;
use super::{Open, cursor, inherited, next_cursor};
use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

/// Most keys whose present values an answer has.
const PRESENT_MAX: usize = 100;

pub(crate) async fn show(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["path", "key", "document", "target", "cursor", "limit"]);
    let target = target_of(&mut query);
    let file = NamedFile::of(&mut query, target);
    let skipped = cursor(&mut query);
    let limit = query.limit() as usize;
    query.end()?;
    let file = file.ok_or_else(|| {
        problems::invalid(vec![InputError::missing("path", "the query parameter path is missing").called("the query parameter path")])
    })?;
    let store = &state.store;
    let sight = Sight::of(state, caller).await?;
    let branches = Branches::read(store).await.map_err(problems::store)?;
    // One more change shows whether there is a next page.
    let wanted = u32::try_from(skipped + limit + 1).unwrap_or(HISTORY_MAX).min(HISTORY_MAX);
    let mut history = file.newest(store, &sight, &branches, wanted).await?;
    if history.changes.len() == wanted as usize && history.changes.iter().any(Landed::is_first_value) {
        history = file.newest(store, &sight, &branches, HISTORY_MAX).await?;
    }
    // A first value is no change. It is listed only if there is nothing else.
    if !history.changes.iter().all(Landed::is_first_value) {
        history.changes.retain(|change| !change.is_first_value());
    }
    let mut page = whole_page(store, &sight, &branches, &history).await.map_err(problems::store)?;
    page.moves = file.moves(store, &sight).await.map_err(problems::store)?;
    page.next_cursor = next_cursor(skipped + limit, page.changes.len());
    page.changes = page.changes.into_iter().skip(skipped).take(limit).collect();
    answer::ok(&page)
}

async fn whole_page(store: &Store, sight: &Sight<'_>, branches: &Branches, history: &History) -> Result<HistoryPage, StoreError> {
    let History { keys, changes } = history;
    let names: BTreeSet<(&str, &str)> = keys.iter().map(|key| (key.path.as_str(), key.key_name.as_str())).collect();
    let present = Present::of_keys(store, branches, &names.into_iter().take(PRESENT_MAX).collect()).await?;
    let present = present.on_branch(branches.of(&changes[0].partition_key));
    let oldest: BTreeMap<&str, &Landed> = changes.iter().map(|change| (change.key.as_str(), change)).collect();
    let mut earlier = Vec::new();
    for change in oldest.into_values() {
        let own: Vec<_> = keys.iter().filter(|key| key.key_name == change.key).collect();
        earlier.extend(before(store, &own, change.position(), 1).await?);
    }
    let open = Open::read(store, &changes.iter().chain(&present).collect::<Vec<_>>(), &[]).await?;
    let view = View::read(store, sight).await?;
    let readable = view.changes(changes);
    let gaps: Vec<Gap> = readable.iter().filter_map(Gap::of_landed).collect();
    let inherited = inherited_values(store, sight, &gaps).await?;
    let rollbacks = Box::pin(rollbacks_among(store, changes)).await?;
    Ok(HistoryPage {
        present: present.iter().map(|change| open.shown(&view, branches, change)).collect(),
        changes: entries(&readable, &view.changes(&earlier), &Facts { open: &open, inherited, rollbacks }),
        next_cursor: None,
        moves: Vec::new(),
    })
}

/// What the entries say besides the rows of the history.
struct Facts<'f> {
    open: &'f Open,
    inherited: InheritedValues,
    rollbacks: Vec<&'f Landed>,
}

/// The earlier value of a rollback can be on a later page, or in an earlier file of the environment.
pub(crate) async fn rollbacks_among<'c>(store: &Store, changes: &'c [Landed]) -> Result<Vec<&'c Landed>, StoreError> {
    let mut held: Vec<&Landed> = changes.iter().filter(|change| change.is_hold && !change.changes_nothing()).collect();
    if held.iter().all(|change| is_rollback(change, changes)) {
        return Ok(held);
    }

    let keys = held.iter().map(|change| (change.path.as_str(), change.key.as_str())).collect();
    let mut history = rollbacks::history(store, &held[0].partition_key, &keys).await?;
    if history.iter().any(|change| change.old == Kept::Missing) {
        let inheritance = inherited::read(store, &history).await?;
        inheritance.name_inherited(&mut history, None);
    }
    held.retain(|change| is_rollback(change, &history));
    Ok(held)
}

/// If a change has found another value than the change before it left, a commit that Muster has not seen has changed the key in between.
/// `earlier`: the last change of each key before `history`.
fn entries(history: &[Landed], earlier: &[Landed], facts: &Facts<'_>) -> Vec<HistoryEntry> {
    let mut entries = Vec::new();
    let mut left: BTreeMap<&str, &Kept> = earlier.iter().map(|change| (change.key.as_str(), &change.new)).collect();
    for change in history.iter().rev() {
        let entry = |old: &Kept, new: &Kept| {
            let (old, new) = Kept::pair_in_words(old, new);
            let value = ChangedValue { path: change.path.clone(), key: change.key.clone(), old, new, ..ChangedValue::default() };
            HistoryEntry { value, at: change.merged_at.to_rfc3339(), ..HistoryEntry::default() }
        };
        if let Some(before) = left.insert(&change.key, &change.new)
            && before.is_known()
            && change.old.is_known()
            && *before != change.old
        {
            // A person has squashed the merge request of the change before.
            if change.operation_id.is_none() && *before == change.new {
                continue;
            }
            entries.push(entry(before, &change.old));
        }
        let mut own = entry(&change.old, &change.new);
        if let Some(gap) = Gap::of_landed(change) {
            facts.inherited.fill(&gap, &mut own.value);
        }
        entries.push(HistoryEntry {
            operation_id: change.operation_id.as_ref().map(ToString::to_string),
            by: change.by(),
            reason: change.reason.clone(),
            sequence: change.sequence,
            merge_sha: change.merge_sha.clone(),
            is_hold: change.is_hold,
            is_rollback: facts.rollbacks.iter().any(|other| other.position() == change.position() && other.number == change.number),
            apply: facts.open.apply(change),
            applied_value: applied_value(change),
            ..own
        });
    }
    entries.reverse();
    entries
}

fn applied_value(change: &Landed) -> Option<Value> {
    match (&change.new, change.apply_status) {
        (Kept::Value(value), Some(ApplyStatus::Applied)) => Some(edits::written(value).map_or_else(|| value.clone(), Value::from)),
        _ => None,
    }
}
