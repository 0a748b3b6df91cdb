//! Lists the files that commits of others have changed, and gives them to the steps for values and for accesses, part by part.

use std::collections::{BTreeMap, BTreeSet};

use shared::read::sweep::branches::DonePart;
use shared::read::values::current;
use shared::transactions::sweep::note_branch::BranchNote;

use super::line::Line;
use super::moves::{self, Comparison};
use super::spans::{Scope, Span, Spans};
use super::{ChangedFile, accesses, note, partitions_of, values};
use crate::contents::file_ids;
use crate::forge::{ForgeError, PathQuery};
use crate::relay::EffectError;

/// Only the texts of so many files are in memory.
pub(super) const PART_FILES: usize = 100;
/// The columns for a path have this size.
const PATH_BYTES_MAX: usize = 1_024;

/// By the last path of a file: its earlier paths, the oldest first, and the span that has completed the move.
type EarlierPaths<'s> = BTreeMap<String, (Vec<String>, &'s Span)>;

async fn find_moves<'s>(scope: Scope<'_>, spans: &'s Spans) -> Result<EarlierPaths<'s>, EffectError> {
    let mut earlier = EarlierPaths::new();
    for span in spans.of_line.iter().chain(&spans.of_others) {
        let number = scope.position.last_number;
        let comparison =
            Comparison { number, before: &span.before, after: &span.after, author: span.author.as_deref(), files: &span.files };
        for moved in moves::find(scope.relay, scope.moved.project, &comparison).await? {
            let mut paths = earlier.remove(&moved.from).map(|(paths, _)| paths).unwrap_or_default();
            paths.retain(|path| *path != moved.from);
            paths.push(moved.from);
            earlier.insert(moved.to, (paths, span));
        }
    }
    Ok(earlier)
}

pub(super) async fn follow(scope: Scope<'_>, spans: &Spans) -> Result<(), EffectError> {
    let Scope { relay, moved, position, .. } = scope;
    Box::pin(values::first::drop_renamed(scope)).await?;
    let moves = find_moves(scope, spans).await?;
    let mut files = list(scope, spans, &moves).await?;
    let partitions = partitions_of(&relay.store, moved.project).await?;
    let scope = Scope { partitions: &partitions, ..scope };
    if let Some(done) = &position.done_part {
        drop_done(scope, done, &mut files);
    }
    let read_number = position.last_number;
    let head = moved.head.to_owned();
    let mut progress = BranchNote::Begun { read_number, head: head.clone() };
    for (number, part) in files.chunks(PART_FILES).enumerate() {
        if !note(&relay.store, moved.project, progress).await? {
            return Ok(());
        }
        match Box::pin(follow_part(scope, spans, part)).await {
            // A read that has made progress does not count as failed.
            Err(EffectError::Forge(ForgeError::Unreachable { detail, .. })) if number > 0 => {
                let left = files.len() - number * PART_FILES;
                return Err(ForgeError::Busy { detail: format!("{left} changed files are left for the next read: {detail}") }.into());
            }
            result => result?,
        }
        let (is_deleted, path) = part.last().map(rank).unwrap_or_default();
        progress = BranchNote::PartDone { read_number, part: DonePart { head: head.clone(), is_deleted, path: path.to_owned() } };
    }
    if spans.has_gap {
        accesses::record_all(relay, moved, scope.partitions).await?;
    }
    Ok(())
}

async fn follow_part(scope: Scope<'_>, spans: &Spans, files: &[ChangedFile]) -> Result<(), EffectError> {
    values::record(scope, spans, files).await?;
    accesses::record(scope.relay, scope.moved, scope.partitions, files).await
}

fn rank(file: &ChangedFile) -> (bool, &str) {
    (file.blob_id.is_none(), &file.path)
}

/// Leaves out the files that an earlier read has followed, unless they have changed since.
fn drop_done(scope: Scope<'_>, done: &DonePart, files: &mut Vec<ChangedFile>) {
    let line = Line::of(scope.moved);
    let last = if scope.moved.is_complete { line.number_of(&done.head).unwrap_or(0) } else { 0 };
    let covered: BTreeSet<&str> = (1..=last).map(|number| line.id(number)).chain([done.head.as_str()]).collect();
    files.retain(|file| rank(file) > (done.is_deleted, done.path.as_str()) || !covered.contains(file.commit.as_str()));
}

