//! Notes what a temporary grant with its own change finds on the branch, so that its end does not remove it.

use std::collections::BTreeSet;
use std::slice::from_ref;

use super::Listed;
use crate::decide::claim::render::{at, is_written};
use crate::files::BaseFiles;
use crate::moment::Moment;
use crate::request::{Earlier, FileChange, FileEdit, GrantChange, Purpose, Writes, tells_its_opposite};

/// `is_idle`: the grant changes nothing now.
pub(super) fn note(change: &mut GrantChange, purpose: &Purpose, is_idle: bool, start: &Listed, base: &BaseFiles) {
    let text = |path: &str| at(base, path).and_then(|file| file.text.as_ref()?.as_deref().ok());
    let holds = |file: &&FileEdit| edits::holds(&file.path, text(&file.path), from_ref(&file.edit)) == Ok(true);
    let (mut found, applied): (Vec<&FileEdit>, Vec<&FileEdit>) = change.writes.edits.iter().partition(holds);
    found.retain(|file| !applied.iter().any(|other| other.collides(file)));
    // Such an edit has found its own value, so it is its own inverse.
    change.undo.extend(found.extract_if(.., |file| !tells_its_opposite(file)).cloned());
    // An earlier batch of this request may have been merged late. What it wrote is not the state before the request.
    if purpose.may_have_landed && is_idle && change.earlier.is_some() {
        return;
    }
    // The entry of another access goes with the last access that needs it.
    let mut edits: Vec<FileEdit> = found.into_iter().filter(|file| !purpose.shared.contains(file)).cloned().collect();
    let recorded = change.earlier.take().filter(|earlier| earlier.expires_at != Some(Moment::EPOCH));
    let is_listed = !start.of(&purpose.access).is_empty();
    let mut earlier = recorded.unwrap_or_else(|| {
        for FileEdit { path, edit } in start.removals(&purpose.access) {
            let back = edits::inverse(&path, text(&path), &[edit]).unwrap_or_default();
            edits.extend(back.into_iter().map(|edit| FileEdit { path: path.clone(), edit }));
        }
        let files = change.writes.files.iter().filter(|file| at(base, &file.path).is_some_and(|found| is_written(file, found)));
        let granted = GrantChange::of(Writes::of_files(files.map(|file| FileChange { base: None, ..file.clone() }).collect()));
        Box::new(Earlier { granted, expires_at: (!is_listed).then_some(Moment::EPOCH) })
    });
    let whole: BTreeSet<String> = earlier.granted.writes.files.iter().map(|file| file.path.clone()).collect();
    for file in edits.into_iter().filter(|file| !whole.contains(&file.path)) {
        if earlier.granted.listed.is_none() && !earlier.granted.writes.edits.iter().any(|known| known.collides(&file)) {
            earlier.granted.writes.edits.push(file);
        }
    }
    // The person has an own file, which the grant does not name.
    if is_listed && earlier.granted.is_empty() {
        earlier.granted = GrantChange::listed(places::Attributes::new());
    }
    change.earlier = Some(earlier);
}
