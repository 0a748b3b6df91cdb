//! An inherited value is as safe as an own one: in rollbacks, under holds, and while changes wait.

use model::rules::FILE;
use serde_json::{Value, json};

use super::layouts::INHERITING;
use super::{Shop, path};

const SHARED: &str = "envs/base/cart/values.yaml";
const OWN_KEY: [(&str, &str); 3] = [INHERITING[0], INHERITING[1], ("prod/cart", "image:\n  tag: v0\n")];
const ON_CALL: &str = "rules:\n  - {name: on-call, paths: envs/, callers: 'person:olga@x.org', hold: true}\n";
const ONLY_PRODUCTION: &str = "  - {name: prod, paths: envs/prod/, callers: 'person:cy@x.org', hold: true}\n";

impl Shop {
    async fn with_rules(rules: &str) -> Self {
        let shop = Self::declaring(&INHERITING).await;
        shop.commit(&[(FILE, rules)]).await;
        shop.journey.world.set_rules(rules).await;
        shop
    }

    /// Cy may change, hold and read only the files of production.
    async fn with_rule_for_production() -> Self {
        Self::with_rules(&format!("{ON_CALL}{ONLY_PRODUCTION}")).await
    }

    /// The status and the body of the answer.
    async fn post(&self, person: &str, route: &str, body: &Value) -> (u16, String) {
        let token = self.issuer.sign(&json!({ "sub": person, "email": format!("{person}@x.org") }));
        let asked = reqwest::Client::new().post(format!("{}/{route}", self.server.url)).bearer_auth(token);
        let answer = asked.header("Idempotency-Key", "first").json(body).send().await.expect("an answer");
        (answer.status().as_u16(), answer.text().await.expect("a text"))
    }

    async fn set(&self, service: &str, words: &str, code: i32, said: &str) {
        self.expect("olga", &format!("set {} {words} --wait", path(service)), code, said).await;
    }

    /// Pauses the rounds, and returns the request of the promotion.
    async fn promote_in_pause(&self) -> String {
        self.expect("olga", "pause -m freeze", 0, "").await;
        let sent = self.promote("olga", "cart --yes --json", 0, "").await.json();
        sent["services"][0]["admitted"]["operation_id"].as_str().expect("a request").to_owned()
    }

    async fn resume_and_watch(&self, request: &str, code: i32, said: &str) {
        self.expect("olga", "resume -m done", 0, "").await;
        self.expect("olga", &format!("watch {request}"), code, said).await;
    }
}

#[tokio::test]
async fn a_rollback_writes_and_holds_the_version_that_was_inherited() {
    let shop = Shop::declaring(&INHERITING).await;
    let promoted = shop.promote("olga", "cart --yes --wait", 0, "").await;
    shop.set("base/cart", "image.tag=v9-dev --anyway", 0, "").await;

    shop.expect("olga", "rollback cart --env prod --dry-run", 0, "image.tag v2 → v1").await;
    shop.undo(&promoted).await;
    shop.set("base/cart", "image.tag=v2 --anyway", 0, "").await;
    shop.set("prod/cart", "image.tag=v2", 8, "held").await;
    shop.expect("olga", "deploys cart", 0, "cart\tprod\tv1\tenvs/prod/cart/values.yaml").await;
    shop.expect("olga", "rollback cart --env prod --yes", 4, "no earlier value").await;

    let released = shop.expect("olga", "release cart --env prod", 0, &format!("{SHARED} no longer reaches cart · prod")).await;
    let command = released.out.split_once("To inherit it again: muster ").expect("a command").1.lines().next().expect("a line");
    shop.expect("olga", &format!("{command} --wait"), 0, "").await;
    shop.expect("olga", "deploys cart", 0, &format!("cart\tprod\tv2\t{SHARED}")).await;
}

