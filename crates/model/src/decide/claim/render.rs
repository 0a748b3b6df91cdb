//! Renders the changes of a batch on its start commit.

mod conditions;
mod encrypted;
mod entries;
mod misfit;
mod rollback;

use std::collections::{BTreeMap, BTreeSet};

use edits::Edit;

use crate::decide::values::secrets::without_secret;
use crate::files::{BaseFile, BaseFiles, Kind};
use crate::ids::OperationId;
use crate::paths;
use crate::request::{Change, FileChange, FileEdit, GrantChange, RevokeChange, ValueChange, blob_id, tells_its_opposite};
use crate::secrets::Patterns;
pub use encrypted::attribute_files;
pub use entries::{Listed, REQUIREMENT_REFUSED, beside_linked_entries, explicit_part, render_with_places, texts_of};
use misfit::misfit;
pub use misfit::{OBSTRUCTED, mismatched, unexplained};

/// Members of a batch, in their order, each with its change.
pub type Members = Vec<(OperationId, Change)>;

/// One file to be written or deleted.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct RenderedFile {
    pub path: String,
    /// `None` deletes it.
    pub content: Option<String>,
    pub exists: bool,
    /// The members' edits, unless a member wrote the whole file.
    pub edits: Vec<Edit>,
}

/// A member without anything to change.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Idle {
    pub operation: OperationId,
    /// For a revoke: where the round looked for the entry. Otherwise empty.
    pub looked_at: String,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Rendered {
    /// Only files that differ from the base. An equal file, or the deletion of an absent one, is no change.
    pub files: Vec<RenderedFile>,
    pub expelled: Vec<Expelled>,
    /// Members without anything to change: the files are already as requested.
    pub idle: Vec<Idle>,
    /// Members with edits that lack the old value. Their changes are completed with the edits that undo them.
    pub learnt: Members,
}

/// Renders the files and edits of the members, in their order, on the base. A member that cannot be rendered is expelled alone.
pub fn render(members: &[(OperationId, Change)], base: &BaseFiles, allowed_prefixes: &[String]) -> Rendered {
    render_by_patterns(members, base, allowed_prefixes, Patterns::NONE)
}

/// As [`render`], for refusals that other people read.
fn render_by_patterns(members: &[(OperationId, Change)], base: &BaseFiles, allowed_prefixes: &[String], patterns: &Patterns) -> Rendered {
    let mut rendered = Rendered::default();
    let mut left: Vec<&(OperationId, Change)> = Vec::with_capacity(members.len());
    for member in members {
        match misfit(&member.1, base, allowed_prefixes) {
            Some((code, reason)) => rendered.expelled.push(Expelled { operation: member.0.clone(), code, reason }),
            None => left.push(member),
        }
    }
    // If a member is refused in one file, its edits of other files are removed, too. So the remaining members are rendered again.
    let (edited, changing, inverse) = loop {
        let Edited { files, mut refused, changing, inverse } = edit(&left, base, patterns);
        if refused.is_empty() {
            refused.extend(conditions::unmet(&left, base, &files, patterns));
        }
        if refused.is_empty() {
            break (files, changing, inverse);
        }
        left.retain(|(operation, _)| !refused.contains_key(operation));
        let expelled = refused.into_iter().map(|(operation, reason)| Expelled { operation, code: "edit_refused", reason });
        rendered.expelled.extend(expelled);
    };
    for (operation, change) in left {
        if let Some(learnt) = with_undo(change, inverse.get(operation).cloned().unwrap_or_default()) {
            rendered.learnt.push((operation.clone(), learnt));
        }
        let before = rendered.files.len();
        rendered.files.extend(change.all_files().filter_map(|file| difference(file, at(base, &file.path))));
        if rendered.files.len() == before && !changing.contains(operation) {
            rendered.idle.push(Idle { operation: operation.clone(), looked_at: String::new() });
        }
    }
    rendered.files.extend(edited);
    rendered
}

/// The change with the edits that undo it. `None`: it needs none, or has them already.
fn with_undo(change: &Change, mut undo: Vec<FileEdit>) -> Option<Change> {
    let lacks_old_value = || change.edits().iter().any(|file| !tells_its_opposite(file));
    match change {
        Change::Value(value) => {
            let left_out = if change.is_rollback() { Vec::new() } else { left_out(change.edits(), &undo) };
            undo.retain(is_unset);
            (undo != value.undo || left_out != value.left_out).then(|| Change::Value(ValueChange { undo, left_out, ..value.clone() }))
        }
        Change::Grant(grant) => lacks_old_value().then(|| Change::Grant(GrantChange { undo, ..grant.clone() })),
        Change::Revoke(revoke) => {
            (revoke.behind.is_some() || lacks_old_value()).then(|| Change::Revoke(RevokeChange { undo, behind: None, ..revoke.clone() }))
        }
    }
}

/// The positions of the edits that add an item, and have left nothing to undo.
fn left_out(asked: &[FileEdit], undo: &[FileEdit]) -> Vec<usize> {
    let is_left_out =
        |file: &FileEdit| matches!(file.edit.action, edits::Action::Add { .. }) && !undo.iter().any(|back| back.collides(file));
    (0..asked.len()).filter(|number| is_left_out(&asked[*number])).collect()
}

/// The object at this path, unless it is a folder.
pub(crate) fn at<'b>(base: &'b BaseFiles, path: &str) -> Option<&'b BaseFile> {
    base.get(path).filter(|found| found.kind != Kind::Folder)
}

