//! One key of a promotion: its values in both environments, and the edit that copies it.

use std::collections::BTreeSet;

use edits::images::ImageRef;
use edits::{Action, Edit};
use serde_json::Value;

use super::Pair;
use super::files::{Files, keys_of, read, read_version};
use crate::decide::order::{ChangedPlace, Mark};
use crate::decide::values::Kept;
use crate::decide::values::changed::ChangedValue;
use crate::decide::values::file_names::is_chart_lock;
use crate::decide::values::leaves::text_of;
use crate::decide::values::outline::kustomize_image;
use crate::decide::values::versions::{includes, whole_value};
use crate::request::FileEdit;

#[derive(Debug, Clone)]
pub struct Copied {
    pub pair: Pair,
    pub old: Kept,
    pub new: Kept,
    /// The destination inherits `old`, and gets this key in its own file.
    pub(super) added: Option<Override>,
    /// Another value that an open change gives to the destination.
    pub(super) underway: Option<Kept>,
}

#[derive(Debug, Clone)]
pub(super) struct Override {
    pub place: FileEdit,
    pub value: Value,
}

impl Copied {
    pub(super) fn new(old: Kept, new: Kept, pair: Pair) -> Self {
        Self { pair, old, new, added: None, underway: None }
    }

    pub(super) fn read(pair: Pair, files: &Files<'_>) -> Result<Self, String> {
        let new = read_version(&pair.from, files)?;
        Ok(Self::new(read_version(&pair.to, files)?, new, pair))
    }

    /// The key that the edit sets.
    pub fn place(&self) -> &FileEdit {
        self.added.as_ref().map_or(&self.pair.to, |added| &added.place)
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

    /// `open`: the marks of the changes that have not ended, the oldest first.
    pub(super) fn find_underway(&mut self, open: &[&Mark]) {
        let place = self.place();
        let mut values = Vec::new();
        for mark in open.iter().filter(|mark| mark.path == place.path) {
            let own = mark.places.iter().flatten().zip(&mark.new_values).filter(|(other, _)| is_same_key(other, &place.edit));
            values.extend(own.map(|(_, value)| value).filter(|value| value.is_known()));
        }
        self.underway = values.into_iter().rfind(|value| !is_same_version(value, &self.new)).cloned();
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
        let old = if self.added.is_some() { None } else { value_of(&self.old) };
        let mut new = match &self.added {
            Some(added) => Some(added.value.clone()),
            None if self.stays() => old.clone(),
            None => value_of(&self.new),
        };
        // Without a condition, a round takes a number over a text for a mistake.
        if self.underway.is_some() && old.as_ref().is_some_and(Value::is_string) {
            new = new.map(|value| text_of(&value).into());
        }

        let was = self.underway.is_none().then_some(old);
        FileEdit { path, edit: Edit { action: new.map_or(Action::Unset, Action::Set), was, create: self.added.is_some(), ..edit } }
    }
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

/// The key, and the digest or the tag beside it in one of the files.
pub(super) fn with_partners(pair: &Pair, files: &Files<'_>) -> Result<Vec<Copied>, String> {
    if pair.is_mixed() {
        return of_mixed(pair, files);
    }

    let mut pairs = vec![pair.clone()];
    if let Some(map) = pair.parent() {
        let keys: BTreeSet<String> = [&map.from, &map.to].into_iter().flat_map(|place| keys_of(place, files)).collect();
        pairs.extend(keys.iter().map(|key| map.below(key)).filter(|other| edits::belong_together(&other.to.edit, &pair.to.edit)));
    }

    let mut version = Vec::new();
    for pair in pairs {
        let whole = pair.whole();
        let is_whole = whole.to == pair.to;
        version.push(if whole.is_image() { of_image(whole, is_whole, files)? } else { Copied::read(pair, files)? });
    }
    version.retain(|one| one.new != Kept::Missing || one.old != Kept::Missing);
    Ok(version)
}

/// A container has its tag and its digest in one text, and Kustomize has a key for each.
fn of_mixed(pair: &Pair, files: &Files<'_>) -> Result<Vec<Copied>, String> {
    let mut tag = Copied::read(pair.tags(), files)?;
    let (Some(digests), Some(new)) = (pair.parent().map(|map| map.below("digest")), value_of(&tag.new).as_ref().map(text_of)) else {
        return Ok(vec![tag]);
    };

    if kustomize_image(&pair.from.edit).is_some() {
        if let Some(digest) = value_of(&read_version(&digests.from, files)?) {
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
