//! A file that the layout lacks, or that Muster has not read yet, can take the effect of a declared version away.

use local::gitlab::Fault;
use model::paths::SERVICES_FILE;

use super::Shop;
use super::doubts::pod;

const BASE: &str = "apps/cart/base/kustomization.yaml";
const OVERLAY: &str = "apps/cart/prod/kustomization.yaml";
const LAYOUT: &str = "environments: [prod]\nservices:\n- files: ['apps/{service}/base.yaml', 'apps/{service}/{environment}.yaml']\n";
const HELD: &str = "prod gets a held value";

async fn declaring(own_file: &str, overlay: &str) -> Shop {
    let (base, patch) = (pod("cart", "r/cart:0.1.0"), pod("cart", "r/cart:VERSION"));
    let mut files = vec![
        ("apps/cart/base/pod.yaml", base.as_str()),
        (BASE, "resources: [pod.yaml]\nimages: []\n"),
        ("apps/cart/ENV/kustomization.yaml", overlay),
    ];
    if own_file == "patch.yaml" {
        files.extend([("apps/cart/ENV/patch.yaml", patch.as_str()), ("apps/cart/ENV/more.yaml", "kind: Pod\nmetadata: {name: cart}\n")]);
    }
    Shop::with_entries(&format!("- files: ['apps/{{service}}/base/pod.yaml', 'apps/{{service}}/{{environment}}/{own_file}']"), &files).await
}

#[tokio::test]
async fn a_new_name_in_the_base_passes_no_hold_and_hides_the_idle_tag() {
    let shop = declaring("kustomization.yaml", "resources: [../base]\nimages: [{name: r/cart, newTag: VERSION}]\n").await;
    shop.expect("olga", "set cart --env prod 1.1.0 --hold --wait", 0, "").await;

    shop.expect("olga", &format!("set {BASE} images[name=r/cart].newName=m/cart --create --wait"), 8, HELD).await;
    shop.expect("olga", &format!("set {BASE} images[name=r/db].newName=m/db --create --wait"), 0, "").await;
    shop.expect("olga", "deploys", 0, "prod\t1.1.0").await;

    shop.commit(&[(BASE, "resources: [pod.yaml]\nimages: [{name: r/cart, newName: m/cart}]\n")]).await;
    let cause = "apps/cart/base/kustomization.yaml sets or renames the image r/cart";
    shop.expect("olga", "set apps/cart/staging/kustomization.yaml images[name=r/cart].newTag=2.1.0 --wait", 1, cause).await;
    shop.promote("olga", "cart --yes", 1, cause).await;
    assert!(!shop.expect("olga", "deploys", 0, cause).await.out.contains("1.1.0"));
}

#[tokio::test]
async fn no_entry_and_no_other_patch_of_the_overlay_passes_a_hold() {
    let overlay = "resources: [../base]\npatches: [{path: patch.yaml}, {path: more.yaml}]\nimages: []\n";
    let shop = declaring("patch.yaml", overlay).await;
    shop.expect("olga", "set cart --env prod 1.1.0 --hold --wait", 0, "").await;

    shop.expect("olga", &format!("set {OVERLAY} images[name=r/cart].newTag=1.2.0 --create --wait"), 8, HELD).await;
    let containers = r#"spec.containers:=[{"name":"cart","image":"r/cart:1.2.0"}]"#;
    shop.expect("olga", &format!("set apps/cart/prod/more.yaml {containers} --create --wait"), 8, HELD).await;
    let patch = r#"{"kind":"Pod","metadata":{"name":"cart"},"spec":{"containers":[{"name":"cart","image":"r/cart:6.6.6"}]}}"#;
    let inline = serde_json::json!([{ "patch": patch }]);
    shop.expect("olga", &format!("set {OVERLAY} patchesJson6902:={inline} --create --wait"), 8, HELD).await;
    shop.expect("olga", "set apps/cart/prod/more.yaml spec.priority:=5 --create --wait", 0, "").await;

    shop.commit(&[("apps/cart/staging/kustomization.yaml", &overlay.replace("[]", "[{name: r/cart, newTag: 2.0.5}]"))]).await;
    let set = "set apps/cart/staging/patch.yaml spec.containers[name=cart].image=r/cart:2.1.0 --wait";
    shop.expect("olga", set, 1, "must list it after apps/cart/staging/patch.yaml").await;
}

#[tokio::test]
async fn a_promotion_has_a_doubt_if_the_source_may_run_another_version() {
    let overlay = "resources: [../base]\npatches:\n- path: patch.yaml\n";
    let shop = declaring("patch.yaml", overlay).await;
    shop.promote("olga", "cart --dry-run", 0, "would promote").await;

    let inline = serde_json::json!(pod("cart", "r/cart:1.5.0"));
    shop.commit(&[("apps/cart/staging/kustomization.yaml", &format!("{overlay}- patch: {inline}\n"))]).await;
    shop.promote("olga", "cart --dry-run", 1, "move that inline patch to a file").await;
}

#[tokio::test]
async fn a_round_checks_a_service_that_the_last_commit_has_declared() {
    let shop = Shop::new(&[]).await;
    shop.expect("olga", "pause -m wait", 0, "").await;
    let files = [("apps/cart/base.yaml", "imageTag: v1\n"), ("apps/cart/prod.yaml", "imageTag: v1\n")];
    shop.commit(&files).await;
    shop.expect("olga", "adopt -m read", 0, "").await;
    let request = shop.send("olga", "set apps/cart/base.yaml imageTag=v2").await;

    shop.commit(&[(SERVICES_FILE, LAYOUT)]).await;
    shop.expect("olga", "resume -m go", 0, "").await;
    shop.expect("olga", &format!("watch {request}"), 1, "no environment would get").await;
}

