//! A queue that survives the processes: a file to which each event is appended.

use std::fs::OpenOptions;
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use adapters::outbound::{Outbound, Pass, QueueState, Receiver, Undelivered};
use async_trait::async_trait;
use model::ids::PartitionKey;
use serde_json::{Value, json};

use super::stop_points::StopPoints;

pub struct Spool {
    path: PathBuf,
    stop_points: Arc<StopPoints>,
}

impl Spool {
    pub fn new(path: &Path, stop_points: Arc<StopPoints>) -> Self {
        Self { path: path.to_owned(), stop_points }
    }

    fn append(&self, lines: &str) -> Result<(), String> {
        let appending = || OpenOptions::new().create(true).append(true).open(&self.path)?.write_all(lines.as_bytes());
        appending().map_err(|why: std::io::Error| why.to_string())
    }
}

#[async_trait]
impl Outbound for Spool {
    fn receivers(&self) -> Vec<Receiver> {
        vec![Receiver::Queue]
    }

    async fn publish(&self, _: Receiver, events: &[(String, String)], _: Pass) -> Vec<Result<(), Undelivered>> {
        self.stop_points.pass("queue: publish: before");
        let lines: String = events.iter().map(|(_, body)| format!("{body}\n")).collect();
        let appended = self.append(&lines);
        self.stop_points.pass("queue: publish: after");
        vec![appended.map_err(Undelivered::Refused); events.len()]
    }

    async fn start_round(&self, partition: &PartitionKey) -> Result<(), String> {
        self.stop_points.pass("queue: start a round: before");
        self.append(&format!("{}\n", json!({ "type": "start_round", "partition": partition })))?;
        self.stop_points.pass("queue: start a round: after");
        Ok(())
    }

    async fn remind(&self, _: Option<u64>, _: &str) {
        self.stop_points.pass("queue: remind");
    }

    async fn queues(&self) -> Vec<(&'static str, QueueState)> {
        vec![("events", QueueState::default()), ("mr-status", QueueState::default())]
    }
}

/// All events so far; an event that was published twice occurs twice.
pub fn events(path: &Path) -> Vec<Value> {
    let text = std::fs::read_to_string(path).unwrap_or_default();
    text.lines().map(|line| serde_json::from_str(line).expect("an event is one line of JSON")).collect()
}
