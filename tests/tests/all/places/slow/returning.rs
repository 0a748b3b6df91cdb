//! The earlier state of an access returns after a temporary grant, and after a grant that was withdrawn too late.

use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::request::Request;
use muster_tests::journey::Journey;
use muster_tests::{with_role, withdraw};
use serde_json::{Value, json};

use crate::places::{CORE, assert_agree, ended, expire, file, finish, grant_with, push, teams, with_places};

const NOBODY: &str = "admin: []\nreader: []\n";
const READER: &str = "admin: []\nreader: [ann]\n";

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Kind {
    Temporary,
    Ordinary,
}

fn admin(kind: Kind) -> Request {
    let is_temporary = kind == Kind::Temporary;
    grant_with("ann", "core", json!({ "attributes": { "role": "admin" }, "expires_at": "2098-01-01T00:00:00Z", "temporary": is_temporary }))
}

/// The role of ann on the branch, in her own file or in the team's file.
fn role(journey: &Journey) -> Option<String> {
    if let Some(own) = journey.file_on_main("access/core/ann.json") {
        return serde_json::from_str::<Value>(&own).expect("JSON")["attributes"]["role"].as_str().map(str::to_owned);
    }
    let team: Value = serde_saphyr::from_str(&file(journey, CORE)).unwrap_or_default();
    let roles: Vec<&str> = ["admin", "reader"].into_iter().filter(|role| team[role] == json!(["ann"])).collect();
    Some(roles.join(" and ")).filter(|roles| !roles.is_empty())
}

async fn both_layouts() -> [Journey; 2] {
    [Journey::new().await, with_places(teams(), &[(CORE, NOBODY)]).await]
}

async fn end_of_access(journey: &Journey) -> Option<String> {
    journey.world.scalar("SELECT DATE_FORMAT(expires_at, '%Y') FROM binding", ()).await
}

#[tokio::test]
async fn the_earlier_role_and_end_return_after_temporary_grants() {
    for journey in both_layouts().await {
        let reader = json!({ "attributes": { "role": "reader" }, "expires_at": "2099-01-01T00:00:00Z" });
        ended(&journey, grant_with("ann", "core", reader)).await;
        let longer = json!({ "attributes": { "role": "admin" }, "expires_at": "2098-06-01T00:00:00Z", "temporary": true });
        ended(&journey, grant_with("ann", "core", longer)).await;
        ended(&journey, admin(Kind::Temporary)).await;
        assert_eq!(role(&journey).as_deref(), Some("admin"));
        expire(&journey, "ann").await;
        assert_eq!((role(&journey).as_deref(), end_of_access(&journey).await.as_deref()), (Some("admin"), Some("2098")));
        expire(&journey, "ann").await;
        assert_eq!((role(&journey).as_deref(), end_of_access(&journey).await.as_deref()), (Some("reader"), Some("2099")));
        assert_agree(&journey).await;
        expire(&journey, "ann").await;
        assert_eq!((role(&journey), journey.binding_of("ann", "core").await.as_str()), (None, "CLOSED"));
    }
}

