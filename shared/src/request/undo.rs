//! The change that undoes a grant.

use edits::{Action, Edit, Format};

use super::change::{Base, Change, FileChange, FileEdit, blob_id};

/// The change for a revoke without its own change. If parts of the grant cannot be undone, the error says for each part what to send.
///
/// A file that the grant created is deleted if it still has the content that the grant wrote. An added entry is removed, even if another
/// request also added it: the access must end.
pub fn undo(granted: &Change) -> Result<Change, Vec<String>> {
    let (mut undone, mut problems) = (Change::default(), Vec::new());
    for file in &granted.files {
        match (&file.content, &file.base) {
            (Some(content), None | Some(Base::Absent | Base::Written(_))) => {
                let base = Some(Base::Written(blob_id(content)));
                undone.files.push(FileChange { path: file.path.clone(), content: None, base });
            }
            (Some(_), Some(Base::Sha256(_))) => problems.push(format!(
                "the grant replaced the file {:?}, which was there before; send \"change\" with the new content of the file, or with \
                 \"edits\" that remove the entry",
                file.path
            )),
            (None, _) => problems.push(format!("the grant deleted the file {:?}; send \"change\" with the content to restore", file.path)),
        }
    }
    for FileEdit { path, edit } in granted.edits.iter().rev() {
        let seen = granted.undo.iter().find(|seen| seen.path == *path && seen.edit.at == edit.at).map(|seen| &seen.edit);
        let opposed = opposite(edit).map(|back| back.map(|back| Edit { create: seen.is_some_and(|seen| seen.create), ..back }));
        match opposed.or_else(|| seen.map(|seen| Some(seen.clone()))) {
            Some(edit) => undone.edits.extend(edit.map(|edit| FileEdit { path: path.clone(), edit })),
            None => problems.push(format!(
                "the value in {path:?} before the grant ({}) is not known; send \"change\" with the edits that undo the grant, and give \
                 \"was\" with the next grant (null: there was no value)",
                edits::describe(std::slice::from_ref(edit))
            )),
        }
    }
    if problems.is_empty() { Ok(undone) } else { Err(problems) }
}

/// Checks whether a grant with this change may expire: then Muster must be able to undo it. Only the files are checked, because the old
/// values of its edits are known only later.
pub fn can_expire(change: &Change) -> Result<(), Vec<String>> {
    undo(&Change::of_files(change.files.clone())).map(|_| ())
}

/// Whether the edit alone shows how to undo it. A removal from a TOML file does not: the tables around the removed value may disappear,
/// too, and the undo must create them again.
pub fn tells_its_opposite(file: &FileEdit) -> bool {
    let takes_away = matches!(file.edit.action, Action::Remove { .. } | Action::Unset);
    let format = file.edit.format.or_else(|| Format::of(&file.path));
    opposite(&file.edit).is_some() && !(takes_away && format == Some(Format::Toml))
}