#[tokio::test]
async fn a_rollback_of_an_own_value_needs_no_shared_file() {
    let shop = Shop::declaring(&OWN_KEY).await;
    shop.promote("olga", "cart --yes --wait", 0, "").await;

    let planned = shop.run("cy", "rollback cart --env prod --dry-run").await;
    assert!(!planned.err.contains("inherited"), "{planned:?}");
    let done = shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "v2 → v0").await;
    let released = shop.expect("olga", "release cart --env prod", 0, "Released").await;
    assert!(!done.err.contains("shared") && !released.out.contains(SHARED), "{done:?} {released:?}");
}

#[tokio::test]
async fn a_rollback_shows_no_inherited_value_that_the_caller_may_not_read() {
    for (shared, code, own) in [("v1", 0, None), ("v9-dev", 1, Some("v2"))] {
        let shop = Shop::with_rule_for_production().await;
        shop.promote("olga", "cart --yes --wait", 0, "").await;
        shop.set("base/cart", &format!("image.tag={shared} --anyway"), 0, "").await;

        let done = shop.expect("cy", "rollback cart --env prod --yes --wait", code, "").await;
        let said = format!("{}{}", done.out, done.err);
        assert!(["v1", "v9-dev", SHARED].iter().all(|hidden| !said.contains(*hidden)), "{done:?}");
        assert_eq!(shop.text("prod/cart").split_once("tag: ").map(|(_, tag)| tag), own);
    }
}

#[tokio::test]
async fn a_condition_needs_the_right_to_read_its_file() {
    let shop = Shop::with_rule_for_production().await;
    let change = json!({
        "edits": [{ "path": path("prod/cart"), "at": ["replicas"], "set": 6 }],
        "expects": [{ "path": SHARED, "at": ["image", "tag"], "set": "v1" }],
    });
    let request = json!({ "action": "change", "subject_id": "cart", "target_key": "default", "change": change });
    let mut item = request.clone();
    item["idempotency_key"] = json!("second");

    let (status, said) = shop.post("cy", "requests", &request).await;
    assert!(status == 403 && said.contains("which you may not read"), "{said}");
    let (_, said) = shop.post("cy", "requests/batch", &json!({ "requests": [item] })).await;
    assert!(said.contains("which you may not read"), "{said}");
    assert_eq!(shop.journey.world.count("operation").await, 0);

    let (status, said) = shop.post("olga", "requests", &request).await;
    assert!((200..300).contains(&status), "{said}");
}

#[tokio::test]
async fn a_rollback_confirms_no_guess_of_a_value_that_the_caller_may_not_read() {
    let shop = Shop::with_rule_for_production().await;
    shop.promote("olga", "cart --yes --wait", 0, "").await;
    let planned = shop.expect("olga", "rollback cart --env prod --dry-run --json", 0, "").await.json();
    let change = &planned["request"]["change"];

    let request = json!({ "action": "change", "subject_id": "cart", "target_key": "default", "change": change, "hold": true });
    let (status, said) = shop.post("cy", "requests", &request).await;
    assert!(status == 403 && said.contains("which you may not read"), "{said}");

    for guess in [r#""v1""#, r#""v7""#] {
        let guessed = change.to_string().replace(r#""v1""#, guess);
        let order = |change: &str| json!({ "action": "try_rollback", "target_key": "default", "change": change });
        let (_, said) = shop.post("cy", "ops/read", &order(&guessed)).await;
        assert!(said.contains("from which the value is inherited"), "{said}");

        let from_readable_file = guessed.replace(SHARED, &path("prod/cart"));
        let (_, said) = shop.post("cy", "ops/read", &order(&from_readable_file)).await;
        assert!(said.contains("Muster cannot confirm the value"), "{said}");
    }
}

#[tokio::test]
async fn a_hold_and_its_release_name_no_file_that_the_caller_may_not_read() {
    let shop = Shop::with_rule_for_production().await;
    shop.set("base/cart", "image.tag=v3 --hold -m incident", 0, "").await;
    let rejected = shop.expect("cy", &format!("set {} image.tag=v2 --create --wait", path("prod/cart")), 8, "gets a held value").await;
    let said = format!("{}{}", rejected.out, rejected.err);
    assert!([SHARED, "olga", "incident"].iter().all(|hidden| !said.contains(*hidden)), "{rejected:?}");

    shop.expect("olga", &format!("release {SHARED}"), 0, "").await;
    shop.set("prod/cart", "image.tag=v4 --create", 0, "").await;
    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "v4 → v3").await;
    let released = shop.expect("cy", &format!("release {}", path("prod/cart")), 0, "the shared file no longer reaches").await;
    assert!(!released.out.contains(SHARED) && !released.err.contains(SHARED), "{released:?}");
}

