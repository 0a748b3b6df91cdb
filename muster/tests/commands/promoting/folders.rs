//! A declared service is its folder. A version there that a promotion has not compared is a doubt.

use local::gitlab::Fault;
use model::paths::SERVICES_FILE;
use model::rules::FILE;

use super::Shop;

impl Shop {
    /// `ENV` in a path gives staging the version 2.0.0, and prod 1.0.0, for `VERSION`.
    pub(super) async fn with_entries(entries: &str, files: &[(&str, &str)]) -> Self {
        Self::new(&[]).await.after_entries(entries, files).await
    }

    pub(super) async fn after_entries(self, entries: &str, files: &[(&str, &str)]) -> Self {
        let mut all = vec![(SERVICES_FILE.to_owned(), format!("environments: [staging, prod]\nservices:\n{entries}\n"))];
        for (path, text) in files {
            for (name, version) in [("staging", "2.0.0"), ("prod", "1.0.0")].into_iter().take(if path.contains("ENV") { 2 } else { 1 }) {
                all.push((path.replace("ENV", name), text.replace("ENV", name).replace("VERSION", version)));
            }
        }

        self.commit(&Vec::from_iter(all.iter().map(|(path, text)| (path.as_str(), text.as_str())))).await;
        self.expect("olga", "adopt -m layout", 0, "").await;
        self
    }
}

const TAG: &str = "imageTag: VERSION\n";
const REGIONS: &str = "- files: ['apps/{service}/{environment}/all.yaml', 'apps/{service}/{environment}/{region}/values.yaml']";

#[tokio::test]
async fn an_undeclared_part_lands_in_the_same_change_and_is_named() {
    let files =
        [("apps/units/cart/ENV/site.yaml", TAG), ("apps/units/cart/migrate/ENV/job.yaml", TAG), ("apps/units/cartoon/ENV/job.yaml", TAG)];
    let shop = Shop::with_entries("- files: 'apps/units/{service}/{environment}/site.yaml'", &files).await;

    let done = shop.promote("olga", "cart --yes --wait --json", 0, "does not name apps/units/cart/migrate/prod/job.yaml").await.json();
    let [service] = &done["services"].as_array().expect("a list")[..] else { panic!("{done}") };
    assert_eq!(service["values"].as_array().expect("a list").len(), 2);
    assert_eq!(shop.journey.file_on_main("apps/units/cartoon/prod/job.yaml").expect("a file"), "imageTag: 1.0.0");

    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "migrate/prod/job.yaml imageTag 2.0.0 → 1.0.0").await;
}

#[tokio::test]
async fn a_version_that_only_the_destination_has_beside_its_files_is_named_at_once() {
    let shop =
        Shop::with_entries("- files: 'apps/units/{service}/{environment}/base/a.yaml'", &[("apps/units/shop/ENV/base/a.yaml", TAG)]).await;
    let pin = "images: [{name: shop, newTag: 0.9.0}]\n";
    let others = [("apps/units/other/prod/us/kustomization.yaml", pin), ("apps/units/shop/prod/notes.yaml", "replicas: 3\n")];
    shop.commit(&others).await;
    let clean = shop.promote("olga", "shop --dry-run", 0, "would promote 1 service").await;
    assert!(!clean.err.contains("Note"), "{clean:?}");

    shop.commit(&[("apps/units/shop/hotfix/kustomization.yaml", pin)]).await;
    shop.promote("olga", "shop --dry-run", 0, "Note: apps/units/shop/hotfix/kustomization.yaml has a version").await;

    shop.commit(&[("apps/units/shop/prod/us/kustomization.yaml", pin)]).await;
    shop.promote("olga", "shop --yes --wait", 1, "prod/us/kustomization.yaml images[name=shop].newTag is 0.9.0 in prod").await;
    let done = shop.promote("olga", "shop --yes --wait --anyway", 0, "Warning: apps/units/shop/prod/us/kustomization.yaml").await;
    assert!(done.out.contains("Promoted 1 service") && done.out.contains("may still differ in: shop"), "{done:?}");
}

