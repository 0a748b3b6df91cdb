//! Compares the versions of one service in the files of two environments, and makes the edits that copy them.

use std::collections::{BTreeMap, BTreeSet};

use edits::images::ImageRef;
use edits::{Action, Edit};
use serde_json::Value;

use super::files::{Files, keys_of, read, read_version};
use super::{Direction, Pair, State};
use crate::decide::order::ChangedPlace;
use crate::decide::values::Kept;
use crate::decide::values::changed::ChangedValue;
use crate::decide::values::versions::{includes, is_version};
use crate::request::FileEdit;

/// A `version` beside a text with one of these keys is that of a chart or an image.
const VERSIONED_BY: [&str; 4] = ["chart", "repository", "image", "digest"];

/// One key of a promotion, with its values in the destination and in the source.
#[derive(Debug, Clone)]
pub struct Copied {
    pub pair: Pair,
    pub old: Kept,
    pub new: Kept,
}

/// The promotion of one service.
#[derive(Debug)]
pub struct Plan {
    pub state: State,
    pub reason: Option<String>,
    /// Whether the source has a version of the service.
    pub has_source: bool,
    pub values: Vec<Copied>,
    pub notes: BTreeSet<String>,
}

impl Copied {
    fn read(pair: Pair, files: &Files<'_>) -> Result<Self, String> {
        Ok(Self { new: read_version(&pair.from, files)?, old: read_version(&pair.to, files)?, pair })
    }

    /// The text `"1.10"` and the number `1.10` are the same version.
    pub fn stays(&self) -> bool {
        self.old.in_words() == self.new.in_words()
    }

    /// A digest that only the destination has pins the same tag, so it is no other version.
    fn is_new_version(&self) -> bool {
        is_set(&self.new) && !self.old.in_words().zip(self.new.in_words()).is_some_and(|(old, new)| includes(&old, &new))
    }

    pub fn shown(&self) -> ChangedValue {
        let FileEdit { path, edit } = &self.pair.to;
        let key = ChangedPlace(Some(edit)).key();
        ChangedValue { path: path.clone(), key, old: self.old.in_words(), new: self.new.in_words(), ..ChangedValue::default() }
    }

    /// The old value is its condition. A key that stays has an edit too, so that nobody gets one tag with the digest of another.
    pub fn edit(&self) -> FileEdit {
        let old = value_of(&self.old);
        let new = if self.stays() { old.clone() } else { value_of(&self.new) };
        let edit = Edit { action: new.map_or(Action::Unset, Action::Set), was: Some(old), ..self.pair.to.edit.clone() };
        FileEdit { path: self.pair.to.path.clone(), edit }
    }
}

pub fn plan(pairs: &[Pair], files: &Files<'_>, direction: Direction<'_>) -> Plan {
    let mut plan = Plan { state: State::Ready, reason: None, has_source: false, values: Vec::new(), notes: BTreeSet::new() };
    if let Err(reason) = plan.fill(pairs, files, direction) {
        return Plan { state: State::Refused, reason: Some(reason), values: Vec::new(), ..plan };
    }
    plan
}

