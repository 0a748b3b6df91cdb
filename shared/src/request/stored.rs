//! A change as the tables `operation_content` and `request_path` store it.

use edits::{Action, Edit};
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Deserializer, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value};

use super::change::{Base, Change, FileChange, FileEdit};
use super::earlier::Earlier;
use super::entries::{Entries, Implied};
use crate::ids::OperationId;

impl Serialize for Change {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.is_plain() {
            return self.files.serialize(serializer);
        }
        let Self { files, edits, undo, instead_of, behind, entries, implied, earlier, is_temporary, purpose: _ } = self.clone();
        Stored { files, edits, undo, instead_of, behind, entries, implied, earlier, is_temporary }.serialize(serializer)
    }
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Stored {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    files: Vec<FileChange>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    edits: Vec<FileEdit>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    undo: Vec<FileEdit>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    instead_of: Option<Box<Change>>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    behind: Option<OperationId>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    entries: Option<Entries>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    implied: Vec<Implied>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    earlier: Option<Box<Earlier>>,
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    is_temporary: bool,
}

impl<'de> Deserialize<'de> for Change {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;

        impl<'de> Visitor<'de> for Either {
            type Value = Change;

            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("an array of files, or an object with files and edits")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, files: A) -> Result<Change, A::Error> {
                Vec::deserialize(SeqAccessDeserializer::new(files)).map(Change::of_files)
            }

            fn visit_map<A: MapAccess<'de>>(self, members: A) -> Result<Change, A::Error> {
                let Stored { files, edits, undo, instead_of, behind, entries, implied, earlier, is_temporary } =
                    Stored::deserialize(MapAccessDeserializer::new(members))?;
                Ok(Change { files, edits, undo, instead_of, behind, entries, implied, earlier, is_temporary, purpose: None })
            }
        }

        deserializer.deserialize_any(Either)
    }
}

/// A row of `request_path`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathRow {
    pub path: String,
    /// The change deletes the file. Releases up to 2a794981 also set it for an edited file.
    pub deletes: bool,
    /// JSON of the places that are edited; `None`: the whole file.
    pub places: Option<String>,
    /// Whether the change creates the file, so that the file belongs to this access.
    pub creates: bool,
}

/// Stands for all files of the layout, because only the round knows which of them a request changes. No request may write this path.
pub const LAYOUT_FILES: &str = ".git/files of the layout";

impl Change {
    /// The rows of `request_path`, which the claim reads. A change that replaces a whole file of the layout does not share a batch with
    /// changes of entries.
    pub fn path_rows(&self, is_layout_file: impl Fn(&str) -> bool) -> Vec<PathRow> {
        let whole = |file: &FileChange| PathRow {
            path: file.path.clone(),
            deletes: file.content.is_none(),
            places: None,
            creates: file.content.is_some() && !matches!(file.base, Some(Base::Sha256(_))),
        };
        let edited = |path: &str, places| PathRow { path: path.to_owned(), deletes: false, places, creates: false };
        let mut rows: Vec<PathRow> = self.all_files().map(whole).collect();
        for (path, edits) in self.all_edits_by_path() {
            let places: Vec<Edit> = edits.into_iter().map(place_of).collect();
            rows.push(edited(path, Some(serde_json::to_string(&places).unwrap_or_default())));
        }
        let replaces_layout_file = self.all_files().any(|file| is_layout_file(&file.path));
        if replaces_layout_file || self.entries.is_some() {
            rows.push(edited(LAYOUT_FILES, (!replaces_layout_file).then(|| "[]".into())));
        }
        rows
    }
}

/// The edit without the value that it writes. This is enough to find collisions.
pub fn place_of(edit: Edit) -> Edit {
    let action = match edit.action {
        Action::Set(_) | Action::Unset => Action::Unset,
        Action::Add { value, by } | Action::Remove { value, by } => {
            let named = by.as_ref().and_then(|key| Some((key.clone(), value.get(key)?.clone())));
            Action::Remove { value: named.map_or(value, |pair| Value::Object(Map::from_iter([pair]))), by }
        }
    };
    Edit { action, was: None, create: false, ..edit }
}
