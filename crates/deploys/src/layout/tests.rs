#![allow(clippy::unwrap_used)]

use model::secrets::Patterns;
use places::Places;

use super::{ServiceLayout, propose};
use crate::file::File;
use crate::table::{Known, Table};

fn table(layout: Option<&str>, texts: &[(&str, &str)]) -> Table {
    let places = Places::of_path_template("access/{target_key}/{subject_id}.json");
    let mut known = Known { layout: layout.map(|text| ServiceLayout::parse(text).unwrap()), ..Known::default() };
    let format = |path: &str| known.layout.as_ref()?.format_of(path);
    let files = texts.iter().map(|&(path, text)| (path, Ok(File::new(path, text, &places, Patterns::NONE, format(path))))).collect();
    known.read(&texts.iter().map(|(path, _)| (*path).to_owned()).collect(), &files);
    Table::new(known)
}

/// One text for each line. An inherited value is in brackets.
fn shown(layout: &str, texts: &[(&str, &str)]) -> Vec<String> {
    let table = table(Some(layout), texts);
    let mut lines = Vec::new();
    for line in &table.lines {
        let mut words = vec![line.service.clone()];
        for cell in &line.cells {
            let value = table.key(cell).value.in_words().unwrap();
            let environment = cell.environment.as_deref().unwrap_or("-");
            words.push(if cell.is_inherited { format!("{environment}=({value})") } else { format!("{environment}={value}") });
        }
        lines.push(words.join(" "));
    }
    lines
}

#[test]
fn a_later_file_overrides_an_earlier_one_and_two_entries_do_not() {
    let layout = "environments: [pre, prd]\nservices:
      - files: ['teams/*/{service}/base/a.yaml', 'teams/*/{service}/{environment}/a.yaml']
      - files: ['teams/*/{service}/infra/{environment}.yaml']";
    let texts = [
        ("teams/red/shop/base/a.yaml", "imageTag: v0"),
        ("teams/red/shop/pre/a.yaml", "imageTag: v2"),
        ("teams/red/shop/prd/a.yaml", "replicas: 2"),
        ("teams/red/shop/infra/prd.yaml", "imageTag: v7"),
        ("teams/blue/shop/base/a.yaml", "imageTag: v4"),
        ("teams/blue/shop/pre/a.yaml", "{}"),
        ("other/prod/mail.yaml", "imageTag: v9"),
    ];
    assert_eq!(shown(layout, &texts), ["blue/shop pre=(v4)", "red/shop pre=v2 prd=(v0)", "red/shop prd=v7", "other/mail prod=v9"]);
}

#[test]
fn the_pattern_that_leaves_the_least_open_names_the_service() {
    let layout = "environments: [pre, prd]\nservices:\n- files: ['a/{service}.yaml', 'a/{service}-{environment}.yaml']";
    let texts = [("a/web-shop.yaml", "imageTag: v1"), ("a/web-shop-pre.yaml", "imageTag: v2")];
    assert_eq!(shown(layout, &texts), ["web-shop pre=v2 prd=(v1)"]);
}

#[test]
fn the_keys_of_a_shared_own_file_name_their_environments() {
    let layout = "environments: [tt02, main]\nservices:\n- files: versions.yaml";
    let texts = [("versions.yaml", "tt02: {cart: {imageTag: v2}}\nmain: {cart: {imageTag: v1}}")];
    assert_eq!(shown(layout, &texts), ["cart tt02=v2 main=v1"]);
}

#[test]
fn the_layout_names_the_service_of_a_value() {
    let layout =
        "environments: [pre, prd]\nservices:\n- files: {pre: ['s/{service}/v.yaml', 's/{service}/p.yaml'], prd: 's/{service}/v.yaml'}";
    let layout = ServiceLayout::parse(layout).unwrap();
    let found = |path| layout.locate(path, "tag").map(|found| format!("{} {}", found.service, found.environment.unwrap()));
    assert_eq!(
        [found("s/shop/v.yaml"), found("s/shop/p.yaml"), found("s/v.yaml")],
        [Some("shop prd".into()), Some("shop pre".into()), None]
    );
}

