//! A promotion rests on its source: it ends if its version is rolled back there.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;

use super::{Shop, path};

const ENDED: &str = "rolled back or replaced by a hold in";

/// Staging has gone from v1 to v2, and production has v1.
async fn with_v2_in_staging() -> Shop {
    let shop = Shop::new(&[("staging/cart", "imageTag: v1\n"), ("prod/cart", "imageTag: v1\n")]).await;
    deploy(&shop, "v2").await;
    shop
}

async fn deploy(shop: &Shop, version: &str) {
    shop.expect("olga", &format!("set {} imageTag={version} --wait", path("staging/cart")), 0, "").await;
}

async fn roll_back(shop: &Shop, options: &str) {
    shop.expect("olga", &format!("rollback cart --env staging --yes {options}"), 0, "").await;
}

#[tokio::test]
async fn a_rollback_in_the_source_ends_a_proposal() {
    let shop = with_v2_in_staging().await;
    let id = shop.promotion("ann", "cart").await;

    roll_back(&shop, "--wait").await;

    shop.expect("ann", &format!("watch {id}"), 1, ENDED).await;
    shop.expect("bob", &format!("approve {id} --yes"), 1, ENDED).await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}

#[tokio::test]
async fn a_revert_by_hand_in_the_source_ends_an_approved_promotion() {
    let shop = with_v2_in_staging().await;
    let id = shop.promotion("ann", "cart").await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    shop.expect("bob", &format!("approve {id} --yes"), 0, "WAITING").await;

    shop.push("staging/cart", "imageTag: v1\n").await;
    shop.expect("olga", "resume -m go", 0, "").await;

    shop.expect("ann", &format!("watch {id}"), 1, ENDED).await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}

#[tokio::test]
async fn a_rollback_that_has_not_merged_ends_a_waiting_promotion() {
    let shop = with_v2_in_staging().await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    let id = shop.promotion("olga", "cart").await;

    roll_back(&shop, "-m bad").await;
    shop.expect("olga", "resume -m go", 0, "").await;

    shop.expect("olga", &format!("watch {id}"), 1, ENDED).await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}

#[tokio::test]
async fn a_replaced_promotion_does_not_return_after_a_rollback_in_the_source() {
    let shop = with_v2_in_staging().await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    let id = shop.promotion("olga", "cart").await;
    let newer = shop.send("olga", &format!("set {} imageTag=v9", path("prod/cart"))).await;

    roll_back(&shop, "-m bad").await;
    shop.expect("olga", &format!("withdraw {newer}"), 0, "").await;
    shop.expect("olga", "resume -m go", 0, "").await;

    let ended = shop.run("olga", &format!("watch {id}")).await;
    assert_ne!(ended.code, Some(0), "{ended:?}");
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}

#[tokio::test]
async fn a_rollback_past_the_promoted_version_ends_the_promotion() {
    let shop = with_v2_in_staging().await;
    let id = shop.promotion("ann", "cart").await;

    deploy(&shop, "v3").await;
    roll_back(&shop, "--to v1 --wait").await;

    shop.expect("ann", &format!("watch {id}"), 1, ENDED).await;
}

#[tokio::test]
async fn newer_versions_in_the_source_and_their_rollback_end_no_promotion() {
    let shop = with_v2_in_staging().await;
    let id = shop.promotion("ann", "cart").await;

    deploy(&shop, "v3").await;
    deploy(&shop, "v4").await;
    roll_back(&shop, "--wait").await;

    shop.expect("bob", &format!("approve {id} --yes"), 0, "").await;
    shop.expect("ann", &format!("watch {id}"), 0, "MERGED").await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v2");
}

#[tokio::test]
async fn the_version_that_a_rollback_has_restored_can_be_promoted() {
    let shop = with_v2_in_staging().await;
    deploy(&shop, "v3").await;
    roll_back(&shop, "--wait").await;

    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;

    assert_eq!(shop.text("prod/cart"), "imageTag: v2");
}

#[tokio::test]
async fn a_revert_by_hand_in_the_source_stops_an_open_batch() {
    let shop = with_v2_in_staging().await;
    shop.journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(3_600)));
    let id = shop.promotion("olga", "cart").await;
    until("the merge request", async || (shop.journey.forge.merge_requests().len() == 2).then_some(())).await;

    shop.push("staging/cart", "imageTag: v1\n").await;

    shop.expect("olga", &format!("watch {id}"), 1, ENDED).await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}

