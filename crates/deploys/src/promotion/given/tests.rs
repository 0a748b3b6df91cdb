#![allow(clippy::unwrap_used)]

use edits::Action;
use model::decide::values::Kept;
use model::request::ChangedPlace;
use model::secrets::Patterns;
use places::Places;

use super::{Deploy, Given, NewVersion, Planned, Unplanned, table_of};
use crate::file::{File, Files};
use crate::layout::ServiceLayout;
use crate::table::Known;

const HELM: &str = "environments: [pre, prd]\nservices:\n- files: ['{service}/values.yaml', '{service}/{environment}.yaml']";
const KUSTOMIZE: &str = "environments: [pre, prd]\nservices:
- files: ['{service}/base/app.yaml', '{service}/{environment}/patch.yaml', '{service}/{environment}/kustomization.yaml']";
const SHARED: (&str, &str) = ("shop/values.yaml", "image: {repository: r/shop, tag: v1}");
const BASE: (&str, &str) = (
    "shop/base/app.yaml",
    "kind: Deployment\nmetadata: {name: shop}\nspec: {template: {spec: {containers: [{name: app, image: 'r/shop:v1'}]}}}",
);

fn files_of<'f>(texts: &[(&'f str, &'f str)], places: &'f Places) -> Files<'f> {
    texts.iter().map(|&(path, text)| (path, Ok(File::new(path, text, places, Patterns::NONE, None)))).collect()
}

fn places() -> Places {
    Places::of_path_template("access/{target_key}/{subject_id}.json")
}

/// `words` has the service, the environment, the version and perhaps an image.
fn plan(readable: &str, layout: &str, files: &Files<'_>, words: &str) -> Result<Planned, Unplanned> {
    let mut known = Known { layout: ServiceLayout::parse(layout).ok(), ..Known::default() };
    known.read(&files.keys().map(|path| (*path).to_owned()).collect(), files);
    let table = table_of(known);

    let words: Vec<&str> = words.split(' ').collect();
    let version = NewVersion::parse(words[2]).unwrap();
    let given = Given { service: words[0], environment: words[1], version, image: words.get(3).copied() };
    let may_read = |path: &str| path.starts_with(readable);
    Deploy::find(&table, given, &may_read)?.plan(files)
}

/// A `+` marks a key that is added.
fn planned_for(readable: &str, layout: &str, texts: &[(&str, &str)], words: &str) -> Result<String, Unplanned> {
    let places = places();
    let files = files_of(texts, &places);
    let planned = plan(readable, layout, &files, words)?;

    let mut sentences = Vec::new();
    for file in &planned.edits {
        let Action::Set(value) = &file.edit.action else { unreachable!("it only sets keys") };
        let is_new = files[file.path.as_str()].as_ref().unwrap().value(&file.edit) == Kept::Missing;
        assert_eq!(file.edit.create, is_new);
        let added = if is_new { "+" } else { "" };
        sentences.push(format!("{} {added}{}={}", file.path, ChangedPlace(Some(&file.edit)).key(), value.as_str().unwrap()));
    }
    sentences.extend(planned.notes.into_iter().filter(|note| note.starts_with("By inheritance")));
    Ok(sentences.join("; "))
}

fn planned(layout: &str, texts: &[(&str, &str)], words: &str) -> Result<String, Unplanned> {
    planned_for("", layout, texts, words)
}

fn refusal(planned: Result<String, Unplanned>) -> String {
    let Err(Unplanned::Refused(why)) = planned else { unreachable!("no refusal: {planned:?}") };
    why
}

#[test]
fn the_version_goes_into_the_own_file_of_the_environment() {
    let texts = [SHARED, ("shop/pre.yaml", "image: {tag: v2}"), ("shop/prd.yaml", "replicas: 2")];
    assert_eq!(planned(HELM, &texts, "shop pre v3").unwrap(), "shop/pre.yaml image.tag=v3");
    assert_eq!(planned(HELM, &texts, "shop prd v3").unwrap(), "shop/prd.yaml +image.tag=v3");
    // The number of the build must be stored, and the change must replace one that waits.
    assert_eq!(planned(HELM, &texts, "shop pre v2").unwrap(), "shop/pre.yaml image.tag=v2");
}

