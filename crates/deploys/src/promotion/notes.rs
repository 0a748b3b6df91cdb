//! What a person should know before one value is copied.

use api::doubts::{Code, Doubts};
use edits::images::KeyKind;
use model::decide::values::Kept;
use model::request::FileEdit;

use super::copied::{Copied, is_set};
use super::pairs::{Version, Writing};
use crate::doubts::{FollowedChart, ignored_field, overwritten};
use crate::file::{File, Files};
use crate::versions::is_step_down;

/// `to` is the destination.
pub(super) fn of(copied: &Copied, to: &str) -> Vec<String> {
    let mut notes = Vec::new();
    if copied.stays() {
        return notes;
    }
    let path = &copied.place().path;
    let [old, replaced, new] = [&copied.old, copied.replaced(), &copied.new].map(|value| value.in_words().unwrap_or_default());

    if copied.added.is_some() && copied.old != Kept::Missing {
        let shared = &copied.followed.as_ref().map_or(&copied.pair.to, |followed| &followed.app_version).path;
        notes.push(format!("{to} inherits {old} from {shared}. This adds an override, so later edits of that value do not reach {to}."));
    }
    if copied.underway.is_some() {
        notes.push(format!("{to} has {old}, and a change to {replaced} is underway. This promotion comes after it."));
    }
    let followers: Vec<&str> =
        copied.layers.followers.iter().filter(|(_, files)| files.contains(path)).map(|(name, _)| name.as_str()).collect();
    if !followers.is_empty() {
        notes.push(format!("By inheritance from {path}, {new} also reaches {}.", followers.join(", ")));
    }

    if is_step_down(&replaced, &new) {
        notes.push(format!("{new} is lower than {replaced}."));
    }
    notes
}

/// Why the destination may not run what the source runs, although it gets these values of one version.
pub(super) fn doubts(version: &Version, copies: &[Copied], files: &Files<'_>, to: &str) -> Doubts {
    let file = |path: &String| files.get(path.as_str())?.as_ref().ok();
    let mut doubts = Doubts::new();

    for (place, side) in [&version.pair.from, &version.pair.to].into_iter().zip(&version.sides) {
        let layers: Vec<&File<'_>> = side.iter().filter_map(file).collect();
        doubts.extend(file(&place.path).and_then(|own| ignored_field(own, &place.edit, &layers)));
    }
    for FileEdit { path, edit } in copies.iter().map(Copied::place) {
        doubts.extend(file(path).and_then(|own| overwritten(own, edit)));
    }

    let has_digest = copies.iter().any(|one| KeyKind::of_place(&one.pair.to.edit.at) == KeyKind::Digest && is_set(&one.new));
    let is_latest = |one: &Copied| one.new.in_words().is_some_and(|new| new == "latest" || new.ends_with(":latest"));
    if !has_digest && copies.iter().any(is_latest) {
        let words = format!("the tag latest names no fixed image, so {to} may run one that nobody has tested");
        doubts.insert(Code::MovingTag.because(words));
    }
    doubts
}

/// A new tag replaces whatever an empty one has meant in the destination. And two empty tags of one chart mean the same.
pub(super) fn followed_charts(version: &Version, has_new_version: bool) -> Vec<FollowedChart> {
    let Writing::Layered(layered) = &version.writing else { return Vec::new() };
    let [source, destination] = &layered.followed;
    if source == destination && !has_new_version {
        return Vec::new();
    }

    let mut sides = vec![(source, &version.pair.from)];
    if !has_new_version {
        sides.push((destination, &version.pair.to));
    }
    sides.into_iter().filter_map(|(chart, tag)| Some(FollowedChart::new(&chart.as_ref()?.path, &tag.edit))).collect()
}
