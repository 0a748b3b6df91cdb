//! The change that a request makes on the target branch, as `operation_content` stores it.

use std::collections::BTreeMap;

use edits::Edit;
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};
use sha1::{Digest, Sha1};

use super::earlier::Earlier;
use super::entries::{Entries, Implied, Purpose};
use crate::ids::OperationId;

/// Changes of whole files and of single entries. Either all of them are applied or none.
///
/// Stored as an array of files if that is enough, else as an object. A version of Muster that does not support edits reads the array, and
/// refuses the object. Otherwise it would read an edit as the deletion of its file.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Change {
    pub files: Vec<FileChange>,
    /// In the order in which they are applied.
    pub edits: Vec<FileEdit>,
    /// The edits that undo those `edits` that do not name the old value. They are known only after a round has applied `edits` to the file.
    /// A request with the action `change` has only those that remove the keys which it added.
    pub undo: Vec<FileEdit>,
    /// If a grant changes an existing access: the change that undoes the earlier grant. It is applied first.
    pub instead_of: Option<Box<Change>>,
    /// Only for a revoke: the request that was changing the same access in a batch when the revoke was admitted. If that request is merged,
    /// the revoke undoes it.
    pub behind: Option<OperationId>,
    /// The wanted result in the places of the layout. For a grant, `undo` then has the edits that remove its entries.
    pub entries: Option<Entries>,
    /// Known only after a round has rendered the change.
    pub implied: Vec<Implied>,
    /// Only for a grant: the state of the access before it. `None`: the person had no access.
    pub earlier: Option<Box<Earlier>>,
    /// Only for a grant: the earlier state returns at its end.
    pub is_temporary: bool,
    /// Not stored.
    pub purpose: Option<Purpose>,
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
    /// The file is as this access wrote it, or absent. The value is Git's id of the blob.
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
        let edit = Edit::deserialize(Value::Object(members)).map_err(|why| format!("edit of {path:?}: {why}"))?;
        Ok(Self { path, edit })
    }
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

impl Change {
    pub fn of_files(files: Vec<FileChange>) -> Self {
        Self { files, ..Self::default() }
    }

    /// Whether a version of Muster that does not support edits can read the whole change.
    pub(super) fn is_plain(&self) -> bool {
        let is_plain_file = |file: &FileChange| !matches!(file.base, Some(Base::Written(_)));
        let has_only_files = self.edits.is_empty() && self.entries.is_none() && self.implied.is_empty();
        let stands_alone = self.instead_of.is_none() && self.behind.is_none() && self.earlier.is_none() && !self.is_temporary;
        has_only_files && stands_alone && self.files.iter().all(is_plain_file)
    }

    /// Whether it names nothing to change. So it is with a grant whose content is not stored.
    pub fn is_empty(&self) -> bool {
        self.paths() == 0 && self.entries.is_none()
    }

    /// The part of a grant's change that must stay on the branch while the access exists: the files that the grant created, and its
    /// entries. A file that existed before may be changed by other people.
    pub fn lasting(&self) -> Self {
        let is_own = |file: &&FileChange| file.content.is_some() && !matches!(file.base, Some(Base::Sha256(_)));
        let files = self.files.iter().filter(is_own).map(|file| FileChange { base: None, ..file.clone() }).collect();
        let again = |file: &FileEdit| FileEdit { path: file.path.clone(), edit: Edit { was: None, ..file.edit.clone() } };
        Self { files, edits: self.edits.iter().map(again).collect(), entries: self.entries.clone(), ..Self::default() }
    }

    /// All files that are written or deleted, also those of the earlier grant.
    pub fn all_files(&self) -> impl Iterator<Item = &FileChange> {
        self.instead_of.iter().flat_map(|earlier| &earlier.files).chain(&self.files)
    }

    /// All edits in the order in which they are done, also those that take back the earlier grant.
    pub fn all_edits(&self) -> impl Iterator<Item = &FileEdit> {
        self.instead_of.iter().flat_map(|earlier| &earlier.edits).chain(&self.edits)
    }

    /// Bytes that the change adds to a round.
    pub fn bytes(&self) -> usize {
        let files = self.all_files().map(|file| file.path.len() + file.content.as_ref().map_or(0, String::len));
        let edits = self.all_edits().map(|file| file.path.len() + serde_json::to_string(&file.edit).map_or(0, |text| text.len()));
        let entries = self.listed_attributes().map_or(0, |attributes| serde_json::to_string(attributes).map_or(0, |text| text.len()));
        files.sum::<usize>() + edits.sum::<usize>() + entries
    }

    /// Number of files that the change touches.
    pub fn paths(&self) -> usize {
        self.files.len() + self.edits_by_path().len()
    }

    /// The files that it writes, deletes or edits.
    pub fn named_paths(&self) -> Vec<&str> {
        self.files.iter().map(|file| file.path.as_str()).chain(self.edits_by_path().into_keys()).collect()
    }

    /// Its edits by file, each list in its order.
    pub fn edits_by_path(&self) -> BTreeMap<&str, Vec<Edit>> {
        by_path(&self.edits)
    }

    /// As [`Self::edits_by_path`], for [`Self::all_edits`].
    pub fn all_edits_by_path(&self) -> BTreeMap<&str, Vec<Edit>> {
        by_path(self.all_edits())
    }
}

fn by_path<'c>(edits: impl IntoIterator<Item = &'c FileEdit>) -> BTreeMap<&'c str, Vec<Edit>> {
    let mut by_path: BTreeMap<&str, Vec<Edit>> = BTreeMap::new();
    for file in edits {
        by_path.entry(&file.path).or_default().push(file.edit.clone());
    }
    by_path
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    #[test]
    fn a_version_without_edits_cannot_read_stored_edits() {
        let files = json!([{ "path": "a", "content": "x" }, { "path": "b", "content": null, "base": { "sha256": "0" } }]);
        let change: Change = serde_json::from_value(files.clone()).unwrap();
        assert_eq!(serde_json::to_value(&change).unwrap(), files);
        let edits = json!({ "edits": [{ "path": "a.yaml", "at": ["members"], "add": "ann" }] });
        let change: Change = serde_json::from_value(edits.clone()).unwrap();
        assert_eq!(serde_json::to_value(&change).unwrap(), edits);
        assert!(serde_json::from_value::<Vec<FileChange>>(edits).is_err());
        let undone = Change::of_files(vec![FileChange { path: "a".into(), content: None, base: Some(Base::Written("0".into())) }]);
        let stored = serde_json::to_value(&undone).unwrap();
        assert!(stored.is_object());
        assert_eq!(serde_json::from_value::<Change>(stored).unwrap(), undone);
    }
}