/// The edit that undoes this one. `Some(None)`: there is nothing to undo. `None`: the old value is not known.
fn opposite(edit: &Edit) -> Option<Option<Edit>> {
    let (action, was) = match (&edit.action, &edit.was) {
        (Action::Add { value, by }, _) => (Action::Remove { value: value.clone(), by: by.clone() }, None),
        (Action::Remove { value, by }, _) => (Action::Add { value: value.clone(), by: by.clone() }, None),
        // The key belongs to this access, so it is removed with any value.
        (Action::Set(_), Some(None)) => (Action::Unset, None),
        (Action::Set(new), Some(Some(old))) => (Action::Set(old.clone()), Some(Some(new.clone()))),
        (Action::Unset, Some(Some(old))) => (Action::Set(old.clone()), Some(None)),
        (Action::Unset, Some(None)) => return Some(None),
        (Action::Set(_) | Action::Unset, None) => return None,
    };
    Some(Some(Edit { action, was, create: false, ..edit.clone() }))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::{Value, json};

    fn undone(granted: Value) -> Result<Value, Vec<String>> {
        undo(&serde_json::from_value(granted).unwrap()).map(|change| serde_json::to_value(change).unwrap())
    }

    #[test]
    fn a_revoke_undoes_the_edits_of_a_grant_in_reverse_order() {
        let granted = json!({ "edits": [
            { "path": "a.yaml", "at": ["roles", "ann"], "set": "dev", "was": null, "create": true },
            { "path": "a.yaml", "at": ["members"], "add": { "user": "ann", "role": "dev" }, "by": "user" },
            { "path": "a.yaml", "at": ["owner"], "set": "ann", "was": "ben" },
        ]});
        let expected = json!({ "edits": [
            { "path": "a.yaml", "at": ["owner"], "set": "ben", "was": "ann" },
            { "path": "a.yaml", "at": ["members"], "remove": { "user": "ann", "role": "dev" }, "by": "user" },
            { "path": "a.yaml", "at": ["roles", "ann"], "unset": true },
        ]});
        assert_eq!(undone(granted).unwrap(), expected);
    }

    #[test]
    fn a_revoke_restores_the_value_that_the_grant_found() {
        let granted = json!({ "edits": [{ "path": "a.yaml", "at": ["roles", "ann"], "set": "dev" }],
                              "undo": [{ "path": "a.yaml", "at": ["roles", "ann"], "unset": true }] });
        assert_eq!(undone(granted).unwrap(), json!({ "edits": [{ "path": "a.yaml", "at": ["roles", "ann"], "unset": true }] }));
    }

    #[test]
    fn a_revoke_restores_an_entry_that_the_grant_changed_twice() {
        let text = "members:\n  - {user: ann, role: dev}\n";
        let written = json!({ "edits": [
            { "path": "a.yaml", "at": ["members", { "user": "ann" }, "role"], "set": "x" },
            { "path": "a.yaml", "at": ["members"], "remove": { "user": "ann", "role": "dev" }, "by": "user" },
            { "path": "a.yaml", "at": ["members"], "add": { "user": "ann", "role": "lead" }, "by": "user" },
        ]});
        let mut granted: Change = serde_json::from_value(written).unwrap();
        let edits_of = |change: &Change| change.edits.iter().map(|file| file.edit.clone()).collect::<Vec<_>>();
        let applied = edits::apply("a.yaml", Some(text), &[edits_of(&granted)]);
        let inverse = applied.outcomes[0].clone().unwrap().inverse;
        granted.undo = inverse.into_iter().map(|edit| FileEdit { path: "a.yaml".into(), edit }).collect();
        let revoked = edits::apply("a.yaml", applied.text.as_deref(), &[edits_of(&undo(&granted).unwrap())]);
        assert_eq!(revoked.text.as_deref(), Some(text), "{:?}", revoked.outcomes);
    }

    #[test]
    fn a_revoke_restores_a_table_deleted_with_its_last_entry() {
        let gone = json!({ "path": "a.toml", "at": ["limits", "ann"], "unset": true, "was": { "cpu": 2 } });
        let seen = json!({ "path": "a.toml", "at": ["limits", "ann"], "set": { "cpu": 2 }, "was": null, "create": true });
        assert!(!tells_its_opposite(&serde_json::from_value(gone.clone()).unwrap()));
        assert_eq!(undone(json!({ "edits": [gone], "undo": [seen] })).unwrap(), json!({ "edits": [seen] }));
    }

    #[test]
    fn a_revoke_deletes_only_a_file_that_the_grant_created() {
        let created = json!([{ "path": "a", "content": "hello\n" }]);
        let expected = json!({ "files": [{ "path": "a", "content": null, "base": { "written": blob_id("hello\n") } }] });
        assert_eq!(undone(created).unwrap(), expected);
        for (granted, said) in [
            (json!([{ "path": "a", "content": "x", "base": { "sha256": "0" } }]), "was there before"),
            (json!([{ "path": "a", "content": null }]), "deleted the file"),
            (json!({ "edits": [{ "path": "a.yaml", "at": ["owner"], "set": "ann" }] }), "not known"),
        ] {
            let problems = undone(granted).unwrap_err();
            assert!(problems[0].contains(said) && problems[0].contains("send \"change\""), "{problems:?}");
        }
    }
}
