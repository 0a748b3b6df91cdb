//! A settlement records more than the requests of its batch, and others change these accesses meanwhile.

use model::state::FailCause;
use muster_tests::{begin_fail, fail, grant, revoke, withdraw};
use pipeline::settlement::{implied, reconcile};
use shared::read::settle::batch::{self, Batch};

use crate::places::organization;
use crate::scenarios::stale_reads::*;

/// Ann is a member of `org` and `core`, and the batch has this request.
async fn with_batch(request: Request) -> (Journey, Batch) {
    let journey = with_places(organization(), &[("org.yaml", "members: [ann]\n"), (CORE, "members: [ann]\n")]).await;
    adopt(&journey.relay).await;
    journey.world.admitted(request).await;
    let batch = batch::find(&journey.relay.store, journey.claimed().await).await.expect("an answer").expect("a batch");
    (journey, batch)
}

async fn record(relay: &Relay, batch: &Batch) {
    implied::record(&relay.store, batch, &[]).await.expect("the database answers");
}

async fn ask_and_withdraw(journey: &Journey, request: Request) {
    let _ = journey.world.run(&withdraw(&journey.world.admitted(request).await)).await;
}

#[tokio::test]
async fn a_slow_settlement_does_not_revoke_an_access_that_was_granted_again() {
    let (journey, batch) = with_batch(revoke("ann", "org")).await;
    let others = async {
        land(&journey, revoke("ann", "core")).await;
        land(&journey, grant("ann", "core")).await;
    };

    interrupted(&journey, before("admit"), async |relay| record(relay, &batch).await, others).await;

    assert_eq!(journey.binding_of("ann", "core").await, "ACTIVE");
}

#[tokio::test]
async fn a_settlement_reads_a_changed_access_again() {
    for (asked, command, other, status) in
        [(revoke("ann", "org"), "admit", revoke("ann", "core"), "REVOKING"), (grant("ben", "core"), "adopt", grant("ben", "org"), "ACTIVE")]
    {
        let (journey, batch) = with_batch(asked).await;

        interrupted(&journey, before(command), async |relay| record(relay, &batch).await, ask_and_withdraw(&journey, other.clone())).await;

        assert_eq!(journey.binding_of(other.subject.as_str(), other.target.as_str()).await, status);
    }
}

#[tokio::test]
async fn a_late_merge_does_not_revoke_an_access_that_was_granted_again() {
    let journey = team("").await;
    let world = &journey.world;
    world.admitted(endless("ann", "reader")).await;
    let id = world.claimed("late").await;
    let _ = world.run(&begin_fail(id, FailCause::Infrastructure)).await;
    let _ = world.run(&fail(id, "settler")).await;
    land(&journey, revoke("ann", "core")).await;
    let batch = batch::find(&journey.relay.store, id).await.expect("an answer").expect("a batch");
    let merged_late = async |relay: &Relay| reconcile(&relay.store, &batch, "a".repeat(40), &[]).await.expect("the database answers");

    interrupted(&journey, before("admit"), merged_late, land(&journey, endless("ann", "reader"))).await;

    assert_only_readers(&journey, "ann").await;
}
