//! `muster set SERVICE --env ENV VERSION`.

use model::paths::SERVICES_FILE;
use model::rules::FILE;
use serde_json::json;

use super::Shop;
use super::layouts::INHERITING;

/// The job may change one key of one file, and reads no other file.
const RULES: &str = "rules:
  - {name: on-call, paths: envs/, callers: 'person:olga@x.org', hold: true}
  - {name: job, paths: envs/prod/cart/values.yaml, keys: [image.tag], callers: 'person:cy@x.org'}
";

async fn with_job(files: &[(&str, &str)]) -> Shop {
    let shop = Shop::declaring(files).await;
    shop.commit(&[(FILE, RULES)]).await;
    shop.journey.world.set_rules(RULES).await;
    shop
}

#[tokio::test]
async fn a_job_deploys_by_name_and_order_holds_and_rules_apply() {
    let shop = with_job(&[INHERITING[0], INHERITING[1], INHERITING[2], ("prod/mail", "imageTag: v1\n")]).await;
    let first = shop.expect("cy", "set cart --env prod v5 --sequence 5 --key job-5 --wait", 0, "prod has inherited this version").await;
    shop.expect("cy", "set cart --env prod v5 --sequence 5 --key job-5", 0, "it was requested before").await;
    assert!(!first.err.contains("base/") && shop.text("prod/cart") == "replicas: 5\nimage:\n  tag: v5", "{first:?}");

    shop.expect("cy", "set cart --env prod v4 --sequence 4 --wait", 7, "this job is late").await;
    shop.expect("cy", "set envs/prod/cart/values.yaml image.tag=v4 --sequence 4", 7, "this job is late").await;
    let merged = shop.expect("cy", "set cart --env prod 1.10 --sequence 6 --wait --json", 0, "").await.json();
    assert_eq!(merged["status"], "MERGED");
    assert_eq!(shop.text("prod/cart").replace('"', "'"), "replicas: 5\nimage:\n  tag: '1.10'");

    shop.expect("olga", "set cart --env prod v5 --hold -m slow --wait", 0, "").await;
    shop.expect("cy", "set cart --env prod v7 --sequence 7 --wait", 8, "is held").await;

    shop.expect("cy", "set cart --env staging v7", 3, "no rule lets you change the file with the version of cart in staging").await;
    shop.expect("cy", "set mail --env prod v7", 4, "the closest names are: cart\n").await;
    shop.expect("cy", "set cart --env live v7", 4, "no environment \"live\"").await;
}

#[tokio::test]
async fn a_service_with_several_images_needs_the_name_of_one() {
    let shared = "image: {repository: a/cart, tag: v1}\ncache:\n  image: {repository: redis, tag: '7'}\n";
    let shop = with_job(&[("base/cart", shared), INHERITING[2]]).await;
    let refused = shop.expect("cy", "set cart --env prod v2 --json", 2, "several images in cart: image.tag, cache.image.tag").await;
    assert_eq!(refused.json()["candidates"], json!(["image.tag", "cache.image.tag"]));
    shop.expect("olga", "set cart --env prod v2", 2, "several images in cart: a/cart, redis").await;
    shop.expect("cy", "set cart --env prod 8 --image redis", 3, "").await;

    let dry = shop.expect("cy", "set cart --env prod v2 --image cart --dry-run --json", 0, "").await.json();
    assert_eq!(dry["request"]["change"]["edits"][0]["at"], json!(["image", "tag"]));
    shop.expect("cy", "set cart --env prod v2 --image cart --wait", 0, "image.tag = v2").await;

    shop.expect("cy", "set cart v3", 2, "For the version of a service, add --env").await;
    shop.expect("cy", "set cart --env prod image.tag=v3", 2, "give a service and one version").await;
    shop.expect("cy", "set cart --env prod a/cart:v3", 2, "the version must be a tag").await;
}

#[tokio::test]
async fn a_service_of_a_commit_that_muster_has_not_read_is_found() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.push("staging/mail", "imageTag: v1\n").await;
    shop.expect("olga", "set mail --env staging v2 --wait", 0, "").await;
    assert_eq!(shop.text("staging/mail"), "imageTag: v2");
}

#[tokio::test]
async fn a_second_run_repeats_the_first_one_also_if_a_rule_forbids_a_new_item() {
    let shop = Shop::new(&[]).await;
    let layout = "environments: [staging, prod]\nservices:\n- files: ['apps/{service}/base/app.yaml', 'apps/{service}/{environment}/kustomization.yaml']";
    let base = "kind: Deployment\nmetadata: {name: shop}\nspec: {template: {spec: {containers: [{name: app, image: 'r/shop:v1'}]}}}\n";
    let rules = "rules:
  - {name: on-call, paths: apps/, callers: 'person:olga@x.org'}
  - {name: named, paths: apps/, keys: ['images[name=r/shop].newTag'], callers: 'person:cy@x.org'}
  - {name: any, paths: apps/, keys: ['images[*].newTag'], callers: 'person:di@x.org'}
";
    let overlays = ["staging", "prod"].map(|environment| format!("apps/shop/{environment}/kustomization.yaml"));
    let mut files = vec![(SERVICES_FILE, layout), (FILE, rules), ("apps/shop/base/app.yaml", base)];
    files.extend(overlays.iter().map(|path| (path.as_str(), "resources: [../base]\n")));
    shop.commit(&files).await;
    shop.journey.world.set_rules(rules).await;
    shop.expect("olga", "adopt -m setup", 0, "").await;

    for (person, environment) in [("cy", "prod"), ("olga", "staging")] {
        shop.expect(person, &format!("set shop --env {environment} v2 --key job --wait"), 0, "has inherited this version").await;
        shop.expect(person, &format!("set shop --env {environment} v2 --key job"), 0, "it was requested before").await;
    }
    shop.expect("di", "set shop --env prod v3 --key job --wait", 0, "").await;
    assert_ne!(shop.run("cy", "set shop --env prod v4 --key job").await.code, Some(0));
}
