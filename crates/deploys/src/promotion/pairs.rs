//! Finds the places that hold the versions of the selected services, in both environments.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::Doubts;
use edits::images::KeyKind;
use edits::{Action, Edit, Step};
use model::decide::values::Kept;
use model::request::FileEdit;

use super::layers::Layered;
use super::{Direction, declared, guessed, objects, uncompared};
use crate::doubts::FollowedChart;
use crate::file_names::lock_of;
use crate::layout::Part;
use crate::services::{self, UnclearName};
use crate::table::{Flaw, Key, Line, Table};
use crate::versions::{may_be_version, whole_value, without_name};

#[derive(Debug, Clone, Copy)]
pub enum Selection<'s> {
    All,
    Named(&'s [String]),
}

/// One key in the source and in the destination. The files may lack it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Pair {
    pub from: FileEdit,
    pub to: FileEdit,
}

/// What lands together.
#[derive(Debug, Default)]
pub struct Service {
    pub(super) versions: Vec<Version>,
    /// The files of the source and of the destination, for each part and region.
    pub(super) sides: BTreeSet<[Vec<String>; 2]>,
    /// Files that the environments probably inherit, or that they lack as far as Muster knows.
    pub(super) other_files: BTreeSet<String>,
    /// The own files that Muster has not found.
    pub(super) lacking: BTreeMap<String, Lacking>,
    /// Its paths name it, so an environment with its file has it. Otherwise only a key shows that.
    pub(super) is_named_by_path: bool,
    /// The files that other entries of the layout would give to it.
    pub(super) possible_parts: BTreeSet<String>,
    /// The positions of the entries whose files both environments have.
    pub(super) compared_entries: BTreeSet<usize>,
    /// The team has declared the service. If the source has it, and if the destination has it.
    pub(super) presence: Option<[bool; 2]>,
    /// The destination has no file of its own, but may run the service from a shared one.
    pub(super) may_inherit_all: bool,
    /// The empty tags by which an `appVersion` that is copied reaches an image.
    pub(super) followed_charts: BTreeSet<FollowedChart>,
    /// Why Muster cannot tell what to copy.
    pub(super) obstacle: Option<String>,
    /// Of a file that one of both environments reads. It is an obstacle too.
    pub(super) flaw: Option<Flaw>,
    pub(super) doubts: Doubts,
    pub(super) notes: BTreeSet<String>,
}

/// A part that one environment does not have.
#[derive(Debug)]
pub(super) struct Lacking {
    pub environment: String,
    /// Without a version, nothing stays behind.
    pub has_version: bool,
}

/// One version in the source and in one region of the destination.
#[derive(Debug)]
pub(super) struct Version {
    /// The places of the values that win.
    pub pair: Pair,
    /// A file or the layout shows that it is a version. Otherwise only its name suggests that.
    pub is_sure: bool,
    /// The files in which each side may have the name of its image. A later one overrides an earlier one.
    pub sides: [Vec<String>; 2],
    pub writing: Writing,
}

#[derive(Debug)]
pub(super) enum Writing {
    InPlace,
    /// The team has declared the files of both environments.
    Layered(Box<Layered>),
    /// The destination lacks the key, and probably inherits this one. `layout` has the lines that would declare that.
    ProbablyInherited {
        path: String,
        value: Kept,
        layout: String,
    },
}

impl Service {
    /// The files whose texts the plan needs.
    pub fn paths(&self) -> BTreeSet<String> {
        let own: Vec<&String> = self.sides.iter().flatten().flatten().collect();
        let locks = own.iter().filter_map(|path| lock_of(path));
        own.iter().copied().chain(&self.other_files).chain(self.lacking.keys()).chain(&self.possible_parts).cloned().chain(locks).collect()
    }
}

fn with_steps(place: &FileEdit, at: Vec<Step>) -> FileEdit {
    FileEdit { path: place.path.clone(), edit: Edit { at, ..place.edit.clone() } }
}

/// The map that has the key. `None`: the file has only one value.
fn parent(place: &FileEdit) -> Option<FileEdit> {
    let (_, above) = whole_value(&place.edit.at).split_last()?;
    Some(with_steps(place, above.to_vec()))
}

