//! The places of deploy jobs: documents by name, parts of texts, and variables. `muster set` tests their results.

use edits::{Edit, apply, collide, lasting, value_at};
use proptest::prelude::*;
use proptest::test_runner::RngSeed;
use serde_json::{Value, json};

fn edit(mut written: Value) -> Edit {
    if written.get("add").is_none() && written.get("set").is_none() {
        written["unset"] = json!(true);
    }
    serde_json::from_value(written).expect("an edit")
}

#[test]
fn all_names_of_one_place_collide_and_read_the_same_value() {
    let text = "kind: Service\nmetadata: {name: shop}\n---\nkind: Job\nmetadata: {name: shop}\nimage: &i r:5000/shop:v1\nagain: *i\n";
    let documents = [json!(null), json!(1), json!("Job/shop"), json!("job/shop"), json!("Job")];
    let places = [(json!(["image"]), "r:5000/shop:v1"), (json!(["image", "|tag"]), "v1")];
    let mut all = Vec::new();
    for (document, (at, value)) in documents.iter().flat_map(|document| places.iter().map(move |place| (document, place))) {
        all.push(edit(json!({ "at": at, "document": document })));
        assert_eq!(value_at("a.yaml", text, &all[all.len() - 1]), Ok(Some(json!(value))), "{document} {at}");
    }
    assert!(all.iter().all(|a| all.iter().all(|b| collide(a, b))));
    assert_eq!(value_at("a.yaml", text, &edit(json!({ "at": ["again", "|tag"] }))), Ok(Some(json!("v1"))));
    assert_eq!(value_at("a.yaml", text, &edit(json!({ "at": ["none"] }))), Ok(None));
    assert!(value_at("a.yaml", text, &edit(json!({ "at": ["image"], "document": "shop" }))).is_err());
    let of = |document: &str| edit(json!({ "at": ["image"], "document": document }));
    for (a, b) in [("Job/shop", "Job/cart"), ("shop", "cart"), ("Job/shop", "cart"), ("Job", "Service"), ("Job/shop", "Service")] {
        assert!(!collide(&of(a), &of(b)) && !collide(&of(b), &of(a)), "{a} and {b} are two documents");
    }
    assert!(collide(&of("Job"), &of("shop")) && collide(&of("Job/shop"), &of("shop")));
}

#[test]
fn a_beginning_collides_with_the_items_that_it_may_select() {
    let base = edit(json!({ "at": ["resources", { "^": "git/base" }, "|ref"] }));
    for (other, is_same) in [
        (json!({ "at": ["resources", { "^": "git/" }] }), true),
        (json!({ "at": ["resources", { "^": "git/more" }, "|ref"] }), false),
        (json!({ "at": ["resources"], "add": "git/base?ref=1" }), true),
        (json!({ "at": ["resources"], "add": "extra.yaml" }), false),
        (json!({ "at": ["resources"] }), true),
    ] {
        assert_eq!([collide(&base, &edit(other.clone())), collide(&edit(other.clone()), &base)], [is_same; 2], "{other}");
    }
}

#[test]
fn one_key_in_two_documents_must_land_twice() {
    let set = |name: &str| edit(json!({ "at": ["tag"], "set": "v2", "document": name }));
    assert_eq!(lasting(&[set("Job/a"), set("Job/b")]).len(), 2);
}

/// Release a482c83 reads an edit strictly, so it applies none with another member or value.
#[test]
fn a_stored_edit_of_a_new_kind_has_something_that_the_previous_release_refuses() {
    let is_known = |(name, value): (&String, &Value)| match name.as_str() {
        "document" => value.is_u64(),
        "format" => ["yaml", "json", "toml", "hcl", "lines"].iter().any(|known| value == known),
        "anchors" => value == "edit",
        name => ["at", "set", "unset", "was", "create"].contains(&name),
    };
    for (written, is_new) in [
        (json!({ "at": ["image", "|tag"], "set": "v2", "create": true }), true),
        (json!({ "at": ["list", { "^": "a" }, "|ref"] }), true),
        (json!({ "at": ["list", { "^": "a" }], "set": "ab" }), true),
        (json!({ "at": ["tag"], "document": "Job/a" }), true),
        (json!({ "at": ["tag"], "anchors": "all" }), true),
        (json!({ "at": ["TAG"], "format": "env" }), true),
        (json!({ "set": "2", "format": "text" }), true),
        (json!({ "at": ["a", "|yaml", { "name": "b" }, "c"], "set": "v2", "was": "v1", "document": 1, "anchors": "edit" }), false),
    ] {
        let read = edit(written.clone());
        let stored = json!(edit(written));
        let is_refused = !stored.as_object().expect("an object").iter().all(is_known);
        assert_eq!((is_refused, read.is_only_for_changes()), (is_new, is_new), "{stored}");
        assert_eq!(edit(stored), read);
    }
}

#[test]
fn the_refusal_of_a_number_for_a_variable_says_how_to_send_a_text() {
    let applied = apply(".env", Some("PORT=80\n"), &[vec![edit(json!({ "at": ["PORT"], "set": 8080, "format": "env" }))]]);
    let refusal = applied.outcomes[0].as_ref().expect_err("a refusal").to_string();
    assert!(refusal.ends_with("send a JSON string (command line: KEY=TEXT)"), "{refusal}");
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn any_variable_is_refused_or_read_back_and_other_lines_stay(old in "[a-c\"'$ #=\\\\é\n]{0,6}", new in "[a-c\"'$ #=\\\\é\n`]{0,6}") {
        for (format, start) in [("env", "# a\nB=1\nA="), ("dockerfile", "FROM x\nARG B=1 A="), ("text", "# a\n")] {
            let set = edit(json!({ "at": if format == "text" { json!([]) } else { json!(["A"]) }, "set": new, "format": format }));
            let before = format!("{start}{old}\n");
            let applied = apply("file", Some(&before), &[vec![set.clone()]]);
            let after = applied.text.expect("the file");
            if applied.outcomes[0].is_ok() {
                prop_assert_eq!(value_at("file", &after, &set), Ok(Some(json!(new))));
                prop_assert!(after.starts_with(start), "{:?}", after);
            } else {
                prop_assert_eq!(after, before);
            }
        }
    }
}
