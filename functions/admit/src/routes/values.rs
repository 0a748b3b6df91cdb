//! `GET /values`: the present value of each key with a history.

mod file;
pub(crate) mod history;
pub(crate) mod holds;
pub(crate) mod rollback;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use adapters::Request;
use api::apply::Apply;
use api::deploys::{Environment, HoldOfValue, PresentValue, ValuePage, ValueRow, WaitingValue};
use model::decide::order::{ChangedPlace, Mark, Stage};
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::environments::{self, Row};
use model::decide::values::stages;
use model::ids::OperationId;
use shared::StoreError;
use shared::read::marks;
use shared::read::values::{self as read, Branches, KnownKey, Present, apply};
use shared::store::Store;

use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::{About, Act, Sight};
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

/// The key of each environment of a row.
type Cells<'k> = BTreeMap<Option<&'k str>, &'k KnownKey>;

/// Texts in lower case that a row must contain.
struct Search {
    /// In a file or a key.
    name: Option<String>,
    value: Option<String>,
}

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["search", "value", "cursor", "limit"]);
    let [name, value] = ["search", "value"].map(|parameter| query.optional(parameter, |text| Ok(text.trim().to_lowercase())));
    let skipped = cursor(&mut query);
    let limit = query.limit() as usize;
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    answer::ok(&page(&state.store, &sight, &Search { name, value }, skipped, limit).await.map_err(problems::store)?)
}

/// The number of entries on the pages before.
fn cursor(query: &mut Query) -> usize {
    query.number("cursor", u32::MAX).unwrap_or(0) as usize
}

fn next_cursor(end: usize, entries: usize) -> Option<String> {
    (end < entries).then(|| end.to_string())
}

/// Several targets and partitions can change one key. A caller who reads it by one of them gets all, or it would see an outdated value.
fn readable<'k>(known: &'k [KnownKey], sight: &Sight<'_>, branches: &'k Branches) -> Vec<&'k KnownKey> {
    let name = |key: &'k KnownKey| (branches.of(&key.partition_key), key.path.as_str(), key.key_name.as_str());
    let names: BTreeSet<_> =
        known.iter().filter(|key| sight.reads_values(&key.partition_key, &key.target_key, &key.path)).map(name).collect();
    known.iter().filter(|&key| names.contains(&name(key))).collect()
}

/// Files that stand side by side can be far apart in the index. So this reads the names of keys in large sections, until the page is full.
async fn page(store: &Store, sight: &Sight<'_>, search: &Search, skipped: usize, limit: usize) -> Result<ValuePage, StoreError> {
    let end = skipped + limit;
    let mut rows = Vec::<ValueRow>::new();
    let mut counted = 0_usize;
    let mut after = String::new();
    loop {
        let (known, last) = read::keys_after(store, &after).await?;
        let (found, count) = section(store, sight, &known, search, skipped.saturating_sub(counted)..end - counted).await?;
        rows.extend(found);
        counted += count;
        match last {
            Some(last) if counted <= end => after = last,
            _ => break,
        }
    }
    let environments: BTreeSet<_> = rows.iter().flat_map(|row| &row.folders).map(|name| Environment::named(name)).collect();
    Ok(ValuePage { rows, environments: Vec::from_iter(environments), next_cursor: next_cursor(end, counted) })
}

/// The wanted rows of these keys, and the number of all their rows.
async fn section(
    store: &Store,
    sight: &Sight<'_>,
    known: &[KnownKey],
    search: &Search,
    wanted: Range<usize>,
) -> Result<(Vec<ValueRow>, usize), StoreError> {
    let branches = Branches::read(store).await?;
    let keys = readable(known, sight, &branches);
    let names: Vec<_> = keys.iter().map(|key| (key.path.as_str(), key.key_name.as_str())).collect();
    let mut rows = BTreeMap::<(Row, &str), Cells<'_>>::new();
    for (&key, (row, environment)) in keys.iter().zip(environments::rows(&names)) {
        rows.entry((row, branches.of(&key.partition_key))).or_default().insert(environment, key);
    }
    if let Some(part) = &search.name {
        rows.retain(|_, cells| cells.values().any(|key| format!("{} {}", key.path, key.key_name).to_lowercase().contains(part)));
    }
    if let Some(part) = &search.value {
        let all = Present::read(store, &branches, &keys).await?;
        rows.retain(|(_, branch), cells| {
            let mut values = cells.values().filter_map(|key| all.get(branch, &key.path, &key.key_name)?.new.in_words());
            values.any(|value| value.to_lowercase().contains(part))
        });
    }
    let count = rows.len();
    let mut rows = Vec::from_iter(rows);
    rows.sort_by_key(|(_, cells)| cells.contains_key(&None));
    let rows: Vec<_> = rows.into_iter().take(wanted.end).skip(wanted.start).collect();
    let shown: Vec<&KnownKey> = rows.iter().flat_map(|(_, cells)| cells.values()).copied().collect();
    let present = Present::read(store, &branches, &shown).await?;
    let newest = shown.iter().filter_map(|key| present.get(branches.of(&key.partition_key), &key.path, &key.key_name));
    let open = Open::read(store, &newest.collect::<Vec<_>>()).await?;
    let row = |((row, branch), cells): &((Row, &str), Cells<'_>)| {
        let mut cells = Vec::from_iter(cells);
        cells.sort_by_key(|(environment, _)| environment.and_then(stages::stage));
        let value = |key: &KnownKey| Some(open.shown(sight, &branches, present.get(branch, &key.path, &key.key_name)?));
        ValueRow {
            service: row.service(),
            path: row.path.clone(),
            key: row.key.clone(),
            folders: cells.iter().filter_map(|(environment, _)| environment.map(str::to_owned)).collect(),
            values: cells.iter().map(|(_, key)| value(key)).collect(),
            ..ValueRow::default()
        }
        .compared()
    };
    Ok((rows.iter().map(row).filter(|row| row.values.iter().any(Option::is_some)).collect(), count))
}

