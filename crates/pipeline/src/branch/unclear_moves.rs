//! Finds the added files that a changed or deleted file may have become. That is not enough to carry anything.

use std::collections::BTreeMap;

use model::decide::moves::{Lines, Move};

use super::ChangedFile;
use super::moves::COMPARED_TEXTS_MAX;
use super::spans::{Scope, Spans};
use crate::contents::each_text;
use crate::forge::ForgeResult;

/// A path, and the id of its content.
type File = (String, String);

pub(super) struct UnclearMove {
    /// A commit that has the old file.
    pub before: String,
    pub old: File,
    pub new_paths: Vec<String>,
}

impl UnclearMove {
    pub fn pairs(&self) -> Vec<Move> {
        self.new_paths.iter().map(|new| (self.old.0.clone(), new.clone())).collect()
    }
}

/// Looks only at the `watched` ones of the `files`. It asks the forge nothing unless another file is new.
pub(super) async fn find(
    scope: Scope<'_>,
    spans: &Spans,
    files: &[ChangedFile],
    watched: &[&ChangedFile],
) -> ForgeResult<Vec<UnclearMove>> {
    let added = added(spans, files);
    let mut found = Vec::new();
    if !watched.iter().any(|file| added.iter().any(|(path, _)| *path != file.path)) {
        return Ok(found);
    }
    let present: BTreeMap<&String, Option<&String>> = watched.iter().map(|file| (&file.path, file.blob_id.as_ref())).collect();
    let mut lines = BTreeMap::new();
    for span in spans.of_line.iter().chain(&spans.of_others) {
        let mut gone: Vec<File> = span.files.iter().filter_map(|file| Some((file.path.clone(), file.before.clone()?))).collect();
        gone.retain(|(path, id)| present.get(path).is_some_and(|now| *now != Some(id)));
        if (1..=COMPARED_TEXTS_MAX).contains(&gone.len()) && added.len() <= COMPARED_TEXTS_MAX {
            let mut at_head = added.clone();
            at_head.extend(gone.iter().filter_map(|(path, _)| Some((path.clone(), present[path]?.clone()))));
            read_lines(scope, &span.before, gone.clone(), &mut lines).await?;
            read_lines(scope, scope.moved.head, at_head, &mut lines).await?;
        }
        for old in gone {
            let new_paths = successors(&old.1, present[&old.0], &added, &lines);
            if !new_paths.is_empty() {
                found.push(UnclearMove { before: span.before.clone(), old, new_paths });
            }
        }
    }
    Ok(found)
}

/// The files of the head that a commit has added, and that have no known earlier path.
pub(super) fn added(spans: &Spans, files: &[ChangedFile]) -> Vec<File> {
    let mut ids: BTreeMap<&String, &String> =
        files.iter().filter(|file| file.moved_from.is_empty()).filter_map(|file| Some((&file.path, file.blob_id.as_ref()?))).collect();
    let new = spans.of_line.iter().chain(&spans.of_others).flat_map(|span| &span.files).filter(|file| file.before.is_none());
    new.filter_map(|file| Some((file.path.clone(), ids.remove(&file.path)?.clone()))).collect()
}

/// A file with the present content of the old path is an ordinary copy.
fn successors(old_id: &str, present_id: Option<&String>, added: &[File], lines: &BTreeMap<String, Lines>) -> Vec<String> {
    let old = lines.get(old_id);
    let present = present_id.and_then(|id| lines.get(id));
    let is_similar = |id: &str| old.is_some_and(|old| lines.get(id).is_some_and(|new| old.may_have_become(new, present)));
    let fitting = added.iter().filter(|(_, id)| Some(id) != present_id && (id.as_str() == old_id || is_similar(id)));
    fitting.take(COMPARED_TEXTS_MAX).map(|(path, _)| path.clone()).collect()
}

/// `lines`: by the id of the content.
async fn read_lines(scope: Scope<'_>, commit: &str, mut files: Vec<File>, lines: &mut BTreeMap<String, Lines>) -> ForgeResult<()> {
    files.retain(|(_, id)| !lines.contains_key(id));
    let at = scope.moved.project.at(&*scope.relay.forge, commit);
    each_text(at, &files, |number, text| lines.extend(text.map(|text| (files[number].1.clone(), Lines::of(&text))))).await
}
