//! Finds the places that hold the versions of the selected services, in both environments.

use std::collections::{BTreeMap, BTreeSet};

use edits::images::KeyKind;
use edits::{Action, Edit, Step};

use super::Direction;
use crate::decide::values::changed::Landed;
use crate::decide::values::environments::{self, Row};
use crate::decide::values::services::{self, UnclearName};
use crate::decide::values::versions::may_be_version;
use crate::request::FileEdit;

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

/// The steps to the whole value, without the step to a part of its text.
pub(super) fn whole_value(at: &[Step]) -> &[Step] {
    match at {
        [whole @ .., Step::Key(part)] if part == edits::TAG || part == edits::REF => whole,
        _ => at,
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
}

/// The known places of one row, by environment.
type Cells<'k> = BTreeMap<&'k str, FileEdit>;

/// The pairs of each selected service. `present` has the newest change of each key on one branch.
pub fn select(present: &[Landed], selection: Selection<'_>, direction: Direction<'_>) -> Result<BTreeMap<String, Vec<Pair>>, UnclearName> {
    let rows = rows_of_versions(present);
    let environments: BTreeSet<&str> = rows.values().flat_map(Cells::keys).copied().collect();
    if let Some(unknown) = [direction.from, direction.to].into_iter().find(|name| !environments.contains(name)) {
        return Err(UnclearName::unknown("environment", unknown, &environments));
    }

    let mut names: BTreeMap<&Row, String> = rows.keys().map(|row| (row, row.service())).collect();
    if let Selection::Named(typed) = selection {
        let all: BTreeSet<&str> = names.values().map(String::as_str).collect();
        let mut wanted = BTreeSet::new();
        for name in typed {
            wanted.extend(services::named(name, &all)?.into_iter().map(str::to_owned));
        }
        names.retain(|_, name| wanted.contains(name.as_str()));
    }

    let in_files: BTreeSet<(&str, &str)> = names.iter().map(|(row, name)| (row.path.as_str(), name.as_str())).collect();
    let mut pairs = BTreeMap::<String, Vec<Pair>>::new();
    for (&row, name) in &names {
        // `cart/worker` lands with `cart` if they share a file.
        let mut wholes = name.match_indices('/').map(|(slash, _)| &name[..slash]);
        let service = wholes.find(|whole| in_files.contains(&(row.path.as_str(), *whole))).unwrap_or(name);
        let [from, to] = [direction.from, direction.to].map(|environment| place_in(row, &rows[row], environment));
        pairs.entry(service.to_owned()).or_default().extend(from.zip(to).map(|(from, to)| Pair { from, to }));
    }
    Ok(pairs)
}

fn rows_of_versions(present: &[Landed]) -> BTreeMap<Row, Cells<'_>> {
    let names: Vec<(&str, &str)> = present.iter().map(|change| (change.path.as_str(), change.key.as_str())).collect();
    let mut rows = BTreeMap::<Row, Cells<'_>>::new();
    for (change, (row, environment)) in present.iter().zip(environments::rows(&names)) {
        let (Some(environment), Some(place)) = (environment, &change.place) else { continue };
        if place.action == Action::Unset && may_be_version(&change.path, &change.key) {
            rows.entry(row).or_default().insert(environment, FileEdit { path: change.path.clone(), edit: place.clone() });
        }
    }
    rows
}

/// A file can have a key without a history, for example if jobs only set it in staging. Then another environment shows its place.
fn place_in(row: &Row, cells: &Cells<'_>, environment: &str) -> Option<FileEdit> {
    if let Some(known) = cells.get(environment) {
        return Some(known.clone());
    }

    let (other, FileEdit { path, edit }) = cells.first_key_value()?;
    if row.path != *path {
        let (before, after) = row.path.split_once('*').filter(|(_, after)| !after.contains('*'))?;
        return Some(FileEdit { path: format!("{before}{environment}{after}"), edit: edit.clone() });
    }

    let mut at = edit.at.clone();
    let step = at.iter_mut().find(|step| matches!(step, Step::Key(key) if key.as_str() == *other))?;
    *step = Step::Key(environment.to_owned());
    Some(FileEdit { path: path.clone(), edit: Edit { at, ..edit.clone() } })
}
