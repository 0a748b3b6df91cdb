//! Large and unreadable files: the work is limited, and a refusal names the reason.

use std::time::Instant;

use crate::team::{FORMATS, file, joins, leaves, read};
use edits::{Cause, Edit, Format, apply};
use serde_json::json;

fn refusal(path: &str, text: &str, edit: &Edit) -> String {
    let applied = apply(path, Some(text), &[vec![edit.clone()]]);
    assert_eq!(applied.text.as_deref(), Some(text));
    applied.outcomes[0].as_ref().expect_err("a refusal").to_string()
}

fn add() -> Edit {
    serde_json::from_value(json!({"at": ["members"], "add": "ann"})).expect("an edit")
}

#[test]
fn a_thousand_edits_of_one_file_are_applied() {
    a_thousand_edits(3_000);
}

/// `make bench-edits` runs it and prints its duration.
#[test]
#[ignore = "measures, and only a release build is fast"]
fn a_thousand_edits_of_a_long_file_are_applied() {
    a_thousand_edits(50_000);
}

fn a_thousand_edits(people: usize) {
    let mut names: Vec<String> = (0..people).map(|number| format!("person-{number}@department.example.com")).collect();
    names.sort_unstable();
    let names: Vec<&str> = names.iter().map(String::as_str).collect();
    for format in FORMATS {
        let text = file(format, 0, &names);
        let members: Vec<Vec<Edit>> = (0..1000)
            .map(|number| {
                if number % 2 == 0 { joins(format, &format!("person-{number}-new")) } else { leaves(format, names[number * people / 1000]) }
            })
            .map(|edit| vec![edit])
            .collect();
        let start = Instant::now();
        let applied = apply("team", Some(&text), &members);
        println!("{format}: 1,000 edits of {} bytes in {:?}", text.len(), start.elapsed());
        assert!(applied.outcomes.iter().all(|outcome| outcome.as_ref().is_ok_and(|result| result.changed)));
        let (_, listed) = read(format, &applied.text.expect("the file")).expect("a readable file");
        assert!(listed.is_sorted() && listed.iter().filter(|name| name.ends_with("-new")).count() == 500);
    }
}

#[test]
fn an_edit_that_cannot_be_written_does_not_stop_others() {
    // TOML has no null, which only shows when the file is written.
    let null: Edit = serde_json::from_value(json!({"at": ["members"], "add": [null]})).expect("an edit");
    let mut members: Vec<Vec<Edit>> = (0..50).map(|number| vec![joins(Format::Toml, &format!("new-{number}"))]).collect();
    members[17] = vec![joins(Format::Toml, "half"), null];
    let applied = apply("team.toml", Some("members = []\n"), &members);
    let refused: Vec<usize> = (0..50).filter(|at| applied.outcomes[*at].is_err()).collect();
    assert_eq!(refused, [17]);
    let text = applied.text.expect("the file");
    assert_eq!((text.matches("new-").count(), text.contains("half")), (49, false));
}

#[test]
fn a_deeply_nested_file_does_not_crash_the_editor() {
    let many = |piece: &str| piece.repeat(30_000);
    for (path, text) in [
        ("a.yaml", format!("members: []\nb: {}", many("["))),
        ("a.yaml", format!("members: []\nb: {}", many("{a: "))),
        ("a.yaml", format!("members: []\nb:\n  {}", many("- "))),
        ("a.json", format!("{{\"members\": [], \"b\": {}", many("["))),
        ("a.json", many("{\"a\":")),
        ("a.toml", format!("members = []\nb{} = 1\n", many(".b"))),
        ("a.toml", format!("members = []\n[b{}]\n", many(".b"))),
        ("a.toml", format!("members = []\nb = {}", many("[["))),
        ("a.toml", format!("members = []\nb = {}", many("{a="))),
        ("a.hcl", format!("members = []\nb = {}1\n", many("("))),
        ("a.hcl", format!("members = []\nb = {}1\n", many("!"))),
        ("a.hcl", format!("members = []\nb = {}1\n", many("1 + "))),
        ("a.hcl", format!("members = []\nb = x{}\n", many(".y"))),
        ("a.hcl", format!("members = []\nb = x{}\n", many("[0]"))),
        ("a.hcl", format!("members = []\nb = {}1\n", many("1 ? 1 : "))),
        ("a.hcl", format!("members = []\nb = \"{}\"\n", many("${\""))),
        ("a.hcl", format!("members = []\n{}", many("b {\n"))),
        ("a.hcl", format!("members = []\nb{} {{}}\n", many(" b"))),
    ] {
        let applied = apply(path, Some(&text), &[vec![add()]]);
        assert!(applied.text.is_some_and(|after| after == text || after.contains("ann")), "{path}");
    }
}

