//! Setting a whole list or map keeps the lines and comments of its unchanged entries.

use edits::{Action, Edit, apply, holds};
use proptest::prelude::*;
use proptest::sample::subsequence;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

/// Sets the value at the place, with the present one as `was`. The edit must hold afterwards, and its inverse must restore the value.
#[track_caller]
fn set_at(path: &str, text: &str, at: &Value, value: &Value) -> String {
    let read = |text: &str| {
        let place: Edit = serde_json::from_value(json!({ "at": at, "unset": true })).expect("an edit");
        present(path, text, place)
    };
    let edit: Edit = serde_json::from_value(json!({ "at": at, "set": value, "was": read(text) })).expect("an edit");
    let mut applied = apply(path, Some(text), &[vec![edit.clone()]]);
    let result = applied.outcomes.remove(0).expect("the edit is applied");
    let after = applied.text.expect("a text");
    assert_eq!(holds(path, Some(&after), &[edit]), Ok(true), "{after}");
    let undone = apply(path, Some(&after), &[result.inverse]).text.expect("a text");
    assert_eq!(read(&undone), read(text), "{undone}");
    after
}

/// The value that an `unset` would restore.
fn present(path: &str, text: &str, unset: Edit) -> Value {
    match edits::inverse(path, Some(text), &[unset]).expect("the place can be read").remove(0).action {
        Action::Set(value) => value,
        other => panic!("{other:?}"),
    }
}

#[track_caller]
fn check(path: &str, text: &str, cases: &[(Value, &str)]) {
    for (value, expected) in cases {
        assert_eq!(set_at(path, text, &json!(["items"]), value), *expected, "{value}");
    }
}

#[test]
fn a_yaml_list_with_a_line_for_each_item() {
    let text = "items: # all\n  - a\n  # why b\n  - 'b'  # two\n  - c # three\nnext: 1\n";
    let cases = [
        (json!(["x", "b", "c"]), "items: # all\n  - x\n  # why b\n  - 'b'  # two\n  - c # three\nnext: 1\n"),
        (json!(["a", "b", "x"]), "items: # all\n  - a\n  # why b\n  - 'b'  # two\n  - x # three\nnext: 1\n"),
        (json!(["a", "x", "b", "c"]), "items: # all\n  - a\n  - x\n  # why b\n  - 'b'  # two\n  - c # three\nnext: 1\n"),
        (json!(["a", "b"]), "items: # all\n  - a\n  # why b\n  - 'b'  # two\nnext: 1\n"),
        (json!(["a", "c"]), "items: # all\n  - a\n  - c # three\nnext: 1\n"),
        (json!(["c", "a", "b"]), "items: # all\n  - c # three\n  - a\n  # why b\n  - 'b'  # two\nnext: 1\n"),
        (json!(["x", "c", "y", "b"]), "items: # all\n  - x\n  - c # three\n  - 'y'\n  # why b\n  - 'b'  # two\nnext: 1\n"),
        (json!([]), "items: [] # all\nnext: 1\n"),
    ];
    check("a.yaml", text, &cases);
}

#[test]
fn a_repeated_value_does_not_move() {
    let text = "items:\n- --in\n- a # input\n- --out\n- a # output\n";
    check("a.yaml", text, &[(json!(["--in", "b", "--out", "a"]), "items:\n- --in\n- b # input\n- --out\n- a # output\n")]);
}

#[test]
fn maps_in_a_list_are_changed_and_moved_with_their_comments() {
    let shop = "  # the store\n  - name: shop\n    tag: v1 # by the job\n    # port: 80\n";
    let cart = "  - {name: cart, tag: v1} # small\n";
    let item = |name: &str, tag: &str| json!({ "name": name, "tag": tag });
    let newer = shop.replace("v1", "v2");
    let cases = [
        (json!([item("shop", "v2"), item("cart", "v1")]), &*format!("items:\n{newer}{cart}")),
        (json!([item("cart", "v1"), item("shop", "v2")]), &*format!("items:\n{cart}{newer}")),
        (json!([item("shop", "v1"), item("cart", "v1"), item("pay", "v1")]), &*format!("items:\n{shop}{cart}  - {{name: pay, tag: v1}}\n")),
        (json!([item("shop", "v2")]), &*format!("items:\n{newer}")),
    ];
    check("a.yaml", &format!("items:\n{shop}{cart}"), &cases);
}

#[test]
fn inner_lists_move_together_with_the_outer_ones() {
    let text = "items:\n- name: a\n  to:\n  - p # one\n  - q # two\n- name: b\n";
    let value = json!([{ "name": "b" }, { "name": "a", "to": ["q", "p"] }]);
    check("a.yaml", text, &[(value, "items:\n- name: b\n- name: a\n  to:\n  - q # two\n  - p # one\n")]);
}

#[test]
fn a_whole_map_keeps_its_unchanged_pairs() {
    let text = "items:\n  z: 1 # last\n  # the list\n  list:\n    - a # one\n  old: 2\n";
    let expected = "items:\n  z: 1 # last\n  # the list\n  list:\n    - a # one\n    - b\n  new: 3\n";
    check("a.yaml", text, &[(json!({ "z": 1, "list": ["a", "b"], "new": 3 }), expected)]);
}

