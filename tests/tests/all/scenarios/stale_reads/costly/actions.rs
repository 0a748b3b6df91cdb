//! An action does not undo what another operator has done since its read.

use muster_tests::{World, grant};

use crate::scenarios::stale_reads::*;

#[tokio::test]
async fn adopt_records_no_access_in_a_partition_that_was_closed_meanwhile() {
    let journey = team("ann").await;
    let closing = done(&journey, "set_partition", json!({ "partition": "default", "closed": true }));

    let answer = interrupted(&journey, before("adopt"), adopt, closing).await;

    assert!(answer["refused"].to_string().contains("their partition has changed"), "{answer}");
    assert_eq!(journey.world.count("binding").await, 0);
}

#[tokio::test]
async fn adopt_does_not_take_a_target_that_another_partition_got_meanwhile() {
    let mut journey = team("").await;
    journey.world = journey.world.with_partition("other").await;
    let creating = done(&journey, "set_target", json!({ "target_key": "core", "partition": "other" }));

    interrupted(&journey, before("set_target"), adopt, creating).await;

    assert_eq!(journey.world.count("target WHERE target_key = 'core' AND partition_key = 'other'").await, 1);
}

#[tokio::test]
async fn a_pause_of_all_partitions_does_not_shorten_one_that_began_meanwhile() {
    let journey = Journey::new().await;
    let pause_all = async |relay: &Relay| act(relay, "pause", json!({ "all": true, "until": "2098-01-01T00:00:00Z" })).await;

    interrupted(&journey, before("pause"), pause_all, done(&journey, "pause", json!({ "partition": "default" }))).await;

    assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL AND pause_until IS NULL").await, 1);
}

#[tokio::test]
async fn a_pause_does_not_stop_an_adoption() {
    let journey = team("ann").await;

    interrupted(&journey, before("adopt"), adopt, done(&journey, "pause", json!({ "partition": "default" }))).await;

    assert_eq!(journey.binding_of("ann", "core").await, "ACTIVE");
}

#[tokio::test]
async fn a_removal_ends_no_request_of_a_partition_that_was_opened_meanwhile() {
    for has_batch in [false, true] {
        let journey = Journey::new().await;
        let world = &journey.world;
        if has_batch {
            world.admitted(grant("ann", "db")).await;
            world.claimed("open").await;
        }
        let remove = async |relay: &Relay| act(relay, "remove_partition", json!({ "partition": "default" })).await;
        let others = async {
            done(&journey, "set_partition", json!({ "partition": "default", "closed": false })).await;
            world.admitted(grant("ben", "db")).await;
        };

        let answer = interrupted(&journey, Gap { at: At::AfterCommit, ..before("remove_partition") }, remove, others).await;

        assert!(answer.to_string().contains("an operator has opened default"), "{answer}");
        assert_eq!(world.count("operation WHERE settled_at IS NULL").await, 1 + u64::from(has_batch));
    }
}

/// The order has read the number of the project for `default`, and `other` still has an old name of that project.
#[tokio::test]
async fn a_partition_that_has_moved_meanwhile_keeps_its_new_project() {
    for (moved, passing, order) in [
        ("default", 0, json!({ "partition": "default", "max_requests": 7 })),
        ("other", 1, json!({ "partition": "default", "project": "acme/access" })),
    ] {
        let journey = Journey::with_world(World::new().await.with_partition("other").await).await;
        let world = &journey.world;
        world.sql("UPDATE merge_partition SET project = 'acme/old' WHERE partition_key = 'other'", ()).await;
        let set = async |relay: &Relay| act(relay, "set_partition", order).await;
        let moving = world.sql("UPDATE merge_partition SET project = 'acme/new', project_id = 999 WHERE partition_key = ?", (moved,));

        let answer = interrupted(&journey, Gap { passing, ..before("set_partition") }, set, moving).await;

        assert_eq!(world.count("merge_partition WHERE project = 'acme/new' AND project_id = 999").await, 1, "{answer}");
    }
}
