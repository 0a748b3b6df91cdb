//! A change that would have no effect, or half an effect, needs `--anyway`.

use local::gitlab::{PipelinePlan, PipelineStatus};
use serde_json::json;

use super::{Shop, path};

#[tokio::test]
async fn an_image_that_would_stay_behind_stops_only_its_service() {
    let shop = Shop::new(&[
        ("staging/till", "image: {tag: v2}\nworker: {image: {tag: v2}}\n"),
        ("prod/till", "image: {tag: v1}\n"),
        ("staging/mail", "imageTag: v5\n"),
        ("prod/mail", "imageTag: v4\n"),
    ])
    .await;

    let done = shop.promote("olga", "--all --yes --wait --json", 1, "worker.image.tag. To accept that, add --anyway").await.json();
    let till = &done["services"][1];
    assert_eq!(json!([till["state"], till["doubts"][0]["code"], till["request"]]), json!(["doubtful", "stays_behind", null]));
    assert_eq!([shop.text("prod/till"), shop.text("prod/mail")], ["image: {tag: v1}", "imageTag: v5"]);

    shop.promote("olga", "till --yes --wait --anyway", 0, "Warning: prod lacks envs/prod/till/values.yaml worker.image.tag.").await;
    assert_eq!(shop.text("prod/till"), "image: {tag: v2}");
}

#[tokio::test]
async fn a_part_without_a_version_is_no_doubt_and_a_new_service_stops_no_other() {
    let entries = "- files: 'apps/{service}/{environment}.yaml'\n- files: 'apps/{service}/scaling/{environment}.yaml'\n\
                   - files: 'envs/{environment}/kustomization.yaml'";
    let files = [
        ("apps/cart/ENV.yaml", "imageTag: VERSION\n"),
        ("apps/cart/scaling/prod.yaml", "replicas: 9\n"),
        ("envs/staging/kustomization.yaml", "images: [{name: mail, newTag: 2.0.0}, {name: new, newTag: 0.1.0}]\n"),
        ("envs/prod/kustomization.yaml", "images: [{name: mail, newTag: 1.0.0}]\n"),
    ];
    let shop = Shop::with_entries(entries, &files).await;
    let done = shop.promote("olga", "--all --yes --wait", 1, "Promoted 2 services").await;
    assert!(done.err.contains("new: left out, because prod lacks"), "{done:?}");
}

#[tokio::test]
async fn each_command_stops_if_flux_writes_the_value_too() {
    let marked = |tag: &str| format!("imageTag: {tag} # {{\"$imagepolicy\": \"apps:cart:tag\"}}");
    let shop = Shop::new(&[("staging/cart", "imageTag: v2\n"), ("prod/cart", &marked("v1"))]).await;
    let cause = "Flux also writes envs/prod/cart/values.yaml imageTag";

    shop.expect("olga", &format!("set {} imageTag=v3 --wait", path("prod/cart")), 1, cause).await;
    shop.promote("olga", "cart --yes", 1, cause).await;
    shop.promote("olga", "cart --yes --wait --anyway", 0, cause).await;

    let refused = shop.expect("olga", "rollback cart --env prod --yes --json", 1, cause).await.json();
    assert_eq!((refused["doubts"][0]["code"].as_str(), shop.text("prod/cart")), (Some("overwritten"), marked("v2")));
    for _ in 0..2 {
        shop.expect("olga", "rollback cart --env prod --yes --wait --anyway --key incident-7", 0, "").await;
        assert_eq!(shop.text("prod/cart"), marked("v1"));
    }
}

fn release(name: &str, spec: &str) -> String {
    format!("kind: HelmRelease\nmetadata: {{name: {name}}}\nspec: {{chart: {{spec: {{{spec}}}}}}}\n")
}

const PATCHED: &str = "- files: ['apps/{service}/base/release.yaml', 'apps/{service}/{environment}/patch.yaml']";

#[tokio::test]
async fn a_patch_with_another_name_than_its_target_is_named_with_that_object() {
    let texts = [release("news", "version: 1.4.0"), release("uat-news", "version: 1.5.0"), release("news", "version: 1.3.0")];
    let paths = ["apps/news/base/release.yaml", "apps/news/staging/patch.yaml", "apps/news/prod/patch.yaml"];
    let shop = Shop::with_entries(PATCHED, &Vec::from_iter(paths.into_iter().zip(texts.iter().map(String::as_str)))).await;
    let cause = "staging has HelmRelease/uat-news in apps/news/staging/patch.yaml, and HelmRelease/news in apps/news/base/release.yaml";
    shop.promote("olga", "news --yes", 1, cause).await;

    shop.commit(&[(paths[1], &release("news", "version: 1.5.0"))]).await;
    shop.promote("olga", "news --yes --wait", 0, "1.3.0 → 1.5.0").await;
}

