//! `GET /values`: the present value of each key with a history.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;

use adapters::Request;
use api::deploys::{Environment, FileKey, PresentValue, ROWS_MAX, ValuePage, ValueRow};
use deploys::table::{Cell, Line};
use model::decide::values::changed::Landed;
use model::decide::values::stages::without_region;
use model::rules::rights::{About, Act};
use pipeline::service_layouts::ServiceLayouts;
use shared::StoreError;
use shared::read::values::{self as read, Branches, KnownKey, Present};
use shared::store::Store;

use super::tables::{self, BranchTable};
use super::view::View;
use super::{Open, cursor, next_cursor};
use crate::AdmitState;
use crate::caller::Caller;
use crate::caller::sight::Sight;
use crate::web::answer::{self, Answered};
use crate::web::problems;
use crate::web::query::Query;

/// The body of an answer of Lambda is a text in JSON, and has at most 6 MB.
const PAGE_BYTES_MAX: usize = 3_000_000;

/// Texts in lower case that a row must contain.
struct Search {
    /// In a service, a file or a key.
    name: Option<String>,
    value: Option<String>,
}

pub(crate) async fn list(state: &AdmitState, caller: &Caller, request: &Request) -> Answered {
    let mut query = Query::of(request, &["search", "value", "cursor", "limit"]);
    let [name, value] = ["search", "value"].map(|parameter| query.optional(parameter, |text| Ok(text.trim().to_lowercase())));
    let skipped = cursor(&mut query);
    let limit = query.limit_up_to(ROWS_MAX) as usize;
    query.end()?;
    let sight = Sight::of(state, caller).await?;
    answer::ok(&page(&state.store, &sight, &Search { name, value }, skipped, limit).await.map_err(problems::store)?)
}

/// The part of a page that some keys give.
#[derive(Default)]
struct Section {
    /// Each with its position among all rows.
    rows: Vec<(usize, ValueRow)>,
    /// The number of all their rows.
    count: usize,
    /// The position of each declared environment.
    ranks: BTreeMap<String, usize>,
    layout_problems: Vec<String>,
}

/// Files that stand side by side can be far apart in the index. So this reads the names of keys in large sections, until the page is full.
async fn page(store: &Store, sight: &Sight<'_>, search: &Search, skipped: usize, limit: usize) -> Result<ValuePage, StoreError> {
    let layouts = ServiceLayouts::read(store).await?;
    let end = skipped + limit;
    let mut all = Section::default();
    let mut after = String::new();
    loop {
        // Any declared file can override another one, so they need one section.
        let (known, last) = if layouts.is_empty() { read::keys_after(store, &after).await? } else { (read::keys(store).await?, None) };
        let found = section(store, sight, &layouts, &known, search, skipped.saturating_sub(all.count)..end - all.count).await?;
        all.rows.extend(found.rows.into_iter().map(|(position, row)| (all.count + position, row)));
        all = Section { rows: all.rows, count: all.count + found.count, ranks: found.ranks, layout_problems: found.layout_problems };
        match last {
            Some(last) if all.count <= end => after = last,
            _ => break,
        }
    }

    let mut bytes = 0;
    let fitting = all.rows.iter().take_while(|(_, row)| {
        bytes += serde_json::to_string(row).map_or(0, |text| text.len());
        bytes <= PAGE_BYTES_MAX
    });
    let count = fitting.count().max(1);
    let too_many = all.rows.split_off(count.min(all.rows.len()));
    let end = too_many.first().map_or(end, |(position, _)| *position);
    let rows: Vec<ValueRow> = all.rows.into_iter().map(|(_, row)| row).collect();

    let environment = |name: &String| {
        let guessed = Environment::named(name);
        Environment { rank: all.ranks.get(without_region(name)).copied().or(guessed.rank), ..guessed }
    };
    let environments: BTreeSet<Environment> = rows.iter().flat_map(|row| &row.folders).map(environment).collect();
    Ok(ValuePage {
        rows,
        environments: Vec::from_iter(environments),
        layout_problems: all.layout_problems,
        next_cursor: next_cursor(end, all.count),
    })
}

