use serde_json::{Value, json};

use super::KeyPattern;
use crate::ids::Principal;
use crate::moment::Moment;
use crate::request::Request;
use crate::rules::{Identity, JudgedRequest, Kind, Rules};

const KEYS: &str = "[image.tag, '**.containers[*].image.|tag', 'images[*].newTag', 'env[name=TAG].value', 'versions.*', base]";

fn refusal(change: &Value) -> Option<String> {
    let rules = Rules::parse(&format!("rules: [{{name: jobs, callers: 'token:ci', paths: apps/, keys: {KEYS}}}]")).expect("valid");
    let job = Identity { kind: Kind::Token, ..Identity::named(Principal::parse("ci").expect("a name")) };
    let body = json!({ "action": "change", "subject_id": "shop", "change": change });
    let request = Request::parse(body.to_string().as_bytes()).unwrap_or_else(|why| panic!("{change}: {why:?}"));
    rules.judge(&job, &JudgedRequest::of(&request, Moment::EPOCH)).err().map(|denial| denial.reason)
}

fn in_file(path: &str, mut edit: Value) -> Value {
    edit["path"] = path.into();
    edit
}

#[test]
fn a_rule_allows_single_values_of_its_keys() {
    for edit in [
        json!({ "at": ["image", "tag"], "set": "v2" }),
        json!({ "at": ["image", "tag"], "set": "v2", "was": "v1", "create": true, "format": "yaml" }),
        json!({ "at": ["image", "tag"], "unset": true }),
        json!({ "at": ["spec", "template", "containers", { "name": "web" }, "image", "|tag"], "set": "v2" }),
        json!({ "at": ["images", { "name": "reg.io/shop" }, "newTag"], "set": "v2" }),
        json!({ "at": ["env", { "name": "TAG" }, "value"], "set": "v2", "create": true }),
        json!({ "at": ["versions", "a.b"], "set": 1.5 }),
        json!({ "at": ["versions", "shop"], "set": null }),
        json!({ "at": ["base", "|tag"], "set": "v2" }),
    ] {
        let edit = in_file("apps/shop.yaml", edit);
        assert_eq!(refusal(&json!({ "edits": [edit] })), None, "{edit}");
    }
}

#[test]
fn no_other_form_of_an_edit_passes_the_keys() {
    let tag = in_file("apps/shop.yaml", json!({ "at": ["image", "tag"], "set": "v2" }));
    for (edit, cause) in [
        (json!({ "at": ["subjects"], "add": { "kind": "User", "name": "mallory" } }), "and not subjects"),
        (json!({ "at": ["image"], "set": { "tag": "v2", "repository": "other" } }), "and not image"),
        (json!({ "at": ["image"], "unset": true }), "and not image"),
        (json!({ "at": ["image.tag"], "set": "v2" }), "and not \"image.tag\""),
        (json!({ "at": ["db", "image", "tag"], "set": "v2" }), "and not db.image.tag"),
        (json!({ "at": ["versions", "a", "b"], "set": "v2" }), "and not versions.a.b"),
        (json!({ "at": ["base", "|yaml", "kind"], "set": "Job" }), "and not base.|yaml.kind"),
        (json!({ "at": ["containers", { "name": "web" }, "image"], "set": "other:v2" }), "and not containers[name=web].image"),
        (json!({ "at": ["env", { "name": "ADMIN" }, "value"], "set": "mallory" }), "and not env[name=ADMIN].value"),
        (json!({ "at": ["versions", "all"], "add": "mallory" }), "the items of the list"),
        (json!({ "at": ["versions", "all"], "remove": "olga" }), "the items of the list"),
        (json!({ "at": ["base"], "set": { "admin": "mallory" } }), "a list or a map"),
        (json!({ "at": ["base"], "set": "x", "was": { "admin": "olga" } }), "a list or a map"),
        (json!({ "at": ["base"], "set": "x\nkind: Job" }), "several lines"),
        (json!({ "at": ["base"], "set": "x", "format": "env" }), "another format"),
        (json!({ "at": ["images", { "name": "shop", "newName": "other" }, "newTag"], "set": "v2", "create": true }), "could add an item"),
        (json!({ "at": ["env", { "name": "TAG", "from": "x" }, "value"], "set": "v2", "create": true }), "could add an item"),
    ] {
        let edit = in_file("apps/other.yaml", edit);
        let why = refusal(&json!({ "edits": [tag, edit] })).unwrap_or_else(|| panic!("{edit} is allowed"));
        assert!(why.contains(cause), "{edit}: {why}");
    }
}

#[test]
fn neither_a_whole_file_nor_a_rollback_passes_the_keys() {
    let tag = in_file("apps/shop.yaml", json!({ "at": ["image", "tag"], "set": "v1", "was": "v2" }));
    let written_in = json!([{ "path": "apps/shop.yaml", "key": "image.tag", "commit": "a".repeat(40) }]);
    for (change, cause) in [
        (json!({ "files": [{ "path": "apps/shop.yaml", "content": "image: {tag: v2}" }] }), "the whole file"),
        (json!({ "files": [{ "path": "apps/shop.yaml", "delete": true }] }), "the whole file"),
        (json!({ "edits": [{ "path": "apps/VERSION", "format": "text", "set": "2" }] }), "the whole file"),
        (json!({ "edits": [tag], "written_in": written_in }), "a rollback"),
    ] {
        assert!(refusal(&change).is_some_and(|why| why.contains(cause)), "{change}");
    }
}

#[test]
fn the_pattern_of_a_version_keeps_each_item_that_gives_the_value_its_meaning() {
    for (mut key, pattern) in [
        ("image.tag", Some("image.tag")),
        ("containers[name=web].image.|tag", Some("containers[*].image.|tag")),
        ("dependencies[name=db].version", Some("dependencies[*].version")),
        ("parameters[name=image.tag].value", Some("parameters[name=image.tag].value")),
        ("patch.|yaml[path=/a/image].value.|tag", Some("patch.|yaml[path=/a/image].value.|tag")),
        ("settings[key=build].is", Some("settings[key=build].is")),
        ("*.imageTag", None),
    ] {
        let at = edits::read_key(&mut key).expect("a key");
        assert_eq!(KeyPattern::of_version(&at).map(|found| found.to_string()).as_deref(), pattern);
    }
}
