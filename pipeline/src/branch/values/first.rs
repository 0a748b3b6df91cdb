//! Records the image tags and chart versions that have no history yet.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Instant;

use deploys::deployed;
use deploys::recording::KEY_BYTES_MAX;
use edits::{Edit, PlaceIndex};
use model::decide::values::changed::Landed;
use model::decide::values::changed::ValueChange;
use model::decide::values::{Kept, found};
use model::moment::Moment;
use model::paths::{included, is_allowed};
use model::request::ChangedPlace;
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::read::sweep::branches::RecentBatch;
use shared::read::values::current::{self, CurrentRow, RowId};
use shared::read::values::{HISTORY_MAX, Present, layouts, rollbacks};
use shared::store::Store;
use shared::transactions::values::record_commits::RecordCommitsOutcome;
use shared::transactions::values::record_found::{FoundCommit, RecordFound};

use super::{ATTEMPTS, Pass, Recorder, Stored, known_files, layout, outrun, underway};
use crate::branch::next::PART_FILES;
use crate::branch::stored::target_of;
use crate::branch::{Moved, partitions_of, position};
use crate::forge::{At, Depth, Kind, ProjectRef};
use crate::past::Contents;
use crate::relay::{EffectError, Relay};

/// Reads the deploy files of a partition, part by part. It also corrects the values that the history has.
#[derive(Debug, Default)]
pub struct Inventory {
    pub is_dry_run: bool,
    /// The last file that is done.
    pub after: String,
    pub is_finished: bool,
    /// The keys that have got a first value.
    pub values: usize,
}

impl Inventory {
    /// The forge was asked for `head` after `begun_at`.
    pub(in crate::branch) async fn go_on(
        &mut self,
        relay: &Relay,
        partition: &Partition,
        head: String,
        begun_at: Moment,
        stop_at: Instant,
    ) -> Result<(), EffectError> {
        let project = &ProjectRef::of(&partition.settings);
        let moved = Moved::new(project, Some(&head), &head);
        if !self.is_dry_run && self.after.is_empty() {
            Box::pin(layout::refresh(&relay.store, project.at(&*relay.forge, &head))).await?;
        }
        let mut files = deploy_files(relay, project.at(&*relay.forge, &head), partition).await?;
        files.retain(|(path, _)| *path > self.after);
        for (number, part) in files.chunks(PART_FILES).enumerate() {
            if number > 0 && Instant::now() >= stop_at {
                return Ok(());
            }
            let mut contents = Contents::new(&*relay.forge, project);
            part.iter().filter(|(_, id)| id.is_some()).for_each(|(path, id)| contents.know(&head, path, id.as_ref()));
            let mut recorder =
                Recorder { relay, moved: &moved, read_head: &head, begun_at, merged: BTreeSet::new(), contents, has_position_moved: false };
            let paths = part.iter().map(|(path, _)| path.as_str()).collect();
            if self.is_dry_run {
                self.values += recorder.first_values(partition, &paths).await?.map_or(0, |found| count(&found));
            } else {
                recorder.record(Pass::Head, partition, &paths).await?;
                self.values += recorder.record_first_values(partition, &paths).await?;
                // The guards have refused this part.
                if position(&relay.store, project).await?.head_sha.as_ref() != Some(&head) {
                    return Ok(());
                }
                Box::pin(recorder.record_outlines(partition, &paths)).await?;
            }
            self.after = paths.last().copied().unwrap_or_default().to_owned();
        }
        self.is_finished = true;
        Ok(())
    }
}

/// The files with a history or an outline, and those that may get one, by path. A file has its id if a list of a folder has given that.
pub(in crate::branch) async fn deploy_files(
    relay: &Relay,
    head: At<'_>,
    partition: &Partition,
) -> Result<Vec<(String, Option<String>)>, EffectError> {
    let prefixes = &partition.settings.allowed_prefixes;
    let mut known = known_files(&relay.store, head.project).await?;
    known.extend(layouts::outlines(&relay.store, &head.project.path, &head.project.target_branch).await?.into_keys());
    let services = layout::stored(&relay.store, head.project).await?.and_then(|stored| stored.layout);
    let mut files: BTreeMap<String, Option<String>> = known.iter().map(|path| (path.clone(), None)).collect();
    let own: Vec<&str> = included(prefixes).collect();
    for prefix in own {
        if prefix.is_empty() || prefix.ends_with('/') {
            let entries = head.forge.list_folder(head.project, head.commit, prefix.trim_end_matches('/'), Depth::All).await?;
            for entry in entries {
                if entry.kind == Kind::File {
                    files.insert(entry.path, Some(entry.blob_id));
                } else if entry.kind == Kind::Link && services.as_ref().is_some_and(|services| services.declared(&entry.path).is_some()) {
                    files.insert(entry.path, None);
                }
            }
        } else {
            files.insert(prefix.to_owned(), None);
        }
    }
    let places = partition.settings.places();
    files.retain(|path, _| {
        is_allowed(path, prefixes) && (known.contains(path) || deployed::may_have_keys(&places, services.as_ref(), path))
    });
    Ok(files.into_iter().collect())
}