#[tokio::test]
async fn an_entry_by_hand_returns_only_after_a_temporary_grant() {
    for (before, kind, after) in [(READER, Kind::Temporary, READER), (READER, Kind::Ordinary, NOBODY), (NOBODY, Kind::Temporary, NOBODY)] {
        let journey = with_places(teams(), &[(CORE, before)]).await;
        ended(&journey, admin(kind)).await;
        assert_eq!(role(&journey).as_deref(), Some("admin"));
        expire(&journey, "ann").await;
        assert_eq!(file(&journey, CORE), after);
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn the_earlier_role_returns_if_a_promotion_is_withdrawn_in_its_batch() {
    for journey in both_layouts().await {
        ended(&journey, with_role("ann", "core", "reader")).await;
        let promotion = journey.world.admitted(with_role("ann", "core", "admin")).await;
        journey.claimed().await;
        let _ = journey.world.run(&withdraw(&promotion)).await;
        finish(&journey).await;
        journey.sweep().await;
        finish(&journey).await;
        assert_eq!((role(&journey).as_deref(), end_of_access(&journey).await), (Some("reader"), None));
        assert_agree(&journey).await;
    }
}

#[tokio::test]
async fn the_permanent_role_stays_if_a_person_has_ended_the_temporary_one_by_hand() {
    let journey = with_places(teams(), &[(CORE, READER)]).await;
    ended(&journey, admin(Kind::Temporary)).await;
    push(&journey, &[(CORE, READER)]).await;
    crate::places::adopt(&journey).await;
    expire(&journey, "ann").await;
    assert_eq!((file(&journey, CORE).as_str(), end_of_access(&journey).await), (READER, None));
    assert_agree(&journey).await;
}

#[tokio::test]
async fn the_earlier_role_does_not_return_if_a_person_removed_the_entry() {
    let journey = with_places(teams(), &[(CORE, READER)]).await;
    ended(&journey, admin(Kind::Temporary)).await;
    push(&journey, &[(CORE, NOBODY)]).await;
    for _ in 0..3 {
        expire(&journey, "ann").await;
    }
    assert_eq!((file(&journey, CORE), journey.binding_of("ann", "core").await), (NOBODY.into(), "CLOSED".into()));
}

#[tokio::test]
async fn all_access_ends_if_a_person_closes_its_return_twice() {
    let journey = with_places(teams(), &[(CORE, READER)]).await;
    ended(&journey, admin(Kind::Temporary)).await;
    journey.world.sql("UPDATE binding SET expires_at = created_at", ()).await;

    journey.forge.set_pipeline(PipelinePlan::Hang);
    for merge_request in [2, 3] {
        journey.sweep().await;
        journey.armed(journey.claimed().await).await;
        journey.forge.close_as(merge_request, "dora").await.expect("it is open");
        finish(&journey).await;
    }
    assert_eq!(role(&journey).as_deref(), Some("admin"));

    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    expire(&journey, "ann").await;
    assert_eq!((file(&journey, CORE), journey.binding_of("ann", "core").await), (NOBODY.into(), "CLOSED".into()));
}

#[tokio::test]
async fn a_temporary_grant_that_finds_its_own_entry_still_ends() {
    let journey = with_places(teams(), &[(CORE, NOBODY)]).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(admin(Kind::Temporary)).await;
    let batch = journey.claimed().await;
    crate::places::order(&journey, "requeue", json!({ "batch_id": batch })).await;
    push(&journey, &[(CORE, "admin: [ann]\nreader: []\n")]).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    finish(&journey).await;
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, CORE), NOBODY);
}

const SHARED: &str = "access/shared.yaml";

fn adding(path: &str, list: &str) -> Value {
    json!({ "path": path, "at": [list], "add": "ann" })
}

fn own_temporary(target: &str, year: u32, edits: Value) -> Request {
    grant_with("ann", target, json!({ "change": { "edits": edits }, "expires_at": format!("{year}-01-01T00:00:00Z"), "temporary": true }))
}

