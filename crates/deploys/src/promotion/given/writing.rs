//! Makes the edits that give each key of one image its new version.

use edits::images::{ImageRef, KeyKind};
use edits::{Action, Edit};
use model::decide::values::{Kept, values_of};
use model::request::FileEdit;

use super::images::{Image, is_digest};
use super::obstacle::Obstacle;
use super::{Given, Planned};
use crate::file::Files;
use crate::leaves::text_of;
use crate::promotion::copied::{Copied, is_same_key, is_same_version, is_set, with_partners};
use crate::promotion::files::{read_last, read_version};
use crate::promotion::overrides;
use crate::promotion::pairs::{Version, Writing};

const VERSION_BYTES_MAX: usize = 300;

/// At least one of both parts.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct NewVersion<'v> {
    tag: Option<&'v str>,
    digest: Option<&'v str>,
}

impl<'v> NewVersion<'v> {
    /// The error omits the text, because a wrong variable may have a secret.
    pub fn parse(text: &'v str) -> Result<Self, String> {
        let text = text.trim();
        let (tag, digest) = match text.split_once('@') {
            Some((tag, digest)) => (Some(tag), Some(digest)),
            None if text.starts_with("sha256:") || text.starts_with("sha512:") => (None, Some(text)),
            None => (Some(text), None),
        };

        let is_word = |word: &str| !word.is_empty() && word.chars().all(|c| c.is_ascii_alphanumeric() || "_.-+".contains(c));
        let is_digest = |digest: &str| digest.split_once(':').is_some_and(|(algorithm, hash)| is_word(algorithm) && is_word(hash));
        if text.len() > VERSION_BYTES_MAX || !tag.is_none_or(is_word) || !digest.is_none_or(is_digest) {
            return Err("the version must be a tag such as 1.4.2, a digest, or TAG@DIGEST; check the variable that gives it".to_owned());
        }
        Ok(Self { tag, digest })
    }
}

pub(super) fn plan(image: &Image<'_>, given: Given<'_>, files: &Files<'_>) -> Result<Planned, Obstacle> {
    let environment = given.environment;
    if image.versions.is_empty() {
        return Err(Obstacle::NoKey(image.shown.clone()));
    }

    let mut planned = Planned::default();
    for version in &image.versions {
        check_guessed_digest(version, files)?;
        let keys = read_keys(version, files)?;
        let has_digest_key = keys.iter().any(|key| is_digest(&key.pair.to));
        for key in keys {
            if let Some(new) = new_value(&key, given.version, has_digest_key)? {
                add(version, &Copied { new: Kept::Value(new.into()), ..key }, environment, files, &mut planned)?;
            }
        }
    }

    if planned.edits.is_empty() {
        return Err(Obstacle::NoKey(image.shown.clone()));
    }

    let edits = planned.edits.iter().filter(|file| !follows_anchor(file, &planned.edits, files)).cloned().collect();
    Ok(Planned { edits, ..planned })
}

/// The key of the version with its partners. A job learns what is wrong with that key, also if it may not read the other files.
fn read_keys(version: &Version, files: &Files<'_>) -> Result<Vec<Copied>, Obstacle> {
    with_partners(version, files).map_err(|cause| match read_version(&version.pair.to, files) {
        Err(cause) => Obstacle::InFiles { paths: vec![version.pair.to.path.clone()], cause },
        Ok(_) => Obstacle::InFiles { paths: files.keys().map(|path| (*path).to_owned()).collect(), cause },
    })
}

/// Empty if the key is not set.
fn text_in(kept: &Kept) -> String {
    match kept {
        Kept::Value(value) if is_set(kept) => text_of(value),
        _ => String::new(),
    }
}

