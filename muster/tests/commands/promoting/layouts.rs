//! `muster-services.yaml`, and the commands that take a service with its environment.

use deploys::layout::ServiceLayout;
use model::paths::SERVICES_FILE;
use muster_tests::goals;
use serde_json::json;

use super::Shop;
use crate::running::{muster, run};

pub(super) const LAYOUT: &str = "environments: [staging, prod]
services:
  - files: ['envs/base/{service}/values.yaml', 'envs/{environment}/{service}/values.yaml']
";
pub(super) const INHERITING: [(&str, &str); 3] =
    [("base/cart", "image:\n  repository: a/cart\n  tag: v1\n"), ("staging/cart", "image:\n  tag: v2\n"), ("prod/cart", "replicas: 5\n")];

impl Shop {
    pub(super) async fn declaring(files: &[(&str, &str)]) -> Self {
        let shop = Self::new(files).await;
        shop.declare(LAYOUT).await;
        shop
    }

    pub(super) async fn declare(&self, layout: &str) {
        self.commit(&[(SERVICES_FILE, layout)]).await;
        self.expect("olga", "adopt -m layout", 0, "").await;
    }
}

#[tokio::test]
async fn an_override_is_added_and_a_rollback_of_the_service_keeps_it() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.expect("olga", "deploys --differing", 0, "cart\tprod\tv1\tenvs/base/cart/values.yaml\timage.tag\tdiffers from staging, inherited")
        .await;

    shop.promote("olga", "cart --yes --wait", 0, "prod inherits v1 from envs/base/cart/values.yaml. This adds an override").await;
    assert_eq!([shop.text("prod/cart"), shop.text("base/cart")], ["replicas: 5\nimage:\n  tag: v2", INHERITING[0].1.trim_end()]);

    shop.expect("olga", "rollback cart --yes", 4, "muster rollback cart --env prod").await;
    shop.expect("olga", "rollback cart --env production --yes", 4, "the closest names are: prod, staging").await;
    shop.expect("olga", "rollback cart --env prod --yes --wait -m slow", 0, "End it: muster release cart --env prod").await;
    assert_eq!(shop.text("prod/cart"), "replicas: 5\nimage:\n  tag: v1");
    shop.expect("olga", "deploys cart", 0, "differs from staging, held").await;
    let history = shop.expect("olga", "history cart --env prod -n 2 --json", 0, "").await.json();
    assert_eq!(json!([history[0]["new"], history[1]["new"]]), json!(["v1", "v2"]));

    shop.expect("olga", "release cart", 4, "muster release cart --env prod").await;
    shop.expect("olga", "release cart --env staging", 4, "there is no hold of cart in staging").await;
    shop.expect("olga", "release cart --env prod", 0, "Released").await;
    let refused = shop.promote("olga", "cart --yes", 1, "v2 was rolled back in prod by olga@x.org on ").await;
    assert!(refused.err.contains("UTC (slow)"), "{refused:?}");
}

#[tokio::test]
async fn without_the_file_no_override_is_added_and_the_refusal_has_its_lines() {
    let shop = Shop::new(&[INHERITING[0], INHERITING[1], INHERITING[2], ("prod/mail", "imageTag: v1\n")]).await;
    shop.expect("olga", "deploys --differing", 0, "Nothing was compared").await;
    let refused = shop.promote("olga", "cart --yes --json", 1, "probably inherits v1 from envs/base/cart/values.yaml").await.json();

    let reason = refused["services"][0]["reason"].as_str().expect("a reason");
    shop.commit(&[(SERVICES_FILE, reason.split_once('\n').expect("lines").1)]).await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
    shop.expect("olga", "deploys --differing", 0, "Not compared, because production or the stage before it has no value: mail").await;
}

