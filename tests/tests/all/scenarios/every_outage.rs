//! Each small mix of good, bad and hanging requests, on a CI that is healthy, broken or repaired.
//!
//! The transactions and the settlement's decision are real. Only the forge is left out: the test says how each pipeline ends.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::settle::settlement::{
    FAILS_EVERYBODY, FetchedFacts, Jobs, MergeRequestState, Next, OnTarget, Overdue, Pipeline, Start, Target, decide, unfinished_cause,
};
use model::ids::{BatchId, ClaimToken, OperationId};
use model::state::{FailCause, Trigger};
use muster_tests::*;
use pipeline::settlement::convictions;
use shared::Store;
use shared::read::settle::batch::{self, Batch};
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::settle::begin_fail::BeginFail;

/// Far more than any case needs.
const BATCHES_MAX: usize = 100;

/// What a request or the CI does to a pipeline. The worst one decides.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Effect {
    Passes,
    Fails,
    Hangs,
}

#[derive(Debug, Clone, Copy)]
enum Ci {
    Healthy,
    Broken(Effect),
    /// It is repaired when no round claims any more.
    Repaired(Effect),
}

const EACH_CI: [Ci; 4] = [Ci::Healthy, Ci::Broken(Effect::Fails), Ci::Repaired(Effect::Fails), Ci::Repaired(Effect::Hangs)];

struct Case {
    world: World,
    store: Store,
    name: String,
    requests: BTreeMap<OperationId, Effect>,
    failed_alone: BTreeSet<OperationId>,
    batches: usize,
}

impl Case {
    /// The requests are grants and changes in turn, because an outage takes back only a FAILED grant.
    async fn new(effects: &[Effect], ci: Ci) -> Self {
        let world = World::new().await;
        world.sql("UPDATE merge_partition SET infra_attempts = 2, job_retries = 0", ()).await;
        let mut requests = BTreeMap::new();
        for (number, effect) in effects.iter().enumerate() {
            let name = format!("request-{number}");
            let request = if number.is_multiple_of(2) { grant(&name, "db") } else { set(&name, &[("tag", "v2")]) };
            requests.insert(world.admitted(request).await, *effect);
        }
        Self { store: world.store(), world, name: format!("{effects:?} on {ci:?}"), requests, failed_alone: BTreeSet::new(), batches: 0 }
    }

    async fn with_status(&self, status: u8) -> Vec<OperationId> {
        self.world.rows("SELECT operation_id FROM operation WHERE status = ?", (status,)).await
    }

    async fn good_ones_that_wait(&self) -> usize {
        self.with_status(1).await.iter().filter(|request| self.requests[*request] == Effect::Passes).count()
    }

    /// Runs one scheduled round to its end. `false`: the slot has stayed free.
    async fn round(&mut self, of_ci: Effect, is_pause_over: bool) -> bool {
        let days = if is_pause_over { -1 } else { 1 };
        let set_pause = "UPDATE merge_partition SET outage_trial_at = CURRENT_TIMESTAMP(6) + INTERVAL ? DAY WHERE outage_since IS NOT NULL";
        self.world.sql(set_pause, (days,)).await;

        let scheduled = Claim { token: ClaimToken::random(), trigger: Trigger::Scheduled, ..claim("") };
        let (id, members) = match self.store.run(&scheduled).await.expect("the database answers") {
            ClaimOutcome::Claimed { batch, members } => (batch, members),
            ClaimOutcome::Paused { .. } | ClaimOutcome::NothingToClaim => return false,
            other => panic!("{}: {other:?}", self.name),
        };
        self.batches += 1;
        assert!(self.batches < BATCHES_MAX, "{}: the batches do not end", self.name);

        let effect = members.iter().map(|member| self.requests[member]).fold(of_ci, Effect::max);
        if effect != Effect::Passes && members.len() == 1 {
            self.failed_alone.extend(members);
        }
        self.settle(id, effect).await;
        true
    }

