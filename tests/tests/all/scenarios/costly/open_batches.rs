//! People commit, revoke and merge while a batch is open. Git would merge each of these commits without a conflict.

use std::time::Duration;

use local::gitlab::{Fault, MrState, PipelinePlan, PipelineStatus};
use model::ids::{BatchId, OperationId};
use model::request::Request;
use muster_tests::journey::Journey;
use muster_tests::{admit, begin_fail, partition_key, revoke};
use pipeline::settlement::Progress;
use serde_json::json;
use shared::transactions::admit::{AdmitOutcome, Terms, admit_all};
use shared::transactions::settle::note_look::{Found, NoteLook, NoteLookOutcome};

use crate::places::{CORE, file, grant_with, order, organization, push, teams, with_places};
use crate::values::costly::incidents::{assert_ends, by_hand, prepare, sent, shop, text};
use crate::values::{SHOP, job};

const TEAM: &str = "reader:\n  - zoe\n  - ann\n  - kim\n";

fn ben_as(role: &str) -> Request {
    grant_with("ben", "core", json!({ "attributes": { "role": role } }))
}

/// The pipeline of this batch never ends, and those of later batches pass.
async fn opened(journey: &Journey, request: Request) -> (OperationId, BatchId) {
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let operation = sent(journey, request).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    (operation, batch)
}

async fn assert_made_again(journey: &Journey, batch: BatchId, operation: &OperationId, end: &str) {
    assert_eq!(journey.settle(batch).await, Progress::Failed);
    assert_eq!(journey.forge.merge_requests()[0].state, MrState::Closed);
    assert_ends(journey, operation, end).await;
    journey.world.assert_invariants().await;
}

/// Returns whether `settle` is done with the event.
async fn deliver_push(journey: &Journey) -> bool {
    let project: Option<u64> = journey.world.scalar("SELECT project_id FROM merge_partition", ()).await;
    let hint = json!({ "v": 1, "project_id": project.unwrap_or(1), "kind": "push", "source_branch": "main" });
    crate::deliveries::hints::is_acknowledged(journey, &[hint]).await
}