#[tokio::test]
async fn a_rollback_returns_to_a_shared_value_that_muster_has_recorded_late() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.set("prod/cart", "image.tag=v2 --create", 0, "").await;
    shop.journey.world.sql("DELETE FROM value_change WHERE path = ?", (SHARED,)).await;
    shop.expect("olga", "adopt -m late", 0, "").await;

    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "image.tag v2 → v1").await;
    assert_eq!(shop.text("prod/cart"), "replicas: 5\nimage:\n  tag: v1");
}

#[tokio::test]
async fn a_waiting_override_follows_the_files_of_its_service_only_after_a_sure_move() {
    // The move of a file without a recorded value is doubtful.
    for (own, code) in [("cron: {imageTag: c1}\n", 0), ("replicas: 5\n", 1)] {
        let shop = Shop::with_rules(ON_CALL).await;
        // A version of only production would stop the promotion.
        let source = format!("{}{own}", INHERITING[1].1);
        shop.push("staging/cart", &source).await;
        shop.push("prod/cart", own).await;
        let request = shop.promote_in_pause().await;

        let files = [INHERITING[0], ("staging/cart", source.as_str()), ("prod/cart", own)];
        let moves = files.map(|(service, text)| (path(service), path(&service.replace("cart", "basket")), text));
        let files: Vec<_> = moves.iter().flat_map(|(old, new, text)| [(old.as_str(), None), (new.as_str(), Some(*text))]).collect();
        shop.journey.forge.push_as("dora", "main", &files, "Rename the service").await.expect("a push");
        shop.expect("olga", "deploys basket", 0, "").await;

        shop.resume_and_watch(&request, code, "").await;
        assert_eq!((shop.text("prod/basket").contains("tag: v2"), shop.text("prod/cart")), (code == 0, String::new()));
    }
}

#[tokio::test]
async fn a_rollback_brings_back_the_digest_that_was_inherited() {
    let base = ("base/cart", "image: {tag: v1, digest: 'sha256:11'}\n");
    let shop = Shop::declaring(&[base, INHERITING[1], ("prod/cart", "image:\n  tag: v0\n")]).await;
    shop.set("prod/cart", "image.tag=v2", 1, "a digest pins the image of envs/prod/cart/values.yaml image.tag").await;
    shop.set("prod/cart", "image.tag=v2 --anyway", 0, "").await;
    shop.set("base/cart", "image.tag=v3 image.digest=sha256:33 --anyway", 0, "").await;

    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "image.digest sha256:33 → sha256:11").await;
    assert!(shop.text("prod/cart").contains("tag: v0") && shop.text("prod/cart").contains("sha256:11"));
    shop.expect("olga", "rollback cart --env prod --yes", 4, "no earlier value").await;
}

