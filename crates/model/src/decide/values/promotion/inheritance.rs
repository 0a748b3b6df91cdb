//! A tag and its digest can win in different files of an environment.

use edits::Edit;
use edits::images::KeyKind;

use super::Direction;
use super::copied::{Copied, is_same_key, is_set};
use super::files::{Files, read};
use super::pairs::Version;
use crate::decide::values::Kept;
use crate::decide::values::outline::kustomize_image;
use crate::request::FileEdit;

/// The last of these files that has the key, with its value.
pub(super) fn winner<'w>(place: &FileEdit, paths: &'w [String], files: &Files<'_>) -> Option<(&'w String, Kept)> {
    paths.iter().rev().find_map(|path| {
        // The documents of another file have other numbers.
        let edit = if *path == place.path { place.edit.clone() } else { Edit { named: None, document: None, ..place.edit.clone() } };
        let value = read(&FileEdit { path: path.clone(), edit }, files).ok()?;
        matches!(value, Kept::Value(_)).then_some((path, value))
    })
}

/// Whether this is the tag or the digest beside the version, and a later file sets it. That file has its own pair.
pub(super) fn is_overridden_partner(copied: &Copied, version: &Version, files: &Files<'_>) -> bool {
    if version.pair.is_mixed() || is_same_key(&copied.pair.to.edit, &version.pair.to.edit) {
        return false;
    }
    [&copied.pair.from, &copied.pair.to].into_iter().zip(&version.sides).any(|(place, paths)| {
        let own = paths.iter().position(|path| *path == place.path);
        own.is_some_and(|own| winner(place, &paths[own + 1..], files).is_some())
    })
}

/// A container runtime pulls by the digest. So a new tag has no effect while the destination inherits a digest that the source lacks.
pub(super) fn check_digest(version: &Version, files: &Files<'_>, Direction { from, to }: Direction<'_>) -> Result<(), String> {
    let tag = &version.pair.to;
    // Kustomize drops the earlier digest of an image that gets a tag.
    let has_own_digest = KeyKind::of_place(&tag.edit.at) == KeyKind::Tag && kustomize_image(&tag.edit).is_none();
    let Some(digests) = version.pair.parent().map(|map| map.below("digest")) else { return Ok(()) };
    if !has_own_digest || version.pair.is_mixed() || !edits::belong_together(&digests.to.edit, &tag.edit) {
        return Ok(());
    }

    let has_source = winner(&digests.from, &version.sides[0], files).is_some_and(|(_, digest)| is_set(&digest));
    match winner(&digests.to, &version.sides[1], files) {
        Some((path, digest)) if *path != tag.path && is_set(&digest) && !has_source => Err(format!(
            "{to} has a digest in {path} that {from} lacks, so a new tag would not change its image; clear that digest by a commit"
        )),
        _ => Ok(()),
    }
}