/// Folders that a member writes to, with all parents. They must be folders or absent.
pub fn folders_written(members: &[(OperationId, Change)]) -> BTreeSet<String> {
    members.iter().flat_map(|(_, change)| written(change)).flat_map(paths::folders_above).map(str::to_owned).collect()
}

/// Each path of a change, and whether the change writes there (`true`) or only deletes.
fn touched(change: &Change) -> impl Iterator<Item = (&str, bool)> {
    let files = change.all_files().map(|file| (file.path.as_str(), file.content.is_some()));
    files.chain(change.all_edits().map(|file| (file.path.as_str(), adds(&file.edit))))
}

fn written(change: &Change) -> impl Iterator<Item = &str> {
    touched(change).filter_map(|(path, is_written)| is_written.then_some(path))
}

fn adds(edit: &Edit) -> bool {
    matches!(edit.action, edits::Action::Add { .. } | edits::Action::Set(_))
}

fn is_unset(file: &FileEdit) -> bool {
    file.edit.action == edits::Action::Unset
}

/// Whether the file already has this content.
fn is_written(file: &FileChange, found: &BaseFile) -> bool {
    file.content.as_deref().is_some_and(|content| blob_id(content) == found.blob_id)
}

fn difference(file: &FileChange, base: Option<&BaseFile>) -> Option<RenderedFile> {
    let is_same = match (&file.content, base) {
        (Some(content), Some(base)) => blob_id(content) == base.blob_id,
        (Some(_), None) | (None, Some(_)) => false,
        (None, None) => true,
    };
    let rendered = || RenderedFile { path: file.path.clone(), content: file.content.clone(), exists: base.is_some(), edits: Vec::new() };
    (!is_same).then(rendered)
}

#[derive(Default)]
struct Edited {
    files: Vec<RenderedFile>,
    refused: BTreeMap<OperationId, String>,
    changing: BTreeSet<OperationId>,
    inverse: BTreeMap<OperationId, Vec<FileEdit>>,
}

/// Applies all edits of each file together.
fn edit(members: &[&(OperationId, Change)], base: &BaseFiles, patterns: &Patterns) -> Edited {
    let mut by_path: BTreeMap<&str, (Vec<&OperationId>, Vec<Vec<Edit>>)> = BTreeMap::new();
    for (operation, change) in members.iter().filter(|(_, change)| !change.is_rollback()) {
        for (path, edits) in change.all_edits_by_path() {
            let (operations, lists) = by_path.entry(path).or_default();
            operations.push(operation);
            lists.push(edits);
        }
    }
    let of_values: BTreeSet<&OperationId> = members.iter().filter(|(_, change)| change.sets_values()).map(|(id, _)| id).collect();
    let mut edited = Edited::default();
    for (path, (operations, lists)) in by_path {
        let found = at(base, path);
        let text = match found.map(|found| &found.text) {
            None => None,
            Some(Some(Ok(text))) => Some(text.as_str()),
            Some(unreadable) => {
                let why = unreadable.as_ref().and_then(|text| text.as_ref().err()).map_or("its content was not read", String::as_str);
                edited.refused.extend(operations.into_iter().map(|one| (one.clone(), format!("{path}: {why}"))));
                continue;
            }
        };
        let applied = edits::apply(path, text, &lists);
        let checked = operations.iter().zip(&lists).map(|(id, edits)| if of_values.contains(id) { edits.as_slice() } else { &[] });
        let mistakes = edits::mistakes(path, text.unwrap_or_default(), &checked.collect::<Vec<_>>());
        let outcomes = applied.outcomes.into_iter().zip(mistakes).map(|(outcome, mistake)| mistake.map_or(outcome, Err));
        let mut changing = Vec::new();
        for ((operation, edits), outcome) in operations.into_iter().zip(lists).zip(outcomes) {
            match outcome {
                Ok(result) if result.changed => {
                    changing.extend(edits);
                    edited.changing.insert(operation.clone());
                    let back = result.inverse.into_iter().map(|edit| FileEdit { path: path.to_owned(), edit });
                    edited.inverse.entry(operation.clone()).or_default().extend(back);
                }
                Ok(_) => {}
                Err(refusal) => {
                    edited
                        .refused
                        .insert(operation.clone(), without_secret(refusal, text.unwrap_or_default(), &edits, patterns).to_string());
                }
            }
        }
        if let Some(content) = applied.text.filter(|after| Some(after.as_str()) != text) {
            edited.files.push(RenderedFile { path: path.to_owned(), content: Some(content), exists: found.is_some(), edits: changing });
        }
    }
    for (operation, change) in members.iter().filter(|(_, change)| change.is_rollback()) {
        if let Err(reason) = edited.roll_back(operation, change, base, patterns) {
            edited.refused.insert(operation.clone(), reason);
        }
    }
    edited
}

/// A member that cannot be rendered, and why.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Expelled {
    pub operation: OperationId,
    /// `base_mismatch`, `base_missing`, `edit_refused`, `entry_file_missing` or `path_not_allowed`.
    pub code: &'static str,
    pub reason: String,
}

/// The expected result of the batch: the blob at each path, or `None` if the file must be absent.
pub fn expected_blobs<'a>(files: impl IntoIterator<Item = &'a FileChange>) -> BTreeMap<String, Option<String>> {
    files.into_iter().map(|file| (file.path.clone(), file.content.as_deref().map(blob_id))).collect()
}

#[cfg(test)]
mod tests;
