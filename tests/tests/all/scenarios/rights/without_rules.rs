//! A partition without rules: only operators grant, revoke, and end the holds of others.

use model::request::Request;
use model::rules::Identity;
use muster_tests::journey::Journey;
use muster_tests::{World, principal};
use serde_json::{Value, json};

use super::company::{access, change, who};
use crate::http::{Api, HttpAnswer};
use crate::places::finish;

async fn send(api: &Api, caller: &Identity, body: &Value) -> HttpAnswer {
    api.call(caller, "POST", "/requests", Some(body)).await
}

#[tokio::test]
async fn only_an_operator_grants_and_revokes() {
    let world = World::new().await;
    let api = Api::of(&world);
    assert_eq!(send(&api, &who("operator"), &access("grant", "ann")).await.status, 201);

    for body in [access("grant", "eve"), access("revoke", "ann")] {
        let mut item = body.clone();
        item["idempotency_key"] = json!("one");
        for name in ["portal", "employee"] {
            let refused = send(&api, &who(name), &body).await;
            assert_eq!(refused.problem(), (403, "not-allowed".into()), "{refused:?}");
            assert_eq!(refused.text("detail").contains("rules: ["), name == "portal", "{refused:?}");
            let batch = api.call(&who(name), "POST", "/requests/batch", Some(&json!({ "requests": [item] }))).await;
            assert!(batch.body.to_string().contains("only operators grant and revoke"), "{batch:?}");
        }
    }
    assert_eq!(world.count("operation").await, 1);

    let offers = async |name: &str| api.call(&who(name), "GET", "/offers", None).await.each("offers", "target_key");
    assert!(offers("employee").await.is_empty());
    assert_eq!(offers("operator").await, ["db"]);
    assert_eq!(send(&api, &who("operator"), &access("revoke", "ann")).await.status, 201);
}

#[tokio::test]
async fn the_rule_in_the_refusal_allows_the_request_of_that_program() {
    let role = Identity::named(principal("arn:aws:sts::123456789012:assumed-role/portal"));
    let mut with_attributes = access("grant", "ann");
    with_attributes["attributes"] = json!({ "role": "admin", "cost: centre": 7 });
    let mut with_own_change = access("grant", "ann");
    with_own_change["change"] = json!({ "files": [{ "path": "access/db/ann.json", "content": "{}" }] });

    for (program, grant) in [(who("portal"), with_attributes), (role, with_own_change)] {
        let world = World::new().await;
        let api = Api::of(&world);
        let detail = send(&api, &program, &grant).await.text("detail");
        world.set_rules(detail.split_once("The file: ").expect("a rules file").1).await;

        assert_eq!(send(&api, &who("employee"), &grant).await.status, 403);
        for body in [grant, access("revoke", "ann")] {
            let answer = send(&api, &program, &body).await;
            assert_eq!(answer.status, 201, "{detail}: {answer:?}");
        }
    }
}

#[tokio::test]
async fn a_caller_ends_and_replaces_only_its_own_holds() {
    let world = World::new().await;
    let api = Api::of(&world);
    let hold = async |name: &str, key: &str, value: &str| send(&api, &who(name), &change(key, value, true)).await;
    let release = async |name: &str, id: &str| api.call(&who(name), "DELETE", &format!("/holds/{id}"), None).await.status;

    let of_operator = hold("operator", "tag", "v1").await.text("operation_id");
    assert_eq!(hold("portal", "tag", "v2").await.problem(), (409, "place-held".into()));
    assert_eq!(release("portal", &of_operator).await, 403);

    let first = hold("portal", "schema", "s1").await.text("operation_id");
    let second = hold("portal", "schema", "s2").await.text("operation_id");
    assert_eq!(release("employee", &first).await, 403);
    assert_eq!(hold("operator", "schema", "s3").await.status, 201);
    assert_eq!([release("portal", &first).await, release("operator", &second).await], [200, 200]);

    assert_eq!(release("operator", &of_operator).await, 200);
    assert_eq!(hold("portal", "tag", "v2").await.status, 201);
}

