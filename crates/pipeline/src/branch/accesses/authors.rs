//! Finds the commit that has made each edit. The last commit of a file may be another person's.

use std::collections::BTreeMap;

use shared::transactions::access::by_hand::Committed;

use super::touched::Touched;
use crate::accesses::{Finding, folded};
use crate::branch::Moved;
use crate::contents::texts;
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
    let mut commits = moved.line();
    commits.retain(|commit| !moved.own.contains(&commit.id));
    let is_single = commits.len() == 1;
    if !moved.is_complete || is_single && !touched.moves.is_empty() {
        return Ok(());
    }
    for commit in commits.into_iter().take(COMMITS_MAX) {
        if open.is_empty() {
            break;
        }
        let Some(parent) = commit.parents.first() else { break };
        let selected = open.iter().map(|one| (one.key.1.clone(), Some(one.key.0.clone()))).collect();
        let selection = Selection { selected: &selected, recorded: &[], ..*whole };
        let parent = At { commit: parent, ..at };
        let known = if is_single { earlier_files(parent, touched).await? } else { Known::new() };
        let before = selection.read(parent, &known).await?;
        let before: BTreeMap<_, _> = before.accesses.iter().map(|(key, entry)| (folded(key), entry)).collect();
        for finding in open.extract_if(.., |one| before.get(&folded(&one.key)).copied() != one.entry.as_ref()) {
            finding.by = Some(Committed { commit: commit.id.clone(), author: Some(commit.author.clone()) });
        }
    }
    for by in open.into_iter().filter_map(|one| one.by.as_mut()) {
        by.author = None;
    }
    Ok(())
}

/// The changed files before the only commit. Their ids are known, which saves a call.
async fn earlier_files(parent: At<'_>, touched: &Touched) -> ForgeResult<Known> {
    let blobs: Vec<(String, String)> = touched.earlier_ids.iter().filter_map(|(path, id)| Some((path.clone(), id.clone()?))).collect();
    let texts = texts(parent, &blobs).await?;
    let mut known: Known = touched.earlier_ids.keys().map(|path| (path.clone(), None)).collect();
    known.extend(blobs.into_iter().zip(texts).map(|((path, id), text)| (path, Some((id, text)))));
    Ok(known)
}