/// `None`: the key stays.
fn new_value(key: &Copied, NewVersion { tag, digest }: NewVersion<'_>, has_digest_key: bool) -> Result<Option<String>, Obstacle> {
    let place = &key.pair.to;
    let old = text_in(&key.old);
    let is_pinned = if is_digest(place) { !old.is_empty() } else { old.contains('@') };
    if is_pinned && digest.is_none() {
        return Err(Obstacle::Pinned(Box::new(place.clone())));
    }

    let behind_tag = match digest {
        Some(digest) if !has_digest_key => format!("@{digest}"),
        _ => String::new(),
    };
    Ok(match (KeyKind::of_place(&place.edit.at), tag) {
        // Such a chart adds the name of the algorithm.
        (KeyKind::Sha, _) if !old.contains(':') => digest.and_then(|digest| digest.split_once(':')).map(|(_, hash)| hash.to_owned()),
        (KeyKind::Digest | KeyKind::Sha, _) => digest.map(str::to_owned),
        (KeyKind::Image, tag) => {
            let tag = tag.map(|tag| format!(":{tag}")).unwrap_or_default();
            Some(format!("{}{tag}{behind_tag}", ImageRef::of(&old).name))
        }
        (_, Some(tag)) => Some(format!("{tag}{behind_tag}")),
        (_, None) if old.is_empty() && has_digest_key => None,
        (_, None) => return Err(Obstacle::NeedsTag(Box::new(place.clone()))),
    })
}

fn check_guessed_digest(version: &Version, files: &Files<'_>) -> Result<(), Obstacle> {
    let tag = &version.pair.to;
    let Some(digest) = version.pair.parent().map(|map| map.below("digest").to) else { return Ok(()) };
    if matches!(version.writing, Writing::Layered(_)) || !edits::belong_together(&digest.edit, &tag.edit) {
        return Ok(());
    }
    match read_last(&digest, &version.sides[1], files) {
        Some((path, value)) if *path != tag.path && is_set(&value) => Err(Obstacle::GuessedDigest(path.clone())),
        _ => Ok(()),
    }
}

/// The edit has no condition. The rules of order decide, as for each change of a job.
fn add(version: &Version, key: &Copied, environment: &str, files: &Files<'_>, planned: &mut Planned) -> Result<(), Obstacle> {
    let (place, value, create) = match &version.writing {
        Writing::Layered(layered) if !layered.own_files.contains(&key.pair.to.path) => {
            let Some(own) = overrides::find(key, layered, files).or_else(|| overrides::find(&only_tag(key)?, layered, files)) else {
                let last_file = version.sides[1].last().unwrap_or(&key.pair.to.path).clone();
                return Err(Obstacle::NoOverride { inherited: Box::new(key.pair.to.clone()), last_file });
            };
            planned.notes.insert(format!("{environment} has inherited this version. From now on, {} overrides it.", own.place.path));
            (own.place, own.value, true)
        }
        _ => (key.pair.to.clone(), text_in(&key.new).into(), key.old == Kept::Missing),
    };

    let FileEdit { path, edit } = place;
    let followers: Vec<&str> =
        key.layers.followers.iter().filter(|(_, paths)| paths.contains(&path)).map(|(name, _)| name.as_str()).collect();
    if !followers.is_empty() {
        planned.notes.insert(format!("By inheritance from {path}, this version also reaches {}.", followers.join(", ")));
    }

    let edit = if let Some(Ok(file)) = files.get(path.as_str()) { file.with_format(&edit) } else { edit };
    if !planned.edits.iter().any(|other| other.path == path && is_same_key(&other.edit, &edit)) {
        planned.edits.push(FileEdit { path, edit: Edit { action: Action::Set(value), was: None, create, ..edit } });
    }
    Ok(())
}

/// A kustomization can override the tag of a whole image, but not its text.
fn only_tag(key: &Copied) -> Option<Copied> {
    let whole = text_in(&key.new);
    let tag = ImageRef::of(&whole).version.strip_prefix(':')?;
    Some(Copied { pair: key.pair.tags(), new: Kept::Value(tag.into()), ..key.clone() })
}

/// Whether the key is a YAML alias that gets its value from another of these edits. No request can set an alias.
fn follows_anchor(own: &FileEdit, all: &[FileEdit], files: &Files<'_>) -> bool {
    let Some(Ok(file)) = files.get(own.path.as_str()) else { return false };
    if !file.is_repeated(&own.edit) {
        return false;
    }

    let anchors = all.iter().filter(|other| other.path == own.path && !file.is_repeated(&other.edit));
    let written: Vec<Edit> = anchors.map(|other| Edit { anchors: true, anchored_value: true, ..other.edit.clone() }).collect();
    if written.is_empty() {
        return false;
    }
    let Some(text) = edits::apply(&own.path, Some(file.text), &[written]).text else { return false };
    is_same_version(&file.with_text(&text).value(&own.edit), &values_of(&own.edit).1)
}
