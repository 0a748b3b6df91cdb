//! Reads the earlier values of keys from Git, if the history has none. So a rollback also works for a value that only people have set.

use std::collections::BTreeSet;

use deploys::deployed;
use deploys::file_names::is_chart_lock;
use edits::Edit;
use model::decide::values::changed::Landed;
use model::decide::values::{Kept, found};
use model::request::ChangedPlace;
use shared::read::moves;
use shared::read::partitions::Partition;
use shared::read::values::rollbacks;
use shared::transactions::values::record_commits::RecordCommitsOutcome;
use shared::transactions::values::record_found::{FoundCommit, RecordFound};

use super::first::{has_short_name, is_same_value, rows_of_commits, transaction};
use super::{Stored, outrun};
use crate::branch::moves::{is_other_file, with_moved_contents};
use crate::forge::{At, Commit, ForgeError, ForgeResult, ProjectRef};
use crate::past::{Commits, Contents};
use crate::relay::{EffectError, Relay};

/// So many of the newest commits of a file are read.
const COMMITS_MAX: usize = 20;
/// The read ends when each key has so many earlier values.
const VALUES_MAX: usize = 3;

/// What a rollback has asked for.
#[derive(Debug, Clone, Copy)]
pub enum Wanted<'w> {
    /// Git is read only if the history has no change of the file.
    AnyKey,
    /// Each key without a change. The place adds a key that is no tag and no version.
    EachKey(Option<&'w Edit>),
}

/// `head` is the position of the branch.
///
/// # Errors
/// If the database or the forge does not answer, or the branch moves meanwhile.
pub async fn record(relay: &Relay, partition: &Partition, head: &str, path: &str, wanted: Wanted<'_>) -> Result<(), EffectError> {
    let store = &relay.store;
    let project = ProjectRef::of(&partition.settings);
    let Stored { read_rows, rows, present } = Stored::read(store, partition, &[path].into()).await?;
    let named = match wanted {
        Wanted::AnyKey if !present.iter().all(Landed::changes_nothing) => return Ok(()),
        Wanted::AnyKey => None,
        Wanted::EachKey(named) => named,
    };
    let names = present.iter().filter(|key| key.changes_nothing()).map(|key| (path, key.key.as_str())).collect();
    let history = rollbacks::history(store, &partition.key, &names).await?;
    let is_unchanged = |key: &&Landed| key.changes_nothing() && history.iter().all(|one| one.key != key.key || one.changes_nothing());
    let mut contents = Contents::new(&*relay.forge, &project);
    contents.read_texts(head, &[path.to_owned()]).await?;
    let Some(text) = contents.text(head, path) else { return Ok(()) };
    let mut keys: Vec<Edit> = named.into_iter().cloned().collect();
    keys.extend(present.iter().filter(is_unchanged).filter_map(|key| key.place.clone()).filter(|key| key.action == edits::Action::Unset));
    keys.extend(deployed::keys(path, text));
    // The name that the caller uses replaces a name that Muster has found.
    let is_renamed = |known: &Landed, key: &Edit| {
        Some(key) == named && known.operation_id.is_none() && !known.key.ends_with(&ChangedPlace(Some(key)).key())
    };
    let is_open = |key: &Edit| present.iter().all(|known| !is_same_value(known, key) || is_unchanged(&known) || is_renamed(known, key));
    keys.retain(|key| has_short_name(key) && is_open(key));
    let mut keys = with_values(partition, path, text, keys);
    // The forge may have merged a batch that is not settled yet.
    keys.retain(|key| {
        !rows.iter().any(|row| row.is_underway && row.new_value == key.value && row.key_name == ChangedPlace(Some(&key.place)).key())
    });
    if keys.is_empty() {
        return Ok(());
    }
    let is_reused = moves::away_from(store, &project.path, &project.target_branch, path).await?.is_some();
    let mut commits = changes(project.at(&*relay.forge, head), partition, path, is_reused, &mut keys).await?;
    // The list ends where the file has moved. A first value from before the move leads further back.
    if let Some((old_path, commit)) =
        present.iter().filter(is_unchanged).find_map(|key| key.first_path.as_ref().zip(key.merge_sha.as_ref()))
        && commits.is_empty()
    {
        // One of these moves is that of this file.
        let departures = moves::from_paths(store, &project.path, &project.target_branch, &[old_path.as_str()].into()).await?;
        let is_reused = departures.iter().filter(|moved| moved.is_sure()).count() > 1;
        commits = changes(project.at(&*relay.forge, commit), partition, old_path, is_reused, &mut keys).await?;
        commits.iter_mut().for_each(|commit| commit.first_path = Some(std::mem::replace(&mut commit.path, path.to_owned())));
    }
    if commits.is_empty() {
        return Ok(());
    }
    let mut replaced = BTreeSet::new();
    for known in &present {
        if keys.iter().any(|key| key.changes > 0 && is_same_value(known, &key.place)) {
            replaced.extend(rows_of_commits(store, known).await?.unwrap_or_default());
        }
    }
    match store.run(&RecordFound { read_rows, replaced, commits, ..transaction(store, partition, Some(head)).await? }).await? {
        RecordCommitsOutcome::Recorded => Ok(()),
        RecordCommitsOutcome::PositionMoved | RecordCommitsOutcome::Preempted => Err(outrun(&project)),
    }
}

/// A key on its way back through the commits.
struct Key {
    place: Edit,
    /// The oldest value so far. `Unknown`: the way has ended.
    value: Kept,
    changes: usize,
}

