//! A single HCL block as a list of one item.
#![allow(clippy::unwrap_used)]

use serde_json::{Value, json};

const BLOCK: &str = "a = 1\nuser {\n  name = \"ann\"\n}\n";

fn after(text: &str, edits: Value) -> Result<String, String> {
    let mut applied = edits::apply("a.tf", Some(text), &[serde_json::from_value(edits).unwrap()]);
    applied.outcomes.remove(0).map(|_| applied.text.unwrap()).map_err(|why| why.to_string())
}

#[test]
fn remove_takes_a_single_block_only_if_it_matches_and_has_no_labels() {
    let remove = |name: &str| json!({ "at": ["user"], "remove": { "name": name } });
    assert_eq!(after(BLOCK, json!([remove("ann")])).unwrap(), "a = 1\n");
    assert_eq!(after(BLOCK, json!([remove("ben")])).unwrap(), BLOCK);
    assert_eq!(after(&format!("{BLOCK}user {{\n  name = \"ben\"\n}}\n"), json!([remove("ben")])).unwrap(), BLOCK);
    for other in ["user = { name = \"ann\" }\n", "user \"x\" {\n  name = \"ann\"\n}\n"] {
        assert!(after(other, json!([remove("ann")])).unwrap_err().contains("a list"));
    }
    let add = json!({ "at": ["user"], "add": { "name": "ben" }, "create": true });
    assert!(after(BLOCK, json!([remove("ann"), add])).unwrap_err().contains("but not added"));
}
