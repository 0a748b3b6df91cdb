//! A deploy keeps the type and the form of a value, and sets the key that was meant.

use edits::{Action, Edit, apply, mistakes, with_kept_types};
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
        ("image: {tag: v1}", set("/image/tag", "v2"), Some("there is image.tag;")),
        ("image: {tag: v1}", set("IMAGE_TAG", "v2"), Some("there is image.tag;")),
        ("web: {image: {tag: v1}}", set("web.imageTag", "v2"), Some("there is web.image.tag;")),
        ("spec: {log-level: info}", set("spec/log-level", "debug"), Some("there is spec.log-level;")),
        ("image: {tag: v1}", json!([{ "at": ["imageTag"], "set": "v2", "create": true }]), None),
        ("image: {tag: v1}", json!([{ "at": ["imageTag"], "set": "v2" }, { "at": ["image", "tag"], "unset": true }]), None),
        ("image: {tag: v1}", json!([{ "at": ["imageTag"], "unset": true }]), None),
        ("image: {tag: v1}", json!([{ "at": ["image.tag"], "set": "v2" }]), Some(r#"as in ["image","tag"],"#)),
        ("web: {image: {tag: v1}}", json!([{ "at": ["web", "image.tag"], "set": "v2" }]), Some(r#"as in ["web","image","tag"],"#)),
        ("images: [{newTag: v1}]", json!([{ "at": ["images[0].newTag"], "set": "v2" }]), Some(r#"as in ["images",{"KEY":"VALUE"}],"#)),
        ("team: {members: [ann]}", json!([{ "at": ["team.members"], "remove": "ann" }]), Some(r#"as in ["team","members"],"#)),
        ("image: {tag: v1}", json!([{ "at": ["image.tag"], "set": "v2", "create": true }]), None),
        ("image: {tag: v1}", json!([{ "at": ["image.tag"], "set": "v2" }, { "at": ["image", "tag"], "unset": true }]), None),
        ("image: {tag: v1}", json!([{ "at": ["image.tag"], "unset": true }]), None),
        ("deps: {celery: a}", json!([{ "at": ["deps", "celery[redis]"], "set": "b" }]), None),
        ("auth: {disabled: a}", json!([{ "at": ["auth.github"], "set": "b" }]), None),
        ("serviceAccount: {name: a}", set("serviceAccountName", "b"), None),
        ("git: {tag: a}", set("gitTag", "b"), None),
        ("/shop: {get: a}", set("/shop/get", "b"), None),
        ("image: {tag: v1}", set("Tag", "v2"), Some("there is image.tag;")),
        ("web: {image: {tag: v1}}\njob: {}", set("job.tag", "v2"), None),
        ("replicaCount: 2", set("replicaCount", "3"), Some("send a JSON number")),
        ("replicaCount: 2", set("replicaCount", "3x"), Some("send a JSON number")),
        ("service: {port: 80}", set("service.port", "81"), Some("send a JSON number")),
        ("replicaCount: 2", json!([{ "at": ["replicaCount"], "set": "3", "was": 2 }]), None),
        ("replicaCount: 2", set("replicaCount", "${REPLICAS}"), None),
        ("replicaCount: '2'", set("replicaCount", "3"), None),
        ("weight: 0.5", set("weight", "0.7"), Some("send a JSON number")),
        ("python: 3.9", set("python", "3.10"), None),
        ("tag: v1", json!([{ "at": ["tag"], "set": 2 }]), Some("send a JSON string (command line: KEY=TEXT), or confirm")),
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
fn a_text_gets_the_type_of_its_key_unless_it_names_a_release() {
    for (before, key, text, expected) in [
        ("replicas: 2", "replicas", "3", json!(3)),
        ("timeout: 1.5", "timeout", "2.5", json!(2.5)),
        ("enabled: false", "enabled", "True", json!(true)),
        ("apiVersion: v1\nrevision: 1", "revision", "2", json!(2)),
        ("replicas: '2'", "replicas", "3", json!("3")),
        ("enabled: 'false'", "enabled", "true", json!("true")),
        ("enabled: false", "enabled", "3", json!("3")),
        ("replicas: 2", "replicas", "true", json!("true")),
        ("replicas: 2", "port", "80", json!("80")),
        ("tag: 41", "tag", "42", json!("42")),
        ("gitSha: 1234567", "gitSha", "7654321", json!("7654321")),
        ("python: 3.9", "python", "3.10", json!("3.10")),
    ] {
        let edit: Edit = serde_json::from_value(set(key, text)[0].take()).expect("an edit");
        assert_eq!(with_kept_types("a.yaml", before, &[&edit])[0].action, Action::Set(expected), "{before}");
    }
}

#[test]
fn a_missing_item_is_refused_with_the_names_of_the_others() {
    let before = "images: [{name: web, password: hunter2}, {name: r.test/mail}]";
    let refusal = |item: Value| result(before, json!([{ "at": ["images", item, "newTag"], "set": "v2" }])).expect_err("a refusal");

    let near = refusal(json!({ "name": "mail" }));
    assert!(near.contains("images[name=mail] does not exist, but the list has [name=r.test/mail], [name=web];"), "{near}");
    let by_secret = refusal(json!({ "password": "x" }));
    assert!(by_secret.contains("[name=web]") && !by_secret.contains("hunter2"), "{by_secret}");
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
