//! Muster with a repository, as callers and operators reach it. Nothing happens here unless the test causes it.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use admit::AdmitState;
use axum::Router;
use axum::body::{Body, to_bytes};
use axum::extract::{Request, State};
use axum::response::Response;
use local::gitlab::{MrState, PipelinePlan, PipelineStatus};
use muster_tests::journey::{Journey, order, stop_at};
use muster_tests::partition_key;
use muster_tests::rules::person;
use pipeline::rounds::{asked_event, follow_up_event};
use serde_json::{Value, json};
use shared::read::settle::batch::active_batches;
use tokio::net::TcpListener;
use tokio::task::JoinHandle;

use super::seen::Tested;
use super::steps::{Author, FILES, FileIndex};
use crate::running::{Done, muster, run};

pub const FIRST_VALUE: &str = "first";
pub const OWNER: &str = "owner@x.org";

const RULES: &str = "rules:
  - {name: on-call, actions: change, targets: default, subjects: '*', paths: apps/, callers: 'person:on-call@x.org', hold: true}
  - {name: reviewed, actions: change, targets: default, subjects: '*', paths: apps/, callers: 'person:proposer@x.org', approvers: owner@x.org}
  - {name: direct, actions: change, targets: default, subjects: '*', paths: apps/, callers: everyone}
";

pub fn name_of(author: Author) -> &'static str {
    match author {
        Author::Job => "job@x.org",
        Author::Person | Author::Committer => "ann@x.org",
        Author::Proposer => "proposer@x.org",
        Author::OnCall => "on-call@x.org",
    }
}

/// The real handler of the API on a port.
struct Api {
    url: String,
    task: JoinHandle<()>,
}

impl Api {
    async fn start(journey: &Journey) -> Self {
        let state = AdmitState { call_limit: muster_tests::deadline::DEADLINE, ..AdmitState::on(journey.relay.store.clone()) };
        let listener = TcpListener::bind("127.0.0.1:0").await.expect("a port");
        let url = format!("http://{}", listener.local_addr().expect("its address"));
        let routes = Router::new().fallback(answer).with_state(state);
        Self { url, task: tokio::spawn(async move { axum::serve(listener, routes).await.expect("the API serves") }) }
    }
}

impl Drop for Api {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// The token of a call is the name of its caller.
async fn answer(State(state): State<AdmitState>, request: Request) -> Response {
    let (mut parts, body) = request.into_parts();
    let caller = person(parts.headers["authorization"].to_str().expect("a token").trim_start_matches("Bearer "));
    parts.extensions.insert(Arc::new(caller));
    let body = Vec::from(to_bytes(body, usize::MAX).await.expect("a body"));
    admit::respond(&state, Request::from_parts(parts, body)).await.map(Body::from)
}

pub struct Installation {
    api: Api,
    journey: Journey,
    /// The values that the commit of each merge request writes.
    written: BTreeMap<u64, Vec<(FileIndex, String)>>,
}

impl Installation {
    pub async fn new() -> Self {
        let journey = Journey::new().await;
        journey.forge.stop_clock();
        // With a stopped clock, such a pipeline runs until the test ends it.
        journey.forge.set_pipeline(PipelinePlan::pass(Duration::from_secs(1)));
        let first = format!("tag: {FIRST_VALUE}\n");
        let mut files = FILES.map(|file| (file, Some(first.as_str()))).to_vec();
        files.push((model::rules::FILE, Some(RULES)));
        journey.forge.push_as("ann", "main", &files, "Add the applications").await.expect("a push");
        let installation = Self { api: Api::start(&journey).await, journey, written: BTreeMap::new() };
        // One failed pipeline fails a single request. No number of failures blocks a batch or pauses a partition.
        let settings = json!({
            "allowed_prefixes": ["access/", "apps/"], "gather_ms": 0, "job_retries": 0, "infra_attempts": 100, "convictions": 100,
            "apply_checks": ["apps/**=deploy"],
        });
        installation.must_order("set_partition", "default", settings).await;
        installation.journey.world.set_rules(RULES).await;
        installation
    }

    /// Runs the real command.
    pub async fn command(&self, caller: &str, line: &str) -> Done {
        let mut command = muster(&line.split(' ').chain(["--url", &self.api.url]).collect::<Vec<_>>());
        // Outside a checkout, a file starts at the root of the repository.
        command.current_dir("/").env("MUSTER_TOKEN", caller);
        run(command).await
    }

