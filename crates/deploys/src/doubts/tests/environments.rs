mod effects;
mod patches;

use std::collections::BTreeSet;

use api::doubts::in_words;
use model::request::FileEdit;
use model::secrets::Patterns;
use serde_json::{Value, json};

use super::{places, set};
use crate::doubts::Environments;
use crate::doubts::patches::of_promotion;
use crate::inheritance::{Readers, Texts};
use crate::layout::ServiceLayout;
use crate::table::Known;
use crate::templates::Templates;

const HELM: &str = "environments: [pre, prd]\nservices:\n- files: ['{service}/values.yaml', '{service}/{environment}.yaml']";
const KUSTOMIZE: &str = "environments: [pre, prd]\nservices:
- files: ['{service}/base/app.yaml', '{service}/{environment}/patch.yaml', '{service}/{environment}/kustomization.yaml']";
const SHARED: &str = "shop/values.yaml";
const CHART: &str = "shop/Chart.yaml";
const TEMPLATE: &str = "shop/templates/all.yaml";
const PRE: &str = "shop/pre.yaml";
const PRD: &str = "shop/prd.yaml";
const BASE: &str = "shop/base/app.yaml";
const PATCH: &str = "shop/pre/patch.yaml";
const KUSTOMIZATION: &str = "shop/pre/kustomization.yaml";

fn edit(path: &str, at: Value, value: &str) -> FileEdit {
    FileEdit { path: path.to_owned(), edit: edits::Edit { create: true, ..set(at, value) } }
}

fn tag(path: &str) -> FileEdit {
    edit(path, json!(["image", "tag"]), "v9")
}

fn texts_of(files: &[(&str, &str)]) -> Texts {
    files.iter().map(|(path, text)| ((*path).to_owned(), Ok((*text).to_owned()))).collect()
}

/// As the database has them, with the files that a round would read. `templates/all.yaml` is the template of the chart.
fn readers(layout: &str, texts: &Texts, edits: &[FileEdit]) -> Readers {
    let known = Known { layout: ServiceLayout::parse(layout).ok(), ..Known::default() };
    let mut readers = Readers { known, paths: texts.keys().filter(|path| *path != TEMPLATE).cloned().collect() };
    readers.known = readers.table(texts, &places(), Patterns::NONE).known;
    if let Some(Ok(template)) = texts.get(TEMPLATE) {
        readers.known.set_templates([(CHART.to_owned(), Templates::of(&[template], &[]))].into());
    }
    edits.iter().for_each(|file| readers.add_key(&file.path, &file.edit));
    readers.keep_files_for_doubts(&Vec::from_iter(edits));
    readers
}

fn doubts(layout: &str, files: &[(&str, &str)], edits: &[FileEdit]) -> String {
    doubts_for(&|_| true, layout, files, edits)
}

fn doubts_for(may_read: &dyn Fn(&str) -> bool, layout: &str, files: &[(&str, &str)], edits: &[FileEdit]) -> String {
    let mut before = texts_of(files);
    let readers = readers(layout, &before, edits);
    before.retain(|path, _| readers.paths.contains(path));

    let mut after = before.clone();
    for FileEdit { path, edit } in edits {
        if let Some(Ok(text)) = after.get_mut(path) {
            let applied = edits::apply(path, Some(text), &[vec![edit.clone()]]);
            assert!(applied.outcomes[0].is_ok(), "{:?}", applied.outcomes);
            *text = applied.text.unwrap();
        }
    }
    let places = places();
    in_words(&Environments::new(&readers, [&before, &after], &places, Patterns::NONE).doubts(edits, may_read))
}

#[test]
fn a_key_that_each_environment_overrides_is_a_doubt() {
    let all = "image: {tag: v1}\nlevel: info";
    for edit in [tag(SHARED), edit(SHARED, json!(["level"]), "debug")] {
        let with = |production: &str, edits: &[FileEdit]| doubts(HELM, &[(SHARED, all), (PRE, all), (PRD, production)], edits);
        let found = with(all, std::slice::from_ref(&edit));
        assert!(found.starts_with("no environment would get shop/values.yaml") && found.contains("in prd, pre;"), "{found}");

        assert_eq!(with("replicas: 2", std::slice::from_ref(&edit)), "");
        assert_eq!(with(all, &[FileEdit { path: PRE.to_owned(), ..edit.clone() }, edit]), "");
    }
}

#[test]
fn the_usual_change_of_the_last_file_needs_no_other_file() {
    let texts = texts_of(&[(SHARED, "image: {tag: v1}\ndb: {image: {tag: '7'}}"), (PRE, "image: {tag: v2}"), (PRD, "{}")]);
    assert_eq!(readers(HELM, &texts, &[tag(PRE)]).paths, BTreeSet::new());

    let texts = texts_of(&[(BASE, &deployment("shop", "r/shop:v1")), (KUSTOMIZATION, "images: [{name: r/shop, newTag: v2}]")]);
    let entry = edit(KUSTOMIZATION, json!(["images", { "name": "r/shop" }, "newTag"]), "v3");
    assert_eq!(readers(KUSTOMIZE, &texts, &[entry]).paths, BTreeSet::new());
}

