//! Keeps `Chart.lock` in step with the dependencies of `Chart.yaml`. Helm refuses a lock that does not fit them.

use edits::{Edit, Format, Step};
use model::request::FileEdit;
use serde_json::Value;

use super::copied::{Copied, is_set};
use super::files::{Files, read};
use super::{Direction, Pair};
use crate::file_names::lock_of;
use crate::leaves::{item, keys_of, place_at};

const DEPENDENCIES: &str = "dependencies";

/// The keys of the source's locks. They are copied one by one, because a whole file has no rollback.
pub(super) fn copies(values: &[Copied], files: &Files<'_>, direction: Direction<'_>) -> Result<Vec<Copied>, String> {
    let mut copies = Vec::<Copied>::new();
    for copied in values.iter().filter(|copied| !copied.stays() && keys_of(&copied.place().edit.at).first() == Some(&DEPENDENCIES)) {
        let Some(lock) = lock_of(&copied.place().path).filter(|lock| files.contains_key(lock.as_str())) else { continue };
        if copies.iter().any(|known| known.pair.to.path == lock) {
            continue;
        }

        let Direction { from, .. } = direction;
        let why = format!("{lock} would not fit the new dependencies, and {from} has no lock for the same ones; update both by a commit");
        copies.extend(of_lock(copied, values, lock, files).ok_or(why)?);
    }
    Ok(copies)
}

fn of_lock(copied: &Copied, values: &[Copied], lock: String, files: &Files<'_>) -> Option<Vec<Copied>> {
    let text = |path: &str| files.get(path)?.as_ref().ok().map(|file| file.text);
    let dependencies = |text: &str| Some(edits::documents_as_written("Chart.yaml", text, None).ok()?.first()?[DEPENDENCIES].clone());

    let chart = &copied.place().path;
    let own: Vec<Edit> = values.iter().map(Copied::edit).filter(|file| file.path == *chart).map(|file| file.edit).collect();
    let edited = edits::apply(chart, text(chart), &[own]).text?;
    if dependencies(&edited)? != dependencies(text(&copied.pair.from.path)?)? {
        return None;
    }

    let source = lock_of(&copied.pair.from.path)?;
    let [new, old] = [&source, &lock].map(|path| dependencies(text(path)?));
    let without_versions = |list: &Value| {
        list.as_array().map(|items| items.iter().map(|one| (one["name"].clone(), one["repository"].clone())).collect::<Vec<_>>())
    };
    let names = without_versions(&new?)?;
    if Some(&names) != without_versions(&old?).as_ref() {
        return None;
    }

    let key = |name: &str| Step::Key(name.to_owned());
    let mut places = vec![vec![key("digest")], vec![key("generated")]];
    for (name, _) in &names {
        places.push(vec![key(DEPENDENCIES), item("name", name.as_str()?), key("version")]);
    }

    let mut copies = Vec::new();
    for at in places {
        let edit = Edit { format: Some(Format::Yaml), ..place_at(at) };
        let pair = Pair { from: FileEdit { path: source.clone(), edit: edit.clone() }, to: FileEdit { path: lock.clone(), edit } };
        let copy = Copied::new(read(&pair.to, files).ok()?, read(&pair.from, files).ok()?, pair);
        if !is_set(&copy.old) || !is_set(&copy.new) {
            return None;
        }
        copies.push(copy);
    }
    copies.retain(|copy| !copy.stays());
    Some(copies)
}
