//! The change that a request makes on the target branch. Each action has its own kind.

use std::collections::{BTreeMap, BTreeSet};

use edits::Edit;
use places::Attributes;
use serde::{Deserialize, Serialize};

use super::earlier::Earlier;
use super::entries::Implied;
use super::purpose::{Purpose, Undoing};
use super::stored::Stored;
use super::writes::{Base, FileChange, FileEdit, Writes, by_path};
use super::written_in::WrittenIn;
use crate::ids::OperationId;
use crate::state::Action;

/// The stored form does not name the action. So [`Change::from_stored`] needs it to read a change.
#[derive(Debug, Clone, PartialEq, Eq, Serialize)]
#[serde(into = "Stored")]
pub enum Change {
    Value(ValueChange),
    Grant(GrantChange),
    Revoke(RevokeChange),
}

/// The change of a request with the action `change`. It has no access, and is never undone.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct ValueChange {
    pub writes: Writes,
    /// The edits that remove the keys which it added. Known only after a round has rendered it.
    pub undo: Vec<FileEdit>,
    /// The positions of the edits whose lists had their items already. Known only after a round has rendered it.
    pub left_out: Vec<usize>,
    /// Only of a rollback: one for each edit.
    pub written_in: Vec<WrittenIn>,
    /// The positions of the edits whose texts get the type that their keys have. Empty after a round has rendered it.
    pub keep_type: Vec<usize>,
    /// The positions of the edits whose doubtful texts need a present value of the same form. Empty after a round has accepted them.
    pub keep_form: Vec<usize>,
    /// Conditions on keys that it does not set: each is an edit whose result the file must have. Of several for one key, one is enough.
    pub expects: Vec<FileEdit>,
    /// The sender accepts that an environment may not get these values, or only some of them.
    pub anyway: bool,
}

/// The change that gives an access, or replaces an access in force.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Stored", into = "Stored")]
pub struct GrantChange {
    pub writes: Writes,
    /// The places of the layout must list the person with these attributes.
    pub listed: Option<Attributes>,
    /// The edits that remove its listed entries, or that undo its edits without an old value. Known only after a round has rendered it.
    pub undo: Vec<FileEdit>,
    /// Undoes the grant of the access that this one replaces. It is applied first.
    pub instead_of: Option<Writes>,
    /// Known only after a round has rendered it.
    pub implied: Vec<Implied>,
    /// The state of the access before it. `None`: the person had no access.
    pub earlier: Option<Box<Earlier>>,
    /// The earlier state returns at its end.
    pub is_temporary: bool,
    /// Muster has asked for it, to restore the earlier state of an access. Not stored.
    pub is_restore: bool,
    /// Not stored.
    pub purpose: Option<Purpose>,
}

/// The change that ends an access.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize)]
#[serde(into = "Stored")]
pub struct RevokeChange {
    pub writes: Writes,
    /// The access has entries in the places of a layout, and the round removes them.
    pub removes_entries: bool,
    /// The edits that undo its edits without an old value. Known only after a round has rendered it.
    pub undo: Vec<FileEdit>,
    /// The grant of the same access that was not merged when the revoke was admitted. If that grant is merged, the revoke undoes it.
    pub behind: Option<OperationId>,
    /// Known only after a round has rendered it.
    pub implied: Vec<Implied>,
    /// Set if Muster derived the change from the grant. Not stored.
    pub undoing: Option<Undoing>,
    /// Not stored.
    pub purpose: Option<Purpose>,
}

impl Change {
    /// The change of a request that names its files and edits.
    pub fn of(action: Action, writes: Writes) -> Self {
        match action {
            Action::Change => Self::Value(ValueChange { writes, ..ValueChange::default() }),
            Action::Grant => Self::Grant(GrantChange::of(writes)),
            Action::Revoke => Self::Revoke(RevokeChange { writes, ..RevokeChange::default() }),
        }
    }

    /// Whether its request has the action `change`.
    pub fn sets_values(&self) -> bool {
        matches!(self, Self::Value(_))
    }

    pub fn as_grant(&self) -> Option<&GrantChange> {
        match self {
            Self::Grant(grant) => Some(grant),
            Self::Value(_) | Self::Revoke(_) => None,
        }
    }

    pub fn writes(&self) -> &Writes {
        match self {
            Self::Value(value) => &value.writes,
            Self::Grant(grant) => &grant.writes,
            Self::Revoke(revoke) => &revoke.writes,
        }
    }

