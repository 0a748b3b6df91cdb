//! One key of a promotion: its values in both environments, and the edit that copies it.

use std::collections::BTreeSet;

use edits::images::ImageRef;
use edits::{Action, Edit};
use model::decide::values::Kept;
use model::decide::values::changed::ChangedValue;
use model::request::ChangedPlace;
use model::request::FileEdit;
use model::request::PromotedVersion;
use serde_json::Value;

use super::files::{keys_of, read, read_version};
use super::layers::{Layered, LayeredKey};
use super::pairs::{Pair, Version, Writing};
use crate::app_version::as_tag;
use crate::file::Files;
use crate::file_names::is_chart_lock;
use crate::leaves::{self, text_of};
use crate::outline::kustomize_image;
use crate::versions::{includes, whole_value};

#[derive(Debug, Clone)]
pub struct Copied {
    pub pair: Pair,
    pub old: Kept,
    pub new: Kept,
    /// The destination inherits `old`, and gets this key in its own file.
    pub(super) added: Option<Override>,
    /// Another value that an open change gives to the destination.
    pub(super) underway: Option<Kept>,
    /// An open change sets the key that the edit sets.
    pub(super) follows_change: bool,
    /// Empty unless the team has declared the files.
    pub(super) layers: LayeredKey,
    /// The places by which other files of the destination would override `old`.
    pub(super) later: Vec<FileEdit>,
    /// The destination has an empty tag, and `old` is the `appVersion` of its chart.
    pub(super) followed: Option<Followed>,
    /// What the source has. `new` can have another form, such as a tag with its digest.
    pub(super) in_source: Vec<PromotedVersion>,
}

#[derive(Debug, Clone)]
pub(super) struct Followed {
    pub app_version: FileEdit,
    /// The empty text or the `null` of the tag.
    written: Kept,
}

#[derive(Debug, Clone)]
pub(super) struct Override {
    pub place: FileEdit,
    pub value: Value,
}

impl Copied {
    pub(super) fn new(old: Kept, new: Kept, pair: Pair) -> Self {
        Self {
            in_source: version_at(&pair.from, &new),
            pair,
            old,
            new,
            added: None,
            underway: None,
            follows_change: false,
            layers: LayeredKey::default(),
            later: Vec::new(),
            followed: None,
        }
    }

    pub(super) fn read(pair: Pair, files: &Files<'_>) -> Result<Self, String> {
        let new = read_version(&pair.from, files)?;
        Ok(Self::new(read_version(&pair.to, files)?, new, pair))
    }

    /// The key that the edit sets.
    pub fn place(&self) -> &FileEdit {
        self.added.as_ref().map_or(&self.pair.to, |added| &added.place)
    }

    /// The places whose values, or whose absence, decide what the destination gets.
    pub fn deciding(&self) -> impl Iterator<Item = &FileEdit> {
        self.followed.iter().map(|followed| &followed.app_version).chain([&self.pair.to]).chain(&self.later)
    }

    /// For the source and for the destination: the places of the key in all their files. A later one overrides an earlier one.
    pub fn places(&self) -> [&[FileEdit]; 2] {
        let [from, to] = &self.layers.places;
        [(from, &self.pair.from), (to, &self.pair.to)].map(|(all, only)| if all.is_empty() { std::slice::from_ref(only) } else { all })
    }

    /// Gives an empty tag the value of the key that it stands for.
    fn follow_charts(&mut self, [from, to]: &[Option<FileEdit>; 2], files: &Files<'_>) -> Result<(), String> {
        if let Some(app_version) = from {
            self.new = as_tag(read_version(app_version, files)?);
            self.pair.from = app_version.clone();
            self.in_source = version_at(app_version, &self.new);
        }
        if let Some(app_version) = to {
            let written = std::mem::replace(&mut self.old, as_tag(read_version(app_version, files)?));
            self.followed = Some(Followed { app_version: app_version.clone(), written });
        }
        Ok(())
    }

    /// What the destination gets without this promotion.
    pub(super) fn replaced(&self) -> &Kept {
        self.underway.as_ref().unwrap_or(&self.old)
    }

    /// The text `"1.10"` and the number `1.10` are the same version.
    pub fn stays(&self) -> bool {
        self.underway.is_none() && self.old.in_words() == self.new.in_words()
    }

    /// Whether it changes a version, and not only the lock of a chart.
    pub fn changes_version(&self) -> bool {
        !self.stays() && !is_chart_lock(&self.pair.to.path)
    }

