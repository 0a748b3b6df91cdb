//! One cell of the matrix: a story, an answer of the forge, and the boundary at which the process is killed.

use std::path::{Path, PathBuf};
use std::sync::Arc;

use local::gitlab::MrState;
use pipeline::relay::Relay;
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};
use shared::StoreOptions;

use super::answers::ForgeBehaviour;
use super::hints;
use super::parent::{self, End};
use super::plan::{Function, Halt, Plan};
use super::spool::Spool;
use super::stop_points::{RETRY_AFTER, StopPoints};
use super::story::{Invocation, Story, step};
use super::verdict::{self, Findings};
use crate::commands::REQUESTER;
use crate::deadline::DEADLINE;
use crate::forge::TOKEN;
use crate::journey::{Journey, stop_at};
use crate::world::patient;

/// Time between two steps of the recovery, on the database's clock: longer than a lease and than every back-off.
const STEP_S: i64 = 100;
/// At rest, the sweep searches for merge requests without a batch once in this time.
const ORPHAN_SEARCH_S: i64 = 15 * 60;
/// Most steps of the recovery. A request that has not ended by then never ends.
const LOOKS: i64 = 80;
/// A pause after a 429 that outlasts the process, and that is over at the first step of the recovery.
const LONG_LIMIT_S: u64 = DEADLINE.as_secs();

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Cell {
    pub story: Story,
    pub answer: ForgeBehaviour,
    /// Number of the call that gets this answer, counted from 1; any if the answer is `Ok`.
    pub call: u32,
    /// The boundary at which the process is killed, counted from 1; `None`: it runs to its end.
    pub boundary: Option<u32>,
}

/// Result of a cell.
pub struct Outcome {
    pub end: End,
    /// Every boundary that the process reached.
    pub boundaries: Vec<String>,
    pub verdict: Findings,
}

impl Cell {
    /// Invokes the function, kills it, lets the other functions continue, and checks the final state.
    pub async fn run(self) -> Outcome {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let (journey, invocation, plan) = self.prepare(folder.path()).await;
        let end = parent::run(&plan).await;
        journey.forge.clear_faults();
        // A late call takes effect before the recovery in half of the cells, and after it in the others.
        if self.boundary.is_some_and(|at| at % 4 < 2) {
            journey.forge.release_held_calls().await;
        }
        self.story.meanwhile(&journey).await;
        let recovery = Recovery { journey: &journey, invocation: &invocation, spool: &plan.spool };
        // Half of the killed functions are invoked again. For the other half, the sweep does the work.
        let again = self.story.is_always_repeated() || self.boundary.is_some_and(|at| at % 2 == 0);
        let first_step = if again { FirstStep::InvokeAgain } else { FirstStep::Sweep };
        let mut at = recovery.run(first_step, invocation.ahead_s).await;
        if journey.forge.release_held_calls().await {
            at = recovery.run(FirstStep::Sweep, at).await;
        }
        let verdict = verdict::of(&journey, self.story, &plan.spool, at - invocation.ahead_s).await;
        Outcome { end, boundaries: parent::boundaries(&plan.log), verdict }
    }

    /// Only invokes the function, and returns the boundaries that it passes.
    pub async fn boundaries(self) -> Vec<String> {
        let folder = tempfile::tempdir().expect("a temporary folder");
        let (_journey, _, plan) = self.prepare(folder.path()).await;
        parent::run(&plan).await;
        parent::boundaries(&plan.log)
    }

    async fn prepare(self, folder: &Path) -> (Journey, Invocation, Plan) {
        let journey = Journey::new().await;
        journey.forge.stop_clock();
        let invocation = self.story.prepare(&journey).await;
        // If the clock of a process is ahead, it stands still. So only the other processes try a failed call again.
        let tries_again = invocation.ahead_s == 0;
        let fault = self.answer.fault(self.call, if tries_again { RETRY_AFTER.as_secs() } else { LONG_LIMIT_S });
        let plan = Plan {
            halt: self.boundary.map(|at| (at, Halt::Kill)),
            failing_call: (tries_again && fault.is_some()).then_some(self.call),
            ..plan(&journey, &invocation, folder.join("boundaries"), folder.join("events")).await
        };
        if let Some(fault) = fault {
            journey.forge.inject(fault);
        }
        (journey, invocation, plan)
    }
}