#[tokio::test]
async fn a_version_that_flux_ignores_is_neither_promoted_nor_set() {
    let [from_git, from_registry] = ["GitRepository", "HelmRepository"].map(|kind| release("app", &format!("sourceRef: {{kind: {kind}}}")));
    let patch = release("app", "version: VERSION");
    let files = [
        ("apps/git/base/release.yaml", from_git.as_str()),
        ("apps/git/ENV/patch.yaml", patch.as_str()),
        ("apps/plain/base/release.yaml", from_registry.as_str()),
        ("apps/plain/ENV/patch.yaml", patch.as_str()),
        ("apps/range/ENV/patch.yaml", "kind: OCIRepository\nspec: {ref: {tag: VERSION, semver: '>=1.0.0'}}\n"),
    ];
    let shop = Shop::with_entries(PATCHED, &files).await;

    let done = shop.promote("olga", "--all --yes --wait --json", 1, "").await.json();
    let services = done["services"].as_array().expect("a list").iter();
    let results = Vec::from_iter(services.map(|one| json!([one["service"], one["doubts"][0]["code"], one["merged"]["status"]])));
    assert_eq!(json!(results), json!([["git", "ignored_field", null], ["plain", null, "MERGED"], ["range", "ignored_field", null]]));

    let set = |service: &str| format!("set apps/{service}/prod/patch.yaml spec.chart.spec.version=3.0.0 --wait");
    for options in ["--wait", "--dry-run"] {
        shop.expect("olga", &set("git").replace("--wait", options), 1, "the chart comes from Git").await;
    }
    shop.expect("olga", &set("plain"), 0, "").await;
}

#[tokio::test]
async fn set_names_the_init_container_that_would_keep_the_old_image() {
    let pod = |init: &str, main: &str| {
        format!("initContainers: [{{name: migrate, image: 'r/api:{init}'}}]\ncontainers: [{{name: api, image: 'r/api:{main}'}}]")
    };
    let shop = Shop::new(&[("staging/api", &pod("v1", "v1")), ("prod/api", &pod("v2", "v2"))]).await;
    let set = |words: &str| format!("set {} containers[name=api].image.|tag={words} --wait", path("staging/api"));

    shop.expect("olga", &set("v2"), 1, "initContainers[name=migrate].image.|tag, which would stay behind").await;
    assert_eq!(shop.text("staging/api"), pod("v1", "v1"));
    shop.expect("olga", &set("v2 initContainers[name=migrate].image.|tag=v2"), 0, "").await;
    shop.expect("olga", &set("v3 --anyway"), 0, "").await;

    // The source has both tags, so a promotion needs no option.
    shop.promote("olga", "api --yes --wait", 0, "Promoted 1 service").await;
    assert_eq!(shop.text("prod/api"), pod("v2", "v3"));
}

#[tokio::test]
async fn two_releases_of_one_chart_are_shown_and_promoted() {
    let charts =
        "helmCharts:\n- {name: board, releaseName: red, version: VERSION}\n- {name: board, releaseName: blue, version: 1VERSION}\n";
    let entry = "- files: 'apps/{service}/{environment}/kustomization.yaml'";
    let shop = Shop::with_entries(entry, &[("apps/board/ENV/kustomization.yaml", charts)]).await;
    assert_eq!(shop.expect("olga", "deploys", 0, "helmCharts[releaseName=blue].version").await.out.lines().count(), 4);

    shop.promote("olga", "board --yes --wait", 0, "").await;
    let promoted = shop.journey.file_on_main("apps/board/prod/kustomization.yaml").expect("a file");
    assert_eq!(promoted, charts.replace("VERSION", "2.0.0").trim_end());
}

