//! One server with its database and its forge. Each partition gets a change a minute, and a pipeline takes five minutes.
//!
//! Muster learns from the first batch of a partition. The calls are counted from the time when all partitions have opened their second
//! batch, until all have opened their third. So they are the calls of one batch for each partition.

use std::collections::BTreeMap;
use std::fmt;
use std::time::{Duration, Instant};

use model::state::BatchStatus;
use muster_tests::World;
use muster_tests::forge::{PROJECT, PipelineEnd};
use reqwest::Client;
use serde_json::{Value, json};

use super::forge::{Calls, Forge, Kind, MergeRequest, SECRET};
use crate::running::{Server, command_of, program};

const PIPELINE: Duration = Duration::from_secs(300);
const MINUTE: Duration = Duration::from_secs(60);
/// A case that takes longer has failed. Each change has a file of its own, so a partition has a file for each of these minutes.
const MINUTES_MAX: usize = 15;
const LOOK_EVERY: Duration = Duration::from_millis(200);
/// The calls that follow the opening of a merge request have ended after this time.
const OPENING: Duration = Duration::from_secs(5);

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum SecondPipeline {
    Passes,
    /// It fails at another time in each partition.
    FailsEarly,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Case {
    pub kind: Kind,
    pub has_webhooks: bool,
    pub partitions: usize,
    pub second: SecondPipeline,
}

pub struct Measured {
    pub calls: Calls,
    /// For each second pipeline: the time from its end until its batch has merged, or has begun to fail.
    pub delays: Vec<Duration>,
}

struct Pipeline {
    merge_request: MergeRequest,
    partition: usize,
    is_second: bool,
    started: Instant,
    ended: Option<Instant>,
    is_noticed: bool,
}

struct Installation {
    case: Case,
    server: Server,
    world: World,
    forge: Forge,
    http: Client,
    /// By the ids of their batches.
    pipelines: BTreeMap<u64, Pipeline>,
    delays: Vec<Duration>,
}

impl fmt::Display for Case {
    fn fmt(&self, out: &mut fmt::Formatter<'_>) -> fmt::Result {
        let with = if self.has_webhooks { "with" } else { "without" };
        let plural = if self.partitions == 1 { "" } else { "s" };
        write!(out, "{:?} {with} webhooks, {} partition{plural}", self.kind, self.partitions)
    }
}

impl Case {
    pub async fn measure(self) -> Measured {
        let mut muster = Installation::start(self).await;
        let started = Instant::now();
        let mut sent = 0;
        let mut is_counting = false;
        while muster.fewest_batches() < 3 {
            // The changes of all partitions are spread evenly over each minute.
            if started.elapsed() >= MINUTE.mul_f64(sent as f64 / self.partitions as f64) {
                assert!(sent / self.partitions < MINUTES_MAX, "{self}: only {} batches in time", muster.pipelines.len());
                muster.send_change(sent % self.partitions, sent / self.partitions).await;
                sent += 1;
            }

            muster.follow_batches().await;
            muster.end_pipelines().await;
            if !is_counting && muster.fewest_batches() == 2 {
                muster.forge.take_calls().await;
                is_counting = true;
                // Each batch also costs the deletion of its branch, which would come after the count.
                muster.world.sql("UPDATE outbox SET due_at = CURRENT_TIMESTAMP(6) WHERE kind = 'delete_branch'", ()).await;
            }
            tokio::time::sleep(LOOK_EVERY).await;
        }

        assert_eq!(muster.delays.len(), self.partitions, "{self}");
        Measured { calls: muster.forge.take_calls().await, delays: muster.delays }
    }

    fn plan_of(self, pipeline: &Pipeline) -> (Duration, PipelineEnd) {
        if pipeline.is_second && self.second == SecondPipeline::FailsEarly {
            (Duration::from_secs(20 + 47 * pipeline.partition as u64), PipelineEnd::Failed)
        } else {
            (PIPELINE, PipelineEnd::Passed)
        }
    }
}

fn file_of(partition: usize, minute: usize) -> String {
    format!("apps/{partition}/service-{minute}.yaml")
}

fn key_of(partition: usize) -> String {
    format!("p{partition}")
}

impl Installation {
    async fn start(case: Case) -> Self {
        let world = World::empty().await;
        let paths: Vec<String> =
            (0..case.partitions).flat_map(|partition| (0..MINUTES_MAX).map(move |minute| file_of(partition, minute))).collect();
        let files: Vec<(&str, Option<&str>)> = paths.iter().map(|path| (path.as_str(), Some("image:\n  tag: v1\n"))).collect();
        let mut forge = Forge::start(case.kind, &files).await;

        // `setup` writes this period.
        let mut command = command_of(&program(), &["serve", "--listen", "127.0.0.1:0"]);
        command.current_dir("/").env("DATABASE_URL", world.url()).env("SWEEP_EVERY_S", "10").envs(forge.settings());
        if case.has_webhooks {
            command.env("WEBHOOK_TOKEN", SECRET);
        }
        let server = Server::of(command).await;
        let http = Client::builder().no_proxy().tls_certs_only([]).build().expect("a client");
        if case.has_webhooks {
            forge.send_webhooks_to(&server.url, http.clone());
        }

        let muster = Self { case, server, world, forge, http, pipelines: BTreeMap::new(), delays: Vec::new() };
        for partition in 0..case.partitions {
            muster.add_partition(partition).await;
        }
        muster
    }

    async fn add_partition(&self, partition: usize) {
        let key = key_of(partition);
        let folder = format!("apps/{partition}/");
        let settings = json!({
            "action": "set_partition", "partition": key, "project": PROJECT, "target_branch": "main", "reason": "planned",
            "path_template": format!("{folder}access/{{target_key}}/{{subject_id}}.json"), "allowed_prefixes": [folder],
        });
        let target = json!({ "action": "set_target", "target_key": key, "partition": key, "reason": "planned" });
        for order in [settings, target] {
            let answer = self.http.post(format!("{}/ops", self.server.url)).json(&order).send().await.expect("Muster answers");
            let answer: Value = answer.json().await.expect("JSON");
            assert!(answer["outcome"] == "done" || answer["outcome"] == "already", "{}: {answer}", self.case);
        }
    }

    async fn send_change(&self, partition: usize, minute: usize) {
        let body = json!({
            "subject_id": format!("service-{minute}"), "target_key": key_of(partition), "action": "change",
            "change": { "edits": [{ "path": file_of(partition, minute), "at": ["image", "tag"], "set": "v2" }] },
        });
        let request =
            self.http.post(format!("{}/requests", self.server.url)).header("idempotency-key", format!("build-{partition}-{minute}"));
        let answer = request.json(&body).send().await.expect("Muster answers");
        let status = answer.status();
        assert_eq!(status, 201, "{}: {:?}", self.case, answer.text().await);
    }

    /// The number of batches that each partition has opened.
    fn fewest_batches(&self) -> usize {
        let opened = |partition| {
            self.pipelines.values().filter(|pipeline| pipeline.partition == partition && pipeline.started.elapsed() > OPENING).count()
        };
        (0..self.case.partitions).map(opened).min().unwrap_or(0)
    }

    /// Starts the pipelines of new merge requests, and notes when Muster has stored the result of a pipeline.
    async fn follow_batches(&mut self) {
        let sql = "SELECT id, partition_key, mr_iid, head_sha, status, fail_code FROM merge_batch WHERE mr_iid IS NOT NULL ORDER BY id";
        let batches: Vec<(u64, String, u64, String, BatchStatus, Option<String>)> = self.world.rows(sql, ()).await;
        for (id, key, number, head, status, fail_code) in batches {
            let Some(pipeline) = self.pipelines.get_mut(&id) else {
                self.start_pipeline(id, &key, MergeRequest { number, head }).await;
                continue;
            };
            let has_merged = status == BatchStatus::Succeeded;
            if pipeline.is_noticed || !has_merged && fail_code.is_none() {
                continue;
            }

            pipeline.is_noticed = true;
            let passes = matches!(self.case.plan_of(pipeline), (_, PipelineEnd::Passed));
            assert_eq!(has_merged, passes, "{}: batch {id} has the code {fail_code:?}", self.case);
            if pipeline.is_second {
                self.delays.push(pipeline.ended.expect("a batch ends after its pipeline").elapsed());
            }
            if has_merged {
                self.forge.report_merge(&pipeline.merge_request).await;
            }
        }
    }

    async fn start_pipeline(&mut self, batch: u64, key: &str, merge_request: MergeRequest) {
        let partition = (0..self.case.partitions).find(|partition| key_of(*partition) == key).expect("a known partition");
        let is_second = self.pipelines.values().filter(|pipeline| pipeline.partition == partition).count() == 1;
        self.forge.start_pipeline(&merge_request).await;
        let pipeline = Pipeline { merge_request, partition, is_second, started: Instant::now(), ended: None, is_noticed: false };
        self.pipelines.insert(batch, pipeline);
    }

    async fn end_pipelines(&mut self) {
        for pipeline in self.pipelines.values_mut().filter(|pipeline| pipeline.ended.is_none()) {
            let (lasts, end) = self.case.plan_of(pipeline);
            if pipeline.started.elapsed() >= lasts {
                pipeline.ended = Some(Instant::now());
                self.forge.end_pipeline(&pipeline.merge_request, end).await;
            }
        }
    }
}