const WIDEN: &str = "partition set default --allow access/ --allow envs/ --allow apps/ -m wide";

async fn without_the_folder_apps() -> Shop {
    let shop = Shop::new(&[]).await;
    shop.expect("olga", "partition set default --allow access/ --allow envs/ --allow !access/db/ -m narrow", 0, "").await;
    shop.commit(&[("apps/cart/base.yaml", "imageTag: v1\n"), ("apps/cart/prod.yaml", "imageTag: v3\n"), (SERVICES_FILE, LAYOUT)]).await;
    shop.commit(&[("access/db/ann.json", "{\"role\": \"reader\"}\n")]).await;
    shop.expect("olga", "adopt -m read", 0, "").await;
    shop
}

#[tokio::test]
async fn a_partition_reads_the_declared_files_of_its_new_folder() {
    let shop = without_the_folder_apps().await;
    shop.expect("olga", WIDEN, 0, "").await;
    let is_shown = async || shop.run("olga", "deploys").await.out.contains("prod\tv3").then_some(());
    muster_tests::deadline::until("the service in the table", is_shown).await;
    shop.expect("olga", "set apps/cart/base.yaml imageTag=v2 --wait", 1, "no environment would get").await;

    // The entries of a new folder are no edits by hand.
    assert!(!shop.run("olga", "accesses").await.out.contains("ann"));
    shop.expect("olga", "adopt -m new", 0, "").await;
    shop.expect("olga", "accesses", 0, "ann").await;
}

#[tokio::test]
async fn a_round_reads_a_new_folder_that_the_forge_did_not_list_in_time() {
    let shop = without_the_folder_apps().await;
    shop.journey.forge.inject(Fault::bad_gateway("GET", "path=apps").times(u32::MAX));
    shop.expect("olga", WIDEN, 0, "").await;
    assert!(!shop.expect("olga", "deploys", 0, "").await.out.contains("v3"));

    shop.journey.forge.clear_faults();
    shop.expect("olga", "set apps/cart/base.yaml imageTag=v2 --wait", 1, "no environment would get").await;
}

#[tokio::test]
async fn deploys_shows_an_entry_only_while_a_resource_has_its_image() {
    let overlay = "resources: [../base]\nimages: [{name: r/cart, newTag: VERSION}]\n";
    let files = [
        ("apps/cart/base/pod.yaml", &*pod("cart", "r/cart")),
        (BASE, "resources: [pod.yaml]\n"),
        ("apps/cart/ENV/kustomization.yaml", overlay),
    ];
    let shop = Shop::with_entries("- files: 'apps/{service}/{environment}/kustomization.yaml'", &files).await;
    shop.expect("olga", "deploys", 0, "prod\t1.0.0").await;

    for (image, is_shown) in [("m/cart", false), ("r/cart", true)] {
        shop.commit(&[("apps/cart/base/pod.yaml", &pod("cart", image))]).await;
        let fits = async || Some(shop.run("olga", "deploys").await).filter(|shown| shown.out.contains("1.0.0") == is_shown);
        let shown = muster_tests::deadline::until("the table after the commit", fits).await;
        assert_eq!(shown.err.contains("matches no image"), !is_shown, "{shown:?}");
    }
}

#[tokio::test]
async fn a_promotion_trusts_only_a_kustomization_of_the_same_service() {
    let overlay = "resources: [pod.yaml]\nimages: [{name: r/cart, newTag: VERSION}]\n";
    let files = [("apps/cart/ENV/pod.yaml", &*pod("cart", "r/cart:0.1.0")), ("apps/cart/ENV/kustomization.yaml", overlay)];
    for (name, code, said) in [("cart", 0, "would promote"), ("other", 1, "sets or renames the image r/cart")] {
        let entries = format!(
            "- files: 'apps/{{service}}/{{environment}}/pod.yaml'\n- {{name: {name}, files: 'apps/cart/{{environment}}/kustomization.yaml'}}"
        );
        Shop::with_entries(&entries, &files).await.promote("olga", "cart --dry-run", code, said).await;
    }
}

#[tokio::test]
async fn an_image_that_both_environments_inherit_stops_no_promotion() {
    let shop = declaring("kustomization.yaml", "resources: [../base]\nimages: [{name: r/cart, newTag: VERSION}]\n").await;
    let with_sidecar = pod("cart", "r/cart:0.1.0") + "  - name: cache\n    image: redis:6\n";
    shop.commit(&[("apps/cart/base/pod.yaml", &with_sidecar), (BASE, "resources: [pod.yaml]\nimages: [{name: redis, newTag: '7'}]\n")])
        .await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
}

#[tokio::test]
async fn a_patch_that_a_request_adds_passes_no_hold_and_counts_afterwards() {
    let shop = declaring("patch.yaml", "resources: [../base]\npatches:\n- path: patch.yaml\n").await;
    shop.commit(&[("apps/cart/prod/pin.yaml", &pod("cart", "r/cart:6.6.6"))]).await;
    let patch = "apps/cart/prod/patch.yaml";
    let set = |version: &str| format!("set {patch} spec.containers[name=cart].image.|tag={version} --wait");
    shop.expect("olga", &set("1.1.0 --hold"), 0, "").await;

    let add = format!(r#"set {OVERLAY} patches[+]:={{"path":"pin.yaml"}} --wait"#);
    shop.expect("olga", &add, 8, HELD).await;
    shop.expect("olga", &format!("release {patch} spec.containers[name=cart].image.|tag"), 0, "").await;
    shop.expect("olga", &add, 0, "").await;
    shop.expect("olga", &set("1.2.0"), 1, "a patch in apps/cart/prod/pin.yaml may override").await;
}
