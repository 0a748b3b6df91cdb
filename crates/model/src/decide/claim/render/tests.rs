#![allow(clippy::unwrap_used)]
use serde_json::{Value, json};
use sha2::{Digest, Sha256};

use super::*;
use crate::request::{Base, Writes, replace, undo};

fn file(path: &str, content: Option<&str>, base: Option<Base>) -> FileChange {
    FileChange { path: path.into(), content: content.map(str::to_owned), base }
}

fn base() -> BaseFiles {
    let found = |content: &str| BaseFile {
        kind: Kind::File,
        blob_id: blob_id(content),
        sha256: Some("f".repeat(64)),
        text: Some(Ok(content.into())),
    };
    BTreeMap::from([("a/old".to_owned(), found("old")), ("a/list.txt".to_owned(), found("# team\nben\n"))])
}

fn grant_of(files: Vec<FileChange>) -> Change {
    Change::Grant(GrantChange::of(Writes::of_files(files)))
}

fn world(files: Vec<FileChange>) -> Rendered {
    render(&[(OperationId::new(), grant_of(files))], &base(), &["a/".to_owned()])
}

#[test]
fn a_blob_id_equals_the_one_of_git() {
    assert_eq!(blob_id(""), "e69de29bb2d1d6434b8b29ae775ad8c2e48c5391");
    assert_eq!(blob_id("hello\n"), "ce013625030ba8dba906f756967f9e9ca394464a");
}

#[test]
fn only_changed_files_are_rendered() {
    let idle = world(vec![file("a/old", Some("old"), None), file("a/gone", None, None)]);
    assert_eq!((idle.files.len(), idle.expelled.len(), idle.idle.len()), (0, 0, 1));
    let changed = world(vec![file("a/old", None, None), file("a/new", Some("x"), Some(Base::Absent))]);
    assert_eq!(changed.files.iter().map(|one| (one.path.as_str(), one.exists)).collect::<Vec<_>>(), [("a/old", true), ("a/new", false)]);
}

#[test]
fn a_request_that_does_not_fit_is_expelled_with_all_its_files() {
    for misfit in [
        file("b/x", Some("x"), None),
        file("a/old", Some("x"), None),
        file("a/old", Some("x"), Some(Base::Absent)),
        file("a/new", Some("x"), Some(Base::Sha256("f".repeat(64)))),
        file("a/old", Some("x"), Some(Base::Sha256("0".repeat(64)))),
        file("a/old", None, Some(Base::Written(blob_id("older")))),
    ] {
        let rendered = world(vec![file("a/fine", Some("y"), None), misfit]);
        assert_eq!((rendered.files.len(), rendered.expelled.len()), (0, 1), "{rendered:?}");
    }
    assert_eq!(world(vec![file("a/old", Some("x"), Some(Base::Sha256("f".repeat(64))))]).files.len(), 1);
    assert_eq!(world(vec![file("a/old", None, Some(Base::Written(blob_id("old"))))]).files.len(), 1);
}

