//! `GET /offers` and `GET /me`.

use model::rules::Kind;
use serde_json::json;
use shared::read::view::SCAN_MAX;

use super::{Scene, caller, grant, person, portal};

#[tokio::test]
async fn the_offers_are_the_open_targets_that_a_caller_may_ask_for() {
    let Scene { world, api } = Scene::new().await;
    let world = world.with_target("db-old", "default", None).await.with_target("DB-Ü", "default", None).await;
    let scene = Scene { world: world.with_target("vault", "default", None).await, api };
    scene.world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6) WHERE target_key = 'db-old'", ()).await;
    let sue = person("sue");
    let job = caller(Kind::Job, "job");
    for (who, query, expected) in [
        (&sue, "search=", "DB-Ü db wiki"),
        (&sue, "search=Db-", "DB-Ü"),
        (&person("olga"), "search=other", "db-other"),
        (&sue, "search=%C3%BC", "DB-Ü"),
        (&sue, "search=%25", ""),
        (&sue, "subject=ann@example.com", "DB-Ü db"),
        (&sue, "target=db-new", "db-new"),
        (&sue, "target=vault", "vault"),
        (&person("rita"), "search=", "DB-Ü db shop vault wiki"),
        (&job, "search=", ""),
    ] {
        assert_eq!(scene.listed(who, "offers", query, "target_key").await.join(" "), expected, "{} {query}", who.name());
    }
    let rule = json!({
        "name": "wiki", "roles": [], "longest_s": 28_800, "approvals": 1, "approvers": ["otto@example.com"], "break_glass": false,
        "for_self": true, "for_others": false, "needs_reason": false,
    });
    let offer = json!({
        "target_key": "wiki", "partition": "default", "has_rules": true, "is_closed": false, "is_owner": false, "may_revoke": true,
        "may_revoke_others": false, "rules": [rule],
    });
    assert_eq!(scene.get(&sue, "/offers?search=wik").await.body["offers"], json!([offer]));
    let closed = &scene.get(&sue, "/offers?target=db-old").await.body["offers"][0];
    assert_eq!((&closed["may_revoke"], &closed["rules"]), (&json!(true), &json!([])));

    // Without Olivia, the rule has only one of its two approvers.
    let own = &scene.get(&person("olivia"), "/offers?target=db").await.body["offers"][0];
    assert_eq!((&own["is_owner"], &own["may_revoke_others"], &own["rules"]), (&json!(true), &json!(true), &json!([])));
    assert_eq!(scene.post(&person("olivia"), &grant("olivia", "db")).await.status, 403);

    let strict = Scene { api: scene.api.strict(), world: scene.world };
    assert_eq!(strict.listed(&sue, "offers", "search=", "target_key").await, ["DB-Ü"]);
}

#[tokio::test]
async fn a_review_has_the_owners_and_the_number_of_accesses_of_each_target() {
    let scene = Scene::new().await;
    for name in ["ann", "sue"] {
        scene.asked(&portal(), &grant(name, "db")).await;
    }
    scene.merged().await;
    scene.asked(&portal(), &grant("ned", "db")).await;
    let offers = scene.get(&person("olivia"), "/offers?view=review").await.body["offers"].clone();
    assert_eq!(offers.as_array().map(Vec::len), Some(1), "{offers}");
    assert_eq!(offers[0]["owners"], json!(["Olivia@example.com", "oscar@example.com"]));
    assert_eq!(offers[0]["access_count"], 2, "a grant that waits is no access");
    assert_eq!(scene.listed(&person("rita"), "offers", "view=review", "target_key").await, ["db", "wiki"], "shop has only changes");
    assert!(scene.listed(&person("sue"), "offers", "view=review", "target_key").await.is_empty());
}

#[tokio::test]
async fn the_offers_continue_after_a_scan_that_found_nothing() {
    let scene = Scene::new().await;
    let names: Vec<String> = (0..SCAN_MAX).map(|number| format!("app-{number}")).collect();
    let insert = "INSERT INTO target (target_key, partition_key) \
        SELECT name, 'default' FROM JSON_TABLE(?, '$[*]' COLUMNS (name VARCHAR(20) PATH '$')) AS j";
    scene.world.sql(insert, (json!(names).to_string(),)).await;
    assert!(scene.get(&person("sue"), "/offers").await.each("offers", "target_key").is_empty());
    assert_eq!(scene.listed(&person("sue"), "offers", "search=", "target_key").await, ["db", "wiki"]);
}

#[tokio::test]
async fn everyone_is_warned_about_the_rules_and_operators_get_the_cause() {
    let scene = Scene::new().await;
    let of_token = json!(["Muster does not know which person you are, because the setting PERSON_CLAIM is not set."]);
    assert_eq!(scene.get(&caller(Kind::SignedIn, "00u1"), "/me").await.body["warnings"], of_token);
    let warnings = async |name: &str| scene.get(&person(name), "/me").await.body["warnings"].to_string();
    assert!(!warnings("sue").await.contains("rules"));
    scene.world.sql("UPDATE rule_set SET problem = 'line 3 names eve'", ()).await;
    let of_employee = warnings("sue").await;
    let of_operator = warnings("olga").await;
    assert!(of_employee.contains("earlier rules still apply") && !of_employee.contains("line 3"), "{of_employee}");
    assert!(of_operator.contains("line 3 names eve"), "{of_operator}");
    scene.world.sql("UPDATE rule_set SET confirmed_at = confirmed_at - INTERVAL 2 HOUR", ()).await;
    assert!(warnings("sue").await.contains("accepts only revokes"));
}
