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
        ("m:\n  a: 1\n\tb: 2", &["m", "a"], "line 3 is indented by a tab"),
        ("m:\n  a: 1\n\t\n\t# c\n \tb: 2", &["m", "a"], "line 5 is indented by a tab"),
        ("image:\n\u{a0}\u{a0}tag: v1\n", &["image", "tag"], "line 2 has a no-break space"),
    ] {
        let refusal = after(text, set(at, "v2")).unwrap_err();
        assert!(refusal.contains(said), "{refusal}");
    }
    assert_eq!(after("note: 5\u{a0}km\n", set(&["tag"], "v2")).unwrap(), "note: 5\u{a0}km\ntag: v2\n");
}

#[test]
fn a_refusal_ends_with_the_line_that_is_in_the_way() {
    let anchors = "a: &x\n  k: 1\nb: *x\nc:\n  <<: *x";
    for (path, text, edit, cause, line) in [
        ("a.yaml", anchors, set(&["a", "k"], "x"), "a YAML anchor", 1),
        ("a.yaml", anchors, set(&["b", "new"], "x"), "a YAML anchor", 3),
        ("a.yaml", anchors, set(&["c", "new"], "x"), "a merge key", 5),
        ("a.yaml", "\u{feff}z: 1\r\na: b\r\n", set(&["a", "b"], "x"), "needs a map", 2),
        ("a.yaml", "z: 1\na:\n  b: c\n", set(&["a"], "x"), "has a map", 2),
        ("a.yaml", "z: |\n  y: 1\n  a: b\n", set(&["z", "|yaml", "a", "b"], "x"), "needs a map", 3),
        ("a.json", "{\n\"z\": 1,\n\"a\": 2\n}", json!({ "at": ["a"], "add": "x" }), "needs a list", 3),
        ("a.toml", "z = 1\n[t]\na = 2\n", set(&["t", "a", "b"], "x"), "needs a map", 3),
        ("a.hcl", "z = 1\na = 2\n", set(&["a", "b"], "x"), "needs a map", 2),
        ("a.env", "A=1\nB=2\nA=3\n", json!({ "at": ["A"], "set": "x", "format": "env" }), "more than once", 3),
    ] {
        let applied = edits::apply(path, Some(text), &[vec![serde_json::from_value(edit).unwrap()]]);
        let refusal = applied.outcomes[0].as_ref().unwrap_err().to_string();
        assert!(refusal.contains(cause) && refusal.ends_with(&format!(" (line {line})")), "{text:?}: {refusal}");
    }

    assert_eq!(edits::text_of(b"a: 1\nb: gr\xfcn\n".to_vec()), Err(edits::NotText { line: 2 }));
    assert_eq!(edits::text_of("b: grün\n".into()).as_deref(), Ok("b: grün\n"));
}

#[test]
fn a_removal_is_refused_if_later_lines_would_join_a_block_text() {
    let unset = |at: &[&str]| json!({ "at": at, "unset": true });
    for (text, at, line) in
        [("m:\n  s: |\n    x\n  k: old # funky\n     # more\n  n: 1", &["m", "k"][..], 2), ("s: |+\n  x\nk: old\n\nn: 1", &["k"], 1)]
    {
        let refusal = after(text, unset(at)).unwrap_err();
        assert!(refusal.contains(&format!("would join the block text in line {line};")), "{refusal}");
    }
    assert_eq!(after("s: |+\n  x\nk: old\nn: 1", unset(&["k"])).unwrap(), "s: |+\n  x\nn: 1");
}