/// One row before it has its values.
struct Draft<'d> {
    of: &'d BranchTable<'d>,
    line: &'d Line,
    key: &'d str,
    cells: Vec<&'d Cell>,
}

impl<'d> Draft<'d> {
    fn all_of(of: &'d BranchTable<'d>, line: &'d Line) -> Vec<Self> {
        of.table.rows_of(line).into_iter().map(|(key, cells)| Self { of, line, key, cells }).collect()
    }

    /// The files that can override its values.
    fn later_files(&self) -> Vec<&'d str> {
        let table = &self.of.table;
        self.cells.iter().copied().flat_map(|cell| cell.chain.after(&table.key(cell).path)).map(String::as_str).collect()
    }

    /// The file and the name of each of its keys.
    fn names(&self) -> Vec<(&'d str, &'d str)> {
        let keys = &self.of.table.known.keys;
        let numbers = self.cells.iter().flat_map(|cell| cell.value.deciding()).copied();
        numbers.map(|number| (keys[number].path.as_str(), keys[number].name.as_str())).collect()
    }
}

async fn section(
    store: &Store,
    sight: &Sight<'_>,
    layouts: &ServiceLayouts,
    known: &[KnownKey],
    search: &Search,
    wanted: Range<usize>,
) -> Result<Section, StoreError> {
    let branches = Branches::read(store).await?;
    let view = View::read(store, sight).await?;
    let known: Vec<KnownKey> = known.iter().filter(|key| view.shows_name(key)).cloned().collect();
    let mut tables = tables::read(store, sight, &branches, layouts, &known).await?;
    tables.iter_mut().for_each(|of| of.table.hide_unsure());
    let layout_problems = layout_problems(store, sight, layouts, &branches, &tables).await?;
    let mut drafts = Vec::new();
    for of in &tables {
        drafts.extend(of.table.lines.iter().flat_map(|line| Draft::all_of(of, line)));
    }

    if let Some(part) = &search.name {
        let has_part = |text: &str| text.to_lowercase().contains(part);
        drafts.retain(|draft| has_part(&draft.line.service) || draft.names().iter().any(|(path, key)| has_part(&format!("{path} {key}"))));
    }
    if let Some(part) = &search.value {
        let all = Present::of_keys(store, &branches, &drafts.iter().flat_map(Draft::names).collect()).await?;
        drafts.retain(|draft| {
            let mut values =
                draft.names().into_iter().filter_map(|(path, key)| view.change(all.get(draft.of.branch, path, key)?).new.in_words());
            values.any(|value| value.to_lowercase().contains(part))
        });
    }
    let count = drafts.len();
    drafts.sort_by_key(|draft| (draft.cells.iter().any(|cell| cell.environment.is_none()), &draft.line.row, draft.of.branch));
    let drafts: Vec<Draft<'_>> = drafts.into_iter().take(wanted.end).skip(wanted.start).collect();

    let present = Present::of_keys(store, &branches, &drafts.iter().flat_map(Draft::names).collect()).await?;
    let mut newest = Vec::new();
    for draft in &drafts {
        newest.extend(draft.names().into_iter().filter_map(|(path, key)| present.get(draft.of.branch, path, key)));
    }
    let later_files: Vec<&str> = drafts.iter().flat_map(Draft::later_files).collect();
    let open = Open::read(store, &newest, &later_files).await?;
    let first_overrides: Vec<_> = tables.iter().flat_map(|of| of.table.overridden_by(&open.places(sight, &branches, of.branch))).collect();

    let mut rows = Vec::new();
    for (position, draft) in (wanted.start..).zip(&drafts) {
        let shown = |number: usize| {
            let key = &draft.of.table.known.keys[number];
            Some(open.shown(&view, &branches, present.get(draft.of.branch, &key.path, &key.name)?))
        };
        let overriding = |cell: &Cell| {
            let key = draft.of.table.key(cell);
            let Some(inherited) = present.get(draft.of.branch, &key.path, &key.name) else { return Vec::new() };
            let own = first_overrides.iter().filter(|(other, _)| std::ptr::eq(*other, cell));
            let in_own_file =
                own.map(|(_, key)| Landed { path: key.path.clone(), key: key.name.clone(), place: key.place.clone(), ..inherited.clone() });
            in_own_file.map(|value| open.shown(&view, &branches, &value)).collect()
        };
        rows.push((position, row(draft, shown, overriding)));
    }
    rows.retain(|(_, row)| row.values.iter().any(Option::is_some));

    let orders = tables.iter().filter_map(|of| of.table.known.layout.as_ref()).map(|layout| &layout.environments);
    let ranks = orders.flat_map(|order| order.iter().cloned().zip(0..)).collect();
    Ok(Section { rows, count, ranks, layout_problems })
}