#[test]
fn a_mistake_has_its_line_and_its_cause() {
    let with = |entry: &str| format!("environments: [pre, prd]\nservices:\n  - files: a.yaml\n  - {entry}\n");
    for (text, expected) in [
        ("environment: [a]\n".to_owned(), "line 1: the file has the unknown key environment"),
        ("environments: [a, a]\nservices: []".to_owned(), "line 1: environments has a twice"),
        ("environments: [a]\nservices:".to_owned(), "line 2: services must be a list"),
        (with("file: b.yaml"), "line 4: an item of services has the unknown key file"),
        (with("name: shop"), "line 4: files must be a list"),
        (with("files:\n      - a/{env}/b.yaml"), "line 5: a/{env}/b.yaml has an unknown placeholder"),
        (with("files:\n      - a/**/b.yaml"), "line 5: a/**/b.yaml has two placeholders side by side"),
        (with("files:\n      - a/{environment}/"), "line 5: a/{environment}/ does not end with the name of a YAML"),
        (with("files:\n      - ../b.yaml"), "line 5: ../b.yaml has a component . or .."),
        (with("files:\n      prod: [b.yaml]"), "line 5: prod is not among the environments: pre, prd"),
        (with("files: 'a/{service}.yaml'\n    name: shop"), "line 5: the paths have {service}"),
        (with("files: [a/{service}/b.yaml]"), "put each path in quotes"),
        (
            with("files:\n      pre: [v.yaml, v-pre.yaml]\n      prd: [v-prd.yaml, v.yaml]"),
            "line 6: v.yaml would override the file of each",
        ),
        (with("files: {pre: [v-pre.yaml, v.yaml], prd: [v-prd.yaml, v.yaml]}"), "line 4: v.yaml would override the file of each"),
        (with("files: 'pins/{environment}/{service}'"), "add `format: yaml` to its entry"),
        (with("files: b.json\n    format: yaml"), "line 4: b.json has the extension of another format than YAML"),
        (with("files: b\n    format: yml"), "line 5: format must be yaml, json, toml or hcl"),
        (with("files: ['v-{environment}.yaml', v.yaml]"), "line 4: v.yaml would override the file of each environment"),
    ] {
        let found = ServiceLayout::parse(&text).unwrap_err();
        assert!(found.starts_with("muster-services.yaml") && found.contains(expected), "{text}: {found}");
    }
}

#[test]
fn the_proposal_has_the_guess_with_the_files_that_it_inherits() {
    let texts = [
        ("apps/cart/values.yaml", "imageTag: v1"),
        ("apps/cart/values-staging.yaml", "imageTag: v2"),
        ("apps/mail/values-staging.yaml", "imageTag: v4"),
        ("apps/mail/values-prod.yaml", "imageTag: v3"),
    ];
    let text = propose(&table(None, &texts)).unwrap().unwrap();
    let files = "  - files:\n      - \"apps/*/values.yaml\"\n      - \"apps/*/values-{environment}.yaml\"\n";
    assert!(text.ends_with(&format!("environments: [staging, prod]\nservices:\n{files}")), "{text}");
    assert_eq!(shown(&text, &texts), ["cart staging=v2 prod=(v1)", "mail staging=v4 prod=v3"]);
    assert_eq!(propose(&table(None, &texts[..1])), Ok(None));
}

#[test]
fn the_proposal_has_the_values_of_a_chart_with_an_empty_tag() {
    for own in ["charts/cart/values-ENV.yaml", "envs/ENV/cart/values.yaml"] {
        let [staging, prod] = ["staging", "prod"].map(|name| own.replace("ENV", name));
        let texts = [
            ("charts/cart/Chart.yaml", "name: cart\nappVersion: 1.5.0"),
            ("charts/cart/values.yaml", "image: {repository: a/cart, tag: ''}"),
            (staging.as_str(), "replicas: 1"),
            (prod.as_str(), "image: {tag: 1.4.0}"),
        ];
        let text = propose(&table(None, &texts)).unwrap().unwrap();
        assert_eq!(shown(&text, &texts), ["cart staging=(1.5.0) prod=1.4.0"], "{text}");
    }
}

