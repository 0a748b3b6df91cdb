//! A branch that must be up to date: the merge of a sibling is no failure, and no partition starves.

use local::gitlab::MergeMethod;
use model::decide::settle::settlement::{Next, SIBLING_MERGED, infrastructure};
use model::ids::BatchId;
use model::state::{FailCause, TARGET_MOVED};
use muster_tests::*;
use serde_json::json;
use shared::read::claim::turns;
use shared::read::settle::batch;
use shared::transactions::settle::begin_fail::BeginFail;

use super::races::splitting;
use super::{PROD, STAGE, done, end_by, journey, prod, round, tag, with_apps};
use crate::operate::ops::ask;

/// A change waits in `default`, in `prod` and in `test`.
async fn three() -> World {
    let world = with_apps().await;
    for key in ["prod", "test"] {
        assert_eq!(world.run(&splitting(key)).await.name(), "done");
    }
    for path in [STAGE, PROD, "apps/test/shop.yaml"] {
        world.admitted(tag(&[path], "v1")).await;
    }
    world
}

async fn opened(world: &World, partition: &str) -> BatchId {
    let (batch, _) = round(world, partition).await;
    let _ = world.run(&record_merge_request(batch, batch.0)).await;
    batch
}

async fn lose(world: &World, batch: BatchId, code: &str) {
    let _ = world.run(&BeginFail { code: code.to_owned(), ..begin_fail(batch, FailCause::Infrastructure) }).await;
    let _ = world.run(&fail(batch, "settler")).await;
}

/// For `default`, `prod` and `test`: the partition for which it waits, or `-`.
async fn waits(world: &World) -> String {
    let mut all = Vec::new();
    for key in ["default", "prod", "test"] {
        let ahead = turns::ahead_of(&world.store(), &partition_key(key)).await.expect("an answer");
        all.push(ahead.map_or("-".to_owned(), |key| key.to_string()));
    }
    all.join(" ")
}

#[tokio::test]
async fn only_the_merge_of_a_sibling_uses_up_no_attempt() {
    let world = three().await.with_partition("elsewhere").await.with_target("far", "elsewhere", None).await;
    world.sql("UPDATE merge_partition SET infra_attempts = 1", ()).await;
    let outdated =
        async |id| infrastructure(&batch::find(&world.store(), id).await.expect("an answer").expect("a batch").state(), "needs_rebase");
    let first = opened(&world, "prod").await;
    let winner = opened(&world, "default").await;
    let _ = world.run(&succeed(winner, "settler")).await;
    assert_eq!(outdated(first).await, Next::BeginFail { cause: FailCause::Infrastructure, code: SIBLING_MERGED });
    lose(&world, first, SIBLING_MERGED).await;
    assert_eq!(world.count("merge_batch_request WHERE infra_attempts + content_attempts > 0").await, 0);
    assert_eq!(world.count(&format!("outbox WHERE kind = 'start_round' AND batch_id IN ({first}, {winner})")).await, 2);

    world.admitted(grant("ann", "far")).await;
    opened(&world, "elsewhere").await;
    assert_eq!(outdated(opened(&world, "prod").await).await, Next::Block { code: "infra_attempts_exhausted" });
}

#[tokio::test]
async fn partitions_that_have_lost_take_their_turns_in_order() {
    let world = three().await;
    assert_eq!(waits(&world).await, "- - -");
    for key in ["test", "prod"] {
        lose(&world, opened(&world, key).await, SIBLING_MERGED).await;
    }
    assert_eq!(waits(&world).await, "test test -");
    lose(&world, round(&world, "test").await.0, TARGET_MOVED).await;
    let batch = opened(&world, "test").await;
    assert_eq!(waits(&world).await, "test test -");
    let _ = world.run(&succeed(batch, "settler")).await;
    assert_eq!(waits(&world).await, "prod - prod");
    assert_eq!(turns::behind(&world.store(), &partition_key("test")).await.expect("an answer").len(), 3);

    // A partition that cannot use its turn holds up nobody.
    world.sql("UPDATE merge_partition SET pause_reason = 'a test', pause_by = 'ann' WHERE partition_key = 'prod'", ()).await;
    assert_eq!(waits(&world).await, "- - -");
    world.sql("UPDATE merge_partition SET pause_reason = NULL, pause_by = NULL", ()).await;
    let batch = opened(&world, "prod").await;
    let an_hour_later = turns::ahead_of(&world.store_in(3_601).await, &partition_key("default")).await.expect("an answer");
    assert_eq!((waits(&world).await.as_str(), an_hour_later), ("prod - prod", None));
    let _ = world.run(&block(batch)).await;
    assert_eq!(waits(&world).await, "- - -");
}

/// Otherwise the new requests would get each turn, and a faster sibling would outdate each batch of suspects.
#[tokio::test]
async fn suspects_keep_their_turn_after_the_merge_of_a_sibling() {
    let world = three().await;
    world.admitted(tag(&["apps/prod/bank.yaml"], "v1")).await;
    end_by(&world, round(&world, "prod").await.0, FailCause::Content).await;
    let new = world.admitted(tag(&["apps/prod/new.yaml"], "v1")).await;
    let (batch, suspects) = round(&world, "prod").await;
    assert!(!suspects.contains(&new));
    lose(&world, batch, SIBLING_MERGED).await;
    assert_eq!(round(&world, "prod").await.1, suspects);
}

#[tokio::test]
async fn a_partition_whose_commit_comes_too_late_three_times_gets_a_turn_for_its_commit() {
    let world = three().await;
    for expected in ["- - -", "- - -", "prod - prod"] {
        lose(&world, round(&world, "prod").await.0, TARGET_MOVED).await;
        assert_eq!(waits(&world).await, expected);
    }
    opened(&world, "prod").await;
    assert_eq!(waits(&world).await, "- - -");
}

#[tokio::test]
async fn the_commands_and_the_doctor_say_that_a_split_does_not_pay() {
    let journey = journey().await;
    let warns = async || ask(&journey, json!({ "action": "doctor" })).await.to_string().contains("do not pay");
    journey.forge.set_knobs(|knobs| knobs.project.merge_method = MergeMethod::RebaseMerge);
    assert!(!warns().await);
    let split = done(&journey, "split_partition", prod()).await;
    let set = done(&journey, "set_partition", json!({ "partition": "prod", "max_requests": 9 })).await;
    assert!([&split, &set].iter().all(|answer| answer["warnings"].to_string().contains("do not pay")) && warns().await, "{split} {set}");

    // The forge does not show the setting, but the batches do.
    journey.forge.set_knobs(|knobs| knobs.project.merge_method = MergeMethod::Merge);
    assert!(!warns().await);
    journey.world.admitted(tag(&[PROD], "v1")).await;
    lose(&journey.world, round(&journey.world, "prod").await.0, SIBLING_MERGED).await;
    assert!(warns().await);
    journey.world.admitted(tag(&[STAGE], "v1")).await;
    let held = claim_round::handle(&journey.relay, json!({ "partition": "default" }), muster_tests::journey::stop_at()).await;
    assert_eq!(held.expect("an answer").rounds[0].outcome, "held_back");
}
