//! A change and its rollback leave the file as it was.

use edits::{Action, Edit, Refusal, Return, apply, entries_at, value_at};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

fn edits(json: Value) -> Vec<Edit> {
    serde_json::from_value(json).expect("edits")
}

pub fn restore(path: &str, present: Option<&str>, earlier: Option<&str>, edits: &[Edit]) -> Result<Option<String>, Refusal> {
    edits::restore(path, present, earlier, &edits.iter().cloned().map(Return::Value).collect::<Vec<_>>())
}

/// `None`: the edits are refused.
fn changed(path: &str, text: Option<&str>, edits: &[Edit]) -> Option<String> {
    let mut applied = apply(path, text, &[edits.to_vec()]);
    applied.outcomes.remove(0).ok().and(applied.text)
}

/// The edits that a history of old and new values gives. `None`: no history keeps these values.
pub fn back(path: &str, before: Option<&str>, after: &str, edits: &[Edit]) -> Option<Vec<Edit>> {
    let undo = |edit: &Edit| match &edit.action {
        Action::Set(_) | Action::Unset => {
            let old = before.map_or(Ok(None), |text| value_at(path, text, edit)).ok()?;
            let was = value_at(path, after, edit).ok()?.filter(|value| !value.is_null());
            Some(Edit { action: old.map_or(Action::Unset, Action::Set), was: Some(was), create: false, ..edit.clone() })
        }
        Action::Add { value, by } | Action::Remove { value, by } => {
            let by = by.clone().or_else(|| value.as_object().filter(|pairs| pairs.len() == 1)?.keys().next().cloned());
            let action = match (
                before.map_or(Ok(None), |text| entries_at(path, text, &[edit]).remove(0)).ok()?,
                entries_at(path, after, &[edit]).remove(0).ok()?,
            ) {
                (Some(old), Some(new)) if old != new => return None,
                (Some(value), _) => Action::Add { value, by },
                (None, _) => Action::Remove { value: value.clone(), by },
            };
            Some(Edit { action, create: false, ..edit.clone() })
        }
    };
    edits.iter().map(undo).collect()
}

