//! Returns a key to the value that it had inherited. The rollback writes that value into the key's own file, where its hold protects it.
//!
//! The history has no exact order between two files. So this proposes the values, and the round compares them with Git.

mod gaps;

use std::collections::{BTreeMap, BTreeSet};

use edits::images::{ImageRef, KeyKind};
use edits::{Action, Edit};
use model::decide::values::Kept;
use model::decide::values::changed::{ChangedValue, Landed};
use model::decide::values::gap::When;
use model::request::ChangedPlace;
use model::request::{FileEdit, WrittenIn};
use serde_json::Value;

use super::Step;
use super::stack::Point;
use crate::app_version::{self, is_empty};
use crate::leaves::text_of;
use crate::outline::kustomize_image;
use crate::table::{Cell, Key, Layers, Table};
use crate::versions::whole_value;

/// What the environments get that read the files of a rollback.
pub struct Inheritance {
    pub table: Table,
    /// The changes of [`Self::layered_keys`]. For each key, the newest is first.
    pub history: Vec<Landed>,
    /// The newest commits of the branch. A later one has a lower number.
    pub commits: BTreeMap<String, usize>,
}

/// One edit of a rollback.
pub struct Returned {
    pub edit: FileEdit,
    pub written_in: WrittenIn,
    pub shown: ChangedValue,
}

impl Returned {
    /// The key gets the text that its own file had, or is removed.
    pub fn as_written(step: &Step<'_>) -> Option<Self> {
        step.edit().map(|(edit, written_in)| Self { edit, written_in, shown: step.shown() })
    }
}

/// A value of an earlier file, as the own key would have it.
struct Inherited<'i> {
    from: &'i str,
    value: Value,
}

/// The keys that one place overrides, the earliest first.
struct Below<'b> {
    place: Edit,
    keys: Vec<&'b Key>,
    /// The key that an empty tag among them stands for.
    app_version: Option<&'b Key>,
}

impl Inheritance {
    /// The keys of earlier files that the keys of these files override, and those keys themselves.
    pub fn layered_keys(&self, paths: &BTreeSet<&str>) -> BTreeSet<(&str, &str)> {
        let keys = &self.table.known.keys;
        let mut layered = BTreeSet::new();
        for cell in self.table.lines.iter().flat_map(|line| &line.cells) {
            let position = |key: &usize| cell.chain.position(&keys[*key].path);
            let last = cell.value.keys.iter().filter(|key| paths.contains(keys[**key].path.as_str())).filter_map(position).max();
            let all = cell.value.keys.iter().chain(cell.partner.iter().flat_map(|partner| &partner.keys));
            let app_version = last.and(cell.app_version);
            if app_version.is_some() || all.clone().any(|key| position(key) < last) {
                layered.extend(app_version.map(|key| (keys[key].path.as_str(), keys[key].name.as_str())));
                layered.extend(all.filter(|key| position(key) <= last).map(|key| (keys[*key].path.as_str(), keys[*key].name.as_str())));
            }
        }
        layered
    }

    /// Gives a change that has added a key, or filled an empty tag, the inherited value as its old one, if a rollback has
    /// written that value, or `to` names it. So the next rollback goes further back, as it does for an own value.
    pub fn name_inherited(&self, changes: &mut [Landed], to: Option<&str>) {
        for at in 0..changes.len() {
            let change = &changes[at];
            if is_empty(&change.new) && change.changes_nothing() {
                continue;
            }
            let Some((cell, below)) = self.below_at(change, &change.old, Point::Before(change)) else { continue };
            let ran = self.inherited_at(&below, Point::Before(change)).map_or(Value::Null, |inherited| inherited.value);
            let ran = Kept::Value(ran);

            let is_returned = self
                .changes_of(&change.path, &change.key)
                .any(|later| later.is_hold && later.position() > change.position() && later.new == ran);
            if is_returned || to.is_some_and(|to| ran.is_named(to)) {
                name_old_value(&mut changes[at..], &ran);
            } else if change.old == Kept::Missing && self.is_added_partner(change, cell, &below) {
                changes[at].old = changes[at].new.clone();
            }
        }
    }

