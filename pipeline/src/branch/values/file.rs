//! Decides what commits add to the history of one file, and where.

use std::collections::BTreeMap;

use deploys::recording::in_base;
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::ids::BatchId;
use model::request::ChangedPlace;
use model::secrets::Patterns;
use places::Places;
use shared::read::values::current::CurrentRow;
use shared::transactions::values::record_commits::{ChangedKey, FileCommit};

use crate::branch::line::{Line, Step};
use crate::forge::Commit;
use crate::past::Contents;

pub(super) struct KnownFile<'f> {
    pub path: &'f str,
    places: &'f Places,
    patterns: &'f Patterns,
    /// The newest change of each key with a place. Without such a key: that of the whole file.
    keys: Vec<&'f Landed>,
    /// The value of each key after the steps so far.
    values: Vec<Kept>,
    /// For each key, a commit that has this value.
    shas: Vec<Option<String>>,
    rows: Vec<&'f CurrentRow>,
    rows_by_key: BTreeMap<&'f str, Vec<&'f CurrentRow>>,
    /// The batch that the last step follows.
    after: BatchId,
    /// A change undoes the newest row, or does not continue it. So that row may be newer than the head that was read.
    pub may_be_outrun: bool,
    /// The commits of the line before this number have another file at this path.
    pub since: usize,
}

impl<'f> KnownFile<'f> {
    pub fn new(path: &'f str, places: &'f Places, present: &'f [Landed], rows: &'f [CurrentRow], patterns: &'f Patterns) -> Self {
        let mut keys: Vec<&Landed> = present.iter().filter(|key| key.path == path && key.place.is_some()).collect();
        if keys.is_empty() {
            keys.extend(present.iter().find(|key| key.path == path && key.key.is_empty()));
        }
        let values = keys.iter().map(|key| key.new.clone()).collect();
        let shas = keys.iter().map(|key| key.merge_sha.clone().or(key.old_sha.clone())).collect();

        let rows: Vec<&'f CurrentRow> = rows.iter().filter(|row| row.path == path).collect();
        let mut rows_by_key = BTreeMap::<&'f str, Vec<&'f CurrentRow>>::new();
        for &row in &rows {
            rows_by_key.entry(row.key_name.as_str()).or_default().push(row);
        }
        Self { path, places, patterns, keys, values, shas, rows, rows_by_key, after: BatchId(0), may_be_outrun: false, since: 0 }
    }

    pub fn has_values(&self) -> bool {
        self.values.iter().any(|value| *value != Kept::Unknown)
    }

    pub fn has_row_of(&self, commit: &Commit, line: &Line<'_>) -> bool {
        self.rows.iter().any(|row| is_merged_by(row, commit, line) || row.commit_sha.as_ref() == Some(&commit.id))
    }

    /// One value for each key.
    fn read(&self, commit: &str, contents: &Contents<'_>) -> Vec<Kept> {
        let edits: Vec<_> = self.keys.iter().filter_map(|key| key.place.as_ref()).collect();
        if edits.is_empty() {
            vec![Kept::Unknown; self.keys.len()]
        } else {
            in_base(self.places, &contents.as_base(commit, self.path), self.path, &edits, self.patterns)
        }
    }

    /// Whether the commit has the file with a syntax error, or not as a text.
    fn is_unreadable(&self, commit: &str, contents: &Contents<'_>) -> bool {
        let Some(place) = self.keys.iter().find_map(|key| key.place.as_ref()) else { return false };
        let is_broken = |text| edits::documents_as_written(self.path, text, place.format).is_err();
        contents.has(commit, self.path) && contents.text(commit, self.path).is_none_or(is_broken)
    }

