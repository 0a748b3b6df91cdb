//! A tag that has no effect, and what its sender and Deploys learn about it.

use super::*;

const USUAL: &str = "{{ .Values.image.repository }}:{{ .Values.image.tag | default .Chart.AppVersion }}";
const FIXED: &str = "{{ .Values.image.repository }}:v{{ .Chart.AppVersion }}";

fn chart<'t>(template: &'t str, shared: &'t str) -> Vec<(&'t str, &'t str)> {
    let chart = "name: shop\nappVersion: 1.0.0\ndependencies: [{name: db, version: 1.0.0}]\n";
    vec![(CHART, chart), (TEMPLATE, template), (SHARED, shared), (PRE, "image: {tag: v1}"), (PRD, "replicas: 2")]
}

/// The values that Deploys shows for `pre` and `prd`, and its warnings.
pub(super) fn shown(layout: &str, files: &[(&str, &str)]) -> (Vec<String>, String) {
    let mut table = crate::table::Table::new(readers(layout, &texts_of(files), &[]).known);
    table.hide_unsure();
    let cells = table.lines.iter().filter(|line| line.part.is_some()).flat_map(|line| &line.cells);
    (cells.map(|cell| table.key(cell).value.in_words().unwrap_or_default()).collect(), table.warnings().concat())
}

#[test]
fn a_tag_that_no_template_reads_is_a_doubt() {
    let shared = "image: {repository: r/shop, tag: ''}";
    assert!(doubts(HELM, &chart(FIXED, shared), &[tag(PRE)]).starts_with("no template of its chart reads shop/pre.yaml image.tag"));
    // Only its name shows that the file is for this chart.
    let of_job = |path: &str| doubts(HELM, &chart(USUAL, shared), &[edit(path, json!(["job", "image", "tag"]), "v9")]);
    assert_eq!([SHARED, PRE].map(|path| of_job(path).contains("no template")), [true, false]);

    for other in [
        edit(PRE, json!(["db", "image", "tag"]), "v9"),
        edit(PRE, json!(["global", "image", "tag"]), "v9"),
        edit(PRE, json!(["level"]), "x"),
    ] {
        assert_eq!(doubts(HELM, &chart(FIXED, shared), &[other]), "");
    }
    assert_eq!(readers(HELM, &texts_of(&chart(USUAL, shared)), &[tag(PRE)]).paths, BTreeSet::new());
}

#[test]
fn a_tag_under_a_digest_that_stays_is_a_doubt() {
    let pinned = "image: {tag: v0, digest: 'sha256:11'}";
    let with = |own: &str, edits: &[FileEdit]| doubts(HELM, &[(SHARED, pinned), (PRE, own), (PRD, "replicas: 2")], edits);
    let digest = |value: &str| edit(PRE, json!(["image", "digest"]), value);
    let own = "image: {tag: v1}";
    assert!(with(own, &[tag(PRE)]).starts_with("a digest pins the image of shop/pre.yaml image.tag"));
    assert_eq!(["sha256:22", "sha256:11", ""].map(|value| with(own, &[tag(PRE), digest(value)])), ["", "", ""]);
    for own in ["image: {tag: v1, digest: ''}", "image: {tag: v1, digest: null}", "image: {tag: v9}"] {
        assert_eq!(with(own, &[tag(PRE)]), "", "{own}");
    }

    // The templates of `helm create` read no digest.
    assert_eq!(doubts(HELM, &chart(USUAL, pinned), &[tag(PRE)]), "");
    assert!(doubts(HELM, &chart("{{ toYaml .Values.image }}", pinned), &[tag(PRE)]).contains("a digest pins"));
}

