//! Each form of a patch can override a version, and the kustomization decides their order.

use super::effects::shown;
use super::*;

const WITHOUT_KUSTOMIZATION: &str =
    "environments: [pre, prd]\nservices:\n- files: ['{service}/base/app.yaml', '{service}/{environment}/patch.yaml']";
const OWN: &str = "{path: patch.yaml}";

fn operation(image: &str) -> String {
    format!("[{{op: replace, path: /spec/template/spec/containers/0/image, value: '{image}'}}]")
}

/// Whether `set` has a doubt. Deploys must then hide the version of the patch, and only then.
fn is_unsure(layout: &str, patches: &str) -> bool {
    let base = format!("{}---\n{}", deployment("shop", "r/shop:v1"), deployment("worker", "r/worker:v1"));
    let [patch, operations] = [deployment("shop", "r/shop:v2"), operation("r/shop:v0")];
    let own = format!("resources: [../base]\n{patches}");
    let files = [(BASE, base.as_str()), (PATCH, &patch), (KUSTOMIZATION, &own), ("shop/pre/operations.yaml", &operations)];

    let said = doubts(layout, &files, &[image(PATCH, None)]);
    assert_eq!(shown(layout, &files).0.iter().any(|value| value.ends_with("v2")), said.is_empty(), "{patches}: {said}");
    !said.is_empty()
}

#[test]
fn each_form_of_a_later_patch_may_override_a_version() {
    for layout in [KUSTOMIZE, WITHOUT_KUSTOMIZATION] {
        for (name, overrides) in [("shop", true), ("worker", false)] {
            let inline = json!(deployment(name, &format!("r/{name}:v0")));
            for patches in [
                format!("patches: [{OWN}, {{patch: {inline}}}]"),
                format!("patchesStrategicMerge: [patch.yaml, {inline}]"),
                format!("patches: [{OWN}, {{path: operations.yaml, target: {{kind: Deployment, name: {name}}}}}]"),
            ] {
                assert_eq!(is_unsure(layout, &patches), overrides, "{patches}");
            }
        }
    }
}

#[test]
fn an_operation_with_a_new_image_may_replace_each_container_of_its_list() {
    let with = |path: &str, value: Value| {
        let operation = json!([{ "op": "add", "path": format!("/spec/template/spec/{path}"), "value": value }]).to_string();
        is_unsure(KUSTOMIZE, &format!("patches: [{OWN}, {{target: {{kind: Deployment, name: shop}}, patch: {}}}]", json!(operation)))
    };
    assert!(with("containers/0/image", json!("m/shop:v0")));
    assert!(!with("initContainers/0/image", json!("m/tool:v0")));
    assert!(!with("containers/1", json!({ "name": "proxy", "image": "m/proxy:v0" })));
}

#[test]
fn deploys_shows_no_version_of_a_patch_that_the_layout_lacks() {
    let [base, first, last] = ["r/shop:v1", "r/shop:v0", "r/shop:v2"].map(|image| deployment("shop", image));
    let rows = |patches: &str| {
        let files = [(BASE, base.as_str()), ("shop/pre/first.yaml", &first), (PATCH, &last), (KUSTOMIZATION, patches)];
        let mut table = crate::table::Table::new(readers(KUSTOMIZE, &texts_of(&files), &[]).known);
        table.hide_unsure();
        (table.lines.len(), table.warnings().concat().contains("shop/pre/first.yaml may override a version"))
    };
    assert_eq!(rows(&format!("patches: [{{path: first.yaml}}, {OWN}]")), (1, true));
    assert_eq!(rows(&format!("patches: [{OWN}]")), (2, false));
}

#[test]
fn an_earlier_patch_overrides_nothing() {
    let inline = json!(deployment("shop", "r/shop:v0"));
    assert!(!is_unsure(WITHOUT_KUSTOMIZATION, &format!("patches: [{{patch: {inline}}}, {OWN}]")));
    assert!(!is_unsure(WITHOUT_KUSTOMIZATION, &format!("patches: [{{path: operations.yaml, target: {{name: shop}}}}, {OWN}]")));
}