    /// A digest that only the destination has pins the same tag, so it is no other version.
    pub(super) fn is_new_version(&self) -> bool {
        let has_it = self.old.in_words().zip(self.new.in_words()).is_some_and(|(old, new)| includes(&old, &new));
        is_set(&self.new) && (!has_it || self.underway.is_some())
    }

    pub fn shown(&self) -> ChangedValue {
        let FileEdit { path, edit } = self.place();
        let key = ChangedPlace(Some(edit)).key();
        ChangedValue { path: path.clone(), key, old: self.replaced().in_words(), new: self.new.in_words(), ..ChangedValue::default() }
    }

    /// The old value is its condition. A key that stays has an edit too, so that nobody gets one tag with the digest of another.
    ///
    /// An open change may land or fail, so then there is no condition. The rules of order still protect a later value.
    pub fn edit(&self) -> FileEdit {
        let FileEdit { path, edit } = self.place().clone();
        let written = self.followed.as_ref().map_or(&self.old, |followed| &followed.written);
        let old = if self.added.is_some() { None } else { value_of(written) };
        let mut new = match (&self.added, &self.new) {
            (Some(added), _) => Some(added.value.clone()),
            (None, _) if self.stays() && old.is_some() => old.clone(),
            (None, Kept::Value(new)) => Some(new.clone()),
            (None, _) => self.layers.covers_value.then_some(Value::Null),
        };
        // Without a condition, a round takes a number over a text for a mistake.
        if self.follows_change && old.as_ref().is_some_and(Value::is_string) {
            new = new.map(|value| if value.is_null() { value } else { text_of(&value).into() });
        }

        let was = (!self.follows_change).then_some(old);
        FileEdit { path, edit: Edit { action: new.map_or(Action::Unset, Action::Set), was, create: self.added.is_some(), ..edit } }
    }
}

/// Empty if the place has no version.
fn version_at(place: &FileEdit, value: &Kept) -> Vec<PromotedVersion> {
    let version = if is_set(value) { value.in_words() } else { None };
    Vec::from_iter(version.map(|version| PromotedVersion { version, places: vec![place.clone()], layers: Vec::new() }))
}

fn value_of(kept: &Kept) -> Option<Value> {
    match kept {
        Kept::Value(value) if !value.is_null() => Some(value.clone()),
        Kept::Value(_) | Kept::Missing | Kept::Unknown | Kept::Digest(_) => None,
    }
}

pub(super) fn is_set(kept: &Kept) -> bool {
    value_of(kept).is_some_and(|value| value != "")
}

/// A job may have set the whole image, and not only its tag.
pub(super) fn is_same_key(one: &Edit, other: &Edit) -> bool {
    whole_value(&one.at) == whole_value(&other.at) && edits::collide(one, other)
}

/// Each may be a whole image, and under another name.
pub(super) fn is_same_version(one: &Kept, other: &Kept) -> bool {
    let (Some(one), Some(other)) = (one.in_words(), other.in_words()) else { return false };
    let [version, other_version] = [&one, &other].map(|text| ImageRef::of(text).version);
    one == other
        || !version.is_empty() && version == other_version
        || version.strip_prefix(':') == Some(other.as_str())
        || other_version.strip_prefix(':') == Some(one.as_str())
}

/// The key, and the digest or the tag beside it.
pub(super) fn with_partners(version: &Version, files: &Files<'_>) -> Result<Vec<Copied>, String> {
    let pair = &version.pair;
    let layered = if let Writing::Layered(layered) = &version.writing { Some(&**layered) } else { None };

    let mut copies = Vec::new();
    if pair.is_mixed() {
        copies = of_mixed(pair, files)?;
    } else {
        for pair in std::iter::once(pair.clone()).chain(partners(pair, layered, files)) {
            let whole = pair.whole();
            let is_whole = whole.to == pair.to;
            copies.push(if whole.is_image() { of_image(whole, is_whole, files)? } else { Copied::read(pair, files)? });
        }
    }

    if let Some(layered) = layered {
        let paths = &version.sides[1];
        for (number, copied) in copies.iter_mut().enumerate() {
            copied.layers = if number == 0 { layered.value.clone() } else { layered.partner.clone() };
            // If no file has the key, each one can add it.
            let winner = if copied.old == Kept::Missing { None } else { paths.iter().position(|path| *path == copied.pair.to.path) };
            copied.later = layered.places_in(&paths[winner.unwrap_or(0)..], &copied.pair.to);
        }
        if let Some(tag) = copies.first_mut() {
            tag.follow_charts(&layered.followed, files)?;
            if let Some(source) = tag.in_source.first_mut() {
                source.places.extend(layered.deciding_in_source.iter().cloned());
                if layered.has_one_source {
                    source.layers = [&layered.value.places[0][..], &layered.deciding_in_source].concat();
                }
            }
        }
    }
    copies.retain(|one| pair.is_mixed() || one.new != Kept::Missing || one.old != Kept::Missing);
    Ok(copies)
}