    pub async fn order(&self, action: &str, partition: &str, mut fields: Value) -> Value {
        fields["partition"] = json!(partition);
        ops::handle(&self.journey.relay, order(action, fields), stop_at()).await.expect("the database answers")
    }

    pub async fn must_order(&self, action: &str, partition: &str, fields: Value) {
        let answer = self.order(action, partition, fields).await;
        assert!(answer["outcome"] == "done" || answer["outcome"] == "already", "{answer}");
    }

    /// The window lasts from yesterday to tomorrow.
    pub async fn freeze(&self, partition: &str) {
        let days = "SELECT CONCAT(DAYNAME(CURRENT_DATE - INTERVAL 1 DAY), '-', DAYNAME(CURRENT_DATE + INTERVAL 1 DAY))";
        let window: String = self.journey.world.scalar(days, ()).await;
        self.must_order("set_partition", partition, json!({ "freeze_windows": [window], "freeze_time_zone": "UTC" })).await;
    }

    /// Only the database and the forge keep their state.
    pub async fn restart(&mut self) {
        self.journey.relay = self.journey.runner(|_| {});
        self.api = Api::start(&self.journey).await;
    }

    /// The invocation that follows an admission or a proposal, up to the moment at which it waits for more requests.
    pub async fn follow_admission(&self, partition: &str) {
        self.invoke_round(asked_event(&partition_key(partition))).await;
    }

    pub async fn round(&self, partition: &str) {
        self.invoke_round(follow_up_event(&partition_key(partition))).await;
    }

    async fn invoke_round(&self, event: Value) {
        let report = claim_round::handle(&self.journey.relay, event, stop_at()).await.expect("a round always answers");
        assert!(report.problems.is_empty() && report.rounds.iter().all(|round| round.error.is_none()), "{report:?}");
    }

    /// Does what the forge's webhooks cause.
    pub async fn settle(&self) {
        let relay = &self.journey.relay;
        for batch in active_batches(&relay.store).await.expect("the database answers") {
            let _ = pipeline::settlement::settle(relay, batch, Duration::ZERO, stop_at()).await.expect("the database answers");
        }
    }

    pub async fn sweep(&self) {
        let report = self.journey.sweep().await;
        assert_eq!(report["problems"], json!([]));
    }

    pub async fn let_two_hours_pass(&self) {
        self.journey.world.age_seconds(2 * 3_600).await;
    }

    pub async fn pass_pipelines(&self) {
        self.journey.forge.step().await.expect("the forge goes on");
    }

    pub fn fail_pipeline(&self, pipeline: u64) {
        self.journey.forge.end_pipeline(pipeline, PipelineStatus::Failed);
    }

    pub async fn push(&self, place: FileIndex, value: &str) {
        let text = format!("tag: {value}\n");
        self.journey.forge.push_as("ann", "main", &[(FILES[place], Some(&text))], "Repair by hand").await.expect("a push");
    }

    /// The value of each place on the target branch.
    pub fn values(&self) -> Vec<String> {
        let names = FILES.map(|file| format!("main:{file}"));
        let words: Vec<&str> = ["show"].into_iter().chain(names.iter().map(String::as_str)).collect();
        let texts = self.journey.forge.git(&words).expect("the files exist");
        texts.lines().map(|line| line.strip_prefix("tag: ").expect("only a tag").to_owned()).collect()
    }

    /// The values in the open merge requests.
    pub fn tested(&mut self) -> Vec<Tested> {
        let forge = &self.journey.forge;
        let mut tested = Vec::new();
        for open in forge.merge_requests().into_iter().filter(|one| one.state == MrState::Opened) {
            let pipeline = open.pipeline.expect("a pipeline").id;
            let read = || written_by(&forge.git(&["show", "--format=", &open.sha]).expect("a commit"));
            let written = self.written.entry(open.iid).or_insert_with(read);
            tested.extend(written.iter().map(|(place, value)| Tested { place: *place, value: value.clone(), pipeline }));
        }
        tested.sort_by_key(|one| one.place);
        tested
    }

    pub async fn assert_invariants(&self) {
        self.journey.world.assert_invariants().await;
    }
}

fn written_by(diff: &str) -> Vec<(FileIndex, String)> {
    let files = diff.lines().filter_map(|line| line.strip_prefix("+++ b/"));
    let places = files.map(|path| FILES.iter().position(|file| *file == path).expect("a known file"));
    places.zip(diff.lines().filter_map(|line| line.strip_prefix("+tag: ")).map(str::to_owned)).collect()
}
