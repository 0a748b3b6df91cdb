//! Names of people, which two persons write with different letter case.

use edits::{Cause, Edit, Format, apply, collide, inverse};
use serde_json::{Value, json};

fn edit(mut written: Value) -> Vec<Edit> {
    written["at"] = json!(["members"]);
    written["any_case"] = json!(true);
    vec![serde_json::from_value(written).expect("an edit")]
}

fn edited(text: &str, edits: &[Vec<Edit>]) -> String {
    let applied = apply("team.yaml", Some(text), edits);
    assert!(applied.outcomes.iter().all(Result::is_ok), "{:?}", applied.outcomes);
    applied.text.expect("a text")
}

#[test]
fn a_name_in_another_case_is_neither_added_twice_nor_kept() {
    let text = "members:\n  - Carl@example.com # since May\n  - ben\n";
    assert_eq!(edited(text, &[edit(json!({ "add": "carl@EXAMPLE.com" }))]), text);
    assert_eq!(edited(text, &[edit(json!({ "remove": "carl@example.com" }))]), "members:\n  - ben\n");
    let both = "members:\n  - carl@example.com\n  - ben\n  - Carl@example.com\n";
    assert_eq!(edited(both, &[edit(json!({ "remove": "carl@example.com" }))]), "members:\n  - ben\n");
    let again = [
        edit(json!({ "remove": "carl@example.com" })),
        edit(json!({ "add": "CARL@example.com" })),
        edit(json!({ "add": "carl@example.com" })),
    ];
    assert_eq!(edited(text, &again), "members:\n  - ben\n  - CARL@example.com\n");
}

#[test]
fn an_object_is_found_by_its_name_in_another_case() {
    let text = "members:\n  - {user: Ann, role: dev}\n  - {user: ben, role: dev}\n";
    let ann = |role: &str| json!({ "user": "ann", "role": role });
    assert_eq!(edited(text, &[edit(json!({ "add": ann("dev"), "by": "user" }))]), text);
    assert_eq!(edited(text, &[edit(json!({ "remove": ann("old"), "by": "user" }))]), "members:\n  - {user: ben, role: dev}\n");
    let other_role = apply("team.yaml", Some(text), &[edit(json!({ "add": ann("lead"), "by": "user" }))]);
    let why = other_role.outcomes[0].as_ref().expect_err("a refusal").to_string();
    assert!(
        why.contains("the list already has {user: Ann, role: dev}") || why.contains("the list already has {role: dev, user: Ann}"),
        "{why}"
    );
}

#[test]
fn letter_case_is_ignored_only_in_lists() {
    let set = json!({ "at": ["owner"], "set": "ann", "any_case": true });
    assert!(serde_json::from_value::<Edit>(set).expect_err("a refusal").to_string().contains("any_case"));
}

#[test]
fn names_are_compared_as_muster_compares_persons() {
    for (by_hand, name) in [("STRASSE@example.com", "straße@example.com"), ("mu\u{308}ller", "MÜLLER")] {
        let text = format!("members:\n  - {by_hand}\n");
        assert_eq!(edited(&text, &[edit(json!({ "add": name }))]), text);
    }
}

#[test]
fn an_object_with_the_right_values_is_found_among_two_spellings() {
    let text = "members:\n  - {user: ANN, role: dev}\n  - {user: Ann, role: lead}\n";
    assert_eq!(edited(text, &[edit(json!({ "add": { "user": "ann", "role": "lead" }, "by": "user" }))]), text);
}

/// Removes an entry and adds it again, after the file's other edits.
fn changed(text: &str, old: &Value, new: &Value) -> String {
    let old = edit(json!({ "remove": old, "by": "user" }));
    let new = edit(json!({ "add": new, "by": "user" }));
    edited(text, &[[old, new].concat()])
}