#[test]
fn a_use_of_the_image_in_another_file_of_the_environment_must_change_too() {
    let with = |key: &str, image: &str, edits: &[FileEdit]| {
        let shared = format!("image: {{repository: r/shop, tag: v0}}\n{key}: {{image: {image}}}");
        doubts(HELM, &[(SHARED, &shared), (PRE, "image: {tag: v1}")], edits)
    };
    let same = "{repository: r/shop, tag: v1}";
    for image in [same, "'r/shop:v1'"] {
        let found = with("job", image, &[tag(PRE)]);
        assert!(found.contains("as a key in another file of pre, which would stay behind") && !found.contains("job"), "{found}");
    }

    assert_eq!(with("job", same, &[tag(PRE), edit(PRE, json!(["job", "image", "tag"]), "v9")]), "");
    for (key, image) in [("job", "{repository: r/db, tag: v1}"), ("job", "{repository: r/shop, tag: v0}"), ("canary", same)] {
        assert_eq!(with(key, image, &[tag(PRE)]), "", "{key}: {image}");
    }
}

fn deployment(name: &str, image: &str) -> String {
    format!(
        "kind: Deployment\nmetadata: {{name: {name}}}\nspec: {{template: {{spec: {{containers: [{{name: app, image: '{image}'}}]}}}}}}\n"
    )
}

fn image(path: &str, object: Option<&str>) -> FileEdit {
    let mut file = edit(path, json!(["spec", "template", "spec", "containers", { "name": "app" }, "image"]), "r/shop:v9");
    file.edit.named = object.map(str::to_owned);
    file
}

fn kustomization(target: &str) -> String {
    format!("patches: [{{path: patch.yaml, target: {target}}}]\n")
}

fn two_deployments() -> String {
    format!("{}---\n{}", deployment("shop", "r/shop:v1"), deployment("worker", "r/shop:v0"))
}

#[test]
fn a_patch_of_a_container_loses_against_images() {
    let patch = deployment("shop", "r/shop:v2");
    let with = |own: &str| {
        doubts(KUSTOMIZE, &[(BASE, &deployment("shop", "r/shop:v1")), (PATCH, &patch), (KUSTOMIZATION, own)], &[image(PATCH, None)])
    };
    assert!(with("images: [{name: r/shop, newTag: v3}]").starts_with("no environment would get"));
    assert_eq!(with("images: [{name: r/db, newTag: v3}]"), "");
}

#[test]
fn a_patch_for_several_objects_gets_no_new_version_and_may_override_each() {
    let [two, one, with_version] = [two_deployments(), deployment("shop", "r/shop:v1"), deployment("shop", "r/shop:v2")];
    let without_version = "kind: Deployment\nmetadata: {name: shop}\nspec: {replicas: 2}\n";
    let has_doubt = |base: &str, patch: &str, target: &str, edit: FileEdit| {
        doubts(KUSTOMIZE, &[(BASE, base), (PATCH, patch), (KUSTOMIZATION, &kustomization(target))], &[edit]).contains("several objects")
    };

    for target in ["{kind: Deployment}", "{name: '.*'}", "{labelSelector: team=red}"] {
        assert!(has_doubt(&two, without_version, target, image(PATCH, None)), "{target}");
        assert!(has_doubt(&two, &with_version, target, image(BASE, Some("Deployment/worker"))), "{target}");

        assert!(!has_doubt(&two, &with_version, target, image(PATCH, None)), "{target}");
        assert!(!has_doubt(&two, without_version, target, image(BASE, Some("Deployment/worker"))), "{target}");
        assert!(!has_doubt(&one, without_version, target, image(PATCH, None)), "{target}");
    }
    assert!(!has_doubt(&two, without_version, "{kind: Deployment, name: shop}", image(PATCH, None)));
}

#[test]
fn a_promotion_needs_a_patch_for_several_objects_in_both_environments() {
    let chain = |name: &str| vec![BASE.to_owned(), format!("shop/{name}/patch.yaml"), format!("shop/{name}/kustomization.yaml")];
    let with = |target: &str| {
        let patch = deployment("shop", "r/shop:v2");
        let texts = texts_of(&[
            (BASE, &two_deployments()),
            (PATCH, &patch),
            (KUSTOMIZATION, &kustomization("{kind: Deployment}")),
            ("shop/prd/patch.yaml", &patch),
            ("shop/prd/kustomization.yaml", &kustomization(target)),
        ]);
        let places = places();
        let files = readers(KUSTOMIZE, &texts, &[]).files(&texts, &places, Patterns::NONE);
        in_words(&of_promotion(&[chain("pre"), chain("prd")], &[image("shop/prd/patch.yaml", None)], &files))
    };
    assert!(with("{kind: Deployment, name: shop}").starts_with("a patch in shop/pre/kustomization.yaml has a target"));
    assert_eq!(with("{kind: Deployment}"), "");
}