fn count(found: &RecordFound) -> usize {
    found.commits.iter().map(|commit| commit.keys.len()).sum()
}

impl Recorder<'_> {
    /// Returns their number.
    pub(super) async fn record_first_values(&mut self, partition: &Partition, paths: &BTreeSet<&str>) -> Result<usize, EffectError> {
        for _ in 0..ATTEMPTS {
            let Some(found) = self.first_values(partition, paths).await? else { return Ok(0) };
            match self.relay.store.run(&found).await? {
                RecordCommitsOutcome::Recorded => return Ok(count(&found)),
                RecordCommitsOutcome::PositionMoved => {
                    self.has_position_moved = true;
                    return Ok(0);
                }
                RecordCommitsOutcome::Preempted => {}
            }
        }
        Err(outrun(self.moved.project))
    }

    pub(super) async fn first_values(&mut self, partition: &Partition, paths: &BTreeSet<&str>) -> Result<Option<RecordFound>, EffectError> {
        let store = &self.relay.store;
        let head = self.moved.head;
        let places = partition.settings.places();
        let services = layout::stored(store, self.moved.project).await?.and_then(|stored| stored.layout);
        let is_wanted = |path: &&&str| {
            is_allowed(path, &partition.settings.allowed_prefixes) && deployed::may_have_keys(&places, services.as_ref(), path)
        };
        let wanted: Vec<String> = paths.iter().filter(is_wanted).map(ToString::to_string).collect();
        if wanted.is_empty() {
            return Ok(None);
        }
        self.contents.read_texts(head, &wanted).await?;
        let Stored { read_rows, rows, present } = Stored::read(store, partition, paths).await?;
        let mut commits = Vec::new();
        for path in wanted {
            let Some(text) = self.contents.text(head, &path) else { continue };
            let mut keys = deployed::keys_by_layout(&path, text, services.as_ref());

            // Most keys are known by their name, and a file can have thousands.
            let known: Vec<&Landed> = present.iter().filter(|known| known.path == path).collect();
            let names: BTreeSet<&str> = known.iter().map(|known| known.key.as_str()).collect();
            keys.retain(|key| has_short_name(key) && !names.contains(ChangedPlace(Some(key)).key().as_str()));
            keys.retain(|key| !known.iter().any(|known| overlaps(known, key)));
            if keys.is_empty() {
                continue;
            }

            let values = found(&places, &path, Some(text), &Vec::from_iter(&keys), &partition.settings.secrets);
            let open: Vec<&CurrentRow> = rows.iter().filter(|row| row.path == path && row.is_underway).collect();
            let may_be_merged = |row: &CurrentRow| !self.moved.is_complete || self.merged.contains(&row.batch_id);
            let is_hidden = |key: &Edit, value: &Kept| open.iter().any(|row| underway::hides(row, key, value, may_be_merged(row)));
            let shown = keys.into_iter().zip(values).filter(|(key, value)| matches!(value, Kept::Value(_)) && !is_hidden(key, value));
            let keys = shown.map(|(key, value)| (key, value.clone(), value)).collect();
            commits.push(FoundCommit { path, sha: head.to_owned(), old_sha: head.to_owned(), keys, ..FoundCommit::default() });
        }
        commits.retain(|commit| !commit.keys.is_empty());
        if commits.is_empty() {
            return Ok(None);
        }
        Ok(Some(RecordFound { read_rows, commits, ..transaction(store, partition, Some(self.read_head)).await? }))
    }
}

pub(super) fn has_short_name(key: &Edit) -> bool {
    ChangedPlace(Some(key)).key().len() <= KEY_BYTES_MAX
}

/// Whether the history has this key, perhaps under another name: `image` for `image.|tag`.
pub(super) fn is_same_value(known: &Landed, key: &Edit) -> bool {
    known.key == ChangedPlace(Some(key)).key() || overlaps(known, key)
}

fn overlaps(known: &Landed, key: &Edit) -> bool {
    matches!(known.new, Kept::Value(_)) && ChangedPlace(known.place.as_ref()).touches(ChangedPlace(Some(key)))
}