#[test]
fn an_empty_tag_gets_the_version_and_the_chart_stays() {
    let values = ("shop/values.yaml", "image: {repository: r/shop, tag: ''}");
    let chart = ("shop/Chart.yaml", "name: shop\nappVersion: 1.0.0");
    let with_chart_declared = HELM.replace("files: [", "files: ['{service}/Chart.yaml', ");
    for (layout, shared) in [(HELM, &[values, chart][..]), (&with_chart_declared, &[values, chart]), (HELM, &[values])] {
        let texts = [shared, &[("shop/pre.yaml", "{}"), ("shop/prd.yaml", "image: {tag: ''}")]].concat();
        assert_eq!(planned(layout, &texts, "shop pre v3").unwrap(), "shop/pre.yaml +image.tag=v3");
        assert_eq!(planned(layout, &texts, "shop prd v3").unwrap(), "shop/prd.yaml image.tag=v3");
    }
}

#[test]
fn an_empty_tag_keeps_a_job_from_a_sidecar() {
    let values = ("shop/values.yaml", "image: {repository: r/shop, tag: ''}\ndb: {image: {repository: redis, tag: '7'}}");
    let names = Err(Unplanned::Image(vec!["r/shop".to_owned(), "redis".to_owned()]));
    assert_eq!(planned(HELM, &[values, ("shop/pre.yaml", "{}")], "shop pre v3"), names);
}

#[test]
fn an_overlay_gets_the_version_where_it_wins() {
    let patch = BASE.1.replace("v1", "v2");
    let images = "images: [{name: r/shop, newTag: v2}]";
    for (own, expected) in [
        (vec![("shop/pre/kustomization.yaml", "resources: [../base]")], "shop/pre/kustomization.yaml +images[name=r/shop].newTag=v3"),
        (vec![("shop/pre/patch.yaml", patch.as_str())], "shop/pre/patch.yaml spec.template.spec.containers[name=app].image.|tag=v3"),
        (
            vec![("shop/pre/patch.yaml", patch.as_str()), ("shop/pre/kustomization.yaml", images)],
            "shop/pre/kustomization.yaml images[name=r/shop].newTag=v3",
        ),
    ] {
        assert_eq!(planned(KUSTOMIZE, &[&[BASE], &own[..]].concat(), "shop pre v3").unwrap(), expected);
    }
}

#[test]
fn a_job_names_one_of_several_images_and_each_use_of_it_changes() {
    let shared =
        "image: {repository: r/shop, tag: v1}\njob: {image: {repository: r/shop, tag: v1}}\ndb: {image: {repository: redis, tag: '7'}}";
    let texts = [("shop/values.yaml", shared), ("shop/pre.yaml", "image: {tag: v1}")];
    for words in ["shop pre v3", "shop pre v3 hop"] {
        assert_eq!(planned(HELM, &texts, words), Err(Unplanned::Image(vec!["r/shop".to_owned(), "redis".to_owned()])));
    }
    for name in ["r/shop", "shop", "image.tag"] {
        let both = "shop/pre.yaml image.tag=v3; shop/pre.yaml +job.image.tag=v3";
        assert_eq!(planned(HELM, &texts, &format!("shop pre v3 {name}")).unwrap(), both);
    }
    assert_eq!(planned(HELM, &texts, "shop pre 8 redis").unwrap(), "shop/pre.yaml +db.image.tag=8");
}

#[test]
fn a_chart_and_an_image_of_one_name_are_named_by_their_keys() {
    let texts = [("shop/pre.yaml", "chart: {chart: shop, version: 1.0.0}\nimage: {repository: shop, tag: v1}")];
    assert_eq!(planned(HELM, &texts, "shop pre v3 shop"), Err(Unplanned::Image(vec!["image.tag".to_owned(), "chart.version".to_owned()])));
    assert_eq!(planned(HELM, &texts, "shop pre 1.1.0 chart.version").unwrap(), "shop/pre.yaml chart.version=1.1.0");

    let without_name = [("shop/pre.yaml", "chart: {chart: shop, version: 1.0.0}\nimage: {tag: v1}")];
    assert!(matches!(planned(HELM, &without_name, "shop pre v3 shop"), Err(Unplanned::Image(_))));
}