#[test]
fn a_patch_counts_only_if_its_kustomization_applies_it_to_its_object() {
    for layout in [KUSTOMIZE, WITHOUT_KUSTOMIZATION] {
        let with = |name: &str| is_unsure(layout, &format!("patches: [{{path: patch.yaml, target: {{name: {name}}}}}]"));
        assert_eq!([is_unsure(layout, ""), with("other"), with("shop")], [true, true, false]);
    }
}

#[test]
fn deploys_shows_no_patch_that_wins_only_in_the_order_of_the_layout() {
    let [base, patch] = [deployment("shop", "r/shop:v1"), deployment("shop", "r/shop:v2")];
    let inline = format!("{{target: {{kind: Deployment, name: shop}}, patch: {}}}", json!(operation("r/shop:v0")));
    let with = |patches: String| shown(KUSTOMIZE, &[(BASE, &base), (PATCH, &patch), (KUSTOMIZATION, &format!("patches: [{patches}]"))]);

    assert_eq!(with(format!("{OWN}, {inline}")).0, ["v0"]);
    let (values, warning) = with(format!("{inline}, {OWN}"));
    assert!(values.is_empty() && warning.contains("the order of the patches"), "{values:?} {warning}");
}

#[test]
fn an_entry_overrides_a_container_that_the_base_has_renamed() {
    let layout = KUSTOMIZE.replace("'{service}/{environment}/patch.yaml'", "'{service}/base/kustomization.yaml'");
    let base = deployment("shop", "r/shop:v1");
    let renaming = ("shop/base/kustomization.yaml", "images: [{name: r/shop, newName: m/shop}]");
    assert_eq!(shown(&layout, &[(BASE, &base), renaming, (KUSTOMIZATION, "images: [{name: m/shop, newTag: v2}]")]).0, ["v2"]);
}

#[test]
fn the_last_entry_that_matches_a_container_wins() {
    let base = deployment("shop", "app:v1");
    let with = |rest: &str| shown(KUSTOMIZE, &[(BASE, &base), (KUSTOMIZATION, rest)]).0;
    assert_eq!(with("images: [{name: app, newName: a/shop, newTag: v2}, {name: a/shop, newTag: v3}]"), ["v3"]);
    assert_eq!(with("images: [{name: app, newName: r/shop}, {name: r/shop, newTag: v3}]"), ["v3"]);

    let patch = format!("patches: [{{target: {{kind: Deployment, name: shop}}, patch: {}}}]", json!(operation("app:v0")));
    assert_eq!(with(&format!("images: [{{name: app, newTag: v3}}]\n{patch}")), ["v3"]);

    assert_eq!(with("images: [{name: 'app:v1', newTag: v3}]"), ["v3"]);
}

#[test]
fn a_kustomization_of_all_services_gives_each_only_its_own_images() {
    let layout = "environments: [pre, prd]\nservices:\n- files: ['{environment}/{service}.yaml', '{environment}/kustomization.yaml']";
    let [shop, mail] = [deployment("shop", "r/shop:v1"), deployment("mail", "r/mail:v5")];
    let files =
        [("pre/shop.yaml", shop.as_str()), ("pre/mail.yaml", &mail), ("pre/kustomization.yaml", "images: [{name: r/shop, newTag: v2}]")];
    assert_eq!(shown(layout, &files).0, ["v5", "v2"]);

    let with_base = layout.replace("files: [", "files: ['base/{service}.yaml', ");
    assert_eq!(shown(&with_base, &[files[0], files[1], files[2], ("base/kustomization.yaml", "resources: []")]).0, ["v5", "v2"]);

    let renaming = ("pre/kustomization.yaml", "images: [{name: r/shop, newName: m/shop, newTag: v2, digest: 'sha256:11'}]");
    assert_eq!(shown(layout, &[files[0], files[1], renaming]).0, ["v5", "sha256:11", "v2"]);
}

#[test]
fn a_whole_object_beside_an_undeclared_kustomization_may_have_another_tool() {
    let application = "kind: Application\nmetadata: {name: shop}\nspec: {source: {chart: shop, targetRevision: 1.0.0}}";
    let files = [(PATCH, application), (KUSTOMIZATION, "resources: [../base]")];
    assert_eq!([WITHOUT_KUSTOMIZATION, KUSTOMIZE].map(|layout| shown(layout, &files).0.len()), [1, 0]);
}
