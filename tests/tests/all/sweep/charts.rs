//! The charts count each merge once, before and after the sweep has added it to the tally.

use muster_tests::probes::{At, Pause};
use muster_tests::*;
use shared::read::operate::history::history;
use shared::transactions::sweep::tally_merges::{TallyMerges, TallyOutcome};

use crate::http::{Api, OLGA};

async fn merge(world: &World, name: &str) {
    world.admitted(grant(name, "db")).await;
    let _ = world.run(&succeed(world.claimed(name).await, "a test")).await;
}

async fn merged(world: &World, partition: &str) -> u64 {
    history(&world.store(), Some(&partition_key(partition)), 5).await.expect("the days").days.iter().map(|day| day.merged).sum()
}

#[tokio::test]
async fn two_sweeps_count_each_merge_once() {
    let world = World::new().await;
    let steps = [("ann", "tally_merges.insert_first_position"), ("ben", "tally_merges.move_read_position")];
    for (count, (name, guard)) in (1..).zip(steps) {
        merge(&world, name).await;
        let at_merge: String = world.scalar("SELECT CONCAT('timestamp = ', UNIX_TIMESTAMP(MAX(updated_at)) + 1) FROM operation", ()).await;
        let early = world.store_with(|options| options.session.push(at_merge)).run(&TallyMerges).await;
        assert_eq!(early.expect("an outcome"), TallyOutcome::NothingNew, "an earlier merge may not be committed yet");
        assert_eq!(merged(&world, "default").await, count);
        let later = world.clock_in(120).await;
        let pause = Pause::new("tally_merges", At::Named(guard));
        let slow = world.store_with(|options| {
            options.session.push(later.clone());
            options.probe = Some(pause.clone());
        });
        let slow = tokio::spawn(async move { slow.run(&TallyMerges).await });
        pause.reached().await;
        assert_eq!(world.store_in(120).await.run(&TallyMerges).await.expect("an outcome"), TallyOutcome::Counted);
        // Without its guard, the slow sweep would now move the position back.
        world.sql("UPDATE tally_position SET counted_until = counted_until + INTERVAL 1 MICROSECOND", ()).await;
        pause.release();
        assert_eq!(slow.await.expect("no panic").expect("an outcome"), TallyOutcome::NothingNew);
        assert_eq!([merged(&world, "default").await, merged(&world, "other").await], [count, 0]);
    }
    world.age(40).await;
    merge(&world, "cy").await;
    world.age(1).await;
    assert_eq!(world.run(&TallyMerges).await, TallyOutcome::Counted);
    assert_eq!([merged(&world, "default").await, world.count("merge_tally").await], [1, 1]);
}

#[tokio::test]
async fn a_removal_by_hand_is_not_counted_or_listed_as_a_request() {
    let world = World::new().await;
    merge(&world, "ann").await;
    world.sql("UPDATE operation SET code = 'absent', requested_by = 'muster:branch'", ()).await;
    assert_eq!(merged(&world, "default").await, 0);
    assert_eq!(world.store_in(120).await.run(&TallyMerges).await.expect("an outcome"), TallyOutcome::Counted);
    assert_eq!(merged(&world, "default").await, 0);
    for (query, listed) in [("text=ann", 1), ("text=ann&adopted=false", 0), ("adopted=false", 0)] {
        let page = Api::of(&world).get(OLGA, &format!("/requests?{query}")).await;
        assert_eq!(page.each("requests", "subject_id").len(), listed, "{query}");
    }
}
