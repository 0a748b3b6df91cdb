//! The whole files and the single entries that a change names.

use std::collections::BTreeMap;

use edits::Edit;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sha1::{Digest, Sha1};

use super::stored::Stored;

/// Changes of whole files and of single entries. Either all of them are applied or none.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct Writes {
    pub files: Vec<FileChange>,
    /// In the order in which they are applied.
    pub edits: Vec<FileEdit>,
}

/// A whole file that is written or deleted.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct FileChange {
    pub path: String,
    /// The whole new content; `None` deletes the file.
    pub content: Option<String>,
    /// The state that the file must have on the target branch when the round is rendered.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub base: Option<Base>,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Base {
    Absent,
    /// Lower-case hex SHA-256 of the content.
    Sha256(String),
    /// The file belongs to this access. It is absent, or has this content: Git's id of the blob, or the SHA-256 that the caller has sent.
    Written(String),
}

/// Git's object id of a file's content: SHA-1 over `blob <length>\0<content>`.
pub fn blob_id(content: &str) -> String {
    let mut hash = Sha1::new();
    hash.update(format!("blob {}\0", content.len()));
    hash.update(content);
    hex::encode(hash.finalize())
}

/// A change of an entry in a file.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "Map<String, Value>", into = "Map<String, Value>")]
pub struct FileEdit {
    pub path: String,
    pub edit: Edit,
}

/// A path that a change touches: the whole file, or these places in it.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Touched {
    pub path: String,
    /// `None`: the whole file.
    pub places: Option<Vec<Edit>>,
}

impl FileEdit {
    /// Whether both may touch the same entry.
    pub fn collides(&self, other: &Self) -> bool {
        self.path == other.path && edits::collide(&self.edit, &other.edit)
    }
}

impl TryFrom<Map<String, Value>> for FileEdit {
    type Error = String;

    fn try_from(mut members: Map<String, Value>) -> Result<Self, String> {
        let path = match members.remove("path") {
            Some(Value::String(path)) => path,
            _ => return Err("path is missing, or no text".into()),
        };
        if members.get("at").is_some_and(|at| !at.is_array()) {
            return Err(format!("edit of {path:?}: \"at\" is not a list; send each key as one item, as in [\"image\", \"tag\"]"));
        }

        let edit = serde_path_to_error::deserialize(Value::Object(members));
        let edit = edit.map_err(|error| format!("edit of {path:?}: {}", with_member(&error)))?;
        Ok(Self { path, edit })
    }
}

/// The errors of serde about a value do not name its member.
fn with_member(error: &serde_path_to_error::Error<serde_json::Error>) -> String {
    let why = error.inner().to_string();
    let is_about_value = why.starts_with("invalid ") || why.starts_with("unknown variant");
    if is_about_value { format!("\"{}\": {why}", error.path()) } else { why }
}

impl From<FileEdit> for Map<String, Value> {
    fn from(file: FileEdit) -> Self {
        // Each kind of edit is written as an object.
        let mut members = match serde_json::to_value(file.edit) {
            Ok(Value::Object(members)) => members,
            _ => Self::new(),
        };
        members.insert("path".into(), file.path.into());
        members
    }
}

impl Writes {
    pub fn of_files(files: Vec<FileChange>) -> Self {
        Self { files, edits: Vec::new() }
    }

    pub fn of_edits(edits: Vec<FileEdit>) -> Self {
        Self { files: Vec::new(), edits }
    }

    pub fn is_empty(&self) -> bool {
        self.files.is_empty() && self.edits.is_empty()
    }

    /// The files that are written, deleted or edited.
    pub fn paths(&self) -> Vec<&str> {
        self.files.iter().map(|file| file.path.as_str()).chain(self.edits_by_path().into_keys()).collect()
    }

    /// The edits by file, each list in its order.
    pub fn edits_by_path(&self) -> BTreeMap<&str, Vec<Edit>> {
        by_path(&self.edits)
    }
}

pub(super) fn by_path<'c>(edits: impl IntoIterator<Item = &'c FileEdit>) -> BTreeMap<&'c str, Vec<Edit>> {
    let mut by_path: BTreeMap<&str, Vec<Edit>> = BTreeMap::new();
    for file in edits {
        by_path.entry(&file.path).or_default().push(file.edit.clone());
    }
    by_path
}
