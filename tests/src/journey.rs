//! A database, a forge and the real handlers in one process.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use adapters::outbound::{Outbound, Pass, QueueState, Receiver, Undelivered};
use async_trait::async_trait;
use local::gitlab::{MrState, PipelinePlan};
use model::ids::{BatchId, OperationId, PartitionKey};
use pipeline::relay::Relay;
use pipeline::settlement::Progress;
use serde_json::{Value, json};
use shared::StoreOptions;

use crate::World;
use crate::commands::OPERATOR;
use crate::deadline::until;
use crate::forge::{GitLabServer, PROJECT_ID};

/// Records the published events.
#[derive(Default)]
pub struct Published(Mutex<Vec<(String, Value)>>, AtomicBool);

impl Published {
    /// Types of the events, sorted.
    pub fn types(&self) -> Vec<String> {
        let events = self.0.lock().expect("no test panics while it holds this");
        let mut types: Vec<String> = events.iter().map(|(_, body)| body["type"].as_str().unwrap_or_default().to_owned()).collect();
        types.sort();
        types
    }

    /// Refuses all events from now on, or accepts them again.
    pub fn refuse(&self, refuses: bool) {
        self.1.store(refuses, Ordering::SeqCst);
    }

    pub fn bodies(&self) -> Vec<Value> {
        self.0.lock().expect("no test panics while it holds this").iter().map(|(_, body)| body.clone()).collect()
    }
}

#[async_trait]
impl Outbound for Published {
    /// Recorded only: a test runs the round itself.
    async fn start_round(&self, partition: &PartitionKey) -> Result<(), String> {
        let mut kept = self.0.lock().expect("no test panics while it holds this");
        kept.push((String::new(), json!({ "type": "start_round", "partition": partition })));
        Ok(())
    }

    /// Recorded only: a test sets the time, and passes the hint on itself.
    async fn remind(&self, project_id: Option<u64>, branch: &str) {
        let mut kept = self.0.lock().expect("no test panics while it holds this");
        kept.push((String::new(), json!({ "type": "reminder", "project_id": project_id, "branch": branch })));
    }

    async fn queues(&self) -> Vec<(&'static str, QueueState)> {
        vec![("events", QueueState::default()), ("mr-status", QueueState::default())]
    }

    fn receivers(&self) -> Vec<Receiver> {
        vec![Receiver::Queue]
    }

    async fn publish(&self, _: Receiver, events: &[(String, String)], _: Pass) -> Vec<Result<(), Undelivered>> {
        if self.1.load(Ordering::SeqCst) {
            return vec![Err(Undelivered::Refused("the queue is down".into())); events.len()];
        }
        let mut kept = self.0.lock().expect("no test panics while it holds this");
        kept.extend(events.iter().map(|(id, body)| (id.clone(), serde_json::from_str(body).expect("an event is JSON"))));
        vec![Ok(()); events.len()]
    }
}

/// The world with a forge: partition `default` lands on `main` of `acme/access`.
pub struct Journey {
    pub world: World,
    pub forge: GitLabServer,
    pub relay: Relay,
    /// What `relay` has published.
    pub published: Arc<Published>,
}

impl Journey {
    pub async fn new() -> Self {
        Self::with_world(World::new().await).await
    }

    pub async fn with_world(world: World) -> Self {
        world.sql("UPDATE merge_partition SET project_id = ?", (PROJECT_ID,)).await;
        let forge = GitLabServer::start(PipelinePlan::pass(Duration::from_millis(50))).await;
        let published = Arc::new(Published::default());
        let relay = Relay { store: world.store(), forge: forge.client(), outbound: published.clone() };
        Self { world, forge, relay, published }
    }

    /// Another runner on the same world, for example with another clock.
    pub fn runner(&self, change: impl FnOnce(&mut StoreOptions)) -> Relay {
        Relay { store: self.world.store_with(change), forge: self.forge.client(), outbound: Arc::new(Published::default()) }
    }

    /// A runner with a clock that is this many seconds ahead.
    pub async fn runner_in(&self, seconds: i64) -> Relay {
        Relay { store: self.world.store_in(seconds).await, ..self.runner(|_| {}) }
    }

    /// Invokes claim-round as a person does, and returns its only round.
    pub async fn round(&self) -> Value {
        self.round_by(json!({})).await
    }

    /// As [`Self::round`], but it waits for `min_requests` and for the pause of an outage.
    pub async fn scheduled_round(&self) -> Value {
        self.round_by(json!({ "source": "aws.scheduler", "detail-type": "Scheduled Event" })).await
    }

