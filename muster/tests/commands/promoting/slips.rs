//! `init`, the server and `doctor` name the cause of a slip in the layout, and in its files.

use model::paths::SERVICES_FILE;

use super::Shop;
use super::layouts::{INHERITING, LAYOUT};
use super::rendered::check_out;
use crate::running::{Done, muster, run};

impl Shop {
    async fn init(&self, layout: Option<&[u8]>) -> Done {
        let folder = check_out(self);
        if let Some(bytes) = layout {
            std::fs::write(folder.path().join(SERVICES_FILE), bytes).expect("a file");
        }
        let mut command = muster(&["init"]);
        command.current_dir(&folder);
        run(command).await
    }

    async fn assert_all_say(&self, cause: &str) {
        self.expect("olga", "adopt -m read", 0, "").await;
        for done in [self.init(None).await, self.run("olga", "deploys").await, self.run("olga", "doctor").await] {
            assert!(done.err.contains(cause) || done.out.contains(cause), "{cause}: {done:?}");
        }
    }
}

#[tokio::test]
async fn each_slip_has_the_same_cause_everywhere() {
    let shop = Shop::declaring(&INHERITING).await;
    assert!(!shop.run("olga", "deploys").await.err.contains("Warning") && !shop.init(None).await.err.contains("Warning: muster-services"));
    assert!(!shop.run("olga", "doctor").await.out.contains("services.default"));

    let wrong_order = "environments: [staging, prod]\nservices:\n  - files:\n      \
        staging: ['envs/base/{service}/values.yaml', 'envs/staging/{service}/values.yaml']\n      \
        prod: ['envs/prod/{service}/values.yaml', 'envs/base/{service}/values.yaml']\n";
    for (layout, cause) in [
        (LAYOUT.replace("values.yaml']", "values.yml']"), "envs/{environment}/{service}/values.yml fits no file"),
        (format!("{LAYOUT}    versions: [plugin.relase]\n"), "no file of its entry has the key plugin.relase"),
        (wrong_order.to_owned(), "line 5: envs/base/{service}/values.yaml would override the file of each environment"),
    ] {
        shop.commit(&[(SERVICES_FILE, &layout)]).await;
        shop.assert_all_say(cause).await;
    }

    let misnamed = [(SERVICES_FILE, None), ("muster-services.yml", Some(LAYOUT))];
    shop.journey.forge.push_as("dora", "main", &misnamed, "Another name").await.expect("a push");
    shop.promote("olga", "cart --dry-run", 0, "Muster does not read muster-services.yml").await;
    shop.assert_all_say("Muster does not read muster-services.yml; rename it").await;

    let renamed = [(SERVICES_FILE, Some(LAYOUT)), ("muster-services.yml", None)];
    shop.journey.forge.push_as("dora", "main", &renamed, "The right name").await.expect("a push");
    assert!(!shop.promote("olga", "cart --dry-run", 0, "would promote").await.err.contains("Warning"));

    let wide: Vec<u8> = format!("\u{feff}{LAYOUT}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    let refused = shop.init(Some(&wide)).await;
    assert!(refused.code == Some(2) && refused.err.contains("save it as UTF-8"), "{refused:?}");
}

#[tokio::test]
async fn a_caller_with_few_files_hears_of_no_pattern() {
    let shop = Shop::declaring(&INHERITING).await;
    assert!(!shop.expect("cy", "deploys", 0, "cart\tstaging").await.err.contains("Warning"));
}

#[tokio::test]
async fn an_unreadable_file_is_named_and_does_not_seem_to_inherit() {
    let shop = Shop::declaring(&[INHERITING[0], INHERITING[1], ("prod/cart", "size: 1\nimage: {tag: v0}\nsize: 2\n")]).await;
    shop.assert_all_say("envs/prod/cart/values.yaml: ").await;
    assert!(!shop.expect("olga", "deploys", 0, "twice").await.out.contains("prod"));
    assert!(!shop.run("eve", "deploys").await.err.contains("envs/prod"));

    shop.push("prod/cart", "image: {tag: v0}\n").await;
    shop.promote("olga", "cart --dry-run", 0, "v0 → v2").await;
    assert!(!shop.expect("olga", "deploys", 0, "prod\tv0").await.err.contains("Warning"));
}

#[tokio::test]
async fn an_overlay_for_a_renamed_image_gets_its_cause() {
    let files = [
        ("apps/shop/base/kustomization.yaml", "images: [{name: shop, newName: r.example/shop, newTag: 0.1.0}]\n"),
        ("apps/shop/ENV/kustomization.yaml", "images: [{name: shop, newTag: VERSION}]\n"),
    ];
    let shop = Shop::with_entries(
        "- files: ['apps/{service}/base/kustomization.yaml', 'apps/{service}/{environment}/kustomization.yaml']",
        &files,
    )
    .await;
    let cause = "matches no image, because apps/shop/base/kustomization.yaml renames it; write name: r.example/shop there";
    shop.assert_all_say(cause).await;
    shop.promote("olga", "shop --yes", 1, cause).await;
}

#[tokio::test]
async fn the_first_rules_allow_the_declared_files_that_git_tracks() {
    let entry = "- files: 'pins/{environment}/{service}.yaml'\n  versions: [plugin.release]\n- files: ['{service}.yaml', 'more/{environment}/{service}.yaml']";
    let shop = Shop::with_entries(entry, &[("pins/ENV/cart.yaml", "plugin: {release: VERSION}\n"), (".sops.yaml", "rules: []\n")]).await;
    let folder = check_out(&shop);
    std::fs::remove_file(folder.path().join(model::rules::FILE)).expect("the rules");
    let init = async || {
        let mut command = muster(&["init"]);
        command.current_dir(&folder);
        run(command).await
    };

    let untracked = init().await;
    assert!(untracked.err.contains("staging 2.0.0, prod 1.0.0") && untracked.out.contains("Git must track such a file"), "{untracked:?}");

    for words in [["init", "--quiet"], ["add", "."]] {
        assert!(std::process::Command::new("git").args(words).current_dir(&folder).status().expect("Git runs").success());
    }
    let tracked = init().await;
    assert!(tracked.out.contains("operators may change chart/, pins/\n"), "{tracked:?}");
}

#[tokio::test]
async fn a_declared_format_lets_a_file_without_an_extension_be_promoted() {
    let entry = "- files: ['apps/pins/all/{service}', 'apps/pins/{environment}/{service}']\n  format: yaml";
    let files = [
        ("apps/pins/ENV/cart", "image_tag: VERSION\n"),
        ("apps/pins/all/mail", "image_tag: r1\n"),
        ("apps/pins/staging/mail", "image_tag: r2\n"),
        ("apps/pins/prod/mail", "size: 3\n"),
    ];
    let shop = Shop::with_entries(entry, &files).await;
    assert!(shop.init(None).await.err.contains("mail  image_tag: staging r2, prod r1 (inherited)"));
    shop.expect("olga", "deploys --differing", 0, "cart\tprod\t1.0.0").await;
    let in_production = || ["cart", "mail"].map(|name| shop.journey.file_on_main(&format!("apps/pins/prod/{name}")).expect("a file"));

    let promoted = shop.promote("olga", "--all --yes --wait", 0, "Promoted 2 services").await;
    assert_eq!(in_production(), ["image_tag: 2.0.0", "size: 3\nimage_tag: r2"]);
    shop.undo(&promoted).await;
    assert_eq!(in_production(), ["image_tag: 1.0.0", "size: 3\nimage_tag: r1"]);
}

#[tokio::test]
async fn init_says_why_it_proposes_no_layout_and_shows_the_example() {
    let shop = Shop::new(&[]).await;
    shop.commit(&[("apps/sites/values-blog.yaml", "imageTag: v1\n"), ("apps/sites/values-fans.yaml", "imageTag: v2\n")]).await;
    let done = shop.init(None).await;
    assert!(done.err.contains("proposes no muster-services.yaml, because") && done.err.contains("values-{environment}.yaml"), "{done:?}");
}

#[tokio::test]
async fn an_own_version_is_rolled_back_while_the_shared_file_is_unreadable() {
    let shop = Shop::declaring(&[("base/cart", "size: 1\nsize: 2\n"), INHERITING[1], ("prod/cart", "image: {tag: v0}\n")]).await;
    shop.expect("olga", "set envs/prod/cart/values.yaml image.tag=v1 --wait", 0, "").await;
    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "v1 → v0").await;
}