#[test]
fn a_sender_learns_no_key_of_a_forbidden_file() {
    let all = "image: {tag: v1}\nlevel: info";
    let only_shared = |files: &[(&str, &str)], edit: FileEdit| doubts_for(&|path| path == SHARED, HELM, files, &[edit]);
    let overriding = [(SHARED, all), (PRE, all), (PRD, all)];
    let level = || edit(SHARED, json!(["level"]), "debug");
    let inheriting = [(SHARED, all), (PRE, "replicas: 1"), (PRD, "replicas: 2")];
    assert!(only_shared(&overriding, level()).starts_with("no environment would get"));
    assert_eq!(only_shared(&inheriting, level()), only_shared(&overriding, level()));
    assert_eq!(doubts_for(&|path| path != PRD, HELM, &inheriting, &[level()]), "");
    assert_eq!(only_shared(&inheriting, tag(SHARED)), "");

    let said = only_shared(&overriding, tag(SHARED));
    assert!(said.starts_with("no environment would get") && !said.contains("overrides"), "{said}");
    assert_eq!(only_shared(&chart(FIXED, all), tag(SHARED)), said);
}

#[test]
fn deploys_shows_the_app_version_only_if_the_templates_take_it() {
    let shared = "image: {repository: r/shop, tag: ''}";
    assert_eq!(shown(HELM, &chart(USUAL, shared)), (vec!["v1".to_owned(), "1.0.0".to_owned()], String::new()));

    let (values, warning) = shown(HELM, &chart(FIXED, shared));
    assert!(values.len() == 1 && !["1.0.0", "v1"].contains(&values[0].as_str()), "{values:?}");
    assert!(warning.contains("set a tag") && warning.contains("image.tag of shop/pre.yaml, because no template"), "{warning}");
}

#[test]
fn a_patch_that_the_layout_lacks_may_override_a_version() {
    let base = deployment("shop", "r/shop:v1");
    let replicas = "kind: Deployment\nmetadata: {name: shop}\nspec: {replicas: 2}\n";
    let [same, other] = ["shop", "worker"].map(|name| deployment(name, "r/shop:v2"));
    for (patch, target, overrides) in [
        (same.as_str(), "null", true),
        (&other, "{kind: Deployment}", true),
        (&other, "null", false),
        (&other, "{kind: Job}", false),
        (replicas, "{kind: Deployment}", false),
    ] {
        let own = format!("patches: [{{path: more.yaml, target: {target}}}]\n");
        let files = [(BASE, base.as_str()), (KUSTOMIZATION, &own), ("shop/pre/more.yaml", patch)];
        assert_eq!(doubts(KUSTOMIZE, &files, &[image(BASE, None)]).contains("list that patch"), overrides, "{patch} {target}");
        assert_eq!(shown(KUSTOMIZE, &files).0.is_empty(), overrides, "{patch} {target}");
    }
}

#[test]
fn deploys_shows_no_version_that_a_patch_for_several_objects_may_override() {
    let [base, patch] = [two_deployments(), deployment("shop", "r/shop:v2")];
    let with = |target: &str| shown(KUSTOMIZE, &[(BASE, &base), (PATCH, &patch), (KUSTOMIZATION, &kustomization(target))]).0;
    assert_eq!([with("{kind: Deployment}").len(), with("{name: shop}").len()], [1, 2]);
}

#[test]
fn a_file_that_the_layout_lacks_may_have_more_objects_for_a_patch() {
    let base = deployment("shop", "r/shop:v1");
    let with = |resources: &str| {
        let own = format!("resources: [{resources}]\n{}", kustomization("{kind: Deployment}"));
        let files =
            [(BASE, base.as_str()), (PATCH, "kind: Deployment\nmetadata: {name: shop}\nspec: {replicas: 2}\n"), (KUSTOMIZATION, &own)];
        doubts(KUSTOMIZE, &files, &[image(PATCH, None)])
    };
    assert!(with("../base/app.yaml, worker.yaml").contains("several objects"));
    assert_eq!(with("../base/app.yaml"), "");
}

#[test]
fn a_patch_for_another_object_hides_no_version() {
    let base = format!("{}---\n{}", deployment("shop", "r/shop:v1"), deployment("shop-worker", "r/worker:v0"));
    let replace = "[{op: replace, path: /spec/template/spec/containers/0/image, value: 'r/worker:v2'}]";
    let label = "{target: {kind: Deployment}, patch: '[{op: add, path: /metadata/labels/team, value: red}]'}";
    let target = "target: {kind: Deployment, name: shop-worker}";
    for patches in [format!("{label}, {{{target}, patch: \"{replace}\"}}"), format!("{{{target}, path: more.yaml}}")] {
        let [own, more] = [format!("patches: [{patches}]\n"), deployment("shop-worker", "r/worker:v2")];
        let (values, _) = shown(KUSTOMIZE, &[(BASE, &base), (KUSTOMIZATION, &own), ("shop/pre/more.yaml", &more)]);
        assert!(values.iter().any(|value| value.ends_with("v1")), "{patches}: {values:?}");
    }
}

