//! Proposals and decisions through the HTTP API.

use model::request::Request;
use serde_json::{Value, json};

use super::{RULES, Scene, grant, id, person, portal};

/// These members of an answer, as a list.
fn members(body: &Value, names: &str) -> Value {
    names.split(' ').map(|name| body[name].clone()).collect()
}

#[tokio::test]
async fn the_request_and_the_access_name_the_requester_and_the_approvers() {
    let scene = Scene::new().await;
    let sue = person("sue");
    let olivia = person("olivia");
    let mut body = grant("sue", "db");
    body["reason"] = json!("for the audit");
    let proposal = scene.asked(&sue, &body).await;
    let decisions = format!("{proposal}/decisions");
    let hash = scene.get(&olivia, &proposal).await.text("hash");
    let other = json!({ "verdict": "approve", "hash": "0".repeat(64) });
    assert_eq!(scene.api.call(&olivia, "POST", &decisions, Some(&other)).await.problem(), (409, "other-content".to_owned()));
    let typed = json!({ "verdict": " Approve", "hash": hash.to_uppercase(), "comment": "fine\n" });
    let first = scene.api.call(&olivia, "POST", &decisions, Some(&typed)).await.body;
    assert_eq!(members(&first, "status given needed may_decide reason"), json!(["OPEN", 1, 2, false, "for the audit"]));
    assert_eq!(members(&first["decisions"][0], "person verdict comment counts"), json!(["olivia@example.com", "approve", "fine", true]));
    assert_eq!(scene.decide(&olivia, &proposal, "deny").await.problem(), (409, "already-decided".to_owned()));
    assert!(scene.listed(&olivia, "proposals", "view=inbox", "proposal_id").await.is_empty());
    let last = scene.decide(&person("oscar"), &proposal, "approve").await;
    assert_eq!(members(&last.body, "status given may_withdraw"), json!(["APPROVED", 2, false]));
    assert_eq!(scene.delete(&sue, &proposal).await.problem(), (409, "proposal-ended".to_owned()));
    scene.merged().await;
    let request = scene.get(&sue, &format!("/requests/{}", last.text("operation_id"))).await.body;
    let origin = json!(["sue@example.com", "for the audit", "databases", ["Olivia@example.com", "oscar@example.com"], id(&proposal)]);
    for shown in [&request, &scene.get(&sue, "/accesses").await.body["accesses"][0]] {
        assert_eq!(members(shown, "requester reason rule approvers proposal_id"), origin);
    }
}

#[tokio::test]
async fn a_proposal_is_shown_by_the_present_rules_and_time() {
    let scene = Scene::new().await;
    let oscar = person("oscar");
    let proposal = scene.asked(&person("sue"), &grant("sue", "db")).await;
    scene.decide(&person("olivia"), &proposal, "approve").await;
    scene.world.set_rules(&RULES.replace("Olivia@", "ola@")).await;
    let shown = scene.get(&oscar, &proposal).await.body;
    assert_eq!((&shown["given"], &shown["decisions"][0]["counts"]), (&json!(0), &json!(false)));
    assert_eq!(scene.get(&person("olivia"), &proposal).await.status, 404);

    scene.world.sql("UPDATE rule_set SET confirmed_at = confirmed_at - INTERVAL 2 HOUR", ()).await;
    assert_eq!(members(&scene.get(&oscar, &proposal).await.body, "may_decide may_approve"), json!([true, false]));
    assert_eq!(scene.decide(&oscar, &proposal, "approve").await.problem(), (503, "rules-unconfirmed".to_owned()));

    scene.world.sql("UPDATE proposal SET deadline = created_at", ()).await;
    assert_eq!(members(&scene.get(&oscar, &proposal).await.body, "status may_decide"), json!(["OPEN", false]));
    assert_eq!(scene.get(&oscar, "/me").await.body["waiting_for_me"], 0);
    assert_eq!(scene.decide(&oscar, &proposal, "deny").await.problem(), (409, "proposal-ended".to_owned()));
}

