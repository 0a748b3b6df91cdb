//! Finds the targets and accesses that some changed files can have, or had before.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::operate::forgotten::Forgotten;
use model::ids::{SubjectId, TargetKey};
use model::paths::is_excluded;
use places::{Entry, Places};
use shared::StoreError;
use shared::read::access::recorded::{self, Key, Recorded};
use shared::read::moves::{self, FileMove};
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
    /// The sure moves that have brought a file to one of these paths.
    pub arrivals: Vec<FileMove>,
}

fn key_of(entry: &Entry) -> Option<Key> {
    SubjectId::parse(entry.access.subject.as_str()).ok().zip(TargetKey::parse(entry.access.target.as_str()).ok())
}

impl Touched {
    pub fn add(&mut self, (target, person): Selected, by: Committed) {
        self.commits.insert((target.folded(), person.as_ref().map(SubjectId::folded)), by);
        self.selected.insert((target, person));
    }

    /// The commit that has edited one entry of a selected target.
    pub fn note_commit(&mut self, target: &TargetKey, person: &SubjectId, by: Committed) {
        self.commits.insert((target.folded(), Some(person.folded())), by);
    }

    /// `false`: the targets are compared because they are due.
    pub fn has_new_commits(&self) -> bool {
        !self.known.is_empty()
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

    /// `all`: the partitions of the branch. A file may go to any of them.
    pub async fn by_files(
        relay: &Relay,
        moved: &Moved<'_>,
        partition: &Partition,
        all: &[Partition],
        files: &[ChangedFile],
    ) -> Result<Self, EffectError> {
        let places = partition.settings.places();
        let is_own = |path: &str| places.is_source(path, None) && !is_excluded(path, &partition.settings.allowed_prefixes);
        let mut files: Vec<&ChangedFile> = files.iter().filter(|file| is_own(&file.path)).collect();
        let outside = moved_out(relay, moved, all, &files).await?;
        files.retain(|file| !outside.contains(&file.path));

        let blobs: Vec<_> = files.iter().filter_map(|file| Some((file.path.clone(), file.blob_id.clone()?))).collect();
        let at = moved.project.at(&*relay.forge, moved.head);
        let texts = if places.needs_texts() { texts(at, &blobs).await? } else { vec![Ok(String::new()); blobs.len()] };
        let known = blobs.into_iter().zip(texts).map(|((path, blob_id), text)| (path, Some((blob_id, text)))).collect();
        let present = files.iter().filter(|file| file.blob_id.is_some()).map(|file| file.path.as_str()).collect();
        let mut arrivals = moves::to_paths(&relay.store, &moved.project.path, &moved.project.target_branch, &present).await?;
        arrivals.retain(FileMove::is_sure);

        let mut touched = Self { known, arrivals, ..Self::default() };
        let mut shared_starts = BTreeMap::new();
        for ChangedFile { path, commit, author, earlier_blob_id, .. } in files {
            if author.is_some() {
                touched.earlier_ids.insert(path.clone(), earlier_blob_id.clone());
            }
            let by = Committed { commit: commit.clone(), author: None };
            let text = touched.known.entry(path.clone()).or_default().as_ref().and_then(|(_, text)| text.clone().ok()).unwrap_or_default();
            for selected in selected_by(&places, path, &text) {
                touched.add(selected, by.clone());
            }
            if places.target_of_path(path).is_none() {
                let start = places.fixed_starts().into_iter().filter(|start| path.starts_with(start)).max_by_key(String::len);
                shared_starts.insert(start.unwrap_or_default(), by);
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

/// The deleted files that have moved out of all places. They may still give their accesses: `drift` lists those, and `adopt` asks
/// before they end.
async fn moved_out(relay: &Relay, moved: &Moved<'_>, all: &[Partition], files: &[&ChangedFile]) -> Result<BTreeSet<String>, StoreError> {
    let deleted: BTreeMap<&str, &str> =
        files.iter().filter(|file| file.blob_id.is_none()).map(|file| (file.path.as_str(), file.commit.as_str())).collect();
    let paths = deleted.keys().copied().collect();

    let mut outside = BTreeSet::new();
    for departure in moves::from_paths(&relay.store, &moved.project.path, &moved.project.target_branch, &paths).await? {
        let is_this_deletion = deleted.get(departure.from.as_str()) == Some(&departure.commit_sha.as_str())
            || moved.commits.iter().any(|commit| commit.id == departure.commit_sha);
        let is_in_places = all.iter().any(|partition| partition.settings.places().is_source(&departure.to, None));
        if departure.is_sure() && is_this_deletion && !is_in_places {
            outside.insert(departure.from);
        }
    }
    Ok(outside)
}