    async fn round_by(&self, event: Value) -> Value {
        let answer = claim_round::handle(&self.relay, event, stop_at()).await.expect("a round always answers");
        let answer = serde_json::to_value(answer).expect("an answer is JSON");
        answer["rounds"][0].clone()
    }

    /// Runs a round that must claim, and returns its batch.
    pub async fn claimed(&self) -> BatchId {
        let round = self.round().await;
        assert_eq!(round["outcome"], "claimed", "{round}");
        serde_json::from_value(round["batch_id"].clone()).expect("a batch id")
    }

    /// Returns when the newest merge request is armed or merged. A round gives up after some seconds if the forge is not
    /// ready, and the sweep arms later; a test that has no sweep calls this.
    pub async fn armed(&self, batch: BatchId) {
        until("an armed merge request", async || {
            let _ = self.relay.drive_batch(batch, Duration::ZERO, stop_at()).await.expect("the database answers");
            let last = self.forge.merge_requests().pop()?;
            (last.auto_merge || last.state == MrState::Merged).then_some(())
        })
        .await;
    }

    /// Number of calls up to the one that opens the first merge request. The number of later calls, which arm it, depends on time.
    pub fn calls_to_open(&self) -> usize {
        let opens = |(method, path, _): &(String, String, u16)| method == "POST" && path.ends_with("/merge_requests");
        1 + self.forge.calls().iter().position(opens).expect("a merge request was opened")
    }

    /// Settles a batch once.
    pub async fn settle(&self, batch: BatchId) -> Progress {
        pipeline::settlement::settle(&self.relay, batch, pipeline::settlement::PATIENCE, stop_at()).await.expect("the database answers")
    }

    /// Settles a batch until it has this progress.
    pub async fn settle_until(&self, batch: BatchId, wanted: Progress) {
        until(&format!("{wanted:?}"), async || {
            let progress = self.settle(batch).await;
            assert!(progress == wanted || progress == Progress::Waiting, "the batch came to {progress:?} instead of {wanted:?}");
            (progress == wanted).then_some(())
        })
        .await;
    }

    /// Runs one sweep and returns its report.
    pub async fn sweep(&self) -> Value {
        let report = sweep::handle(&self.relay, json!({}), stop_at()).await.expect("a sweep always answers");
        serde_json::to_value(report).expect("a report is JSON")
    }

    /// Stores work of the reader that has failed, and whose next attempt is not due. The branch must have been read.
    pub async fn leave_unread(&self, files: Value, age_s: u64) {
        let insert = "INSERT INTO unread_work (project, target_branch, kind, number, step, since_sha, since_at, before_sha, after_sha, files, \
                found_at, due_at, attempts, last_error) \
            SELECT project, target_branch, ?, last_number, 0, head_sha, read_at, head_sha, head_sha, ?, \
                CURRENT_TIMESTAMP(6) - INTERVAL ? SECOND, CURRENT_TIMESTAMP(6) + INTERVAL 1 DAY, 1, 'the forge answered 502' FROM branch_position";
        let kind = if files.is_null() { "commits" } else { "file" };
        self.world.sql(insert, (kind, files.to_string(), age_s)).await;
    }

    pub async fn status_of(&self, operation: &OperationId) -> String {
        let code: i64 = self.world.scalar("SELECT status FROM operation WHERE operation_id = ?", (operation,)).await;
        model::state::OperationStatus::from_code(code).expect("a known state").name().to_owned()
    }

    pub async fn binding_of(&self, subject: &str, target: &str) -> String {
        let code: i64 = self.world.scalar("SELECT status FROM binding WHERE subject_id = ? AND target_key = ?", (subject, target)).await;
        model::state::AccessStatus::from_code(code).expect("a known state").name().to_owned()
    }

    /// `None`: there is no such access.
    pub async fn binding_of_or_none(&self, subject: &str, target: &str) -> Option<String> {
        let known = self.world.count(&format!("binding WHERE subject_id = '{subject}' AND target_key = '{target}'")).await;
        if known == 0 { None } else { Some(self.binding_of(subject, target).await) }
    }

    /// Content of a file on the target branch; `None` where it is absent.
    pub fn file_on_main(&self, path: &str) -> Option<String> {
        self.forge.git(&["cat-file", "blob", &format!("main:{path}")]).ok()
    }
}

/// So late that each part of a function's work has enough time on a slow machine.
pub fn stop_at() -> Instant {
    Instant::now() + Duration::from_secs(3_600)
}

/// The event of an operator's action.
pub fn order(action: &str, mut fields: Value) -> Value {
    fields["action"] = json!(action);
    fields["actor"] = json!(OPERATOR);
    fields["reason"] = json!("because of a test");
    fields
}
