//! Operators and admissions at the same time.

use model::settings::PartitionWish;
use muster_tests::deadline::within;
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::command::Command;
use shared::transactions::operate::set_partition::{SetPartition, SplitPartition};

use super::{PROD, STAGE, partition_of, round, tag, with_apps};

fn owning(key: &str, prefixes: &[&str]) -> SetPartition {
    let project = Some("acme/access".into());
    let target_branch = Some("main".into());
    let allowed_prefixes = Some(prefixes.iter().map(ToString::to_string).collect());
    let wish = PartitionWish { project, target_branch, allowed_prefixes, ..PartitionWish::default() };
    SetPartition { partition: partition_key(key), wish, command: Command::new("set_partition", principal(OPERATOR), "a test") }
}

pub(super) fn splitting(key: &str) -> SplitPartition {
    let command = Command::new("split_partition", principal(OPERATOR), "a test");
    SplitPartition { partition: partition_key(key), from: partition_key("default"), folders: vec![format!("apps/{key}/")], command }
}

#[tokio::test]
async fn of_two_operators_who_take_one_folder_the_second_is_refused() {
    for (is_empty, second) in [(true, "b"), (false, "b"), (false, "default")] {
        let world = if is_empty { World::empty().await } else { World::new().await };
        let pause = Pause::new("set_partition", At::BeforeCommit);
        let paused = world.store_probed(pause.clone());
        let store = world.store();
        let first = tokio::spawn(async move { paused.run(&owning("a", &["infra/"])).await });
        pause.reached().await;
        let prefixes: &[&str] = if second == "default" { &["access/", "Infra/dns/"] } else { &["Infra/dns/"] };
        let other = tokio::spawn(async move { store.run(&owning(second, prefixes)).await });
        world.until_a_lock_is_awaited().await;
        pause.release();
        let mut names = Vec::new();
        for running in [first, other] {
            names.push(within("an outcome", running).await.expect("no panic").expect("an outcome").name());
        }
        assert_eq!(names, ["done", "refused"], "{second} on an empty branch: {is_empty}");
    }
}

#[tokio::test]
async fn a_change_that_is_admitted_during_the_split_waits_in_the_new_partition() {
    // The first admission has only read. The second has passed all its guards.
    let moments = [(At::Named("admit.insert_waiting_rows"), false), (At::BeforeCommit, true)];
    for ((at, split_waits), has_target) in moments.into_iter().flat_map(|moment| [(moment, true), (moment, false)]) {
        let world = with_apps().await;
        if has_target {
            world.admitted(tag(&[STAGE], "v1")).await;
        }
        let pause = Pause::new("admit", at);
        let sent = admit(tag(&[PROD], "v1"));
        let paused = world.store_probed(pause.clone());
        let store = world.store();
        let operation = sent.operation.clone();
        let admitting = tokio::spawn(async move { paused.run(&sent).await });
        pause.reached().await;
        let split = tokio::spawn(async move { store.run(&splitting("prod")).await });
        if split_waits {
            world.until_a_lock_is_awaited().await;
            pause.release();
        }
        assert_eq!(within("the split", split).await.expect("no panic").expect("an outcome").name(), "done");
        pause.release();
        let admitted = within("the admission", admitting).await.expect("no panic").expect("an outcome");
        assert!(matches!(admitted, AdmitOutcome::Admitted(_)), "{admitted:?}");
        assert_eq!(partition_of(&world, &operation).await, "prod", "{at:?}, with its target: {has_target}");
        assert_eq!(round(&world, "prod").await.1, [operation]);
        world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_change_that_creates_its_target_waits_for_the_end_of_the_split() {
    let world = with_apps().await;
    let pause = Pause::new("split_partition", At::BeforeCommit);
    let paused = world.store_probed(pause.clone());
    let split = tokio::spawn(async move { paused.run(&splitting("prod")).await });
    pause.reached().await;

    let sent = admit(tag(&[PROD], "v1"));
    let operation = sent.operation.clone();
    let store = world.store();
    let admitting = tokio::spawn(async move { store.run(&sent).await });
    world.until_a_lock_is_awaited().await;
    pause.release();

    assert_eq!(within("the split", split).await.expect("no panic").expect("an outcome").name(), "done");
    assert_eq!(within("the admission", admitting).await.expect("no panic").expect("an outcome").name(), "admitted");
    assert_eq!(partition_of(&world, &operation).await, "prod");
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_split_waits_for_a_change_of_a_target_that_was_created_meanwhile() {
    let world = with_apps().await;
    let before_gate = Pause::new("split_partition", At::Named("names.take_gate"));
    let paused = world.store_probed(before_gate.clone());
    let split = tokio::spawn(async move { paused.run(&splitting("prod")).await });
    before_gate.reached().await;
    world.admitted(tag(&[STAGE], "v1")).await;

    let before_commit = Pause::new("admit", At::BeforeCommit);
    let paused = world.store_probed(before_commit.clone());
    let sent = admit(tag(&[PROD], "v1"));
    let operation = sent.operation.clone();
    let admitting = tokio::spawn(async move { paused.run(&sent).await });
    before_commit.reached().await;
    before_gate.release();
    world.until_a_lock_is_awaited().await;
    before_commit.release();

    assert_eq!(within("the admission", admitting).await.expect("no panic").expect("an outcome").name(), "admitted");
    assert_eq!(within("the split", split).await.expect("no panic").expect("an outcome").name(), "done");
    assert_eq!(partition_of(&world, &operation).await, "prod");
    world.assert_invariants().await;
}
