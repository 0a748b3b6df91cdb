//! What only one environment of a declared service has is a doubt, and changes nothing else.

use model::paths::SERVICES_FILE;

use super::Shop;

#[tokio::test]
async fn a_document_that_only_the_source_has_is_not_taken_for_another() {
    let job = |name: &str, tag: &str| format!("kind: Job\nmetadata: {{name: {name}}}\nimage: a/cart:{tag}\n");
    let shop = Shop::new(&[]).await;
    shop.commit(&[
        (SERVICES_FILE, "environments: [staging, prod]\nservices:\n- files: 'apps/{service}/{environment}.yaml'"),
        ("apps/cart/staging.yaml", &[job("web", "v1"), job("trial", "v9")].join("---\n")),
        ("apps/cart/prod.yaml", &job("web", "v1")),
    ])
    .await;

    shop.promote("olga", "cart --yes --anyway", 0, "Warning: prod lacks #Job/trial image.|tag").await;
    assert_eq!(shop.journey.world.count("operation").await, 0);
}

#[tokio::test]
async fn a_region_without_a_file_of_its_own_is_named() {
    let shop = Shop::new(&[]).await;
    let files = "['apps/{environment}/{region}/all.yaml', 'apps/{environment}/{region}/{service}.yaml']";
    shop.commit(&[
        (SERVICES_FILE, &format!("environments: [staging, prod]\nservices:\n- files: {files}")),
        ("apps/staging/eu/cart.yaml", "imageTag: v2"),
        ("apps/prod/eu/cart.yaml", "imageTag: v1"),
        ("apps/prod/us/all.yaml", "imageTag: v1"),
        ("apps/prod/us/mail.yaml", "replicas: 2"),
    ])
    .await;

    shop.promote("olga", "cart --dry-run", 1, "prod/us lacks apps/prod/us/cart.yaml").await;
}
