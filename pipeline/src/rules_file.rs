//! Reads the rules file of a partition from its target branch.

use std::collections::btree_map::{BTreeMap, Entry};

use model::ids::Principal;
use model::rules::{FILE, Missed, Rules, folders_to_compare, missed_files};
use shared::BoxFuture;
use shared::StoreError;
use shared::read::sweep::rules_files::RulesFile;
use shared::store::Store;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::store_rules::{NoteRules, Snapshot, StoreRules};

use crate::forge::{At, Depth, EDITED_BYTES_MAX, FileContent, ForgeResult, Kind, PathQuery};
use crate::relay::EffectError;

/// The rules file at the head of the target branch.
#[derive(Debug)]
pub enum RulesOnBranch {
    /// It has the content that is stored.
    Same,
    Valid(Snapshot),
    /// It is missing or not valid. One sentence for each problem.
    Unusable(Vec<String>),
}

/// Makes no call if the file was compared at this commit before, one if it has not changed, and else two and those of [`missed`].
pub async fn read(At { forge, project, commit }: At<'_>, stored: Option<&RulesFile>) -> ForgeResult<RulesOnBranch> {
    let unusable = |problem: String| Ok(RulesOnBranch::Unusable(vec![problem]));
    let commit_sha = commit.to_owned();
    if stored.is_some_and(|stored| stored.commit_sha == commit_sha) {
        return Ok(RulesOnBranch::Same);
    }
    if let Some(checked) = stored.filter(|stored| stored.checked_sha.as_deref() == Some(commit)) {
        return checked.problem.clone().map_or(Ok(RulesOnBranch::Same), unusable);
    }
    let query = [PathQuery { path: FILE.to_owned(), hash: false }];
    let Some(file) = forge.existing_paths(project, &commit_sha, &query).await?.remove(FILE) else {
        return unusable(format!("the branch {} of {} has no file {FILE} at its root", project.target_branch, project.path));
    };
    // A request might change the file that a link points to.
    if file.kind != Kind::File {
        return unusable(format!("{FILE} is a folder, a link or a submodule, but it must be a regular file"));
    }
    if stored.is_some_and(|stored| stored.blob_id == file.blob_id) {
        return Ok(RulesOnBranch::Same);
    }
    match forge.read_file(project, &commit_sha, FILE, &file.blob_id).await? {
        FileContent::Text(text) => {
            let rules = match Rules::parse(&text) {
                Ok(rules) => rules,
                Err(problems) => return Ok(RulesOnBranch::Unusable(problems)),
            };
            let mut slips = missed(project.at(forge, commit), &rules, &[]).await?;
            slips.retain(|missed| missed.has_similar_file);
            if !slips.is_empty() {
                return Ok(RulesOnBranch::Unusable(slips.into_iter().map(|missed| missed.sentence).collect()));
            }
            Ok(RulesOnBranch::Valid(Snapshot { commit_sha, blob_id: file.blob_id, rules }))
        }
        FileContent::NotText(why) => unusable(format!("{FILE}: {why}")),
        FileContent::TooLarge => unusable(format!("{FILE} has more than {EDITED_BYTES_MAX} bytes")),
    }
}

/// The patterns that miss their files at this commit. It lists only the folders of rules that keep files closed.
pub async fn missed(at: At<'_>, rules: &Rules, paths_of_places: &[String]) -> ForgeResult<Vec<Missed>> {
    let mut files = Vec::new();
    for folder in folders_to_compare(rules) {
        let entries = at.forge.list_folder(at.project, at.commit, folder, Depth::All).await?;
        files.extend(entries.into_iter().filter(|entry| entry.kind != Kind::Folder).map(|entry| entry.path));
    }
    Ok(missed_files(rules, &files, paths_of_places))
}

/// Result of [`refresh`].
#[derive(Debug)]
pub enum Refreshed {
    Confirmed,
    Replaced,
    /// The stored rules stay in force. The text says why.
    Unusable(String),
    /// The partition or its rules changed meanwhile, and nothing was written.
    ReadIsOld,
}

/// Confirms or replaces the rules of each partition on this branch, or notes why the file is not used. `files` were read before the head,
/// so older rules never replace newer ones.
///
/// # Errors
/// The database or the forge did not answer.
pub fn refresh<'a>(store: &'a Store, head: At<'a>, files: &'a [RulesFile]) -> BoxFuture<'a, Result<Vec<Refreshed>, EffectError>> {
    Box::pin(async move {
        let mut by_stored_blob = BTreeMap::new();
        let mut refreshed = Vec::new();
        for stored in files {
            if !head.project.is(&stored.project, &stored.target_branch) {
                continue;
            }
            let found = match by_stored_blob.entry(&stored.blob_id) {
                Entry::Occupied(known) => known.into_mut(),
                Entry::Vacant(unknown) => unknown.insert(read(head, Some(stored)).await?),
            };
            refreshed.push(match found {
                RulesOnBranch::Same => note(store, stored, head.commit, None).await?,
                RulesOnBranch::Unusable(problems) => note(store, stored, head.commit, Some(problems.join("; "))).await?,
                RulesOnBranch::Valid(snapshot) => replace(store, stored, snapshot.clone()).await?,
            });
        }
        Ok(refreshed)
    })
}

async fn note(store: &Store, stored: &RulesFile, commit: &str, problem: Option<String>) -> Result<Refreshed, StoreError> {
    let note = NoteRules {
        partition: stored.partition.clone(),
        read_version: stored.version,
        stored_sha: stored.commit_sha.clone(),
        checked_sha: Some(commit.to_owned()),
        problem,
    };
    let is_noted = store.run(&note).await?;
    Ok(if is_noted { note.problem.map_or(Refreshed::Confirmed, Refreshed::Unusable) } else { Refreshed::ReadIsOld })
}

async fn replace(store: &Store, stored: &RulesFile, snapshot: Snapshot) -> Result<Refreshed, StoreError> {
    let transaction = StoreRules {
        partition: stored.partition.clone(),
        partition_version: stored.partition_version,
        read_version: Some(stored.version),
        snapshot: Some(snapshot),
        command: Command::new("rules_changed", Principal::muster(), format!("{FILE} has changed on the target branch")),
    };
    Ok(if matches!(store.run(&transaction).await?, CommandOutcome::Done { .. }) { Refreshed::Replaced } else { Refreshed::ReadIsOld })
}
