//! A change as the tables `operation_content`, `proposal` and `request_path` store it.
//!
//! ```text
//! [{"path": "a", "content": "x"}]                                          only whole files
//! {"edits": [...], "entries": {"listed": {"role": "admin"}}}               a grant by the places
//! {"edits": [..., {..., "was": "as it was at the plan"}], "entries": {"listed": {"keep_type": [0]}}}
//!                                                                          a change of values, with a condition and an option
//! ```
//!
//! Do not change these bytes. The hash of a request is made of them, so a repeated key would no longer find its request. The last release
//! also reads them while an upgrade runs.

use edits::{Action, Edit};
use places::Attributes;
use serde::de::value::{MapAccessDeserializer, SeqAccessDeserializer};
use serde::de::{Deserializer, Error, MapAccess, SeqAccess, Visitor};
use serde::{Deserialize, Serialize, Serializer};
use serde_json::{Map, Value, json};

use super::Request;
use super::change::{Change, GrantChange, RevokeChange, ValueChange};
use super::earlier::Earlier;
use super::entries::Implied;
use super::writes::{Base, FileChange, FileEdit, Writes};
use crate::ids::OperationId;
use crate::secrets::{InFile, NOT_SHOWN, Origin, shown_entry};
use crate::state;

// A change of values has no entries, so `entries` carries these members of `ValueChange`.
const WRITTEN_IN: &str = "written_in";
const LEFT_OUT: &str = "left_out";
const KEEP_TYPE: &str = "keep_type";
const KEEP_FORM: &str = "keep_form";
const ANYWAY: &str = "anyway";
/// The conditions of a change (`expects`) follow its edits, and have this text as their `was`.
const AS_PLANNED: &str = "as it was at the plan";

/// The members of all kinds of changes. Each kind reads only its own.
#[derive(Default, Serialize, Deserialize)]
// `remote` derives the object as functions of the type. The traits below choose between the array and the object.
#[serde(remote = "Self", deny_unknown_fields)]
pub(super) struct Stored {
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    files: Vec<FileChange>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    edits: Vec<FileEdit>,
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    undo: Vec<FileEdit>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    instead_of: Option<Writes>,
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

#[derive(Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
enum Entries {
    Listed(Attributes),
    Removed,
}

impl Stored {
    /// Whether the array of its files is the whole change.
    fn is_plain(&self) -> bool {
        let is_plain_file = |file: &FileChange| !matches!(file.base, Some(Base::Written(_)));
        let has_only_files = self.edits.is_empty() && self.entries.is_none() && self.implied.is_empty();
        let stands_alone = self.instead_of.is_none() && self.behind.is_none() && self.earlier.is_none() && !self.is_temporary;
        has_only_files && stands_alone && self.files.iter().all(is_plain_file)
    }

