//! Reads the old and the new values of a batch from the files at its start commit, and from the files that it writes.

use std::collections::{BTreeMap, BTreeSet};

use edits::is_single;
use edits::{Action, Edit};
use model::decide::claim::render::{Members, Rendered};
use model::decide::values::changed::ValueChange;
use model::decide::values::{Kept, found};
use model::files::BaseFiles;
use model::ids::OperationId;
use model::request::ChangedPlace;
use model::request::place_of;
use model::secrets::Patterns;
use places::Places;

use crate::deployed;
use crate::items::{Items, is_moved};
use crate::layout::Declared;

/// A longer key is not named. `forget` can make a key longer, and its column has 1,024 bytes.
pub const KEY_BYTES_MAX: usize = 500;
/// Longest edit without its value, as JSON.
const PLACE_BYTES_MAX: usize = 4_000;

/// A part of a change whose values are not kept. Its row prevents a rollback of only the other parts.
fn unknown(operation: &OperationId, path: &str, key: String) -> ValueChange {
    let key = if key.len() > KEY_BYTES_MAX { String::new() } else { key };
    ValueChange { operation: operation.clone(), path: path.to_owned(), key, place: None, old: Kept::Unknown, new: Kept::Unknown }
}

fn of_edit(operation: &OperationId, path: &str, edit: &Edit, old: Kept, new: Kept) -> ValueChange {
    let key = ChangedPlace(Some(edit)).key();
    let mut place = place_of(edit.clone());
    let full_key = ChangedPlace(Some(edit)).key_with_item();
    if full_key.len() > KEY_BYTES_MAX || serde_json::json!(place).to_string().len() > PLACE_BYTES_MAX {
        return unknown(operation, path, key);
    }
    // A rollback adds the whole item again, and must have the same place.
    if let Action::Remove { value, by } = &mut place.action
        && let Some(pairs) = value.as_object().filter(|pairs| pairs.len() == 1 && !is_single(value))
    {
        *by = pairs.keys().next().cloned();
    }
    ValueChange { operation: operation.clone(), path: path.to_owned(), key: full_key, place: Some(place), old, new }
}

/// Whether the same request changes the whole list or map around it.
fn is_part_of(part: &ValueChange, whole: &ValueChange) -> bool {
    let [own, outer] = [part, whole].map(|change| ChangedPlace(change.place.as_ref()));
    part.operation == whole.operation && part.path == whole.path && whole.place.is_some() && outer.covers(own) && !own.covers(outer)
}

