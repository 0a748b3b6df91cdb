//! `entry_template` and `path_template` as places.

use places::Places;
use serde_json::{Value, json};

use crate::repository::{Repository, grant, revoke};

fn of(template: Value, files: &[(&str, &str)]) -> Repository {
    Repository::of(Places::of_entry_template(&template).unwrap(), files)
}

#[test]
fn a_file_of_a_path_template_is_an_access() {
    let paths = ["access/core%2Fdb/ann%40x.json", "access/core%2Fdb/ann@x.json", "access/vpn/a/b.json", "access/vpn/ben.json"];
    let mut files = Repository::of(Places::of_path_template("access/{target_key}/{subject_id}.json"), &paths.map(|path| (path, "")));
    assert_eq!(files.accesses().into_keys().collect::<Vec<_>>(), [revoke("ann@x", "core/db").access, revoke("ben", "vpn").access]);
    assert_eq!(files.does(revoke("Ann@x", "core/db")).edits.keys().collect::<Vec<_>>(), paths[..2]);
    assert_eq!(files.files.keys().collect::<Vec<_>>(), paths[2..]);
    assert_eq!(files.places.target_of_path(paths[0]).as_deref(), Some("core/db"));
    assert_eq!((files.places.needs_texts(), files.places.fixed_starts()), (false, vec!["access/".to_owned()]));
    let mut files = Repository::of(Places::of_path_template("{target_key}-{subject_id}"), &[("a-b-c", "")]);
    assert_eq!(files.accesses().len(), 1);
    files.does(revoke("c", "a-b"));
    assert!(files.files.is_empty());
}

#[test]
fn an_entry_template_creates_only_with_create_and_has_no_wildcards() {
    let mut template = json!({ "path": "t/{target_key}.yaml", "at": ["*"], "value": "{x}{subject_id}" });
    let mut files = of(template.clone(), &[("t/web.yaml", "m: ['{x}ann']\n")]);
    files.refuses(grant("ann", "a@b", json!({})), "the file does not exist");
    files.refuses(grant("ann", "web", json!({})), "does not exist");
    template["create"] = true.into();
    let mut files = of(template, &[]);
    files.does(grant("ann", "a@b", json!({})));
    assert_eq!(edits::documents("a.yaml", &files.files["t/a%40b.yaml"], None).unwrap(), [json!({ "*": ["{x}ann"] })]);
}

#[test]
fn the_name_identifies_an_object_of_an_entry_template() {
    let value = json!({ "user": "{subject_id}", "role": "{attributes.role}", "note": "level {attributes.level}", "by": "muster" });
    let text = "m:\n- user: Ann\n  role: [a]\n  note: level 3 # May\n  by: muster\n- user: ben\n";
    let mut files = of(json!({ "path": "{target_key}.yaml", "at": ["m"], "value": value }), &[("db.yaml", text)]);
    let check =
        |attributes: Value| files.places.check_grant(&revoke("ann", "db").access, attributes.as_object().unwrap()).map_err(String::from);
    assert_eq!(check(json!({ "role": "a", "level": 3, "by": "muster", "x": null })), Ok(()));
    assert!(check(json!({ "level": 3 })).unwrap_err().starts_with("attributes.role is missing; the partition"));
    assert!(check(json!({ "role": "a", "level": [3] })).unwrap_err().starts_with("attributes.level is not a text"));
    assert!(
        check(json!({ "role": "a", "level": 3, "by": "me" })).unwrap_err().contains("{attributes.by} to the partition's entry_template")
    );
    assert!(files.does(grant("ann", "db", json!({ "role": ["a"], "level": 3 }))).edits.is_empty());
    files.does(grant("ann", "db", json!({ "role": ["a"], "level": 4 })));
    assert_eq!(files.unreadable().len(), 1);
    files.refuses(grant("ben", "db", json!({})), "the list already has");
    files.does(revoke("BEN", "db"));
    assert_eq!(files.files["db.yaml"], "m:\n- user: Ann\n  role: [a]\n  note: level 4 # May\n  by: muster\n");
}

#[test]
fn a_request_cannot_change_the_entry_of_another_person() {
    let value = json!({ "user": "{subject_id}", "role": "{attributes.role}" });
    let places = of(json!({ "path": "teams/{target_key}.yaml", "at": ["members"], "value": value }), &[]).places;
    let why = |team: &str, edit: Value| {
        places.touches_others(&revoke("ann", "db").access, &format!("teams/{team}.yaml"), serde_json::from_value(edit).ok().as_ref())
    };
    let add = |user: &str| json!({ "at": ["members"], "add": { "user": user, "role": "admin" }, "by": "user" });
    let role = |user: &str| json!({ "at": ["members", { "user": user }, "role"], "set": "admin" });
    let contact = json!({ "at": ["contact"], "set": "ann" });
    for edit in [add("ann"), role("ann"), contact.clone()] {
        assert_eq!(why("db", edit), None);
    }
    for edit in [add("ben"), role("ben"), json!({ "at": ["members"], "unset": true }), Value::Null] {
        assert_eq!(why("db", edit), Some("also contains accesses of other people"));
    }
    for edit in [add("ann"), contact] {
        assert_eq!(why("web", edit), Some("contains the accesses of another target in the layout of the partition"));
    }
}