    fn into_change(self, action: state::Action) -> Change {
        match action {
            state::Action::Change => Change::Value(self.into()),
            state::Action::Grant => Change::Grant(self.into()),
            state::Action::Revoke => Change::Revoke(self.into()),
        }
    }
}

impl Change {
    /// Reads the content of a request with this action.
    pub fn from_stored(action: state::Action, content: &str) -> serde_json::Result<Self> {
        serde_json::from_str(content).map(|stored: Stored| stored.into_change(action))
    }
}

impl From<Stored> for Writes {
    fn from(Stored { files, edits, .. }: Stored) -> Self {
        Self { files, edits }
    }
}

impl From<Stored> for ValueChange {
    fn from(Stored { files, mut edits, undo, entries, .. }: Stored) -> Self {
        let members = match entries {
            Some(Entries::Listed(members)) => members,
            Some(Entries::Removed) | None => Attributes::new(),
        };
        let written_in = members.get(WRITTEN_IN).and_then(|all| Vec::deserialize(all).ok()).unwrap_or_default();
        let left_out = members.get(LEFT_OUT).and_then(|all| Vec::deserialize(all).ok()).unwrap_or_default();
        let keep_type = members.get(KEEP_TYPE).and_then(|all| Vec::deserialize(all).ok()).unwrap_or_default();
        let keep_form = members.get(KEEP_FORM).and_then(|all| Vec::deserialize(all).ok()).unwrap_or_default();

        let is_condition = |file: &&FileEdit| matches!(&file.edit.was, Some(Some(was)) if *was == AS_PLANNED);
        // A change writes something, so without files its first edit is no condition.
        let count = edits.iter().skip(usize::from(files.is_empty())).rev().take_while(is_condition).count();
        let mut expects = edits.split_off(edits.len() - count);
        expects.iter_mut().for_each(|file| file.edit.was = None);
        Self {
            writes: Writes { files, edits },
            undo,
            left_out,
            written_in,
            keep_type,
            keep_form,
            expects,
            anyway: members.contains_key(ANYWAY),
        }
    }
}

impl From<Stored> for GrantChange {
    fn from(Stored { files, edits, undo, instead_of, entries, implied, earlier, is_temporary, .. }: Stored) -> Self {
        let listed = match entries {
            Some(Entries::Listed(attributes)) => Some(attributes),
            Some(Entries::Removed) | None => None,
        };
        Self { writes: Writes { files, edits }, listed, undo, instead_of, implied, earlier, is_temporary, is_restore: false, purpose: None }
    }
}

impl From<Stored> for RevokeChange {
    fn from(Stored { files, edits, undo, behind, entries, implied, .. }: Stored) -> Self {
        Self { writes: Writes { files, edits }, removes_entries: entries.is_some(), undo, behind, implied, undoing: None, purpose: None }
    }
}

impl From<Writes> for Stored {
    fn from(Writes { files, edits }: Writes) -> Self {
        Self { files, edits, ..Self::default() }
    }
}

impl From<GrantChange> for Stored {
    fn from(grant: GrantChange) -> Self {
        let GrantChange { writes, listed, undo, instead_of, implied, earlier, is_temporary, is_restore: _, purpose: _ } = grant;
        Self { entries: listed.map(Entries::Listed), undo, instead_of, implied, earlier, is_temporary, ..writes.into() }
    }
}

impl From<RevokeChange> for Stored {
    fn from(revoke: RevokeChange) -> Self {
        let RevokeChange { writes, removes_entries, undo, behind, implied, undoing: _, purpose: _ } = revoke;
        Self { entries: removes_entries.then_some(Entries::Removed), undo, behind, implied, ..writes.into() }
    }
}

impl From<Change> for Stored {
    fn from(change: Change) -> Self {
        match change {
            Change::Value(ValueChange { mut writes, undo, left_out, written_in, keep_type, keep_form, mut expects, anyway }) => {
                let mut members = Attributes::from_iter([
                    (WRITTEN_IN.to_owned(), json!(written_in)),
                    (LEFT_OUT.to_owned(), json!(left_out)),
                    (KEEP_TYPE.to_owned(), json!(keep_type)),
                    (KEEP_FORM.to_owned(), json!(keep_form)),
                ]);
                members.retain(|_, all| *all != json!([]));
                if anyway {
                    members.insert(ANYWAY.to_owned(), json!(true));
                }
                expects.iter_mut().for_each(|file| file.edit.was = Some(Some(AS_PLANNED.into())));
                writes.edits.append(&mut expects);
                Self { undo, entries: (!members.is_empty()).then_some(Entries::Listed(members)), ..writes.into() }
            }
            Change::Grant(grant) => grant.into(),
            Change::Revoke(revoke) => revoke.into(),
        }
    }
}

impl Serialize for Stored {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if self.is_plain() { self.files.serialize(serializer) } else { Self::serialize(self, serializer) }
    }
}

impl<'de> Deserialize<'de> for Stored {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        struct Either;

        impl<'de> Visitor<'de> for Either {
            type Value = Stored;

            fn expecting(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
                f.write_str("an array of files, or an object with files and edits")
            }

            fn visit_seq<A: SeqAccess<'de>>(self, files: A) -> Result<Stored, A::Error> {
                Ok(Stored { files: Vec::deserialize(SeqAccessDeserializer::new(files))?, ..Stored::default() })
            }

            fn visit_map<A: MapAccess<'de>>(self, members: A) -> Result<Stored, A::Error> {
                Stored::deserialize(MapAccessDeserializer::new(members))
            }
        }

        deserializer.deserialize_any(Either)
    }
}

impl Serialize for Request {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        Self::serialize(self, serializer)
    }
}

/// Reads the change last, because its kind depends on the action.
impl<'de> Deserialize<'de> for Request {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        let mut members = Map::deserialize(deserializer)?;
        let change: Option<Stored> = serde_json::from_value(members.remove("change").unwrap_or_default()).map_err(D::Error::custom)?;
        let request = Self::deserialize(Value::Object(members)).map_err(D::Error::custom)?;
        Ok(Self { change: change.map(|stored| stored.into_change(request.action)), ..request })
    }
}

/// A row of `request_path`.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct PathRow {
    pub path: String,
    /// The change deletes the file. In old rows it is also true for an edited file.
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
        if replaces_layout_file || self.has_entries() {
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
            let entry = named.map_or(value, |pair| Value::Object(Map::from_iter([pair])));
            Action::Remove { value: told_apart(shown_entry(&edit.at, &entry, InFile::guessed(Origin::Stored)), &entry), by }
        }
    };
    Edit { action, was: None, create: false, ..edit }
}

/// Adds a short hash to each text that has lost a secret. Otherwise two entries with different secrets would be the same place.
fn told_apart(shown: Value, entry: &Value) -> Value {
    match shown {
        _ if shown == *entry => shown,
        // It is a place already.
        Value::String(_) if entry.as_str().is_some_and(|text| text.contains(NOT_SHOWN)) => entry.clone(),
        Value::String(text) => format!("{text}~{}", hex::encode(&super::canonical::hash(entry)[..4])).into(),
        Value::Array(items) => items.into_iter().enumerate().map(|(at, item)| told_apart(item, &entry[at])).collect(),
        Value::Object(pairs) => {
            Value::Object(pairs.into_iter().map(|(key, value)| (key.clone(), told_apart(value, &entry[&key]))).collect())
        }
        other => other,
    }
}