#[tokio::test]
async fn a_rollback_in_a_source_that_has_moved_ends_a_proposal() {
    let shop = with_v2_in_staging().await;
    let id = shop.promotion("ann", "cart").await;
    let new_path = "envs/staging/cart/release.yaml";
    let old_path = path("staging/cart");
    let moved = [(old_path.as_str(), None), (new_path, Some("imageTag: v2\n"))];
    shop.journey.forge.push_as("dora", "main", &moved, "Rename").await.expect("a push");

    shop.expect("olga", &format!("set {new_path} imageTag=v1 --hold --wait"), 0, "").await;

    shop.expect("bob", &format!("approve {id} --yes"), 1, ENDED).await;
}

#[tokio::test]
async fn an_override_with_the_earlier_version_in_one_region_ends_a_proposal() {
    let shop = Shop::new(&[]).await;
    let layout = "environments: [staging, prod]\nservices:\n  - files: ['envs/base/{service}/values.yaml', 'envs/{environment}/{region}/{service}/values.yaml']\n";
    let [base, eu, us, prod] = ["base", "staging/eu", "staging/us", "prod/ap"].map(|environment| path(&format!("{environment}/cart")));
    let files = [(&*base, "imageTag: v1\n"), (&eu, "replicas: 1\n"), (&us, "replicas: 1\n"), (&prod, "imageTag: v1\n")];
    shop.commit(&[&files[..], &[("muster-services.yaml", layout)]].concat()).await;
    shop.expect("olga", "adopt -m layout", 0, "").await;
    shop.expect("olga", &format!("set {base} imageTag=v2 --wait"), 0, "").await;
    let id = shop.promotion("ann", "cart").await;

    shop.expect("olga", &format!("set {us} imageTag=v1 --create --wait"), 0, "").await;

    shop.expect("bob", &format!("approve {id} --yes"), 1, ENDED).await;
}

#[tokio::test]
async fn a_rollback_that_waits_for_an_approval_stops_each_promotion_of_its_version() {
    let shop = with_v2_in_staging().await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    let id = shop.promotion("olga", "cart").await;

    shop.expect("di", "rollback cart --env staging --yes", 0, "Proposal").await;
    shop.promote("olga", "cart --yes", 1, "waits for an approval").await;
    shop.expect("olga", "resume -m go", 0, "").await;

    shop.expect("olga", &format!("watch {id}"), 1, ENDED).await;
    assert_eq!(shop.text("prod/cart"), "imageTag: v1");
}

#[tokio::test]
async fn a_lower_version_that_the_source_never_had_ends_a_promotion() {
    let shop = with_v2_in_staging().await;
    let id = shop.promotion("ann", "cart").await;

    deploy(&shop, "v0").await;

    shop.expect("bob", &format!("approve {id} --yes"), 1, ENDED).await;
}

#[tokio::test]
async fn a_hold_of_a_higher_version_ends_no_promotion() {
    let shop = with_v2_in_staging().await;
    let id = shop.promotion("ann", "cart").await;

    deploy(&shop, "v3 --hold").await;

    shop.expect("bob", &format!("approve {id} --yes"), 0, "").await;
    shop.expect("ann", &format!("watch {id}"), 0, "MERGED").await;
}

#[tokio::test]
async fn a_removed_override_ends_a_promotion_only_if_it_uncovers_an_older_version() {
    for (inherited, code, said) in [("v2", 0, "MERGED"), ("v1", 1, ENDED)] {
        let base = format!("imageTag: {inherited}\n");
        let shop = Shop::declaring(&[("base/cart", &base), ("staging/cart", "replicas: 1\n"), ("prod/cart", "imageTag: v1\n")]).await;
        deploy(&shop, "v2 --create").await;
        // If staging never had v1, that counts as a hotfix of production.
        let id = shop.promotion("ann", "cart --rolled-back").await;

        shop.expect("olga", &format!("set {} imageTag- --wait", path("staging/cart")), 0, "").await;

        shop.run("bob", &format!("approve {id} --yes")).await;
        shop.expect("ann", &format!("watch {id}"), code, said).await;
    }
}
