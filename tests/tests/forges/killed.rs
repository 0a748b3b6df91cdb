//! `kill -9` of Muster's functions at each of their calls to Gitea.
//!
//! The first batch is not disturbed, and shows which calls each function makes. For batch n, each function dies at its call n.

use std::collections::VecDeque;

use adapters::forge::ForgeKind;
use local::gitea::User;
use muster_tests::crash::parent::{self, End};
use muster_tests::crash::stop_points::FORGE;
use muster_tests::crash::{Function, Halt, Plan, child};
use muster_tests::journey::order;
use serde_json::{Value, json};

use crate::site::{CLOSE_CALL, MERGE_CALL, Site, UNCERTAIN_S};

/// A function makes about 30 calls.
const INVOCATIONS_MAX: u32 = 100;

#[tokio::test]
#[ignore = "this is the process that the others kill"]
async fn the_process_that_is_killed() {
    child::run().await;
}

/// A function that dies at another call in each invocation.
struct Victim {
    function: Function,
    /// The labels of the remaining boundaries, each with the number of its occurrence. `None` before the first invocation.
    left: Option<VecDeque<(String, u32)>>,
    /// Boundaries at which it must still die, even if some invocations do not reach them.
    required: Vec<String>,
    invocations: u32,
}

impl Victim {
    fn new(function: Function, writing_calls: &[&str]) -> Self {
        let required = writing_calls.iter().map(|call| format!("{FORGE}{call}: after")).collect();
        Self { function, left: None, required, invocations: 0 }
    }

    fn is_done(&self) -> bool {
        self.left.as_ref().is_some_and(VecDeque::is_empty) && self.required.is_empty()
    }

    /// Runs the function as a process. It survives if it needs fewer calls than the first time.
    async fn invoke(&mut self, site: &Site, event: Value) {
        let folder = tempfile::tempdir().expect("a temporary folder");
        self.invocations += 1;
        assert!(self.invocations < INVOCATIONS_MAX || self.is_done(), "{:?} never reaches {:?}", self.function, self.required);
        let missed = self.required.first().map(|label| (label.clone(), 1));
        let (label, occurrence) = self.left.as_mut().and_then(|left| left.pop_front().or(missed)).unzip();
        let gitea = site.repository.gitea();
        let plan = Plan {
            function: self.function,
            event,
            database_url: site.world.url().to_owned(),
            session: Vec::new(),
            forge: ForgeKind::Gitea.key().to_owned(),
            forge_url: gitea.url().to_owned(),
            forge_token: gitea.token(User::Muster).to_owned(),
            log: folder.path().join("boundaries"),
            spool: folder.path().join("events"),
            halt: occurrence.map(|at| (at, Halt::Kill)),
            only: label.clone(),
            failing_call: None,
        };
        let end = parent::run(&plan).await;
        println!("{:?}, {label:?} {occurrence:?}: {end:?}", self.function);
        self.left.get_or_insert_with(|| places_to_die(&parent::boundaries(&plan.log)));
        if end == End::Killed {
            self.required.retain(|required| Some(required) != label.as_ref());
            site.world.assert_invariants().await;
            site.world.age_seconds(UNCERTAIN_S).await;
        }
    }
}

/// After each call. Also before a call that follows a transaction, because only then the state differs from that after the last call.
fn places_to_die(boundaries: &[String]) -> VecDeque<(String, u32)> {
    let mut places = VecDeque::new();
    for (at, label) in boundaries.iter().enumerate().filter(|(_, label)| label.starts_with(FORGE)) {
        let mut since_last_call = boundaries[..at].iter().rev().take_while(|earlier| !earlier.starts_with(FORGE));
        if label.ends_with(": after") || since_last_call.any(|earlier| earlier.ends_with("after COMMIT")) {
            places.push_back((label.clone(), boundaries[..=at].iter().filter(|other| *other == label).count() as u32));
        }
    }
    places
}

#[tokio::test]
async fn a_request_lands_once_after_a_death_at_each_call() {
    let site = Site::new().await;
    let mut round = Victim::new(Function::ClaimRound, &["make the commit", "open the pull request"]);
    let mut settle = Victim::new(Function::Settle, &[MERGE_CALL]);
    let mut sweep = Victim::new(Function::Sweep, &["delete the branch"]);
    let mut subjects = Vec::new();
    while !(round.is_done() && settle.is_done() && sweep.is_done()) {
        let subject = format!("s{:02}", subjects.len());
        let request = site.grant(&subject).await;
        subjects.push(subject);
        round.invoke(&site, json!({})).await;
        let batch = site.opened().await;
        site.check().await;
        settle.invoke(&site, site.hint(&batch)).await;
        site.end(&batch).await;
        assert_eq!(site.status_of(&request).await, "MERGED", "{:?}", site.codes().await);
        site.world.age_seconds(3_600).await;
        if !sweep.is_done() {
            sweep.invoke(&site, json!({})).await;
        }
        site.clean_up().await;
    }
    site.assert_landed(&subjects.iter().map(String::as_str).collect::<Vec<_>>()).await;
    assert_eq!(site.repository.pull_requests().await.expect("a list").len(), subjects.len());
}

#[tokio::test]
async fn an_abort_is_completed_after_a_death_at_each_call() {
    let site = Site::new().await;
    let mut ops = Victim::new(Function::Ops, &[CLOSE_CALL]);
    while !ops.is_done() {
        let request = site.grant("ann").await;
        let batch = site.opened().await;
        // The operator repeats an order that was not recorded.
        while site.batch(batch.id).await.may_proceed() {
            ops.invoke(&site, order("abort", json!({ "batch_id": batch.id }))).await;
        }
        site.end(&batch).await;
        assert_eq!(site.status_of(&request).await, "REJECTED");
    }
    site.assert_landed(&[]).await;
}
