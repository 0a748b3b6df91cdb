//! Renders a batch with the places of its layout: first the files and edits that the members name, then the entries that they want.

mod by_hand;
mod checks;
mod learnt;
mod listed;

use std::collections::{BTreeMap, BTreeSet};

use edits::{Action, collide};
use places::{Files, Outcome, Places, Wish};

use super::{BaseFiles, Expelled, Idle, Kind, Members, Rendered, RenderedFile, at, render_by_patterns};
use crate::ids::OperationId;
use crate::request::{Base, Change, FileEdit, GrantChange, RevokeChange};
use crate::secrets::Patterns;
pub use checks::{REQUIREMENT_REFUSED, beside_linked_entries};
pub use listed::{Listed, texts_of};

/// The members that want entries, each with its wish and what the places did for it.
type Outcomes<'m> = BTreeMap<&'m OperationId, (&'m Wish, Outcome)>;

/// Renders the members on the base. A member that cannot be rendered is expelled alone.
pub fn render_with_places(
    places: &Places,
    members: &Members,
    base: &BaseFiles,
    allowed_prefixes: &[String],
    patterns: &Patterns,
) -> Rendered {
    let wishes: BTreeMap<&OperationId, Vec<Wish>> = members.iter().map(|(operation, change)| (operation, change.wishes(places))).collect();
    let needs_check = |change: &Change| match change {
        Change::Value(_) => super::touched(change).any(|(path, _)| places.is_source(path, None)),
        Change::Grant(grant) => grant.is_restore || grant.own_temporary().is_some(),
        Change::Revoke(_) => false,
    };
    if wishes.values().all(Vec::is_empty) && !members.iter().any(|(_, change)| needs_check(change)) {
        return render_by_patterns(members, base, allowed_prefixes, patterns);
    }
    let texts = texts_of(places, base);
    let start = Listed::read(places, &texts);
    let mut left: Members = members.iter().map(|(operation, change)| (operation.clone(), explicit_part(change, &start, base))).collect();
    let mut expelled = checks::before(places, &left, &start, base);
    loop {
        let gone: BTreeSet<&OperationId> = expelled.iter().map(|one| &one.operation).collect();
        left.retain(|(operation, _)| !gone.contains(operation));
        let mut rendered = render_by_patterns(&left, base, allowed_prefixes, patterns);
        if !rendered.expelled.is_empty() {
            expelled.append(&mut rendered.expelled);
            continue;
        }
        let mut files = texts.clone();
        overlay(&mut files, rendered.files.iter().map(|file| (&file.path, &file.content)));
        let (operations, wanted): (Vec<&OperationId>, Vec<Wish>) = left
            .iter()
            .filter_map(|(operation, _)| wishes.get_key_value(operation))
            .flat_map(|(operation, all)| all.iter().map(move |wish| (*operation, wish.clone())))
            .unzip();
        let written = places.write(&files, &wanted);
        overlay(&mut files, written.files.iter());
        let mut outcomes = Outcomes::new();
        let mut refused = Vec::new();
        for ((operation, wish), outcome) in operations.iter().copied().zip(&wanted).zip(written.outcomes) {
            match outcome {
                Ok(outcome) => add_outcome(&mut outcomes, operation, wish, outcome),
                Err(reason) => refused.push(Expelled { operation: operation.clone(), code: "edit_refused", reason }),
            }
        }
        refused.dedup_by(|one, other| one.operation == other.operation);
        outcomes.retain(|operation, _| refused.iter().all(|one| one.operation != **operation));
        let idle: BTreeSet<OperationId> = std::mem::take(&mut rendered.idle).into_iter().map(|one| one.operation).collect();
        refused.extend(checks::after(places, &left, &outcomes, &idle, &start, base, allowed_prefixes));
        if refused.is_empty() {
            refused = checks::contradicted(places, &operations, &wanted, &outcomes, &files);
        }
        if !refused.is_empty() {
            expelled.extend(refused);
            continue;
        }
        add_written(&mut rendered.files, written.files, &outcomes, base, &texts);
        rendered.idle =
            left.iter().filter(|(operation, _)| idle.contains(operation)).filter_map(|one| idle_of(one, &outcomes, &start)).collect();
        let end = Listed::read(places, &files);
        rendered.learnt = learnt::learnt(places, members, rendered.learnt, &outcomes, (&start, &end), base, &idle);
        return Rendered { expelled, ..rendered };
    }
}

/// What the places do for a linked name belongs to the member's first wish.
fn add_outcome<'m>(outcomes: &mut Outcomes<'m>, operation: &'m OperationId, wish: &'m Wish, outcome: Outcome) {
    let Some((_, sum)) = outcomes.get_mut(operation) else {
        outcomes.insert(operation, (wish, outcome));
        return;
    };
    for (path, edits) in outcome.edits {
        sum.edits.entry(path).or_default().extend(edits);
    }
    sum.implied.extend(outcome.implied);
}

