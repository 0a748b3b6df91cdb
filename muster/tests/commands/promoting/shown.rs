//! What the server says about a change, so that the page and the command only show it.

use serde_json::{Value, json};

use super::Shop;
use super::layouts::INHERITING;

const OWN: &str = "envs/prod/cart/values.yaml";
const SHARED: &str = "envs/base/cart/values.yaml";

impl Shop {
    pub(super) async fn read_as(&self, person: &str, path: &str) -> Value {
        let token = self.issuer.sign(&json!({ "sub": person, "email": format!("{person}@x.org") }));
        let answer = reqwest::Client::new().get(format!("{}/{path}", self.server.url)).bearer_auth(token).send().await.expect("an answer");
        answer.json().await.expect("JSON")
    }

    /// The titles of the requests, the newest first.
    async fn titles(&self, person: &str, query: &str) -> Vec<String> {
        let page = self.read_as(person, &format!("requests?{query}")).await;
        let title = |request: &Value| request["summary"][0]["change"].as_str().unwrap_or_default().to_owned();
        page["requests"].as_array().expect("a list").iter().map(title).collect()
    }
}

#[tokio::test]
async fn a_first_override_shows_the_version_that_ran_and_waits_in_its_cell() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.expect("olga", "pause -m freeze", 0, "").await;
    let sent = shop.promote("olga", "cart --yes --json", 0, "").await.json();
    let request = sent["services"][0]["admitted"]["operation_id"].as_str().expect("a request");

    shop.expect("olga", "deploys cart", 0, &format!("cart\tprod\tv1\t{SHARED}\timage.tag\tdiffers from staging, inherited, v2 waits"))
        .await;
    assert_eq!(shop.titles("olga", "").await, ["v1 → v2"]);
    shop.expect("olga", "resume -m done", 0, "").await;
    shop.expect("olga", &format!("watch {request}"), 0, "").await;
    let opened = shop.journey.forge.merge_requests().pop().expect("a merge request");
    assert!(opened.title.ends_with("v1 → v2") && opened.description.contains("`cart · prod` · `v1 → v2`"), "{}", opened.description);

    shop.expect("olga", &format!("set {SHARED} image.tag=v9 --anyway --wait"), 0, "").await;
    shop.expect("olga", &format!("show {request}"), 0, "image.tag v1 (inherited) → v2").await;
    assert_eq!(shop.titles("olga", "").await, ["v1 → v9", "v1 → v2"]);
    assert_eq!(shop.titles("olga", "text=v1").await, ["v1 → v9", "v1 → v2"]);
    shop.expect("olga", &format!("history {OWN}"), 0, "\timage.tag\tv1\tv2\tolga@x.org\t").await;

    shop.expect("olga", "rollback cart --env prod --yes --wait", 0, "").await;
    let history = shop.read_as("olga", &format!("values/history?path={OWN}&limit=1")).await;
    assert_eq!(history["changes"][0]["is_rollback"], true, "{history}");
    let first = &shop.read_as("olga", &format!("values/history?path={OWN}")).await["changes"][1];
    assert_eq!(json!([first["old"], first["old_inherited"]]), json!(["(none)", { "path": SHARED, "value": "v1" }]));

    shop.expect("olga", &format!("set {OWN} image.tag=v7 --hold -m hotfix --wait"), 0, "").await;
    assert_eq!(shop.read_as("olga", &format!("values/history?path={OWN}")).await["changes"][0]["is_rollback"], Value::Null);
}

#[tokio::test]
async fn a_denied_first_override_keeps_the_version_that_ran_at_its_time() {
    let shop = Shop::declaring(&INHERITING).await;
    let sent = shop.promote("ann", "cart --yes --json", 0, "").await.json();
    let id = sent["services"][0]["admitted"]["proposal_id"].as_str().expect("a proposal");
    let is_read = format!("place_mark WHERE operation_id = '{id}' AND head_sha IS NOT NULL");
    muster_tests::deadline::until("the old value", async || (shop.journey.world.count(&is_read).await > 0).then_some(())).await;

    shop.expect("bob", &format!("deny {id} --yes -m later"), 0, "").await;
    shop.expect("olga", &format!("set {SHARED} image.tag=v9 --anyway --wait"), 0, "").await;

    let denied = shop.read_as("ann", &format!("proposals/{id}")).await;
    assert_eq!(json!([denied["status"], denied["summary"][0]["change"]]), json!(["DENIED", "v1 → v2"]), "{denied}");
    assert_eq!(denied["values"][0]["old_inherited"], json!({ "path": SHARED, "value": "v1" }));
}

