//! set_partition, pause, resume.

use std::time::Duration;

use adapters::forge::gitlab::{GitLab, GitLabOptions};
use model::settings::PartitionWish;
use muster_tests::World;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::proxy::Cut;
use muster_tests::{claim, grant, principal, record_merge_request, succeed};
use pipeline::relay::Relay;
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::transactions::claim::ClaimOutcome;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::set_partition::{PartitionRefusal, SetPartition};
use shared::transactions::settle::record_merge_request::RecordMergeRequestOutcome;

use super::{already, ask, order, order_by, refused, rehearsed_then_done};

fn access() -> Value {
    json!({
        "partition": "default", "project": "acme/access", "target_branch": "main",
        "path_template": "access/{target_key}/{subject_id}.json", "allowed_prefixes": ["access/"],
    })
}

fn with(mut fields: Value, more: Value) -> Value {
    fields.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
    fields
}

#[tokio::test]
async fn a_new_partition_gets_defaults_and_its_project_number() {
    let journey = Journey::with_world(World::empty().await).await;
    let done = rehearsed_then_done(&journey, "set_partition", access()).await;
    assert_eq!(done["before"], Value::Null);
    let after = &done["after"];
    assert_eq!(after["project_id"], "7", "{after}");
    assert_eq!((&after["max_requests"], &after["content_attempts"], &after["max_bytes"]), (&json!(100), &json!(8), &json!(8_388_608)));
    assert_eq!((&after["paused"], &after["closed_at"], &after["version"]), (&Value::Null, &Value::Null, &json!(1)));
    assert_eq!(done["warnings"], json!([]));
    assert!(done["notes"][0].as_str().is_some_and(|note| note.contains("STRICT_TARGETS")), "{done}");
    already(&journey, "set_partition", access()).await;
    already(&journey, "set_partition", json!({ "partition": "default" })).await;
    let listed = ask(&journey, json!({ "action": "list_partitions" })).await;
    assert_eq!(listed["partitions"], json!([after]));
}

#[tokio::test]
async fn omitted_settings_of_a_partition_keep_their_values() {
    let journey = Journey::new().await;
    let fields = json!({ "partition": "default", "max_requests": 1000, "min_requests": 5 });
    let done = rehearsed_then_done(&journey, "set_partition", fields).await;
    let before = &done["before"];
    let after = &done["after"];
    assert_eq!((&after["max_requests"], &after["min_requests"], &after["content_attempts"]), (&json!(1000), &json!(5), &json!(11)));
    for kept in ["project", "target_branch", "path_template", "allowed_prefixes", "max_wait_s", "created_at"] {
        assert_eq!(before[kept], after[kept], "{kept}");
    }
    let reason = "content_attempts 10 is too small";
    refused(&journey, "set_partition", json!({ "partition": "default", "content_attempts": 10 }), reason).await;
}

#[tokio::test]
async fn one_response_lists_all_errors_of_a_partition() {
    let journey = Journey::new().await;
    let fields = json!({
        "partition": "new", "project": "access", "target_branch": "a b", "path_template": "x/{subject_id}",
        "allowed_prefixes": ["access", ".git/"], "max_requests": 0, "total_s": 0,
    });
    let answer = refused(&journey, "set_partition", fields, "correct these problems").await;
    let problems = answer["problems"].to_string();
    for part in [
        "project \\\"access",
        "target_branch",
        "lacks {target_key}",
        "a prefix for a folder ends with /",
        ".git",
        "max_requests 0",
        "total_s 0",
    ] {
        assert!(problems.contains(part), "{part} is missing in {problems}");
    }
    let answer = refused(&journey, "set_partition", json!({ "partition": "new" }), "missing").await;
    assert_eq!(answer["problems"].as_array().map(Vec::len), Some(3), "{answer}");
}

#[tokio::test]
async fn an_archived_project_is_refused_and_a_required_squash_is_not() {
    let journey = Journey::with_world(World::empty().await).await;
    journey.forge.set_knobs(|knobs| knobs.project.squash_option = local::gitlab::SquashOption::Always);
    journey.forge.set_knobs(|knobs| knobs.project.archived = true);
    refused(&journey, "set_partition", access(), "archived").await;
    journey.forge.set_knobs(|knobs| knobs.project.archived = false);
    let done = order(&journey, "set_partition", access()).await;
    assert_eq!((&done["outcome"], &done["warnings"]), (&json!("done"), &json!([])), "{done}");
    assert_eq!(journey.world.count("merge_partition").await, 1);
}