#[test]
fn an_entry_that_gets_another_role_keeps_its_line() {
    let dev = json!({ "user": "ann", "role": "dev" });
    let lead = json!({ "user": "ann", "role": "lead" });
    let text = "members:\n  - user: Ann  # since May\n    role: dev\n    phone: 7\n  - {user: ben, role: dev}\n";
    assert_eq!(changed(text, &dev, &lead), text.replacen("role: dev", "role: lead", 1));
    let other_keys = "members:\n  - user: Ann  # since May\n    phone: 7\n    end: may\n  - {user: ben, role: dev}\n";
    assert_eq!(changed(text, &dev, &json!({ "user": "ann", "end": "may" })), other_keys);
    let list = "members:\n  - user: Ann  # since May\n    roles: [dev]\n  - user: ben\n";
    let roles = |role: &str| json!({ "user": "ann", "roles": [role] });
    assert_eq!(changed(list, &roles("dev"), &roles("lead")), list.replace("[dev]", "[lead]"));
}

#[test]
fn an_entry_is_written_anew_if_its_line_does_not_tell_all() {
    let dev = json!({ "user": "ann", "role": "dev" });
    let lead = json!({ "user": "ann", "role": "lead" });
    let only_lead = "members:\n  - {user: ann, role: lead}\n";
    // A person removed the entry, or wrote it twice.
    assert_eq!(changed("members:\n", &dev, &lead), "members:\n  - user: ann\n    role: lead\n");
    assert_eq!(changed("members:\n  - {user: Ann, role: dev}\n  - {user: ann, role: old}\n", &dev, &lead), only_lead);
    // The removal names the whole entry, with all its keys.
    assert_eq!(changed("members:\n  - {user: ann, role: dev, sudo: true}\n", &json!({ "user": "ann" }), &lead), only_lead);
    // Without its own role, the entry would get that of the merge key.
    let merged = "leads: &leads {role: lead}\nmembers:\n  - {<<: *leads, user: ann, role: dev}\n";
    assert!(changed(merged, &dev, &json!({ "user": "ann", "end": "may" })).ends_with("members:\n  - {user: ann, end: may}\n"));
}

#[test]
fn edits_of_one_entry_are_applied_in_their_order() {
    let text = "members:\n  - {user: ann, role: dev}\n  - {user: ben, role: lead}\n";
    let by_role = edit(json!({ "remove": { "role": "lead" }, "by": "role" }));
    let old = json!({ "remove": { "user": "ann", "role": "dev" }, "by": "user" });
    let new = json!({ "add": { "user": "ann", "role": "lead" }, "by": "user" });
    assert_eq!(edited(text, &[[edit(old), by_role, edit(new)].concat()]), "members:\n  - {user: ann, role: lead}\n");
}

/// The edits of one request, exactly as written.
fn request(written: Value) -> Vec<Edit> {
    serde_json::from_value(written).expect("edits")
}

/// The removal and the addition that change the role of ann from dev to lead.
fn promotion() -> [Vec<Edit>; 2] {
    [("remove", "dev"), ("add", "lead")].map(|(action, role)| edit(json!({ action: { "user": "ann", "role": role }, "by": "user" })))
}

#[test]
fn an_edit_that_spells_the_name_differently_touches_the_same_entry() {
    let [old, new] = promotion();
    let others = request(json!([
        { "at": ["members"], "remove": { "user": "Ann" } },
        { "at": ["members", { "user": "Ann" }, "role"], "unset": true },
    ]));
    for other in others {
        let edits = [old.clone(), vec![other.clone()], new.clone()].concat();
        assert_eq!(edited("members: [{user: Ann, role: dev}]\n", &[edits]), "members: [{user: ann, role: lead}]\n");
        assert!(collide(&old[0], &other) && collide(&other, &old[0]));
        assert!(!collide(&Edit { any_case: false, ..old[0].clone() }, &other));
    }
}

