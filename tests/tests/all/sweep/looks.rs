//! When sweeps, rounds and reminders look at a batch.

mod due;

use std::time::Duration;

use adapters::outbound::reminder;
use local::gitlab::PipelinePlan;
use model::ids::BatchId;
use muster_tests::deadline::until;
use muster_tests::grant;
use muster_tests::journey::{Journey, stop_at};
use pipeline::relay::Relay;
use pipeline::settlement::Progress;
use serde_json::json;
use shared::transactions::settle::note_look::{Found, NoteLook, NoteLookOutcome};
use sweep::Extent;

/// `sweep_every_s` of `muster setup`.
const PERIOD: Duration = Duration::from_secs(10);

/// A batch whose pipeline runs. The batch before it took five minutes.
struct Running {
    journey: Journey,
    batch: BatchId,
    claimed_s: u64,
}

impl Running {
    async fn new() -> Self {
        let journey = Journey::new().await;
        journey.world.admitted(grant("ann", "db")).await;
        let first = journey.claimed().await;
        journey.armed(first).await;
        journey.settle_until(first, Progress::Succeeded).await;
        journey.world.sql("UPDATE merge_batch SET created_at = settled_at - INTERVAL 300 SECOND", ()).await;

        journey.forge.set_pipeline(PipelinePlan::Hang);
        journey.world.admitted(grant("bob", "db")).await;
        let batch = journey.claimed().await;
        journey.armed(batch).await;
        until("a running pipeline", async || {
            assert_eq!(journey.settle(batch).await, Progress::Waiting);
            (journey.world.count("merge_batch WHERE step = 'pipeline_underway'").await == 1).then_some(())
        })
        .await;

        let claimed_s: u64 = journey.world.scalar("SELECT CAST(UNIX_TIMESTAMP() AS UNSIGNED)", ()).await;
        let begin = "UPDATE merge_batch SET created_at = FROM_UNIXTIME(?), runs_since = created_at, progress_at = created_at WHERE id = ?";
        journey.world.sql(begin, (claimed_s, batch)).await;
        Self { journey, batch, claimed_s }
    }

    /// A process whose clock stands at this time after the claim.
    fn at(&self, age_s: u64) -> Relay {
        let store = self.journey.world.store_with(|options| options.session.push(format!("timestamp = {}", self.claimed_s + age_s)));
        Relay { store, ..self.journey.relay.clone() }
    }

    /// The times of the looks, if two servers sweep at the same moments.
    async fn looks_of_sweeps_s(&self, first_s: u64, last_s: u64) -> Vec<u64> {
        let mut looks = Vec::new();
        for age_s in (first_s..=last_s).step_by(10) {
            let relay = self.at(age_s);
            let run = || sweep::run(&relay, Extent::Light, PERIOD, stop_at());
            let (one, other) = tokio::join!(run(), run());
            looks.extend((0..one.batches.looked_at + other.batches.looked_at).map(|_| age_s));
        }
        looks
    }

    fn branch(&self) -> String {
        self.journey.forge.merge_requests().pop().expect("a merge request").source_branch
    }

    /// Whether the work reads the merge request.
    async fn looks(&self, work: impl Future) -> bool {
        self.journey.forge.clear_calls();
        work.await;
        self.journey.forge.count_calls("GET", "merge_requests/2") > 0
    }

    async fn looks_after_hint(&self, age_s: u64, body: &str) -> bool {
        self.looks(settle::settle_hints(&self.at(age_s), vec![settle::Hint { body, id: None }], stop_at())).await
    }
}

#[tokio::test]
async fn timers_share_one_look_a_minute_until_the_pipeline_can_end() {
    let running = Running::new().await;
    running.journey.world.admitted(grant("cleo", "db")).await;
    assert_eq!(running.looks_of_sweeps_s(10, 80).await, [10, 60]);

    let relay = running.at(90);
    assert!(!running.looks_after_hint(90, &reminder(Some(7), &running.branch())).await);
    assert!(!running.looks(claim_round::run_rounds(&relay, claim_round::Order::scheduled(), stop_at())).await);
    assert!(running.looks(claim_round::handle(&relay, json!({}), stop_at())).await, "an operator's round looks");
    assert!(running.looks(sweep::handle(&relay, json!({}), stop_at())).await, "an operator's sweep looks");

    assert_eq!(running.looks_of_sweeps_s(150, 230).await, [150, 200, 210, 220, 230]);
}

#[tokio::test]
async fn each_webhook_causes_a_look_and_then_sweeps_look_once_a_minute() {
    let running = Running::new().await;
    let hint = json!({ "v": 1, "project_id": 7, "source_branch": running.branch(), "kind": "pipeline" }).to_string();
    assert!(running.looks_after_hint(239, &hint).await);
    assert!(running.looks_after_hint(240, &hint).await);
    assert_eq!(running.looks_of_sweeps_s(250, 310).await, [300]);
}

#[tokio::test]
async fn a_due_look_is_taken_once_and_only_for_an_active_batch() {
    let Running { journey, batch, .. } = Running::new().await;
    let due = Found::Due { last_look_at: None };
    let take = NoteLook { batch, found: due.clone() };
    assert_eq!([journey.world.run(&take).await, journey.world.run(&take).await], [NoteLookOutcome::Noted, NoteLookOutcome::Unchanged]);

    let ended = BatchId(journey.world.scalar("SELECT MIN(id) FROM merge_batch", ()).await);
    for found in [due, Found::Hint { is_of_pipeline: true }] {
        assert_eq!(journey.world.run(&NoteLook { batch: ended, found }).await, NoteLookOutcome::Unchanged);
    }
}