#[tokio::test]
async fn a_broken_layout_has_its_line_and_stops_no_deploy() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.commit(&[(SERVICES_FILE, &LAYOUT.replace("{environment}", "{env}"))]).await;

    shop.expect("olga", "set envs/staging/cart/values.yaml image.tag=v3 --wait", 0, "").await;
    let warned = shop.promote("olga", "cart --yes --wait", 0, "Warning: muster-services.yaml, line 3: envs/{env}/").await;
    assert!(warned.err.contains("uses its last valid content") && shop.text("prod/cart").contains("v3"), "{warned:?}");
    shop.expect("olga", "deploys", 0, "line 3").await;
    assert!(!shop.run("eve", "deploys").await.err.contains("line 3"));

    shop.journey.forge.push_as("dora", "main", &[(SERVICES_FILE, None)], "Guess again").await.expect("a push");
    assert!(!shop.promote("olga", "cart", 0, "nothing to promote").await.err.contains("Warning"));
    shop.expect("olga", "adopt -m guess", 0, "").await;
    assert_eq!(shop.journey.world.count("file_outline").await, 0);
}

#[tokio::test]
async fn a_layout_that_was_never_valid_is_named_without_any_known_key() {
    let shop = Shop::new(&[]).await;
    shop.declare(&LAYOUT.replace("{environment}", "{env}")).await;

    shop.expect("olga", "deploys", 0, "Warning: muster-services.yaml, line 3").await;
    assert!(!shop.run("eve", "deploys").await.err.contains("line 3"));

    shop.expect("olga", "rules off -m open", 0, "").await;
    shop.expect("eve", "deploys", 0, "Warning: muster-services.yaml, line 3").await;
}

#[tokio::test]
async fn the_layout_gives_nobody_a_right_and_no_request_edits_it() {
    let shop = Shop::declaring(&INHERITING).await;
    assert!(!shop.expect("cy", "deploys", 0, "cart\tstaging\tv2").await.out.contains("v1"));
    let refused = shop.promote("cy", "cart --yes", 1, "you may not read one of its files").await;
    assert!(!refused.err.contains("envs/base") && !refused.err.contains("v1") && !refused.out.contains("v1"), "{refused:?}");

    let edit = shop.run("olga", &format!("set {SERVICES_FILE} environments=x")).await;
    assert!(edit.code != Some(0) && edit.err.contains("names a file that controls"), "{edit:?}");
}

#[tokio::test]
async fn a_layout_that_muster_has_not_read_stops_a_promotion() {
    let shop = Shop::declaring(&INHERITING).await;
    // Release 0.5.0 reads the commit, and does not know the file.
    shop.journey.world.sql("UPDATE branch_position SET layout_blob_id = NULL, layout = NULL", ()).await;
    shop.push("prod/mail", "imageTag: v1\n").await;
    shop.promote("olga", "cart --yes", 5, "run `muster adopt`").await;

    shop.expect("olga", "adopt -m upgrade", 0, "").await;
    shop.promote("olga", "cart --dry-run", 0, "would promote 1 service").await;
}

#[tokio::test]
async fn another_image_is_promoted_only_on_request() {
    let shop = Shop::declaring(&[INHERITING[0], ("staging/cart", "image:\n  repository: a/next\n  tag: v9\n"), INHERITING[2]]).await;
    shop.promote("olga", "cart --yes", 1, "image.repository is a/next in staging, and a/cart in prod; if both have this version, add")
        .await;
    shop.promote("olga", "cart --other-image --dry-run", 0, "would promote 1 service").await;
}

#[tokio::test]
async fn a_version_behind_a_symbolic_link_is_not_promoted() {
    let shop = Shop::declaring(&[INHERITING[0], INHERITING[1]]).await;
    shop.commit(&[("target", "../../base/cart/values.yaml")]).await;
    let git = |line: &str| shop.journey.forge.git(&Vec::from_iter(line.split(' '))).expect("git answers");
    git("read-tree main");
    git(&format!("update-index --add --cacheinfo 120000,{},envs/prod/cart/values.yaml", git("rev-parse main:target")));
    let commit = git(&format!("-c user.name=dora -c user.email=dora@x.org commit-tree {} -p main -m Link", git("write-tree")));
    git(&format!("update-ref refs/heads/main {commit}"));

    shop.promote("olga", "--all --yes", 1, "envs/prod/cart/values.yaml: it is a symbolic link").await;
    assert!(!shop.expect("olga", "deploys", 0, "staging").await.out.contains("prod"));
}