#[tokio::test]
async fn the_end_of_a_temporary_grant_with_its_own_change_leaves_what_was_there() {
    let journey = with_places(teams(), &[(CORE, NOBODY)]).await;
    let a = adding(SHARED, "a");
    let b = adding(SHARED, "b");
    let role = json!({ "path": SHARED, "at": ["roles", "ann"], "set": "dev" });
    let mut key = role.clone();
    key["was"] = Value::Null;
    for (number, (path, before, edits, state)) in [
        (SHARED, "a: [ann]\nb: []\n", json!([a]), "CLOSED"),
        (SHARED, "a: [ann, ben]\nb: []\n", json!([a, b]), "CLOSED"),
        (SHARED, "b: []\nroles: {ann: dev}\n", json!([role, b]), "CLOSED"),
        (SHARED, "b: [ben]\nroles: {ann: dev}\n", json!([key, b]), "CLOSED"),
        ("teams/t4.yaml", READER, json!([adding("teams/t4.yaml", "reader")]), "ACTIVE"),
        ("teams/t5.yaml", READER, json!([adding("teams/t5.yaml", "admin")]), "ACTIVE"),
        ("teams/t6.yaml", NOBODY, json!([adding("teams/t6.yaml", "admin")]), "CLOSED"),
    ]
    .into_iter()
    .enumerate()
    {
        let target = format!("t{number}");
        push(&journey, &[(path, before)]).await;
        let end = ended(&journey, own_temporary(&target, 2098, edits)).await;
        assert!(end.starts_with("MERGED"), "{target}: {end}");
        expire(&journey, "ann").await;
        let said = journey.world.rows::<(String, u8, Option<String>)>("SELECT target_key, status, message FROM operation", ()).await;
        assert_eq!(
            (file(&journey, path).as_str(), journey.binding_of("ann", &target).await.as_str()),
            (before, state),
            "{target}: {said:?}"
        );
    }
    assert_eq!(ended(&journey, muster_tests::revoke("ann", "t5")).await, "MERGED");
    assert_eq!(file(&journey, "teams/t5.yaml"), NOBODY);
    // The entry by hand has returned in t4, and nobody has confirmed it.
    crate::places::adopt(&journey).await;
    assert_agree(&journey).await;
}

#[tokio::test]
async fn an_entry_by_hand_outlasts_an_extension_but_not_a_revoke() {
    let journey = Journey::new().await;
    let edits = || json!([adding(SHARED, "a"), adding(SHARED, "b")]);
    push(&journey, &[(SHARED, "a: [ann]\nb: []\n")]).await;
    for year in [2098, 2097] {
        ended(&journey, own_temporary("db", year, edits())).await;
    }
    for _ in 0..2 {
        expire(&journey, "ann").await;
    }
    assert_eq!((file(&journey, SHARED).as_str(), journey.binding_of("ann", "db").await.as_str()), ("a: [ann]\nb: []\n", "CLOSED"));
    ended(&journey, own_temporary("db", 2098, edits())).await;
    ended(&journey, muster_tests::revoke("ann", "db")).await;
    assert_eq!(file(&journey, SHARED), "a: []\nb: []\n");
}

#[tokio::test]
async fn what_muster_wrote_is_no_entry_by_hand() {
    let journey = Journey::new().await;
    let nobody = "all: []\na: []\nb: []\n";
    push(&journey, &[(SHARED, nobody)]).await;
    // The first batch is given up, and then its change reaches the branch.
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.admitted(own_temporary("a", 2098, json!([adding(SHARED, "all"), adding(SHARED, "a")]))).await;
    let batch = journey.claimed().await;
    crate::places::order(&journey, "requeue", json!({ "batch_id": batch })).await;
    push(&journey, &[(SHARED, "all: [ann]\na: [ann]\nb: []\n")]).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    finish(&journey).await;
    ended(&journey, own_temporary("b", 2098, json!([adding(SHARED, "all"), adding(SHARED, "b")]))).await;
    journey.world.sql("UPDATE binding SET expires_at = created_at WHERE target_key = 'a'", ()).await;
    journey.sweep().await;
    finish(&journey).await;
    assert_eq!(file(&journey, SHARED), "all: [ann]\na: []\nb: [ann]\n");
    expire(&journey, "ann").await;
    assert_eq!(file(&journey, SHARED), nobody);
}

#[tokio::test]
async fn an_own_file_by_hand_outlasts_a_temporary_grant() {
    let journey = Journey::new().await;
    let own = "access/db/ann.json";
    push(&journey, &[(own, "{}\n"), (SHARED, "a: []\n")]).await;
    ended(&journey, own_temporary("db", 2098, json!([adding(SHARED, "a")]))).await;
    expire(&journey, "ann").await;
    assert_eq!([file(&journey, own), file(&journey, SHARED)], ["{}\n", "a: []\n"]);
    assert_eq!((ended(&journey, muster_tests::revoke("ann", "db")).await, journey.file_on_main(own)), ("MERGED".into(), None));
}