#[tokio::test]
async fn set_and_its_dry_run_look_at_the_other_files_of_the_environment() {
    let shared = "image: {repository: a/cart, tag: v0}\njob: {image: {repository: a/cart, tag: v1}}\n";
    let shop = Shop::declaring(&[("base/cart", shared), ("staging/cart", "image: {tag: v2}\n"), ("prod/cart", "image: {tag: v1}\n")]).await;
    shop.expect("olga", "adopt -m layout", 0, "").await;
    let set = |file: &str, options: &str| format!("set {} image.tag=v3 {options}", path(file));

    for options in ["--dry-run", "--wait"] {
        shop.expect("olga", &set("base/cart", options), 1, "another file overrides it in prod, staging").await;
        shop.expect("cy", &set("prod/cart", options), 1, "as a key in another file of prod, which would stay behind").await;
        shop.expect("cy", &set("staging/cart", options), 0, "").await;
    }
    shop.expect("olga", &set("base/cart", "--dry-run --anyway"), 0, "Warning: no environment would get").await;

    // Staging has both tags.
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
    assert_eq!(shop.text("prod/cart"), "image: {tag: v3}");
}

#[tokio::test]
async fn a_dry_run_fails_where_the_real_call_would() {
    let shop = Shop::new(&[("prod/cart", "image: {tag: v1}\n"), ("prod/mail", "image: {tag: v1}\n")]).await;
    shop.expect("olga", &format!("set {} image.tag=v0 --hold --wait", path("prod/mail")), 0, "").await;

    for (person, file, key, code, said) in [
        ("olga", "prod/cart", "image.tag", 0, ""),
        ("olga", "prod/cart", "imgae.tag", 1, "imgae"),
        ("olga", "prod/absent", "image.tag", 1, "the file does not exist"),
        ("olga", "prod/mail", "image.tag", 8, "held"),
        ("cy", "prod/mail", "replicas", 3, "rule"),
    ] {
        for option in ["--dry-run", "--wait"] {
            shop.expect(person, &format!("set {} {key}=v2 {option}", path(file)), code, said).await;
        }
    }
}

#[tokio::test]
async fn a_sender_learns_no_key_of_a_file_that_it_may_not_read() {
    let all = "image: {tag: v1}\nlevel: info\n";
    let shop = Shop::declaring(&[("base/cart", all), ("staging/cart", all), ("prod/cart", all)]).await;
    let rules = "rules: [{name: base, paths: envs/base/, callers: 'person:cy@x.org'}]\n";
    shop.commit(&[(model::rules::FILE, rules)]).await;
    shop.journey.world.set_rules(rules).await;
    shop.expect("olga", "adopt -m layout", 0, "").await;

    for option in ["--dry-run", "--wait"] {
        let set = |words: &str| format!("set {} {words} {option}", path("base/cart"));
        for words in ["image.tag=v2", "level=debug", "unknown=text --create"] {
            let refused = shop.expect("cy", &set(words), 1, "no environment would get").await;
            assert!(!format!("{refused:?}").contains("overrides"), "{refused:?}");
        }
        shop.expect("cy", &set("level=debug --anyway"), 0, "").await;
    }
}

#[tokio::test]
async fn an_entry_for_an_image_that_a_component_renames_is_neither_promoted_nor_set() {
    let component = "apps/mirror/kustomization.yaml";
    let files = [
        ("apps/cart/ENV/kustomization.yaml", "components: [../../mirror]\nimages: [{name: r/cart, newTag: VERSION}]\n"),
        (component, "kind: Component\nimages: [{name: r/cart, newName: m/cart}]\n"),
    ];
    let shop = Shop::with_entries("- files: 'apps/{service}/{environment}/kustomization.yaml'", &files).await;
    let set = "set apps/cart/prod/kustomization.yaml images[name=r/cart].newTag=1.5.0 --wait";
    shop.promote("olga", "cart --yes", 1, "a component renames it").await;
    shop.expect("olga", set, 1, "a component renames it").await;
    assert!(!shop.expect("olga", "deploys", 0, "a component or a second entry may override").await.out.contains("1.0.0"));

    shop.commit(&[(component, "kind: Component\nimages: [{name: r/db, newName: m/db}]\n")]).await;
    shop.expect("olga", set, 0, "").await;
    let shows = async || shop.run("olga", "deploys").await.out.contains("prod\t1.5.0").then_some(());
    muster_tests::deadline::until("the version of the entry", shows).await;
}

#[tokio::test]
async fn the_plan_of_a_promotion_sees_an_entry_that_matches_no_container() {
    let pod = "apps/cart/pod.yaml";
    let with_image = |image: &str| format!("kind: Pod\nmetadata: {{name: cart}}\nspec: {{containers: [{{name: cart, image: {image}}}]}}\n");
    let overlay = "resources: [../pod.yaml]\nimages: [{name: r/cart, newTag: VERSION}]\n";
    let entry = "- files: ['apps/{service}/pod.yaml', 'apps/{service}/{environment}/kustomization.yaml']";
    let shop = Shop::with_entries(entry, &[(pod, &with_image("r/basket")), ("apps/cart/ENV/kustomization.yaml", overlay)]).await;
    shop.promote("olga", "cart --dry-run", 1, "matches no image; correct the name of that entry").await;

    shop.commit(&[(pod, &with_image("r/cart"))]).await;
    shop.promote("olga", "cart --yes --wait", 0, "1.0.0 → 2.0.0").await;
}

