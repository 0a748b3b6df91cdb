//! Names what a promotion leaves behind. A value that only looks like a version is never copied.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::Code;
use edits::images::{ImageRef, KeyKind};
use model::decide::values::stages::is_in;
use model::paths::SERVICES_FILE;
use model::secrets::NOT_SHOWN;

use super::pairs::version_in;
use super::{Direction, Plan};
use crate::deployed::is_version_of_api;
use crate::file::Files;
use crate::file_names::is_chart;
use crate::layout::{last_with, with_stars};
use crate::leaves::{self, Leaf, text_of};
use crate::outline::Secrets;
use crate::table::{Line, Table, slot_of};
use crate::versions::release_numbers;

/// Sentences for one pair of environments and files.
const NAMED_MAX: usize = 20;

/// A note for each region that the caller has not named, and that has another version than `new`.
pub(super) fn unreached(table: &Table, line: &Line, new: &str, direction: Direction<'_>, is_region: impl Fn(&str) -> bool) -> Vec<String> {
    let mut sentences = Vec::new();
    for cell in &line.cells {
        let Some(environment) = cell.environment.as_deref() else { continue };
        if is_region(environment)
            && !is_in(environment, direction.to)
            && !is_in(environment, direction.from)
            && let Some(old) = version_in(table.key(cell)).filter(|old| old != new)
        {
            sentences.push(format!("{} is {old} in {environment}, and this promotion does not reach it.", line.row.key));
        }
    }
    sentences
}

/// Names each key whose values look like different versions, and that the table does not have as a version.
///
/// An image or a release is a doubt. Other numbers are probably settings, unless the service has no other version.
/// `known` has the file and the slot of each version of the table.
pub(super) fn name_unknown_versions(
    sides: &[Vec<String>; 2],
    files: &Files<'_>,
    known: &BTreeSet<(&str, String)>,
    direction: Direction<'_>,
    plan: &mut Plan,
) {
    let Direction { from, to } = direction;
    let source = versions_in(&sides[0], files, known, from);
    let destination = versions_in(&sides[1], files, known, to);

    let mut doubts = Vec::new();
    let mut notes = Vec::new();
    for slot in source.keys().chain(destination.keys()).collect::<BTreeSet<_>>() {
        let [new, old] = [&source, &destination].map(|side| side.get(slot));
        let Some(Candidate { path, key, .. }) = old.or(new) else { continue };
        // If both environments are in one file, each side also has the keys of the other.
        let is_of_other_side = with_stars(slot, &[from, to]) != *slot;
        let is_handled = new.into_iter().chain(old).any(|side| side.is_known);
        if is_of_other_side || is_handled || new.map(|side| &side.versions) == old.map(|side| &side.versions) {
            continue;
        }

        let words = |side: &Candidate<'_>| {
            if side.may_quote { Vec::from_iter(side.versions.iter().cloned()).join(", ") } else { NOT_SHOWN.to_owned() }
        };
        let is_doubt = !is_chart(path) && (!plan.has_version_in_both || new.into_iter().chain(old).any(Candidate::is_release));
        let [new, old] = [new, old].map(|side| side.map_or_else(|| "not set".to_owned(), words));
        let sentence = format!("{path} {key} is {old} in {to}, and {new} in {from}. Muster does not know it as a version");
        if is_doubt {
            doubts.push(format!("{sentence}; {SERVICES_FILE} can name it under versions"));
        } else {
            notes.push(sentence);
        }
    }

    for sentences in [&mut doubts, &mut notes] {
        if sentences.len() > NAMED_MAX {
            let more = sentences.split_off(NAMED_MAX).len();
            sentences.push(format!("{more} more values of {} look like other versions", sides[1].join(", ")));
        }
    }
    plan.doubts.extend(doubts.into_iter().map(|sentence| Code::NotCompared.because(sentence)));
    plan.notes.extend(notes.into_iter().map(|sentence| format!("{sentence}.")));
}

/// The values of one key that look like versions.
struct Candidate<'c> {
    path: &'c str,
    key: String,
    versions: BTreeSet<String>,
    /// The promotion handles each of them.
    is_known: bool,
    may_quote: bool,
}

impl Candidate<'_> {
    fn is_release(&self) -> bool {
        matches!(KeyKind::of(&self.key), KeyKind::Image | KeyKind::Tag | KeyKind::Digest)
            || self.versions.iter().any(|version| !release_numbers(version).is_empty())
    }
}

/// By their keys, which have `*` for the environment. A later file overrides an earlier one.
fn versions_in<'c>(
    paths: &'c [String],
    files: &Files<'_>,
    known: &BTreeSet<(&str, String)>,
    environment: &str,
) -> BTreeMap<String, Candidate<'c>> {
    let mut by_file = BTreeMap::new();
    for path in paths {
        let Some(Ok(file)) = files.get(path.as_str()) else { continue };
        let secrets = Secrets::of(file);
        let mut own = BTreeMap::<String, Candidate<'c>>::new();
        leaves::visit(file.documents().unwrap_or_default(), file.format, &mut |leaf| {
            let Some(version) = like_version(leaf) else { return };
            if secrets.hide(leaf) {
                return;
            }

            let slot = slot_of(&leaf.place(None));
            let new = || Candidate { path, key: edits::place(leaf.at), versions: BTreeSet::new(), is_known: true, may_quote: true };
            let candidate = own.entry(with_stars(&slot, &[environment])).or_insert_with(new);
            candidate.may_quote &= file.may_quote(leaf.at, &version.as_str().into());
            candidate.versions.insert(version);
            candidate.is_known &= leaf.is_reachable && known.contains(&(path.as_str(), slot));
        });
        by_file.insert(path, own);
    }

    let slots: BTreeSet<String> = by_file.values().flat_map(BTreeMap::keys).cloned().collect();
    let winner = |slot: String| last_with(paths, |path| by_file.get_mut(path)?.remove(&slot)).map(|(_, candidate)| (slot, candidate));
    slots.into_iter().filter_map(winner).collect()
}

/// The part of a value that looks like a version.
fn like_version(leaf: &Leaf<'_>) -> Option<String> {
    if !leaf.value.is_string() && !leaf.value.is_number() || is_version_of_api(leaf) {
        return None;
    }
    let text = text_of(leaf.value);
    let key = leaf.keys().last().map(|key| key.to_lowercase()).unwrap_or_default();
    let is_one_word = text.len() <= 200 && !text.contains(char::is_whitespace) && text.contains(|c: char| c.is_ascii_digit());

    let version = ImageRef::of(&text).version;
    match KeyKind::of(&key) {
        KeyKind::Image if is_one_word && !version.is_empty() => Some(version.trim_start_matches(':').to_owned()),
        KeyKind::Tag | KeyKind::Digest | KeyKind::Version | KeyKind::Revision | KeyKind::Sha if is_one_word => Some(text),
        _ => Some(release_numbers(&text).join(" ")).filter(|numbers| !numbers.is_empty()),
    }
}