const OVERLAID: &str = "environments: [pre, prd]\nservices:\n- name: shop\n  files: [b/kustomization.yaml, b/a.yaml, '{environment}/a.yaml', '{environment}/kustomization.yaml']";

#[test]
fn a_key_is_a_version_if_it_overrides_one() {
    let base = ("b/a.yaml", "app: {repository: a/shop, tag: v0}\ndb: {version: 14}");
    for (text, value) in [("app: {tag: v2}", "v2"), ("v: &v v3\napp: {tag: *v}", "v3"), ("app: {tag: $TAG}", "$TAG")] {
        assert_eq!(shown(OVERLAID, &[base, ("pre/a.yaml", text), ("prd/a.yaml", "{}")]), [format!("shop pre={value} prd=(v0)")]);
    }
}

#[test]
fn the_images_of_kustomize_set_only_containers_and_lose_against_a_later_patch() {
    let images = "images: [{name: a/shop, newTag: v2}]";
    let texts = [("b/a.yaml", "values: {image: 'a/shop:v1'}"), ("pre/kustomization.yaml", images)];
    assert_eq!(shown(OVERLAID, &texts), ["shop pre=v2", "shop pre=(v1)"]);

    let [base, patch] = ["v1", "v3"].map(|tag| format!("containers: [{{name: app, image: 'a/shop:{tag}'}}]"));
    let texts = [("b/a.yaml", base.as_str()), ("b/kustomization.yaml", images), ("pre/a.yaml", patch.as_str()), ("prd/a.yaml", "{}")];
    assert_eq!(shown(OVERLAID, &texts), ["shop pre=v3 prd=(v2)"]);
}

#[test]
fn a_container_that_a_request_has_added_overrides_the_images_of_the_base() {
    let [base, patch] = ["v1", "v3"].map(|tag| format!("containers: [{{name: app, image: 'a/shop:{tag}'}}]"));
    let texts = [("b/a.yaml", base.as_str()), ("b/kustomization.yaml", "images: [{name: a/shop, newTag: v2}]"), ("pre/a.yaml", &patch)];
    let mut known = table(Some(OVERLAID), &texts).known;
    known.outlines.insert("pre/a.yaml".to_owned(), crate::outline::Outline::default());
    let added = known.keys.iter_mut().find(|key| key.path == "pre/a.yaml").unwrap();
    added.place.as_mut().unwrap().at.pop();
    added.value = model::decide::values::Kept::Value("a/shop:v3".into());

    let table = Table::new(known);
    let values = table.lines.iter().flat_map(|line| &line.cells).map(|cell| table.key(cell).value.in_words().unwrap());
    assert_eq!(Vec::from_iter(values), ["a/shop:v3"]);
}

#[test]
fn an_environment_does_not_take_the_keys_of_one_with_a_longer_name() {
    let layout = "environments: [pre-prod, prod]\nservices:\n- {name: shop, files: a.yaml}";
    assert_eq!(shown(layout, &[("a.yaml", "pre-prod: {imageTag: v2}\nprod: {imageTag: v1}")]), ["shop pre-prod=v2 prod=v1"]);
}

#[test]
fn a_service_is_only_in_the_regions_that_have_a_file_of_it() {
    let layout = "environments: [prd]\nservices:\n- files: ['{service}/v.yaml', '{service}/v-{environment}-{region}.yaml']";
    let texts = [("a/v.yaml", "imageTag: v1"), ("a/v-prd-us.yaml", "{}"), ("b/v.yaml", "imageTag: v2"), ("b/v-prd-eu.yaml", "{}")];
    assert_eq!(shown(layout, &texts), ["a prd/us=(v1)", "b prd/eu=(v2)"]);
}