    /// Whether a rollback of a tag has added the inherited digest, or the other way round.
    fn is_added_partner(&self, change: &Landed, cell: &Cell, below: &Below<'_>) -> bool {
        let keys = &self.table.known.keys;
        let mut partners =
            cell.partner.iter().flat_map(|partner| &partner.keys).flat_map(|key| self.changes_of(&keys[*key].path, &keys[*key].name));
        let mut earlier = below.keys.iter().flat_map(|key| self.changes_of(&key.path, &key.name));
        change.is_hold
            && partners.any(|other| other.operation_id == change.operation_id && other.old != Kept::Missing)
            && (change.new == Kept::Value(Value::Null) || earlier.any(|other| other.old == change.new || other.new == change.new))
    }

    /// The edits of these steps, and those that keep the digest beside a returning tag.
    pub fn edits(&self, steps: &[Step<'_>]) -> Vec<Returned> {
        let mut all = Vec::new();
        for step in steps {
            let has_moving_partner = steps.iter().any(|other| !other.stays() && are_partners(other.present, step.present));
            let written = self.value_at(&step.present.path, &step.present.key, step.seen);
            let own = if *step.to != Kept::Missing && (written == Kept::Missing || is_empty(&written)) { &written } else { step.to };
            let may_override = !is_replaced_by_digest(step, steps) && (!step.stays() || has_moving_partner);
            let below = if may_override { self.below_at(step.present, own, step.seen) } else { None };

            let as_override = below.and_then(|(_, below)| self.as_override(step, &below, &step.present.new));
            all.extend(as_override.or_else(|| Returned::as_written(step)));
        }

        for step in steps.iter().filter(|step| !step.stays()) {
            if let Some(partner) = self.inherited_partner(step)
                && !all.iter().any(|other| other.edit.collides(&partner.edit))
            {
                all.push(partner);
            }
        }
        all
    }

    /// The environments that get a new value by these steps, if one of their files is shared.
    pub fn reached(&self, steps: &[Step<'_>]) -> BTreeSet<&str> {
        let cells = self.table.cells_by_key();
        let mut reached = BTreeSet::new();
        let mut is_shared = false;
        for step in steps.iter().filter(|step| !step.stays()) {
            let Some(key) = self.table.number_of(&step.present.path, &step.present.key) else { continue };
            for (_, cell) in cells.get(&key).into_iter().flatten().filter(|(_, cell)| self.decides(&cell.value, &step.present.path)) {
                reached.insert(cell.chain.environment.as_str());
                is_shared |= !cell.chain.is_own(&step.present.path, &cell.chain.environment);
            }
        }
        if is_shared { reached } else { BTreeSet::new() }
    }

    fn decides(&self, layers: &Layers, path: &str) -> bool {
        layers.deciding().iter().any(|key| self.table.known.keys[*key].path == path)
    }

    fn inherited_partner(&self, step: &Step<'_>) -> Option<Returned> {
        let path = &step.present.path;
        let (cell, _) = self.below(step.present)?;
        let partner = cell.partner.as_ref()?;
        let keys = &self.table.known.keys;

        let own = partner.keys.iter().map(|key| &keys[*key]).find(|key| key.path == *path);
        if own.is_some_and(|own| self.value_at(path, &own.name, step.seen) != Kept::Missing) {
            return None;
        }

        let mut place = step.present.place.clone()?;
        place.at = whole_value(&place.at).to_vec();
        place.at.pop();
        place.at.push(whole_value(&keys[partner.winner].place.as_ref()?.at).last()?.clone());
        let below = Below { place, keys: self.earlier_keys(cell, partner, path), app_version: None };

        let has_value = |inherited: Option<Inherited<'_>>| inherited.is_some_and(|one| !one.value.is_null() && one.value != "");
        let matters = has_value(self.inherited_at(&below, step.seen)) || has_value(self.inherited(&below, |key| key.value.clone()));
        if matters { self.as_override(step, &below, own.map_or(&Kept::Missing, |own| &own.value)) } else { None }
    }

    /// `None`: no earlier file has had a value, or Muster has not kept it.
    fn as_override(&self, step: &Step<'_>, below: &Below<'_>, present: &Kept) -> Option<Returned> {
        let now = self.inherited(below, |key| key.value.clone());
        let Inherited { from, value } = match self.inherited_at(below, step.seen) {
            Some(ran) => ran,
            None if kustomize_image(&below.place).is_some() => return None,
            None if below.keys.iter().any(|key| self.value_at(&key.path, &key.name, step.seen) != Kept::Missing) => return None,
            // Only a `null` takes away the value that has come since.
            None => Inherited { from: now.as_ref()?.from, value: Value::Null },
        };
        let was = match present {
            Kept::Value(value) => Some(value.clone()).filter(|value| !value.is_null()),
            Kept::Missing => None,
            Kept::Unknown | Kept::Digest(_) => return None,
        };

        let runs = now.filter(|_| *present == Kept::Missing).map_or_else(|| present.clone(), |now| Kept::Value(now.value));
        let (old, new) = Kept::pair_in_words(&runs, &Kept::Value(value.clone()));
        let shown = ChangedValue { key: ChangedPlace(Some(&below.place)).key(), old, new, ..step.shown() };

        let edit = Edit { action: Action::Set(value), was: Some(was), ..below.place.clone() };
        let edit = FileEdit { path: step.present.path.clone(), edit };
        Some(Returned { written_in: WrittenIn::inherited(&edit, step.seen.commit()?, from), edit, shown })
    }

    /// The files before that of a key are the same for all its environments, or else the round refuses the rollback.
    fn below(&self, change: &Landed) -> Option<(&Cell, Below<'_>)> {
        let place = change.place.clone().filter(|place| place.action == Action::Unset)?;
        let key = self.table.number_of(&change.path, &change.key)?;
        let cell = self.table.lines.iter().flat_map(|line| &line.cells).find(|cell| cell.value.keys.contains(&key))?;
        Some((cell, Below { place, keys: self.earlier_keys(cell, &cell.value, &change.path), app_version: None }))
    }

    /// As [`Self::below`], at a point at which the key had the value `own`. `None`: that value was not inherited.
    fn below_at(&self, change: &Landed, own: &Kept, point: Point<'_>) -> Option<(&Cell, Below<'_>)> {
        if *own != Kept::Missing && !is_empty(own) {
            return None;
        }
        let (cell, below) = self.below(change)?;
        let keys = &self.table.known.keys;

        let digests = cell.partner.iter().flat_map(|partner| &partner.keys).map(|key| &keys[*key]);
        let digest = digests.map(|key| self.value_at(&key.path, &key.name, point)).rfind(|value| *value != Kept::Missing);
        let had_digest = digest.is_some_and(|digest| matches!(digest, Kept::Value(_)) && !is_empty(&digest));
        let is_tag = KeyKind::of_place(&below.place.at) == KeyKind::Tag;
        let app_version = if is_tag && !had_digest { cell.app_version.map(|key| &keys[key]) } else { None };

        let keys = if is_empty(own) { vec![app_version?] } else { below.keys };
        Some((cell, Below { place: below.place, keys, app_version }))
    }

    fn earlier_keys(&self, cell: &Cell, layers: &Layers, path: &str) -> Vec<&Key> {
        let in_files = layers.keys.iter().filter(|key| Some(**key) != cell.app_version);
        let keys: Vec<&Key> = in_files.map(|key| &self.table.known.keys[*key]).collect();
        let own = keys.iter().position(|key| key.path == path);
        let end = own.or_else(|| keys.iter().position(|key| cell.chain.after(path).contains(&key.path)));
        keys[..end.unwrap_or(keys.len())].to_vec()
    }

    fn inherited_at<'b>(&self, below: &Below<'b>, point: Point<'_>) -> Option<Inherited<'b>> {
        self.inherited(below, |key| self.value_at(&key.path, &key.name, point))
    }

    fn inherited<'b>(&self, below: &Below<'b>, value_of: impl Fn(&Key) -> Kept) -> Option<Inherited<'b>> {
        let (key, value) = below.keys.iter().rev().map(|key| (*key, value_of(key))).find(|(_, value)| *value != Kept::Missing)?;
        if let Some(chart) = below.app_version
            && (is_empty(&value) || app_version::is_at(&key.path, &key.name))
        {
            let Kept::Value(value) = app_version::as_tag(value_of(chart)) else { return None };
            return Some(Inherited { from: &chart.path, value });
        }
        let Kept::Value(value) = value else { return None };

        // One of the keys may have a whole image, and the other only its tag.
        let place = key.place.as_ref()?;
        let value = match [place, &below.place].map(|place| KeyKind::of_place(&place.at) == KeyKind::Image) {
            [true, false] => ImageRef::of(value.as_str()?).version.strip_prefix(':')?.into(),
            [false, true] => {
                // The stored outline lacks an entry that a request has added.
                let outline = self.table.known.outlines.get(&key.path)?;
                let image = outline.any_at(place).map_or_else(|| kustomize_image(place), |version| version.image.as_deref())?;
                format!("{image}:{}", text_of(&value)).into()
            }
            _ => value,
        };
        Some(Inherited { from: &key.path, value })
    }