#[test]
fn an_obstructed_path_refuses_only_its_own_request() {
    let entry = |mode: &str| BaseFile { kind: Kind::of_mode(mode), blob_id: "0".into(), sha256: None, text: None };
    let modes = [("a", "40000"), ("a/file", "100755"), ("a/folder", "040000"), ("a/link", "120000"), ("a/module", "160000")];
    let base: BaseFiles = modes.iter().map(|(path, mode)| ((*path).to_owned(), entry(mode))).collect();
    let edit = |path: &str, action: &str| {
        Change::Grant(serde_json::from_value(json!({ "edits": [{ "path": path, action: "ann", "create": action == "add" }] })).unwrap())
    };
    let whole = |path: &str, content| grant_of(vec![file(path, content, None)]);
    for (change, named) in [
        (whole("a/folder", Some("x")), Some("\"a/folder\" is a folder")),
        (whole("a/file/x/y", Some("x")), Some("\"a/file\" is a file")),
        (whole("a/link/x", Some("x")), Some("\"a/link\" is a symbolic link")),
        (whole("a/module/x", Some("x")), Some("\"a/module\" is a submodule")),
        (whole("a/link", Some("x")), Some("\"a/link\" is a symbolic link")),
        (whole("a/link", None), Some("\"a/link\" is a symbolic link")),
        (whole("a/module", None), Some("\"a/module\" is a submodule")),
        (edit("a/link", "remove"), Some("\"a/link\" is a symbolic link")),
        (edit("a/file/x.txt", "add"), Some("\"a/file\" is a file")),
        // These files are absent, so their deletion is already done.
        (whole("a/folder", None), None),
        (whole("a/file/x", None), None),
    ] {
        let innocent = (OperationId::new(), whole("a/new", Some("y")));
        let rendered = render(&[(OperationId::new(), change.clone()), innocent], &base, &["a/".to_owned()]);
        let reasons: Vec<&str> = rendered.expelled.iter().map(|one| one.reason.as_str()).collect();
        assert_eq!(
            reasons.iter().map(|reason| reason.contains(named.unwrap_or("nothing"))).collect::<Vec<_>>(),
            vec![true; usize::from(named.is_some())],
            "{change:?}: {reasons:?}"
        );
        assert_eq!(rendered.files.iter().map(|file| file.path.as_str()).collect::<Vec<_>>(), ["a/new"]);
    }
    let written = [(OperationId::new(), whole("a/b/c", Some("x"))), (OperationId::new(), whole("d/e", None))];
    assert_eq!(folders_written(&written).into_iter().collect::<Vec<_>>(), ["a", "a/b"]);
}

#[test]
fn a_refusal_names_the_hash_to_send() {
    let members = [(OperationId::new(), grant_of(vec![file("a/old", Some("x"), None)]))];
    let mut unhashed = base();
    unhashed.get_mut("a/old").unwrap().sha256 = None;
    assert_eq!(unexplained(&members, &unhashed), ["a/old"]);
    let refused = render(&members, &base(), &[String::new()]).expelled.remove(0);
    assert!(refused.reason.contains(&"f".repeat(64)) && refused.reason.contains("change.edits"), "{}", refused.reason);
}

#[test]
fn a_hash_that_differs_only_by_line_endings_is_explained() {
    let refused = |copy: &str| {
        let change = grant_of(vec![file("a/list.txt", Some("x"), Some(Base::Sha256(hex::encode(Sha256::digest(copy)))))]);
        let members = [(OperationId::new(), change)];
        assert_eq!(mismatched(&members, &base()).into_iter().collect::<Vec<_>>(), ["a/list.txt"]);
        render(&members, &base(), &[String::new()]).expelled.remove(0).reason
    };
    assert!(refused("# team\r\nben\r\n").contains("only the line endings differ"));
    assert!(!refused("# team\neve\n").contains("line endings"));
}

fn edits(members: &[Value]) -> (Rendered, Vec<OperationId>) {
    let change = |edits: &Value| Change::Grant(serde_json::from_value(json!({ "edits": edits })).unwrap());
    let members: Members = members.iter().map(|edits| (OperationId::new(), change(edits))).collect();
    (render(&members, &base(), &["a/".to_owned()]), members.into_iter().map(|(operation, _)| operation).collect())
}

#[test]
fn many_edits_of_a_file_give_one_new_content() {
    let add = |who: &str| json!([{ "path": "a/list.txt", "add": who }]);
    let (rendered, _) = edits(&[add("ann"), json!([{ "path": "a/list.txt", "remove": "ben" }]), add("eve")]);
    assert_eq!(rendered.expelled, []);
    let [file] = &rendered.files[..] else { panic!("{rendered:?}") };
    assert_eq!((file.content.as_deref(), file.exists, file.edits.len()), (Some("# team\nann\neve\n"), true, 3));
}