/// The changes of the members that `rendered` has not expelled. Each file is read once.
pub fn of_batch(places: &Places, members: &Members, base: &BaseFiles, rendered: &Rendered, patterns: &Patterns) -> Vec<ValueChange> {
    let expelled: BTreeSet<&OperationId> = rendered.expelled.iter().map(|gone| &gone.operation).collect();
    let mut changes = Vec::new();
    let mut edited = BTreeMap::<&str, Vec<(&OperationId, &Edit)>>::new();
    for (operation, change) in members.iter().filter(|(operation, change)| change.sets_values() && !expelled.contains(operation)) {
        changes.extend(change.files().iter().map(|file| unknown(operation, &file.path, String::new())));
        for file in change.edits() {
            edited.entry(&file.path).or_default().push((operation, &file.edit));
        }
    }
    let written: BTreeMap<&str, Option<&str>> = rendered.files.iter().map(|file| (file.path.as_str(), file.content.as_deref())).collect();
    let rollbacks: BTreeSet<&OperationId> = members.iter().filter(|(_, change)| change.is_rollback()).map(|(id, _)| id).collect();
    for (path, edits) in edited {
        let keys: Vec<&Edit> = edits.iter().map(|(_, edit)| *edit).collect();
        let mut old = in_base(places, base, path, &keys, patterns);
        let new = written.get(path).map_or_else(|| old.clone(), |text| found(places, path, *text, &keys, patterns));
        if written.contains_key(path) {
            let alike = (0..keys.len())
                .filter(|at| matches!(old[*at], Kept::Value(_)) && old[*at] == new[*at] && !rollbacks.contains(edits[*at].0));
            // `0644` and `"0644"` are kept as the same text. A rollback must not take such a change for none, and undo an older one.
            for at in changing(base, path, &keys, alike.collect()) {
                old[at] = Kept::Unknown;
            }
        }
        let mut unnamed = Vec::new();
        for (number, (&(operation, edit), (old, new))) in edits.iter().zip(old.into_iter().zip(new)).enumerate() {
            // No file has this item, so nothing has shown that it is no secret.
            if matches!((&edit.action, &old, &new), (Action::Add { .. } | Action::Remove { .. }, Kept::Missing, Kept::Missing)) {
                continue;
            }
            // The place of an item contains the item, which may be a secret. A rollback has its places from the history.
            let is_new_item = matches!(edit.action, Action::Add { .. } | Action::Remove { .. }) && !rollbacks.contains(operation);
            if is_new_item && (!(old.is_known() && new.is_known()) || is_moved(&edits, number)) {
                unnamed.extend((!places.touches_access(path, Some(edit))).then_some((changes.len(), number)));
                changes.push(unknown(operation, path, ChangedPlace(Some(edit)).key()));
            } else {
                changes.push(of_edit(operation, path, edit, old, new));
            }
        }
        let before = base.get(path).and_then(|file| file.text.as_ref()?.as_deref().ok());
        if written.contains_key(path)
            && let Some(before) = before
        {
            for own in edits.chunk_by(|a, b| a.0 == b.0) {
                changes.extend(of_aliases(places, path, before, own, patterns));
            }
        }
        if unnamed.is_empty() {
            continue;
        }
        let after = written.get(path).copied().unwrap_or(before);
        let items = Items::read(path, &Vec::from_iter(before.into_iter().chain(after)), &edits, patterns);
        let (rows, of_items): (Vec<usize>, Vec<Edit>) = unnamed.into_iter().filter_map(|(row, at)| Some((row, items.place(at)?))).unzip();
        let [old, new] = [before, after].map(|text| found(places, path, text, &Vec::from_iter(&of_items), patterns));
        for ((row, place), (old, new)) in rows.into_iter().zip(&of_items).zip(old.into_iter().zip(new)) {
            changes[row] = of_edit(&changes[row].operation, path, place, old, new);
        }
    }
    let mut seen = BTreeSet::new();
    changes.retain(|change| seen.insert((change.operation.clone(), change.path.clone(), change.key.clone())));
    let wholes: Vec<ValueChange> = changes.iter().filter(|change| !change.old.is_known() || !change.new.is_known()).cloned().collect();
    changes.retain(|change| !wholes.iter().any(|whole| is_part_of(change, whole)));
    changes
}

/// The versions that change with the edits of one request, because they are YAML aliases of its keys.
fn of_aliases(places: &Places, path: &str, before: &str, own: &[(&OperationId, &Edit)], patterns: &Patterns) -> Vec<ValueChange> {
    if !own.iter().any(|(_, edit)| edit.anchors) {
        return Vec::new();
    }
    let mut parsed = edits::Parsed::default();
    let written = own.iter().map(|(_, edit)| *edit).filter(|edit| !parsed.is_repeated(path, before, edit));
    let Some(after) = edits::apply(path, Some(before), &[written.cloned().collect()]).text else { return Vec::new() };

    let declared = Declared { versions: Vec::new(), format: own[0].1.format };
    let mut keys: Vec<Edit> = [before, &after].into_iter().flat_map(|text| deployed::keys_with(path, text, Some(&declared))).collect();
    keys.retain(|key| !own.iter().any(|(_, edit)| edits::collide(edit, key)));
    let [old, new] = [before, &after].map(|text| found(places, path, Some(text), &Vec::from_iter(&keys), patterns));

    let changed = keys.iter().zip(old.into_iter().zip(new)).filter(|(_, (old, new))| old != new && old.is_known() && new.is_known());
    changed.map(|(key, (old, new))| of_edit(own[0].0, path, key, old, new)).collect()
}

/// Those of the positions whose edits change the file.
fn changing(base: &BaseFiles, path: &str, edits: &[&Edit], positions: Vec<usize>) -> Vec<usize> {
    let text = base.get(path).and_then(|file| file.text.as_ref()?.as_deref().ok());
    let members: Vec<Vec<Edit>> = positions.iter().map(|at| vec![edits[*at].clone()]).collect();
    let outcomes = edits::apply(path, text, &members).outcomes;
    positions.into_iter().zip(outcomes).filter(|(_, outcome)| outcome.as_ref().is_ok_and(|one| one.changed)).map(|(at, _)| at).collect()
}

/// The values of these keys in one of the files that were read.
pub fn in_base(places: &Places, base: &BaseFiles, path: &str, keys: &[&Edit], patterns: &Patterns) -> Vec<Kept> {
    match base.get(path).map(|file| &file.text) {
        None => found(places, path, None, keys, patterns),
        Some(Some(Ok(text))) => found(places, path, Some(text), keys, patterns),
        Some(None | Some(Err(_))) => vec![Kept::Unknown; keys.len()],
    }
}