#[tokio::test]
async fn a_rollback_gives_an_added_container_the_inherited_tag_only_under_the_same_name() {
    let with_image =
        |image: &str| format!("kind: Pod\nmetadata: {{name: cart}}\nspec:\n  containers:\n  - name: cart\n    image: {image}\n");
    let base = format!("kind: Service\nmetadata: {{name: cart}}\nspec: {{type: ClusterIP}}\n---\n{}", with_image("r/cart:1.0.0"));
    let files = [("apps/cart/pod.yaml", base.as_str()), ("apps/cart/ENV/patch.yaml", "kind: Pod\nmetadata: {name: cart}\n")];
    let shop = Shop::with_entries("- files: ['apps/{service}/pod.yaml', 'apps/{service}/{environment}/patch.yaml']", &files).await;
    let [staging, prod] = ["apps/cart/staging/patch.yaml", "apps/cart/prod/patch.yaml"];
    shop.commit(&[(staging, &with_image("other/cart:3.0.0")), (prod, &with_image("r/cart:2.0.0"))]).await;

    shop.expect("olga", &format!("rollback {staging} --yes"), 1, "set the name and the tag yourself").await;
    shop.expect("olga", &format!("rollback {prod} --yes --wait"), 0, "2.0.0 → 1.0.0").await;
    assert_eq!(shop.journey.file_on_main(prod).expect("a patch"), with_image("r/cart:1.0.0").trim_end());
    assert!(!shop.expect("olga", "deploys", 0, "prod\t1.0.0").await.out.contains("|name"));
}

const OVERLAYS: &str = "- files: ['apps/{service}/base/pod.yaml', 'apps/{service}/base/kustomization.yaml',
    'apps/{service}/{environment}/patch.yaml', 'apps/{service}/{environment}/kustomization.yaml']";
const OVERLAY: &str = "apps/cart/prod/kustomization.yaml";
const WITH_PATCH: &str = "resources: [../base]\npatches: [{path: patch.yaml}]\n";

pub(super) fn pod(name: &str, image: &str) -> String {
    format!("kind: Pod\nmetadata: {{name: {name}}}\nspec:\n  containers:\n  - name: cart\n    image: {image}\n")
}

/// Each environment has its tag in a patch.
async fn patched() -> Shop {
    let (base, patch) = (pod("cart", "r/cart:0.1.0"), pod("cart", "r/cart:VERSION"));
    let files = [
        ("apps/cart/base/pod.yaml", base.as_str()),
        ("apps/cart/base/kustomization.yaml", "resources: [pod.yaml]\n"),
        ("apps/cart/ENV/patch.yaml", patch.as_str()),
        ("apps/cart/ENV/kustomization.yaml", WITH_PATCH),
    ];
    Shop::with_entries(OVERLAYS, &files).await
}

#[tokio::test]
async fn an_open_batch_ends_only_for_a_commit_that_takes_its_effect_away() {
    let shop = patched().await;
    let forge = &shop.journey.forge;
    for (version, more, code) in [("1.1.0", "namespace: shop", 0), ("1.2.0", "images: [{name: r/cart, newTag: 1.0.5}]", 1)] {
        let opened = forge.merge_requests().len();
        forge.set_pipeline(PipelinePlan::Hang);
        let request = shop.send("olga", &format!("set cart --env prod {version}")).await;
        let pipeline = muster_tests::deadline::until("a pipeline", async || forge.merge_requests().get(opened)?.pipeline.clone()).await;

        shop.commit(&[(OVERLAY, &format!("{WITH_PATCH}{more}\n"))]).await;
        if code == 0 {
            shop.journey.sweep().await;
            forge.end_pipeline(pipeline.id, PipelineStatus::Success);
        }
        shop.expect("olga", &format!("watch {request}"), code, if code == 0 { "" } else { "another file overrides it in prod" }).await;
        assert_eq!(forge.merge_requests().len(), opened + 1);
    }
}