/// The change without the parts that the places do instead, or that must not be done.
pub fn explicit_part(change: &Change, listed: &Listed, base: &BaseFiles) -> Change {
    let mut part = change.clone();
    let Some(purpose) = change.purpose() else { return part };
    let entries = listed.of(&purpose.access);
    let removals = listed.removals(&purpose.access);
    let is_left_to_places = |file: &FileEdit| {
        let removes_entry = |own: &FileEdit| own.path == file.path && own.edit.at == file.edit.at && collide(&own.edit, &file.edit);
        let is_moved = base.get(&file.path).is_some_and(|found| found.kind != Kind::File) && listed.has_list(&purpose.access.target);
        matches!(file.edit.action, Action::Remove { .. } | Action::Unset) && (is_moved || removals.iter().any(removes_entry))
    };
    let undone = match &mut part {
        Change::Revoke(RevokeChange { writes, undoing: Some(undoing), .. }) => {
            writes.edits.retain(|file| !(undoing.is_offboard && listed.unreadable.contains(&file.path)));
            writes.edits.retain(|file| !purpose.shared.contains(file) && !is_left_to_places(file));
            &mut writes.files
        }
        Change::Grant(GrantChange { instead_of: Some(earlier), listed: Some(_), .. }) => {
            earlier.edits.retain(|file| !is_left_to_places(file));
            &mut earlier.files
        }
        _ => return part,
    };
    // The own file of an access is deleted with any content.
    let is_own = |path: &str| entries.iter().any(|entry| entry.path == path && entry.removal().is_none());
    for file in undone.iter_mut().filter(|file| matches!(file.base, Some(Base::Written(_))) && is_own(&file.path)) {
        file.base = None;
    }
    part
}

fn overlay<'f>(files: &mut Files, changed: impl Iterator<Item = (&'f String, &'f Option<String>)>) {
    for (path, content) in changed {
        match content {
            Some(content) => files.insert(path.clone(), Ok(content.clone())),
            None => files.remove(path),
        };
    }
}

/// Adds the files that the places changed to those that the members named.
fn add_written(
    files: &mut Vec<RenderedFile>,
    written: BTreeMap<String, Option<String>>,
    outcomes: &Outcomes<'_>,
    base: &BaseFiles,
    texts: &Files,
) {
    let mut edits: BTreeMap<String, Vec<edits::Edit>> = BTreeMap::new();
    for file in files.extract_if(.., |file| written.contains_key(&file.path)) {
        edits.insert(file.path, file.edits);
    }
    for (path, done) in outcomes.values().flat_map(|(_, outcome)| &outcome.edits) {
        edits.entry(path.clone()).or_default().extend(done.iter().cloned());
    }
    for (path, content) in written {
        if texts.get(&path).and_then(|text| text.as_ref().ok()) != content.as_ref() {
            let exists = at(base, &path).is_some();
            let edits = edits.remove(&path).unwrap_or_default();
            files.push(RenderedFile { path, content, exists, edits });
        }
    }
}

/// `None`: the places changed an entry of this member, whose own files and edits changed nothing.
fn idle_of((operation, change): &(OperationId, Change), outcomes: &Outcomes<'_>, start: &Listed) -> Option<Idle> {
    let looked_at = match outcomes.get(operation) {
        Some((_, outcome)) if !outcome.edits.is_empty() => return None,
        // Another member removed the entry, which depended on its own.
        Some((Wish { access, attributes: None, .. }, _)) if !start.of(access).is_empty() => return None,
        Some((Wish { attributes: None, .. }, outcome)) => {
            let edited = change.edits().iter().map(|file| format!("{}: {}", file.path, edits::place(&file.edit.at)));
            let named: BTreeSet<String> = edited.chain(change.files().iter().map(|file| file.path.clone())).collect();
            let named = named.iter().map(|place| place.trim_end_matches([':', ' '])).collect::<Vec<_>>().join(", ");
            if named.is_empty() || change.has_entries() && start.has_list(&outcomes[operation].0.access.target) {
                outcome.looked_at.clone()
            } else {
                named
            }
        }
        _ => String::new(),
    };
    Some(Idle { operation: operation.clone(), looked_at })
}