#[test]
fn the_proposal_joins_patches_and_images_and_keeps_an_inheriting_environment() {
    let container = |tag: &str| format!("containers: [{{name: app, image: 'a/app:{tag}'}}]");
    let [old, new] = ["v1", "v3"].map(container);
    let texts = [
        ("apps/cart/base/deployment.yaml", old.as_str()),
        ("apps/cart/staging/kustomization.yaml", "resources: [../base]"),
        ("apps/cart/staging/patch.yaml", new.as_str()),
        ("apps/cart/prod/kustomization.yaml", "resources: [../base]"),
        ("apps/mail/base/deployment.yaml", old.as_str()),
        ("apps/mail/staging/kustomization.yaml", "images: [{name: a/app, newTag: v2}]"),
        ("apps/mail/prod/kustomization.yaml", "resources: [../base]"),
    ];
    for name in ["kustomization.yaml", "kustomization.yml"] {
        let paths = texts.map(|(path, _)| path.replace("kustomization.yaml", name));
        let texts: Vec<(&str, &str)> = paths.iter().zip(texts).map(|(path, (_, text))| (path.as_str(), text)).collect();
        let proposal = propose(&table(None, &texts)).unwrap().unwrap();
        assert_eq!(shown(&proposal, &texts), ["cart staging=v3 prod=(v1)", "mail staging=v2 prod=(v1)"], "{name}");
    }
}

#[test]
fn a_layout_that_expands_to_many_patterns_is_refused() {
    let environments = Vec::from_iter((0..50).map(|number| format!("e{number}"))).join(", ");
    let layout = |folder: &str, aliases: usize| {
        let files = Vec::from_iter((0..30).map(|number| format!("'{folder}/{number}/{{environment}}.yaml'"))).join(", ");
        format!("environments: [{environments}]\nservices:\n- &e {{files: [{files}]}}\n{}", "- *e\n".repeat(aliases))
    };
    assert!(ServiceLayout::parse(&layout("a", 0)).is_ok());
    assert!(ServiceLayout::parse(&layout("a", 300)).unwrap_err().contains("more than 20000 paths"));
    assert!(ServiceLayout::parse(&layout("a/*", 0)).unwrap_err().contains("more than 1000 paths with a placeholder directly below /a/"));
}

#[test]
fn a_stored_layout_finds_its_files() {
    let layout = ServiceLayout::parse("environments: [pre]\nservices:\n- files: [a.yaml, 'b/*/{environment}.yaml']").unwrap();
    let stored: ServiceLayout = serde_json::from_value(serde_json::json!(layout)).unwrap();
    assert_eq!(["a.yaml", "b/x/pre.yaml", "b/pre.yaml"].map(|path| stored.declared(path).is_some()), [true, true, false]);
}

#[test]
fn a_service_without_regions_uses_the_file_of_its_environment() {
    let layout =
        "environments: [pre, prd]\nservices:\n- files: ['{service}/{environment}/a.yaml', '{service}/{environment}/{region}/a.yaml']";
    let texts =
        [("a/pre/a.yaml", "imageTag: v2"), ("a/prd/a.yaml", "imageTag: v1"), ("b/pre/a.yaml", "imageTag: v3"), ("b/pre/eu/a.yaml", "{}")];
    assert_eq!(shown(layout, &texts), ["a pre=v2 prd=v1", "b pre/eu=v3"]);

    let with_regions = [&texts[..], &[("b/prd/eu/a.yaml", "{}")]].concat();
    assert_eq!(table(Some(layout), &[texts[0], with_regions[4]]).all_warnings(), [""; 0]);

    // A file that all services share is no own file.
    let layout = "environments: [pre, prd]\nservices:\n- files: ['all/{environment}.yaml', '{service}/{environment}/{region}/a.yaml']";
    assert_eq!(shown(layout, &[("all/prd.yaml", "imageTag: v1"), ("b/pre/eu/a.yaml", "imageTag: v2")]), ["b pre/eu=v2", "all prd=v1"]);

    // Nor is a file that all environments share.
    let layout = "environments: [pre, prd]\nservices:\n- files: ['{service}/v.yaml', '{service}/v-{environment}-{region}.yaml']";
    assert_eq!(shown(layout, &[("a/v.yaml", "imageTag: v1"), ("a/v-pre-eu.yaml", "{}")]), ["a pre/eu=v1"]);
}

