//! Promotions beside open changes, hotfixes and other writers, and their rollbacks.

use std::time::Duration;

use local::gitlab::{PipelinePlan, PipelineStatus};

use super::{Shop, path};

const STAGED: [(&str, &str); 2] = [("staging/cart", "imageTag: v1\n"), ("prod/cart", "imageTag: v1\n")];

impl Shop {
    async fn deploy(&self, service: &str, tag: &str) {
        self.expect("olga", &format!("set {} imageTag={tag} --wait", path(service)), 0, "").await;
    }

    /// Sends a promotion of cart, and returns its request.
    async fn send_promotion(&self, said: &str) -> String {
        let sent = self.promote("olga", "cart --yes --json", 0, said).await.json();
        sent["services"][0]["admitted"]["operation_id"].as_str().expect("a request").to_owned()
    }
}

#[tokio::test]
async fn the_second_promotion_wins_during_the_pipeline_of_the_first() {
    let shop = Shop::new(&STAGED).await;
    shop.deploy("staging/cart", "v2").await;
    let forge = &shop.journey.forge;
    forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    shop.send_promotion("v1 → v2").await;
    let pipeline =
        muster_tests::deadline::until("the first pipeline", async || Some(forge.merge_requests().get(1)?.pipeline.as_ref()?.id)).await;

    shop.push("staging/cart", "imageTag: v3\n").await;
    let second = shop.send_promotion("a change to v2 is underway").await;
    forge.set_pipeline(PipelinePlan::pass(Duration::from_millis(50)));
    forge.end_pipeline(pipeline, PipelineStatus::Success);

    shop.expect("olga", &format!("watch {second}"), 0, "").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v3");
}

#[tokio::test]
async fn a_promotion_replaces_a_waiting_one_that_the_source_has_taken_back() {
    let shop = Shop::new(&STAGED).await;
    shop.deploy("staging/cart", "v2").await;
    shop.expect("olga", "pause -m freeze", 0, "").await;
    shop.send_promotion("v1 → v2").await;

    shop.push("staging/cart", "imageTag: v1\n").await;
    let second = shop.send_promotion("Note: v1 is lower than v2").await;
    shop.expect("olga", "resume -m done", 0, "").await;
    shop.expect("olga", &format!("watch {second}"), 0, "").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}

#[tokio::test]
async fn a_service_with_a_hotfix_is_left_out() {
    let shop = Shop::new(&[STAGED[0], STAGED[1], ("staging/mail", "imageTag: v5\n"), ("prod/mail", "imageTag: v4\n")]).await;
    shop.deploy("prod/cart", "v1-fix").await;

    shop.promote("olga", "--all --yes --wait", 1, "cart: prod has the hotfix v1-fix, which staging never had, and v1 would undo it").await;
    assert_eq!([shop.text("prod/cart"), shop.text("prod/mail")], ["imageTag: v1-fix", "imageTag: v5"]);

    shop.deploy("staging/cart", "v2").await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
}

#[tokio::test]
async fn a_higher_version_from_before_the_hotfix_is_left_out_too() {
    let shop = Shop::new(&[("staging/cart", "imageTag: 1.4.0\n"), ("prod/cart", "imageTag: 1.4.0\n")]).await;
    shop.deploy("staging/cart", "1.5.0").await;
    shop.push("prod/cart", "imageTag: 1.4.1-hotfix\n").await;
    shop.promote("olga", "cart --yes", 1, "prod has the hotfix 1.4.1-hotfix, which staging never had, and 1.5.0 would undo it").await;

    shop.deploy("staging/cart", "1.5.1").await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
}

#[tokio::test]
async fn a_hotfix_that_still_waits_is_named_as_a_change_until_it_is_withdrawn() {
    let shop = Shop::new(&STAGED).await;
    shop.expect("olga", "pause -m freeze", 0, "").await;
    let waiting = shop.send("olga", &format!("set {} imageTag=v1-fix", path("prod/cart"))).await;

    let refused = shop.promote("olga", "cart --yes", 1, "a change to v1-fix, which staging never had, is underway in prod").await;
    assert!(!refused.err.contains("has the hotfix"), "{refused:?}");

    shop.expect("olga", &format!("withdraw {waiting}"), 0, "").await;
    shop.promote("olga", "cart --yes", 0, "").await;
}