async fn list(scope: Scope<'_>, spans: &Spans, moves: &EarlierPaths<'_>) -> Result<Vec<ChangedFile>, EffectError> {
    let is_owned = |path: &str| scope.owner(path).is_some();
    let doubtful = doubtful_files(scope, spans).await?;
    let mut last_spans: BTreeMap<&str, Option<&Span>> = doubtful.iter().map(|path| (path.as_str(), None)).collect();
    last_spans.extend(moves.iter().map(|(path, (_, span))| (path.as_str(), Some(*span))));
    let mut earlier_ids = BTreeMap::new();
    for span in spans.of_others.iter().chain(&spans.of_line) {
        earlier_ids.extend(span.files.iter().map(|file| (file.path.as_str(), file.before.as_ref())));
        last_spans.extend(span.files.iter().map(|file| (file.path.as_str(), Some(span))));
    }
    let earlier = |path: &str| moves.get(path).map(|(paths, _)| paths.as_slice()).unwrap_or_default();
    last_spans.retain(|path, _| path.len() <= PATH_BYTES_MAX && (is_owned(path) || earlier(path).iter().any(|old| is_owned(old))));
    let wanted = last_spans.keys().flat_map(|path| earlier(path).iter().map(String::as_str).chain([*path])).collect();
    let at_head = ids_at_head(scope, spans, wanted).await?;
    let file = |(path, span): (&str, Option<&Span>)| ChangedFile {
        path: path.to_owned(),
        blob_id: at_head.get(path).cloned(),
        earlier_blob_id: earlier_ids.get(path).copied().flatten().cloned(),
        moved_from: earlier(path).iter().filter(|old| at_head.contains_key(path) && !at_head.contains_key(*old)).cloned().collect(),
        commit: span.map_or(scope.moved.head, |span| &span.after).to_owned(),
        author: span.and_then(|span| span.author.clone()),
    };
    let mut files: Vec<ChangedFile> = last_spans.into_iter().map(file).collect();
    let left: BTreeSet<String> = files.iter().flat_map(|file| file.moved_from.clone()).collect();
    files.retain(|file| !left.contains(&file.path));
    files.sort_by(|one, other| rank(one).cmp(&rank(other)));
    Ok(files)
}

/// The files whose history may differ from the head, although no span lists them.
async fn doubtful_files(scope: Scope<'_>, spans: &Spans) -> Result<BTreeSet<String>, EffectError> {
    if spans.has_gap {
        return Ok(values::known_files(scope.relay, scope.moved.project).await?);
    }
    // A commit that was found before the merge of a batch can follow that batch in the history.
    let mut files = BTreeSet::new();
    for batch in scope.recent {
        if let (Some(merge), Some(ended_at)) = (&batch.merge_sha, batch.ended_at) {
            let found_by = if scope.moved.own.contains(merge) { scope.position.now } else { ended_at };
            files.extend(current::files_after_batch(&scope.relay.store, batch.id, found_by).await?);
        }
    }
    Ok(files)
}

/// The ids of those files that the head has.
async fn ids_at_head(scope: Scope<'_>, spans: &Spans, paths: BTreeSet<&str>) -> Result<BTreeMap<String, String>, EffectError> {
    let of_line = if spans.reaches_head { spans.of_line.as_slice() } else { &[] };
    let listed: BTreeMap<&str, &Option<String>> =
        of_line.iter().chain(&spans.of_others).flat_map(|span| &span.files).map(|file| (file.path.as_str(), &file.after)).collect();
    let mut ids = BTreeMap::new();
    let mut queries = Vec::new();
    for path in paths {
        match listed.get(path) {
            Some(&id) => ids.extend(id.clone().map(|id| (path.to_owned(), id))),
            None => queries.push(PathQuery { path: path.to_owned(), hash: false }),
        }
    }
    ids.extend(file_ids(scope.moved.project.at(&*scope.relay.forge, scope.moved.head), &queries).await?);
    Ok(ids)
}
