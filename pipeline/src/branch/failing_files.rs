//! Finds the files of a batch that the forge does not give, although it answers other calls. Each gets a row, and its requests wait for that row.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::render::Members;
use model::ids::OperationId;
use model::request::Change;
use places::Places;
use shared::read::sweep::unread::{self, Unread, UnreadFile, Work, WorkKind};
use shared::store::Store;
use shared::transactions::sweep::note_work::{NoteWork, WorkNote};
use shared::{BoxFuture, StoreError};

use super::members::Files;
use super::next::{PART_FILES, has_failed};
use super::position;
use crate::contents::file_ids;
use crate::forge::{At, ForgeError, ProjectRef, SpareCalls};
use crate::relay::Relay;

/// The search ends after so many failing files, so that their errors do not stop all calls of the forge.
const FAILING_MAX: usize = 3;

/// Returns the members that must wait, each with the id of its row. Empty if no single file is the cause.
pub(crate) fn await_failing_files<'a>(
    relay: &'a Relay,
    project: &'a ProjectRef,
    head: &'a str,
    places: &'a Places,
    members: &'a Members,
) -> BoxFuture<'a, Result<Vec<(OperationId, u64)>, StoreError>> {
    Box::pin(async move {
        let store = &relay.store;
        let rows = file_rows(store, project).await?;
        let failing = failing_files(project.at(&*relay.forge, head), likely_files(places, members, &rows)).await;
        if failing.is_empty() {
            return Ok(Vec::new());
        }

        let mut without_row = failing.clone();
        without_row.retain(|path| !rows.iter().any(|row| row.work.paths().any(|known| known == path)));
        add_rows(store, project, head, without_row).await?;

        let rows = file_rows(store, project).await?;
        let mut awaited = Vec::new();
        for (operation, change) in members {
            let files = Files::of(places, &[change]);
            let stops_member = |path: &String| failing.contains(path) && (files.paths.contains(path) || files.matches(path));
            if let Some(row) = rows.iter().find(|row| row.work.paths().any(stops_member)) {
                awaited.push((operation.clone(), row.id));
            }
        }
        Ok(awaited)
    })
}

/// The files that the reader has failed to read, each with the id of its row.
pub(crate) async fn failing_paths(store: &Store, project: &ProjectRef) -> Result<BTreeMap<String, u64>, StoreError> {
    let rows = unread::of_branch(store, &project.path, &project.target_branch).await?;
    Ok(rows.iter().filter(|row| has_failed(row)).flat_map(|row| row.work.paths().map(|path| (path.clone(), row.id))).collect())
}

async fn file_rows(store: &Store, project: &ProjectRef) -> Result<Vec<Unread>, StoreError> {
    let mut rows = unread::of_branch(store, &project.path, &project.target_branch).await?;
    rows.retain(|row| row.work.kind == WorkKind::File);
    Ok(rows)
}

/// Some files of the members. Those that the reader has failed to read come first.
fn likely_files(places: &Places, members: &Members, rows: &[Unread]) -> Vec<String> {
    let changes: Vec<&Change> = members.iter().map(|(_, change)| change).collect();
    let files = Files::of(places, &changes);
    let mut failed: BTreeSet<String> = rows.iter().filter(|row| has_failed(row)).flat_map(|row| row.work.paths()).cloned().collect();
    failed.retain(|path| files.paths.contains(path) || files.matches(path));

    let paths = failed.iter().chain(files.paths.difference(&failed));
    paths.take(PART_FILES).cloned().collect()
}

async fn failing_files(at: At<'_>, paths: Vec<String>) -> BTreeSet<String> {
    let mut failing = BTreeSet::new();
    // If this call fails too, the cause is not a single file.
    let Ok(ids) = file_ids(at, &paths).await else { return failing };

    for path in paths {
        if failing.len() == FAILING_MAX || at.forge.spare_calls() != SpareCalls::Available {
            break;
        }
        let Some(id) = ids.get(&path) else { continue };
        let read = at.forge.read_file(at.project, at.commit, &path, id).await;
        if matches!(read, Err(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. })) {
            failing.insert(path);
        }
    }
    failing
}

async fn add_rows(store: &Store, project: &ProjectRef, head: &str, paths: BTreeSet<String>) -> Result<(), StoreError> {
    if paths.is_empty() {
        return Ok(());
    }
    let position = position(store, project).await?;
    let head = position.head_sha.as_deref().unwrap_or(head);
    let row = |path: String| Work {
        kind: WorkKind::File,
        number: position.last_number,
        step: 0,
        since_sha: head.to_owned(),
        since_at: position.read_at,
        before_sha: head.to_owned(),
        after_sha: head.to_owned(),
        files: Some(vec![UnreadFile { is_awaited: true, ..UnreadFile::at(path) }]),
        found_at: position.now,
    };
    let note = WorkNote::Done { next: paths.into_iter().map(row).collect() };
    store.run(&NoteWork { project: project.path.clone(), branch: project.target_branch.clone(), rows: Vec::new(), note }).await.map(drop)
}
