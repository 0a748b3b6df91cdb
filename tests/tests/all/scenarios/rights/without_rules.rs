//! A partition without rules: only operators grant, revoke, and end the holds of others.

use model::rules::Identity;
use muster_tests::{World, principal};
use serde_json::{Value, json};

use super::company::{access, change, who};
use crate::http::{Api, HttpAnswer};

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
