#![allow(clippy::unwrap_used)]

mod environments;

use edits::Edit;
use model::secrets::Patterns;
use places::Places;
use serde_json::{Value, json};

use super::{ignored_field, is_of_one_service, of_edits, other_uses};
use crate::file::File;

fn set(at: Value, value: &str) -> Edit {
    serde_json::from_value(Value::from_iter([("at", at), ("set", value.into())])).unwrap()
}

fn places() -> Places {
    Places::of_path_template("access/{target_key}/{subject_id}.json")
}

fn doubts(text: &str, edits: &[&Edit]) -> String {
    doubts_in("a.yaml", text, edits)
}

fn doubts_in(path: &str, text: &str, edits: &[&Edit]) -> String {
    let places = places();
    let file = File::new(path, text, &places, Patterns::NONE, None);
    let mut doubts = of_edits(&file, edits);
    doubts.extend(other_uses(&file, edits, edits, is_of_one_service(path, None)));
    api::doubts::in_words(&doubts)
}

#[test]
fn a_container_with_the_same_image_and_tag_must_change_too() {
    let pod = |init: &str| format!("initContainers: [{{name: migrate, image: '{init}'}}]\ncontainers: [{{name: api, image: 'r/api:v1'}}]");
    let main = set(json!(["containers", { "name": "api" }, "image", "|tag"]), "v2");
    let whole = |image| set(json!(["containers", { "name": "api" }, "image"]), image);
    let init = set(json!(["initContainers", { "name": "migrate" }, "image", "|tag"]), "v2");

    for edit in [&main, &whole("r/api:v2")] {
        assert!(doubts(&pod("r/api:v1"), &[edit]).contains("as initContainers[name=migrate].image.|tag, which would stay behind"));
    }
    assert_eq!(doubts(&pod("r/api:v1"), &[&main, &init]), "");
    assert_eq!(doubts(&pod("r/api:v1"), &[&whole("r/api:v1")]), "");
    assert_eq!([doubts(&pod("r/api:v0"), &[&main]), doubts(&pod("r/db:v1"), &[&main])], ["", ""]);
}

#[test]
fn aliases_tenants_and_environments_are_no_other_uses() {
    let image = "{repository: r/api, tag: v1}";
    let main = set(json!(["image", "tag"]), "v2");
    assert!(doubts(&format!("image: {image}\nmigrate: {{image: {image}}}"), &[&main]).contains("as migrate.image.tag"));
    assert_eq!(doubts(&format!("image: &i {image}\nmigrate: {{image: *i}}"), &[&main]), "");
    assert_eq!(doubts(&format!("image: {image}\ncanary: {{image: {image}}}"), &[&main]), "");
    assert_eq!(doubts(&format!("red: {{image: {image}}}\nblue: {{image: {image}}}"), &[&set(json!(["red", "image", "tag"]), "v2")]), "");
}

#[test]
fn a_key_that_flux_writes_or_ignores_is_a_doubt() {
    let tag = set(json!(["spec", "ref", "tag"]), "2.0.0");
    let version = set(json!(["spec", "chart", "spec", "version"]), "2.0.0");
    let release = |kind: &str| format!("spec: {{chart: {{spec: {{version: 2.0.0, sourceRef: {{kind: {kind}}}}}}}}}");

    assert!(doubts("spec: {ref: {tag: 2.0.0, semver: '>=1'}}", &[&tag]).contains("because semver"));
    assert!(doubts("spec:\n  ref:\n    tag: 2.0.0 # {\"$imagepolicy\": \"a:b:tag\"}", &[&tag]).contains("Flux also writes"));
    assert!(doubts(&release("GitRepository"), &[&version]).contains("the chart comes from Git"));
    assert_eq!([doubts("spec: {ref: {tag: 2.0.0}}", &[&tag]), doubts(&release("HelmRepository"), &[&version])], ["", ""]);
}

#[test]
fn the_marker_of_another_key_with_the_same_value_is_no_doubt() {
    let text = "staging:\n  tag: 1.5.0 # {\"$imagepolicy\": \"a:b:tag\"}\nprod:\n  tag: 1.5.0\n";
    let has_doubt = |environment: &str| !doubts(text, &[&set(json!([environment, "tag"]), "1.5.0")]).is_empty();
    assert_eq!([has_doubt("staging"), has_doubt("prod")], [true, false]);
}

#[test]
fn the_base_of_a_patch_shows_that_flux_ignores_its_version() {
    let places = places();
    let object = |name: &str, spec: &str| format!("kind: HelmRelease\nmetadata: {{name: {name}}}\nspec: {{chart: {{spec: {spec}}}}}");
    let patch = object("shop", "{version: 2.0.0}");
    let patch = File::new("patch.yaml", &patch, &places, Patterns::NONE, None);
    let version = set(json!(["spec", "chart", "spec", "version"]), "2.0.0");

    for (name, is_ignored) in [("shop", true), ("mail", false)] {
        let base = object(name, "{sourceRef: {kind: GitRepository}}");
        let base = File::new("base.yaml", &base, &places, Patterns::NONE, None);
        assert_eq!(ignored_field(&patch, &version, &[&base, &patch]).is_some(), is_ignored, "{name}");
    }
}

#[test]
fn two_keys_in_the_values_of_one_service_are_uses_of_one_image() {
    let text = "api: {image: {repository: r/shop, tag: v1}}\nworker: {image: {repository: r/shop, tag: v1}}";
    let api = set(json!(["api", "image", "tag"]), "v2");
    assert!(doubts_in("envs/prod/shop/values.yaml", text, &[&api]).contains("as worker.image.tag, which would stay behind"));
    for path in ["envs/prod/values.yaml", "values-prod.yaml"] {
        assert_eq!(doubts_in(path, text, &[&api]), "", "{path}");
    }
}
