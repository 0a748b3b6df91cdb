//! Background work: rounds, sweeps, the audit, and the settlements that webhooks ask for.
//!
//! Any number of servers may do this on one database at the same time: the database decides which one claims, settles and performs.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::{Duration, Instant};

use adapters::queue::{Queue, Received};
use adapters::telemetry;
use claim_round::Order;
use model::ids::PartitionKey;
use pipeline::outbound::Outbound;
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::store::Store;
use sweep::{Events, Extent};
use tokio::sync::Semaphore;
use tokio::sync::mpsc::Receiver;
use tokio::task::JoinSet;
use tokio::time::{MissedTickBehavior, interval_at, sleep};

use super::forge_token::CurrentForge;
use super::metrics::Metrics;
use super::tasks::Tasks;

/// Time in which one invocation begins new work, as in a function with a time-out of 60 s.
pub const INVOCATION: Duration = Duration::from_secs(42);
/// Between two full sweeps, a shorter period gives light ones.
const FULL_SWEEP_EVERY: Duration = Duration::from_secs(60);
const AUDIT_EVERY: Duration = Duration::from_secs(3600);
/// Tries of one hint. After that, the next sweep finds the same by asking the forge.
const HINT_TRIES: u32 = 3;
const HINT_AGAIN_AFTER: Duration = Duration::from_secs(3);
/// A queue that cannot be read is tried again after this time, then after twice as long each time.
const QUEUE_AGAIN_AFTER: Duration = Duration::from_secs(5);
const QUEUE_AGAIN_WITHIN: Duration = Duration::from_secs(300);

/// Everything that the background work needs.
pub struct Background {
    pub store: Store,
    pub forge: CurrentForge,
    pub outbound: Arc<dyn Outbound>,
    pub metrics: Metrics,
    pub tasks: Tasks,
}

impl Background {
    /// The relay for one piece of work.
    pub fn relay(&self) -> Relay {
        Relay { store: self.store.clone(), forge: self.forge.get(), outbound: Arc::clone(&self.outbound) }
    }
}

/// Periods of the regular work.
pub struct Rhythm {
    pub round_every: Duration,
    pub sweep_every: Duration,
}

/// Starts all tasks. When the server stops, each task completes its current work and ends.
pub fn start(background: &Arc<Background>, rhythm: &Rhythm, hints: Receiver<String>, follow_ups: Receiver<PartitionKey>) {
    let tasks = &background.tasks;
    let audit = json!({ "action": "audit", "actor": "schedule", "reason": "the scheduled audit", "newest": true });
    let sweeps_for_each_full = (FULL_SWEEP_EVERY.as_secs() / rhythm.sweep_every.as_secs().max(1)).max(1);
    let extent = move |run: u64| if run.is_multiple_of(sweeps_for_each_full) { Extent::Full } else { Extent::Light };
    let period = rhythm.sweep_every;
    // The server may start on a restored database.
    let relay = background.relay();
    tasks.spawn(async move { pipeline::branch::follow_all(&relay.until(Instant::now() + INVOCATION)).await });
    tasks.spawn(every(Arc::clone(background), rhythm.round_every, |all, _| round(all, Order::scheduled())));
    let publishing = Arc::new(Semaphore::new(1));
    tasks.spawn(every(Arc::clone(background), period, move |all, run| sweep(all, extent(run), period, Arc::clone(&publishing))));
    tasks.spawn(every(Arc::clone(background), AUDIT_EVERY, move |all, _| look(all, audit.clone())));
    tasks.spawn(follow_up(Arc::clone(background), follow_ups));
    tasks.spawn(settle(Arc::clone(background), hints));
}

async fn round(background: Arc<Background>, order: Order) {
    claim_round::run_rounds(&background.relay(), order, Instant::now() + INVOCATION).await;
}

/// Each sweep ends by publishing the due events, unless an earlier one still does that. The next sweep does not wait for a slow receiver.
async fn sweep(background: Arc<Background>, extent: Extent, period: Duration, publishing: Arc<Semaphore>) {
    let begun = Instant::now();
    ::sweep::run_with(&background.relay(), extent, Events::LeaveToCaller, period, begun + INVOCATION).await;
    background.metrics.set_sweep_duration(begun.elapsed());

    let Ok(turn) = publishing.try_acquire_owned() else { return };
    let relay = background.relay();
    background.tasks.spawn(async move {
        if let Err(error) = relay.publish_events(Instant::now() + INVOCATION).await {
            tracing::warn!(event = "relay_unavailable", %error);
        }
        drop(turn);
    });
}

async fn look(background: Arc<Background>, event: Value) {
    if let Err(error) = ops::handle(&background.relay(), event, Instant::now() + INVOCATION).await {
        tracing::error!(event = "audit_failed", %error);
    }
}

