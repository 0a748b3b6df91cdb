//! The statements for jobs that wait behind a review: those of one read, times the reads that the command makes in an hour.

use std::time::Duration;

use api::Waits;
use api::pace::Awaited;
use model::rules::{FILE, Identity};
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::rules::person;
use muster_tests::{goals, set};
use sweep::Extent;

use super::meter::cost;
use crate::http::Api;
use crate::places::push;

const JOBS: u64 = 300;
const RULES: &str = "rules: [{name: all, actions: change, targets: '*', subjects: '*', paths: access/, callers: everyone, approvers: bob}]";

/// The rounds and sweeps of a minute, with the settings of `muster setup`.
pub async fn minute(journey: &Journey) {
    for extent in [Extent::Full, Extent::Light, Extent::Light, Extent::Light, Extent::Light, Extent::Light] {
        assert_eq!(sweep::run(&journey.relay, extent, Duration::ZERO, stop_at()).await.problems, [""; 0]);
    }
    journey.round().await;
}

fn reads_in_an_hour(awaited: Awaited) -> u64 {
    let moments = std::iter::successors(Some(Duration::ZERO), |so_far| Some(*so_far + awaited.pause(*so_far)));
    moments.take_while(|so_far| so_far.as_secs() < 3_600).count() as u64
}

#[tokio::test]
async fn an_hour_of_300_waiting_jobs_reaches_its_goal() {
    let journey = Journey::new().await;
    journey.forge.set_knobs(|knobs| knobs.project.approvals_required = 1);
    push(&journey, &[(FILE, RULES), ("access/apps/a.yaml", "tag: v1\n"), ("access/apps/b.yaml", "tag: v1\n")]).await;
    let member = journey.world.admitted(set("a", &[("tag", "v2")])).await;
    let batch = journey.claimed().await;
    until("the review", async || {
        let _ = journey.settle(batch).await;
        (journey.world.count("merge_batch WHERE step = 'waits_for_approval'").await == 1).then_some(())
    })
    .await;
    let behind = journey.world.admitted(set("b", &[("tag", "v2")])).await;
    journey.world.set_rules(RULES).await;
    let api = Api::of(&journey.world);
    let store = &journey.relay.store;
    // A job's token names no person.
    let job = Identity { is_operator: true, person: None, ..person("job") };
    let of_batch = cost(store, api.call(&job, "GET", &format!("/batches/{batch}"), None)).await.statements;
    let mut of_job = 0;
    for request in [member, behind] {
        let path = format!("/requests/{request}");
        let waits: Waits = serde_json::from_value(api.call(&job, "GET", &path, None).await.body["waits"].take()).expect("a reason");
        let reads = reads_in_an_hour(Awaited::of(Some(&waits)));
        let of_read = cost(store, api.call(&job, "GET", &path, None)).await.statements;
        println!("{reads} reads of {of_read} statements");
        of_job = of_job.max(reads * of_read + of_batch);
    }
    let of_server = 60 * cost(store, minute(&journey)).await.statements;
    goals::at_most("statements an hour for 300 jobs in `--wait` behind a review", JOBS * of_job + of_server, 300_000);
}
