//! A person asks for themselves, and each file gets the name that it uses.

use muster_tests::journey::Journey;
use muster_tests::rules::person;
use serde_json::json;

use super::{ANN, BOB, ask, assert_refused, done, link};
use crate::http::Api;
use crate::places::{file, finish, order, push, with_places};

const RULES: &str = "rules: [{name: own, actions: [grant, revoke], targets: '*', callers: everyone}]";

/// The teams have logins, and the groups have addresses.
async fn company() -> (Journey, Api) {
    let places = json!([
        { "path": "teams/{team}.yaml", "at": ["members"], "target": "team-{team}" },
        { "path": "groups/{group}.yaml", "at": ["members"], "target": "group-{group}" },
        { "path": "bots.yaml", "at": ["members"], "target": "bots", "not_persons": ["*@*"] },
    ]);
    let files = [
        ("teams/core.yaml", "members: [cy-gh]\n"),
        ("teams/empty.yaml", "members: []\n"),
        ("groups/all.yaml", "members: [cy@example.com]\n"),
        ("bots.yaml", "members: []\n"),
    ];
    let journey = with_places(places, &files).await;
    assert_eq!(order(&journey, "adopt", json!({ "partition": "default" })).await["outcome"], "done");
    journey.world.set_rules(RULES).await;
    link(&journey.world, ANN, "Ann-GH").await;
    let api = Api::of(&journey.world);
    (journey, api)
}

#[tokio::test]
async fn each_file_gets_its_kind_of_name_and_the_person_sees_and_revokes_all() {
    let (journey, api) = company().await;
    let ann = person(ANN);
    assert_refused(&ask(&api, &person(BOB), "grant", "ann-gh", "team-core").await, "own access");
    for (name, target) in [(ANN, "TEAM-core"), (ANN, "team-empty"), ("ann-gh", "group-all"), (ANN, "bots")] {
        let answer = ask(&api, &ann, "grant", name, target).await;
        assert_eq!(answer.status, 201, "{answer:?}");
    }
    finish(&journey).await;
    assert_eq!(file(&journey, "teams/core.yaml"), "members: [cy-gh, Ann-GH]\n");
    assert_eq!(file(&journey, "teams/empty.yaml"), "members:\n  - Ann-GH\n");
    assert_eq!(file(&journey, "groups/all.yaml"), "members: [cy@example.com, ann@example.com]\n");
    assert_eq!(file(&journey, "bots.yaml"), "members:\n  - Ann-GH\n");
    for path in ["/accesses", "/accesses?subject=ann@example.com"] {
        assert_eq!(
            api.call(&ann, "GET", path, None).await.each("accesses", "target_key"),
            ["bots", "team-core", "team-empty", "group-all"]
        );
    }
    assert_eq!(api.call(&person(BOB), "GET", "/accesses?subject=ann@example.com", None).await.body["accesses"], json!([]));
    assert_eq!(ask(&api, &ann, "revoke", ANN, "team-core").await.status, 201);
    finish(&journey).await;
    assert_eq!(file(&journey, "teams/core.yaml"), "members: [cy-gh]\n");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn of_two_logins_the_caller_chooses_and_the_access_then_keeps_that_name() {
    let (journey, api) = company().await;
    link(&journey.world, ANN, "ann-gl").await;
    let unclear = ask(&api, &person(ANN), "grant", ANN, "team-core").await;
    assert!(unclear.status == 400 && unclear.body.to_string().contains("ask for Ann-GH or ann-gl"), "{unclear:?}");
    assert_eq!(ask(&api, &person(ANN), "grant", "ann-gl", "team-core").await.status, 201);
    finish(&journey).await;
    assert_eq!(ask(&api, &person(ANN), "revoke", "ann-gh", "team-core").await.status, 201);
    finish(&journey).await;
    assert_eq!(file(&journey, "teams/core.yaml"), "members: [cy-gh]\n");
}

#[tokio::test]
async fn offboard_removes_the_entries_of_all_names_also_those_written_by_hand() {
    let (journey, api) = company().await;
    assert_eq!(ask(&api, &person(ANN), "grant", ANN, "team-empty").await.status, 201);
    finish(&journey).await;
    push(&journey, &[("teams/core.yaml", "members: [ann-gh, cy-gh, ann@example.com]\n")]).await;
    assert_eq!(done(&journey, "offboard", ANN).await["other_names"], json!(["Ann-GH"]));
    finish(&journey).await;
    assert_eq!(file(&journey, "teams/core.yaml"), "members: [cy-gh]\n");
    assert_eq!(file(&journey, "teams/empty.yaml"), "members: []\n");
    journey.world.assert_invariants().await;
}