impl Plan {
    fn fill(&mut self, pairs: &[Pair], files: &Files<'_>, direction: Direction<'_>) -> Result<(), String> {
        let Direction { from, to } = direction;
        let mut seen = Vec::<FileEdit>::new();
        let mut lacking = BTreeSet::new();
        let mut is_in_both = false;
        for pair in pairs {
            if is_setting(pair, files) {
                self.notes.extend(differing_setting(pair, files, direction));
                continue;
            }

            let mut version = with_partners(pair, files)?;
            version.retain(|one| !seen.iter().any(|other| is_same_place(other, &one.pair.to)));
            seen.extend(version.iter().map(|one| one.pair.to.clone()));
            if !version.iter().any(|one| is_set(&one.new)) {
                continue;
            }
            self.has_source = true;

            if version.iter().all(|one| one.old == Kept::Missing) {
                lacking.insert(ChangedPlace(Some(&pair.to.edit)).in_words(&pair.to.path));
                continue;
            }
            is_in_both = true;

            self.notes.extend(other_names(pair, files, direction));
            if version.iter().any(Copied::is_new_version) {
                self.values.extend(version.into_iter().filter(|one| is_set(&one.old) || is_set(&one.new)));
                continue;
            }
            for pinned in version.iter().filter(|one| is_set(&one.old) && !one.stays()).map(Copied::shown) {
                let old = pinned.old.unwrap_or_default();
                self.notes
                    .insert(format!("{} is {old} in {to}, which pins the image more exactly than {from}. That value stays.", pinned.key));
            }
        }

        let lacking = Vec::from_iter(lacking).join(", ");
        if !is_in_both {
            self.state = State::Missing;
            self.reason = Some(if self.has_source { format!("{to} lacks {lacking}") } else { format!("{from} has no version of it") });
            return Ok(());
        }
        if !lacking.is_empty() {
            self.notes.insert(format!("{to} lacks {lacking}. Muster does not create it."));
        }
        if self.values.is_empty() {
            self.state = State::Same;
        }
        try_edits(&self.values, files)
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

fn is_same_place(one: &FileEdit, other: &FileEdit) -> bool {
    one.path == other.path && edits::collide(&one.edit, &other.edit)
}

/// Whether the key is a `version` of neither a chart nor an image, such as `postgres.version`.
fn is_setting(pair: &Pair, files: &Files<'_>) -> bool {
    let source = &pair.from;
    if is_version(&source.path, &ChangedPlace(Some(&source.edit)).key()) {
        return false;
    }
    // `with_partners` says why the file is not available.
    if matches!(files.get(source.path.as_str()), Some(Err(_))) {
        return false;
    }

    let Some(map) = pair.parent() else { return false };
    !VERSIONED_BY.iter().any(|key| read(&map.below(key).from, files).is_ok_and(|name| is_set(&name)))
}

fn differing_setting(pair: &Pair, files: &Files<'_>, Direction { to, .. }: Direction<'_>) -> Option<String> {
    let setting = Copied::read(pair.clone(), files).ok()?;
    let differs = is_set(&setting.old) && !setting.stays();
    differs.then(|| format!("{} is a setting, and no version of an image or a chart. It stays in {to}.", setting.shown().key))
}

/// The key, and the digest or the tag beside it in one of the files.
fn with_partners(pair: &Pair, files: &Files<'_>) -> Result<Vec<Copied>, String> {
    let mut pairs = vec![pair.clone()];
    if let Some(map) = pair.parent() {
        let keys: BTreeSet<String> = [&map.from, &map.to].into_iter().flat_map(|place| keys_of(place, files)).collect();
        pairs.extend(keys.iter().map(|key| map.below(key)).filter(|other| edits::belong_together(&other.to.edit, &pair.to.edit)));
    }

    let mut version = Vec::new();
    for pair in pairs {
        let whole = pair.whole();
        version.push(if whole.is_image() { of_image(whole, files)? } else { Copied::read(pair, files)? });
    }
    version.retain(|one| one.new != Kept::Missing || one.old != Kept::Missing);
    Ok(version)
}

/// An image keeps its name. The step to its tag neither reaches a digest alone nor removes one. Then the edit sets the whole text.
fn of_image(pair: Pair, files: &Files<'_>) -> Result<Copied, String> {
    let tags = Copied::read(pair.below(edits::TAG), files)?;
    let has_digest = |tag: &Kept| tag.in_words().is_some_and(|tag| tag.contains('@'));
    let removes_digest = tags.is_new_version() && has_digest(&tags.old) && !has_digest(&tags.new);
    if is_set(&tags.old) && is_set(&tags.new) && !removes_digest {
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

/// A note for each name of the image or the chart that differs between the environments.
fn other_names(pair: &Pair, files: &Files<'_>, Direction { from, to }: Direction<'_>) -> Vec<String> {
    let whole = pair.whole();
    let tag = if whole.is_image() { whole.below(edits::TAG) } else { pair.clone() };
    let name = |path: &str, edit: Edit| read(&FileEdit { path: path.to_owned(), edit }, files).ok()?.in_words();

    let mut notes = Vec::new();
    for (in_source, in_destination) in edits::name_places(&tag.from.edit).into_iter().zip(edits::name_places(&tag.to.edit)) {
        let key = ChangedPlace(Some(&in_destination)).key();
        if let (Some(source), Some(destination)) = (name(&tag.from.path, in_source), name(&tag.to.path, in_destination))
            && source != destination
        {
            notes.push(format!("{key} is {source} in {from}, and {destination} in {to}. That name stays."));
        }
    }
    notes
}

/// The reason for which a round would reject these edits now.
fn try_edits(values: &[Copied], files: &Files<'_>) -> Result<(), String> {
    let mut by_path = BTreeMap::<String, Vec<Edit>>::new();
    for FileEdit { path, edit } in values.iter().map(Copied::edit) {
        by_path.entry(path).or_default().push(edit);
    }

    for (path, own) in by_path {
        let Some(Ok(file)) = files.get(path.as_str()) else { continue };
        if let Some(mistake) = edits::mistakes(&path, file.text, &[own.as_slice()]).pop().flatten() {
            return Err(mistake.to_string());
        }
        match edits::apply(&path, Some(file.text), &[own]).outcomes.pop() {
            Some(Err(refusal)) => return Err(refusal.to_string()),
            // The number `1.1` does not replace `1.10`.
            Some(Ok(result)) if !result.changed => return Err(format!("{path} reads both versions as one number; put them in quotes")),
            Some(Ok(_)) | None => {}
        }
    }
    Ok(())
}
