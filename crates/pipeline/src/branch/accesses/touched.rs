//! Finds the targets and accesses that some changed files can have, or had before.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::forgotten::Forgotten;
use model::ids::{SubjectId, TargetKey};
use model::paths::is_excluded;
use places::{Entry, Places};
use shared::read::access::recorded::{self, Key, Recorded};
use shared::read::partitions::Partition;
use shared::transactions::access::by_hand::Committed;

use crate::branch::{ChangedFile, Moved};
use crate::contents::texts;
use crate::relay::{EffectError, Relay};
use crate::survey::{Known, Selected};

#[derive(Debug, Default)]
pub(super) struct Touched {
    pub selected: BTreeSet<Selected>,
    /// By the folded names of the selected.
    commits: BTreeMap<(String, Option<String>), Committed>,
    /// The changed files at the head of the read.
    pub known: Known,
    /// Their ids before their last commit. `None`: that commit has added the file.
    pub earlier_ids: BTreeMap<String, Option<String>>,
    /// Each access of a moved file, with the one that its entry gave at an earlier path.
    pub moves: Vec<(Key, Key)>,
}

fn key_of(entry: &Entry) -> Option<Key> {
    SubjectId::parse(entry.access.subject.as_str()).ok().zip(TargetKey::parse(entry.access.target.as_str()).ok())
}

impl Touched {
    pub fn add(&mut self, (target, person): Selected, by: Committed) {
        self.commits.insert((target.folded(), person.as_ref().map(SubjectId::folded)), by);
        self.selected.insert((target, person));
    }

    pub fn commit_of(&self, target: &TargetKey, person: Option<&SubjectId>) -> Option<Committed> {
        [person.map(SubjectId::folded), None].into_iter().find_map(|person| self.commits.get(&(target.folded(), person))).cloned()
    }

    /// Whether a changed file of this target alone still names the person. Its list may then only have another name.
    pub fn still_names(&self, places: &Places, access: &Recorded) -> bool {
        let name = Forgotten::new(&access.row.subject_id, "", &[], &[]);
        access.granted.paths().into_iter().any(|path| {
            let Some(Some((_, Ok(text)))) = self.known.get(path) else { return false };
            places.target_of_path(path).is_some() && name.is_in(&serde_json::json!(places::without_comments(path, text)).to_string())
        })
    }

    /// `all`: the partitions of the branch. A file may come from any of them.
    pub async fn by_files(
        relay: &Relay,
        moved: &Moved<'_>,
        partition: &Partition,
        all: &[Partition],
        files: &[ChangedFile],
    ) -> Result<Self, EffectError> {
        let places = partition.settings.layout().places().into_owned();
        let is_own = |path: &str| places.is_source(path, None) && !is_excluded(path, &partition.settings.allowed_prefixes);
        let blobs: Vec<_> =
            files.iter().filter(|file| is_own(&file.path)).filter_map(|file| Some((file.path.clone(), file.blob_id.clone()?))).collect();
        let at = moved.project.at(&*relay.forge, moved.head);
        let texts = if places.needs_texts() { texts(at, &blobs).await? } else { vec![Ok(String::new()); blobs.len()] };
        let known = blobs.into_iter().zip(texts).map(|((path, blob_id), text)| (path, Some((blob_id, text)))).collect();
        let mut touched = Self { known, ..Self::default() };
        let mut shared_starts = BTreeMap::new();
        for file in files {
            // A file that has left all places may still give its accesses. `drift` lists them, and `adopt` asks before they end.
            if !file.moved_from.is_empty() && !all.iter().any(|one| one.settings.layout().places().is_source(&file.path, None)) {
                continue;
            }
            if is_own(&file.path) && file.author.is_some() {
                touched.earlier_ids.insert(file.path.clone(), file.earlier_blob_id.clone());
            }
            let by = Committed { commit: file.commit.clone(), author: file.author.clone() };
            let text = touched.known.get(&file.path).and_then(|known| known.as_ref()?.1.clone().ok()).unwrap_or_default();
            for path in file.moved_from.iter().chain([&file.path]).filter(|path| is_own(path)) {
                touched.known.entry(path.clone()).or_default();
                selected_by(&places, path, &text).into_iter().for_each(|selected| touched.add(selected, by.clone()));
                if places.target_of_path(path).is_none() {
                    let start = places.fixed_starts().into_iter().filter(|start| path.starts_with(start)).max_by_key(String::len);
                    shared_starts.insert(start.unwrap_or_default(), by.clone());
                }
            }
            for old_path in file.moved_from.iter().filter(|_| is_own(&file.path)) {
                let before: Vec<Entry> = all.iter().flat_map(|one| one.settings.layout().places().read(old_path, &text).entries).collect();
                touched.moves.extend(pairs(&places.read(&file.path, &text).entries, &before));
            }
        }
        // Only the database knows the targets that such a file has lost.
        for (start, by) in shared_starts {
            for target in recorded::targets_with_path(&relay.store, &partition.key, &start).await? {
                if touched.commit_of(&target, None).is_none() {
                    touched.add((target, None), by.clone());
                }
            }
        }
        Ok(touched)
    }
}

fn selected_by(places: &Places, path: &str, text: &str) -> Vec<Selected> {
    if !places.needs_texts() {
        return places.read(path, text).entries.iter().filter_map(key_of).map(|(person, target)| (target, Some(person))).collect();
    }
    let names = places.target_of_path(path).map_or_else(|| places.read(path, text).targets, |name| BTreeSet::from([name]));
    names.into_iter().filter_map(|name| Some((TargetKey::parse(name).ok()?, None))).collect()
}

/// Both lists are read from one text. An entry is the same one if it has the same person and the same position.
fn pairs(now: &[Entry], before: &[Entry]) -> Vec<(Key, Key)> {
    let mut by_person: BTreeMap<&str, Vec<&Entry>> = BTreeMap::new();
    for entry in before {
        by_person.entry(&entry.access.subject).or_default().push(entry);
    }
    let position = |entry: &Entry| entry.removal().map(|edit| (edit.document, edit.at));
    let pair = |new: &Entry| {
        let mut same = by_person.get(new.access.subject.as_str())?.clone();
        same.retain(|old| position(old) == position(new));
        let old = same.first()?;
        let is_clear = same.iter().all(|other| other.access == old.access);
        if is_clear && edits::folded(&old.access.target) != edits::folded(&new.access.target) { key_of(new).zip(key_of(old)) } else { None }
    };
    now.iter().filter_map(pair).collect()
}