    fn changes_of<'c>(&'c self, path: &'c str, key: &'c str) -> impl Iterator<Item = &'c Landed> {
        self.history.iter().filter(move |change| change.path == path && change.key == key)
    }

    /// The value of a key at a point in the history of any file.
    fn value_at(&self, path: &str, key: &str, point: Point<'_>) -> Kept {
        let change = point.change();
        self.value_when(path, key, &When { commit: point.commit().cloned(), merge_sha: change.merge_sha.clone(), at: change.merged_at })
    }

    fn value_when(&self, path: &str, key: &str, when: &When) -> Kept {
        let commit = when.commit.as_ref();
        let number = |commit: Option<&String>| self.commits.get(commit?).copied();

        let mut value = Kept::Unknown;
        for change in self.changes_of(path, key) {
            if change.merge_sha.as_ref() == commit {
                return change.new.clone();
            }
            if change.old_sha.as_ref() == commit {
                return change.old.clone();
            }

            let is_stored_later = number(change.merge_sha.as_ref()).zip(number(commit)).map(|(own, other)| own < other);
            let is_same_change = change.merge_sha == when.merge_sha;
            let is_later = is_same_change || is_stored_later.unwrap_or(change.merged_at > when.at);
            if !is_later {
                return change.new.clone();
            }
            value = if is_stored_later.is_some() && self.has_added_key(change) { Kept::Missing } else { change.old.clone() };
        }
        value
    }

    /// Whether the commit of a first value has added its key. Muster also records first values of old keys, as `adopt` does.
    fn has_added_key(&self, change: &Landed) -> bool {
        // Only a first value of a new key has an author.
        let is_of_new_key = change.by().is_some();
        // Muster would have found a digest together with its tag.
        let is_older_partner =
            |other: &Landed| are_partners(other, change) && other.merged_at < change.merged_at && other.merge_sha != change.merge_sha;
        change.is_first_value() && (is_of_new_key || self.history.iter().any(is_older_partner))
    }
}