#[tokio::test]
async fn a_round_refuses_a_rollback_to_a_value_that_was_never_inherited() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.promote("olga", "cart --yes --wait", 0, "").await;
    shop.set("base/cart", "image.tag=v9-dev --anyway", 0, "").await;
    let planned = shop.expect("olga", "rollback cart --env prod --dry-run --json", 0, "").await.json();
    let change = planned["request"]["change"].to_string();

    // Release 0.6.0 plans the last one.
    let removal = change.replace(r#""set":"v1""#, r#""unset":true"#).replace(&format!(":{SHARED}"), "");
    for (change, is_refused) in [(change.clone(), false), (change.replace(r#""v1""#, r#""v9-dev""#), true), (removal, true)] {
        let order = json!({ "action": "try_rollback", "target_key": "default", "change": change });
        let tried = ops::handle(&shop.journey.relay, order, muster_tests::journey::stop_at()).await.expect("an answer");
        assert_eq!(tried["rejection"].as_str().is_some_and(|why| why.contains("prod would not get")), is_refused, "{tried}");
    }
}

#[tokio::test]
async fn a_hold_in_the_shared_file_stops_each_override_of_its_value() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.set("base/cart", "image.tag=v2", 0, "").await;
    shop.expect("olga", &format!("rollback {SHARED} --yes --wait"), 0, "The file is shared, so this changes prod.").await;

    shop.promote("olga", "cart --yes", 1, "v2 was rolled back in prod").await;
    shop.promote("olga", "cart --yes --rolled-back", 1, "prod gets a held value").await;
    shop.set("prod/cart", "image.tag=v2 --create", 8, "prod gets a held value").await;
    shop.set("prod/cart", "replicas=6", 0, "").await;
    shop.set("staging/cart", "image.tag=v3", 0, "").await;

    shop.expect("olga", &format!("release {SHARED}"), 0, "").await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
}

#[tokio::test]
async fn a_rollback_of_an_overridden_shared_value_stops_no_promotion() {
    let shop = Shop::declaring(&OWN_KEY).await;
    shop.set("base/cart", "image.tag=v2 --anyway", 0, "").await;
    shop.expect("olga", &format!("rollback {SHARED} --yes --wait"), 0, "").await;
    shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
}

#[tokio::test]
async fn a_held_removal_of_an_override_protects_the_inherited_value() {
    let shop = Shop::declaring(&OWN_KEY).await;
    shop.set("prod/cart", "image.tag- --hold", 0, "").await;
    shop.set("base/cart", "image.tag=v2", 8, "prod gets a held value").await;
    shop.set("base/cart", "image.tag=v2 --hold", 0, "").await;
}

#[tokio::test]
async fn without_rules_only_an_operator_overrides_the_value_that_another_caller_holds() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.journey.world.sql("DELETE FROM owner", ()).await;
    shop.journey.world.sql("DELETE FROM rule_set", ()).await;
    let hold = |file: &str, tag: &str| format!("set {file} image.tag={tag} --create --hold -m incident --wait");

    shop.expect("ann", &hold(SHARED, "v3"), 0, "").await;
    shop.expect("cy", &hold(&path("prod/cart"), "v4"), 8, "prod gets a held value").await;
    shop.expect("olga", &hold(&path("prod/cart"), "v5"), 0, "").await;
}

#[tokio::test]
async fn an_override_lands_only_over_the_inherited_value_of_its_plan() {
    let hotfix = "image:\n  repository: a/cart\n  tag: v1-fix\n";
    let other_key = "image:\n  repository: a/cart\n  tag: v1\nreplicas: 2\n";
    for (files, shared, code) in [(INHERITING, hotfix, 1), (INHERITING, other_key, 0), (OWN_KEY, hotfix, 0)] {
        let shop = Shop::declaring(&files).await;
        let request = shop.promote_in_pause().await;
        shop.push("base/cart", shared).await;

        shop.resume_and_watch(&request, code, if code == 0 { "" } else { "has changed since the plan" }).await;
        assert_eq!(shop.text("prod/cart").contains("v2"), code == 0, "{shared}");
    }
}

#[tokio::test]
async fn an_override_does_not_undo_a_later_change_of_its_batch() {
    let shop = Shop::declaring(&INHERITING).await;
    let request = shop.promote_in_pause().await;
    shop.send("olga", &format!("set {SHARED} image.tag=v1-fix")).await;
    shop.resume_and_watch(&request, 1, "has changed since the plan").await;
}

