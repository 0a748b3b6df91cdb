//! The removal of a partition.

use std::time::Instant;

use model::request::Request;
use model::state::FailCause;
use muster_tests::journey::{self, Journey};
use muster_tests::probes::{At, Pause};
use muster_tests::{World, admit, begin_fail, fail, grant, partition_key, principal, revoke, set, succeed};
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::transactions::access::drop_accesses::{DropAccesses, DropOutcome};
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_partition::{RemovalRefusal, RemovalStep, RemovePartition};

use super::rules::proposals::proposed;
use super::rules::with_rules;
use super::{already, order, refused, rehearsed_then_done};

fn default() -> Value {
    json!({ "partition": "default" })
}

fn new_partition(name: &str, branch: &str) -> Value {
    json!({ "partition": name, "project": "acme/access", "target_branch": branch,
        "path_template": "access/{target_key}/{subject_id}.json", "allowed_prefixes": ["access/"] })
}

fn removing(step: RemovalStep) -> RemovePartition {
    RemovePartition { partition: partition_key("default"), step, command: Command::new("remove_partition", principal("ann"), "why") }
}

async fn landed(journey: &Journey, requests: Vec<Request>) {
    for request in requests {
        journey.world.admitted(request).await;
    }
    journey.settle_until(journey.claimed().await, Progress::Succeeded).await;
}

#[tokio::test]
async fn nothing_stumbles_over_a_deleted_repository_after_its_removal() {
    let journey = Journey::with_world(World::new().await.with_target("db", "default", Some(9)).await).await;
    let world = &journey.world;
    order(&journey, "set_partition", json!({ "partition": "default", "apply_checks": ["access/**=apply"] })).await;
    landed(&journey, vec![grant("ann", "db"), grant("ben", "db"), grant("cy", "db")]).await;
    world.sql("UPDATE binding SET expires_at = '2099-01-01' WHERE subject_id = 'ann'", ()).await;
    let mut hold = set("pay", &[("tag", "v1")]);
    hold.order.hold = true;
    world.admitted(hold).await;
    let _ = world.run(&succeed(world.claimed("hold").await, "settler")).await;
    let failed = world.admitted(revoke("ben", "db")).await;
    let batch = world.claimed("failing").await;
    let _ = world.run(&begin_fail(batch, FailCause::Content)).await;
    let _ = world.run(&fail(batch, "settler")).await;
    let in_batch = world.admitted(grant("dan", "db")).await;
    world.claimed("open").await;
    world.admitted(set("shop", &[("tag", "v1")])).await;
    let waiting = world.admitted(set("shop", &[("tag", "v2")])).await;
    let due = "INSERT INTO due_comparison (operation_id, partition_key, target_key, due_at) VALUES (?, 'default', 'db', '2099-01-01')";
    world.sql(due, (&in_batch,)).await;
    let returned = "INSERT INTO hand_edit (operation_id, target_key, kind, is_confirmed) \
        SELECT operation_id, target_key, 4, 0 FROM binding WHERE subject_id = 'cy'";
    world.sql(returned, ()).await;
    world.sql("UPDATE merge_partition SET project = 'acme/deleted', project_id = 999", ()).await;

    let done = rehearsed_then_done(&journey, "remove_partition", default()).await;
    assert_eq!(json!([done["accesses"], done["requests"], done["holds"], done["is_unfinished"]]), json!([3, 3, 1, false]), "{done}");
    let ends = &done["lost_ends"];
    assert_eq!(json!([ends[0]["subject_id"], ends[0]["expires_at"], ends[1]["subject_id"], ends[2]]), json!(["ben", null, "ann", null]));
    for (request, status) in [(failed, "CLOSED"), (in_batch, "REJECTED"), (waiting, "WITHDRAWN")] {
        assert_eq!(journey.status_of(&request).await, status);
    }
    assert_eq!(world.count("place_mark WHERE partition_key = 'default' AND 1 IN (holds, may_return)").await, 0);
    assert_eq!([world.count("due_comparison").await, world.count("hand_edit WHERE is_confirmed = 0").await], [0, 0]);
    assert_eq!(world.count("apply_state").await + world.count("outbox WHERE delivered_at IS NULL AND kind <> 'publish'").await, 0);
    world.assert_invariants().await;
    already(&journey, "remove_partition", default()).await;
    refused(&journey, "pause", default(), "no partition").await;
    assert!(matches!(world.run(&admit(grant("eve", "db"))).await, AdmitOutcome::PartitionClosed { .. }));

    assert_eq!(journey.sweep().await["problems"], json!([]));
    for action in ["status", "list_targets", "audit", "doctor"] {
        let answer = order(&journey, action, json!({})).await.to_string();
        assert!(["acme/deleted", "\"default\"", "999 "].iter().all(|word| !answer.contains(word)), "{answer}");
    }
    let left = order(&journey, "offboard", json!({ "subject_id": "cy" })).await;
    assert!(left["outcome"] == "done" && !left.to_string().contains("default"), "{left}");
    assert!(order(&journey, "log", json!({ "subject_id": "ann" })).await.to_string().contains("drop_access"));
}

