//! What each service runs in each environment. The team's layout decides that for its files, and the guess by names for all others.

mod absent;
mod cell;
mod declared;
mod empty_tags;
mod folders;
mod kustomizations;
mod rows;
mod unsure;
mod warnings;

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use edits::Edit;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::environments::{self, Row};
use model::decide::values::stages::{stage, without_region};
use model::request::ChangedPlace;

use crate::file::{File, Files};
use crate::file_names::is_chart_lock;
use crate::layout::{Chain, Part, ServiceLayout};
use crate::outline::{Outline, Version};
use crate::templates::Templates;
use crate::versions::{is_version, is_version_of_service};
pub use cell::{Cell, Layers};
pub(crate) use declared::slot_of;
use folders::Folders;
pub(crate) use folders::Undeclared;
pub(crate) use unsure::KeysByFile;
pub(crate) use warnings::{Flaw, FlawCause, shown_path};

/// One key of one file.
#[derive(Debug, Clone)]
pub struct Key {
    pub path: String,
    /// As the history of values names it.
    pub name: String,
    pub place: Option<Edit>,
    /// In a file of the layout, a key that is `Missing` overrides nothing.
    pub value: Kept,
    /// A request has set its value. Otherwise Muster has found it.
    pub is_requested: bool,
}

/// What Muster knows about the files of one branch.
#[derive(Debug, Clone, Default)]
pub struct Known {
    pub layout: Option<ServiceLayout>,
    pub keys: Vec<Key>,
    /// By path. A file of the layout has one even without a key.
    pub outlines: BTreeMap<String, Outline>,
    /// The files with keys or an outline that the caller may not read. No answer may have these paths.
    pub hidden: BTreeSet<String>,
}

#[derive(Debug)]
pub struct Table {
    pub known: Known,
    pub parts: Vec<Part>,
    pub lines: Vec<Line>,
    pub(crate) flaws: BTreeSet<Flaw>,
    folders: Folders,
}

/// One key of one service, in all its environments.
#[derive(Debug)]
pub struct Line {
    pub service: String,
    pub row: Row,
    /// Its position in `parts`. `None`: it is guessed.
    pub part: Option<usize>,
    pub is_version: bool,
    /// In the order of promotion. An environment has several if its files give one image several tags.
    pub cells: Vec<Cell>,
}

impl Key {
    pub fn of(newest: &Landed) -> Self {
        Self {
            path: newest.path.clone(),
            name: newest.key.clone(),
            place: newest.place.clone(),
            value: newest.new.clone(),
            is_requested: newest.operation_id.is_some(),
        }
    }
}

fn name_of(place: &Edit) -> String {
    ChangedPlace(Some(place)).key()
}

impl Known {
    /// Replaces what is known about these paths by what their files say.
    pub fn read(&mut self, paths: &BTreeSet<String>, files: &Files<'_>) {
        let mut earlier = BTreeMap::<String, Vec<Key>>::new();
        for key in self.keys.extract_if(.., |key| paths.contains(&key.path)) {
            if key.place.as_ref().is_some_and(|place| place.action == edits::Action::Unset) {
                earlier.entry(key.path.clone()).or_default().push(Key { value: Kept::Missing, ..key });
            }
        }

        for path in paths {
            let mut keys = earlier.remove(path).unwrap_or_default();
            match files.get(path.as_str()) {
                None => drop(self.outlines.remove(path)),
                Some(Err(_)) => drop(self.outlines.insert(path.clone(), Outline::unknown())),
                Some(Ok(file)) => {
                    let mut outline = Outline::of(file, self.layout.as_ref());
                    outline.templates = self.outlines.remove(path).and_then(|earlier| earlier.templates);
                    read_keys(path, file, &outline, &mut keys);
                    self.outlines.insert(path.clone(), outline);
                }
            }
            self.keys.extend(keys);
        }
    }

    /// By the paths of their charts.
    pub fn set_templates(&mut self, all: BTreeMap<String, Templates>) {
        for (chart, templates) in all {
            if let Some(outline) = self.outlines.get_mut(&chart) {
                outline.set_templates(templates);
            }
        }
    }

    /// What the outline of its file says about a key.
    pub(crate) fn version(&self, key: &Key) -> Option<&Version> {
        self.outlines.get(&key.path)?.version_at(key.place.as_ref()?)
    }
}

/// Adds the keys of the outline that have no history, and gives all their present values.
fn read_keys(path: &str, file: &File<'_>, outline: &Outline, keys: &mut Vec<Key>) {
    let known: BTreeSet<String> = keys.iter().filter_map(|key| Some(name_of(&outline.any_at(key.place.as_ref()?)?.place))).collect();
    for Version { place, .. } in outline.all() {
        let name = name_of(place);
        if !known.contains(&name) {
            keys.push(Key { path: path.to_owned(), name, place: Some(place.clone()), value: Kept::Missing, is_requested: false });
        }
    }

    for key in keys {
        key.value = key.place.as_ref().map_or(Kept::Unknown, |place| file.value(place));
    }
}

/// The name that the guess gives to the service of a whole file. `None`: its path tells nothing.
pub(crate) fn name_of_file(path: &str) -> Option<String> {
    Some(Row { path: path.to_owned(), key: String::new() }.service()).filter(|name| name != path)
}

