//! Unusual forms of YAML: an edit changes no other value, or its refusal names the cause and the line.
#![allow(clippy::unwrap_used)]

use serde_json::{Value, json};

fn after(text: &str, edit: Value) -> Result<String, String> {
    let mut applied = edits::apply("a.yaml", Some(text), &[vec![serde_json::from_value(edit).unwrap()]]);
    applied.outcomes.remove(0).map(|_| applied.text.unwrap()).map_err(|why| why.to_string())
}

fn set(at: &[&str], value: &str) -> Value {
    json!({ "at": at, "set": value })
}

#[test]
fn a_block_text_at_the_end_of_a_file_keeps_its_last_character() {
    let owner = || set(&["data", "owner"], "me");
    for (before, edit, expected) in [
        ("data:\n  motd: |\n    hello", owner(), "data:\n  owner: me\n  motd: |\n    hello"),
        ("data:\r\n  motd: >+\r\n    hello", owner(), "data:\r\n  owner: me\r\n  motd: >+\r\n    hello"),
        ("data:\n  motd: |\n    hello", set(&["kind"], "x"), "kind: x\ndata:\n  motd: |\n    hello"),
        ("a: x\nmotd: |\n  hello", set(&["a"], "z"), "a: z\nmotd: |\n  hello"),
        ("motd: |\n  hello\nowner: me", json!({ "at": ["owner"], "unset": true }), "motd: |\n  hello\n"),
        ("motd: |\n  hello", set(&["motd"], "bye\n"), "motd: |\n  bye\n"),
        ("motd: |\n  a: b", set(&["motd", "|yaml", "c"], "d"), "motd: |\n  a: b\n  c: d"),
        // All programs read these in the same way.
        ("data:\n  motd: |-\n    hello", owner(), "data:\n  motd: |-\n    hello\n  owner: me"),
        ("data:\n  motd: |\n    hello\n", owner(), "data:\n  motd: |\n    hello\n  owner: me\n"),
    ] {
        assert_eq!(after(before, edit).as_deref(), Ok(expected), "{before:?}");
    }

    let refusal = after("- a\n- |\n  hello", json!({ "add": "z", "order": "append" })).unwrap_err();
    assert!(refusal.contains("the block text in line 2 ends the file without a line end"), "{refusal}");
}

#[test]
fn a_new_key_follows_the_blank_lines_that_belong_to_a_block_text() {
    for text in ["a: |\n  x\n    \n", "a: |-\n  x\n\n   \n", "a: >\n  x\n    \n", "a: |2\n     \n"] {
        assert_eq!(after(text, set(&["b"], "c")), Ok(format!("{text}b: c\n")));
    }
    assert_eq!(after("a: |\n  x\n  \n", set(&["b"], "c")).unwrap(), "a: |\n  x\nb: c\n  \n");
}

#[test]
fn the_first_key_of_an_empty_map_starts_its_line() {
    for (before, expected) in [("\t{}\n", "a: b\n"), ("  {}\n", "a: b\n"), ("--- {}\n", "---\na: b\n"), ("{}\n", "a: b\n")] {
        assert_eq!(after(before, set(&["a"], "b")).as_deref(), Ok(expected), "{before:?}");
    }
}

#[test]
fn a_refusal_names_the_cause_and_the_line() {
    for (text, at, said) in [
        ("a: 1\nName: !Ref Env\n", &["Name"][..], "line 2 has the YAML tag !Ref"),
        ("a: 1\nimage: !Sub \"${Reg}/api:v1\"\n", &["image", "|tag"], "line 2 has the YAML tag !Sub"),
        ("a: 1\nb: 2\na: 3\n", &["b"], "the key \"a\" appears twice in one map, the second time in line 3"),
        ("a: 1\nb:\u{a0}2\nc: 3\n", &["a"], "line 2 has a no-break space"),
        ("image:\n\u{a0}\u{a0}tag: v1\n", &["image", "tag"], "line 2 has a no-break space"),
    ] {
        let refusal = after(text, set(at, "v2")).unwrap_err();
        assert!(refusal.contains(said), "{refusal}");
    }
    assert_eq!(after("note: 5\u{a0}km\n", set(&["tag"], "v2")).unwrap(), "note: 5\u{a0}km\ntag: v2\n");
}
