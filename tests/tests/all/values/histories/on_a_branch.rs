//! Random histories on a repository: jobs, repeated jobs, rollbacks, holds, pushes by hand and failures.

use std::collections::{BTreeMap, BTreeSet};

use local::gitlab::PipelinePlan;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};
use shared::ids::OperationId;
use shared::read::batch::{self, active_batches};
use shared::request::Request;
use shared::state::FailCause;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::recover::RecoverTo;
use shared::transactions::release_hold::ReleaseHold;

use super::PLACES;
use crate::places::{file, push};
use crate::values::{SHOP, job, recovery, state};

#[derive(Debug, Clone)]
struct Sent {
    places: &'static [&'static str],
    value: String,
    number: Option<u64>,
    holds: bool,
    /// Since its admission: a person has pushed one of its places; one of them was held.
    met_push: bool,
    met_hold: bool,
}

impl Sent {
    fn meets(&self, other: &Self) -> bool {
        self.places.iter().any(|place| other.places.contains(place))
    }
}

/// What the branch must contain. It knows only what was sent and pushed, and which requests Muster calls MERGED.
struct Model {
    journey: Journey,
    values: BTreeMap<&'static str, String>,
    sent: BTreeMap<OperationId, Sent>,
    landed: BTreeSet<OperationId>,
    story: Vec<String>,
}

impl Model {
    fn text(&self) -> String {
        self.values.iter().map(|(place, value)| format!("{place}: {value}\n")).collect::<Vec<_>>().join("\n#\n\n")
    }

    /// The requests that wait, are in a batch or are merged, and touch a place of this one.
    async fn rivals(&self, own: &Sent) -> Vec<(OperationId, Sent)> {
        let live: Vec<OperationId> = self.journey.world.rows("SELECT operation_id FROM operation WHERE status IN (1, 2, 3)", ()).await;
        self.sent.clone().into_iter().filter(|(id, other)| live.contains(id) && own.meets(other)).collect()
    }

    async fn send(&mut self, own: Sent) {
        let values: Vec<(&str, &str)> = own.places.iter().map(|place| (*place, own.value.as_str())).collect();
        let mut request = Request { sequence: own.number, ..job(0, &values) };
        request.order.hold = own.holds;
        let rivals = self.rivals(&own).await;
        let is_held = !own.holds && rivals.iter().any(|(_, other)| other.holds);
        let is_late = own.number.is_some() && rivals.iter().any(|(_, other)| other.number > own.number);
        let outcome = self.journey.world.run(&admit(request)).await;
        self.story.push(format!("{own:?}: {outcome:?}"));
        match outcome {
            AdmitOutcome::Admitted(admission) if !is_held && !is_late => {
                self.sent.insert(admission.operation, own);
            }
            AdmitOutcome::PlaceHeld { .. } if is_held => {}
            // A rollback that replaces a waiting job takes its number.
            AdmitOutcome::StaleSequence { operation, .. }
                if is_late || rivals.iter().any(|(id, other)| *id == operation && other.number.is_none()) => {}
            _ => panic!("held: {is_held}, late: {is_late}: {:#?}", self.story),
        }
        self.journey.relay.note_head(&partition_key("default"), stop_at()).await.expect("the database answers");
    }

    /// Merges or fails the active batch, or opens the next one.
    async fn go_on(&mut self, cause: Option<FailCause>) {
        let (journey, store) = (&self.journey, &self.journey.relay.store);
        let Some(id) = active_batches(store).await.expect("an answer").pop() else { return drop(journey.round().await) };
        let active = batch::find(store, id).await.expect("an answer").expect("a batch");
        let is_merged = cause.is_none()
            && active.may_proceed()
            && journey.forge.merge_as(active.mr_iid.expect("opened"), "ann").await.expect("an answer");
        if !is_merged {
            let _ = journey.world.run(&begin_fail(id, cause.unwrap_or(FailCause::Infrastructure))).await;
        }
        until("the end of the batch", async || {
            let _ = journey.settle(id).await;
            active_batches(store).await.expect("an answer").is_empty().then_some(())
        })
        .await;
        self.story.push(format!("batch {id}: merged {is_merged}, {cause:?}"));
    }