    async fn settle(&self, id: BatchId, effect: Effect) {
        let store = &self.store;
        let batch = batch::find(store, id).await.expect("the database answers").expect("a batch");
        if effect == Effect::Passes {
            convictions::end_outage(store, &batch).await.expect("the database answers");
            let _ = store.run(&succeed(id, "settler")).await.expect("the database answers");
            return;
        }

        let (next, is_unfinished) = self.verdict(&batch, effect).await;
        let (cause, code) = match next {
            Next::BeginFail { cause, code } => (cause, code),
            Next::HoldPartition => {
                convictions::hold(store, &batch, None).await.expect("the database answers");
                (FailCause::Infrastructure, FAILS_EVERYBODY)
            }
            other => panic!("{}: {other:?}", self.name),
        };
        let failure = BeginFail { code: code.to_owned(), is_unfinished, ..begin_fail(id, cause) };
        let _ = store.run(&failure).await.expect("the database answers");
        let _ = store.run(&fail(id, "settler")).await.expect("the database answers");
    }

    async fn verdict(&self, batch: &Batch, effect: Effect) -> (Next, bool) {
        let mut state = batch.state();
        let mut pipeline = Pipeline::Failed;
        if effect == Effect::Hangs {
            state.overdue = Some(Overdue::NoProgress);
            pipeline = Pipeline::Underway;
        }
        let facts = FetchedFacts {
            on_target: Some(OnTarget::No),
            start: Some(Start::Fits),
            jobs: Some(Jobs::Script { runs: 1 }),
            target: Some(Target::Green),
            convicted_in_a_row: Some(convictions::before(&self.store, batch).await.expect("the database answers")),
            ..FetchedFacts::default()
        };
        let merge_request = MergeRequestState::Opened { foreign_head: false, pipeline, stuck: None };
        (decide(&state, &merge_request, facts), unfinished_cause(&state, pipeline, facts.jobs).is_some())
    }

    /// No pause ends meanwhile.
    async fn run_until_slot_is_free(&mut self, of_ci: Effect) {
        while self.round(of_ci, false).await {}

        for request in self.with_status(1).await {
            assert!(self.failed_alone.contains(&request), "{}: the slot is free, and a request has never failed alone", self.name);
        }
    }
}

async fn play(effects: &[Effect], ci: Ci) {
    let mut case = Case::new(effects, ci).await;

    match ci {
        Ci::Healthy => {
            case.run_until_slot_is_free(Effect::Passes).await;
            let merged = case.with_status(3).await.len();
            assert_eq!(merged, effects.iter().filter(|effect| **effect == Effect::Passes).count(), "{}", case.name);
        }
        Ci::Broken(effect) => case.run_until_slot_is_free(effect).await,
        Ci::Repaired(effect) => {
            case.run_until_slot_is_free(effect).await;
            while case.good_ones_that_wait().await > 0 {
                assert!(case.round(Effect::Passes, true).await, "{}: a good request does not land", case.name);
                case.run_until_slot_is_free(Effect::Passes).await;
            }
        }
    }

    let is_good = |request: &OperationId| case.requests[request] == Effect::Passes;
    assert!(case.with_status(3).await.iter().all(is_good), "{}", case.name);
    assert!(case.with_status(5).await.iter().all(|request| case.failed_alone.contains(request)), "{}", case.name);
    case.world.assert_invariants().await;
}

/// All lists of this length.
fn mixes(length: usize) -> Vec<Vec<Effect>> {
    let mut all = vec![Vec::new()];
    for _ in 0..length {
        let longer = |mix: &Vec<Effect>| [Effect::Passes, Effect::Fails, Effect::Hangs].map(|effect| [mix.as_slice(), &[effect]].concat());
        all = all.iter().flat_map(longer).collect();
    }
    all
}

#[tokio::test]
async fn no_good_request_waits_for_a_clock_behind_three_bad_ones() {
    for ci in EACH_CI {
        play(&[Effect::Fails, Effect::Hangs, Effect::Fails, Effect::Passes, Effect::Passes], ci).await;
    }
}

mod slow {
    use super::*;

    async fn up_to_five_requests(ci: Ci) {
        for mix in (1..=5).flat_map(mixes) {
            play(&mix, ci).await;
        }
    }

    #[tokio::test]
    async fn on_a_healthy_ci() {
        up_to_five_requests(EACH_CI[0]).await;
    }

    #[tokio::test]
    async fn on_a_broken_ci() {
        up_to_five_requests(EACH_CI[1]).await;
    }

    #[tokio::test]
    async fn on_a_ci_that_fails_until_its_repair() {
        up_to_five_requests(EACH_CI[2]).await;
    }

    #[tokio::test]
    async fn on_a_ci_that_hangs_until_its_repair() {
        up_to_five_requests(EACH_CI[3]).await;
    }
}
