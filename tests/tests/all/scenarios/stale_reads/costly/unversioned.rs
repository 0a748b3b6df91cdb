//! The commands that carry no version do no harm after a change.

use model::rules::FILE;
use muster_tests::rules::person;
use muster_tests::{World, grant, partition_key, revoke, withdraw};
use shared::transactions::sweep::purge::PurgeContents;

use crate::places::push;
use crate::scenarios::stale_reads::*;
use crate::values::costly::incidents::{sent, shop, text};
use crate::values::{SHOP, job};

async fn turn_rules_on(journey: &Journey) {
    let rules = "rules: [{name: db, actions: grant, targets: db, callers: everyone, approvers: bob, review_every: 90d}]";
    push(journey, &[(FILE, rules)]).await;
    journey.world.set_rules(rules).await;
}

#[tokio::test]
async fn a_replaced_value_returns_once_and_never_after_a_newer_one() {
    let build = |number: u64| job(number, &[("tag", &format!("v{number}"))]);
    for (newer, tag) in [(None, "v2"), (Some(build(4)), "v4")] {
        let journey = shop().await;
        sent(&journey, build(2)).await;
        let _ = journey.world.run(&withdraw(&sent(&journey, build(3)).await)).await;
        let prepare = async |relay: &Relay| relay.prepare_round(&partition_key("default"), stop_at()).await.expect("the database answers");
        let others = async {
            if let Some(newer) = newer {
                sent(&journey, newer).await;
            }
            finish(&journey).await;
        };

        let has_sent = interrupted(&journey, before("send_again"), prepare, others).await;

        finish(&journey).await;
        assert_eq!((has_sent, file(&journey, SHOP)), (false, text(tag, "one")));
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn an_access_that_is_granted_again_during_a_purge_can_be_revoked() {
    let journey = Journey::new().await;
    land(&journey, grant("ann", "db")).await;
    land(&journey, revoke("ann", "db")).await;
    // An open effect of a batch keeps its contents.
    journey.world.sql("UPDATE outbox SET delivered_at = CURRENT_TIMESTAMP(6) WHERE delivered_at IS NULL", ()).await;
    let purge = async |relay: &Relay| relay.store.run(&PurgeContents { after: None, dry_run: false }).await.expect("an outcome");
    let gap = Gap { at: At::Named("purge.delete_kept_rows"), ..before("purge_contents") };
    let has_access = || journey.file_on_main("access/db/ann.json").is_some();

    let purged = interrupted(&journey, gap, purge, land(&journey, grant("ann", "db"))).await;

    assert_eq!((purged.contents, has_access()), (2, true));
    land(&journey, revoke("ann", "db")).await;
    assert!(!has_access());
}

/// The first sweep stops before the last statement, which stores the event.
#[tokio::test]
async fn two_sweeps_announce_an_end_or_a_review_once() {
    for (transaction, last) in [("announce_ends", 2), ("announce_overdue", 4), ("announce_due", 2)] {
        let journey = Journey::new().await;
        let world = &journey.world;
        land(&journey, grant("ann", "db")).await;
        world.sql("UPDATE binding SET confirmed_at = created_at - INTERVAL 1 YEAR, expires_at = NOW(6) + INTERVAL 2 DAY", ()).await;
        world.sql("UPDATE operation SET settled_at = settled_at - INTERVAL 1 YEAR", ()).await;
        turn_rules_on(&journey).await;
        let gap = Gap { at: At::Statement(last), ..before(transaction) };

        let report = interrupted(&journey, gap, sweep, async { drop(journey.sweep().await) }).await;

        assert_eq!(report["problems"], json!([]), "{transaction}");
        for event in ["access.ending", "review.overdue", "review.due"] {
            assert_eq!(world.count(&format!("outbox WHERE dedup_key LIKE '{event}%'")).await, 1, "{transaction}: {event}");
        }
    }
}

/// The target opens again. Ann's proposal is then approved, Ben's is still open, and Cy's is new.
#[tokio::test]
async fn a_sweep_ends_only_the_proposals_that_are_open_since_the_closing() {
    let journey = Journey::with_world(World::new().await.with_target("db", "default", None).await).await;
    let world = &journey.world;
    turn_rules_on(&journey).await;
    let of_ann = world.proposed(&person("ann"), grant("ann", "db")).await;
    let of_ben = world.proposed(&person("ben"), grant("ben", "db")).await;
    let mut of_cy = None;
    world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6)", ()).await;
    let others = async {
        done(&journey, "set_target", json!({ "target_key": "db", "closed": false })).await;
        let _ = world.approve(&of_ann, "bob").await;
        of_cy = Some(world.proposed(&person("cy"), grant("cy", "db")).await);
    };

    let report = interrupted(&journey, before("end_proposal"), sweep, others).await;

    assert_eq!((&report["ended_proposals"], &report["problems"]), (&json!(1), &json!([])));
    for proposal in [of_ben, of_cy.expect("a proposal")] {
        let _ = world.approve(&proposal, "bob").await;
    }
    finish(&journey).await;
    assert_eq!(["ann", "ben", "cy"].map(|name| journey.file_on_main(&format!("access/db/{name}.json")).is_some()), [true, false, true]);
    world.assert_invariants().await;
}