#[test]
fn each_slip_is_named_and_a_clean_layout_has_no_warning() {
    let texts = [("a/cart/v.yaml", "plugin: {release: r1}"), ("a/cart/pre.yaml", "imageTag: v2"), ("a/cart/prd.yaml", "imageTag: v1")];
    let clean = "environments: [pre, prd]\nservices:\n- files: ['a/{service}/v.yaml', 'a/{service}/{environment}.yaml']\n  versions: [plugin.release]";
    let warnings = |layout: &str, texts: &[(&str, &str)]| table(Some(layout), texts).all_warnings().join("\n");
    assert_eq!(warnings(clean, &texts), "");

    for (right, wrong, expected) in [
        ("{environment}.yaml", "{environment}.yml", "a/{service}/{environment}.yml fits no file"),
        ("v.yaml", "value.yaml", "a/{service}/value.yaml fits no file"),
        ("[plugin.release]", "[.plugin.release]", "no file of its entry has the key .plugin.release"),
        ("prd]", "prod]", "no service has a file of its own in prod"),
    ] {
        let found = warnings(&clean.replace(right, wrong), &texts);
        assert!(found.contains(expected), "{wrong}: {found}");
    }

    let twice = [texts[0], texts[1], ("a/cart/prd.yaml", "imageTag: v1\nimageTag: v3\n")];
    assert!(warnings(clean, &twice).starts_with("a/cart/prd.yaml: "), "{}", warnings(clean, &twice));
    assert_eq!(shown(clean, &twice), ["cart pre=v2", "cart pre=(r1)"]);
}

#[test]
fn an_entry_for_a_renamed_image_has_no_effect() {
    let container = ("b/a.yaml", "containers: [{name: app, image: 'shop:v0'}]");
    for (base, runs) in [("images: [{name: shop, newName: r/shop, newTag: v1}]", "v1"), ("images: [{name: shop, newName: r/shop}]", "v0")] {
        let texts = [container, ("b/kustomization.yaml", base), ("pre/kustomization.yaml", "images: [{name: shop, newTag: v2}]")];
        assert_eq!(shown(OVERLAID, &texts), [format!("shop pre=({runs})")]);
        let expected = "images[name=shop] of pre/kustomization.yaml matches no image, because b/kustomization.yaml renames it; write name: r/shop there.";
        assert_eq!(table(Some(OVERLAID), &texts).warnings(), [expected]);
    }

    let base = ("b/kustomization.yaml", "images: [{name: shop, newName: r/shop, newTag: v1}]");
    let texts = [container, base, ("pre/kustomization.yaml", "images: [{name: r/shop, newTag: v2}]")];
    assert_eq!((shown(OVERLAID, &texts), table(Some(OVERLAID), &texts).warnings()), (vec!["shop pre=v2".to_owned()], Vec::new()));
}