#[tokio::test]
async fn no_list_shows_an_inherited_value_or_a_commit_of_a_forbidden_file() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.push("base/cart", "image:\n  repository: a/cart\n  tag: v8\n").await;
    shop.expect("olga", "adopt -m read", 0, "").await;
    shop.expect("cy", &format!("set {OWN} image.tag=v2 --create --wait"), 0, "").await;

    assert_eq!(shop.titles("olga", "text=v8").await, ["v8 → v2"]);
    assert!(shop.titles("cy", "text=v8").await.is_empty());
    for path in ["requests", &format!("values/history?path={OWN}"), "values/commits?text=v8"] {
        let [of_cy, of_olga] = [shop.read_as("cy", path).await, shop.read_as("olga", path).await].map(|answer| answer.to_string());
        assert!(!of_cy.contains("v8") && of_olga.contains("v8"), "{of_cy} {of_olga}");
    }
}

#[tokio::test]
async fn a_commit_by_hand_is_found_by_its_id_its_author_and_its_value() {
    let shop = Shop::declaring(&INHERITING).await;
    shop.expect("olga", &format!("set {SHARED} image.tag=v3 --wait"), 0, "").await;
    shop.push("prod/cart", "replicas: 5\nimage:\n  tag: v3-hotfix\n").await;
    shop.expect("olga", "adopt -m read", 0, "").await;

    let newest = shop.read_as("olga", "values/commits?limit=1").await["commits"][0].clone();
    assert_eq!(json!([newest["by"], newest["summary"]]), json!(["dora", [{ "name": "cart · prod", "change": "v3 → v3-hotfix" }]]));
    for text in [&newest["commit"].as_str().expect("an id")[..8], "DORA", "hotfix"] {
        assert_eq!(shop.read_as("olga", &format!("values/commits?text={text}")).await["commits"][0], newest, "{text}");
    }
    for query in ["text=olga", "since=2999-01-01T00:00:00Z"] {
        assert_eq!(shop.read_as("olga", &format!("values/commits?{query}")).await["commits"], json!([]), "{query}");
    }
}

#[tokio::test]
async fn a_withdrawal_names_the_value_that_returns_and_keeps_its_title() {
    let shop = Shop::new(&[("prod/cart", "image:\n  tag: v1\n")]).await;
    shop.expect("olga", "pause -m freeze", 0, "").await;
    let mut ids = Vec::new();
    for tag in ["v59", "v60", "v61"] {
        ids.push(shop.send("olga", &format!("set {OWN} image.tag={tag}")).await);
    }

    let asked = shop.read_as("olga", &format!("requests/{}?view=withdrawal", ids[2])).await;
    assert_eq!(json!([asked["brings_back"][0]["operation_id"], asked["brings_back"][1]]), json!([ids[1], null]));
    assert_eq!(shop.read_as("olga", &format!("requests/{}?view=withdrawal", ids[0])).await["brings_back"], Value::Null);
    shop.expect("olga", &format!("withdraw {}", ids[2]), 0, &format!("sends again: {OWN} image.tag → v60")).await;

    shop.expect("olga", "resume -m done", 0, "").await;
    for tag in ["v62", "v63"] {
        shop.expect("olga", &format!("set {OWN} image.tag={tag} --wait"), 0, "").await;
    }
    assert_eq!(shop.journey.world.count(&format!("place_mark WHERE operation_id = '{}'", ids[2])).await, 0);
    assert_eq!(shop.titles("olga", "text=v61").await, ["→ v61"]);
    assert_eq!(shop.titles("olga", "text=v59").await, ["→ v59"]);
}

#[tokio::test]
async fn a_rollback_stays_one_after_the_purge_of_its_content() {
    let shop = Shop::new(&[("prod/cart", "image:\n  tag: v1\n")]).await;
    shop.expect("olga", &format!("set {OWN} image.tag=v2 --wait"), 0, "").await;
    shop.expect("olga", &format!("rollback {OWN} --yes --wait"), 0, "").await;

    let world = &shop.journey.world;
    world.sql("UPDATE operation SET settled_at = settled_at - INTERVAL 31 DAY", ()).await;
    muster_tests::deadline::until("the purge", async || {
        world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
        let _ = world.run(&shared::transactions::sweep::purge::Purge).await;
        (world.count("operation_content").await == 0).then_some(())
    })
    .await;

    let page = shop.read_as("olga", "requests").await;
    assert_eq!(json!([page["requests"][0]["is_rollback"], page["requests"][1]["is_rollback"]]), json!([true, null]), "{page}");
}