    pub fn writes_mut(&mut self) -> &mut Writes {
        match self {
            Self::Value(value) => &mut value.writes,
            Self::Grant(grant) => &mut grant.writes,
            Self::Revoke(revoke) => &mut revoke.writes,
        }
    }

    pub fn files(&self) -> &[FileChange] {
        &self.writes().files
    }

    pub fn edits(&self) -> &[FileEdit] {
        &self.writes().edits
    }

    /// See [`ValueChange::expects`].
    pub fn expects(&self) -> &[FileEdit] {
        match self {
            Self::Value(value) => &value.expects,
            Self::Grant(_) | Self::Revoke(_) => &[],
        }
    }

    /// The files with whose values a round compares the change: those of its conditions, and those from which a rollback has inherited.
    pub fn read_paths(&self) -> BTreeSet<&str> {
        let expected = self.expects().iter().map(|file| file.path.as_str());
        expected.chain(self.written_in().iter().filter_map(WrittenIn::inherited_from)).collect()
    }

    pub(super) fn set_expects(&mut self, expects: Vec<FileEdit>) -> Result<(), String> {
        let is_plain =
            |file: &FileEdit| matches!(file.edit.action, edits::Action::Set(_) | edits::Action::Unset) && file.edit.was.is_none();
        match self {
            Self::Value(value) if value.written_in.is_empty() && expects.iter().all(is_plain) => {
                value.expects = expects;
                Ok(())
            }
            _ => Err("change.expects does not fit the request; send the change as the action plan_promotion gives it".to_owned()),
        }
    }

    pub fn accepts_doubts(&self) -> bool {
        matches!(self, Self::Value(value) if value.anyway)
    }

    pub(super) fn accept_doubts(&mut self) -> Result<(), String> {
        match self {
            Self::Value(value) if !value.writes.edits.is_empty() => {
                value.anyway = true;
                Ok(())
            }
            _ => Err("change.anyway is only for the edits of the action \"change\"".to_owned()),
        }
    }

    /// The undoing edits that a round has found.
    pub fn undo(&self) -> &[FileEdit] {
        match self {
            Self::Value(value) => &value.undo,
            Self::Grant(grant) => &grant.undo,
            Self::Revoke(revoke) => &revoke.undo,
        }
    }

    fn instead_of(&self) -> Option<&Writes> {
        self.as_grant()?.instead_of.as_ref()
    }

    /// All files that are written or deleted, also those of the earlier grant.
    pub fn all_files(&self) -> impl Iterator<Item = &FileChange> {
        self.instead_of().into_iter().flat_map(|earlier| &earlier.files).chain(self.files())
    }

    /// All edits in the order in which they are done, also those that take back the earlier grant.
    pub fn all_edits(&self) -> impl Iterator<Item = &FileEdit> {
        self.instead_of().into_iter().flat_map(|earlier| &earlier.edits).chain(self.edits())
    }

    /// [`Self::all_edits`] by file, each list in its order.
    pub fn all_edits_by_path(&self) -> BTreeMap<&str, Vec<Edit>> {
        by_path(self.all_edits())
    }

    /// Gives the files of a change of values their new paths. `paths`: by the old ones.
    pub fn move_files(&mut self, paths: &BTreeMap<String, String>) {
        let Self::Value(ValueChange { writes, undo, written_in, expects, .. }) = self else { return };
        written_in.iter_mut().for_each(|earlier| earlier.move_source(paths));

        let of_files = writes.files.iter_mut().map(|file| &mut file.path);
        let of_edits = writes.edits.iter_mut().chain(undo).chain(expects).map(|file| &mut file.path);
        for path in of_files.chain(of_edits).chain(written_in.iter_mut().map(|earlier| &mut earlier.path)) {
            if let Some(new) = paths.get(path.as_str()) {
                path.clone_from(new);
            }
        }
    }

    /// Bytes that the change adds to a round.
    pub fn bytes(&self) -> usize {
        let files = self.all_files().map(|file| file.path.len() + file.content.as_ref().map_or(0, String::len));
        let edits = self
            .all_edits()
            .chain(self.expects())
            .map(|file| file.path.len() + serde_json::to_string(&file.edit).map_or(0, |text| text.len()));
        let listed = self.as_grant().and_then(|grant| grant.listed.as_ref());
        let entries = listed.map_or(0, |attributes| serde_json::to_string(attributes).map_or(0, |text| text.len()));
        files.sum::<usize>() + edits.sum::<usize>() + entries
    }
}

impl GrantChange {
    pub fn of(writes: Writes) -> Self {
        Self { writes, ..Self::default() }
    }