#[test]
fn a_map_inside_an_entry_keeps_the_keys_that_the_request_does_not_name() {
    let file = |role: &str, perms: &str| format!("all: &all {{repo: admin}}\nmembers:\n  - {{user: ann, role: {role}, perms: {perms}}}\n");
    let ann = |role: &str, perms: &Value| json!({ "user": "ann", "role": role, "perms": perms });
    let read = json!({ "repo": "read" });
    let admin = json!({ "repo": "admin" });
    let ci = json!({ "ci": "run" });
    for (before, old, new, after) in [
        ("{repo: read, wiki: write}", &read, &read, "{repo: read, wiki: write}"),
        ("{repo: admin, wiki: write}", &admin, &read, "{repo: read, wiki: write}"),
        ("*all", &admin, &admin, "*all"),
        // A person raised the right by hand.
        ("{repo: admin, wiki: write}", &read, &read, "{repo: read, wiki: write}"),
        ("[read, admin]", &json!(["read"]), &json!(["read"]), "[read]"),
        // A right that only the old grant gave must end.
        ("{repo: read, ci: run, wiki: write}", &json!({ "repo": "read", "ci": "run" }), &read, "{repo: read, wiki: write}"),
        ("{<<: *all, repo: read, ci: run}", &json!({ "repo": "read", "ci": "run" }), &ci, "{ci: run}"),
        ("{repo: read, wiki: write}", &read, &json!({}), "{}"),
        ("{repo: read}", &read, &ci, "{ci: run}"),
        ("{repo: admin}", &json!("all"), &ci, "{ci: run}"),
    ] {
        assert_eq!(changed(&file("dev", before), &ann("dev", old), &ann("lead", new)), file("lead", after), "{before}");
    }
    let block = "members:\n  - user: ann  # since May\n    role: dev\n    perms:\n      repo: read\n";
    assert_eq!(changed(block, &ann("dev", &read), &ann("dev", &ci)), block.replace("repo: read", "ci: run"));
}

#[test]
fn an_entry_is_found_by_a_map_inside_it() {
    let text = "members:\n  - {user: ann, perms: {repo: read}}\n  - ben\n";
    let ann = json!({ "perms": { "repo": "read" }, "user": "ann" });
    assert_eq!(edited(text, &[request(json!([{ "at": ["members"], "remove": ann }]))]), "members:\n  - ben\n");
    assert_eq!(edited(text, &[request(json!([{ "at": ["members"], "add": ann }]))]), text);
    assert_eq!(edited(text, &[request(json!([{ "at": ["members", ann, "id"], "set": 7 }]))]), text.replace("}}", "}, id: 7}"));
}

#[test]
fn an_earlier_edit_of_the_entry_has_the_only_inverse_at_its_place() {
    let at = json!(["members", { "user": "ann" }, "role"]);
    let grant = [request(json!([{ "at": at, "set": "x" }])), promotion().concat()].concat();
    let text = "members:\n  - {user: ann, role: dev}\n";
    let mut back = inverse("team.yaml", Some(text), &grant).expect("an inverse");
    back.retain(|edit| edit.at == grant[0].at);
    assert_eq!(back, request(json!([{ "at": at, "set": "dev", "was": "x" }])));
    let [old, new] =
        [("remove", "lead"), ("add", "dev")].map(|(action, role)| edit(json!({ action: { "user": "ann", "role": role }, "by": "user" })));
    assert_eq!(edited(&edited(text, &[grant]), &[[old, new, back].concat()]), text);
}

#[test]
fn the_format_of_the_addition_is_checked() {
    let text = "members:\n  - {user: ann, role: dev, phone: 7}\n";
    let mut edits = promotion().concat();
    edits[1].format = Some(Format::Json);
    let applied = apply("t.yaml", Some(text), &[edits.clone()]);
    assert_eq!(applied.outcomes[0].as_ref().expect_err("a refusal").cause, Cause::TwoFormats { other: Format::Yaml });
    assert_eq!(applied.text.as_deref(), Some(text));
    edits[1].format = Some(Format::Yaml);
    assert_eq!(edited(text, &[edits]), text.replace("dev", "lead"));
}