#[test]
fn an_image_that_only_another_environment_sets_keeps_a_job_from_a_sidecar() {
    let texts = [("shop/pre.yaml", "db: {image: {repository: redis, tag: '7'}}"), ("shop/prd.yaml", "image: {tag: v1}")];
    assert_eq!(planned(HELM, &texts, "shop pre v3"), Err(Unplanned::Image(vec!["image.tag".to_owned(), "redis".to_owned()])));
    assert_eq!(refusal(planned(HELM, &texts, "shop pre v3 image.tag")), "no file of pre has image.tag; add that key by a commit");
}

#[test]
fn a_pinned_image_needs_its_new_digest() {
    let pre = |own: &str, version: &str| planned(HELM, &[SHARED, ("shop/pre.yaml", own)], &format!("shop pre {version}"));
    let pinned = "image: {tag: v2, digest: 'sha256:a'}";
    assert!(refusal(pre(pinned, "v3")).starts_with("shop/pre.yaml image.digest pins a digest"));
    assert!(refusal(pre("image: {tag: 'v2@sha256:a'}", "v3")).contains("pins a digest"));
    assert!(refusal(pre(pinned, "sha256:b")).contains("needs a tag"));

    assert_eq!(pre(pinned, "v3@sha256:b").unwrap(), "shop/pre.yaml image.tag=v3; shop/pre.yaml image.digest=sha256:b");
    assert_eq!(pre("image: {tag: v2, sha: a}", "v3@sha256:b").unwrap(), "shop/pre.yaml image.tag=v3; shop/pre.yaml image.sha=b");
    assert_eq!(pre("image: {tag: v2}", "v3@sha256:b").unwrap(), "shop/pre.yaml image.tag=v3@sha256:b");
    assert_eq!(pre("image: {tag: v2, digest: ''}", "v3").unwrap(), "shop/pre.yaml image.tag=v3");
}

#[test]
fn each_region_gets_the_version_unless_the_job_names_one() {
    let layout = "environments: [pre, prd]\nservices:\n- files: ['{service}/values.yaml', '{service}/{environment}-{region}.yaml']";
    let texts = [SHARED, ("shop/pre-eu.yaml", "{}"), ("shop/prd-eu.yaml", "image: {tag: v2}"), ("shop/prd-us.yaml", "{}")];
    assert_eq!(planned(layout, &texts, "shop prd v3").unwrap(), "shop/prd-eu.yaml image.tag=v3; shop/prd-us.yaml +image.tag=v3");
    assert_eq!(planned(layout, &texts, "shop prd/eu v3").unwrap(), "shop/prd-eu.yaml image.tag=v3");
}

#[test]
fn an_environment_that_inherits_the_version_is_named() {
    let layout =
        "environments: [pre, prd]\nservices:\n- {name: shop, files: {pre: [shop/values.yaml, shop/pre.yaml], prd: [shop/values.yaml]}}";
    let expected = "shop/values.yaml image.tag=v3; By inheritance from shop/values.yaml, this version also reaches pre.";
    assert_eq!(planned(layout, &[SHARED, ("shop/pre.yaml", "{}")], "shop prd v3").unwrap(), expected);
}

#[test]
fn an_alias_follows_its_anchor() {
    let own = "image: {repository: r/shop, tag: &tag v2}\njob: {image: {repository: r/shop, tag: *tag}}";
    assert_eq!(planned(HELM, &[("shop/pre.yaml", own)], "shop pre v3").unwrap(), "shop/pre.yaml image.tag=v3");
}