#[tokio::test]
async fn a_promotion_waits_for_the_list_of_a_commit_that_may_add_a_region() {
    let shop = Shop::with_entries(REGIONS, &[("apps/cart/ENV/eu/values.yaml", TAG)]).await;
    shop.promote("olga", "cart --dry-run", 0, "would promote 1 service").await;

    for list in ["/repository/compare", "/repository/tree"] {
        shop.journey.forge.inject(Fault::bad_gateway("GET", list).times(u32::MAX));
    }
    shop.commit(&[("apps/cart/staging/us/values.yaml", "imageTag: 2.0.0\n"), ("apps/cart/prod/us/values.yaml", "imageTag: 1.0.0\n")]).await;
    let refused = shop.run("olga", "promote cart --from staging --to prod --dry-run").await;
    assert!(refused.code != Some(0) && refused.err.contains("may have added, changed or moved a file"), "{refused:?}");

    shop.journey.forge.clear_faults();
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
    assert_eq!(shop.journey.file_on_main("apps/cart/prod/us/values.yaml").as_deref(), Some("imageTag: 2.0.0"));
}

#[tokio::test]
async fn the_declared_names_of_the_environments_find_an_undeclared_file() {
    let shop = Shop::new(&[]).await;
    let overriding = "helm: {parameters: [{name: image.tag, value: 1.0.7}]}\n";
    shop.commit(&[
        ("apps/live-portal/values-tt02.yaml", "imageTag: 1.2.0\n"),
        ("apps/live-portal/values-live.yaml", "imageTag: 1.0.0\n"),
        ("apps/live-portal/.argocd-source-live-portal-live.yaml", overriding),
        ("apps/live-portal/.argocd-source-live-portal-at22.yaml", overriding),
    ])
    .await;
    shop.declare("environments: [at22, tt02, live]\nservices:\n- files: 'apps/{service}/values-{environment}.yaml'\n").await;

    let done = shop.expect("olga", "promote live-portal --from tt02 --to live --dry-run", 1, ".argocd-source-live-portal-live.yaml").await;
    assert!(done.err.contains("has not compared") && !done.err.contains("at22"), "{done:?}");
    assert!(shop.expect("olga", "deploys", 0, "1.0.7").await.out.lines().all(|line| line.starts_with("live-portal\t")));
}

#[tokio::test]
async fn a_forbidden_region_is_named_without_its_path() {
    let files = ["apps/cart/staging/eu/values.yaml", "apps/cart/prod/eu/values.yaml", "apps/cart/prod/secret/values.yaml"];
    let texts = ["imageTag: 2.0.0\n", "imageTag: 1.0.0\n", "imageTag: 1.0.0\n"];
    let shop = Shop::with_entries(REGIONS, &Vec::from_iter(files.into_iter().zip(texts))).await;
    let promote_with = async |paths: &str, direction: &str, code: i32, said: &str| {
        let rules = format!("rules:\n  - {{name: some, paths: [{paths}], callers: 'person:cy@x.org'}}\n");
        shop.commit(&[(FILE, &rules)]).await;
        shop.journey.world.set_rules(&rules).await;
        let done = shop.expect("cy", &format!("promote cart {direction} --dry-run"), code, said).await;
        assert!(!done.err.contains("secret") && !done.out.contains("secret") && !done.err.contains("lacks"), "{done:?}");
        done
    };

    let one_region = "apps/cart/staging/, apps/cart/prod/eu/, apps/cart/prod/all.yaml";
    promote_with(one_region, "--from staging --to prod", 1, "you may not read all its files in prod").await;
    promote_with(one_region, "--from staging --to prod/eu", 0, "would promote").await;
    promote_with(one_region, "--from prod --to staging", 1, "name a region that you may read").await;

    // The forbidden region would inherit a new value of the file that all regions share.
    shop.commit(&[("apps/cart/prod/all.yaml", "imageTag: 1.0.0\n"), ("apps/cart/prod/eu/values.yaml", "size: 1\n")]).await;
    promote_with(one_region, "--from staging --to prod/eu", 0, "apps/cart/prod/eu/values.yaml imageTag 1.0.0 → 2.0.0").await;
    promote_with("apps/cart/staging/", "--from staging --to prod", 4, "you may not read all its files in prod").await;

    shop.journey.forge.push_as("dora", "main", &[(files[2], None)], "Close the region").await.expect("a push");
    shop.expect("olga", "adopt -m read", 0, "").await;
    promote_with(one_region, "--from staging --to prod", 0, "would promote").await;
}

