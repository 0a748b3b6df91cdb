//! The table of the services on each branch, as one caller may see it. It calls no forge.

use std::collections::{BTreeMap, BTreeSet};

use deploys::services::{self, UnclearName};
use deploys::table::{Cell, Key, Known, Line, Table};
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::stages::is_in;
use pipeline::service_layouts::{self, ServiceLayouts};
use shared::StoreError;
use shared::read::values::{Branches, KnownKey, Present};
use shared::store::Store;

use crate::caller::sight::Sight;

pub(super) struct BranchTable<'k> {
    pub branch: &'k str,
    pub table: Table,
    /// The caller may read each file of the branch that Muster knows.
    pub is_whole: bool,
}

/// One table for each branch on which the caller may read one of these keys.
pub(super) async fn read<'k>(
    store: &Store,
    sight: &Sight<'_>,
    branches: &'k Branches,
    layouts: &ServiceLayouts,
    known: &'k [KnownKey],
) -> Result<Vec<BranchTable<'k>>, StoreError> {
    // Several targets and partitions can change one key. A caller who reads it by one of them gets all, or it would see an outdated value.
    let mut readable = BTreeMap::<&str, BTreeMap<(&str, &str), &KnownKey>>::new();
    for key in known.iter().filter(|key| sight.reads_values(&key.partition_key, &key.target_key, &key.path)) {
        readable.entry(branches.of(&key.partition_key)).or_default().insert((&key.path, &key.key_name), key);
    }

    let mut tables = Vec::new();
    for (branch, keys) in readable {
        let stored = keys.values().next().and_then(|key| layouts.stored(key.partition_key.as_str()));
        let Some(stored) = stored.filter(|stored| stored.layout.is_some()) else {
            // The guess needs only the names, so a page reads only its own values.
            let key = |(path, name): &(&str, &str)| Key {
                path: (*path).to_owned(),
                name: (*name).to_owned(),
                place: None,
                value: Kept::Unknown,
                is_requested: false,
            };
            tables.push(BranchTable {
                branch,
                table: Table::new(Known { keys: keys.keys().map(key).collect(), ..Known::default() }),
                is_whole: false,
            });
            continue;
        };

        let present = Present::of_keys(store, branches, &keys.keys().copied().collect()).await?.on_branch(branch);
        let mut outlines = service_layouts::outlines(store, &stored.project, &stored.target_branch).await?;
        let ways: BTreeSet<_> = keys.values().map(|key| (&key.partition_key, &key.target_key)).collect();
        let files = outlines.len();
        outlines.retain(|path, _| ways.iter().any(|(partition, target)| sight.reads_values(partition, target, path)));
        let reads_all_outlines = outlines.len() == files;
        let mut table =
            Table::new(Known { layout: stored.layout.clone(), keys: present.iter().map(Key::of).collect(), outlines, ..Known::default() });

        // Without one of its files, nobody can tell which value wins in an environment.
        let is_hidden = |key: &&KnownKey| branches.of(&key.partition_key) == branch && !keys.contains_key(&(&*key.path, &*key.key_name));
        let hidden: BTreeSet<&String> = known.iter().filter(is_hidden).map(|key| &key.path).collect();
        let reads_own_file = |cell: &Cell, key: &Key| {
            let by = keys.get(&(key.path.as_str(), key.name.as_str()));
            !cell.is_inherited
                || by.zip(cell.chain.files.last()).is_some_and(|(by, own)| sight.reads_values(&by.partition_key, &by.target_key, own))
        };
        for line in &mut table.lines {
            line.cells.retain(|cell| {
                let key = &table.known.keys[cell.value.winner];
                !cell.chain.after(&key.path).iter().any(|path| hidden.contains(path)) && reads_own_file(cell, key)
            });
        }
        table.lines.retain(|line| !line.cells.is_empty());
        tables.push(BranchTable { branch, table, is_whole: reads_all_outlines && hidden.is_empty() });
    }
    Ok(tables)
}

/// The keys by which one environment sets one service. It has no inherited key whose rollback would change others too.
#[derive(Default)]
pub(super) struct OwnKeys {
    /// By file.
    pub names: BTreeMap<String, BTreeSet<String>>,
    /// The files whose values it inherits.
    pub inherited: BTreeSet<String>,
}

impl OwnKeys {
    pub fn has(&self, change: &Landed) -> bool {
        self.names.get(&change.path).is_some_and(|names| names.contains(&change.key))
    }

    pub fn of(table: &Table, service: &str, environment: &str) -> Result<Self, UnclearName> {
        let named = services::named(service, &table.lines.iter().map(|line| line.service.as_str()).collect())?;
        let lines: Vec<&Line> = table.lines.iter().filter(|line| named.contains(line.service.as_str())).collect();
        if named.len() > 1 && lines.iter().all(|line| line.part.is_some()) {
            return Err(UnclearName { is_ambiguous: true, ..UnclearName::unknown("service", service, &named) });
        }

        let is_named = |cell: &Cell| cell.environment.as_deref().is_some_and(|name| is_in(name, environment));
        let cells = table.cells_by_key();
        let reaches_others = |key: usize| {
            let mut receivers = cells[&key].iter().filter(|(_, cell)| cell.value.winner == key);
            receivers.any(|(line, cell)| !named.contains(line.service.as_str()) || !is_named(cell))
        };

        // An inherited key counts only if the environment has no other, and nobody else gets it.
        let is_own = |cell: &Cell, key: usize| {
            !cell.is_inherited && key == cell.value.winner || cell.chain.is_own(&table.known.keys[key].path, environment)
        };
        let mut named_cells = lines.iter().flat_map(|line| &line.cells).filter(|cell| is_named(cell));
        let has_own_key =
            named_cells.any(|cell| cell.value.deciding().iter().any(|key| is_own(cell, *key) && cell.empty_tag != Some(*key)));

        let mut own = Self::default();
        let mut others = BTreeSet::new();
        for cell in lines.iter().flat_map(|line| &line.cells) {
            if !is_named(cell) {
                others.extend(cell.environment.as_deref());
                continue;
            }

            let winner = table.key(cell);
            let is_shared = !is_own(cell, cell.value.winner) && (has_own_key || reaches_others(cell.value.winner));
            if is_shared {
                own.inherited.insert(winner.path.clone());
            }
            for number in &cell.value.keys {
                let key = &table.known.keys[*number];
                let is_removed = cell.value.removed().contains(number) && is_own(cell, *number);
                if is_removed || key.path == winner.path && !is_shared {
                    own.names.entry(key.path.clone()).or_default().insert(key.name.clone());
                }
            }
        }
        if own.names.is_empty() && own.inherited.is_empty() {
            return Err(UnclearName::unknown("environment", environment, &others));
        }
        Ok(own)
    }
}
