//! What a program that is no reader learns about the access that it has asked for.

use model::rules::Kind;
use serde_json::{Value, json};

use super::{RULES, Scene, caller, grant, id, person, portal, revoke};

#[tokio::test]
async fn a_sender_learns_whether_its_access_exists_and_no_more() {
    let scene = Scene::new().await;
    let other_rule = r#"  - { name: other, actions: [grant], targets: [db], callers: ["token:other"], subjects: ["*"], roles: ["*"] }"#;
    scene.world.set_rules(&format!("{RULES}{other_rule}\n")).await;
    let seen = async |path: &str| {
        let request = scene.get(&portal(), path).await.body;
        (request["access_exists"].clone(), request["binding"]["status"].clone())
    };
    let withdrawn = scene.asked(&portal(), &grant("sue", "db")).await;
    scene.delete(&portal(), &withdrawn).await;
    let granted = scene.asked(&portal(), &grant("sue", "db")).await;
    assert_eq!(seen(&granted).await, (json!(false), json!("APPLYING")));
    assert_eq!(scene.post(&portal(), &grant("sue", "db")).await.body["conflict"], "try_later");

    scene.merged().await;
    assert_eq!(seen(&granted).await, (json!(true), json!("ACTIVE")));
    assert_eq!(seen(&withdrawn).await, (Value::Null, Value::Null));
    assert_eq!(scene.post(&portal(), &grant("sue", "db")).await.body["conflict"], "already_so");

    // Another caller gives the access an end.
    let mut limited = grant("sue", "db");
    limited["expires_at"] = json!("2098-01-01T00:00:00Z");
    let other = scene.asked(&caller(Kind::Token, "other"), &limited).await;
    scene.merged().await;
    assert_eq!(seen(&granted).await, (json!(true), Value::Null));
    let listed = scene.get(&portal(), "/requests?status=MERGED").await.body;
    assert_eq!(listed["requests"][0]["access_exists"], true);
    assert!(!listed.to_string().contains("2098-01-01") && !listed.to_string().contains(&id(&other)), "{listed}");

    scene.asked(&person("sue"), &revoke("sue", "db")).await;
    assert_eq!(seen(&granted).await, (json!(true), Value::Null));
    scene.merged().await;
    assert_eq!(seen(&granted).await, (json!(false), Value::Null));
    assert_eq!(scene.post(&portal(), &revoke("sue", "db")).await.body["conflict"], "already_so");
}

#[tokio::test]
async fn a_refused_revoke_tells_whether_muster_has_seen_the_name() {
    let scene = Scene::new().await;
    scene.asked(&person("olga"), &grant("gina", "db-other")).await;
    let link = "INSERT INTO person_name (name, spelled, person) VALUES (?, ?, 'lee@example.com')";
    for name in ["lee@example.com", "lee"] {
        scene.world.sql(link, (name, name)).await;
    }

    let mut items = Vec::new();
    let mut problems = Vec::new();
    for (name, is_unknown) in [("gnia", true), ("gina", false), ("GINA", false), ("lee", false)] {
        let mut request = revoke(name, "db");
        let answer = scene.post(&portal(), &request).await;
        assert_eq!((&answer.body["conflict"], &answer.body["unknown_subject"]), (&json!("already_so"), &json!(is_unknown)), "{name}");

        request["idempotency_key"] = json!(name);
        items.push(request);
        problems.push(answer.body);
    }

    let batch = scene.api.call(&portal(), "POST", "/requests/batch", Some(&json!({ "requests": items }))).await;
    let results = batch.body["results"].as_array().expect("results");
    assert_eq!(results.iter().map(|result| result["problem"].clone()).collect::<Vec<_>>(), problems);
}

#[tokio::test]
async fn a_caller_who_may_not_revoke_learns_nothing_about_the_name() {
    let scene = Scene::new().await;
    scene.asked(&portal(), &grant("gina", "db")).await;

    for name in ["gina", "gnia"] {
        let answer = scene.post(&person("sue"), &revoke(name, "db")).await;
        assert_eq!((answer.status, answer.body.get("unknown_subject")), (403, None), "{answer:?}");
    }
    let of_grant = scene.post(&portal(), &grant("gina", "db")).await;
    assert_eq!((of_grant.status, of_grant.body.get("unknown_subject")), (409, None), "{of_grant:?}");
}

#[tokio::test]
async fn a_grant_is_not_called_already_so_if_the_content_of_the_access_is_unknown() {
    let scene = Scene::new().await;
    scene.asked(&portal(), &grant("sue", "db")).await;
    scene.merged().await;
    scene.world.sql("DELETE FROM operation_content", ()).await;
    let mut as_admin = grant("sue", "db");
    as_admin["attributes"] = json!({ "role": "admin" });
    let before = scene.world.snapshot().await;

    for request in [as_admin, grant("sue", "db")] {
        let answer = scene.post(&portal(), &request).await;

        assert_eq!((answer.problem(), &answer.body["conflict"]), ((400, "invalid-request".to_owned()), &Value::Null), "{}", answer.body);
        assert!(answer.body.to_string().contains("the changes of its grant are not stored"), "{}", answer.body);
    }
    assert_eq!(scene.world.snapshot().await, before);
}