#[tokio::test]
async fn a_service_without_regions_is_promoted_beside_one_with_regions() {
    let files =
        [("apps/alpha/ENV/all.yaml", TAG), ("apps/beta/ENV/all.yaml", TAG), ("apps/beta/staging/eu/values.yaml", "imageTag: 3.0.0\n")];
    let shop = Shop::with_entries(REGIONS, &files).await;
    let done = shop.promote("olga", "--all --yes --wait", 0, "Promoted 2 services").await;
    assert!(!done.out.contains("may still differ"), "{done:?}");
    let in_production = ["alpha", "beta"].map(|name| shop.journey.file_on_main(&format!("apps/{name}/prod/all.yaml")).expect("a file"));
    assert_eq!(in_production, ["imageTag: 2.0.0", "imageTag: 3.0.0"]);
}

#[tokio::test]
async fn what_is_no_version_gets_no_warning() {
    let application = "kind: Application\nmetadata: {name: gate-ENV}\nspec:\n  sources:\n    \
        - {path: extras/ENV/gate, targetRevision: HEAD, repoURL: 'https://x.org/a.git'}\n    - {chart: shop, targetRevision: VERSION}\n";
    let patched =
        "images: [{name: shop, newTag: 1.0.0}]\npatches:\n  - path: size.yaml\n    target: {group: apps, version: v1, kind: Deployment}\n";
    let files = [
        ("apps/shop/ENV/application.yaml", application),
        ("apps/shop/staging/kustomization.yaml", "images: [{name: shop, newTag: 2.0.0}]\n"),
        ("apps/shop/prod/kustomization.yaml", patched),
    ];
    let entry = "- files: ['apps/{service}/{environment}/application.yaml', 'apps/{service}/{environment}/kustomization.yaml']";
    let shop = Shop::with_entries(entry, &files).await;
    let done = shop.promote("olga", "shop --yes --wait", 0, "Promoted 1 service").await;
    assert!(!done.err.contains("Note") && !done.out.contains("may still differ"), "{done:?}");

    shop.commit(&[("apps/shop/staging/application.yaml", "upgrade: {target: {version: 2.3.0}}\n")]).await;
    shop.promote("olga", "shop --dry-run", 1, "upgrade.target.version is not set in prod, and 2.3.0 in staging").await;
}

#[tokio::test]
async fn a_part_that_one_environment_lacks_does_not_fail_its_service() {
    let files = [("apps/ENV/cart.yaml", TAG), ("envs/staging/cart/debug.yaml", TAG)];
    let shop = Shop::with_entries("- files: 'apps/{environment}/{service}.yaml'", &files).await;
    shop.promote("olga", "cart cart/debug --dry-run", 4, "prod lacks").await;
    shop.promote("olga", "cart --yes --wait", 0, "may still differ in: cart/debug").await;
}

#[tokio::test]
async fn a_declared_key_in_an_undeclared_file_is_named() {
    let release = "plugin: {release: VERSION}\n";
    let files = [("apps/shop/ENV/values.yaml", release), ("apps/shop/prod/us/values.yaml", release)];
    let shop = Shop::with_entries("- {files: 'apps/{service}/{environment}/values.yaml', versions: [plugin.release]}", &files).await;
    shop.promote("olga", "shop --dry-run", 1, "apps/shop/prod/us/values.yaml has a version").await;
}

#[tokio::test]
async fn a_file_in_a_folder_with_another_name_is_named_and_not_copied() {
    let files = [("apps/cart/ENV/site.yaml", TAG), ("apps/cart/ENV/us/values.yaml", TAG), ("apps/mail/ENV/values.yaml", TAG)];
    let shop = Shop::with_entries("- {name: checkout, files: 'apps/cart/{environment}/site.yaml'}", &files).await;
    let done = shop.promote("olga", "checkout --dry-run", 1, "apps/cart/prod/us/values.yaml has a version").await;
    assert!(!done.err.contains("mail") && !done.err.contains("values.yaml imageTag"), "{done:?}");
}

#[tokio::test]
async fn two_services_can_get_one_version_from_a_common_file() {
    let files = [("apps/cart/values.yaml", "size: 1\n"), ("apps/mail/values.yaml", "size: 1\n"), ("envs/ENV.yaml", TAG)];
    let shop = Shop::with_entries("- files: ['apps/{service}/values.yaml', 'envs/{environment}.yaml']", &files).await;
    shop.promote("olga", "--all --dry-run", 0, "would promote 2 services").await;
}
