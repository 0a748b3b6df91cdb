//! Compares what the environments get from two versions of their files. So a round guards an inherited value like an own one.

use std::collections::{BTreeMap, BTreeSet};

use edits::images::{ImageRef, KeyKind};
use edits::{Edit, Step};
use model::decide::values::Kept;
use model::decide::values::order::Mark;
use model::request::ChangedPlace;
use model::request::{Change, FileEdit, place_of};
use model::secrets::Patterns;
use places::Places;
use serde_json::Value;

use crate::app_version::is_empty;
use crate::file::{File, Files};
use crate::file_names::is_kustomization;
use crate::layout::{Chain, ServiceLayout, last_with};
use crate::outline::{Outline, kustomize_image};
use crate::preferred::{candidates, has_value, overrides, value_in};
use crate::table::{Cell, Key, KeysByFile, Known, Layers, Table};
use crate::versions::{whole_value, without_name};

/// The declared services that read some files.
#[derive(Debug, Clone)]
pub struct Readers {
    pub known: Known,
    /// All files of these services.
    pub paths: BTreeSet<String>,
}

/// By path. An error says why a file has no text.
pub type Texts = BTreeMap<String, Result<String, String>>;

impl Readers {
    /// Adds a key that the history may lack.
    pub fn add_key(&mut self, path: &str, edit: &Edit) {
        let name = ChangedPlace(Some(edit)).key_with_item();
        if self.paths.contains(path) && !self.known.keys.iter().any(|key| key.path == path && key.name == name) {
            let place = Some(place_of(edit.clone()));
            self.known.keys.push(Key { path: path.to_owned(), name, place, value: Kept::Missing, is_requested: true });
        }
    }

    /// Adds the patches that the layout lacks.
    pub fn add_patches(&mut self) {
        self.paths.extend(self.known.outlines.values().flat_map(Outline::patch_files).cloned());
    }

    /// What the environments get from these texts.
    pub fn table(&self, texts: &Texts, places: &Places, patterns: &Patterns) -> Table {
        self.table_of(&self.files(texts, places, patterns))
    }

    pub(crate) fn table_of(&self, files: &Files<'_>) -> Table {
        let mut known = self.known.clone();
        known.read(&self.paths, files);
        Table::new(known)
    }

    pub(crate) fn files<'f>(&self, texts: &'f Texts, places: &'f Places, patterns: &'f Patterns) -> Files<'f> {
        let mut files = Files::new();
        for (path, text) in texts {
            let format = self.known.layout.as_ref().and_then(|layout| layout.format_of(path));
            files.insert(path, text.as_ref().map(|text| File::new(path, text, places, patterns, format)).map_err(String::clone));
        }
        files
    }
}

/// A tag with its digest, or any other value. A missing key, a `null` and an empty text all give `None`.
type Received = [Option<String>; 2];

/// The keys that give a cell its value and its partner, among the files that `counts` accepts.
fn sources<'t>(table: &'t Table, cell: &Cell, counts: impl Fn(&Chain, &str) -> bool) -> [Option<&'t Key>; 2] {
    let winners = [Some(&cell.value), cell.partner.as_ref()].map(|layers| {
        let mut keys = layers?.keys.iter().map(|key| &table.known.keys[*key]);
        keys.rfind(|key| key.value != Kept::Missing && counts(&cell.chain, &key.path))
    });

    // An empty tag without a digest stands for `appVersion`.
    match cell.app_version.map(|key| &table.known.keys[key]) {
        Some(app_version) if app_version.value != Kept::Missing && winners.iter().flatten().all(|key| is_empty(&key.value)) => {
            winners.map(|winner| winner.map(|key| if KeyKind::of(&key.name) == KeyKind::Tag { app_version } else { key }))
        }
        _ => winners,
    }
}

/// What one environment gets for a key, from the files that `counts` accepts. Several containers can give several values.
fn received(table: &Table, key: &Key, environment: &str, counts: impl Fn(&Chain, &str) -> bool) -> BTreeSet<Received> {
    let value = |winner: &Key| match &winner.value {
        value if is_empty(value) => None,
        Kept::Digest(digest) => Some(digest.clone()),
        value => Some(without_name(&winner.name, &value.in_words().unwrap_or_default()).trim_start_matches(':').to_owned()),
    };
    let cells = cells_with(table, key).filter(|cell| cell.chain.environment == environment);
    cells.map(|cell| sources(table, cell, &counts).map(|winner| winner.and_then(value))).collect()
}

/// For each environment that reads this key, the value that wins there. The digest stands for a tag that has none.
pub fn results(table: &Table, file: &FileEdit) -> Vec<Kept> {
    let Some(number) = table.number_of(&file.path, &ChangedPlace(Some(&file.edit)).key()) else { return Vec::new() };
    let result = |cell: &Cell| {
        let found = sources(table, cell, |_, _| true);
        let deciding = found.iter().flatten().find(|key| !is_empty(&key.value)).copied().or(found[0]);
        deciding.map_or(Kept::Missing, |key| key.value.clone())
    };
    cells_with(table, &table.known.keys[number]).map(result).collect()
}