#[tokio::test]
async fn a_push_cancels_the_auto_merge_while_the_forge_lists_no_commits() {
    for (away, end) in [(text("hotfix", "one"), "REJECTED changed_by_others"), (text("v40", "two"), "MERGED")] {
        let journey = shop().await;
        let (build, _) = opened(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.inject(Fault::broken("GET", "/repository/commits?").times(1_000));
        by_hand(&journey, "main", &away).await;
        by_hand(&journey, "main", &text("v40", "one")).await;
        assert!(!deliver_push(&journey).await);

        let open = journey.forge.merge_requests().remove(0);
        assert_eq!((open.state, open.auto_merge), (MrState::Opened, false));
        journey.forge.end_pipeline(open.pipeline.expect("a pipeline").id, PipelineStatus::Success);
        journey.forge.clear_faults();
        assert_ends(&journey, &build, end).await;
        assert_eq!(journey.forge.merge_requests()[0].state == MrState::Merged, end == "MERGED");
    }
}

#[tokio::test]
async fn without_a_new_commit_an_error_keeps_the_auto_merge() {
    let journey = shop().await;
    let (_, batch) = opened(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.inject(Fault::broken("GET", "/repository/branches/main").times(1_000));

    assert_eq!(journey.settle(batch).await, Progress::Waiting);
    assert!(journey.forge.merge_requests()[0].auto_merge);
}

#[tokio::test]
async fn a_push_that_deletes_its_branch_makes_a_batch_again() {
    let journey = shop().await;
    let (build, batch) = opened(&journey, job(41, &[("tag", "v41")])).await;
    let branch = journey.forge.merge_requests().remove(0).source_branch;
    journey.forge.git(&["branch", "-D", &branch]).expect("a deletion");

    journey.settle_until(batch, Progress::Failed).await;
    assert_ends(&journey, &build, "MERGED").await;
}

#[tokio::test]
async fn a_push_that_moves_the_file_closes_the_merge_request_at_once() {
    let journey = shop().await;
    let (build, _) = opened(&journey, job(41, &[("tag", "v41")])).await;
    let old = text("v40", "one");
    journey.forge.push_as("dora", "main", &[(SHOP, None), ("access/store.yaml", Some(&old))], "Move").await.expect("a push");
    assert!(deliver_push(&journey).await);
    assert_eq!(journey.forge.merge_requests()[0].state, MrState::Closed);
    assert_ends(&journey, &build, "MERGED").await;
    assert_eq!(file(&journey, "access/store.yaml"), text("v41", "one"));
}

#[tokio::test]
async fn a_value_that_came_back_stays() {
    let journey = shop().await;
    let (build, batch) = opened(&journey, job(41, &[("tag", "v41")])).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    by_hand(&journey, "main", &text("v40", "one")).await;
    assert_made_again(&journey, batch, &build, "REJECTED changed_by_others").await;
}

#[tokio::test]
async fn a_hotfix_stays_also_in_a_key_that_the_batch_did_not_have_to_change() {
    let journey = shop().await;
    let (build, batch) = opened(&journey, job(41, &[("tag", "v41"), ("replicas", "one")])).await;
    by_hand(&journey, "main", &text("v40", "five")).await;
    assert_made_again(&journey, batch, &build, "REJECTED changed_by_others").await;
}

#[tokio::test]
async fn a_person_who_is_added_by_hand_too_gets_one_entry() {
    let journey = with_places(teams(), &[(CORE, TEAM)]).await;
    let (grant, batch) = opened(&journey, ben_as("reader")).await;
    let by_dora = TEAM.replace("  - zoe", "  - ben\n  - zoe");
    push(&journey, &[(CORE, &by_dora)]).await;
    assert_made_again(&journey, batch, &grant, "MERGED already_applied").await;
    assert_eq!(file(&journey, CORE), by_dora);
}

#[tokio::test]
async fn another_entry_of_the_person_also_stops_a_grant_with_its_own_change() {
    let team = format!("admin:\n  - abe\n{TEAM}");
    let journey = with_places(teams(), &[(CORE, &team)]).await;
    let change = json!({ "edits": [{ "path": CORE, "at": ["admin"], "add": "ben" }] });
    let (_, batch) = opened(&journey, grant_with("ben", "core", json!({ "change": change, "expires_at": "2099-01-01T00:00:00Z" }))).await;
    push(&journey, &[(CORE, &format!("{team}  - ben\n"))]).await;
    assert_eq!(journey.settle(batch).await, Progress::Failed, "or the end of the grant would also remove the new entry");
}

#[tokio::test]
async fn a_list_that_a_person_has_created_too_is_not_created_twice() {
    let journey = with_places(teams(), &[(CORE, TEAM)]).await;
    let (grant, batch) = opened(&journey, ben_as("admin")).await;
    push(&journey, &[(CORE, &format!("admin: []\n{TEAM}"))]).await;
    assert_made_again(&journey, batch, &grant, "MERGED").await;
    let merged = file(&journey, CORE);
    assert!(merged.matches("admin:").count() == 1 && merged.contains("ben") && merged.ends_with(TEAM), "{merged}");
}

#[tokio::test]
async fn a_revoke_that_removes_a_list_does_not_move_a_new_entry_into_the_list_above() {
    let mut places = teams();
    places[0]["empty"] = json!("remove");
    let team = "admin:\n  - zoe\nreader:\n  - ann\n\n# Contractors\n";
    let journey = with_places(places, &[(CORE, team)]).await;
    order(&journey, "adopt", json!({ "partition": "default" })).await;
    let (revoked, batch) = opened(&journey, revoke("ann", "core")).await;
    push(&journey, &[(CORE, &format!("{team}  - bob\n"))]).await;
    assert_made_again(&journey, batch, &revoked, "MERGED").await;
    assert_eq!(edits::documents(CORE, &file(&journey, CORE), None), Ok(vec![json!({ "admin": ["zoe"], "reader": ["bob"] })]));
}

#[tokio::test]
async fn a_batch_that_a_person_has_cherry_picked_has_succeeded() {
    let journey = shop().await;
    let (_, batch) = opened(&journey, job(41, &[("tag", "v41")])).await;
    let message = journey.forge.git(&["log", "-1", "--format=%B", &journey.forge.merge_requests()[0].source_branch]).expect("a message");
    journey.forge.push_as("dora", "main", &[(SHOP, Some(&text("v41", "one")))], &message).await.expect("a push");
    assert_eq!(journey.settle(batch).await, Progress::Succeeded);
}

#[tokio::test]
async fn a_grant_does_not_land_without_the_access_that_it_requires() {
    let journey = with_places(organization(), &[("org.yaml", "members: [ann, ben]\n"), (CORE, "members: [ann]\n")]).await;
    let (_, batch) = opened(&journey, grant_with("ben", "core", json!({}))).await;
    push(&journey, &[("org.yaml", "members: [ann]\n")]).await;
    assert_eq!(journey.settle(batch).await, Progress::Failed);
}

#[tokio::test]
async fn the_entry_of_another_person_keeps_the_merge_request_and_is_compared_once() {
    let sorted = "reader:\n  - ann\n  - kim\n  - lea\n  - zoe\n";
    let journey = with_places(teams(), &[(CORE, sorted)]).await;
    let (_, batch) = opened(&journey, ben_as("reader")).await;
    let calls_of_look = async || {
        let before = journey.relay.forge.calls();
        assert_eq!(journey.settle(batch).await, Progress::Waiting);
        journey.relay.forge.calls() - before
    };
    let usual = calls_of_look().await;
    // The list is not sorted any more, so a new batch would put Ben at its end.
    push(&journey, &[(CORE, &format!("{sorted}  - carl\n"))]).await;
    assert!(calls_of_look().await > usual);
    assert!(calls_of_look().await <= usual);
    let of_another_start = Found::Fit { start_sha: "older".into(), target_sha: "head".into() };
    assert_eq!(journey.world.run(&NoteLook { batch, found: of_another_start }).await, NoteLookOutcome::Unchanged);
}

#[tokio::test]
async fn a_revoke_takes_its_grant_out_of_the_open_batch() {
    let journey = with_places(teams(), &[(CORE, TEAM)]).await;
    let other = journey.world.admitted(grant_with("carl", "core", json!({ "attributes": { "role": "reader" } }))).await;
    let (grant, _) = opened(&journey, ben_as("reader")).await;
    let terms = Terms { asks_rounds: true, ..Terms::STRICT_TARGETS };
    let answer = admit_all(&journey.relay.store, &[admit(revoke("ben", "core")).member()], terms).await.remove(0);
    let Ok(AdmitOutcome::Admitted(admission)) = answer else { panic!("{answer:?}") };
    assert_eq!(admission.asks_round, Some(partition_key("default")));
    prepare(&journey).await;
    assert_eq!(journey.forge.merge_requests()[0].state, MrState::Closed);
    for (operation, end) in [(grant, "WITHDRAWN revoked"), (admission.operation, "MERGED"), (other, "MERGED")] {
        assert_ends(&journey, &operation, end).await;
    }
    assert_eq!(journey.forge.git(&["log", "--oneline", "-S- ben", "main"]).expect("a log"), "", "no commit has ever had the entry");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn why_names_the_file_of_a_wrong_merge_and_each_of_its_cures_works() {
    for (was_failing, cure, end) in [(false, "accept", "REJECTED"), (false, "requeue", "MERGED"), (true, "accept", "REJECTED")] {
        let journey = shop().await;
        let (build, batch) = opened(&journey, job(41, &[("tag", "v41")])).await;
        let branch = &journey.forge.merge_requests()[0].source_branch;
        let merge = format!("-c user.name=ben -c user.email=ben@example.com commit-tree main^{{tree}} -p main -p {branch} -m Merge");
        let merge = journey.forge.git(&Vec::from_iter(merge.split(' '))).expect("a merge without the change");
        journey.forge.git(&["update-ref", "refs/heads/main", &merge]).expect("a push");
        let mut fields = json!({ "batch_id": batch });
        if was_failing {
            let _ = journey.world.run(&begin_fail(batch, model::state::FailCause::Infrastructure)).await;
        } else {
            journey.settle_until(batch, Progress::Blocked).await;
            assert_eq!(order(&journey, "requeue", fields.clone()).await["outcome"], "refused");
        }
        let why = order(&journey, "why", fields.clone()).await["why"].take();
        assert!(why["reason"].to_string().contains(SHOP), "{why}");
        assert!(
            why["next"].to_string().contains(&format!("muster {cure} {batch}")) && !why["next"].to_string().contains("unblock"),
            "{why}"
        );
        if cure == "requeue" {
            fields["confirm_not_merged"] = json!(true);
        }
        assert_eq!(order(&journey, cure, fields).await["outcome"], "done");
        order(&journey, "resume", json!({ "partition": "default" })).await;
        assert_ends(&journey, &build, end).await;
    }
}