/// A broken file can be the reason for which a branch has no table. So a caller who may read all values sees its problem without one.
async fn layout_problems(
    store: &Store,
    sight: &Sight<'_>,
    layouts: &ServiceLayouts,
    branches: &Branches,
    tables: &[BranchTable<'_>],
) -> Result<Vec<String>, StoreError> {
    let mut problems = BTreeMap::new();
    for stored in layouts.iter() {
        let branch = branches.of(&stored.partition_key);
        let reads_all_values = sight.may(Act::ReadValue, &About::partition(stored.partition_key.as_str()));
        if reads_all_values || tables.iter().any(|of| of.branch == branch) {
            problems.extend(stored.warning().map(|warning| (branch, warning)));
        }
    }

    let mut problems: Vec<String> = problems.into_values().collect();
    for of in tables {
        let stored = layouts.iter().find(|stored| branches.of(&stored.partition_key) == of.branch);
        // A pattern that fits none of the caller's files may fit a forbidden one.
        if of.is_whole
            && let Some(stored) = stored
        {
            problems.extend(stored.slips(store, &of.table).await?);
        }
        problems.extend(of.table.warnings());
    }
    Ok(problems)
}

/// `shown` gives the value of a key of the table. `overriding` gives the open changes that would add an override to a cell.
fn row(draft: &Draft<'_>, shown: impl Fn(usize) -> Option<PresentValue>, overriding: impl Fn(&Cell) -> Vec<PresentValue>) -> ValueRow {
    let value = |cell: &&Cell| {
        let mut value = PresentValue { is_inherited: cell.is_inherited, ..shown(cell.value.winner)? };
        // A later file has lost its override. A hold or a change of that key still concerns this value.
        for removed in cell.value.removed().iter().copied().filter_map(&shown) {
            value.holds.extend(removed.holds);
            value.waiting.extend(removed.waiting);
            value.failed.extend(removed.failed);
            if cell.empty_tag.is_none() || removed.rolled_back_from.is_some() {
                value.rolled_back_from = removed.rolled_back_from;
            }
            value.removed_override = Some(FileKey { path: removed.path, key: removed.key });
        }
        for first in overriding(cell) {
            value.waiting.extend(first.waiting);
            value.failed.extend(first.failed);
        }
        Some(value)
    };

    let row = ValueRow {
        service: draft.line.service.clone(),
        path: draft.line.row.path.clone(),
        key: draft.key.to_owned(),
        folders: draft.cells.iter().filter_map(|cell| cell.environment.clone()).collect(),
        values: draft.cells.iter().map(value).collect(),
        is_version: draft.line.is_version,
        ..ValueRow::default()
    };
    let layout = draft.line.part.and(draft.of.table.known.layout.as_ref());
    deploys::differences::compared(row, layout.map(|layout| layout.environments.as_slice()))
}
