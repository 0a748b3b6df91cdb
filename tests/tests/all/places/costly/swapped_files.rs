//! Two teams exchange the names of their files, and Muster has not read that commit yet. Nobody gets into the wrong team.

use std::time::Duration;

use local::gitlab::{Fault, PipelinePlan};
use model::ids::BatchId;
use muster_tests::with_role;
use pipeline::branch::follow_all;

use super::by_hand::{BILLING, adopt_all, commit, listed};
use crate::places::*;

/// Both teams end with the same lines, so Git merges a new last member into either file.
fn team(own: [&str; 3], added: &str) -> String {
    let own = own.map(|person| format!("  {person}: reader\n")).concat();
    format!("members:\n{own}  # Each team has the bot.\n  robot: reader\n{added}")
}

const OF_CORE: [&str; 3] = ["abe", "ada", "ann"];
const OF_BILLING: [&str; 3] = ["bea", "ben", "bob"];
const ZOE: &str = "  zoe: admin\n";

/// Both match the same files.
const PLAIN: &str = "teams/{target_key}.yaml";
const WILDCARD: &str = "*/{target_key}.yaml";

async fn two_teams(path: &str) -> Journey {
    let places = json!([{ "path": path, "at": ["members", "{subject_id}"], "value": "{role}" }]);
    let journey = with_places(places, &[(CORE, "members: {ann: reader}\n")]).await;
    adopt(&journey).await;
    commit(&journey, &[(CORE, Some(&team(OF_CORE, ""))), (BILLING, Some(&team(OF_BILLING, "")))]).await;
    adopt_all(&journey).await;
    journey
}

async fn swap(journey: &Journey) {
    push(journey, &[(CORE, &team(OF_BILLING, "")), (BILLING, &team(OF_CORE, ""))]).await;
}

async fn assert_zoe_is_with_ann(journey: &Journey, grant: &OperationId) {
    finish(journey).await;
    assert_eq!(end_of(journey, grant).await, "MERGED");
    assert_eq!([file(journey, BILLING), file(journey, CORE)], [team(OF_CORE, ZOE), team(OF_BILLING, "")]);
    assert!(listed(journey).await.contains(&"zoe billing admin".to_owned()));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn an_open_batch_is_made_again_for_the_new_path_of_its_file() {
    let journey = two_teams(PLAIN).await;
    let grant = journey.world.admitted(with_role("zoe", "core", "admin")).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.armed(journey.claimed().await).await;

    swap(&journey).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    assert_zoe_is_with_ann(&journey, &grant).await;
}

/// The forge merges the batch of Zoe's grant after this push, and before Muster has compared them.
async fn merged_after(journey: &Journey, files: &[(&str, &str)]) -> (OperationId, BatchId) {
    let grant = journey.world.admitted(with_role("zoe", "core", "admin")).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;

    push(journey, files).await;
    assert!(journey.forge.merge_as(1, "dave").await.expect("an answer"), "Git finds no conflict");
    (grant, batch)
}

#[tokio::test]
async fn a_grant_that_git_has_merged_into_the_other_team_is_not_merged() {
    let journey = two_teams(PLAIN).await;
    let (grant, batch) = merged_after(&journey, &[(CORE, &team(OF_BILLING, "")), (BILLING, &team(OF_CORE, ""))]).await;
    assert_eq!(file(&journey, CORE), team(OF_BILLING, ZOE));

    journey.settle_until(batch, Progress::Blocked).await;
    assert_ne!(journey.status_of(&grant).await, "MERGED");

    push(&journey, &[(CORE, &team(OF_BILLING, "")), (BILLING, &team(OF_CORE, ZOE))]).await;
    let accepted = order(&journey, "accept", json!({ "batch_id": batch })).await;
    assert_eq!(journey.status_of(&grant).await, "MERGED", "{accepted}");
    assert_eq!(journey.binding_of("zoe", "billing").await, "ACTIVE");
}

#[tokio::test]
async fn a_grant_is_merged_if_a_commit_has_only_replaced_the_other_persons() {
    let journey = two_teams(PLAIN).await;
    let (grant, batch) = merged_after(&journey, &[(CORE, &team(["cal", "cam", "cy"], ""))]).await;

    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(end_of(&journey, &grant).await, "MERGED");
}

#[tokio::test]
async fn a_grant_waits_while_the_forge_does_not_list_the_files_of_the_swap() {
    let journey = two_teams(PLAIN).await;
    let grant = journey.world.admitted(with_role("zoe", "core", "admin")).await;
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    for route in [format!("from={before}"), "/repository/tree".to_owned()] {
        journey.forge.inject(Fault::bad_gateway("GET", &route).times(u32::MAX));
    }
    swap(&journey).await;

    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.round().await["outcome"], "held_back");

    journey.forge.clear_faults();
    follow_all(&journey.runner_in(300).await).await;
    assert_zoe_is_with_ann(&journey, &grant).await;
}

#[tokio::test]
async fn a_grant_for_a_place_with_a_wildcard_waits_for_the_files_of_the_swap() {
    let journey = two_teams(WILDCARD).await;
    let grant = journey.world.admitted(with_role("zoe", "core", "admin")).await;
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    for query in [format!("from={before}"), format!("ref={before}")] {
        journey.forge.inject(Fault::bad_gateway("GET", &query).times(u32::MAX));
    }
    swap(&journey).await;

    let batch = journey.claimed().await;
    journey.settle_until(batch, Progress::Failed).await;
    assert_eq!(journey.round().await["outcome"], "held_back");

    journey.forge.clear_faults();
    follow_all(&journey.runner_in(300).await).await;
    assert_zoe_is_with_ann(&journey, &grant).await;
}

#[tokio::test]
async fn a_grant_that_is_sent_between_the_swap_and_its_read_is_rejected() {
    assert_later_grant_is_rejected(PLAIN).await;
}

#[tokio::test]
async fn a_later_grant_for_a_place_with_a_wildcard_is_rejected_too() {
    assert_later_grant_is_rejected(WILDCARD).await;
}

async fn assert_later_grant_is_rejected(path: &str) {
    let journey = two_teams(path).await;
    swap(&journey).await;
    let date = journey.forge.git(&["log", "-1", "--format=%ct", "main"]).expect("a date");
    let date: u64 = date.trim().parse().expect("seconds");
    let now = "SELECT CAST(UNIX_TIMESTAMP() AS UNSIGNED)";
    until("the next second", async || (journey.world.scalar::<u64>(now, ()).await > date).then_some(())).await;

    let end = ended(&journey, with_role("zoe", "billing", "admin")).await;
    assert!(end.starts_with("REJECTED renamed_target_refused") && end.contains("another file has got the old name"), "{end}");

    let again = journey.world.admitted(with_role("zoe", "billing", "admin")).await;
    assert_zoe_is_with_ann(&journey, &again).await;
}