#[tokio::test]
async fn no_change_alters_a_role_binding_until_a_rule_allows_it() {
    const BINDING: &str = "kind: RoleBinding\nroleRef:\n  name: view\nsubjects:\n  - name: ann\n";
    let with_deployment = format!("kind: Deployment\nmetadata:\n  name: shop\ntag: v1\n---\n{BINDING}");
    let journey = Journey::new().await;
    let files = [("access/all.yaml", Some(with_deployment.as_str())), ("access/a.yaml", Some(BINDING)), ("access/b.yaml", Some(BINDING))];
    journey.forge.push_as("dora", "main", &files, "Add manifests").await.expect("a push");
    let send = async |name: &str, change: Value| {
        let body = json!({ "action": "change", "subject_id": name, "target_key": "default", "change": change });
        journey.world.admitted(Request::parse(body.to_string().as_bytes()).expect("a request")).await
    };
    let edit = |path: &str, at: Value, value: &str| json!({ "edits": [{ "path": path, "at": at, "set": value }] });
    let raise = || edit("access/a.yaml", json!(["roleRef", "name"]), "cluster-admin");
    let in_document = |number: u8, at: Value, value: &str| {
        let mut change = edit("access/all.yaml", at, value);
        change["edits"][0]["document"] = json!(number);
        change
    };

    let refused = [
        send("role", raise()).await,
        send("beside", in_document(1, json!(["roleRef", "name"]), "cluster-admin")).await,
        send("subject", json!({ "edits": [{ "path": "access/a.yaml", "at": ["subjects"], "add": { "name": "eve" }, "by": "name" }] })).await,
        send("new", json!({ "files": [{ "path": "access/new.yaml", "content": BINDING }] })).await,
        send("gone", json!({ "files": [{ "path": "access/b.yaml", "delete": true, "base": "b36beb45530399f5e55ff08a05b0ce577671d45310d9b23abb5f4ce82f7c55b0" }] })).await,
    ];
    let deploy = send("deploy", in_document(0, json!(["tag"]), "v2")).await;
    finish(&journey).await;
    for operation in &refused {
        let message: String =
            journey.world.scalar("SELECT COALESCE(message, '') FROM operation WHERE operation_id = ?", (operation,)).await;
        assert!(journey.status_of(operation).await == "REJECTED" && message.contains("gives roles"), "{message}");
    }
    assert_eq!(journey.status_of(&deploy).await, "MERGED");
    assert_eq!(journey.file_on_main("access/all.yaml"), Some(with_deployment.trim_end().replace("v1", "v2")));

    journey.world.set_rules("rules: [{name: roles, paths: access/, callers: operators}]").await;
    let allowed = send("allowed", raise()).await;
    finish(&journey).await;
    assert_eq!(journey.status_of(&allowed).await, "MERGED");
}

#[tokio::test]
async fn a_token_reads_a_tag_but_only_an_operator_reads_another_text() {
    let journey = Journey::new().await;
    let api = Api::of(&journey.world);
    crate::places::push(&journey, &[(crate::values::SHOP, "tag: v1\nNEO4J_AUTH: neo4j/oldFAKE\n")]).await;
    for (key, value) in [("tag", "v2"), ("NEO4J_AUTH", "neo4j/newFAKE")] {
        let mut body = change(key, value, false);
        body["target_key"] = json!("default");
        assert_eq!(send(&api, &who("operator"), &body).await.status, 201);
        finish(&journey).await;
    }

    let address = format!("/values/history?path={}", crate::values::SHOP);
    for (name, reads_text) in [("portal", false), ("operator", true)] {
        let history = api.call(&who(name), "GET", &address, None).await.body.to_string();
        assert_eq!((history.contains("v2"), history.contains("FAKE")), (true, reads_text), "{name}: {history}");
    }
}
