//! Several partitions on one branch: who owns a folder, where a change goes, and how a folder moves.

mod comparisons;
mod races;
mod recovering;
mod rules;
mod turns;

use model::ids::{BatchId, ClaimToken, OperationId};
use model::request::Request;
use model::state::FailCause;
use muster_tests::journey::Journey;
use muster_tests::*;
use serde_json::{Value, json};
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::claim::{Claim, ClaimOutcome};

use crate::operate::ops::{already, order, refused, rehearsed_then_done};

const PROD: &str = "apps/prod/shop.yaml";
const STAGE: &str = "apps/stage/shop.yaml";

/// A change without a target that sets `tag` in these files.
fn tag(paths: &[&str], value: &str) -> Request {
    let edits: Vec<Value> = paths.iter().map(|path| json!({ "path": path, "at": ["tag"], "set": value })).collect();
    request(&json!({ "subject_id": paths[0], "action": "change", "change": { "edits": edits } }))
}

/// The partition `default` has `access/` and `apps/`.
async fn with_apps() -> World {
    let world = World::new().await;
    world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "apps/"]'"#, ()).await;
    world
}

async fn journey() -> Journey {
    Journey::with_world(with_apps().await).await
}

fn prod() -> Value {
    json!({ "partition": "prod", "folders": ["apps/prod"] })
}

fn sibling(key: &str, prefixes: &[&str]) -> Value {
    json!({ "partition": key, "project": "acme/access", "target_branch": "main", "allowed_prefixes": prefixes })
}

async fn done(journey: &Journey, action: &str, fields: Value) -> Value {
    let answer = order(journey, action, fields).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
    answer
}

async fn partition_of(world: &World, operation: &OperationId) -> String {
    world.scalar("SELECT partition_key FROM operation WHERE operation_id = ?", (operation,)).await
}

async fn goes_to(world: &World, request: Request) -> String {
    partition_of(world, &world.admitted(request).await).await
}

async fn problem(world: &World, request: Request) -> String {
    match world.run(&admit(request)).await {
        AdmitOutcome::PathRefused { problems } => problems.join("; "),
        other => panic!("not refused: {other:?}"),
    }
}

async fn try_round(world: &World, partition: &str) -> ClaimOutcome {
    world.run(&Claim { token: ClaimToken::random(), ..claim_of(partition, "") }).await
}

async fn round(world: &World, partition: &str) -> (BatchId, Vec<OperationId>) {
    match try_round(world, partition).await {
        ClaimOutcome::Claimed { batch, members } => (batch, members),
        other => panic!("{partition} has claimed nothing: {other:?}"),
    }
}