impl Table {
    pub fn new(known: Known) -> Self {
        let with_values = known.keys.iter().filter(|key| key.value != Kept::Missing).map(|key| key.path.as_str());
        let paths: BTreeSet<&str> = with_values.chain(known.outlines.keys().map(String::as_str)).collect();
        let mut parts = known.layout.as_ref().map(|layout| layout.parts(&paths)).unwrap_or_default();
        share_with_hidden_regions(&known, &mut parts);

        let (lines, flaws) = declared::lines(&known, &parts);
        let declared: BTreeSet<&String> = parts.iter().flat_map(|part| &part.chains).flat_map(|chain| &chain.files).collect();
        let guessed = guessed_lines(&known, &declared);

        let mut table = Self { folders: Folders::of(&parts), known, parts, lines, flaws };
        for line in guessed {
            let service = table.service_around(&line).map_or(line.service.clone(), str::to_owned);
            table.lines.push(Line { service, ..line });
        }
        empty_tags::drop_lines_of_charts(&table.known, &mut table.lines);
        table
    }

    pub fn key(&self, cell: &Cell) -> &Key {
        &self.known.keys[cell.value.winner]
    }

    /// As [`Self::key`], but an empty tag stays itself.
    pub fn written_key(&self, cell: &Cell) -> &Key {
        &self.known.keys[cell.written_key()]
    }

    /// Whether an earlier file has a value for the key that wins.
    pub fn overrides_a_value(&self, cell: &Cell) -> bool {
        cell.value.overridden().iter().any(|key| matches!(self.known.keys[*key].value, Kept::Value(_)))
    }

    /// The position in `keys` of the key with this name.
    pub fn number_of(&self, path: &str, name: &str) -> Option<usize> {
        self.known.keys.iter().position(|key| key.path == path && key.name == name)
    }

    /// For each key, the cells that have it in one of their files. It need not win there.
    pub fn cells_by_key(&self) -> BTreeMap<usize, Vec<(&Line, &Cell)>> {
        let mut cells = BTreeMap::<usize, Vec<_>>::new();
        for line in &self.lines {
            for cell in &line.cells {
                cell.value.keys.iter().for_each(|key| cells.entry(*key).or_default().push((line, cell)));
            }
        }
        cells
    }

    /// For each file, the environments that read it.
    pub(crate) fn chains_by_file(&self) -> BTreeMap<&str, Vec<&Chain>> {
        let mut chains = BTreeMap::<&str, Vec<&Chain>>::new();
        for chain in self.parts.iter().flat_map(|part| &part.chains).filter(|chain| chain.is_present) {
            chain.files.iter().for_each(|path| chains.entry(path).or_default().push(chain));
        }
        chains
    }

    pub(crate) fn templates_of(&self, chain: &Chain) -> Option<&Templates> {
        self.known.outlines.get(chain.chart.as_ref()?)?.templates.as_ref()
    }

    /// The files without an environment, by the service that their paths name. The environments of that service probably inherit them.
    pub(crate) fn shared_files(&self) -> BTreeMap<String, BTreeSet<&str>> {
        let mut shared = BTreeMap::<String, BTreeSet<&str>>::new();
        for line in self.lines.iter().filter(|line| line.cells.iter().all(|cell| cell.environment.is_none())) {
            if let Some(name) = name_of_file(&line.row.path) {
                shared.entry(name).or_default().insert(&line.row.path);
            }
        }
        shared
    }
}

fn share_with_hidden_regions(known: &Known, parts: &mut [Part]) {
    let Some(layout) = &known.layout else { return };
    let readers = known.hidden.iter().flat_map(|path| layout.readers(path));
    let hidden: BTreeSet<_> = readers.map(|reader| (Some(reader.service), without_region(&reader.environment).to_owned())).collect();
    for part in parts {
        let service = part.service().map(str::to_owned);
        for chain in &mut part.chains {
            if hidden.contains(&(service.clone(), without_region(&chain.environment).to_owned())) {
                chain.share_with_other_regions();
            }
        }
    }
}

fn guessed_lines(known: &Known, declared: &BTreeSet<&String>) -> Vec<Line> {
    let is_guessed = |key: &Key| !declared.contains(&key.path) && !is_chart_lock(&key.path);
    let keys: Vec<(usize, &Key)> = known.keys.iter().enumerate().filter(|(_, key)| is_guessed(key)).collect();
    let names: Vec<(&str, &str)> = keys.iter().map(|(_, key)| (key.path.as_str(), key.name.as_str())).collect();

    let mut rows = BTreeMap::<Row, BTreeMap<Option<&str>, usize>>::new();
    for ((number, _), (row, environment)) in keys.iter().zip(environments::rows(&names)) {
        rows.entry(row).or_default().insert(environment, *number);
    }

    let mut lines = Vec::new();
    for (row, by_environment) in rows {
        let service = row.service();
        let is_version = by_environment
            .values()
            .map(|number| &known.keys[*number])
            .any(|key| is_version(&key.path, &key.name) || is_version_of_service(&service, &key.name) || known.version(key).is_some());
        let cell = |(environment, key): (Option<&str>, usize)| Cell {
            environment: environment.map(str::to_owned),
            value: Layers::of(key),
            partner: None,
            chain: Arc::default(),
            is_inherited: false,
            app_version: None,
            empty_tag: None,
        };
        let mut cells: Vec<Cell> = by_environment.into_iter().map(cell).collect();
        cells.sort_by_key(|cell| cell.environment.as_deref().and_then(stage));
        lines.push(Line { service, row, part: None, is_version, cells });
    }
    lines
}