#[test]
fn a_proposal_keeps_the_services_apart() {
    let services = |paths: &[&str]| {
        let paths: Vec<String> = paths.iter().flat_map(|path| ["staging", "prod"].map(|name| path.replace("ENV", name))).collect();
        let texts: Vec<(&str, &str)> = paths.iter().map(|path| (path.as_str(), "imageTag: v1")).collect();
        let proposal = propose(&table(None, &texts)).unwrap().unwrap();
        let table = table(Some(&proposal), &texts);
        assert!(table.lines.iter().all(|line| line.part.is_some()) && table.all_warnings().is_empty(), "{proposal}");
        Vec::from_iter(table.lines.iter().map(|line| line.service.as_str())).join(" ")
    };
    assert_eq!(services(&["api/run/ENV/01/patch.yaml", "web/run/ENV/01/patch.yaml"]), "api web");
    assert_eq!(services(&["alpha/ENV/build.yaml", "beta/ENV/build.yaml"]), "alpha beta");
    assert_eq!(services(&["apps/ENV/cart.yaml", "apps/ENV/mail.yaml"]), "cart mail");
    assert_eq!(services(&["apps/cart-ENV/values.yaml", "apps/web-shop-ENV/values.yaml"]), "cart web-shop");
    assert_eq!(services(&["cart/ENV/site.yaml", "cart/migrate/ENV/job.yaml"]), "cart cart");
}

#[test]
fn a_repository_without_a_short_layout_gets_the_reason() {
    let reason =
        |paths: &[String]| propose(&table(None, &Vec::from_iter(paths.iter().map(|path| (path.as_str(), "imageTag: v1"))))).unwrap_err();
    assert!(reason(&["blog", "fans"].map(|site| format!("wordpress/values-{site}.yaml"))).contains("the usual names of two environments"));

    let regions = ["staging/values.yaml", "prod/eu-west-1/values.yaml", "prod/us-east-1/values.yaml"];
    assert!(reason(&regions.map(|path| format!("apps/shop/{path}"))).contains("whether eu-west-1 is a service or a region"));
    assert!(
        reason(&["staging/blue", "prod/green"].map(|cluster| format!("clusters/{cluster}/shop/values.yaml")))
            .contains("only one environment")
    );

    let depths = (1..20).flat_map(|depth| ["staging", "prod"].map(|name| format!("{}{name}/values.yaml", "x/".repeat(depth))));
    assert!(reason(&Vec::from_iter(depths)).contains("so many forms"));
}

#[test]
fn the_order_of_files_is_refused_only_if_a_shared_file_hides_an_own_one() {
    let parsed = |files: &str| ServiceLayout::parse(&format!("environments: [production, dr]\nservices:\n- files: {files}"));
    assert!(parsed("{production: [production/app.yaml, production/version.yaml], dr: [production/version.yaml, dr/app.yaml]}").is_ok());
    assert!(parsed("{production: [base.yaml, values.yaml], dr: [values.yaml, dr.yaml]}").is_ok());
    assert!(parsed("{production: [values-prod.yaml, values.yaml], dr: [values.yaml, dr.yaml]}").is_err());
    assert!(parsed(&format!("[&a a.yaml{}]", ", *a".repeat(399))).unwrap_err().contains("more than 100 paths"));
}

#[test]
fn an_overlay_on_another_environment_needs_its_files_in_the_layout() {
    let texts = [
        ("shop/base/a.yaml", "containers: [{name: app, image: 'shop:v1'}]"),
        ("shop/staging/kustomization.yaml", "resources: [../base]\nimages: [{name: shop, newTag: v2}]"),
        ("shop/prod/kustomization.yaml", "resources: [../staging/]"),
    ];
    let cause = "shop/prod/kustomization.yaml builds on shop/staging/, so muster-services.yaml must also list the files there for prod";
    assert_eq!(propose(&table(None, &texts)), Err(cause.to_owned()));

    let with = |files: &str| format!("environments: [staging, prod]\nservices:\n- name: shop\n  files: {files}");
    let wrong = with("[shop/base/a.yaml, 'shop/{environment}/kustomization.yaml']");
    assert_eq!(table(Some(&wrong), &texts).warnings(), [format!("{cause}.")]);

    let staging = "shop/base/a.yaml, shop/staging/kustomization.yaml";
    let right = with(&format!("{{staging: [{staging}], prod: [{staging}, shop/prod/kustomization.yaml]}}"));
    assert_eq!((shown(&right, &texts), table(Some(&right), &texts).warnings().len()), (vec!["shop staging=v2 prod=(v2)".to_owned()], 0));
}