/// The plan of a process that is not stopped.
pub async fn plan(journey: &Journey, invocation: &Invocation, log: PathBuf, spool: PathBuf) -> Plan {
    Plan {
        function: invocation.function,
        event: invocation.event.clone(),
        database_url: journey.world.url().to_owned(),
        session: if invocation.ahead_s == 0 { Vec::new() } else { vec![journey.world.clock_in(invocation.ahead_s).await] },
        forge: "gitlab".to_owned(),
        forge_url: journey.forge.url(),
        forge_token: TOKEN.to_owned(),
        log,
        spool,
        halt: None,
        only: None,
        failing_call: None,
    }
}

/// Limits that a slow machine keeps, and these assignments for each session.
pub fn store_options(url: &str, session: &[String]) -> StoreOptions {
    let mut options = patient(url);
    options.session.extend_from_slice(session);
    options
}

/// Everything that continues by itself after a function has died.
struct Recovery<'j> {
    journey: &'j Journey,
    invocation: &'j Invocation,
    spool: &'j Path,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum FirstStep {
    InvokeAgain,
    Sweep,
}

impl Recovery<'_> {
    /// Sweeps and runs rounds until nothing is left to do; returns the seconds by which the clock is then ahead.
    async fn run(&self, first_step: FirstStep, from_s: i64) -> i64 {
        let mut at = from_s;
        for look in 0..LOOKS {
            at += STEP_S;
            step(self.journey).await;
            let relay = self.runner(at).await;
            if first_step == FirstStep::InvokeAgain && look == 0 {
                self.invoke_again(&relay).await;
            }
            // A message that reached the queue is delivered, even if its sender has died.
            if look == 0
                && let Some(event) = hints::event(self.spool)
            {
                let _ = settle::handle(&relay, event, stop_at()).await.expect("an SQS event is answered");
            }
            let _ = sweep::handle(&relay, json!({}), stop_at()).await.expect("a sweep always answers");
            let round = json!({ "detail-type": "Scheduled Event" });
            let _ = claim_round::handle(&relay, round, stop_at()).await.expect("a round always answers");
            if self.is_over().await {
                break;
            }
        }
        // A merge request that is left on the forge now belongs to no batch: the next search must find and close it.
        if self.journey.forge.merge_requests().iter().any(|found| found.state == MrState::Opened) {
            at += ORPHAN_SEARCH_S;
            step(self.journey).await;
            let _ = sweep::handle(&self.runner(at).await, json!({}), stop_at()).await.expect("a sweep always answers");
        }
        at
    }

    async fn runner(&self, ahead_s: i64) -> Relay {
        let Journey { world, forge, .. } = self.journey;
        let clock = world.clock_in(ahead_s).await;
        let store = world.store_with(|options| *options = store_options(world.url(), &[clock]));
        Relay { store, forge: forge.client(), outbound: Arc::new(Spool::new(self.spool, Arc::new(StopPoints::default()))) }
    }

    async fn invoke_again(&self, relay: &Relay) {
        let event: Value = self.invocation.event.clone();
        match self.invocation.function {
            Function::Admit => {
                let state = crate::rules::api_of_operator(relay.store.clone(), REQUESTER);
                let request = lambda_http::request::from_str(&event.to_string()).expect("an event of API Gateway");
                let answer = admit::handle(&state, request).await.expect("every request is answered");
                assert!(answer.status().is_success(), "{answer:?}");
            }
            Function::Webhook => {
                let state = hints::webhook(self.spool, Arc::new(StopPoints::default())).await;
                let request = lambda_http::request::from_str(&event.to_string()).expect("an event of API Gateway");
                let answer = webhook::handle(&state, request).await.expect("every delivery is answered");
                assert!(answer.status().is_success(), "{answer:?}");
            }
            Function::ClaimRound => drop(claim_round::handle(relay, event, stop_at()).await.expect("a round always answers")),
            Function::Settle => drop(settle::handle(relay, event, stop_at()).await.expect("an SQS event is answered")),
            Function::Sweep => drop(sweep::handle(relay, event, stop_at()).await.expect("a sweep always answers")),
            Function::Ops => drop(ops::handle(relay, event, stop_at()).await.expect("the database answers")),
        }
    }

    async fn is_over(&self) -> bool {
        let world = &self.journey.world;
        let open = "(SELECT 1 FROM operation WHERE status IN (1, 2) UNION ALL SELECT 1 FROM merge_batch WHERE status IN (1, 4) \
                    UNION ALL SELECT 1 FROM outbox WHERE delivered_at IS NULL AND given_up_at IS NULL \
                    UNION ALL SELECT 1 FROM binding WHERE status = 2 AND expires_at < CURRENT_TIMESTAMP) AS open_ones";
        world.count("operation").await > 0 && world.count(open).await == 0
    }
}
