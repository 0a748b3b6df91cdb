//! Keeps `Chart.lock` in step with the dependencies of `Chart.yaml`. Helm refuses a lock that does not fit them.

use api::doubts::Doubts;
use edits::Edit;
use model::decide::values::Kept;
use model::request::FileEdit;
use serde_json::Value;

use super::copied::{Copied, is_set};
use super::files::read;
use super::pairs::Service;
use super::{Direction, Pair};
use crate::charts::{self, Dependency, dependency_list, is_of_dependencies};
use crate::file::{File, Files};
use crate::file_names::lock_of;
use crate::versions::is_range;

fn file<'f>(path: &str, files: &'f Files<'f>) -> Option<&'f File<'f>> {
    files.get(path)?.as_ref().ok()
}

/// The keys of the source's locks.
pub(super) fn copies(values: &[Copied], files: &Files<'_>, direction: Direction<'_>) -> Result<Vec<Copied>, String> {
    let mut copies = Vec::<Copied>::new();
    for copied in values.iter().filter(|copied| !copied.stays() && is_of_dependencies(copied.place())) {
        let Some(lock) = lock_of(&copied.place().path) else { continue };
        let Some(found) = files.get(lock.as_str()) else { continue };
        if found.as_ref().map_err(String::clone)?.is_generated || copies.iter().any(|known| known.pair.to.path == lock) {
            continue;
        }

        let Direction { from, .. } = direction;
        let why = format!("{lock} would not fit the new dependencies, and {from} has no lock that fits them; update both by a commit");
        copies.extend(of_lock(copied, values, &lock, files).ok_or(why)?);
    }
    Ok(copies)
}

/// A doubt for each lock among `values` that is outdated in the source already.
pub(super) fn outdated(values: &[Copied], files: &Files<'_>) -> Doubts {
    let doubt = |copied: &Copied| {
        let Pair { from, to } = &copied.pair;
        let lock = values.iter().find(|other| lock_of(&to.path).as_ref() == Some(&other.pair.to.path))?;
        charts::unfit_lock(&to.path, file(&from.path, files)?.text, file(&lock.pair.from.path, files)?.text)
    };
    values.iter().filter(|copied| is_of_dependencies(copied.place())).filter_map(doubt).collect()
}

fn of_lock(copied: &Copied, values: &[Copied], lock: &str, files: &Files<'_>) -> Option<Vec<Copied>> {
    let text = |path: &str| file(path, files).map(|file| file.text);

    let chart = &copied.place().path;
    let own: Vec<Edit> = values.iter().map(Copied::edit).filter(|file| file.path == *chart).map(|file| file.edit).collect();
    let edited = edits::apply(chart, text(chart), &[own]).text?;
    if dependency_list(&edited) != dependency_list(text(&copied.pair.from.path)?) {
        return None;
    }

    let source = lock_of(&copied.pair.from.path)?;
    // The source's own lock may be outdated.
    if charts::fits(text(lock)?, text(chart)?) && !charts::fits(text(&source)?, &edited) {
        return None;
    }

    let [new, old] = [text(&source)?, text(lock)?].map(dependency_list);
    let without_versions = |list: &Value| {
        list.as_array().map(|items| items.iter().map(|one| (one["name"].clone(), one["repository"].clone())).collect::<Vec<_>>())
    };
    if without_versions(&new)? != without_versions(&old)? {
        return None;
    }

    let mut copies = Vec::new();
    for edit in charts::keys_of_lock(text(lock)?) {
        let is_whole_list = edit == charts::place_in_lock(charts::DEPENDENCIES);
        let pair = Pair { from: FileEdit { path: source.clone(), edit: edit.clone() }, to: FileEdit { path: lock.to_owned(), edit } };
        let copy = if is_whole_list {
            Copied::new(Kept::Value(old.clone()), Kept::Value(new.clone()), pair)
        } else {
            Copied::new(read(&pair.to, files).ok()?, read(&pair.from, files).ok()?, pair)
        };
        if !is_set(&copy.old) || !is_set(&copy.new) {
            return None;
        }
        copies.push(copy);
    }
    copies.retain(|copy| !copy.stays());
    Some(copies)
}

/// A sentence for each dependency with a range whose locks differ. There, the lock says which version runs.
pub(super) fn behind_ranges(service: &Service, values: &[Copied], files: &Files<'_>, Direction { from, to }: Direction<'_>) -> Vec<String> {
    let mut sentences = Vec::new();
    for Pair { from: source, to: destination } in service.versions.iter().map(|version| &version.pair) {
        let Some((source_lock, lock)) = lock_of(&source.path).zip(lock_of(&destination.path)) else { continue };
        if !is_of_dependencies(destination) || values.iter().any(|copied| copied.place().path == lock) {
            continue;
        }

        let dependencies = |path: &str| file(path, files).map(|file| charts::dependencies(file.text)).unwrap_or_default();
        let locked = |lock: &str, name: &str| {
            let own = dependencies(lock).into_iter().filter(|locked| locked.name == name);
            own.map(|locked| locked.version).collect::<Vec<_>>().join(", ")
        };
        for Dependency { name, .. } in dependencies(&destination.path).into_iter().filter(|one| is_range(&one.version)) {
            let [old, new] = [&lock, &source_lock].map(|lock| locked(lock, &name));
            if old != new && !old.is_empty() && !new.is_empty() {
                sentences.push(format!("{lock} has {name} {old} in {to}, and {new} in {from}. Muster copies no lock of a range"));
            }
        }
    }
    sentences
}