#[test]
fn a_refusal_names_the_file_the_position_and_the_cause() {
    let long = format!("members: []\n# {}", "x".repeat(5 * 1024 * 1024));
    let many = format!("[{}1]", "1,".repeat(200_000));
    let deep = format!("members: {}{}\n", "[".repeat(600), "]".repeat(600));
    for (path, text, said) in [
        ("a.yaml", long.as_str(), "a.yaml: members: the file has 5242894 bytes, and at most 4194304 can be edited"),
        ("a.json", many.as_str(), "a.json: members: the file has about 200000 entries, and at most 150000 can be edited"),
        ("a.yaml", deep.as_str(), "a.yaml: members: the file cannot be read as YAML: "),
        ("a.json", deep.trim_start_matches("members: "), "a.json: members: the file cannot be read as JSON: "),
        ("a.yaml", "members: [ben]\nmembers: []\n", "the key \"members\" appears twice in one map"),
        ("a.yaml", "a: 1\n<<<<<<< HEAD\nb: 1\n=======\nb: 2\n>>>>>>> x\n", "line 2 is a merge conflict marker"),
        ("a.yaml", "members: ben\n", "the edit needs a list there, but the file has text"),
        ("a.yaml", "owner: ben\n", "members does not exist; send \"create\" (command line: --create) to make it"),
        ("a.yaml", "members: &m [ben]\nb: *m\n", "repeats this part in another place"),
        ("a.yaml", "b: &b {members: []}\n<<: *b\n", "may come from another place through a merge key"),
        ("a.yaml", "members: []\n---\nmembers: []\n", "the file has 2 documents"),
        ("a.conf", "members = []\n", "the file name does not show the format"),
    ] {
        let refused = refusal(path, text, &add());
        assert!(refused.contains(said), "{said}\n{refused}");
    }
}

#[test]
fn an_edit_that_would_change_other_entries_is_refused() {
    let edit = |written| serde_json::from_value::<Edit>(written).expect("an edit");
    let scattered = "[a]\nx = 1\n\n[b]\ny = 2\n\n[a.c]\nz = 3\n";
    let said = refusal("a.toml", scattered, &edit(json!({"at": ["a"], "unset": true})));
    assert!(said.starts_with("a.toml: a: this cannot be written there: the file would have a different content, because"), "{said}");
    let only = apply("a.toml", Some("[[a.c]]\nz = 3\n\n[b]\n"), &[vec![edit(json!({"at": ["a", "c"], "remove": {"z": 3}}))]]);
    assert_eq!(only.text.as_deref(), Some("[b]\n"));
}

#[test]
fn a_set_is_refused_if_the_old_value_differs_from_was() {
    let edit = |written| serde_json::from_value::<Edit>(written).expect("an edit");
    let set = edit(json!({"at": ["owner"], "set": "ann", "was": "dan"}));
    assert_eq!(refusal("a.yaml", "owner: eve\n", &set), "a.yaml: owner: the value is eve, not dan as the request expects");
    let new = edit(json!({"at": ["owner"], "set": "ann", "was": null}));
    assert_eq!(refusal("a.yaml", "owner: eve\n", &new), "a.yaml: owner: the value is eve, not absent as the request expects");
}

#[test]
fn a_document_inside_a_text_is_refused_with_the_cause() {
    let edit = serde_json::from_value(json!({"at": ["users", "|yaml"], "add": "ann"})).expect("an edit");
    assert!(refusal("a.yaml", "users: >\n  [ben]\n", &edit).ends_with("only in a YAML block text with \"|\""));
    assert!(refusal("a.yaml", "users: |\n  [ben\n", &edit).contains("needs a text with one YAML document"));
}

