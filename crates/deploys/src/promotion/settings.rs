//! Tells which values are no versions to copy, although their keys suggest that.

use edits::images::KeyKind;
use model::decide::values::Kept;
use model::request::ChangedPlace;

use super::Pair;
use super::copied::{Copied, is_set};
use super::files::read;
use crate::file::Files;
use crate::leaves::keys_of;
use crate::versions::{is_range, is_release, is_version};

/// A `version` beside a text with one of these keys is that of a chart or an image.
const VERSIONED_BY: [&str; 4] = ["chart", "repository", "image", "digest"];

/// Whether one side tracks a branch or a range. Then the team has not chosen a version there.
pub(super) fn follows_others(copied: &Copied) -> bool {
    let at = &copied.pair.to.edit.at;
    let is_revision = KeyKind::of_place(at) == KeyKind::Revision || keys_of(at).last() == Some(&edits::REF);
    let follows = |value: &Kept| {
        let Kept::Value(serde_json::Value::String(text)) = value else { return false };
        if is_revision { !is_release(text) } else { KeyKind::of_place(at) == KeyKind::Version && is_range(text) }
    };
    follows(&copied.old) || follows(&copied.new)
}

/// Whether the key is a `version` of neither a chart nor an image, such as `postgres.version`.
pub(super) fn is_setting(pair: &Pair, files: &Files<'_>) -> bool {
    let source = &pair.from;
    if is_version(&source.path, &ChangedPlace(Some(&source.edit)).key()) {
        return false;
    }
    let Some(map) = pair.parent() else { return false };
    !VERSIONED_BY.iter().any(|key| read(&map.below(key).from, files).is_ok_and(|name| is_set(&name)))
}
