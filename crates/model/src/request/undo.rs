//! The change that undoes a grant.

use edits::{Action, Edit, Format};

use super::change::{GrantChange, RevokeChange};
use super::writes::{Base, FileChange, FileEdit, Writes, blob_id};

/// The change for a revoke without its own change. If parts of the grant cannot be undone, the error says for each part what to send.
///
/// A file that the grant created is deleted if it still has the content that the grant wrote. An added entry is removed.
pub fn undo(granted: &GrantChange) -> Result<RevokeChange, Vec<String>> {
    let writes = undo_part(granted, |_| true, |_| true)?;
    Ok(RevokeChange { writes, removes_entries: granted.listed.is_some(), ..RevokeChange::default() })
}

/// As [`undo`], for the chosen files and edits. It needs the whole grant to find the stored inverse of each edit.
pub(super) fn undo_part(
    granted: &GrantChange,
    has_file: impl Fn(&FileChange) -> bool,
    has_edit: impl Fn(&FileEdit) -> bool,
) -> Result<Writes, Vec<String>> {
    let mut undone = Writes::default();
    let mut problems = Vec::new();
    if granted.listed.is_some() {
        undone.edits.extend(granted.undo.iter().filter(|file| has_edit(file)).cloned());
    }
    for file in granted.writes.files.iter().filter(|file| has_file(file)) {
        match (&file.content, &file.base) {
            (Some(content), None | Some(Base::Absent | Base::Written(_))) => {
                let base = Some(Base::Written(blob_id(content)));
                undone.files.push(FileChange { path: file.path.clone(), content: None, base });
            }
            (Some(_), Some(Base::Sha256(_))) => problems.push(format!(
                "the grant replaced the file {:?}, which was there before; send \"change\" (command line: --change) with the new content of the file, or with \
                 \"edits\" that remove the entry",
                file.path
            )),
            (None, _) => problems.push(format!("the grant deleted the file {:?}; send \"change\" (command line: --change) with the content to restore", file.path)),
        }
    }
    for (file, inverse) in granted.writes.edits.iter().zip(inverses(granted)).rev().filter(|(file, _)| has_edit(file)) {
        let FileEdit { path, edit } = file;
        let takes_away = matches!(edit.action, Action::Remove { .. } | Action::Unset);
        let create = takes_away && granted.undo.iter().any(|seen| is_same_place(seen, file) && seen.edit.create);
        let opposed = opposite(edit).map(|back| back.map(|back| Edit { create, ..back }));
        match opposed.or(inverse.map(Some)) {
            Some(edit) => undone.edits.extend(edit.map(|edit| FileEdit { path: path.clone(), edit })),
            None => problems.push(format!(
                "the value in {path:?} before the grant ({}) is not known; send \"change\" (command line: --change) with the edits that undo the grant, and give \
                 \"was\" with the next grant (null: there was no value)",
                edits::describe(std::slice::from_ref(edit))
            )),
        }
    }
    if problems.is_empty() { Ok(undone) } else { Err(problems) }
}

/// For each of the grant's own edits, its inverse, if it sets or unsets a key and the old value is known.
///
/// The stored inverses are in reverse order and include those of `instead_of`. An edit that changed nothing has none. So each edit, in the
/// order of application, takes the oldest unused inverse at its place, if that one fits.
fn inverses(granted: &GrantChange) -> Vec<Option<Edit>> {
    let is_of_key = |seen: &&FileEdit| matches!(seen.edit.action, Action::Set(_) | Action::Unset);
    let stored: Vec<&FileEdit> = granted.undo.iter().filter(is_of_key).collect();
    let mut unused = stored.clone();
    let inverse = |file: &FileEdit| {
        let after = match &file.edit.action {
            Action::Set(value) => (!value.is_null()).then(|| value.clone()),
            Action::Unset => None,
            Action::Add { .. } | Action::Remove { .. } => return None,
        };
        let may_add_key = matches!((&file.edit.action, &file.edit.was), (Action::Set(_), None | Some(None)));
        let fits = |back: &Edit| if back.action == Action::Unset { may_add_key } else { back.was.as_ref() == Some(&after) };
        let oldest = unused.iter().rposition(|seen| is_same_place(seen, file));
        if let Some(at) = oldest.filter(|at| fits(&unused[*at].edit)) {
            return Some(unused.remove(at).edit.clone());
        }
        // The inverses at this place belong to other edits. So this edit found its own value, and the undo keeps it.
        let is_known = stored.iter().any(|seen| is_same_place(seen, file));
        is_known.then(|| Edit { was: Some(after), create: false, ..file.edit.clone() })
    };
    let replaced = granted.instead_of.iter().flat_map(|earlier| &earlier.edits);
    let mut all: Vec<Option<Edit>> = replaced.chain(&granted.writes.edits).map(inverse).collect();
    all.split_off(all.len() - granted.writes.edits.len())
}

/// An edit may omit its document, and an inverse names it only in a file with several documents.
pub(super) fn is_same_place(a: &FileEdit, b: &FileEdit) -> bool {
    a.path == b.path && a.edit.at == b.edit.at && a.edit.document.zip(b.edit.document).is_none_or(|(a, b)| a == b)
}

/// Checks whether a grant with these writes may expire: then Muster must be able to undo it. Only the files are checked, because the old
/// values of its edits are known only later.
pub fn can_expire(writes: &Writes) -> Result<(), Vec<String>> {
    undo(&GrantChange::of(Writes::of_files(writes.files.clone()))).map(|_| ())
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
        let mut granted: GrantChange = serde_json::from_value(written).unwrap();
        let edits_of = |writes: &Writes| writes.edits.iter().map(|file| file.edit.clone()).collect::<Vec<_>>();
        let applied = edits::apply("a.yaml", Some(text), &[edits_of(&granted.writes)]);
        let inverse = applied.outcomes[0].clone().unwrap().inverse;
        granted.undo = inverse.into_iter().map(|edit| FileEdit { path: "a.yaml".into(), edit }).collect();
        let revoked = edits::apply("a.yaml", applied.text.as_deref(), &[edits_of(&undo(&granted).unwrap().writes)]);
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
