//! Decides whether a batch that was rendered on its start commit may be merged into a newer head of the target branch.
//!
//! Git sees only lines. It merges two additions of the same key without a conflict, and follows a file that has moved.

use std::collections::BTreeMap;

use edits::Edit;
use places::{Access, Places};
use serde_json::Value;
use similar::TextMerge;

use crate::decide::claim::render::{self, Listed, Members, Rendered, RenderedFile, render_with_places, texts_of};
use crate::decide::settle::settlement::Start;
use crate::files::BaseFiles;
use crate::request::GrantChange;
use crate::secrets::Patterns;

/// The batch fits if it [is untouched](is_untouched), and a merge of the lines gives what a new batch would write.
pub fn compare(places: &Places, members: &Members, start: &BaseFiles, head: &BaseFiles) -> Start {
    let made = render_with_places(places, members, start, &[String::new()], Patterns::NONE);
    let again = render_with_places(places, members, head, &[String::new()], Patterns::NONE);
    let is_broken =
        |file: &RenderedFile| !file.edits.is_empty() && text_at(head, &file.path).is_some_and(|text| data(file, text).is_none());
    if is_untouched(places, members, start, head)
        && does_same_work(&made, &again)
        && made.files.iter().all(|file| survives_merge(file, &again, start, head))
    {
        Start::Fits
    } else if made.files.iter().any(is_broken) {
        Start::Unreadable
    } else {
        Start::Outdated
    }
}

/// Whether the keys, whole files and entries of the members are the same in both commits.
pub fn is_untouched(places: &Places, members: &Members, start: &BaseFiles, head: &BaseFiles) -> bool {
    has_same_values(members, start, head) && has_same_entries(places, members, start, head)
}

/// Whether two commits have the same files. Folders do not count, because their ids also change with other files.
pub fn has_same_files(one: &BaseFiles, other: &BaseFiles) -> bool {
    one.keys().chain(other.keys()).all(|path| is_same_file(path, one, other))
}

fn is_same_file(path: &str, one: &BaseFiles, other: &BaseFiles) -> bool {
    render::at(one, path).map(|file| &file.blob_id) == render::at(other, path).map(|file| &file.blob_id)
}

fn text_at<'f>(files: &'f BaseFiles, path: &str) -> Option<&'f str> {
    files.get(path)?.text.as_ref()?.as_deref().ok()
}

/// Compares the whole files and the keys that the members name.
fn has_same_values(members: &Members, start: &BaseFiles, head: &BaseFiles) -> bool {
    let mut by_path: BTreeMap<&str, Vec<&Edit>> = BTreeMap::new();
    for (_, change) in members {
        if change.all_files().any(|file| !is_same_file(&file.path, start, head)) {
            return false;
        }
        for file in change.all_edits().filter(|file| !is_same_file(&file.path, start, head)) {
            by_path.entry(&file.path).or_default().push(&file.edit);
        }
    }
    by_path.iter().all(|(path, edits)| {
        let values = |text| edits::entries_at(path, text, edits).into_iter().map(Result::ok).collect::<Vec<_>>();
        text_at(start, path).map(values) == text_at(head, path).map(values)
    })
}

/// Compares the entries of the accesses that the members grant or revoke.
fn has_same_entries(places: &Places, members: &Members, start: &BaseFiles, head: &BaseFiles) -> bool {
    let mut accesses: Vec<Access> = Vec::new();
    for (_, change) in members {
        accesses.extend(change.purpose().map(|purpose| purpose.access.clone()));
        accesses.extend(change.revoked_too());
        accesses.extend(change.as_grant().map(GrantChange::linked_accesses).unwrap_or_default());
    }

    let entries = |files| {
        let listed = Listed::read(places, &texts_of(places, files));
        let all = accesses.iter().flat_map(|access| listed.of(access));
        all.map(|entry| (entry.access.clone(), entry.path.clone(), entry.attributes.clone())).collect::<Vec<_>>()
    };
    accesses.is_empty() || entries(start) == entries(head)
}

/// The number of edits differs if, for example, a person has added or removed an access that a grant requires.
fn does_same_work(made: &Rendered, again: &Rendered) -> bool {
    let work = |rendered: &Rendered| {
        rendered.files.iter().map(|file| (file.path.clone(), (file.exists, file.edits.len()))).collect::<BTreeMap<_, _>>()
    };
    made.expelled.len() == again.expelled.len() && work(made) == work(again)
}

/// Whether the file is valid after a merge of its lines, and has the data that a new batch would write.
fn survives_merge(file: &RenderedFile, again: &Rendered, start: &BaseFiles, head: &BaseFiles) -> bool {
    let path = &file.path;
    if is_same_file(path, start, head) {
        return true;
    }
    let (Some(base), Some(ours), Some(theirs)) = (text_at(start, path), file.content.as_deref(), text_at(head, path)) else { return false };
    let merge = TextMerge::from_lines(base, ours, theirs);
    let new = again.files.iter().find(|new| new.path == *path).and_then(|new| data(file, new.content.as_deref()?));
    !merge.is_conflicted() && new.is_some() && data(file, &merge.to_string()) == new
}

/// What a text says, without the order of its lists. A new batch may choose another line or other quotes, which is no reason to lose the
/// approvals. `None`: the text is invalid.
fn data(file: &RenderedFile, text: &str) -> Option<Vec<Value>> {
    let mut documents = edits::documents_as_written(&file.path, text, file.edits.first()?.format).ok()?;
    documents.iter_mut().for_each(sort_lists);
    Some(documents)
}

fn sort_lists(value: &mut Value) {
    match value {
        Value::Array(items) => {
            items.iter_mut().for_each(sort_lists);
            items.sort_by_cached_key(Value::to_string);
        }
        Value::Object(pairs) => pairs.values_mut().for_each(sort_lists),
        _ => {}
    }
}