#[test]
fn the_column_names_of_a_table_stay_its_first_line() {
    let edit: Edit = serde_json::from_value(json!({"add": "ann,dev", "order": "bytes"})).expect("an edit");
    let added = |text| apply("a.csv", Some(text), &[vec![edit.clone()]]).text.expect("the file");
    assert_eq!(added("user,role\nben,dev\ncat,dev\n"), "user,role\nann,dev\nben,dev\ncat,dev\n");
    assert_eq!(added("ben,dev\ncat,dev\n"), "ann,dev\nben,dev\ncat,dev\n");
}

#[test]
fn a_missing_file_is_created_only_if_an_edit_says_create() {
    let make = Edit { create: true, ..add() };
    for (path, text) in [
        ("a.yaml", "members:\n  - ann\n"),
        ("a.json", "{\n  \"members\": [\n    \"ann\"\n  ]\n}\n"),
        ("a.toml", "members = [\"ann\"]\n"),
        ("a.hcl", "members = [\"ann\"]\n"),
    ] {
        let applied = apply(path, None, &[vec![add()], vec![make.clone()]]);
        assert!(matches!(&applied.outcomes[0], Err(refusal) if refusal.cause == Cause::NoFile));
        assert_eq!(applied.text.as_deref(), Some(text));
        assert_eq!(apply(path, None, &[vec![leaves(Format::of(path).expect("a format"), "ann")]]).text, None);
    }
}

#[test]
fn aliases_are_replaced_only_within_the_limits() {
    let long = format!("a: &a {}\nb: [{}]\n", "x".repeat(1 << 20), "*a, ".repeat(9));
    let many = format!("a: &a [{}]\nb: [{}]\n", "1, ".repeat(600), "*a, ".repeat(600));
    let level = |number: usize| format!("a{number}: &a{number} [*a{}]\n", number - 1);
    let deep = format!("a0: &a0 1\n{}", (1..200).map(level).collect::<String>());
    for text in [long, many, deep] {
        let causes = [edits::settings(&text, Format::Yaml).err(), edits::documents("a.yaml", &text, None).err().map(|why| why.cause)];
        assert!(
            causes.iter().all(|cause| cause.as_ref().is_some_and(|cause| cause.to_string().contains("aliases replaced"))),
            "{causes:?}"
        );
    }
    let set: Edit = serde_json::from_value(json!({"at": ["b"], "set": 1})).expect("an edit");
    let level = |number: usize| format!("a{number}: &a{number} [{}]\n", format!("*a{}, ", number - 1).repeat(9));
    let repeating = format!("members: []\na0: &a0 1\n{}b: [*a11]\n", (1..12).map(level).collect::<String>());
    assert!(refusal("a.yaml", &repeating, &set).contains("aliases replaced") && edits::value_at("a.yaml", &repeating, &set).is_err());
    assert_eq!(edits::holds("a.yaml", Some(&repeating), &[add()]), Ok(false));
    let merging = "a: &a {x: 1, y: !!str 2}\nb: &b {<<: *a, x: 3}\nc: {<<: [*b, *a], z: 1.50}\n";
    assert_eq!(edits::settings(merging, Format::Yaml).expect("YAML")["c"], json!({ "x": 3, "y": "2", "z": 1.5 }));
}

#[test]
fn an_edit_has_at_most_100_steps() {
    let deep = |steps: usize| serde_json::from_value::<Edit>(json!({"at": vec!["a"; steps], "set": 1, "create": true})).expect("an edit");
    for (path, text) in [("a.yaml", "b: 1\n"), ("a.json", "{}")] {
        assert!(apply(path, Some(text), &[vec![deep(100)]]).outcomes[0].is_ok(), "{path}");
        for steps in [101, 100_000] {
            assert!(refusal(path, text, &deep(steps)).ends_with(&format!("has {steps} steps, but the limit is 100")));
        }
    }
}
