//! Changes on a repository, through the real handlers.

use model::request::Request;
use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::admit::AdmitOutcome;

use super::{SHOP, failed, state, tag};
use crate::places::{CORE, end_of, file, finish, order, push, set_places, teams, with_places};

fn change(change: Value) -> Request {
    request(&json!({ "subject_id": "ann", "target_key": "core", "action": "change", "change": change }))
}

#[tokio::test]
async fn the_newest_value_lands_and_a_failed_older_one_stays_failed() {
    let journey = with_places(teams(), &[(SHOP, "tag: v0 # by the build\nreplicas: one\n")]).await;
    let convicted = failed(&journey.world, Request { subject: subject("build-1"), ..tag("v1") }, FailCause::Content).await;
    journey.world.sql("UPDATE merge_batch SET code = 'pipeline_failed'", ()).await;
    let mut last = convicted.clone();
    for request in [tag("v2"), set("shop", &[("replicas", "two")]), tag("v3")] {
        last = journey.world.admitted(request).await;
    }
    finish(&journey).await;
    journey.sweep().await;
    finish(&journey).await;
    assert_eq!(file(&journey, SHOP), "tag: v3 # by the build\nreplicas: two\n");
    assert_eq!((state(&journey.world, &convicted).await.0, journey.forge.merge_requests().len()), ("FAILED", 1));
    assert_eq!(journey.world.count("binding").await, 0);
    let shown = order(&journey, "show", json!({ "operation_id": last })).await.to_string();
    assert!(shown.contains(r#""action":"change""#), "{shown}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn not_even_an_operator_can_alter_an_access_by_a_change() {
    let journey = with_places(teams(), &[(CORE, "title: Core\nadmin: []\nreader: [ann]\n")]).await;
    let edit = |mut edit: Value| {
        edit["path"] = CORE.into();
        change(json!({ "edits": [edit] }))
    };
    for request in [
        edit(json!({ "at": ["admin"], "add": "ann" })),
        edit(json!({ "at": ["reader"], "remove": "ann" })),
        edit(json!({ "at": ["admin"], "set": ["eve"] })),
        edit(json!({ "at": ["reader"], "unset": true })),
        change(json!({ "files": [{ "path": "teams/new.yaml", "content": "admin: [eve]\n" }] })),
        change(json!({ "files": [{ "path": CORE, "delete": true }] })),
    ] {
        let member = shared::transactions::admit::Member { is_operator: true, ..admit(request).member() };
        let outcome = journey.world.run(&AdmitGroup { members: vec![member], strict_targets: false }).await.remove(0);
        assert!(matches!(&outcome, AdmitOutcome::PathRefused { problems } if problems[0].contains("may alter an access")), "{outcome:?}");
    }
    journey.world.admitted(edit(json!({ "at": ["title"], "set": "Platform" }))).await;
    finish(&journey).await;
    assert_eq!(file(&journey, CORE), "title: Platform\nadmin: []\nreader: [ann]\n");
}

#[tokio::test]
async fn a_change_cannot_alter_the_record_of_a_person() {
    let journey = with_places(json!([{ "path": "teams/{target_key}.yaml", "at": ["members"], "record": { "path": "people/{subject_id}.yaml", "value": { "name": "{subject_id}" } } }]), &[]).await;
    let edit = change(json!({ "edits": [{ "path": "people/ben.yaml", "at": ["github"], "set": "eve" }] }));
    assert!(matches!(journey.world.run(&admit(edit)).await, AdmitOutcome::PathRefused { .. }));
}

#[tokio::test]
async fn a_change_cannot_write_the_file_of_its_own_pair() {
    let own = change(json!({ "files": [{ "path": "access/core/ann.json", "content": "{}" }] }));
    assert!(matches!(World::new().await.run(&admit(own)).await, AdmitOutcome::PathRefused { .. }));
}

#[tokio::test]
async fn a_round_rejects_a_change_that_alters_an_access_of_a_newer_layout() {
    let journey = Journey::new().await;
    push(&journey, &[(CORE, "admin: []\n")]).await;
    set_places(&journey, json!([{ "path": "other/{target_key}.yaml", "at": ["members"] }])).await;
    let edit = journey.world.admitted(change(json!({ "edits": [{ "path": CORE, "at": ["admin"], "add": "eve" }] }))).await;
    let whole = journey.world.admitted(change(json!({ "files": [{ "path": "teams/new.yaml", "content": "admin: [eve]\n" }] }))).await;
    set_places(&journey, teams()).await;
    finish(&journey).await;
    for operation in [edit, whole] {
        assert!(end_of(&journey, &operation).await.starts_with("REJECTED change_alters_access"));
    }
}