#[test]
fn an_entry_of_images_that_matches_no_container_is_a_doubt() {
    let has_doubt = |image: &str, more: &str| {
        let own = format!("resources: [../base/app.yaml{more}]\nimages: [{{name: r/shop, newTag: v2}}]\n");
        let entry = edit(KUSTOMIZATION, json!(["images", { "name": "r/shop" }, "newTag"]), "v3");
        doubts(KUSTOMIZE, &[(BASE, &deployment("shop", image)), (KUSTOMIZATION, &own)], &[entry]).contains("matches no image")
    };
    let patched = |name: &str| {
        let patch = "[{op: replace, path: /spec/template/spec/containers/0/image, value: 'o/other:p1'}]";
        format!("]\npatches: [{{target: {{kind: Deployment, name: {name}}}, patch: \"{patch}\"}}")
    };

    assert!(has_doubt("new/shop:v1", "") && has_doubt("r/shop:v1", &patched("shop")));
    for (image, more) in [("r/shop:v1", ""), ("r/shop", ""), ("new/shop:v1", ", job.yaml"), ("r/shop:v1", &patched("job"))] {
        assert!(!has_doubt(image, more), "{image} {more}");
    }
}

#[test]
fn deploys_shows_no_number_that_helm_prints_in_another_form() {
    let with = |tag: &str| shown(HELM, &chart("r/shop:{{ .Values.image.tag }}", &format!("image: {{tag: {tag}}}")));
    for tag in ["1.10", "20270110"] {
        let (values, warning) = with(tag);
        assert!(values == ["v1"] && warning.contains("put that tag in quotes"), "{values:?} {warning}");
    }
    assert_eq!(["'1.10'", "1.11", "812"].map(|tag| with(tag).0.len()), [2; 3]);
}

#[test]
fn a_kustomization_that_the_layout_lacks_counts_only_for_its_images() {
    let base = deployment("shop", "r/shop:v1");
    let entry = |name: &str| edit(KUSTOMIZATION, json!(["images", { "name": name }, "newTag"]), "v9");
    // The images of the base and of the overlay, the edit, and whether it is useless.
    for (of_base, of_overlay, edit, is_useless) in [
        ("{name: r/shop, newTag: v2}", "", image(BASE, None), true),
        ("{name: r/shop, newName: m/shop}", "{name: m/shop, newTag: v2}", image(BASE, None), true),
        ("{name: r/shop, newName: m/shop}", "{name: r/shop, newTag: v2}", entry("r/shop"), true),
        ("{name: r/db, newTag: v2}", "", image(BASE, None), false),
        ("{name: r/shop, newName: m/shop}", "", image(BASE, None), false),
        ("{name: r/shop, newName: m/shop}", "{name: m/shop, newTag: v2}", entry("m/shop"), false),
        ("{name: r/shop, newTag: v0}", "{name: r/shop, newTag: v2}", entry("r/shop"), false),
    ] {
        let [own, overlay] =
            [format!("resources: [app.yaml]\nimages: [{of_base}]"), format!("resources: [../base]\nimages: [{of_overlay}]")];
        let files = [(BASE, base.as_str()), ("shop/base/kustomization.yaml", &own), (KUSTOMIZATION, &overlay)];
        let edited = if edit.path == BASE { "v1" } else { "v2" };
        assert_eq!(shown(KUSTOMIZE, &files).0.iter().all(|value| !value.ends_with(edited)), is_useless, "{of_base} {of_overlay}");

        let said = doubts(KUSTOMIZE, &files, &[edit]);
        assert!(if is_useless { said.contains("must list it after shop/base/app.yaml") } else { said.is_empty() }, "{of_base}: {said}");
    }
}