async fn end_by(world: &World, batch: BatchId, cause: FailCause) {
    let _ = world.run(&begin_fail(batch, cause)).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

#[tokio::test]
async fn a_change_that_names_a_partition_stays_on_its_branch() {
    let journey = journey().await;
    let world = &journey.world;
    journey.forge.git(&["branch", "release", "main"]).expect("a branch");
    let other = json!({ "partition": "old", "project": "acme/access", "target_branch": "release", "allowed_prefixes": ["apps/"] });
    done(&journey, "set_partition", other).await;
    done(&journey, "split_partition", json!({ "partition": "prod", "folders": ["apps/prod"], "from": "old" })).await;
    let body = |path: &str| json!({ "subject_id": path, "action": "change", "partition": "old", "change": { "edits": [{ "path": path, "at": ["tag"], "set": "v2" }] } });
    assert_eq!(goes_to(world, request(&body(PROD))).await, "prod");
    assert_eq!(goes_to(world, request(&body(STAGE))).await, "old");
    assert_eq!(goes_to(world, tag(&[PROD], "v3")).await, "default");

    for (partition, advice) in [("default", "leave out the partition"), ("prod", "name the partition old")] {
        let mut second_name = body(PROD);
        second_name["partition"] = json!(partition);
        assert!(problem(world, request(&second_name)).await.contains(advice), "{partition}");
    }
    let mut with_target = body(PROD);
    with_target["target_key"] = json!("shop");
    assert!(Request::parse(with_target.to_string().as_bytes()).is_err());
    assert!(problem(world, grant("ann", "default-in:old")).await.contains("only for changes"));
    done(&journey, "set_target", json!({ "target_key": "default-in:prod", "partition": "default" })).await;
    let mut moved = body(PROD);
    moved["partition"] = json!("prod");
    assert!(problem(world, request(&moved)).await.contains("only while it is in the partition prod"));
}

#[tokio::test]
async fn folders_of_one_branch_cannot_overlap() {
    let journey = journey().await;
    for prefix in ["apps/", "apps/prod/", "APPS/prod/", "", "apps", "access/x.yaml"] {
        refused(&journey, "set_partition", sibling("second", &["other/", prefix]), "the partition default").await;
    }
    let made = done(&journey, "set_partition", sibling("second", &["apps2/"])).await;
    assert!(made["notes"].to_string().contains("not tested together"), "{made}");
    let widened = json!({ "partition": "default", "allowed_prefixes": ["access/", "Apps2/x/"] });
    refused(&journey, "set_partition", widened.clone(), "the partition second").await;
    done(&journey, "set_partition", json!({ "partition": "second", "closed": true })).await;
    done(&journey, "set_partition", widened).await;
    refused(&journey, "set_partition", json!({ "partition": "second", "closed": false }), "the partition default").await;
    // The statement of an older version.
    let older = "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes) \
                 VALUES ('older', 'acme/access', 'main', 'access/{target_key}/{subject_id}', '[\"access/\"]')";
    assert_eq!(journey.world.sql_refused(older, ()).await.0, 1062);
}

#[tokio::test]
async fn a_partition_can_have_all_that_its_siblings_leave() {
    let journey = journey().await;
    let entries = json!({ "path": "access/{target_key}/members.yaml", "at": ["members"], "value": "{subject_id}" });
    done(&journey, "set_partition", json!({ "partition": "default", "entry_template": entries })).await;
    journey.world.admitted(grant("ann", "db")).await;
    done(&journey, "set_partition", sibling("rest", &["", "!access/", "!apps/"])).await;
    assert_eq!(journey.world.count("request_path WHERE partition_key = 'rest'").await, 0);
    assert_eq!(goes_to(&journey.world, tag(&["infra/dns.yaml"], "v1")).await, "rest");
}

#[tokio::test]
async fn a_hold_moves_with_its_folder() {
    let journey = journey().await;
    let mut hold = tag(&[PROD], "v1");
    hold.order.hold = true;
    journey.world.admitted(hold).await;
    done(&journey, "split_partition", prod()).await;
    assert!(matches!(journey.world.run(&admit(tag(&[PROD], "v2"))).await, AdmitOutcome::PlaceHeld { .. }));
}

#[tokio::test]
async fn a_change_finds_its_partition_by_its_paths() {
    let journey = journey().await;
    let world = &journey.world;
    done(&journey, "split_partition", prod()).await;
    done(&journey, "split_partition", json!({ "partition": "eu", "from": "prod", "folders": ["./apps/prod/eu/"] })).await;
    done(&journey, "set_partition", sibling("infra", &["infra/"])).await;
    let named = |path: &str| Request { target: target("web"), ..tag(&[path], "v2") };
    for (path, partition) in [(STAGE, "default"), (PROD, "prod"), ("apps/prod/eu/shop.yaml", "eu"), ("apps/prod2/shop.yaml", "default")] {
        assert_eq!([goes_to(world, tag(&[path], "v1")).await, goes_to(world, named(path)).await], [partition; 2], "{path}");
    }
    assert_eq!(goes_to(world, tag(&["infra/dns.yaml"], "v1")).await, "infra");
    let elsewhere = problem(world, named("infra/dns.yaml")).await;
    assert!(elsewhere.contains("partition infra, but the target web belongs to default"), "{elsewhere}");
    let across = problem(world, tag(&[STAGE, PROD], "v3")).await;
    assert!(across.contains("partition default") && across.contains("partition prod"), "{across}");
    for request in [tag(&["apps/Prod/shop.yaml"], "v3"), tag(&[PROD, "notes.yaml"], "v3"), grant_of_file("ann", "db", "apps/prod/ann", "x")]
    {
        assert!(problem(world, request).await.contains("outside"));
    }
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_limits_of_the_found_partition_apply_also_without_a_partition_called_default() {
    let journey = Journey::with_world(World::empty().await).await;
    let world = &journey.world;
    for key in ["stage", "prod"] {
        done(&journey, "set_partition", sibling(key, &[&format!("apps/{key}/")])).await;
    }
    done(&journey, "set_partition", json!({ "partition": "prod", "waiting_max": 1 })).await;
    assert_eq!([goes_to(world, tag(&[STAGE], "v1")).await, goes_to(world, tag(&[PROD], "v1")).await], ["stage", "prod"]);
    assert_eq!(world.run(&admit(tag(&["apps/prod/bank.yaml"], "v1"))).await, AdmitOutcome::TooManyWaiting { waiting_max: 1 });
    assert_eq!(goes_to(world, tag(&["apps/stage/bank.yaml"], "v1")).await, "stage");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_folder_moves_with_its_waiting_changes_and_their_sequence_numbers() {
    let journey = journey().await;
    let world = &journey.world;
    let numbered = |sequence: u64| Request { sequence: Some(sequence), ..tag(&[PROD], &format!("v{sequence}")) };
    let sent = admit(numbered(7));
    let _ = world.run(&sent).await;
    let staying = world.admitted(tag(&[STAGE], "v7")).await;
    let other = world.admitted(tag(&["apps/prod/bank.yaml"], "v1")).await;
    done(&journey, "set_partition", json!({ "partition": "default", "max_requests": 7 })).await;
    done(&journey, "pause", json!({ "partition": "default", "reason": "the audit found broken links" })).await;

    let split = rehearsed_then_done(&journey, "split_partition", prod()).await;
    let after = &split["after"];
    assert_eq!(after["paused"]["cause"], "operator", "{split}");
    assert_eq!(
        (&after["moved_requests"], &after["max_requests"], &after["paused"]["holds"]),
        (&json!(2), &json!(7), &json!(true)),
        "{split}"
    );
    assert_eq!(
        (&after["allowed_prefixes"], &after["prefixes_of_source"]),
        (&json!(["apps/prod/"]), &json!(["access/", "apps/", "!apps/prod/"]))
    );
    already(&journey, "split_partition", prod()).await;

    // The job runs again, then a late job, then a newer one.
    let repeated = world.run(&Admit { operation: OperationId::new(), ..sent.clone() }).await;
    assert!(matches!(&repeated, AdmitOutcome::Replayed(first) if first.operation == sent.operation), "{repeated:?}");
    assert_eq!(partition_of(world, &sent.operation).await, "prod");
    let late = world.run(&admit(numbered(6))).await;
    assert!(matches!(late, AdmitOutcome::StaleSequence { sequence: 7, .. }), "{late:?}");
    let newer = world.admitted(numbered(8)).await;
    assert_eq!(journey.status_of(&sent.operation).await, "CLOSED");

    done(&journey, "resume", json!({ "partition": "prod" })).await;
    assert!(matches!(try_round(world, "default").await, ClaimOutcome::Paused { .. }));
    let (batch, mut members) = round(world, "prod").await;
    members.sort();
    assert_eq!(members, [other, newer]);
    let _ = world.run(&block(batch)).await;
    done(&journey, "resume", json!({ "partition": "default" })).await;
    done(&journey, "set_partition", json!({ "partition": "prod", "freeze_windows": "Mon-Fri", "freeze_time_zone": "UTC" })).await;
    assert_eq!(round(world, "default").await.1, [staying]);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_hold_follows_its_folder_into_a_new_partition_and_back() {
    let journey = journey().await;
    let world = &journey.world;
    let mut rollback = tag(&[PROD], "v1");
    rollback.order.hold = true;
    rollback.reason = Some("an incident".to_owned());
    world.admitted(rollback).await;
    let _ = world.run(&succeed(round(world, "default").await.0, "settler")).await;
    let is_held = async || matches!(world.run(&admit(tag(&[PROD], "v2"))).await, AdmitOutcome::PlaceHeld { .. });
    done(&journey, "split_partition", prod()).await;
    assert!(is_held().await);
    done(&journey, "set_partition", json!({ "partition": "prod", "closed": true })).await;
    done(&journey, "set_partition", json!({ "partition": "default", "allowed_prefixes": ["access/", "apps/"] })).await;
    assert!(is_held().await);
    assert_eq!(goes_to(world, tag(&["apps/prod/bank.yaml"], "v1")).await, "default");
    refused(&journey, "split_partition", prod(), "exists already").await;
}

#[tokio::test]
async fn a_folder_with_an_access_a_batch_or_half_a_change_does_not_move() {
    let journey = journey().await;
    let world = &journey.world;
    let split = async |folder: &str, why: &str| {
        refused(&journey, "split_partition", json!({ "partition": "prod", "folders": [folder] }), why).await
    };
    world.admitted(grant("ann", "db")).await;
    split("access/db/", "has an access").await;
    let _ = world.run(&succeed(round(world, "default").await.0, "settler")).await;
    split("access/db/", "has an access").await;
    split("access/", "does not lie below any").await;
    split("docs/", "does not lie below its").await;
    split("apps/../x", "has a component").await;
    refused(&journey, "split_partition", json!({ "partition": "default", "folders": ["apps/prod/"] }), "exists already").await;
    refused(&journey, "split_partition", json!({ "partition": "prod", "from": "nowhere", "folders": ["apps/"] }), "no partition").await;

    let across = world.admitted(tag(&[STAGE, PROD], "v1")).await;
    split("apps/prod/", &format!("{across} changes these folders and also changes \"{STAGE}\"")).await;
    let (batch, _) = round(world, "default").await;
    split("apps/prod/", "active batch").await;
    // The batch is rendered already, so it would write there even after the prefixes have changed.
    done(&journey, "set_partition", json!({ "partition": "default", "allowed_prefixes": ["access/", "apps/", "!apps/prod/"] })).await;
    refused(&journey, "set_partition", sibling("prod", &["apps/prod/"]), "active batch").await;
    done(&journey, "split_partition", json!({ "partition": "test", "folders": ["apps/test/"] })).await;
    let _ = world.run(&succeed(batch, "settler")).await;
    done(&journey, "set_partition", sibling("prod", &["apps/prod/"])).await;

    let entries = json!({ "path": "access/{target_key}/members.yaml", "at": ["members"], "value": "{subject_id}" });
    done(&journey, "set_partition", json!({ "partition": "default", "entry_template": entries })).await;
    refused(&journey, "split_partition", json!({ "partition": "web", "folders": ["access/web/"] }), "may have accesses").await;
}

#[tokio::test]
async fn two_partitions_land_side_by_side_and_take_nothing_of_each_other() {
    let journey = journey().await;
    let world = &journey.world;
    let files = [(PROD, Some("tag: v0\n")), (STAGE, Some("tag: v0\n")), ("access/data/values.json", Some("{}\n"))];
    journey.forge.push_as("dora", "main", &files, "By hand").await.expect("a push");
    let split = done(&journey, "split_partition", json!({ "partition": "default-2", "folders": [PROD, "access/data"] })).await;
    assert_eq!((&split["after"]["allowed_prefixes"], &split["warnings"]), (&json!([PROD, "access/data/"]), &json!([])));
    let requests = [world.admitted(tag(&[PROD], "v1")).await, world.admitted(tag(&[STAGE], "v2")).await];
    journey.round().await;
    deadline::until("both merges", async || {
        journey.sweep().await;
        (world.count("operation WHERE status = 3").await == 2).then_some(())
    })
    .await;
    assert_eq!([PROD, STAGE].map(|path| journey.file_on_main(path).expect("a file").trim().to_owned()), ["tag: v1", "tag: v2"]);
    assert_eq!((world.count("merge_batch").await, partition_of(world, &requests[0]).await), (2, "default-2".to_owned()));
    let read = crate::operate::ops::ask(&journey, json!({ "action": "get", "target_key": "default", "path": PROD, "at": ["tag"] })).await;
    assert_eq!(read["value"], "v1", "{read}");
    for partition in ["default", "default-2"] {
        let adopted = order(&journey, "adopt", json!({ "partition": partition })).await;
        assert_eq!(world.count("binding").await, 0, "{adopted}");
    }
    let audit = order(&journey, "audit", json!({})).await;
    assert_eq!(audit["breaches"], json!([]), "{audit}");
    let offboarded = order(&journey, "offboard", json!({ "subject_id": "values" })).await;
    assert!(offboarded["outcome"] != "refused" && world.count("operation").await == 2, "{offboarded}");
}