#[tokio::test]
async fn a_wrong_order_that_an_older_release_has_stored_does_not_stay_in_force() {
    let shop = Shop::declaring(&INHERITING).await;
    let wrong = "environments: [staging, prod]\nservices:\n- files: ['envs/{environment}/{service}/values.yaml', 'envs/base/{service}/values.yaml']\n";
    shop.declare(wrong).await;
    shop.expect("olga", "adopt -m again", 0, "").await;
    shop.expect("olga", "deploys", 0, "uses its last valid content").await;

    shop.journey.world.sql("UPDATE branch_position SET layout_problem = NULL", ()).await;
    shop.expect("olga", "adopt -m upgrade", 0, "").await;
    shop.expect("olga", "deploys", 0, "guesses the services from the paths").await;
}

#[tokio::test]
async fn a_path_is_no_slip_while_the_reader_has_not_listed_the_files() {
    let shop = Shop::declaring(&INHERITING).await;
    let world = &shop.journey.world;
    world.sql("DELETE FROM file_outline", ()).await;
    shop.expect("olga", "deploys", 0, "fits no file").await;

    let unread = "INSERT INTO unread_work (project, target_branch, kind, number, step, since_sha, since_at, before_sha, after_sha, files, \
            found_at, due_at) \
        SELECT project, target_branch, 'all_files', 1, 0, head_sha, read_at, head_sha, head_sha, 'null', read_at, '2999-01-01' FROM branch_position";
    world.sql(unread, ()).await;

    let done = shop.expect("olga", "deploys", 0, "").await;
    assert!(!done.err.contains("fits no file"), "{done:?}");
}