#[tokio::test]
async fn the_wording_has_the_declared_names() {
    let shop = Shop::new(&[]).await;
    shop.commit(&[("apps/a.yaml", "imageTag: v2\n"), ("apps/b.yaml", "imageTag: v1\n")]).await;
    shop.declare("environments: [trial, public]\nservices:\n  - {name: cart, files: {trial: apps/a.yaml, public: apps/b.yaml}}\n").await;

    let done = shop.expect("olga", "promote cart --from trial --to public --yes --wait --json", 0, "").await.json();
    assert_eq!(done["services"][0]["merged"]["summary"][0]["name"], "cart · public");
    assert_eq!(shop.journey.forge.merge_requests()[0].title, "Change cart · public · v1 → v2");
}

#[tokio::test]
async fn three_hundred_services_need_few_calls() {
    let shop = Shop::new(&[]).await;
    let mut files = vec![(SERVICES_FILE.to_owned(), LAYOUT.to_owned())];
    for number in 0..300 {
        let file = |(folder, tag): (&str, u8)| (format!("envs/{folder}/app-{number}/values.yaml"), format!("imageTag: v{tag}.{number}\n"));
        files.extend([("base", 1), ("staging", 3), ("prod", 2)].map(file));
    }
    shop.commit(&Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_str())))).await;
    shop.expect("olga", "adopt -m setup", 0, "").await;

    // The server's sweep has another client, so its calls do not count here.
    let relay = &shop.journey.relay;
    let before = relay.forge.calls();
    let order = json!({ "action": "plan_promotion", "target_key": "default", "from": "staging", "to": "prod", "all": true });
    let plan = ops::handle(relay, order, muster_tests::journey::stop_at()).await.expect("an answer");
    assert_eq!(plan["services"].as_array().expect("a list").iter().filter(|service| service["state"] == "ready").count(), 300);
    goals::at_most("forge calls for the plan of 300 services", relay.forge.calls() - before, 130);

    // Deploys needs no forge.
    std::fs::remove_dir_all(shop.journey.forge.repository().join("objects")).expect("the repository");
    assert_eq!(shop.expect("olga", "deploys", 0, "").await.out.lines().count(), 600);
}

#[tokio::test]
async fn init_proposes_the_file_and_checks_it() {
    let folder = tempfile::tempdir().expect("a folder");
    for (service, text) in INHERITING.into_iter().chain([("prod/mail", "imageTag: v1\n")]) {
        let path = folder.path().join(super::path(service));
        std::fs::create_dir_all(path.parent().expect("a folder")).expect("a folder");
        std::fs::write(path, text).expect("a file");
    }
    let init = async |words: &[&str]| {
        let mut command = muster(words);
        command.current_dir(&folder);
        run(command).await
    };

    let proposed = init(&["init", "--yes"]).await;
    assert!(proposed.code == Some(0) && proposed.err.contains("cart  image.tag: staging v2, prod v1 (inherited)"), "{proposed:?}");
    let file = folder.path().join(SERVICES_FILE);
    assert_eq!(
        ServiceLayout::parse(&std::fs::read_to_string(&file).expect("the file")),
        ServiceLayout::parse(&LAYOUT.replace("{service}", "*"))
    );

    std::fs::write(&file, LAYOUT.replace("files", "file")).expect("the file");
    let checked = init(&["init"]).await;
    assert!(checked.code == Some(2) && checked.err.contains("line 3: an item of services has the unknown key file"), "{checked:?}");
}

#[tokio::test]
async fn a_part_outside_the_folders_of_muster_is_named() {
    let shop = Shop::new(&INHERITING).await;
    shop.declare(&format!("{LAYOUT}  - files: 'infra/{{service}}/{{environment}}.yaml'\n")).await;
    shop.promote(
        "olga",
        "cart --dry-run",
        1,
        "the layout may give it another part, but infra/cart/prod.yaml lies outside the folders of Muster",
    )
    .await;
}

