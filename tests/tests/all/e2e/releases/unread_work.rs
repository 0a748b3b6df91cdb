//! What release 0.4.0 has read of its branch, and what it has skipped, continues. tests/releases/README.md lists it.

use muster_tests::World;
use muster_tests::deadline::until;
use muster_tests::journey::{self, Journey, stop_at};
use serde_json::json;

use super::open_work::{listed, open_merge_request};
use super::{all_landed, import_branch};
use crate::http::Api;

const V52: &str = include_str!("../../../../releases/v52.sql");
const BRANCHES: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v52.fast-export");

async fn upgraded() -> (Journey, Api) {
    let journey = Journey::with_world(World::released(V52).await).await;
    import_branch(&journey, BRANCHES);
    open_merge_request(&journey, "default").await;
    journey.world.assert_invariants().await;
    let api = Api::of(&journey.world);
    (journey, api)
}

async fn move_file(journey: &Journey, from: &str, to: &str) {
    let text = journey.file_on_main(from).expect("the file") + "\n";
    journey.forge.push_as("dora", "main", &[(from, None), (to, Some(&text))], "Rename a file").await.expect("a push");
}

/// Sweeps until a list of the API has this value.
async fn until_listed(journey: &Journey, api: &Api, [address, list, member]: [&str; 3], value: &str) {
    until(&format!("{value} in {address}"), async || {
        journey.sweep().await;
        listed(api, address, list, member).await.contains(&json!(value)).then_some(())
    })
    .await;
}

#[tokio::test]
async fn the_skipped_value_is_read_without_a_command_and_the_open_batch_merges() {
    let (journey, api) = upgraded().await;
    let history = "/values/history?path=apps/mail.yaml";
    assert_eq!(listed(&api, history, "present", "value").await, ["o1"]);

    until_listed(&journey, &api, [history, "present", "value"], "o2").await;
    assert_eq!(listed(&api, history, "changes", "new").await, ["o2", "o1"]);

    all_landed(&journey, "default").await;
    assert_eq!(listed(&api, "/values/history?path=apps/shop.yaml", "changes", "new").await, ["v2"]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_hold_and_a_temporary_role_follow_their_files_after_the_upgrade() {
    let (journey, api) = upgraded().await;
    all_landed(&journey, "default").await;

    // The team gets the name back that the release has left.
    move_file(&journey, "teams/base.yaml", "teams/core.yaml").await;
    move_file(&journey, "apps/search.yaml", "apps/finder.yaml").await;
    until_listed(&journey, &api, ["/holds", "holds", "path"], "apps/finder.yaml").await;
    until_listed(&journey, &api, ["/accesses?subject=ann@example.com", "accesses", "target_key"], "core").await;

    journey.world.age_seconds(8 * 3600).await;
    all_landed(&journey, "default").await;
    let team = journey.file_on_main("teams/core.yaml").expect("the file");
    assert!(team.contains("ann@example.com: reader"), "{team}");
    assert_eq!(listed(&api, "/accesses?subject=ann@example.com", "accesses", "expires_at").await, [json!(null)]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn doctor_names_a_hold_whose_move_has_begun_before_the_upgrade() {
    let (journey, _) = upgraded().await;
    all_landed(&journey, "default").await;
    journey.forge.push_as("dora", "main", &[("apps/pay.yaml", None)], "Delete the original").await.expect("a push");

    until("a check that names the hold", async || {
        journey.sweep().await;
        let answer = ops::handle(&journey.relay, journey::order("doctor", json!({})), stop_at()).await.expect("the database answers");
        let checks = answer["doctor"]["checks"].as_array().expect("checks");
        checks.iter().any(|check| check["ok"] == false && check["problem"].to_string().contains("apps/pay.yaml")).then_some(())
    })
    .await;
}
