//! Random histories. The list of accesses, for now and later for each past moment, must be what Git had then, with the roles.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use local::gitlab::PipelinePlan;
use model::ids::OperationId;
use model::request::Request;
use muster_tests::journey::Journey;
use muster_tests::{admit, revoke, with_role, withdraw};
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;

use crate::http::{Api, OLGA};
use crate::places::{CORE, file, finish, grant_with, order, push, teams, with_places};

const PERSONS: [&str; 2] = ["ann", "ben"];
const ROLES: [&str; 2] = ["admin", "reader"];
const KINDS: [&str; 16] = [
    "grant",
    "grant",
    "grant",
    "ending grant",
    "revoke",
    "revoke",
    "revoke",
    "withdraw",
    "round",
    "land",
    "land",
    "land",
    "failure",
    "expiry",
    "adopt",
    "purge",
];
const STEPS: usize = 80;

/// Persons with their roles.
type Holders = BTreeSet<(String, String)>;

struct History {
    journey: Journey,
    api: Api,
    /// State of a linear congruential generator.
    seed: u64,
    last_request: Option<OperationId>,
    /// The number of merged batches when no batch was active last, and what Git had then.
    settled: (u64, Holders),
    /// Each with what Git had, and the number of steps before it.
    moments: Vec<(String, Holders, usize)>,
    steps: Vec<String>,
}

impl History {
    fn below(&mut self, bound: usize) -> usize {
        self.seed = self.seed.wrapping_mul(6_364_136_223_846_793_005).wrapping_add(1_442_695_040_888_963_407);
        (self.seed >> 33) as usize % bound
    }

    fn lists(&self) -> BTreeMap<String, Vec<String>> {
        serde_saphyr::from_str(&file(&self.journey, CORE)).expect("a team")
    }

    fn in_git(&self) -> Holders {
        self.lists().into_iter().flat_map(|(role, persons)| persons.into_iter().map(move |person| (person, role.clone()))).collect()
    }

    async fn listed(&self, query: &str) -> Holders {
        let answer = self.api.get(OLGA, &format!("/accesses?{query}")).await;
        let text = |value: &serde_json::Value| value.as_str().unwrap_or("unknown").to_owned();
        let accesses = answer.body["accesses"].as_array().expect("a list");
        accesses.iter().map(|access| (text(&access["subject_id"]), text(&access["attributes"]["role"]))).collect()
    }

    /// A request may be refused in the state that it meets.
    async fn ask(&mut self, request: Request) {
        if let AdmitOutcome::Admitted(admission) = self.journey.world.run(&admit(request)).await {
            self.last_request = Some(admission.operation);
        }
    }

    async fn step(&mut self) {
        let person = PERSONS[self.below(PERSONS.len())];
        let role = ROLES[self.below(ROLES.len())];
        let kind = KINDS[self.below(KINDS.len())];
        self.steps.push(format!("{kind} {person} {role}"));
        match kind {
            "grant" => self.ask(with_role(person, "core", role)).await,
            "ending grant" => {
                let body = json!({ "attributes": { "role": role }, "expires_at": "2099-01-01T00:00:00Z", "temporary": self.below(2) == 0 });
                self.ask(grant_with(person, "core", body)).await;
            }
            "revoke" => self.ask(revoke(person, "core")).await,
            "withdraw" => {
                if let Some(request) = &self.last_request {
                    let _ = self.journey.world.run(&withdraw(request)).await;
                }
            }
            "round" => drop(self.journey.round().await),
            "land" => finish(&self.journey).await,
            "failure" => {
                self.journey.forge.set_pipeline(PipelinePlan::fail(Duration::ZERO));
                finish(&self.journey).await;
                self.journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
            }
            "expiry" => {
                self.journey.world.sql("UPDATE binding SET expires_at = created_at WHERE expires_at IS NOT NULL AND status = 2", ()).await;
                self.journey.sweep().await;
            }
            "adopt" => self.add_by_hand(person, role).await,
            _ => drop(order(&self.journey, "purge", json!({})).await),
        }
        self.note_moment().await;
    }

    /// `adopt` takes only an entry whose earlier access has ended.
    async fn add_by_hand(&self, person: &str, role: &str) {
        finish(&self.journey).await;
        if self.journey.binding_of_or_none(person, "core").await.is_none_or(|status| status == "CLOSED") {
            let mut lists = self.lists();
            lists.entry(role.to_owned()).or_default().push(person.to_owned());
            push(&self.journey, &[(CORE, &serde_saphyr::to_string(&lists).expect("YAML"))]).await;
            order(&self.journey, "adopt", json!({ "partition": "default", "take_back": [person] })).await;
        }
    }

    /// Between a merge and its settlement, the database is behind Git. Such a moment is left out.
    async fn note_moment(&mut self) {
        let world = &self.journey.world;
        let moment = world.scalar("SELECT DATE_FORMAT(CURRENT_TIMESTAMP(6), '%Y-%m-%dT%H:%i:%s.%fZ')", ()).await;
        let now = (world.count("merge_batch WHERE status = 2").await, self.in_git());
        if world.count("merge_batch WHERE active_slot = 1").await == 0 {
            self.settled = now.clone();
        }
        if now == self.settled {
            assert_eq!(self.listed("").await, now.1, "now, after {:#?}", self.steps);
            self.moments.push((moment, now.1, self.steps.len()));
        }
    }
}

/// `HISTORIES=50` runs more seeds.
#[tokio::test]
async fn the_list_of_each_past_moment_is_what_git_had() {
    let seeds = local::environment::variable("HISTORIES").map_or(3, |count| count.parse().expect("a number"));
    let mut compared = 0;
    let mut purged = 0;
    for seed in 1..=seeds {
        let journey = with_places(teams(), &[(CORE, "admin: []\nreader: []\n")]).await;
        // Failures in a row must not pause the partition.
        order(&journey, "set_partition", json!({ "partition": "default", "convictions": 100, "job_retries": 0 })).await;
        let api = Api::of(&journey.world);
        let steps = vec![format!("seed {seed}")];
        let mut history = History { journey, api, seed, last_request: None, settled: Default::default(), moments: Vec::new(), steps };
        for _ in 0..STEPS {
            history.step().await;
        }
        finish(&history.journey).await;
        order(&history.journey, "purge", json!({})).await;
        for (moment, in_git, steps) in &history.moments {
            assert_eq!(history.listed(&format!("at={moment}")).await, *in_git, "then, after {:#?}", &history.steps[..*steps]);
            let end = model::moment::Moment::parse(moment).expect("a time").plus_us(1).to_rfc3339();
            let during = history.listed(&format!("since={moment}&until={end}")).await;
            assert_eq!(during, *in_git, "as a period, after {:#?}", &history.steps[..*steps]);
            compared += in_git.len() as u64;
        }
        purged += history.journey.world.count("grant_role").await;
        history.journey.world.assert_invariants().await;
    }
    println!("{compared} accesses of past moments were compared, {purged} grants were purged");
    assert!(compared >= 10 * seeds && purged >= seeds, "the histories have too few accesses to show anything");
}