#[tokio::test]
async fn an_unknown_project_is_refused_but_a_forge_outage_only_warns() {
    let journey = Journey::with_world(World::empty().await).await;
    refused(&journey, "set_partition", with(access(), json!({ "project": "acme/other" })), "does not know").await;
    let options = GitLabOptions {
        probe: None,
        base_url: "http://127.0.0.1:1".into(),
        token: "t".into(),
        connect_timeout: Duration::from_millis(500),
        call_timeout: Duration::from_millis(500),
    };
    let silent = Relay { forge: std::sync::Arc::new(GitLab::new(options).expect("a well-formed address")), ..journey.runner(|_| {}) };
    let done = order_by(&silent, "set_partition", access()).await;
    assert_eq!((&done["outcome"], &done["after"]["project_id"]), (&json!("done"), &Value::Null), "{done}");
    assert!(done["warnings"][0].as_str().expect("a warning").contains("could not be checked"), "{done}");
    // The same order after the forge is back: only the number is new.
    let done = order(&journey, "set_partition", access()).await;
    assert_eq!((&done["outcome"], &done["after"]["project_id"]), (&json!("done"), &json!("7")), "{done}");
    // If the forge does not answer later, the number stays.
    let answer = order_by(&silent, "set_partition", access()).await;
    assert_eq!((&answer["outcome"], &answer["after"]["project_id"]), (&json!("already"), &json!("7")), "{answer}");
}

#[tokio::test]
async fn a_folder_of_a_branch_can_have_only_one_partition() {
    let journey = Journey::new().await;
    let answer = refused(&journey, "set_partition", with(access(), json!({ "partition": "second" })), "the partition default").await;
    assert_eq!(answer["before"], Value::Null);
    journey.forge.push_as("dave", "other", &[("access/x", Some("x"))], "a branch").await.expect("a push");
    let fields = with(access(), json!({ "partition": "second", "target_branch": "other" }));
    assert_eq!(order(&journey, "set_partition", fields).await["outcome"], "done");
    refused(&journey, "set_partition", json!({ "partition": "second", "target_branch": "main" }), "the partition default").await;
    // The same project with another path, recognized by its number.
    let transaction = SetPartition {
        partition: muster_tests::partition_key("third"),
        wish: PartitionWish {
            project: Some("ACME/Access".into()),
            target_branch: Some("main".into()),
            path_template: Some("access/{target_key}/{subject_id}".into()),
            allowed_prefixes: Some(vec!["access/".into()]),
            project_id: Some(7),
            ..PartitionWish::default()
        },
        command: Command::new("set_partition", principal("ann"), "why"),
    };
    let CommandOutcome::Refused(refusal) = journey.world.run(&transaction).await else { panic!("not refused") };
    assert!(refusal.to_string().contains("the partition default"), "{refusal}");
}

#[tokio::test]
async fn many_operators_create_the_same_partition_once() {
    let world = World::empty().await;
    let store = world.store_patient(8);
    let mut making = Vec::new();
    for number in 0..16 {
        let store = store.clone();
        making.push(tokio::spawn(async move {
            let transaction = SetPartition {
                partition: muster_tests::partition_key(if number % 2 == 0 { "even" } else { "odd" }),
                wish: PartitionWish {
                    project: Some("acme/access".into()),
                    target_branch: Some("main".into()),
                    path_template: Some("access/{target_key}/{subject_id}".into()),
                    allowed_prefixes: Some(vec!["access/".into()]),
                    ..PartitionWish::default()
                },
                command: Command::new("set_partition", principal("ann"), "why"),
            };
            store.run(&transaction).await.expect("an outcome").name()
        }));
    }
    let mut outcomes = Vec::new();
    for one in making {
        outcomes.push(one.await.expect("no panic"));
    }
    outcomes.sort_unstable();
    let count = |name: &str| outcomes.iter().filter(|outcome| **outcome == name).count();
    assert_eq!((count("done"), count("already"), count("refused")), (1, 7, 8), "{outcomes:?}");
    assert_eq!((world.count("merge_partition").await, world.count("audit_record").await), (1, 1));
}

#[tokio::test]
async fn the_target_branch_cannot_change_during_a_batch() {
    let journey = Journey::with_world(World::with_waiting(1).await).await;
    journey.forge.push_as("dave", "other", &[("access/x", Some("x"))], "a branch").await.expect("a push");
    let moved = json!({ "partition": "default", "target_branch": "other" });
    let batch = journey.world.claimed("token-1").await;
    let answer = refused(&journey, "set_partition", moved.clone(), &format!("batch {batch} is active")).await;
    assert!(answer["reason"].to_string().contains("pause the partition"), "without a pause, the next batch takes the slot: {answer}");
    let _ = journey.world.run(&muster_tests::succeed(batch, "settler")).await;
    let done = order(&journey, "set_partition", moved).await;
    assert_eq!((&done["outcome"], &done["after"]["target_branch"]), (&json!("done"), &json!("other")), "{done}");
}