    /// The newest row of the key that counts, and those of later batches.
    fn rows_of(&self, key: &Landed) -> Vec<&'f CurrentRow> {
        self.rows_by_key.get(key.key.as_str()).into_iter().flatten().copied().filter(|row| row.position() >= key.position()).collect()
    }

    pub fn follow(&mut self, step: &Step, line: &Line<'_>, contents: &Contents<'_>) -> Option<FileCommit> {
        let commit = line.commit(step.after)?;
        let old_sha = line.id(step.before);
        if step.after < self.since || self.is_unreadable(&commit.id, contents) {
            return None;
        }
        // The history has passed over the version before, so the old values are its own.
        let was_absent = step.before < self.since || !contents.has(old_sha, self.path);
        let was_unreadable = self.is_unreadable(old_sha, contents);
        let is_later =
            |row: &CurrentRow| [&row.commit_sha, &row.start_sha, &row.merge_sha].iter().any(|id| line.is_from(step, id.as_ref()));
        let mut keys = Vec::new();
        let sides: Vec<(Kept, Kept)> = self.read(old_sha, contents).into_iter().zip(self.read(&commit.id, contents)).collect();
        for (number, (old, new)) in sides.iter().cloned().enumerate() {
            if self.is_explained(number, &sides, commit, line) {
                continue;
            }
            let key = self.keys[number];
            let rows = self.rows_of(key);
            let is_bridged = key.place.is_some() && (was_unreadable || was_absent && self.values[number] != Kept::Missing);
            let old = if is_bridged { self.values[number].clone() } else { old };
            // A batch that leaves a value as it is can merge after a commit that changes it.
            let is_known = |row: &&CurrentRow| {
                let is_idle = key.operation_id.is_some() && key.changes_nothing();
                row.counts && if is_idle { line.is_from(step, row.start_sha.as_ref()) } else { is_later(row) }
            };
            if key.place.is_some() && old == new || rows.iter().any(is_known) || is_bridged && self.may_be_same(number, &old, &new) {
                continue;
            }
            let last = std::mem::replace(&mut self.values[number], new.clone());
            let last_sha = self.shas[number].replace(commit.id.clone());
            if rows.iter().any(|row| row.new_value == new && is_merged_by(row, commit, line)) {
                continue;
            }
            self.may_be_outrun |= last != old || key.old == new;
            // The forge may have merged a batch that is not settled yet.
            let earlier = rows.iter().filter(|row| !line.is_from(step, row.start_sha.as_ref()));
            self.after = earlier.map(|row| row.batch_id).fold(self.after.max(key.batch_id), BatchId::max);
            keys.push(changed(key, if is_bridged { last_sha } else { (!was_absent).then(|| old_sha.to_owned()) }, old, new));
        }
        if keys.is_empty() {
            return None;
        }
        let is_merged_before =
            |row: &CurrentRow| (1..step.after).filter_map(|number| line.commit(number)).any(|one| is_merged_by(row, one, line));
        let earlier = self.rows.iter().filter(|row| if row.counts { !is_later(row) } else { is_merged_before(row) });
        self.after = earlier.map(|row| row.batch_id).fold(self.after, BatchId::max);
        Some(FileCommit { path: self.path.to_owned(), sha: commit.id.clone(), author: line.author(step), after: self.after, keys })
    }

    fn inner_keys(&self, outer: usize) -> impl Iterator<Item = usize> {
        let place = move |number: usize| ChangedPlace(self.keys[number].place.as_ref());
        (0..self.keys.len()).filter(move |inner| place(outer).covers(place(*inner)) && !place(*inner).covers(place(outer)))
    }

    /// The stored digest of a map does not follow the changes of the keys inside it.
    fn may_be_same(&self, number: usize, stored: &Kept, found: &Kept) -> bool {
        stored.is_same(found) || matches!((stored, found), (Kept::Digest(_), Kept::Digest(_))) && self.inner_keys(number).next().is_some()
    }

    /// Whether a list or a map needs no row, because the history has its change under another key.
    fn is_explained(&self, number: usize, sides: &[(Kept, Kept)], commit: &Commit, line: &Line<'_>) -> bool {
        matches!(sides[number], (Kept::Digest(_), Kept::Digest(_)))
            && (self.rows.iter().any(|row| is_merged_by(row, commit, line))
                || self.inner_keys(number).any(|inner| sides[inner].0 != sides[inner].1))
    }

    /// The numbers of the keys whose values at the head are not those of the history, with these values. A value that is not kept may be
    /// a forgotten name, so it is not compared.
    pub fn differences(&self, head: &str, contents: &Contents<'_>) -> Vec<(usize, Kept)> {
        if self.is_unreadable(head, contents) {
            return Vec::new();
        }
        let differs = |(number, found): &(usize, Kept)| {
            let key = self.keys[*number];
            key.new != Kept::Unknown
                && !self.may_be_same(*number, &key.new, found)
                && !self.rows_of(key).iter().any(|row| row.is_underway && row.new_value == *found)
        };
        self.read(head, contents).into_iter().enumerate().filter(differs).collect()
    }

    /// Gives each difference to the last step that has changed its key. Without such a step, it goes to the head and has no author.
    pub fn catch_up(
        &self,
        steps: &[Step],
        line: &Line<'_>,
        contents: &Contents<'_>,
        may_be_merged: impl Fn(&CurrentRow) -> bool,
    ) -> Vec<FileCommit> {
        let steps: Vec<&Step> = steps.iter().filter(|step| step.path == self.path).collect();
        let sides: Vec<_> = steps.iter().map(|step| [step.before, step.after].map(|number| self.read(line.id(number), contents))).collect();
        let mut after = self.rows.iter().filter(|row| row.counts).map(|row| row.batch_id).fold(self.after, BatchId::max);
        let mut by_step = BTreeMap::<Option<usize>, Vec<ChangedKey>>::new();
        for (number, found) in self.differences(line.head(), contents) {
            let key = self.keys[number];
            // A batch that has found this value comes after it.
            let earlier = self.rows_of(key).into_iter().filter(|row| row.old_value != found && may_be_merged(row));
            after = earlier.map(|row| row.batch_id).fold(after.max(key.batch_id), BatchId::max);
            let step = sides.iter().rposition(|[old, new]| old[number] != found && new[number] == found);
            by_step.entry(step).or_default().push(changed(key, self.shas[number].clone(), key.new.clone(), found));
        }
        let commit = |(step, keys): (Option<usize>, Vec<ChangedKey>)| {
            let step = step.map(|number| steps[number]);
            let sha = step.map_or(line.head(), |step| line.id(step.after)).to_owned();
            FileCommit { path: self.path.to_owned(), sha, author: step.and_then(|step| line.author(step)), after, keys }
        };
        by_step.into_iter().map(commit).collect()
    }
}

fn changed(key: &Landed, old_sha: Option<String>, old: Kept, new: Kept) -> ChangedKey {
    ChangedKey { earlier: (key.batch_id, key.entry.clone(), key.number), old_sha, old, new, is_hold: false }
}

/// Whether the commit brings the batch of this row to the branch.
fn is_merged_by(row: &CurrentRow, commit: &Commit, line: &Line<'_>) -> bool {
    row.commit_sha.is_none() && line.batch_of(commit) == Some(row.batch_id)
}