/// Runs the work once in each period, and never twice at the same time. If a run takes longer than the period, the next one starts after
/// another full period. The work gets the number of its run.
async fn every<W>(background: Arc<Background>, period: Duration, work: impl Fn(Arc<Background>, u64) -> W)
where
    W: Future<Output = ()> + Send + 'static,
{
    // The first run is at a random time, so that not all servers run it at the same moment.
    let first = tokio::time::Instant::now() + period.mul_f64(rand::random::<f64>());
    let mut ticks = interval_at(first, period);
    ticks.set_missed_tick_behavior(MissedTickBehavior::Delay);
    for run in 0.. {
        if background.tasks.unless_stopping(ticks.tick()).await.is_none() {
            return;
        }
        // The work runs in a separate task, so that a panic ends this run but not the schedule.
        if let Err(defect) = background.tasks.spawn(work(Arc::clone(&background), run)).await {
            tracing::error!(event = "alarm", alarm = "panicked", %defect);
        }
        telemetry::flush();
    }
}

/// Runs follow-up rounds. They start when a request finds a free slot, or when a batch has ended and requests wait. They run side by side,
/// because one may wait for more requests, or its project may not answer.
async fn follow_up(background: Arc<Background>, mut partitions: Receiver<PartitionKey>) {
    while let Some(Some(partition)) = background.tasks.unless_stopping(partitions.recv()).await {
        background.tasks.spawn(round(Arc::clone(&background), Order::follow_up(partition)));
    }
}

/// Each batch has its own task, so a slow forge delays no other batch. Hints that arrive during a settlement of their batch wait for its
/// end, and then cause one more settlement together.
async fn settle(background: Arc<Background>, mut hints: Receiver<String>) {
    // Has an entry for each batch that is being settled.
    let mut waiting = BTreeMap::<String, Vec<String>>::new();
    let mut running = JoinSet::<String>::new();
    loop {
        let (batch, bodies) = tokio::select! {
            () = background.tasks.stopping() => return,
            hint = hints.recv() => {
                let Some(hint) = hint else { return };
                let batch = batch_of(&hint).unwrap_or_else(|| hint.clone());
                if let Some(bodies) = waiting.get_mut(&batch) {
                    bodies.push(hint);
                    continue;
                }
                (batch, vec![hint])
            }
            Some(Ok(batch)) = running.join_next() => match waiting.remove(&batch) {
                Some(bodies) if !bodies.is_empty() => (batch, bodies),
                _ => continue,
            },
        };
        waiting.insert(batch.clone(), Vec::new());
        // The inner task continues when the server stops, and its panic does not lose the batch's name.
        let task = background.tasks.spawn(settle_these(Arc::clone(&background), bodies));
        running.spawn(async move {
            let _ = task.await;
            batch
        });
    }
}

/// The token of the hint's batch. A batch's branch ends with it.
fn batch_of(hint: &str) -> Option<String> {
    #[derive(serde::Deserialize)]
    struct Names {
        token: Option<String>,
        source_branch: Option<String>,
    }
    let names: Names = serde_json::from_str(hint).ok()?;
    Some(names.token.or(names.source_branch)?.rsplit('/').next()?.to_owned())
}

async fn settle_these(background: Arc<Background>, mut bodies: Vec<String>) {
    for attempt in 1..=HINT_TRIES {
        let is_done = settled(&background, &bodies).await;
        bodies = bodies.into_iter().zip(is_done).filter(|(_, is_done)| !is_done).map(|(body, _)| body).collect();
        if bodies.is_empty() {
            return;
        }
        if background.tasks.unless_stopping(sleep(HINT_AGAIN_AFTER * attempt)).await.is_none() {
            break;
        }
    }
    tracing::info!(event = "hints_left_to_the_sweep", hints = bodies.len());
}

/// Settles the batches of these hints, and returns for each hint whether that was done.
async fn settled(background: &Background, bodies: &[String]) -> Vec<bool> {
    let hints = bodies.iter().map(|body| ::settle::Hint { body, id: None }).collect();
    ::settle::settle_hints(&background.relay(), hints, Instant::now() + INVOCATION).await
}

/// Settles the batches of hints that webhooks of any server have sent to the queue `mr-status`. A hint that was not
/// handled comes again after its visibility time-out.
pub async fn read(background: Arc<Background>, queue: Queue) {
    let queue = Arc::new(queue);
    let mut pause = QUEUE_AGAIN_AFTER;
    loop {
        let Some(received) = background.tasks.unless_stopping(queue.receive()).await else { return };
        let messages = match received {
            Ok(messages) => messages,
            Err(error) => {
                tracing::warn!(event = "queue_unread", %error, again_in_s = pause.as_secs());
                background.tasks.unless_stopping(sleep(pause)).await;
                pause = (pause * 2).min(QUEUE_AGAIN_WITHIN);
                continue;
            }
        };
        pause = QUEUE_AGAIN_AFTER;
        if messages.is_empty() {
            continue;
        }
        background.tasks.spawn(settle_messages(Arc::clone(&background), Arc::clone(&queue), messages));
    }
}

async fn settle_messages(background: Arc<Background>, queue: Arc<Queue>, messages: Vec<Received>) {
    let bodies: Vec<String> = messages.iter().map(|one| one.body.clone()).collect();
    let is_done = settled(&background, &bodies).await;
    let done: Vec<Received> = messages.into_iter().zip(is_done).filter(|(_, is_done)| *is_done).map(|(one, _)| one).collect();
    if let Err(error) = queue.delete(&done).await {
        tracing::warn!(event = "queue_unread", %error);
    }
}