#[tokio::test]
async fn a_promotion_comes_after_a_waiting_change_of_the_shared_file() {
    let shop = Shop::declaring(&[INHERITING[0], ("staging/cart", "image:\n  tag: v1\n"), INHERITING[2]]).await;
    shop.promote("olga", "cart --yes", 0, "already").await;
    shop.expect("olga", "pause -m freeze", 0, "").await;
    shop.send("olga", &format!("set {SHARED} image.tag=v9-dev")).await;

    shop.promote("olga", "cart --yes", 1, "a change to v9-dev, which staging never had, is underway in prod").await;
    let sent = shop.promote("olga", "cart --yes --rolled-back --json", 0, "a change to v9-dev is underway").await.json();
    shop.resume_and_watch(sent["services"][0]["admitted"]["operation_id"].as_str().expect("a request"), 0, "").await;
    assert_eq!(shop.text("prod/cart"), "replicas: 5\nimage:\n  tag: v1");
}

#[tokio::test]
async fn versions_behind_aliases_are_shown_promoted_and_rolled_back() {
    let base = ("base/cart", "web:\n  image:\n    tag: v1\nworker:\n  image:\n    tag: v1\n");
    let aliased = |tag: &str, worker: &str| format!("web:\n  image: &img\n    tag: {tag}\nworker:\n  image: {worker}");
    let versions = async |shop: &Shop, environment: &str| {
        let listed = shop.expect("olga", "deploys cart", 0, "").await.out;
        let cells = listed.lines().map(|line| Vec::from_iter(line.split('\t'))).filter(|cells| cells[1] == environment);
        cells.map(|cells| cells[2].to_owned()).collect::<Vec<_>>()
    };

    for (source, destination, before) in [("*img", "replicas: 5".to_owned(), "v1"), ("{<<: *img}", aliased("v0", "*img"), "v0")] {
        let shop = Shop::declaring(&[base, ("staging/cart", &aliased("v2", source)), ("prod/cart", &destination)]).await;
        assert_eq!(versions(&shop, "staging").await, ["v2"; 2]);

        let promoted = shop.promote("olga", "cart --yes --wait --anchors", 0, "worker.image.tag").await;
        assert_eq!(versions(&shop, "prod").await, ["v2"; 2]);
        shop.undo(&promoted).await;
        assert_eq!(versions(&shop, "prod").await, [before; 2]);
    }
}

#[tokio::test]
async fn a_cleared_digest_does_not_uncover_the_shared_one() {
    let own = ("prod/cart", "image: {tag: v2, digest: 'sha256:22'}\n");
    for (base, source, expected) in [
        ("image: {tag: v1, digest: 'sha256:11'}\n", "image: {tag: v3, digest: null}\n", "image: {tag: v3, digest: null}"),
        ("image: {tag: v1}\n", "image: {tag: v3}\n", "image: {tag: v3}"),
    ] {
        let shop = Shop::declaring(&[("base/cart", base), ("staging/cart", source), own]).await;
        shop.promote("olga", "cart --yes --wait", 0, "Promoted 1 service").await;
        assert_eq!(shop.text("prod/cart"), expected);
    }
}

#[tokio::test]
async fn a_rollback_of_a_service_undoes_the_newest_change_of_its_own_files() {
    let shop = Shop::new(&[]).await;
    let [shared, first, last] = ["apps/all.yaml", "apps/prod/a.yaml", "apps/prod/b.yaml"];
    shop.commit(&[(shared, "cron: {imageTag: v1}"), (first, "web: {imageTag: v1}"), (last, "worker: {imageTag: v1}")]).await;
    let files = format!("{{prod: [{shared}, {first}, {last}], staging: [{shared}, apps/staging.yaml]}}");
    shop.commit(&[("apps/staging.yaml", "cron: {imageTag: v5}")]).await;
    shop.declare(&format!("environments: [staging, prod]\nservices: [{{name: cart, files: {files}}}]")).await;

    shop.expect("olga", &format!("set {first} web.imageTag=v2 --wait"), 0, "").await;
    shop.commit(&[(last, "worker: {imageTag: v3}")]).await;
    shop.expect("olga", &format!("set {shared} cron.imageTag=v4 --wait"), 0, "").await;

    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "worker.imageTag v3 → v1").await;
    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "web.imageTag v2 → v1").await;
    shop.expect("olga", "rollback cart --env prod --yes", 4, "no earlier value").await;
}