fn values_in(partition: &Partition, path: &str, text: &str, keys: &[&Edit]) -> Vec<Kept> {
    found(&partition.settings.places(), path, Some(text), keys, &partition.settings.secrets)
}

/// The lock of a chart can return with its whole list of dependencies, of which the history has only a digest.
fn is_kept(path: &str, value: &Kept) -> bool {
    matches!(value, Kept::Value(_)) || matches!(value, Kept::Digest(_)) && is_chart_lock(path)
}

/// The keys whose values Muster may keep. Of several names for one value, the first counts.
fn with_values(partition: &Partition, path: &str, text: &str, places: Vec<Edit>) -> Vec<Key> {
    let values = values_in(partition, path, text, &Vec::from_iter(&places));
    let mut keys = Vec::<Key>::new();
    for (place, value) in places.into_iter().zip(values) {
        if is_kept(path, &value) && !keys.iter().any(|other| edits::collide(&other.place, &place)) {
            keys.push(Key { place, value, changes: 0 });
        }
    }
    keys
}

/// The commits that have changed these keys, the oldest first. A version that is missing or cannot be read is passed over.
///
/// The list ends where the path had another file. `is_reused`: an earlier file has moved away from the path.
async fn changes(tip: At<'_>, partition: &Partition, path: &str, is_reused: bool, keys: &mut [Key]) -> ForgeResult<Vec<FoundCommit>> {
    let places = [partition.settings.places()];
    let mut changes = Vec::new();
    let mut newer: Option<(Commit, String)> = None;
    let mut has_gap = false;
    for commit in commits_on_branch(tip, path).await? {
        let mut contents = Contents::new(tip.forge, tip.project);
        contents.read_texts(&commit.id, &[path.to_owned()]).await?;
        let format = keys.first().and_then(|key| key.place.format);
        let Some(text) = contents.text(&commit.id, path).filter(|text| edits::documents_as_written(path, text, format).is_ok()) else {
            has_gap = true;
            continue;
        };

        if let Some((newer_commit, newer_text)) = &newer {
            let is_other = is_other_file(&places, path, text, newer_text);
            if has_gap && (is_other || is_reused) {
                break;
            }
            // Without a move, one commit has given the same service another image. A rollback undoes that commit.
            if is_other && may_have_moved(tip, newer_commit, path).await? {
                break;
            }
        }
        has_gap = false;

        let values = values_in(partition, path, text, &keys.iter().map(|key| &key.place).collect::<Vec<_>>());
        let mut changed = Vec::new();
        for (key, old) in keys.iter_mut().zip(values).filter(|(key, old)| key.value != Kept::Unknown && key.value != *old) {
            if is_kept(path, &old) && newer.is_some() {
                key.changes += 1;
                changed.push((key.place.clone(), old.clone(), std::mem::replace(&mut key.value, old)));
            } else {
                key.value = Kept::Unknown;
            }
        }
        let old_sha = commit.id.clone();
        if let Some((Commit { id, author, committed_at, .. }, _)) = newer.replace((commit, text.to_owned()))
            && !changed.is_empty()
        {
            let path = path.to_owned();
            changes.push(FoundCommit { path, first_path: None, sha: id, old_sha, author: Some(author), at: committed_at, keys: changed });
        }
        if keys.iter().all(|key| key.changes >= VALUES_MAX || key.value == Kept::Unknown) {
            break;
        }
    }
    changes.reverse();
    Ok(changes)
}

/// Whether the commit has moved the content of the path away, or another file to it. Git also shows moves that Muster has never read.
async fn may_have_moved(tip: At<'_>, commit: &Commit, path: &str) -> ForgeResult<bool> {
    let Some(parent) = commit.parents.first() else { return Ok(true) };
    match tip.forge.changed_files(tip.project, parent, &commit.id).await {
        Ok(files) => Ok(with_moved_contents(&files).iter().any(|file| file.path == path)),
        // A forge can refuse a large comparison for good.
        Err(ForgeError::NotFound { .. } | ForgeError::Refused { .. } | ForgeError::Unexpected { .. }) => Ok(true),
        Err(error) => Err(error),
    }
}

/// The commits that have brought the changes of a file to the branch, the newest first. A merged branch can have values that were never
/// deployed, so its merge stands for its commits.
async fn commits_on_branch(tip: At<'_>, path: &str) -> ForgeResult<Vec<Commit>> {
    let of_file = tip.forge.commits_of_file(tip.project, tip.commit, path, COMMITS_MAX).await?;
    let [_, .., oldest] = &of_file[..] else { return Ok(Vec::new()) };
    let between = tip.forge.commits_between(tip.project, &oldest.id, tip.commit).await?;
    let listed = Commits::of(between.iter().chain(&of_file));
    let line = listed.first_parents(tip.commit);

    let mut unseen: BTreeSet<&str> = of_file.iter().map(|commit| commit.id.as_str()).collect();
    let mut bringing = Vec::new();
    for (id, brought) in line.iter().zip(listed.brought_by(&line)) {
        let mut has_change = false;
        for brought_id in brought.ids {
            has_change |= unseen.remove(brought_id);
        }
        if has_change && let Some(commit) = listed.get(id) {
            bringing.push(commit.clone());
        }
    }
    // These are older than a list of commits reaches.
    bringing.extend(of_file.iter().filter(|commit| unseen.contains(commit.id.as_str())).cloned());
    Ok(bringing)
}