#[test]
fn a_request_with_a_refused_edit_changes_no_file() {
    let bad = json!([{ "path": "a/list.txt", "add": "eve" }, { "path": "a/missing.txt", "add": "eve" }]);
    let (rendered, operations) = edits(&[json!([{ "path": "a/list.txt", "add": "ann" }]), bad]);
    assert_eq!(rendered.files[0].content.as_deref(), Some("# team\nben\nann\n"));
    let [expelled] = &rendered.expelled[..] else { panic!("{rendered:?}") };
    assert_eq!((&expelled.operation, expelled.code), (&operations[1], "edit_refused"));
    assert!(expelled.reason.contains("a/missing.txt") && expelled.reason.contains("create"), "{}", expelled.reason);
}

#[test]
fn an_edit_that_changes_nothing_renders_no_file() {
    let (rendered, operations) =
        edits(&[json!([{ "path": "a/list.txt", "add": "ben" }]), json!([{ "path": "a/list.txt", "remove": "eve" }])]);
    assert_eq!(
        rendered,
        Rendered {
            idle: operations.into_iter().map(|operation| Idle { operation, looked_at: String::new() }).collect(),
            ..Rendered::default()
        }
    );
}

/// The text of `a/t.yaml` after this change, and the change as the store reads a grant.
fn after_round(text: &str, change: Change) -> (String, GrantChange) {
    let found = BaseFile { kind: Kind::File, blob_id: blob_id(text), sha256: None, text: Some(Ok(text.into())) };
    let base = BTreeMap::from([("a/t.yaml".to_owned(), found)]);
    let mut rendered = render(&[(OperationId::new(), change.clone())], &base, &["a/".to_owned()]);
    assert!(rendered.expelled.is_empty(), "{:?}", rendered.expelled);
    let stored = serde_json::to_value(rendered.learnt.pop().map_or(change, |(_, learnt)| learnt)).unwrap();
    (rendered.files.pop().and_then(|file| file.content).unwrap_or_else(|| text.to_owned()), serde_json::from_value(stored).unwrap())
}

/// Renders each grant as a change of the one before it, then the revoke. A grant is a list of edits of the key `role`.
fn assert_revoke_restores(start: &str, grants: &Value) {
    let mut text = start.to_owned();
    let mut granted = GrantChange::default();
    for mut edits in grants.as_array().unwrap().iter().cloned() {
        for edit in edits.as_array_mut().unwrap() {
            edit["path"] = json!("a/t.yaml");
            edit["at"] = json!(["role"]);
        }
        let wanted = serde_json::from_value(json!({ "edits": edits })).unwrap();
        (text, granted) = after_round(&text, Change::Grant(replace(&granted, wanted).unwrap()));
    }
    assert_eq!(after_round(&text, Change::Revoke(undo(&granted).unwrap())).0, start, "{grants}");
}

#[test]
fn a_revoke_restores_a_key_that_the_grant_set_twice() {
    for start in ["team: core\nrole: a\n", "team: core\n"] {
        for (first, second) in [("b", "c"), ("b", "b"), ("a", "b"), ("b", "a")] {
            assert_revoke_restores(start, &json!([[{ "set": first }, { "set": second }]]));
        }
    }
}

#[test]
fn a_revoke_does_not_restore_the_value_of_a_replaced_grant() {
    for grants in [
        json!([[{ "set": "x" }], [{ "set": "a" }]]),
        json!([[{ "set": "x" }], [{ "set": "b" }]]),
        json!([[{ "set": "x" }], [{ "set": "a" }], [{ "set": "b" }]]),
        json!([[{ "set": "b", "was": "a" }, { "set": "c" }], [{ "set": "b", "was": "a" }]]),
    ] {
        assert_revoke_restores("role: a\n", &grants);
    }
    assert_revoke_restores("team: core\n", &json!([[{ "set": "x" }], [{ "unset": true }]]));
}

#[test]
fn a_revoke_restores_the_same_key_in_each_document() {
    assert_revoke_restores("role: a\n---\nrole: b\n", &json!([[{ "set": "x", "document": 0 }, { "set": "x", "document": 1 }]]));
    assert_revoke_restores("team: core\n---\nrole: b\n", &json!([[{ "set": "x" }]]));
    assert_revoke_restores("role: a\n", &json!([[{ "set": "x", "document": 0 }]]));
}