/// The rows of a key that no request has changed. `None`: one has.
pub(super) async fn rows_of_commits(store: &Store, known: &Landed) -> Result<Option<BTreeSet<RowId>>, StoreError> {
    let history = rollbacks::history(store, &known.partition_key, &[(known.path.as_str(), known.key.as_str())].into()).await?;
    let is_of_commits = history.len() < HISTORY_MAX as usize && history.iter().all(|change| change.operation_id.is_none());
    Ok(is_of_commits.then(|| history.into_iter().map(|change| (change.batch_id, change.entry, change.number)).collect()))
}

/// The keys under which requests have replaced single values, by their files.
#[derive(Default)]
struct RequestedKeys<'r>(BTreeMap<&'r str, KeysOfFile<'r>>);

#[derive(Default)]
struct KeysOfFile<'r> {
    keys: Vec<(&'r str, &'r Edit)>,
    by_place: PlaceIndex,
    by_name: BTreeMap<String, Vec<usize>>,
}

impl<'r> RequestedKeys<'r> {
    fn add(&mut self, path: &'r str, key: &'r str, place: Option<&'r Edit>, old: &Kept) {
        let (Some(place), Kept::Value(_)) = (place, old) else { return };
        let file = self.0.entry(path).or_default();
        file.by_place.insert(file.keys.len(), Some(place));
        file.by_name.entry(ChangedPlace(Some(place)).key()).or_default().push(file.keys.len());
        file.keys.push((key, place));
    }

    /// Whether a commit has set this key last, and a request has another name for it.
    fn has_other_name_for(&self, known: &Landed) -> bool {
        let (Some(file), None) = (self.0.get(known.path.as_str()), &known.operation_id) else { return false };
        let near = file.by_place.near(known.place.as_ref()).chain(file.by_name.get(&known.key).into_iter().flatten().copied());
        near.map(|number| file.keys[number]).any(|(key, place)| known.key != key && is_same_value(known, place))
    }
}

/// Leaves out the keys that [`drop_renamed`] deletes if these changes are merged.
pub(crate) async fn without_renamed(store: &Store, present: Vec<Landed>, changes: &[ValueChange]) -> Result<Vec<Landed>, StoreError> {
    let mut requested = RequestedKeys::default();
    for change in changes {
        requested.add(&change.path, &change.key, change.place.as_ref(), &change.old);
    }

    let mut staying = Vec::new();
    for known in present {
        if !requested.has_other_name_for(&known) || rows_of_commits(store, &known).await?.is_none() {
            staying.push(known);
        }
    }
    Ok(staying)
}

/// A job can name a found key in another way. After its merge, its name replaces the found one, so that one value has one history.
pub(in crate::branch) async fn drop_renamed(
    store: &Store,
    project: &ProjectRef,
    read_head: Option<&str>,
    recent: &[RecentBatch],
) -> Result<(), StoreError> {
    let mut files = Vec::new();
    for batch in recent {
        if batch.ended_at.is_some() {
            files.extend(current::files_of_batch(store, batch.id).await?);
        }
    }
    if files.is_empty() {
        return Ok(());
    }

    let partitions = partitions_of(store, project).await?;
    let Some(partition) = partitions.first() else { return Ok(()) };
    let paths: BTreeSet<&str> = files.iter().map(String::as_str).collect();
    let present = Present::in_files(store, &partition.key, &paths).await?;
    let mut requested = RequestedKeys::default();
    for key in present.iter().filter(|key| key.operation_id.is_some()) {
        requested.add(&key.path, &key.key, key.place.as_ref(), &key.old);
    }
    let mut replaced = BTreeSet::new();
    for known in &present {
        if requested.has_other_name_for(known) {
            replaced.extend(rows_of_commits(store, known).await?.unwrap_or_default());
        }
    }
    if !replaced.is_empty() {
        // If the position has moved, another read does the same.
        let _ = store.run(&RecordFound { replaced, ..transaction(store, partition, read_head).await? }).await?;
    }
    Ok(())
}

/// One that writes nothing yet.
pub(super) async fn transaction(store: &Store, partition: &Partition, read_head: Option<&str>) -> Result<RecordFound, StoreError> {
    Ok(RecordFound {
        project: partition.settings.project.clone(),
        branch: partition.settings.target_branch.clone(),
        read_head: read_head.map(str::to_owned),
        read_rows: BTreeSet::new(),
        partition: partition.key.clone(),
        target: target_of(store, partition).await?,
        replaced: BTreeSet::new(),
        commits: Vec::new(),
    })
}