#[test]
fn a_job_needs_only_its_own_file_and_learns_nothing_about_the_others() {
    let texts = [SHARED, ("shop/pre.yaml", "{}"), ("shop/prd.yaml", "{}"), ("shed/pre.yaml", "image: {tag: v1}")];
    let of_job = |texts: &[(&str, &str)], words| planned_for("shop/pre.yaml", HELM, texts, words);
    assert_eq!(of_job(&texts, "shop pre v3").unwrap(), "shop/pre.yaml +image.tag=v3");
    assert_eq!(of_job(&texts, "shop prd v3"), Err(Unplanned::Forbidden));
    let Err(Unplanned::Name(unknown)) = of_job(&texts, "shed pre v3") else { unreachable!("the job may not read shed") };
    assert_eq!(unknown.candidates, ["shop"]);

    let pinned = [("shop/values.yaml", "image: {tag: v1, digest: 'sha256:a'}"), texts[1]];
    assert!(refusal(of_job(&pinned, "shop pre v3")).starts_with("a key of a file that you may not read pins"));

    let broken = [("shop/values.yaml", "image: {tag: v1}\nprivate: [\n"), ("shop/pre.yaml", "image: {tag: v2}")];
    assert!(refusal(planned(HELM, &broken, "shop pre v3")).contains("shop/values.yaml"));
    assert!(refusal(of_job(&broken, "shop pre v3")).ends_with("an operator sees the cause with --dry-run"));
}

#[test]
fn an_environment_without_the_service_gets_no_file() {
    let without_file = planned(HELM, &[SHARED, ("shop/pre.yaml", "{}")], "shop prd v3");
    assert_eq!(refusal(without_file), "prd has no file of its own; add shop/prd.yaml by a commit");
    assert_eq!(planned(KUSTOMIZE, &[BASE, ("shop/pre/kustomization.yaml", "{}")], "shop prd v3"), Err(Unplanned::Absent));
}

#[test]
fn without_a_layout_the_paths_name_the_service() {
    let texts = [("apps/shop/values-staging.yaml", "image: {tag: v2}"), ("apps/shop/values-prod.yaml", "image: {tag: v1}")];
    assert_eq!(planned("", &texts, "shop staging v3").unwrap(), "apps/shop/values-staging.yaml image.tag=v3");

    let pinned = [texts[0], texts[1], ("apps/shop/values.yaml", "image: {digest: 'sha256:a'}")];
    assert!(refusal(planned("", &pinned, "shop staging v3")).contains("probably inherits a digest"));
}

#[test]
fn without_a_layout_a_sidecar_does_not_get_the_version_of_its_service() {
    let prod = ("apps/shop/values-prod.yaml", "redis: {image: {repository: redis, tag: '7'}}");
    for other in [
        ("apps/shop/values-staging.yaml", "image: {tag: v2}"),
        ("apps/shop/values.yaml", "image: {tag: v1}"),
        ("apps/shop/values.yaml", "image: {tag: ''}"),
    ] {
        assert!(matches!(planned("", &[prod, other], "shop prod v3"), Err(Unplanned::Image(_))), "{other:?}");
        assert_eq!(planned("", &[prod, other], "shop prod 8 redis").unwrap(), "apps/shop/values-prod.yaml redis.image.tag=8");
    }

    let overriding = [("apps/shop/values.yaml", "image: {tag: v1}"), ("apps/shop/values-prod.yaml", "image: {tag: v2}")];
    assert_eq!(planned("", &overriding, "shop prod v3").unwrap(), "apps/shop/values-prod.yaml image.tag=v3");
}

#[test]
fn only_a_tag_or_a_digest_is_a_version() {
    assert!(["1.4.2", "1.0.0+b.7\n", "sha256:4f", "v1@sha256:4f"].into_iter().all(|text| NewVersion::parse(text).is_ok()));
    for text in ["", "r/shop:v2", "shop:v2", "$TAG", "v1 v2", "image.tag=v2", "v1@", "@sha256:4f", "v1@sha256:"] {
        assert!(NewVersion::parse(text).is_err(), "{text}");
    }
}

