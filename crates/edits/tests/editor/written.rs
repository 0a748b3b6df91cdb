//! Edits as requests write them, and their descriptions.

use edits::{Edit, apply, collide, describe, holds};
use serde_json::{Value, json};

fn edit(written: Value) -> Edit {
    serde_json::from_value(written).expect("an edit")
}

#[test]
fn an_edit_is_serialized_as_it_was_read() {
    for written in [
        json!({"at": ["members"], "add": "ann@example.com"}),
        json!({"add": {"user": "ann", "role": "admin"}, "by": "user", "create": true}),
        json!({"at": ["teams", {"name": "core"}, "owner"], "set": null, "was": null, "format": "yaml", "document": 1}),
        json!({"at": ["limits", "cpu"], "unset": true, "was": 2}),
    ] {
        assert_eq!(serde_json::to_value(edit(written.clone())).expect("JSON"), written);
    }
}

#[test]
fn a_malformed_edit_is_refused_with_the_reason() {
    for (written, reason) in [
        (json!({"at": ["members"]}), "exactly one of"),
        (json!({"add": "ann", "remove": "ben"}), "exactly one of"),
        (json!({"add": "ann", "wass": 1}), "unknown field `wass`"),
        (json!({"add": "ann", "was": null}), "\"was\" is allowed only with"),
        (json!({"add": {"user": "ann"}, "by": "name"}), "does not have"),
        (json!({"at": ["members", 0], "unset": true}), "not by its position"),
        (json!({"at": [], "set": 1}), "ends with the key"),
    ] {
        let said = serde_json::from_value::<Edit>(written.clone()).expect_err("a refusal").to_string();
        assert!(said.contains(reason), "{written}: {said}");
    }
}

#[test]
fn a_description_names_a_list_once() {
    let edits = [
        edit(json!({"at": ["members"], "add": "ann@example.com"})),
        edit(json!({"at": ["members"], "remove": "ben@example.com"})),
        edit(json!({"at": ["teams", {"name": "core"}, "owner"], "set": "dan\n"})),
        edit(json!({"at": ["limits", "a.b"], "unset": true})),
    ];
    assert_eq!(describe(&edits), r#"members + ann@example.com, − ben@example.com, teams[name=core].owner = "dan\n", − limits."a.b""#);
}

#[test]
fn edits_collide_if_one_contains_the_position_of_the_other() {
    let ann = json!({"at": ["members"], "add": "ann"});
    let admin = json!({"at": ["members"], "add": {"user": "ann", "role": "admin"}, "by": "user"});
    for (a, b, expected) in [
        (&ann, json!({"at": ["members"], "add": "ben"}), false),
        (&ann, json!({"at": ["members"], "remove": "ann"}), true),
        (&ann, json!({"at": ["owners"], "remove": "ann"}), false),
        (&ann, json!({"at": ["members"], "unset": true}), true),
        (&admin, json!({"at": ["members"], "add": {"user": "ben", "role": "admin"}, "by": "user"}), false),
        (&admin, json!({"at": ["members", {"user": "ann"}, "role"], "set": "dev"}), true),
        (&admin, json!({"at": ["members", {"user": "ben"}, "role"], "set": "dev"}), false),
    ] {
        let a = edit(a.clone());
        let b = edit(b);
        assert_eq!((collide(&a, &b), collide(&b, &a)), (expected, expected), "{a:?} {b:?}");
    }
}

#[test]
fn a_refused_request_does_not_change_a_plain_list() {
    let ann = edit(json!({"add": "ann"}));
    let two_lines = edit(json!({"add": "a\nb"}));
    let ben_goes = edit(json!({"remove": "ben"}));
    let members = [vec![ann.clone()], vec![ben_goes, two_lines], vec![ann.clone()]];
    let applied = apply("admins.txt", Some("# who may enter\r\nben # lead\r\n"), &members);
    assert_eq!(applied.text.as_deref(), Some("# who may enter\r\nben # lead\r\nann\r\n"));
    let changed: Vec<_> = applied.outcomes.iter().map(|outcome| outcome.as_ref().ok().map(|result| result.changed)).collect();
    assert_eq!(changed, [Some(true), None, Some(false)]);
    assert_eq!(holds("admins.txt", applied.text.as_deref(), &[ann]), Ok(true));
}
