//! What the releases 0.4.0 and 0.5.0 have read of their branch, and what they have left, continues. tests/releases/README.md lists it.

use model::rules::{FILE, Rules};
use muster_tests::World;
use muster_tests::deadline::until;
use muster_tests::journey::{self, Journey, stop_at};
use serde_json::json;
use shared::read::rules::rule_sets;

use super::open_work::{listed, open_merge_request};
use super::{all_landed, import_branch};
use crate::http::Api;

struct Release {
    dump: &'static str,
    branches: &'static str,
}

const V52: Release = Release {
    dump: include_str!("../../../../releases/v52.sql"),
    branches: concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v52.fast-export"),
};
const V57: Release = Release {
    dump: include_str!("../../../../releases/v57.sql"),
    branches: concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v57.fast-export"),
};

async fn upgraded(release: &Release) -> (Journey, Api) {
    let journey = Journey::with_world(World::released(release.dump).await).await;
    import_branch(&journey, release.branches);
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
    read_the_last_value_and_merge(&V52).await;
}

#[tokio::test]
async fn the_unread_value_of_0_5_0_is_read_and_its_open_batch_merges() {
    read_the_last_value_and_merge(&V57).await;
}

async fn read_the_last_value_and_merge(release: &Release) {
    let (journey, api) = upgraded(release).await;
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
    move_a_hold_and_a_temporary_role(&V52).await;
}

#[tokio::test]
async fn a_hold_and_a_temporary_role_of_0_5_0_follow_their_files() {
    move_a_hold_and_a_temporary_role(&V57).await;
}

async fn move_a_hold_and_a_temporary_role(release: &Release) {
    let (journey, api) = upgraded(release).await;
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
    let (journey, _) = upgraded(&V52).await;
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

#[tokio::test]
async fn a_move_that_has_begun_under_0_5_0_carries_its_hold() {
    let (journey, api) = upgraded(&V57).await;
    all_landed(&journey, "default").await;
    journey.forge.push_as("dora", "main", &[("apps/pay.yaml", None)], "Delete the original").await.expect("a push");

    until_listed(&journey, &api, ["/holds", "holds", "path"], "apps/billing.yaml").await;
}

#[tokio::test]
async fn the_rules_of_0_5_0_are_read_whole_and_new_rules_leave_no_second_copy() {
    let (journey, _) = upgraded(&V57).await;
    let stored = async || rule_sets(&journey.relay.store).await.expect("the database answers").remove(0).rules;
    let file = journey.file_on_main(FILE).expect("the rules");
    assert_eq!(stored().await, Rules::parse(&file).expect("rules"));

    let changed = file.replace("leads", "owners");
    journey.world.set_rules(&changed).await;
    assert_eq!(stored().await, Rules::parse(&changed).expect("rules"));
    assert_eq!(journey.world.count("rule_set WHERE full_content IS NOT NULL").await, 0);
}