    /// Whether it names nothing to change. So it is with a grant whose content is not stored.
    pub fn is_empty(&self) -> bool {
        self.writes.is_empty() && self.listed.is_none()
    }

    /// The part that must stay on the branch while the access exists: the files that the grant created, and its entries. A file that
    /// existed before may be changed by other people.
    pub fn lasting(&self) -> Self {
        let is_own = |file: &&FileChange| file.content.is_some() && !matches!(file.base, Some(Base::Sha256(_)));
        let files = self.writes.files.iter().filter(is_own).map(|file| FileChange { base: None, ..file.clone() }).collect();
        let again = |file: &FileEdit| FileEdit { path: file.path.clone(), edit: Edit { was: None, ..file.edit.clone() } };
        let edits = self.writes.edits.iter().map(again).collect();
        Self { writes: Writes { files, edits }, listed: self.listed.clone(), ..Self::default() }
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    #[test]
    fn a_version_without_edits_cannot_read_stored_edits() {
        let files = json!([{ "path": "a", "content": "x" }, { "path": "b", "content": null, "base": { "sha256": "0" } }]);
        let change: GrantChange = serde_json::from_value(files.clone()).unwrap();
        assert_eq!(serde_json::to_value(&change).unwrap(), files);
        let edits = json!({ "edits": [{ "path": "a.yaml", "at": ["members"], "add": "ann" }] });
        let change: GrantChange = serde_json::from_value(edits.clone()).unwrap();
        assert_eq!(serde_json::to_value(&change).unwrap(), edits);
        assert!(serde_json::from_value::<Vec<FileChange>>(edits).is_err());
        let undone = Writes::of_files(vec![FileChange { path: "a".into(), content: None, base: Some(Base::Written("0".into())) }]);
        let stored = serde_json::to_value(&undone).unwrap();
        assert!(stored.is_object());
        assert_eq!(serde_json::from_value::<Writes>(stored).unwrap(), undone);
    }

    #[test]
    fn a_release_that_knows_no_conditions_checks_them_as_edits() {
        let edit = |edit| serde_json::from_value::<FileEdit>(edit).unwrap();
        let writes = Writes::of_edits(vec![edit(json!({ "path": "own.yaml", "at": ["tag"], "set": "v2" }))]);
        let expects =
            [json!({ "path": "a.yaml", "at": ["tag"], "set": "v1" }), json!({ "path": "a.yaml", "at": ["digest"], "unset": true })];
        let change = Change::Value(ValueChange { writes, expects: expects.map(edit).to_vec(), ..ValueChange::default() });
        let stored = serde_json::to_string(&change).unwrap();
        assert_eq!(Change::from_stored(Action::Change, &stored).unwrap(), change);

        let as_edits: Writes = serde_json::from_str(&stored).unwrap();
        for (text, lands) in [("tag: v1\n", true), ("tag: v3\n", false), ("tag: v1\ndigest: null\n", false), ("size: 1\n", false)] {
            let applied = edits::apply("a.yaml", Some(text), &[as_edits.edits_by_path()["a.yaml"].clone()]);
            assert_eq!((applied.outcomes[0].is_ok(), applied.text.as_deref()), (lands, Some(text)), "{text}");
        }
    }

    #[test]
    fn each_kind_of_change_keeps_its_stored_bytes() {
        let edits = r#"[{"at":["role"],"path":"a.yaml","set":"x"}]"#;
        let files = r#"[{"path":"a","content":null}]"#;
        let listed = r#""entries":{"listed":{"role":"x"}}"#;
        let implied = format!(r#""implied":[{{"target":"org","granted":{{{listed}}}}}]"#);
        let earlier = format!(r#""earlier":{{"granted":{files},"expires_at":null}}"#);
        let behind = r#""behind":"0189ffff-0000-7000-8000-000000000001""#;
        let common = format!(r#""files":{files},"edits":{edits},"undo":{edits}"#);
        for (action, stored) in [
            (Action::Change, format!("{{{common}}}")),
            (Action::Grant, format!(r#"{{{common},"instead_of":{files},{listed},{implied},{earlier},"is_temporary":true}}"#)),
            (Action::Revoke, format!(r#"{{{common},{behind},"entries":"removed","implied":[{{"target":"org","granted":null}}]}}"#)),
        ] {
            for stored in [stored.as_str(), files] {
                assert_eq!(serde_json::to_string(&Change::from_stored(action, stored).unwrap()).unwrap(), stored);
            }
        }
    }
}