#[test]
fn a_job_sees_the_key_of_an_image_whose_name_it_may_not_read() {
    let shared = "image: {repository: r/hidden, tag: v1}\ndb: {image: {repository: redis, tag: '7'}}";
    let texts = [("shop/values.yaml", shared), ("shop/pre.yaml", "db: {image: {repository: valkey}}")];
    let of_job = |words| planned_for("shop/pre.yaml", HELM, &texts, words);

    assert_eq!(of_job("shop pre v3"), Err(Unplanned::Image(vec!["image.tag".to_owned(), "valkey".to_owned()])));
    for words in ["shop pre v3 image.tag", "shop pre v3 hidden"] {
        assert_eq!(of_job(words).unwrap(), "shop/pre.yaml +image.tag=v3");
    }
}

#[test]
fn a_second_run_differs_only_by_create_from_the_run_that_has_added_an_item() {
    let places = places();
    let edits =
        |own: &str| plan("", KUSTOMIZE, &files_of(&[BASE, ("shop/pre/kustomization.yaml", own)], &places), "shop pre v3").unwrap().edits;

    let mut second = edits("images: [{name: r/shop, newTag: v3}]");
    assert!(!second[0].edit.create);
    second[0].edit.create = true;
    assert_eq!(second, edits("resources: [../base]"));
}

#[test]
fn a_refusal_has_the_new_name_of_an_image_only_for_a_reader_of_its_file() {
    let layout = KUSTOMIZE.replace("{environment}/patch.yaml", "base/kustomization.yaml");
    let base = ("shop/base/kustomization.yaml", "resources: [app.yaml]\nimages: [{name: r/shop, newName: private/shop, newTag: v1}]");
    let own = ("shop/pre/kustomization.yaml", "resources: [../base]\nimages: [{name: r/shop, newTag: v2}]");

    for (readable, advice) in [("shop/", "write name: private/shop there"), ("shop/pre/", "write the new name there")] {
        let refused = planned_for(readable, &layout, &[BASE, base, own], "shop pre v3");
        assert!(matches!(&refused, Err(Unplanned::Refused(why)) if why.ends_with(advice)), "{refused:?}");
    }
}

#[test]
fn a_job_chooses_between_keys_of_one_image_that_have_different_variants() {
    let texts = [("shop/pre.yaml", "one: {image: {repository: r/shop, tag: 1-alpine}}\ntwo: {image: {repository: r/shop, tag: 1-slim}}")];
    for words in ["shop pre 2-slim", "shop pre 2-slim r/shop"] {
        assert_eq!(planned(HELM, &texts, words), Err(Unplanned::Image(vec!["one.image.tag".to_owned(), "two.image.tag".to_owned()])));
    }
    assert_eq!(planned(HELM, &texts, "shop pre 2-slim two.image.tag").unwrap(), "shop/pre.yaml two.image.tag=2-slim");

    let builds = texts[0].1.replace("1-alpine", "1.3.0").replace("1-slim", "1.2.0");
    let texts = [(texts[0].0, builds.as_str())];
    assert_eq!(planned(HELM, &texts, "shop pre 1.4.0").unwrap(), "shop/pre.yaml one.image.tag=1.4.0; shop/pre.yaml two.image.tag=1.4.0");
    assert_eq!(planned(HELM, &texts, "shop pre 1.4.0 two.image.tag").unwrap(), "shop/pre.yaml two.image.tag=1.4.0");
}

#[test]
fn an_umbrella_overrides_the_tag_of_its_subchart_and_that_name_may_mean_the_chart() {
    let layout = HELM.replace("files: [", "files: ['{service}/Chart.yaml', ");
    let texts = [
        ("shop/Chart.yaml", "name: shop\ndependencies: [{name: cart, version: 1.0.0}]"),
        ("shop/charts/cart/values.yaml", "image: {repository: r/cart, tag: v0}"),
        ("shop/pre.yaml", "cart: {image: {repository: r/cart, tag: v1}}"),
    ];
    assert_eq!(planned(&layout, &texts, "shop pre v2 r/cart").unwrap(), "shop/pre.yaml cart.image.tag=v2");
    let Err(Unplanned::Image(names)) = planned(&layout, &texts, "shop pre v2 cart") else { unreachable!("the name fits both") };
    assert!(["dependencies[name=cart].version", "r/cart"].iter().all(|name| names.iter().any(|own| own == name)), "{names:?}");
}