#[tokio::test]
async fn a_hotfix_in_the_shared_file_is_not_overridden() {
    let shop = Shop::declaring(&[("base/cart", "imageTag: v2\n"), ("staging/cart", "imageTag: v2\n"), INHERITING[2]]).await;
    shop.expect("olga", "set envs/base/cart/values.yaml imageTag=v2-fix --wait", 0, "").await;
    shop.promote("olga", "cart --yes", 1, "prod has the hotfix v2-fix").await;
}

#[tokio::test]
async fn the_file_that_all_regions_share_is_their_own() {
    let shop = Shop::new(&[]).await;
    let files = [("apps/pre/all.yaml", "imageTag: v2"), ("apps/prd/all.yaml", "imageTag: v1")];
    let regions = ["apps/pre/01/own.yaml", "apps/prd/01/own.yaml", "apps/prd/02/own.yaml"].map(|path| (path, "replicas: 1"));
    shop.commit(&[&files[..], &regions[..]].concat()).await;
    let entry = "{name: cart, files: ['apps/{environment}/all.yaml', 'apps/{environment}/{region}/own.yaml']}";
    shop.declare(&format!("environments: [pre, prd]\nservices: [{entry}]")).await;

    shop.expect(
        "olga",
        "promote cart --from pre --to prd/01 --dry-run",
        0,
        "imageTag is v1 in prd/02, and this promotion does not reach it",
    )
    .await;
    shop.expect("olga", "promote cart --from pre --to prd --yes --wait", 0, "apps/prd/all.yaml imageTag v1 → v2").await;
    shop.expect("olga", "rollback cart --env prd/01 --yes", 4, "has no value of its own").await;
    shop.expect("olga", "rollback cart --env prd --yes --wait", 0, "apps/prd/all.yaml imageTag v2 → v1").await;
    shop.expect("olga", "release cart --env prd", 0, "Released").await;
}

#[tokio::test]
async fn only_a_declared_layout_lets_a_promotion_clear_an_inherited_digest() {
    let base = ("base/cart", "image: {tag: v1, digest: 'sha256:11'}\n");
    let shop = Shop::new(&[base, ("staging/cart", "image: {tag: v3, digest: null}\n"), ("prod/cart", "image: {tag: v2}\n")]).await;
    let refusal = "prod has a digest in envs/base/cart/values.yaml that staging lacks";
    shop.promote("olga", "cart --yes", 1, refusal).await;
    shop.declare(LAYOUT).await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
    assert_eq!(shop.text("prod/cart"), "image: {tag: v3, digest: null}");
}

#[tokio::test]
async fn an_override_of_a_whole_image_keeps_one_history() {
    let shop = Shop::declaring(&[("base/cart", "image: a/cart:v1\n"), ("staging/cart", "image: a/cart:v2\n"), INHERITING[2]]).await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
    shop.push("staging/cart", "image: a/cart:v3\n").await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;

    assert_eq!(shop.expect("olga", "deploys cart", 0, "").await.out.lines().count(), 2);
    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "a/cart:v3 → a/cart:v2").await;
}

#[tokio::test]
async fn a_service_without_a_file_of_its_own_is_named_and_stops_no_other() {
    let shop = Shop::new(&[]).await;
    shop.commit(&[("apps/cart/values.yaml", "imageTag: v1"), ("apps/cart/values-staging.yaml", "imageTag: v2")]).await;
    shop.declare(
        "environments: [staging, prod]\nservices:\n- files: ['apps/{service}/values.yaml', 'apps/{service}/values-{environment}.yaml']",
    )
    .await;
    shop.promote("olga", "--all --yes", 1, "cart: left out, because prod lacks apps/cart/values-prod.yaml").await;
    shop.promote("olga", "--all --yes --anyway", 0, "may still differ in: cart").await;

    shop.declare("environments: [staging, prod]\nservices:\n- {name: cart, files: {staging: [apps/cart/values.yaml, apps/cart/values-staging.yaml]}}")
        .await;
    shop.promote("olga", "--all --yes", 0, "cart: left out").await;
}