#[tokio::test]
async fn a_patch_that_its_kustomization_does_not_list_gets_no_version() {
    let shop = patched().await;
    shop.commit(&[(OVERLAY, "resources: [../base]\n# patches: [{path: patch.yaml}]\n")]).await;
    let cause = "Kustomize ignores apps/cart/prod/patch.yaml";
    shop.promote("olga", "cart --yes", 1, cause).await;
    shop.expect("olga", "set cart --env prod 1.1.0 --wait", 1, cause).await;
    assert!(!shop.expect("olga", "deploys", 0, cause).await.out.contains("1.0.0"));
    shop.expect("olga", "set cart --env staging 2.1.0 --wait", 0, "").await;
}

#[tokio::test]
async fn an_entry_matches_no_container_whose_image_a_patch_has_replaced() {
    let shop = patched().await;
    let base = ("apps/cart/base/kustomization.yaml", "resources: [pod.yaml]\nimages: [{name: r/cart, newName: m/cart}]\n");
    let overlay = format!("{WITH_PATCH}images: [{{name: m/cart, newTag: 1.0.0}}]\n");
    shop.commit(&[base, (OVERLAY, &overlay), ("apps/cart/prod/patch.yaml", &pod("cart", "r/cart"))]).await;
    shop.expect("olga", "adopt -m read", 0, "").await;
    let set = format!("set {OVERLAY} images[name=m/cart].newTag=1.1.0 --wait");
    shop.expect("olga", &set, 1, "matches no image").await;

    shop.commit(&[("apps/cart/prod/patch.yaml", "kind: Pod\nmetadata: {name: cart}\n")]).await;
    shop.expect("olga", &set, 0, "").await;
}

#[tokio::test]
async fn an_entry_must_match_an_image_of_a_base_that_the_layout_lacks() {
    let base = "apps/cart/base/kustomization.yaml";
    let resources = "resources: [pod.yaml, service.yaml]\n";
    let first = pod("cart", "r/cart:0.1.0");
    let files = [
        ("apps/cart/base/pod.yaml", first.as_str()),
        ("apps/cart/base/service.yaml", "kind: Service\nmetadata: {name: cart}\n"),
        (base, resources),
        ("apps/cart/ENV/kustomization.yaml", "resources: [../base]\nimages: [{name: r/cart, newTag: VERSION}]\n"),
    ];
    let shop = Shop::with_entries("- files: 'apps/{service}/{environment}/kustomization.yaml'", &files).await;
    shop.expect("olga", "set cart --env staging 2.1.0 --wait", 0, "").await;

    let renaming = format!("{resources}images: [{{name: r/cart, newName: m/cart}}]\n");
    for (kustomization, image) in [(renaming.as_str(), "r/cart:0.1.0"), (resources, "new/cart:0.1.0")] {
        shop.commit(&[(base, kustomization), ("apps/cart/base/pod.yaml", &pod("cart", image))]).await;
        shop.expect("olga", "set cart --env staging 2.2.0 --image r/cart --wait", 1, "matches no image").await;
        shop.promote("olga", "cart --yes", 1, "matches no image").await;
        let rollback = "rollback apps/cart/staging/kustomization.yaml images[name=r/cart].newTag --yes";
        shop.expect("olga", rollback, 1, "matches no image").await;
    }
}

#[tokio::test]
async fn a_deploy_by_name_leaves_no_use_of_its_image_in_an_undeclared_file() {
    let shop = patched().await;
    let resources = ("apps/cart/base/kustomization.yaml", "resources: [pod.yaml, job.yaml]\n");
    shop.commit(&[resources, ("apps/cart/base/job.yaml", &pod("job", "r/cart:0.1.0"))]).await;
    let set = "set cart --env prod 1.1.0 --image r/cart --wait";
    shop.expect("olga", set, 1, "apps/cart/base/job.yaml has the same image, and would keep its version").await;

    shop.commit(&[("apps/cart/base/job.yaml", &pod("job", "r/tools:0.1.0"))]).await;
    shop.expect("olga", set, 0, "").await;
}

#[tokio::test]
async fn a_promotion_follows_a_waiting_change_that_adds_an_entry_over_a_patch() {
    let shop = patched().await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    shop.send("olga", &format!("set {OVERLAY} images[name=r/cart].newTag=1.1.0 --create")).await;
    let promotion = shop.promotion("olga", "cart --rolled-back").await;

    shop.expect("olga", "resume -m go", 0, "").await;
    shop.expect("olga", &format!("watch {promotion}"), 0, "").await;
    shop.expect("olga", "deploys", 0, &format!("prod\t2.0.0\t{OVERLAY}")).await;
}