#[tokio::test]
async fn the_name_and_the_targets_of_a_removed_partition_are_free() {
    let journey = Journey::new().await;
    journey.forge.git(&["branch", "empty", "main"]).expect("a branch");
    landed(&journey, vec![grant("ann", "db")]).await;
    order(&journey, "set_partition", json!({ "partition": "default", "max_requests": 7 })).await;
    order(&journey, "remove_partition", default()).await;

    assert_eq!(order(&journey, "set_partition", new_partition("other", "main")).await["outcome"], "done");
    let adopted = order(&journey, "adopt", json!({ "partition": "other" })).await;
    assert_eq!(journey.binding_of("ann", "db").await, "ACTIVE", "{adopted}");
    assert_eq!(journey.world.count("target WHERE partition_key = 'other'").await, 1);

    refused(&journey, "set_partition", json!({ "partition": "default", "closed": false }), "project").await;
    refused(&journey, "set_partition", new_partition("default", "empty"), "shared its branch with other").await;
    order(&journey, "remove_partition", json!({ "partition": "other" })).await;
    let again = rehearsed_then_done(&journey, "set_partition", new_partition("default", "empty")).await;
    assert_eq!(json!([again["before"], again["after"]["max_requests"], again["after"]["paused"]]), json!([null, 100, null]));
    // The earlier batch of this name is not on the new branch.
    let audit = order(&journey, "audit", json!({})).await;
    assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL").await, 0, "{audit}");
    journey.world.admitted(grant("ben", "new")).await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_removal_without_time_goes_on_and_leaves_rules_that_allow_nothing() {
    let journey = with_rules("bob").await;
    let world = &journey.world;
    for name in ["ann", "cy"] {
        proposed(&world.store(), name, grant(name, "db")).await;
    }
    let first = ops::handle(&journey.relay, journey::order("remove_partition", default()), Instant::now()).await.expect("an answer");
    assert_eq!(json!([first["proposals"], first["is_unfinished"]]), json!([2, true]), "{first}");
    assert!(order(&journey, "status", json!({})).await.to_string().contains("its removal has begun"));
    assert_eq!(order(&journey, "remove_partition", default()).await["is_unfinished"], false);
    assert_eq!(world.count("proposal WHERE code = 'partition_removed'").await, 2);
    assert_eq!([world.count("rule_set").await, world.count("owner").await], [1, 0]);
    assert_eq!(order(&journey, "list_rules", json!({})).await["rule_sets"], json!([]));

    order(&journey, "set_partition", new_partition("default", "main")).await;
    proposed(&world.store(), "dan", grant("dan", "db")).await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_last_step_waits_for_an_admission_that_has_passed_its_guards() {
    let world = World::new().await;
    let pause = Pause::new("admit", At::BeforeCommit);
    let probed = world.store_probed(pause.clone());
    let admitting = tokio::spawn(async move { probed.run(&admit(grant("alice", "new"))).await });
    pause.reached().await;
    assert_eq!(world.run(&removing(RemovalStep::Begin)).await.name(), "done");
    let store = world.store();
    let finishing = tokio::spawn(async move { store.run(&removing(RemovalStep::Finish)).await });
    world.until_a_lock_is_awaited_in("target").await;
    pause.release();
    assert!(matches!(admitting.await.expect("no panic"), Ok(AdmitOutcome::Admitted(_))));
    assert_eq!(finishing.await.expect("no panic").expect("an outcome"), CommandOutcome::Refused(RemovalRefusal::StillInUse));
}

#[tokio::test]
async fn an_open_partition_loses_nothing() {
    let world = World::with_waiting(1).await;
    let _ = world.run(&succeed(world.claimed("round").await, "settler")).await;
    let finish = removing(RemovalStep::Finish);
    assert_eq!(world.run(&finish).await, CommandOutcome::Refused(RemovalRefusal::Opened));
    let dropping = DropAccesses { partition: finish.partition, operations: vec![model::ids::OperationId::new()], command: finish.command };
    assert_eq!(world.run(&dropping).await, DropOutcome::NoneLeft);
}
