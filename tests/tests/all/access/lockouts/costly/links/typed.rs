//! Names as people type them, and the verdict of an offboarding.

use muster_tests::journey::Journey;
use muster_tests::rules::operator;
use muster_tests::*;
use serde_json::{Value, json};

use super::{ANN, BOB, link, order_link};
use crate::places::{finish, order, with_places};

const CORE: &str = "teams/core.yaml";
const OWNERS: &str = "teams/owners.yaml";

async fn teams() -> Journey {
    let files = [(CORE, "members: [elk1, elk2, erik, fox9, owl42]\n"), (OWNERS, "members: ['@acme/web', '@owl42']\n")];
    with_places(json!([{ "path": "teams/{target_key}.yaml", "at": ["members"] }]), &files).await
}

async fn verdict(journey: &Journey, name: &str, others: &[&str]) -> Value {
    order(journey, "offboard", json!({ "subject_id": name, "other_persons": others, "dry_run": true })).await
}

#[tokio::test]
async fn an_offboarding_reads_stored_links_as_logins_but_takes_none_of_another_person() {
    let journey = teams().await;
    for stored in ["@owl42", "elk1, elk2", "https://github.com/fox9"] {
        link(&journey.world, ANN, stored).await;
    }
    link(&journey.world, BOB, "elk2").await;
    assert_eq!(verdict(&journey, "fox9", &[]).await["obstacles"]["entries"], 4);
    assert!(order(&journey, "doctor", json!({})).await.to_string().contains("owl42 (ann@example.com)"));
    assert_eq!(order(&journey, "offboard", json!({ "subject_id": ANN })).await["complete"], false);
    finish(&journey).await;
    assert_eq!(journey.file_on_main(CORE).as_deref(), Some("members: [elk2, erik]"));
    assert_eq!(journey.file_on_main(OWNERS).as_deref(), Some("members: ['@acme/web']"));
    let left = verdict(&journey, ANN, &[]).await;
    assert_eq!((&left["complete"], &left["obstacles"]["probable"]), (&json!(false), &json!(1)), "{left}");
    assert_eq!(verdict(&journey, ANN, &["elk2"]).await["complete"], true);
    assert_eq!(journey.world.count("lockout").await, 7);
    assert!(order(&journey, "forget", json!({ "subject_id": ANN })).await.to_string().contains("muster link ann@example.com owl42"));
    order(&journey, "unlock", json!({ "subject_id": ANN })).await;
    assert_eq!(journey.world.count("lockout").await, 0);
}

#[tokio::test]
async fn an_unknown_name_is_not_gone_while_a_similar_one_has_access() {
    let journey = teams().await;
    let unrecorded = verdict(&journey, "eric", &[]).await;
    assert_eq!((&unrecorded["complete"], &unrecorded["similar"]), (&json!(false), &json!(["erik"])), "{unrecorded}");
    assert_eq!(verdict(&journey, "elk1", &[]).await["obstacles"]["similar"], 0);
    order(&journey, "adopt", json!({ "partition": "default" })).await;
    link(&journey.world, ANN, "fox9").await;
    assert_eq!(verdict(&journey, "ann@exmaple.com", &[]).await["similar"], json!([ANN]));
    order(&journey, "offboard", json!({ "subject_id": "eric" })).await;
    assert_eq!(journey.world.count("lockout").await, 0);
    assert_eq!(verdict(&journey, "eric", &["Erik"]).await["complete"], true);
    assert_eq!(verdict(&journey, "@erik", &[]).await["requests"][0]["subject_id"], "erik");

    let after = json!({ "partition": "", "branch": { "matched": [] }, "obstacles": { "probable": 1 } }).to_string();
    let last = order(&journey, "offboard", json!({ "subject_id": "nobody", "after": after })).await;
    assert_eq!((&last["complete"], &last["next"]), (&json!(false), &Value::Null), "an earlier part counts: {last}");
}

#[tokio::test]
async fn a_link_and_a_request_get_the_form_that_the_list_has() {
    let journey = teams().await;
    let send = async |request| format!("{:?}", journey.world.ask(&operator("olga"), request).await);
    send(grant("@fox9", "core")).await;
    finish(&journey).await;
    assert_eq!(journey.world.count("operation WHERE message LIKE '%a second entry%'").await, 1);

    order(&journey, "adopt", json!({ "partition": "default" })).await;
    let linked = order_link(&journey, ANN, &["@yak"]).await;
    assert_eq!(linked["after"]["other_names"], json!(["@yak", "yak"]), "{linked}");
    link(&journey.world, BOB, "@elk2").await;
    assert!(send(grant(BOB, "core")).await.contains("muster link bob@example.com elk2"));
    assert!(send(grant("elk1, zed", "core")).await.contains("ask for elk1 or zed"));
    for name in ["@fox9", "https://github.com/pig", ANN, "@owners"] {
        send(grant(name, "core")).await;
    }
    for request in [grant(ANN, "owners"), grant("@erik", "owners"), revoke("@erik", "core"), revoke(BOB, "core")] {
        send(request).await;
    }
    finish(&journey).await;
    let sql = "SELECT GROUP_CONCAT(subject_id ORDER BY subject_id) FROM binding WHERE status = 2 GROUP BY target_key ORDER BY target_key";
    assert_eq!(journey.world.rows::<String>(sql, ()).await, ["@owners,elk1,fox9,owl42,pig,yak", "@acme/web,@erik,@owl42,@yak"]);
    order(&journey, "unlink", json!({ "subject_id": "yak" })).await;
    assert_eq!(journey.world.count("person_name").await, 2, "only those of Bob");
}