#[tokio::test]
async fn the_rollback_of_a_file_names_what_stays_of_the_promotion() {
    let shop = Shop::new(&[]).await;
    let images = |tag: &str| format!("images:\n- {{name: cart, newTag: {tag}}}\n- {{name: mail, newTag: {tag}}}\n");
    shop.commit(&[("envs/staging/kustomization.yaml", &images("v2")), ("envs/prod/kustomization.yaml", &images("v1"))]).await;
    shop.journey.world.sql("UPDATE merge_partition SET min_requests = 2, max_wait_s = 3600", ()).await;
    let promoted = shop.promote("olga", "--all --yes --wait", 0, "Promoted 2 services").await;

    shop.expect("olga", "rollback envs/prod/kustomization.yaml --dry-run", 0, "came with the same merge, and stay").await;
    shop.undo(&promoted).await;
    assert_eq!(shop.journey.file_on_main("envs/prod/kustomization.yaml").expect("the file"), images("v1").trim_end());
}

#[tokio::test]
async fn a_rollback_of_a_service_undoes_one_commit_in_all_its_files() {
    let shop = Shop::new(&[]).await;
    let files = ["apps/shop/prod/deployment.yaml", "apps/shop/prod/migrate.yaml"];
    for image in ["image: shop:v1\n", "image: shop:v2\n"] {
        shop.commit(&files.map(|path| (path, image))).await;
        shop.expect("olga", "adopt -m read", 0, "").await;
    }

    shop.expect("olga", "rollback shop --env prod --yes --wait", 0, "").await;
    assert_eq!(files.map(|path| shop.journey.file_on_main(path).expect("the file")), ["image: shop:v1"; 2]);
}

#[tokio::test]
async fn an_anchor_and_a_broken_file_get_their_cures() {
    let shop = Shop::new(&[("staging/cart", "imageTag: v2\n"), ("prod/cart", "imageTag: &v v1\nlabel: *v\n")]).await;
    shop.promote("olga", "cart --yes", 1, "--anchors").await;
    shop.promote("olga", "cart --yes --anchors --wait", 0, "label is an alias, and changes too").await;
    shop.push("staging/cart", "imageTag: v3\nlabel: v2\n").await;
    shop.promote("olga", "cart --yes --anchors", 1, "would change too, but staging has v2 there").await;

    shop.push("prod/cart", "imageTag: v1\nlabel: [a\n").await;
    shop.promote("olga", "cart --yes", 1, "line ").await;
}

#[tokio::test]
async fn a_promotion_does_not_end_a_rollback_that_waits_for_an_approval() {
    let shop = Shop::new(&STAGED).await;
    shop.deploy("staging/cart", "v2").await;
    shop.deploy("prod/cart", "v2").await;
    shop.expect("di", "rollback cart --env prod --yes", 0, "is OPEN").await;

    shop.promote("olga", "--all --yes", 1, "envs/prod/cart/values.yaml waits for an approval").await;
    assert_eq!(shop.journey.world.count("operation").await, 2);
}

#[tokio::test]
async fn a_digest_goes_with_its_tag_between_a_container_and_a_kustomization() {
    let shop = Shop::new(&[]).await;
    let container = |version: &str| format!("containers:\n- name: app\n  image: a/app:{version}");
    let images = |version: &str| format!("images:\n- name: a/app\n  newTag: {version}");
    let layout = "environments: [staging, prod]\nservices:\n- files: ['apps/{service}/{environment}/a.yaml', 'apps/{service}/{environment}/kustomization.yaml']";
    shop.commit(&[
        (model::paths::SERVICES_FILE, layout),
        ("apps/cart/staging/kustomization.yaml", &images("v2\n  digest: sha256:22")),
        ("apps/cart/prod/a.yaml", &container("v1")),
        ("apps/mail/staging/a.yaml", &container("v2")),
        ("apps/mail/prod/kustomization.yaml", &images("v1\n  digest: sha256:11")),
    ])
    .await;

    shop.promote("olga", "--all --yes --wait", 0, "Promoted 2 services").await;
    let texts =
        ["apps/cart/prod/a.yaml", "apps/mail/prod/kustomization.yaml"].map(|path| shop.journey.file_on_main(path).expect("the file"));
    assert_eq!(texts, [container("v2@sha256:22"), images("v2")]);
}