#[tokio::test]
async fn one_order_follows_a_renamed_branch() {
    let journey = Journey::with_world(World::with_waiting(1).await).await;
    let apps = json!({ "partition": "apps", "project": "acme/access", "target_branch": "main", "allowed_prefixes": ["apps/"] });
    assert_eq!(order(&journey, "set_partition", apps).await["outcome"], "done");
    journey.forge.git(&["branch", "-m", "main", "trunk"]).expect("a new name");
    let batch = journey.world.claimed("token-1").await;
    journey.world.sql("UPDATE outbox SET attempts = 100", ()).await;
    let _ = journey.relay.drive_batch(batch, Duration::ZERO, stop_at()).await.expect("the database answers");
    assert_eq!(journey.world.count("merge_batch WHERE code = 'forge_refused'").await, 1);

    let done = rehearsed_then_done(&journey, "set_partition", json!({ "partition": "default", "target_branch": "trunk" })).await;
    assert_eq!(done["notes"][0], "the branch was renamed, so the partition apps moves too", "{done}");
    assert_eq!(journey.world.count("merge_partition WHERE target_branch = 'trunk'").await, 2);
    journey.armed(batch).await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!(journey.forge.git(&["ls-tree", "-r", "trunk", "access/"]).expect("a tree").lines().count(), 1);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_recreated_project_can_reuse_merge_request_numbers() {
    let world = World::with_waiting(1).await;
    world.sql("UPDATE merge_partition SET project_id = 7", ()).await;
    let changed = |project_id: u64| SetPartition {
        partition: muster_tests::partition_key("default"),
        wish: PartitionWish { project_id: Some(project_id), ..PartitionWish::default() },
        command: Command::new("set_partition", principal("ann"), "why"),
    };
    let first = world.claimed("round-1").await;
    assert_eq!(world.run(&record_merge_request(first, 1)).await, RecordMergeRequestOutcome::Recorded);
    let outcome = world.run(&changed(8)).await;
    assert!(matches!(outcome, CommandOutcome::Refused(PartitionRefusal::BatchActive { batch }) if batch == first), "{outcome:?}");
    let _ = world.run(&succeed(first, "settler")).await;
    assert_eq!(world.run(&changed(8)).await.name(), "done");
    world.admitted(grant("bob", "db")).await;
    let second = world.claimed("round-2").await;
    assert_eq!(world.run(&record_merge_request(second, 1)).await, RecordMergeRequestOutcome::Recorded);
    assert_eq!(world.count("merge_batch WHERE mr_url LIKE '%/1'").await, 2, "the old addresses can still be read");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_partition_is_changed_once_after_a_lost_commit() {
    for cut in [Cut::BeforeServer, Cut::AfterServer] {
        let world = World::new().await;
        let (store, proxy) = world.store_behind(cut, 1).await;
        let transaction = SetPartition {
            partition: muster_tests::partition_key("default"),
            wish: PartitionWish { project_id: Some(9), ..PartitionWish::default() },
            command: Command::new("set_partition", principal("ann"), "why"),
        };
        let outcome = store.run(&transaction).await.expect("an outcome");
        assert_eq!(proxy.left(), 0, "the COMMIT was lost");
        let CommandOutcome::Done { change, audit_id } = outcome else { panic!("{cut:?}: {outcome:?}") };
        assert_eq!((&change.before["project_id"], &change.after["project_id"]), (&Value::Null, &json!("9")));
        assert_eq!(world.count(&format!("audit_record WHERE dedup_key = '{audit_id}'")).await, 1);
        let version: u64 = world.scalar("SELECT version FROM merge_partition", ()).await;
        assert_eq!(version, 2);
    }
}

#[tokio::test]
async fn a_paused_partition_claims_nothing_until_it_is_resumed() {
    let journey = Journey::with_world(World::with_waiting(1).await).await;
    already(&journey, "resume", json!({ "partition": "default" })).await;
    let done = rehearsed_then_done(&journey, "pause", json!({ "partition": "default" })).await;
    assert_eq!(done["after"]["paused"]["reason"], "because of a test", "{done}");
    already(&journey, "pause", json!({ "partition": "default" })).await;
    let paused = journey.world.run(&claim("token-1")).await;
    assert_eq!(paused, ClaimOutcome::Paused { reason: "because of a test".into() });
    let done = order(&journey, "pause", json!({ "partition": "default", "until": "2999-01-01T00:00:00+02:00" })).await;
    assert_eq!(done["after"]["paused"]["until"], "2998-12-31T22:00:00.000000Z", "{done}");
    refused(&journey, "pause", json!({ "partition": "default", "until": "2001-01-01T00:00:00Z" }), "is in the past").await;
    refused(&journey, "pause", json!({ "partition": "nowhere" }), "no partition nowhere").await;
    rehearsed_then_done(&journey, "resume", json!({ "partition": "default" })).await;
    journey.world.claimed("token-2").await;
}
