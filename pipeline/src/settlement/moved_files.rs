//! Checks the content of a merged batch. If a file has moved while the batch was open, Git merges the change into the moved file.

use std::collections::BTreeSet;

use model::decide::claim::render::{Expelled, Members};
use model::decide::settle::landed::Judged;
use model::files::BaseFiles;
use model::request::Change;
use places::Places;
use shared::read::moves::FileMove;
use shared::read::settle::batch::Batch;
use shared::{BoxFuture, StoreError};

use super::look::report;
use super::replaced_files;
use crate::branch;
use crate::branch::moves::{Needed, carry_left_holds};
use crate::contents::{at_paths, base, missing, read_texts};
use crate::forge::{At, ForgeError, ForgeResult};
use crate::relay::{EffectError, Relay, project_of};
use crate::sources::paths_of;

#[derive(Debug, Default)]
pub struct Checked {
    /// The members with a change that the commit lacks.
    pub missing: Vec<Expelled>,
    pub moves: Moves,
}

/// The moves of the files into which Git has merged a batch.
#[derive(Debug, Clone, Default)]
pub struct Moves {
    /// The oldest first.
    all: Vec<FileMove>,
    /// An id. A file may have moved again after the merge.
    last_before_merge: u64,
}

/// Looks for each change at its path, or where its file has moved. It reads the branch only if a file is missing, or is another one.
///
/// # Errors
/// If the database or the forge does not answer.
pub fn check<'a>(
    relay: &'a Relay,
    batch: &'a Batch,
    commit: &'a str,
    members: &'a Members,
    judged: Judged,
) -> BoxFuture<'a, Result<Checked, EffectError>> {
    Box::pin(async move {
        let project = project_of(batch);
        let at = project.at(&*relay.forge, commit);
        let start = batch.start_sha.as_deref().unwrap_or(commit);
        let places = batch.layout.places();

        let mut now = base(at, &places, members).await?;
        let replaced = Box::pin(replaced_files::find(relay, batch, at, &places, &now)).await?;
        for one in &replaced {
            now.remove(&one.path);
            now.extend(one.file.clone().map(|file| (one.path.clone(), file)));
        }

        let mut checked = Checked { missing: missing(at, start, &places, members, judged, now.clone()).await?, moves: Moves::default() };
        if checked.missing.is_empty() {
            return Ok(checked);
        }

        let gone = gone_files(At { commit: start, ..at }, at, &places, members).await?;
        if !gone.is_empty() {
            checked.moves = Box::pin(add_moved_files(relay, at, &gone.iter().map(String::as_str).collect(), &mut now)).await?;
            checked.missing = missing(at, start, &places, members, judged, now).await?;
        }

        if let Some(replaced_files::Replaced { in_words, .. }) = replaced.first() {
            for member in &mut checked.missing {
                member.reason =
                    format!("{in_words}, and Git has merged the batch into the file that has the old path now; {}", member.reason);
            }
        }
        Ok(checked)
    })
}

/// As [`check`], but it does not read the branch. It fails if a file of the batch may have moved.
pub(super) async fn check_unmoved(relay: &Relay, batch: &Batch, commit: &str, members: &Members) -> ForgeResult<Checked> {
    let project = project_of(batch);
    let at = project.at(&*relay.forge, commit);
    let start = batch.start_sha.as_deref().unwrap_or(commit);
    let places = batch.layout.places();

    let missing = missing(at, start, &places, members, Judged::AsRendered, base(at, &places, members).await?).await?;
    if !missing.is_empty() && !gone_files(At { commit: start, ..at }, at, &places, members).await?.is_empty() {
        return Err(ForgeError::Unread { commit: commit.to_owned(), why: "a file of the batch may have moved".to_owned() });
    }
    Ok(Checked { missing, moves: Moves::default() })
}

/// The files of the members that only the first commit has.
async fn gone_files(before: At<'_>, after: At<'_>, places: &Places, members: &Members) -> ForgeResult<BTreeSet<String>> {
    let changes: Vec<&Change> = members.iter().map(|(_, change)| change).collect();
    let paths = Vec::from_iter(paths_of(places, &changes));
    let old = at_paths(before, &paths).await?;
    let new = at_paths(after, &paths).await?;
    Ok(old.into_keys().filter(|path| !new.contains_key(path)).collect())
}

/// Puts each file that has moved at its earlier path.
async fn add_moved_files(relay: &Relay, at: At<'_>, gone: &BTreeSet<&str>, files: &mut BaseFiles) -> Result<Moves, EffectError> {
    let chains = branch::follow_onwards(relay, at.project, gone).await?;
    let new_paths: BTreeSet<String> = chains.values().flatten().map(|moved| moved.to.clone()).collect();
    let mut new_files = at_paths(at, &Vec::from_iter(&new_paths)).await?;
    read_texts(at, &mut new_files, &new_paths).await?;

    let mut moves = Moves::default();
    for (old_path, chain) in chains {
        let Some(moved) = chain.iter().find(|moved| new_files.contains_key(&moved.to)) else { continue };
        files.insert(old_path, new_files[&moved.to].clone());
        moves.last_before_merge = moves.last_before_merge.max(moved.id);
        moves.all.extend(chain);
    }
    moves.all.sort_by_key(|moved| moved.id);
    Ok(moves)
}

/// The holds, the numbers and the history of the batch follow these moves. Returns whether that is done.
pub(crate) async fn carry(relay: &Relay, batch: &Batch, moves: Moves) -> Result<bool, StoreError> {
    match Box::pin(branch::moves::carry_batch(relay, &project_of(batch), moves.all, batch.id, moves.last_before_merge)).await {
        Ok(()) => Ok(true),
        Err(EffectError::Store(error)) => Err(error),
        Err(EffectError::Forge(error)) => {
            report(&error, batch);
            Ok(false)
        }
    }
}

/// A file may have moved while its hold was in this failed batch. If the forge does not answer, the next round or sweep carries the hold.
pub(super) async fn carry_failed_holds(relay: &Relay, batch: &Batch) -> Result<(), StoreError> {
    match Box::pin(carry_left_holds(relay, &project_of(batch), Needed::AllFiles)).await {
        Ok(_) => {}
        Err(EffectError::Store(error)) => return Err(error),
        Err(EffectError::Forge(error)) => report(&error, batch),
    }
    Ok(())
}