fn cells_with<'t>(table: &'t Table, key: &Key) -> impl Iterator<Item = &'t Cell> + use<'t> {
    let number = table.number_of(&key.path, &key.name);
    table.lines.iter().flat_map(|line| &line.cells).filter(move |cell| number.is_some_and(|number| cell.value.keys.contains(&number)))
}

/// Whether this is an entry of Kustomize's `images` that finds its image. If an earlier file gives that image another name, it has no effect.
fn sets_an_image(table: &Table, key: &Key, environment: &str) -> bool {
    let mut cells = cells_with(table, key).filter(|cell| cell.chain.environment == environment);
    key.place.as_ref().and_then(kustomize_image).is_some() && cells.any(|cell| table.overrides_a_value(cell))
}

fn holds_key(hold: &Mark, key: &Key) -> bool {
    hold.path == key.path && hold.each_place().any(|place| place.touches(ChangedPlace(key.place.as_ref())))
}

/// How often a later file of this environment overrides a key of the hold.
fn overrides_of(table: &Table, hold: &Mark, environment: &str) -> usize {
    let cells = table.lines.iter().flat_map(|line| &line.cells).filter(|cell| cell.chain.environment == environment);
    let overridden = cells.flat_map(|cell| cell.value.overridden().iter().chain(cell.partner.iter().flat_map(Layers::overridden)));
    overridden.filter(|key| holds_key(hold, &table.known.keys[**key])).count()
}

/// Whether Kustomize may not render this key.
fn is_unsure(table: &Table, keys: &KeysByFile, key: &Key, environment: &str) -> bool {
    let mut cells = cells_with(table, key).filter(|cell| cell.chain.environment == environment);
    cells.any(|cell| table.flaw_in_kustomize(cell, keys).is_some())
}

/// Of the kustomizations of one environment.
fn patches_and_components<'t>(table: &'t Table, chain: &Chain) -> BTreeSet<&'t String> {
    let outlines = chain.paths().filter(|path| is_kustomization(path)).filter_map(|path| table.known.outlines.get_key_value(path));
    outlines.flat_map(|(path, outline)| outline.inputs().filter(move |input| *input != path)).collect()
}

/// Whether a later file has `null`, a text or a list in place of a map above this key. Helm then drops the key with its map.
fn is_dropped(key: &Key, chain: &Chain, texts: &Texts) -> bool {
    let Some(place) = &key.place else { return false };
    let keys = whole_value(&place.at).iter().take_while(|step| matches!(step, Step::Key(_))).count();
    let maps: Vec<Edit> = (1..keys).map(|steps| Edit { at: place.at[..steps].to_vec(), ..place.clone() }).collect();

    chain.after(&key.path).iter().any(|path| {
        let Some(Ok(text)) = texts.get(path) else { return false };
        edits::values_at(path, text, &Vec::from_iter(&maps)).into_iter().flatten().flatten().any(|value| !value.is_object())
    })
}

/// The keys that give the image its version instead: those that the templates prefer, and a name such as `repository: shop:v2`.
fn bypasses(table: &Table, key: &Key, chain: &Chain, texts: &Texts) -> BTreeSet<String> {
    let Some(place) = &key.place else { return BTreeSet::new() };
    let value_at = |path: &str, place: &Edit| value_in(texts, table.known.layout.as_ref(), path, place);
    let mut preferred = [candidates(table, chain, place), overrides(table, chain, place)].concat();
    preferred.retain(|other| has_value(chain, other, value_at));

    let has_version = |(_, name): (&String, Value)| name.as_str().is_some_and(|name| !ImageRef::of(name).version.is_empty());
    let mut names = edits::name_places(place);
    // The port of a registry looks like a tag.
    names.retain(|name| !edits::place(&name.at).to_lowercase().ends_with("registry"));
    names.retain(|name| last_with(&chain.files, |path| value_at(path, name)).is_some_and(has_version));
    preferred.iter().chain(&names).map(|other| edits::place(&other.at)).collect()
}