impl Pair {
    pub(super) fn below(&self, key: &str) -> Self {
        let step = [Step::Key(key.to_owned())];
        let [from, to] = [&self.from, &self.to].map(|place| with_steps(place, [place.edit.at.as_slice(), &step].concat()));
        Self { from, to }
    }

    pub(super) fn whole(&self) -> Self {
        let [from, to] = [&self.from, &self.to].map(|place| with_steps(place, whole_value(&place.edit.at).to_vec()));
        Self { from, to }
    }

    pub(super) fn parent(&self) -> Option<Self> {
        Some(Self { from: parent(&self.from)?, to: parent(&self.to)? })
    }

    pub(super) fn is_image(&self) -> bool {
        KeyKind::of_place(&self.to.edit.at) == KeyKind::Image
    }

    /// Whether the sides write the version in different ways, such as `newTag` and the image of a container.
    pub(super) fn is_mixed(&self) -> bool {
        let [from, to] = [&self.from, &self.to].map(|place| KeyKind::of_place(whole_value(&place.edit.at)));
        from != to
    }

    /// The pair with the tag of each side that is a whole image.
    pub(super) fn tags(&self) -> Self {
        let tag = |place: &FileEdit| {
            let is_image = KeyKind::of_place(&place.edit.at) == KeyKind::Image;
            with_steps(place, place.edit.at.iter().cloned().chain(is_image.then(|| Step::Key(edits::TAG.to_owned()))).collect())
        };
        Self { from: tag(&self.from), to: tag(&self.to) }
    }
}

/// `None`: it is a whole file, or an item of a list.
pub(super) fn place_of(key: &Key) -> Option<FileEdit> {
    key.place.clone().filter(|place| place.action == Action::Unset).map(|edit| FileEdit { path: key.path.clone(), edit })
}

/// The version in a key, without the name of its image.
pub(super) fn version_in(key: &Key) -> Option<String> {
    let Kept::Value(_) = key.value else { return None };
    key.value.in_words().map(|words| without_name(&key.name, &words).to_owned())
}

/// The selected services, by name.
pub fn select(table: &Table, selection: Selection<'_>, direction: Direction<'_>) -> Result<BTreeMap<String, Service>, UnclearName> {
    let mut lines: Vec<&Line> = table.lines.iter().filter(|line| has_version(table, line)).collect();
    check_environments(table, &lines, direction)?;

    let mut names: BTreeSet<&str> = lines.iter().map(|line| line.service.as_str()).collect();
    names.extend(table.parts.iter().filter_map(Part::service));
    if let Selection::Named(typed) = selection {
        let mut wanted = BTreeSet::new();
        for name in typed {
            wanted.extend(services::named(name, &names)?);
        }
        names = wanted;
    }

    let guess = guessed::Guess::new(table, &lines, direction);
    lines.retain(|line| names.contains(line.service.as_str()));
    let mut services = declared::services(table, &lines, &names, direction);
    guess.add_services(&names, &mut services);
    uncompared::name_files(table, direction, &mut services);
    objects::name_twins(table, direction, &mut services);
    Ok(services)
}

pub(super) fn has_version(table: &Table, line: &Line) -> bool {
    let mut keys = line.cells.iter().filter(|cell| cell.environment.is_some()).map(|cell| table.key(cell));
    keys.any(|key| place_of(key).is_some() && (line.is_version || may_be_version(&key.path, &key.name)))
}

fn check_environments(table: &Table, lines: &[&Line], direction: Direction<'_>) -> Result<(), UnclearName> {
    let mut known: BTreeSet<&str> = lines.iter().flat_map(|line| &line.cells).filter_map(|cell| cell.environment.as_deref()).collect();
    known.extend(table.known.layout.iter().flat_map(|layout| &layout.environments).map(String::as_str));
    match [direction.from, direction.to].into_iter().find(|name| !known.contains(name)) {
        Some(unknown) => Err(UnclearName::unknown("environment", unknown, &known)),
        None => Ok(()),
    }
}