/// Gives the first change this old value. The earlier rows of its empty tag get it too, or they would look like a commit by hand.
fn name_old_value(changes: &mut [Landed], value: &Kept) {
    let Some((change, earlier)) = changes.split_first_mut() else { return };
    change.old = value.clone();

    for row in earlier.iter_mut().filter(|row| row.path == change.path && row.key == change.key) {
        if !is_empty(&row.new) {
            return;
        }
        let changes_nothing = row.changes_nothing();
        row.new = value.clone();
        if !changes_nothing {
            return;
        }
        row.old = value.clone();
    }
}

/// An entry of Kustomize's `images` with only a digest drops the inherited tag. So that tag has not run.
fn is_replaced_by_digest(step: &Step<'_>, steps: &[Step<'_>]) -> bool {
    let is_tag = |place: &Edit| kustomize_image(place).is_some() && KeyKind::of_place(&place.at) == KeyKind::Tag;
    step.present.place.as_ref().is_some_and(is_tag)
        && steps.iter().any(|other| are_partners(other.present, step.present) && matches!(other.to, Kept::Value(_)))
}

fn are_partners(one: &Landed, other: &Landed) -> bool {
    one.path == other.path && one.place.iter().zip(&other.place).any(|(a, b)| edits::belong_together(a, b))
}