/// A hold from whose key an environment gets its value in `before`. In `after`, it gets another value, or the same from another key.
/// A held tag also protects its digest, and the other way round. `texts` are those of the two tables.
pub fn passed_hold<'p>(before: &'p Table, after: &Table, texts: [&Texts; 2], holds: &'p [Mark]) -> Option<(&'p Mark, &'p str)> {
    let tables = [before, after].map(|table| (table, table.keys_by_file()));
    before.lines.iter().filter(|line| line.part.is_some()).flat_map(|line| &line.cells).find_map(|cell| {
        let deciding = || cell.value.deciding().iter().chain(cell.partner.iter().flat_map(Layers::deciding));
        let hold = holds.iter().find(|hold| deciding().any(|key| holds_key(hold, &before.known.keys[*key])))?;

        let environment = cell.chain.environment.as_str();
        let key = before.written_key(cell);
        let [old, new] = [before, after].map(|table| received(table, key, environment, |_, _| true));
        let [had_image, has_image] = [before, after].map(|table| sets_an_image(table, key, environment));
        let [had_lost, has_lost] = texts.map(|texts| is_dropped(key, &cell.chain, texts));
        let [old_bypasses, new_bypasses] = texts.map(|texts| bypasses(before, key, &cell.chain, texts));
        let [was_unsure, is_unsure] = tables.each_ref().map(|(table, keys)| is_unsure(table, keys, key, environment));
        // Muster has not read such a file.
        let has_new_input = patches_and_components(after, &cell.chain)
            .difference(&patches_and_components(before, &cell.chain))
            .any(|path| !cell.chain.reads(path));
        let has_more_overrides = overrides_of(after, hold, environment) > overrides_of(before, hold, environment);
        let is_overridden = has_more_overrides || has_lost && !had_lost || is_unsure && !was_unsure || has_new_input;
        let follows_chart = || cells_with(after, key).any(|other| other.chain.environment == environment && other.empty_tag.is_some());
        let has_left_chart = cell.empty_tag.is_some() && !follows_chart();
        (old != new || had_image && !has_image || is_overridden || has_left_chart || !new_bypasses.is_subset(&old_bypasses))
            .then_some((hold, environment))
    })
}

/// The result of one edit of a rollback.
#[derive(Debug, PartialEq, Eq)]
pub enum Restored<'r> {
    /// Each environment gets what it got in the earlier commit.
    Same,
    /// This environment gets something else.
    Other(&'r str),
    /// No environment has the key in both tables.
    NotCompared,
}

/// An environment that only inherits the edited file may have overridden the key since. So for it, the later files do not count.
fn counts_for(edited: &str, chain: &Chain, path: &str) -> bool {
    chain.is_own(edited, &chain.environment) || !chain.after(edited).iter().any(|later| later == path)
}

/// Whether the edit replaces an earlier value of a third file. Its sender has only shown that it may read `from` and the edited file.
pub fn has_other_source(earlier: &Table, after: &Table, file: &FileEdit, from: &str) -> bool {
    let Some(number) = after.number_of(&file.path, &ChangedPlace(Some(&file.edit)).key()) else { return false };
    let key = &after.known.keys[number];
    let source = |table: &Table, cell: &Cell| {
        let [winner, _] = sources(table, cell, |chain, path| counts_for(&file.path, chain, path));
        winner.map(|key| key.path.clone())
    };

    cells_with(after, key).filter(|cell| source(after, cell).is_some_and(|path| path == file.path)).any(|cell| {
        let same = cells_with(earlier, key).filter(|other| other.chain.environment == cell.chain.environment);
        same.filter_map(|other| source(earlier, other)).any(|path| path != from && path != file.path)
    })
}

/// Compares what the environments get after one edit of a rollback with what they got in its earlier commit.
pub fn restored<'r>(earlier: &Table, after: &'r Table, file: &FileEdit) -> Restored<'r> {
    let Some(number) = after.number_of(&file.path, &ChangedPlace(Some(&file.edit)).key()) else { return Restored::NotCompared };
    let key = &after.known.keys[number];
    let counts = |chain: &Chain, path: &str| counts_for(&file.path, chain, path);

    let mut result = Restored::NotCompared;
    for environment in cells_with(after, key).map(|cell| cell.chain.environment.as_str()) {
        let [old, new] = [earlier, after].map(|table| received(table, key, environment, counts));
        if old == new {
            result = Restored::Same;
        } else if !old.is_empty() {
            return Restored::Other(environment);
        }
    }
    result
}

/// Whether each condition is about a file of an environment that the change edits. Otherwise a caller could try guesses about any file.
pub fn expects_only_own_environment(change: &Change, layout: &ServiceLayout) -> bool {
    let edited = change.writes().paths();
    let expected: BTreeSet<&str> = change.expects().iter().map(|file| file.path.as_str()).collect();
    let parts = layout.parts(&expected.iter().chain(&edited).copied().collect());

    let mut chains: Vec<&Chain> = parts.iter().flat_map(|part| &part.chains).collect();
    chains.retain(|chain| edited.iter().any(|path| chain.position(path).is_some()));
    expected.iter().all(|path| chains.iter().any(|chain| chain.reads(path)))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;
    use model::request::{ValueChange, Writes};

    #[test]
    fn a_condition_may_name_only_a_file_of_the_edited_environment() {
        let layout = "environments: [pre, prd]\nservices:\n- files: ['{service}/all.yaml', '{service}/{environment}.yaml']";
        let layout = ServiceLayout::parse(layout).expect("a layout");
        let edit = |path: &str| serde_json::from_value(json!({ "path": path, "at": ["tag"], "set": "v1" })).expect("an edit");

        for (path, is_allowed) in [("cart/all.yaml", true), ("cart/pre.yaml", false), ("mail/all.yaml", false), ("keys.json", false)] {
            let writes = Writes::of_edits(vec![edit("cart/prd.yaml")]);
            let change = Change::Value(ValueChange { writes, expects: vec![edit(path)], ..ValueChange::default() });
            assert_eq!(expects_only_own_environment(&change, &layout), is_allowed, "{path}");
        }
    }
}
