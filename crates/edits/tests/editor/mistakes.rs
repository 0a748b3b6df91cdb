//! A deploy keeps the type and the form of a value, and sets the key that was meant.

use edits::{Edit, apply, mistakes};
use serde_json::{Value, json};

fn result(before: &str, edits: Value) -> Result<String, String> {
    let edits: Vec<Edit> = serde_json::from_value(edits).expect("edits");
    let mistake = mistakes("a.yaml", before, &[&edits]).remove(0);
    let mut applied = apply("a.yaml", Some(before), &[edits]);
    mistake.map_or(applied.outcomes.remove(0), Err).map(|_| applied.text.expect("a file")).map_err(|refusal| refusal.to_string())
}

fn set(key: &str, value: &str) -> Value {
    json!([{ "at": Vec::from_iter(key.split('.')), "set": value }])
}

fn add(items: [&str; 2]) -> Value {
    items.map(|item| json!({ "at": ["args"], "add": item })).into()
}

#[test]
fn a_likely_mistake_is_refused_and_a_clear_edit_is_not() {
    for (before, edits, cause) in [
        ("image: {tag: v1}", set("tag", "v2"), Some("there is image.tag;")),
        ("shop: {image: {tag: v1}}", set("shop.tag", "v2"), Some("there is shop.image.tag;")),
        ("images: [{name: k, newTag: v1}]", set("newTag", "v2"), Some("there is images[name=k].newTag;")),
        ("image: {tag: v1}", json!([{ "at": ["tag"], "set": "v2", "create": true }]), None),
        ("image: {tag: v1}", json!([{ "at": ["tag"], "unset": true }]), Some("there is image.tag;")),
        ("image: {name: k}", json!([{ "at": ["name"], "unset": true }]), None),
        ("image: {tag: v1}", set("Tag", "v2"), Some("there is image.tag;")),
        ("web: {image: {tag: v1}}\njob: {}", set("job.tag", "v2"), None),
        ("replicaCount: 2", set("replicaCount", "3"), Some("write KEY:=3")),
        ("replicaCount: 2", set("replicaCount", "3x"), Some("write KEY:=NUMBER")),
        ("service: {port: 80}", set("service.port", "81"), Some("write KEY:=81")),
        ("replicaCount: 2", json!([{ "at": ["replicaCount"], "set": "3", "was": 2 }]), None),
        ("replicaCount: 2", set("replicaCount", "${REPLICAS}"), None),
        ("replicaCount: '2'", set("replicaCount", "3"), None),
        ("weight: 0.5", set("weight", "0.7"), Some("write KEY:=0.7")),
        ("python: 3.9", set("python", "3.10"), None),
        ("tag: v1", json!([{ "at": ["tag"], "set": 2 }]), Some("write KEY=TEXT")),
        ("tag: v1", json!([{ "at": ["tag"], "set": 2, "was": "v1" }]), None),
        ("maxSurge: 1", set("maxSurge", "25%"), None),
        ("gitSha: 1234567", set("gitSha", "7654321"), None),
        ("images: {shop: 41}", set("images.shop", "42"), None),
        ("args: [--retries, '3']", add(["--workers", "3"]), Some("already has the value of --workers")),
        ("args: [--set, a=1]", add(["--set", "b=2"]), Some("already has --set")),
        ("args: [--retries, '3']", add(["--workers", "4"]), None),
        ("args: [--retries, '3']", add(["--retries", "3"]), None),
    ] {
        let found = result(before, edits);
        assert!(cause.map_or(found.is_ok(), |cause| found.as_ref().is_err_and(|why| why.contains(cause))), "{before}: {found:?}");
    }
}

#[test]
fn a_block_text_stays_a_block() {
    for (before, text, after) in [
        ("v: | # why\n    a\n\nz: 1\n", "b\n\n  c\n", "v: | # why\n    b\n\n      c\n\nz: 1\n"),
        ("v: |\r\n  a  \r\nz: 1\r\n", "b\nc", "v: |-\r\n  b\r\n  c\r\nz: 1\r\n"),
        ("v: >-\n  a\n", "b c", "v: >-\n  b c\n"),
        ("v: >\n  a\n", "b\nc\n", "v: |\n  b\n  c\n"),
        ("v: |\n  a\n\n\nz: 1\n", " b\n\n", "v: |2+\n   b\n\nz: 1\n"),
        ("v: |\nz: 1\n", "b\n", "v: |\n  b\nz: 1\n"),
        ("v: |\n  a\n", "b\r\n", "v: \"b\\r\\n\"\n"),
    ] {
        assert_eq!(result(before, set("v", text)).as_deref(), Ok(after));
    }
}