#[test]
fn a_list_inside_a_text_keeps_its_comments() {
    let text = "values: |\n  items:\n    - a # one\n    - b # two\n";
    let after = set_at("a.yaml", text, &json!(["values", "|yaml", "items"]), &json!(["b", "a", "c"]));
    assert_eq!(after, "values: |\n  items:\n    - b # two\n    - a # one\n    - c\n");
}

#[test]
fn an_unchanged_item_keeps_its_tag_and_its_line_ends() {
    let text = "items:\r\n  - !Ref a # one\r\n  - !Ref b\r\n  - c # three";
    check("a.yaml", text, &[(json!(["c", "a"]), "items:\r\n  - c # three\r\n  - !Ref a # one")]);
}

#[test]
fn lists_between_brackets() {
    check("a.yaml", "items: [ a,  'b', c ] # all\n", &[(json!(["c", "b", "a"]), "items: [ c,  'b', a ] # all\n")]);
    check("a.yaml", "items: [a, # one\n  b]\n", &[(json!(["b", "a"]), "items: [b,\n  a # one\n  ]\n")]);
    for (path, start, end, sign) in [
        ("a.yaml", "items: ", "", "#"),
        ("a.toml", "items = ", "", "#"),
        ("a.tf", "items = ", "", "//"),
        ("a.jsonc", "{\"items\": ", "}", "//"),
    ] {
        let file = |lines: &str| format!("{start}[\n{}  ]{end}\n", lines.replace('#', sign));
        let cases = [
            (json!(["a", "x", "c"]), &*file("  \"a\", # one\n  \"x\",\n  # why\n  \"c\" # three\n")),
            (json!(["a", "c", "x"]), &*file("  \"a\", # one\n  # why\n  \"c\", # three\n  \"x\"\n")),
            (json!(["c", "b", "a"]), &*file("  # why\n  \"c\", # three\n  \"b\",\n  \"a\" # one\n")),
        ];
        check(path, &file("  \"a\", # one\n  \"b\",\n  # why\n  \"c\" # three\n"), &cases);
    }
}

#[test]
fn tables_and_blocks() {
    let shop = "# the store\n[[items]]\nname = \"shop\" # ours\n";
    let cart = "[[items]]\nname = \"cart\"\n";
    let value = json!([{ "name": "cart" }, { "name": "shop" }]);
    check("a.toml", &format!("top = 1\n\n{shop}\n{cart}"), &[(value.clone(), &format!("top = 1\n\n{cart}\n{shop}"))]);
    let shop = "# the store\nitems {\n  name = \"shop\" # ours\n}\n";
    let cart = "items {\n  name = \"cart\"\n}\n";
    check("a.tf", &format!("top = 1\n\n{shop}\n{cart}"), &[(value, &format!("top = 1\n\n{cart}\n{shop}"))]);
}

#[test]
fn other_edits_of_the_list_in_the_same_batch_keep_the_comments_too() {
    let edit = |edit: Value| vec![serde_json::from_value::<Edit>(edit).expect("an edit")];
    let members = [
        edit(json!({ "at": ["items"], "add": "c" })),
        edit(json!({ "at": ["items"], "set": ["c", "b", "a"], "was": ["a", "b", "c"] })),
        edit(json!({ "at": ["items"], "add": "d" })),
    ];
    let applied = apply("a.yaml", Some("items:\n- a # one\n- b # two\n"), &members);
    assert_eq!(applied.text.as_deref(), Some("items:\n- c\n- b # two\n- a # one\n- d\n"));
}

fn names() -> impl Strategy<Value = Vec<&'static str>> {
    subsequence(vec!["ann", "ben", "cat", "dan", "eve", "fay"], 1..6).prop_shuffle()
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn each_item_that_stays_has_its_own_comments(old in names(), new in names(), form in 0..5_usize) {
        let (path, start, item, end) = [
            ("a.yaml", "items:\n", "  # above NAME\n  - NAME # behind NAME\n", ""),
            ("a.yaml", "items: [\n", "  # above NAME\n  NAME, # behind NAME\n", "  ]\n"),
            ("a.toml", "items = [\n", "  # above NAME\n  'NAME', # behind NAME\n", "]\n"),
            ("a.tf", "items = [\n", "  # above NAME\n  \"NAME\", # behind NAME\n", "]\n"),
            ("a.jsonc", "{\"items\": [\n", "  /* above NAME */\n  \"NAME\", // behind NAME\n", "]}\n"),
        ][form];
        let lines: String = old.iter().map(|name| item.replace("NAME", name)).collect();
        let after = set_at(path, &format!("{start}{lines}{end}"), &json!(["items"]), &json!(new));
        for name in old.iter().filter(|name| new.contains(name)) {
            prop_assert!(after.contains(&item.replace("NAME", name)), "{name}: {after}");
        }
    }
}
