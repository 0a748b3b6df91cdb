//! Finds the files of a merged batch whose path had got another file before the merge. Git merges the lines of a batch into any file
//! that has the path, and a commit can land between Muster's last comparison and the merge.

use std::collections::{BTreeMap, BTreeSet};

use model::files::{BaseFile, BaseFiles};
use places::Places;
use shared::read::moves::{self, FileMove};
use shared::read::settle::batch::Batch;

use crate::branch;
use crate::contents::{at_paths, read_texts};
use crate::forge::{At, ForgeError, ForgeResult};
use crate::past::commits_from;
use crate::relay::{EffectError, Relay};

/// The file of a batch that has left its path to another one.
pub(super) struct Replaced {
    pub path: String,
    /// The file at its new path. `None`: it was overwritten.
    pub file: Option<BaseFile>,
    pub in_words: String,
}

/// `merged`: the files of the batch at that commit. It costs one call if no other commit has changed them.
pub(super) async fn find(
    relay: &Relay,
    batch: &Batch,
    at: At<'_>,
    places: &Places,
    merged: &BaseFiles,
) -> Result<Vec<Replaced>, EffectError> {
    let (Some(start), Some(own_commit)) = (&batch.start_sha, &batch.head_sha) else { return Ok(Vec::new()) };
    if own_commit == at.commit {
        return Ok(Vec::new());
    }

    match Box::pin(search(relay, at, start, own_commit, places, merged)).await {
        // The forge has lost the commit of the batch, or its start.
        Err(EffectError::Forge(ForgeError::NotFound { .. })) => Ok(Vec::new()),
        found => found,
    }
}

async fn search(
    relay: &Relay,
    at: At<'_>,
    start: &str,
    own_commit: &str,
    places: &Places,
    merged: &BaseFiles,
) -> Result<Vec<Replaced>, EffectError> {
    let suspects = other_files(At { commit: own_commit, ..at }, places, merged).await?;
    if suspects.is_empty() {
        return Ok(Vec::new());
    }

    // An ordinary edit can replace most persons, too. So only a sure move after the start of the batch counts.
    let head = branch::follow_files(relay, at.project, &suspects).await?;
    let paths: BTreeSet<&str> = suspects.iter().map(String::as_str).collect();
    let mut chains = moves::onwards(&relay.store, &at.project.path, &at.project.target_branch, &paths).await?;
    if chains.is_empty() {
        return Ok(Vec::new());
    }
    let head = At { commit: &head, ..at };
    let from_start = commits_from(head, start, false).await?.unwrap_or_default();
    chains.retain(|_, chain| chain[0].commit_sha != start && from_start.contains(&chain[0].commit_sha));

    // A file that has moved only after the merge was still at its path.
    let from_merge = commits_from(head, at.commit, false).await?.unwrap_or_default();
    chains.retain(|_, chain| !from_merge.contains(&chain[0].before_sha));

    Ok(with_files(at, chains).await?)
}

/// The paths that have another image, another chart or mostly other persons than in the commit of the batch.
async fn other_files(own_commit: At<'_>, places: &Places, merged: &BaseFiles) -> ForgeResult<BTreeSet<String>> {
    let with_texts: Vec<&String> = merged.keys().filter(|path| text_of(merged, path).is_some()).collect();
    let mut own = at_paths(own_commit, &with_texts).await?;
    own.retain(|path, file| merged.get(path).is_some_and(|now| now.blob_id != file.blob_id));

    let mut paths: BTreeSet<String> = own.keys().cloned().collect();
    read_texts(own_commit, &mut own, &paths).await?;
    paths.retain(|path| {
        let texts = text_of(&own, path).zip(text_of(merged, path));
        texts.is_some_and(|(old, new)| branch::moves::is_other_file(std::slice::from_ref(places), path, old, new))
    });
    Ok(paths)
}

async fn with_files(at: At<'_>, chains: BTreeMap<String, Vec<FileMove>>) -> ForgeResult<Vec<Replaced>> {
    let new_paths: BTreeSet<String> = chains.values().flatten().map(|moved| moved.to.clone()).collect();
    let mut new_files = at_paths(at, &Vec::from_iter(&new_paths)).await?;
    read_texts(at, &mut new_files, &new_paths).await?;

    let mut replaced = Vec::new();
    for (path, chain) in chains {
        let moved = chain.iter().find(|moved| new_files.contains_key(&moved.to)).unwrap_or(&chain[0]);
        replaced.push(Replaced { file: new_files.get(&moved.to).cloned(), in_words: moved.in_words(&path), path });
    }
    Ok(replaced)
}

fn text_of<'f>(files: &'f BaseFiles, path: &str) -> Option<&'f str> {
    files.get(path)?.text.as_ref()?.as_deref().ok()
}
