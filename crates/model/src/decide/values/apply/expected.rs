//! The files of a request, and what each must contain in a commit that still has the request's change.

use std::collections::{BTreeMap, BTreeSet};

use edits::is_single;
use edits::{Action, Edit};
use places::{Access, Places};
use serde::{Deserialize, Serialize};
use serde_json::json;

use crate::decide::claim::render::{Listed, Members, Rendered, texts_of};
use crate::files::BaseFiles;
use crate::ids::OperationId;
use crate::request::{Change, blob_id, canonical, place_of};
use crate::secrets::{InFile, Origin, Patterns, is_secret, shown_edit};

/// The column `apply_state.expected`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Expected {
    pub files: Vec<ExpectedFile>,
    pub passed: Vec<Passed>,
    /// Successes after which the check has failed on the same commit. Results on older commits no longer count.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub taken_back: Vec<Passed>,
}

/// A check that has passed on a commit with the request's change, or after it.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Passed {
    /// As the setting gives it.
    pub pattern: String,
    pub name: String,
    pub url: Option<String>,
    pub commit: String,
    /// That commit did not have the change any more.
    pub is_replaced: bool,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct ExpectedFile {
    pub path: String,
    content: Content,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Content {
    Any,
    Present,
    Absent,
    Blob(String),
    /// These edits would change nothing.
    ResultOf(Vec<Edit>),
    /// This edit would remove an entry.
    EntryOf(Box<Edit>),
    /// The values at these places have this hash. They may be secret, so they are not stored.
    Hashed {
        places: Vec<Edit>,
        hash: String,
    },
}

/// A file at a commit. It has a text if that was needed and can be read.
#[derive(Debug)]
pub struct FileAt {
    pub blob_id: String,
    pub text: Option<String>,
}

/// The files that exist, by path.
pub type FilesAt = BTreeMap<String, FileAt>;

impl ExpectedFile {
    /// A file whose content does not show whether it has the change.
    pub fn any(path: &str) -> Self {
        Self { path: path.to_owned(), content: Content::Any }
    }

    pub fn needs_text(&self) -> bool {
        matches!(self.content, Content::ResultOf(_) | Content::EntryOf(_) | Content::Hashed { .. })
    }

    /// Whether the file exists, and may still have an entry that must be gone, because that part cannot be read.
    pub(super) fn may_hide_entry(&self, files: &FilesAt) -> bool {
        let Content::ResultOf(all) = &self.content else { return false };
        let Some(file) = files.get(&self.path) else { return false };
        all.iter().all(removes) && file.text.as_deref().is_none_or(|text| edits::holds(&self.path, Some(text), all).is_err())
    }

    pub(super) fn is_in(&self, files: &FilesAt) -> bool {
        let file = files.get(&self.path);
        let holds = |edits: &[Edit]| edits::holds(&self.path, file.and_then(|file| file.text.as_deref()), edits).ok();
        match &self.content {
            Content::Any => true,
            Content::Present => file.is_some(),
            Content::Absent => file.is_none(),
            Content::Blob(id) => file.is_some_and(|file| file.blob_id == *id),
            // If the file or the list is gone, so is the entry.
            Content::ResultOf(edits) => holds(edits).unwrap_or_else(|| edits.iter().all(removes)),
            Content::EntryOf(removal) => holds(std::slice::from_ref(&**removal)) == Some(false),
            Content::Hashed { places, hash } => {
                hash_at(&self.path, file.and_then(|file| file.text.as_deref()), places).is_some_and(|found| found == *hash)
            }
        }
    }

    /// Replaces the values that may be secret by their hash. So also those of a rollback, whose edit has `0644` as a text. `text` is the
    /// file after the batch.
    fn without_secrets(self, text: Option<&str>, change: &Change, patterns: &Patterns) -> Vec<Self> {
        let Content::ResultOf(all) = &self.content else { return vec![self] };
        let file = patterns.in_file(&self.path, Origin::Unread);
        let is_hashed = |edit: &Edit| may_set_secret(edit, change, file) || returns_value(edit, change);
        let (secret, plain): (Vec<Edit>, Vec<Edit>) = all.iter().cloned().partition(is_hashed);
        if secret.is_empty() {
            return vec![self];
        }
        let places: Vec<Edit> = secret.into_iter().map(place_of).collect();
        // No file has the empty hash, so only the request's own commit counts then.
        let hash = hash_at(&self.path, text, &places).unwrap_or_default();
        let mut files = vec![Self { path: self.path.clone(), content: Content::Hashed { places, hash } }];
        if !plain.is_empty() {
            files.push(Self { path: self.path, content: Content::ResultOf(plain) });
        }
        files
    }
}

fn removes(edit: &Edit) -> bool {
    matches!(edit.action, Action::Remove { .. } | Action::Unset)
}

/// Whether the edit of a rollback writes an earlier value again.
fn returns_value(edit: &Edit, change: &Change) -> bool {
    match edit.action {
        Action::Set(_) => change.is_rollback(),
        Action::Add { .. } => change.has_values_in_git(),
        _ => false,
    }
}

/// A list or a map can contain a secret.
fn may_set_secret(edit: &Edit, change: &Change, file: InFile<'_>) -> bool {
    // A team can have a name such as `tokens`. The hash of its whole list would change with each other member.
    if let Action::Add { value, .. } | Action::Remove { value, .. } = &edit.action
        && !change.sets_values()
    {
        return is_secret(&[], value, InFile::guessed(Origin::Stored));
    }
    matches!(&edit.action, Action::Set(value) if !is_single(value)) || shown_edit(edit, file) != *edit
}

/// `None`: the file or one of the places cannot be read.
fn hash_at(path: &str, text: Option<&str>, places: &[Edit]) -> Option<String> {
    let places: Vec<&Edit> = places.iter().collect();
    let values = edits::values_at(path, text?, &places).into_iter().collect::<Result<Vec<_>, _>>().ok()?;
    Some(hex::encode(canonical::hash(&json!(values))))
}

/// For each member of a rendered batch: its files, and a hash of their paths and contents after the batch.
pub fn expected_of(
    places: &Places,
    members: &Members,
    base: &BaseFiles,
    rendered: &Rendered,
    patterns: &Patterns,
) -> Vec<(OperationId, Expected, String)> {
    let start = Listed::read(places, &texts_of(places, base));
    let end = listed_after(places, base, rendered);
    let blobs = blobs_after(base, rendered);
    let learnt: BTreeMap<&OperationId, &Change> = rendered.learnt.iter().map(|(operation, change)| (operation, change)).collect();

    let mut all = Vec::new();
    for (operation, change) in members {
        let mut files = Vec::new();
        for file in files_of(learnt.get(operation).copied().unwrap_or(change), &start, &end) {
            let text = text_after(&file.path, base, rendered);
            files.extend(file.without_secrets(text, change, patterns));
        }

        let contents: BTreeMap<&str, _> = files.iter().map(|file| (file.path.as_str(), blobs.get(file.path.as_str()))).collect();
        let digest = hex::encode(canonical::hash(&json!(contents)));
        all.push((operation.clone(), Expected { files, ..Expected::default() }, digest));
    }
    all
}

/// The accesses that the files have after the batch.
fn listed_after(places: &Places, base: &BaseFiles, rendered: &Rendered) -> Listed {
    let mut texts = texts_of(places, base);
    for file in &rendered.files {
        texts.remove(&file.path);
        if let Some(content) = &file.content {
            texts.insert(file.path.clone(), Ok(content.clone()));
        }
    }
    Listed::read(places, &texts)
}

/// The blob id of each path after the batch.
fn blobs_after<'f>(base: &'f BaseFiles, rendered: &'f Rendered) -> BTreeMap<&'f str, String> {
    let mut blobs: BTreeMap<&str, String> = base.iter().map(|(path, file)| (path.as_str(), file.blob_id.clone())).collect();
    for file in &rendered.files {
        blobs.remove(file.path.as_str());
        if let Some(content) = &file.content {
            blobs.insert(&file.path, blob_id(content));
        }
    }
    blobs
}

fn text_after<'t>(path: &str, base: &'t BaseFiles, rendered: &'t Rendered) -> Option<&'t str> {
    match rendered.files.iter().find(|file| file.path == path) {
        Some(written) => written.content.as_deref(),
        None => base.get(path)?.text.as_ref()?.as_deref().ok(),
    }
}

/// The entries of an access show whether it is there. Without entries, the named files and edits do.
fn files_of(change: &Change, start: &Listed, end: &Listed) -> Vec<ExpectedFile> {
    let mut files = entries_of(change, start, end);
    if files.is_empty() {
        files = writes_of(change);
    }
    let mut paths: BTreeSet<&str> = change.all_files().map(|file| file.path.as_str()).collect();
    paths.extend(change.all_edits().map(|file| file.path.as_str()));
    for access in accesses_of(change) {
        paths.extend(start.of(&access).into_iter().chain(end.of(&access)).map(|entry| entry.path.as_str()));
    }
    paths.retain(|path| files.iter().all(|file| file.path != *path));
    files.extend(paths.into_iter().map(ExpectedFile::any));
    files
}

/// The access of a grant or a revoke, those that it revokes too, and those that each of them implies.
fn accesses_of(change: &Change) -> Vec<Access> {
    let mut all = Vec::new();
    for own in change.purpose().map(|purpose| purpose.access.clone()).into_iter().chain(change.revoked_too()) {
        all.extend(change.implied().iter().map(|implied| Access { subject: own.subject.clone(), target: implied.target.to_string() }));
        all.push(own);
    }
    all
}

fn entries_of(change: &Change, start: &Listed, end: &Listed) -> Vec<ExpectedFile> {
    let Some(purpose) = change.purpose() else { return Vec::new() };
    let is_grant = change.as_grant().is_some();
    let entries = if is_grant { end.of(&purpose.access) } else { purpose.under_all_names().flat_map(|access| start.of(&access)).collect() };
    let of_entry = |entry: &places::Entry| {
        let content = match entry.removal() {
            Some(removal) if is_grant => Content::EntryOf(Box::new(removal)),
            Some(removal) => Content::ResultOf(vec![removal]),
            None if is_grant => Content::Present,
            None => Content::Absent,
        };
        ExpectedFile { path: entry.path.clone(), content }
    };
    entries.into_iter().map(of_entry).collect()
}

fn writes_of(change: &Change) -> Vec<ExpectedFile> {
    let mut files = Vec::new();
    for file in change.files() {
        let content = match &file.content {
            None => Content::Absent,
            Some(content) if change.sets_values() => Content::Blob(blob_id(content)),
            // People may edit the file of an access.
            Some(_) => Content::Present,
        };
        files.push(ExpectedFile { path: file.path.clone(), content });
    }
    // A revoke leaves the entries that another access needs.
    let shared = change.purpose().map_or(&[][..], |purpose| &purpose.shared[..]);
    for (path, mut edits) in change.writes().edits_by_path() {
        edits.retain(|edit| !shared.iter().any(|kept| kept.path == path && kept.edit == *edit));
        files.push(ExpectedFile { path: path.to_owned(), content: Content::ResultOf(edits::lasting(&edits)) });
    }
    files
}