/// Each file has the keys `a` and `b` with unusual spellings, and the key `other` with the value `one`.
const FILES: [(&str, &str); 12] = [
    (
        "yaml",
        "# top\na: 0644 # mode\nb: no\nother: one\nm:\n  # about k\n  k: 'x'\nl:\n- q # first\n- p\n- 007\nenv:\n  - name: A\n    v: ~\n",
    ),
    ("yaml", "other: one\r\nm:\r\na:\r\nb: >-\r\n  two\r\n  lines\r\nl: [ q,p ]\r\nenv: []\r\nimage: \"r/s:v1\""),
    ("yaml", "\u{feff}{a: 2027-01-31, other: one, b: True, l: [p], m: {k: \"\\u0041\"}}\n"),
    ("yaml", "a: !!str 1\nb: &b 1e3\nother: one\nvalues: |\n  k: 0x1F # inner\nimage: r/s:v1\n"),
    ("json", "{\n\t\"a\": 1.10, // ratio\n\t\"other\": \"one\",\n\t\"l\": [\"q\", \"p\"],\n\t\"m\": {},\n\t\"b\": \"\\u00e9\\/\"\n}\n"),
    ("json", r#"{"a":null,"b":1E3,"other":"one","env":[{"name":"A","v":"1"}],"m":{"k":-0}}"#),
    (
        "toml",
        "a = 0o644\nother = \"one\"\nb = 1979-05-27 # day\nl = [\n  'q',\n  'p',\n]\n\n[m]\nk = '''x'''\n\n[[env]]\nname = \"A\"\nv = 1_000\n",
    ),
    ("hcl", "a     = var.size\nother = \"one\"\nb     = \"${local.x}-y\" # name\nl     = [\"q\", \"p\"]\n\nm {\n  k = <<EOT\nx\nEOT\n}\n"),
    ("env", "export a='x y' # first\nother=one\nb=${HOME}/x\nimage=r/s:v1"),
    ("dockerfile", "ARG a=\"1\" b=$X\nARG other=one\nFROM x\n"),
    ("lines", "# names\nq\n  p # second\n\n007"),
    ("text", "# version\n 1.10 # stable\n"),
];

fn any_edit() -> impl Strategy<Value = Value> {
    let one_of = |all: Value| proptest::sample::select(all.as_array().expect("a list").clone());
    let keys = json!([["a"], ["b"], ["a_long_new_key"], ["m", "k"], ["m", "n"], ["x", "y", "z"], ["env", {"name": "A"}, "v"],
        ["env", {"name": "B"}, "v"], ["values", "|yaml", "k"], ["image", "|tag"], []]);
    let values = json!(["v2", "1.10", "0644", "it's # so", "a\nb\n", "", 256, true, null]);
    let lists = json!([["l"], ["m", "list"], []]);
    let items = json!(["p", "q", "r", "007", {"name": "C"}]);
    prop_oneof![
        3 => (one_of(keys.clone()), one_of(values)).prop_map(|(at, value)| json!({ "at": at, "set": value, "create": true })),
        1 => one_of(keys).prop_map(|at| json!({ "at": at, "unset": true })),
        1 => (one_of(lists.clone()), one_of(items.clone())).prop_map(|(at, item)| json!({ "at": at, "add": item, "create": true })),
        1 => (one_of(lists), one_of(items)).prop_map(|(at, item)| json!({ "at": at, "remove": item })),
    ]
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 64, rng_seed: RngSeed::Fixed(72), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_change_and_its_rollback_leave_every_byte(asked in proptest::collection::vec(any_edit(), 1..4), exists in proptest::bool::weighted(0.9)) {
        for (format, text) in FILES {
            let before = exists.then_some(text);
            let mut change = Vec::<Edit>::new();
            for mut edit in asked.clone() {
                edit["format"] = format.into();
                let edit = serde_json::from_value::<Edit>(edit).ok().filter(|edit| !change.iter().any(|other| edits::collide(edit, other)));
                change.extend(edit.filter(|edit| changed("f", before, std::slice::from_ref(edit)).is_some_and(|after| after != text)));
            }
            let Some(after) = changed("f", before, &change).filter(|after| after != text) else { continue };
            let back = back("f", before, &after, &change).expect("known values");
            prop_assert_eq!(restore("f", Some(&after), before, &back), Ok(before.map(str::to_owned)), "{:?}", after);
            let later = |text: &str| text.replace("one", "two");
            prop_assert_eq!(restore("f", Some(&later(&after)), before, &back), Ok(before.map(later)), "{:?}", after);
        }
    }
}

#[test]
fn the_changes_of_others_stay() {
    let mode = json!([{ "at": ["mode"], "set": "0644", "was": 1 }]);
    let value = json!([{ "at": ["env", { "name": "B" }, "v"], "unset": true }]);
    let tag = json!([{ "at": ["image", "|tag"], "set": "v1" }]);
    let item = json!([{ "at": ["l"], "add": "b" }]);
    for (earlier, present, back, expected) in [
        (Some("mode: 0644\nuser: root\n"), "# new\nuser: app\nmode:  1 # why\n", &mode, "# new\nuser: app\nmode:  0644 # why\n"),
        (Some("env:\n- name: A\n"), "env:\n- {name: B, v: y}\n- name: A\n", &value, "env:\n- name: A\n"),
        (Some("env:\n- name: A\n"), "env:\n- name: A\n- name: B\n  v: z\n  w: z\n", &value, "env:\n- name: A\n- name: B\n  w: z\n"),
        (None, "env:\n  - name: B\n    v: z\nmore: 1\n", &value, "more: 1\n"),
        (Some("image: old/shop:v1\n"), "image: new/shop:v2\n", &tag, "image: new/shop:v1\n"),
        (Some("l: [c, 'b', a]\n"), "l: [c, a, d]\n", &item, "l: [c, 'b', a, d]\n"),
        (Some("kind: A\nmode: 0644\n"), "kind: B\n---\nkind: A\nmode: 1\n", &mode, "kind: B\n---\nkind: A\nmode: 0644\n"),
    ] {
        assert_eq!(restore("a.yaml", Some(present), earlier, &edits(back.clone())), Ok(Some(expected.to_owned())));
    }
}

#[test]
fn a_rollback_that_would_do_more_or_less_than_it_says_is_refused() {
    let back = edits(json!([{ "at": ["image", "tag"], "set": "v1" }]));
    for (earlier, present, cause) in [
        ("image: {tag: v0}", Some("image: {tag: v2}"), "has another value"),
        ("image: {tag: v1, digest: aa}", Some("image: {tag: v2, digest: bb}"), "newer image"),
        ("image: {tag: v1, name: shop}", Some("other: 1"), "image was removed"),
        ("image: {tag: v1}\nother: 1", None, "was deleted"),
        ("image: {tag: v1}", Some("image: &a {tag: v2}\nother: *a"), "anchor"),
        ("image: {tag: v1}", Some("image: {tag: v2}\nsops: {mac: x}"), "SOPS"),
    ] {
        let result = restore("a.yaml", present, Some(earlier), &back);
        assert!(result.as_ref().is_err_and(|refusal| refusal.to_string().contains(cause)), "{cause}: {result:?}");
    }
}

#[test]
fn a_map_or_an_item_that_a_person_has_written_returns_and_later_comments_stay() {
    let map = json!([{ "at": ["m"], "unset": true }]);
    let item = json!([{ "at": ["l"], "remove": { "n": "a" }, "by": "n" }]);
    for (earlier, present, place, expected) in [
        ("m:\n  # why\n  b: '1'\n  a: 2\nz: 1\n", "m: {c: 3}\nz: 1\n", &map, None),
        ("m: >-\n  one\n  two\nz: 1\n", "m: >-\n  one\n  three\nz: 1\n", &map, None),
        ("l:\n- n: a # first\n  v: 1\n- n: b\n", "l:\n- n: a # first\n  v: 2\n- n: b\n", &item, None),
        ("m:\n  a: 1\n  b: 1\n", "m:\n  a: 2\n  # later\n  b: 1\nz: 1\n", &map, Some("m:\n  a: 1\n  # later\n  b: 1\nz: 1\n")),
    ] {
        let result = edits::restore("a.yaml", Some(present), Some(earlier), &[Return::Place(edits(place.clone()).remove(0))]);
        assert_eq!(result, Ok(Some(expected.unwrap_or(earlier).to_owned())));
    }
}