#[tokio::test]
async fn a_waiting_version_that_the_source_lacks_is_named() {
    let base = ("base/cart", "image: {tag: ''}\n");
    let shop = Shop::declaring(&[base, ("staging/cart", "replicas: 1\n"), INHERITING[2]]).await;
    shop.set("base/cart", "image.tag:=null", 0, "").await;
    let planned = shop.promote("olga", "cart --dry-run", 0, "").await;
    assert!(!planned.err.contains("has no such value"), "{planned:?}");

    shop.expect("olga", "pause -m freeze", 0, "").await;
    shop.send("olga", &format!("set {} image.tag=v2 --create", path("prod/cart"))).await;
    shop.promote("olga", "cart --dry-run", 1, "is v2 in prod, and staging has no such value").await;
}

#[tokio::test]
async fn an_override_that_a_person_has_added_is_rolled_back_to_the_value_that_ran() {
    let shop = Shop::declaring(&[INHERITING[0], INHERITING[1], ("prod/cart", "worker: {imageTag: w1}\n")]).await;
    shop.set("prod/cart", "worker.imageTag=w2", 0, "").await;
    shop.set("base/cart", "image.tag=v3", 0, "").await;
    // The commit also adds an image that production has never had.
    shop.push("prod/cart", "worker: {imageTag: w2}\nimage: {tag: v5}\ncron: {imageTag: c1}\n").await;
    shop.set("base/cart", "image.tag=v4 --anyway", 0, "").await;

    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "image.tag v5 → v3").await;
    assert_eq!(shop.text("prod/cart"), "worker: {imageTag: w2}\nimage: {tag: v3}\ncron: {imageTag: c1}");
}

const OVERLAYS: &str = "- files: ['apps/{service}/base/all.yaml', 'apps/{service}/{environment}/kustomization.yaml']";
const BASE: (&str, &str) = ("apps/shop/base/all.yaml", "containers:\n  - {name: app, image: 'r/shop:0.1.0'}\nreplicas: 1\n");

#[tokio::test]
async fn a_rollback_returns_to_a_digest_that_kustomize_had_without_a_tag() {
    let pinned = "images:\n  - name: r/shop\n    digest: sha256:11";
    let staging = ("apps/shop/staging/kustomization.yaml", "images: [{name: r/shop, newTag: 2.0.0}]\n");
    let shop = Shop::with_entries(OVERLAYS, &[BASE, staging, ("apps/shop/prod/kustomization.yaml", &format!("{pinned}\n"))]).await;

    let promoted = shop.promote("olga", "shop --yes --wait", 0, "Promoted 1 service").await;
    shop.undo(&promoted).await;
    assert_eq!(shop.journey.file_on_main("apps/shop/prod/kustomization.yaml").expect("a file"), pinned);
}

#[tokio::test]
async fn another_name_in_the_base_does_not_pass_a_held_tag_of_kustomize() {
    let shop =
        Shop::with_entries(OVERLAYS, &[BASE, ("apps/shop/ENV/kustomization.yaml", "images: [{name: r/shop, newTag: VERSION}]\n")]).await;
    shop.expect("olga", "set apps/shop/prod/kustomization.yaml images[name=r/shop].newTag=0.9.0 --hold -m bad --wait", 0, "").await;

    let set_image = |image: &str| format!("set {} containers[name=app].image={image} --wait", BASE.0);
    shop.expect("olga", &set_image("other/shop:7.0.0"), 8, "prod gets a held value").await;
    shop.expect("olga", &set_image("r/shop:7.0.0 --anyway"), 0, "").await;
}