/// What has not ended for some merged changes: the waiting and failed changes of their files, all holds, and the checks that apply them.
struct Open {
    waiting: Vec<Mark>,
    failed: Vec<Mark>,
    holds: Vec<Mark>,
    applies: BTreeMap<OperationId, Apply>,
}

impl Open {
    async fn read(store: &Store, changes: &[&Landed]) -> Result<Self, StoreError> {
        let mut waiting = marks::of_paths(store, &changes.iter().map(|change| change.path.as_str()).collect()).await?;
        waiting.sort_by_key(|mark| mark.created_at);
        let failed = waiting.iter().filter(|mark| mark.stage() == Stage::Failed && !mark.is_withdrawn).cloned().collect();
        waiting.retain(|mark| matches!(mark.stage(), Stage::Proposed | Stage::Waiting | Stage::InBatch));
        let requests: BTreeSet<&OperationId> = changes.iter().filter_map(|change| change.operation_id.as_ref()).collect();
        let applies = apply::of_requests(store, &Vec::from_iter(requests)).await?;
        Ok(Self { waiting, failed, holds: marks::holds(store).await?, applies })
    }

    fn shown(&self, sight: &Sight<'_>, branches: &Branches, landed: &Landed) -> PresentValue {
        let is_in_file = |mark: &&Mark| mark.path == landed.path && branches.of(&mark.partition_key) == branches.of(&landed.partition_key);
        let touches = |mark: &&Mark| mark.each_place().any(|place| place.touches(ChangedPlace(landed.place.as_ref())));
        let is_newest = |failed: &&Mark| match landed.operation_id {
            Some(_) => failed.batch_id > Some(landed.batch_id),
            None => landed.is_first_value() || failed.created_at > landed.merged_at,
        };
        let waiting = |mark: &Mark| {
            let at = mark.each_place().position(|place| place.key_with_item() == landed.key);
            WaitingValue {
                id: mark.operation_id.to_string(),
                is_proposal: mark.stage() == Stage::Proposed,
                value: at.and_then(|at| mark.new_values.get(at)).and_then(Kept::in_words),
                by: if mark.asked_by.is_empty() { mark.principal.to_string() } else { mark.asked_by.clone() },
            }
        };
        PresentValue {
            path: landed.path.clone(),
            key: landed.key.clone(),
            target_key: landed.target_key.to_string(),
            partition: landed.partition_key.to_string(),
            value: landed.new.in_words(),
            operation_id: landed.operation_id.as_ref().map(ToString::to_string).unwrap_or_default(),
            commit: if landed.operation_id.is_none() { landed.merge_sha.clone() } else { None },
            since: landed.merged_at.to_rfc3339(),
            by: if landed.operation_id.is_some() && landed.changes_nothing() { None } else { landed.by() },
            waiting: self.waiting.iter().filter(is_in_file).filter(touches).map(waiting).collect(),
            failed: self.failed.iter().filter(is_in_file).filter(touches).filter(is_newest).map(waiting).collect(),
            holds: self.holds.iter().filter(is_in_file).filter(touches).map(|hold| self.hold(sight, hold, landed)).collect(),
            may_hold: sight.may(Act::AskForHold, &About::file(&landed.partition_key, &landed.target_key, &landed.path)),
            apply: self.apply(landed),
        }
    }

    fn apply(&self, landed: &Landed) -> Option<Apply> {
        self.applies.get(landed.operation_id.as_ref()?).cloned()
    }

    fn hold(&self, sight: &Sight<'_>, hold: &Mark, landed: &Landed) -> HoldOfValue {
        let own = self.holds.iter().filter(|mark| mark.operation_id == hold.operation_id);
        let may_release = holds::may_release(sight, hold, &self.holds);
        let own = own.filter(|mark| sight.reads_values(&mark.partition_key, &mark.target_key, &mark.path));
        let places = own.flat_map(|mark| mark.each_place().map(|place| (&mark.path, place)));
        let others = places.filter(|(path, place)| **path != landed.path || place.key_with_item() != landed.key);
        HoldOfValue {
            operation_id: hold.operation_id.to_string(),
            holder: hold.asked_by.clone(),
            reason: hold.reason.clone(),
            may_release,
            also_holds: others.take(read::LISTED_MAX).map(|(path, place)| place.in_words(path)).collect(),
        }
    }
}
