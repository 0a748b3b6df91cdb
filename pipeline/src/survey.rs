//! Finds the accesses on the target branch, by the layout of a partition.

use std::collections::{BTreeMap, BTreeSet};

use shared::decide::render::{BaseFile, BaseFiles, Members, render};
use shared::ids::{OperationId, SubjectId, TargetKey};
use shared::layout::{EntryTemplate, Layout};
use shared::request::{Change, FileChange, Request};

use crate::contents::texts;
use crate::forge::{Depth, FolderEntry, Forge, ForgeError, Kind, ProjectRef};

/// By person and target.
pub type Accesses = BTreeMap<(SubjectId, TargetKey), Found>;

/// The accesses on the branch at one commit.
#[derive(Debug, Default)]
pub struct Survey {
    pub accesses: Accesses,
    /// Files of the layout that cannot be read, with the reason.
    pub unreadable: Vec<String>,
}

/// An access on the branch.
#[derive(Debug, Clone, PartialEq)]
pub enum Found {
    /// It has a file of its own, which is not read yet.
    File { path: String, blob_id: String },
    /// It is an entry of a file: the request that would add it, and the change of that request.
    Entry(Box<(Request, Change)>),
}

/// Reads the branch at a commit: each page of a folder is a call, and so is each file that has entries.
///
/// # Errors
/// The forge could not be asked.
pub async fn survey<F: Forge>(
    forge: &F,
    project: &ProjectRef,
    commit: &str,
    layout: &Layout,
    only: Option<&TargetKey>,
) -> Result<Survey, ForgeError> {
    let listed = forge.list_folder(project, commit, layout.folder(), Depth::All).await?;
    let files = listed.into_iter().filter(|file| file.kind == Kind::File && layout.has_file(&file.path));
    let mut survey = Survey::default();
    match &layout.entry {
        None => survey.accesses.extend(files.filter_map(|file| of_file(layout, file))),
        Some(entry) => {
            let files: Vec<(String, String)> = files.map(|file| (file.path, file.blob_id)).collect();
            for ((path, blob_id), text) in files.iter().zip(texts(forge, project, commit, &files).await?) {
                match text.and_then(|text| entries(layout, entry, path, blob_id, &text)) {
                    Ok(found) => survey.accesses.extend(found),
                    Err(why) => survey.unreadable.push(format!("{path}: {why}")),
                }
            }
        }
    }
    survey.accesses.retain(|(_, target), _| only.is_none_or(|only| target.folded() == only.folded()));
    Ok(survey)
}

fn of_file(layout: &Layout, file: FolderEntry) -> Option<((SubjectId, TargetKey), Found)> {
    let request = layout.access_of_file(&file.path)?;
    Some(((request.subject, request.target), Found::File { path: file.path, blob_id: file.blob_id }))
}

/// Returns only the entries that a grant by the layout would leave unchanged, because a revoke can undo only these.
fn entries(layout: &Layout, entry: &EntryTemplate, path: &str, blob_id: &str, text: &str) -> Result<Accesses, String> {
    let documents = edits::documents(path, text, entry.format).map_err(|why| why.cause.to_string())?;
    let found = entry.accesses_in(path, &documents).into_iter();
    let granted: Vec<(OperationId, Request, Change)> =
        found.filter_map(|request| Some((OperationId::new(), request.clone(), layout.grant(&request).ok()?))).collect();
    let members: Members = granted.iter().map(|(operation, _, change)| (operation.clone(), change.clone())).collect();
    let file = BaseFile { kind: Kind::File, blob_id: blob_id.to_owned(), sha256: None, text: Some(Ok(text.to_owned())) };
    let rendered = render(&members, &BaseFiles::from([(path.to_owned(), file)]), &[String::new()]);
    let idle: BTreeSet<OperationId> = rendered.idle.into_iter().collect();
    let there = granted.into_iter().filter(|(operation, ..)| idle.contains(operation));
    Ok(there
        .map(|(_, request, change)| ((request.subject.clone(), request.target.clone()), Found::Entry(Box::new((request, change)))))
        .collect())
}

/// The change that a grant would have made, for each access in its order; files are read now.
///
/// # Errors
/// The forge could not be asked.
pub async fn changes<F: Forge>(
    forge: &F,
    project: &ProjectRef,
    commit: &str,
    accesses: &[&Found],
) -> Result<Vec<Result<Change, String>>, ForgeError> {
    let own = |found: &&Found| match found {
        Found::File { path, blob_id } => Some((path.clone(), blob_id.clone())),
        Found::Entry(_) => None,
    };
    let files: Vec<(String, String)> = accesses.iter().filter_map(own).collect();
    let mut texts = texts(forge, project, commit, &files).await?.into_iter();
    let change = |found: &&Found| match found {
        Found::Entry(granted) => Ok(granted.1.clone()),
        Found::File { path, .. } => {
            let content = texts.next().unwrap_or_else(|| Err("the file was not read".to_owned()))?;
            Ok(Change::of_files(vec![FileChange { path: path.clone(), content: Some(content), base: None }]))
        }
    };
    Ok(accesses.iter().map(change).collect())
}
