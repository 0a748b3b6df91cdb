//! Reads the rules file of a partition from its target branch.

use shared::BoxFuture;
use shared::StoreError;
use shared::ids::Principal;
use shared::read::rules_files::RulesFile;
use shared::rules::{FILE, Rules};
use shared::store::Store;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::store_rules::{NoteRules, Snapshot, StoreRules};

use crate::forge::{EDITED_BYTES_MAX, FileContent, Forge, ForgeError, ForgeResult, Kind, PathQuery, ProjectRef};

/// The rules file at the head of the target branch.
#[derive(Debug)]
pub enum RulesOnBranch {
    /// It has the content that is stored.
    Same,
    Valid(Snapshot),
    /// It is missing or not valid. One sentence for each problem.
    Unusable(Vec<String>),
}

/// Makes one call if the branch is still at the stored commit, two if the file has not changed, and else three.
pub async fn read(forge: &dyn Forge, project: &ProjectRef, stored: Option<&RulesFile>) -> ForgeResult<RulesOnBranch> {
    let unusable = |problem: String| Ok(RulesOnBranch::Unusable(vec![problem]));
    let commit_sha = forge.target_head(project).await?;
    if stored.is_some_and(|stored| stored.commit_sha == commit_sha) {
        return Ok(RulesOnBranch::Same);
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
        FileContent::Text(text) => Ok(match Rules::parse(&text) {
            Ok(rules) => RulesOnBranch::Valid(Snapshot { commit_sha, blob_id: file.blob_id, rules }),
            Err(problems) => RulesOnBranch::Unusable(problems),
        }),
        FileContent::NotText => unusable(format!("{FILE} is not UTF-8 text")),
        FileContent::TooLarge => unusable(format!("{FILE} has more than {EDITED_BYTES_MAX} bytes")),
    }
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
    /// The forge could not be asked, and nothing was written.
    NotRead(ForgeError),
}

/// Reads the file again. Confirms or replaces the stored rules, or notes why the file is not used.
///
/// # Errors
/// The database did not answer, or contradicts itself.
pub fn refresh<'a>(store: &'a Store, forge: &'a dyn Forge, stored: &'a RulesFile) -> BoxFuture<'a, Result<Refreshed, StoreError>> {
    Box::pin(async move {
        let project = ProjectRef::new(&stored.project, stored.project_id, &stored.target_branch);
        let problem = match read(forge, &project, Some(stored)).await {
            Ok(RulesOnBranch::Same) => None,
            Ok(RulesOnBranch::Unusable(problems)) => Some(problems.join("; ")),
            Ok(RulesOnBranch::Valid(snapshot)) => return replace(store, stored, snapshot).await,
            Err(error) => return Ok(Refreshed::NotRead(error)),
        };
        let note = NoteRules { partition: stored.partition.clone(), read_version: stored.version, problem };
        let is_noted = store.run(&note).await?;
        Ok(if is_noted { note.problem.map_or(Refreshed::Confirmed, Refreshed::Unusable) } else { Refreshed::ReadIsOld })
    })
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
