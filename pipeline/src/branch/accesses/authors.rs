//! Finds the commit that has made each edit. The last commit of a file may be another person's.
//!
//! An edit gets an author only here, after a comparison with the parent of that commit. So an author may be missing, but is never wrong.

use std::collections::BTreeMap;

use shared::read::moves::FileMove;
use shared::transactions::access::by_hand::Committed;

use super::touched::Touched;
use crate::accesses::{Finding, folded};
use crate::branch::Moved;
use crate::branch::line::Line;
use crate::contents::{file_ids, texts};
use crate::forge::{At, ForgeResult};
use crate::survey::{Known, Selection};

/// Each commit costs about two calls. An edit in an older one gets no author.
const COMMITS_MAX: usize = 10;

pub(super) async fn find(
    at: At<'_>,
    moved: &Moved<'_>,
    touched: &Touched,
    whole: &Selection<'_>,
    mut open: Vec<&mut Finding>,
) -> ForgeResult<()> {
    if !moved.is_complete {
        return Ok(());
    }
    let line = Line::of(moved);
    let mut commits = line.newest_first();
    commits.retain(|commit| !moved.own.contains(&commit.id));
    let is_single = commits.len() == 1;

    let mut passed_moves: Vec<&FileMove> = Vec::new();
    for commit in commits.into_iter().take(COMMITS_MAX) {
        if open.is_empty() {
            break;
        }
        let Some(number) = line.number_of(&commit.id) else { break };
        let parent = At { commit: line.id(number - 1), ..at };
        // The path of an own file is its entry, so a move is an edit of it.
        if whole.places.needs_texts() {
            passed_moves.extend(touched.arrivals.iter().filter(|arrival| arrival.commit_sha == commit.id));
        }

        let mut known = if is_single { files_at(parent, touched.earlier_ids.clone()).await? } else { Known::new() };
        known.extend(before_moves(parent, &passed_moves).await?);

        let selected = open.iter().map(|finding| (finding.key.1.clone(), Some(finding.key.0.clone()))).collect();
        let before = Selection { selected: &selected, recorded: &[], ..*whole }.read(parent, &known).await?;
        if !before.unreadable_paths.is_empty() {
            break;
        }

        let before: BTreeMap<_, _> = before.accesses.iter().map(|(key, entry)| (folded(key), entry)).collect();
        for finding in open.extract_if(.., |finding| before.get(&folded(&finding.key)).copied() != finding.entry.as_ref()) {
            finding.by = Some(Committed { commit: commit.id.clone(), author: Some(commit.author.clone()) });
        }
    }
    Ok(())
}

/// What moved files had at their old paths, by their new paths. So a rename is no edit of their entries.
async fn before_moves(parent: At<'_>, moves: &[&FileMove]) -> ForgeResult<Known> {
    if moves.is_empty() {
        return Ok(Known::new());
    }
    let paths: Vec<&String> = moves.iter().map(|file| &file.from).collect();
    let ids = file_ids(parent, &paths).await?.into_iter().map(|(path, id)| (path, Some(id)));

    let mut old_files = files_at(parent, ids.collect()).await?;
    Ok(moves.iter().filter_map(|file| Some((file.to.clone(), old_files.remove(&file.from)?))).collect())
}

/// The ids are known, which saves a call. `None`: the commit has no such file.
async fn files_at(parent: At<'_>, ids: BTreeMap<String, Option<String>>) -> ForgeResult<Known> {
    let blobs: Vec<(String, String)> = ids.iter().filter_map(|(path, id)| Some((path.clone(), id.clone()?))).collect();
    let texts = texts(parent, &blobs).await?;

    let mut known: Known = ids.into_keys().map(|path| (path, None)).collect();
    known.extend(blobs.into_iter().zip(texts).map(|((path, id), text)| (path, Some((id, text)))));
    Ok(known)
}