#[tokio::test]
async fn the_pages_of_each_view_have_each_proposal_once() {
    let scene = Scene::new().await;
    scene.world.set_rules(&RULES.replace("approvals: 2", "approvals: 1")).await;
    let olivia = person("olivia");
    let mut ids = Vec::new();
    for (at, (sender, subject)) in
        [("olivia", "ann"), ("ann", "ann"), ("ann", "OLIVIA"), ("ben", "ben"), ("olivia", "olivia"), ("cem", "cem")].into_iter().enumerate()
    {
        ids.push(id(&scene.asked(&person(sender), &grant(subject, &format!("db-{at}"))).await));
    }
    for (query, expected) in [
        ("view=mine", vec![4, 2, 0]),
        ("view=inbox", vec![5, 3, 1]),
        ("view=all", vec![5, 4, 3, 2, 1, 0]),
        ("view=inbox&status=DENIED", vec![]),
        ("view=mine&status=OPEN", vec![4, 2, 0]),
        ("view=mine&status=DENIED", vec![]),
    ] {
        let expected: Vec<&str> = expected.into_iter().map(|at: usize| ids[at].as_str()).collect();
        assert_eq!(scene.listed(&olivia, "proposals", query, "proposal_id").await, expected, "{query}");
    }
}

#[tokio::test]
async fn a_page_of_large_proposals_ends_early_and_has_their_whole_changes() {
    let scene = Scene::new().await;
    let content = "x".repeat(200_000);
    for at in 0..6 {
        let change = json!({ "files": [{ "path": format!("access/values-{at}.txt"), "content": content }] });
        scene
            .asked(&portal(), &json!({ "subject_id": format!("app-{at}"), "target_key": "shop", "action": "change", "change": change }))
            .await;
    }
    let first = scene.get(&person("otto"), "/proposals?view=inbox").await;
    let rest = scene.get(&person("otto"), &format!("/proposals?view=inbox&cursor={}", first.text("next_cursor"))).await;
    assert_eq!((first.each("proposals", "subject_id").len(), rest.each("proposals", "subject_id")), (5, vec!["app-0".to_owned()]));
    assert!(rest.body["proposals"][0]["change"]["files"][0]["content"] == content);
}

#[tokio::test]
async fn an_approver_reads_a_change_in_the_form_in_which_it_was_sent() {
    let scene = Scene::new().await;
    let change = json!({
        "files": [{ "path": "access/new.txt", "content": "", "base": "absent" }, { "path": "access/old.txt", "delete": true, "base": "a".repeat(64) }],
        "edits": [{ "path": "access/shop.yaml", "at": ["weight"], "set": 1.25 }],
    });
    let body = json!({ "subject_id": "app", "target_key": "shop", "action": "change", "change": change }).to_string();
    let request = Request::parse(body.replace("1.25", "1.250").as_bytes()).expect("a valid request");
    let proposal = scene.world.proposed(&portal(), request).await;
    assert_eq!(scene.get(&person("otto"), &format!("/proposals/{proposal}")).await.body["change"], change);
}

#[tokio::test]
async fn bad_input_is_refused_with_its_cause() {
    let scene = Scene::new().await;
    let olivia = person("olivia");
    let hash = "0".repeat(64);
    let proposal = scene.asked(&person("sue"), &grant("sue", "db")).await;
    let decisions = format!("{proposal}/decisions");
    for (path, body, status, cause) in [
        ("/proposals?view=theirs", None, 400, "mine, inbox, all"),
        ("/proposals?status=WAITING", None, 400, "OPEN, APPROVED"),
        ("/proposals?cursor=1", None, 400, "proposal_id"),
        ("/proposals/1", None, 404, "there is no proposal"),
        ("/offers?target=db&search=d", None, 400, "either target or search"),
        ("/offers?cursor=db1", None, 400, "next_cursor"),
        (decisions.as_str(), Some(json!(["approve", hash, ""])), 400, "not a JSON object"),
        (&decisions, Some(json!({ "verdict": "approve" })), 400, "missing field `hash`"),
        (&decisions, Some(json!({ "verdict": "yes", "hash": hash })), 400, "send approve or deny"),
        (&decisions, Some(json!({ "verdict": "deny", "hash": "é" })), 400, "64 hexadecimal digits"),
        (&decisions, Some(json!({ "verdict": "deny", "hash": hash, "comment": "x".repeat(1_001) })), 400, "longer than 1000"),
        (&decisions, Some(json!({ "verdict": "deny", "hash": hash, "person": "oscar" })), 400, "unknown field `person`"),
    ] {
        let answer = scene.api.call(&olivia, if body.is_some() { "POST" } else { "GET" }, path, body.as_ref()).await;
        assert!(answer.status == status && answer.text("detail").contains(cause), "{path} {body:?}: {answer:?}");
    }
    assert_eq!(scene.world.count("decision").await, 0);
}