/// A side on which the table knows no partner has it beside the key, or not at all.
fn partners(pair: &Pair, layered: Option<&Layered>, files: &Files<'_>) -> Vec<Pair> {
    let Some(map) = pair.parent() else { return Vec::new() };
    let winners = layered.map_or(&[None, None], |layered| &layered.partner.winners);
    let last_key = |place: &FileEdit| leaves::keys_of(whole_value(&place.edit.at)).last().map(|key| (*key).to_owned());

    let mut keys: BTreeSet<String> = [&map.from, &map.to].into_iter().flat_map(|place| keys_of(place, files)).collect();
    keys.extend(winners.iter().flatten().filter_map(last_key));

    let mut partners = Vec::new();
    for key in keys {
        let beside = map.below(&key);
        if edits::belong_together(&beside.to.edit, &pair.to.edit) {
            let [from, to] = winners.clone().map(|winner| winner.filter(|place| last_key(place).as_ref() == Some(&key)));
            partners.push(Pair { from: from.unwrap_or(beside.from), to: to.unwrap_or(beside.to) });
        }
    }
    partners
}

/// A container has its tag and its digest in one text, and Kustomize has a key for each.
fn of_mixed(pair: &Pair, files: &Files<'_>) -> Result<Vec<Copied>, String> {
    let mut tag = Copied::read(pair.tags(), files)?;
    let (Some(digests), Some(new)) = (pair.parent().map(|map| map.below("digest")), value_of(&tag.new).as_ref().map(text_of)) else {
        return Ok(vec![tag]);
    };

    if kustomize_image(&pair.from.edit).is_some() {
        let digest = read_version(&digests.from, files)?;
        tag.in_source.extend(version_at(&digests.from, &digest));
        if let Some(digest) = value_of(&digest) {
            tag.new = Kept::Value(format!("{new}@{}", text_of(&digest)).into());
        }
        return Ok(vec![tag]);
    }

    let old_digest = if kustomize_image(&pair.to.edit).is_some() { read_version(&digests.to, files)? } else { Kept::Missing };
    if !is_set(&old_digest) {
        return Ok(vec![tag]);
    }
    let (new_tag, new_digest) =
        new.split_once('@').map_or((new.as_str(), Kept::Missing), |(tag, digest)| (tag, Kept::Value(digest.into())));
    tag.new = Kept::Value(new_tag.into());
    let digest = Copied::new(old_digest, new_digest, Pair { from: tag.pair.from.clone(), to: digests.to });
    let digest = Copied { in_source: tag.in_source.clone(), ..digest };
    Ok(vec![tag, digest])
}

/// An image keeps its name. The step to its tag neither reaches a digest alone nor removes one. Then the edit sets the whole text.
///
/// It does so too if the history of the destination has the whole text, because one value must keep one history.
fn of_image(pair: Pair, is_whole: bool, files: &Files<'_>) -> Result<Copied, String> {
    let tags = Copied::read(pair.below(edits::TAG), files)?;
    let has_digest = |tag: &Kept| tag.in_words().is_some_and(|tag| tag.contains('@'));
    let removes_digest = tags.is_new_version() && has_digest(&tags.old) && !has_digest(&tags.new);
    if is_set(&tags.old) && is_set(&tags.new) && !removes_digest && !is_whole {
        return Ok(tags);
    }

    let (Kept::Value(Value::String(source)), Kept::Value(Value::String(old))) = (read(&pair.from, files)?, read(&pair.to, files)?) else {
        return Ok(tags);
    };
    let version = ImageRef::of(&source).version;
    let ImageRef { name, version: old_version } = ImageRef::of(&old);
    if version.is_empty() || old_version.is_empty() {
        return Ok(tags);
    }
    let whole = Copied::read(pair, files)?;
    Ok(Copied { new: Kept::Value(format!("{name}{version}").into()), ..whole })
}