    /// Each request that has landed was allowed to, and the branch has the last value of each place.
    async fn check(&mut self) {
        for (id, own) in self.sent.clone() {
            let rivals = self.rivals(&own).await;
            let is_held = !own.holds && rivals.iter().any(|(_, other)| other.holds);
            self.sent.entry(id.clone()).and_modify(|own| own.met_hold |= is_held);
            if self.landed.contains(&id) {
                continue;
            }
            let landed: Vec<&Sent> = rivals.iter().filter(|(id, _)| self.landed.contains(id)).map(|(_, other)| other).collect();
            let is_late = own.number.is_some() && landed.iter().any(|other| other.number > own.number);
            let is_repeated = own.number.is_some() && landed.iter().any(|other| other.number == own.number);
            let is_run_before_push = |other: &Sent| own.number.is_some() && other.number == own.number && other.met_push;
            let changes = own.places.iter().any(|place| self.values[place] != own.value);
            let (status, code, _) = state(&self.journey.world, &id).await;
            let is_right = match (status, code.as_deref()) {
                ("MERGED", _) => !(changes && (own.met_push || is_held || is_late || is_repeated)),
                ("REJECTED", Some("changed_by_others")) => own.met_push || self.sent.values().any(is_run_before_push),
                ("REJECTED", Some("held")) => own.met_hold,
                ("REJECTED", Some("late_sequence")) => is_late,
                ("REJECTED", Some("landed_before")) => is_repeated,
                _ => true,
            };
            assert!(is_right, "{id} is {status} {code:?}: {own:?}: {:#?}", self.story);
            if status == "MERGED" {
                self.values.extend(own.places.iter().map(|place| (*place, own.value.clone())));
                self.landed.insert(id);
            }
        }
        assert_eq!(file(&self.journey, SHOP), self.text(), "{:#?}", self.story);
    }

    async fn step(&mut self, random: &mut StdRng, step: u64) {
        let places = *PLACES.choose(random).expect("places");
        let new = Sent { places, value: format!("v{step}"), number: None, holds: false, met_push: false, met_hold: false };
        let recent: Vec<(OperationId, Sent)> = self.sent.clone().into_iter().rev().take(5).collect();
        match (random.random_range(0..20), recent.choose(random).cloned()) {
            // Builds arrive out of order, and no two have the same number.
            (0..4, _) => self.send(Sent { number: Some((step + random.random_range(0..8)) * 1_000 + step), ..new }).await,
            (4..6, Some((_, again))) if again.number.is_some() => self.send(Sent { met_push: false, met_hold: false, ..again }).await,
            (6, _) => self.send(new).await,
            (7, _) => self.send(Sent { holds: true, ..new }).await,
            (8, _) => {
                for (id, own) in self.sent.iter_mut().filter(|(_, own)| own.holds) {
                    self.journey.world.run(&ReleaseHold { operation: id.clone(), actor: principal(OPERATOR), reason: None }).await;
                    own.holds = false;
                }
                self.story.push("release".to_owned());
            }
            (9, _) => {
                self.values.extend(places.iter().map(|place| (*place, new.value.clone())));
                self.sent.values_mut().for_each(|own| own.met_push |= own.meets(&new));
                push(&self.journey, &[(SHOP, &self.text())]).await;
                self.story.push(format!("push {new:?}"));
            }
            (10, Some((id, _))) => {
                let outcome = self.journey.world.run(&recovery(&self.journey.world, &id, RecoverTo::Waiting).await).await;
                self.story.push(format!("recover {id}: {outcome:?}"));
            }
            (11..13, _) => self.go_on([FailCause::Content, FailCause::Infrastructure, FailCause::Rejected].choose(random).copied()).await,
            _ => self.go_on(None).await,
        }
    }
}

async fn history(seed: u64) {
    let (journey, mut random) = (Journey::new().await, StdRng::seed_from_u64(seed));
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.world.sql("UPDATE merge_partition SET max_requests = 3, infra_attempts = 1000", ()).await;
    let values = ["a", "b", "c"].map(|place| (place, "first".to_owned())).into();
    let mut model = Model { journey, values, sent: BTreeMap::new(), landed: BTreeSet::new(), story: vec![format!("seed {seed}")] };
    push(&model.journey, &[(SHOP, &model.text())]).await;
    for step in 0..80 {
        model.step(&mut random, step).await;
        model.check().await;
    }
    while model.journey.world.count("operation WHERE status IN (1, 2)").await > 0 {
        model.go_on(None).await;
        model.check().await;
    }
    assert!(model.landed.len() > 2, "{:#?}", model.story);
    model.journey.world.assert_invariants().await;
}

#[tokio::test]
async fn each_place_has_the_last_value_that_was_allowed_to_win() {
    for seed in 0..3 {
        Box::pin(history(seed)).await;
    }
}
