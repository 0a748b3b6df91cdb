//! The one code path that performs effects.
//!
//! A function calls it right after its own commit, for the effects of its batch. Rounds and sweeps call it for all
//! overdue effects, partitions side by side, and publish events last. Each row is leased, performed, and recorded if
//! the lease still holds: an effect is performed at least once and recorded once. After a crash the lease runs out.

mod approvals;
mod before_round;
mod branch;
mod budget;
mod circuit;
mod comment;
mod commit_text;
mod deaths;
pub mod description;
mod draft;
mod first_runs;
mod inherited;
mod mentions;
mod merge;
mod message;
mod misspelled;
mod old_paths;
mod open;
mod order;
mod own_merge;
mod perform;
mod publish;
mod receivers;
mod record;
mod renamed;
mod requirements;
mod restrictions;
mod role_bindings;
mod values;

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::{Duration, Instant};

use model::decide::settle::job_output::Findings;
use model::ids::BatchId;
use model::state::FailCause;
use shared::BoxFuture;
use shared::StoreError;
use shared::read::claim::waiting::partitions_with_due_effects;
use shared::read::settle::batch::{self, Batch};
use shared::store::Store;
use shared::transactions::deliveries::{LeaseDeliveries, LeaseToken, Scope};
use shared::transactions::settle::begin_fail::BeginFail;

use crate::deadline::FORGE_GRACE;
use crate::forge::timely::Timely;
use crate::forge::{Forge, ForgeError, MrFacts, ProjectRef};
use crate::outbound::{Outbound, Pass};
use crate::side_by_side::{FutureExt, side_by_side};
pub(crate) use commit_text::CommitText;
pub use draft::{Draft, DraftScope};
pub use record::RelayReport;

/// Effects leased at once: few enough that their calls end well within the lease.
const EFFECTS_AT_ONCE: u32 = 20;
/// Events leased at once: a hundred calls of the queue.
const EVENTS_AT_ONCE: u32 = 1_000;

/// Performs effects with its forge and its connection to AWS.
#[derive(Clone)]
pub struct Relay {
    pub store: Store,
    pub forge: Arc<dyn Forge>,
    pub outbound: Arc<dyn Outbound>,
}

/// Result of one effect.
#[derive(Debug)]
enum Performed {
    /// Done, or no longer wanted.
    Done,
    /// Already recorded, by the transaction that took its result.
    Recorded,
    Later {
        delay_s: Option<u32>,
        why: String,
    },
    /// An event that has not left Muster.
    NotSent {
        delay_s: u32,
        why: String,
    },
    GiveUp {
        why: String,
    },
    /// Not performed, because the time was over.
    Untouched,
}

/// An error of work that calls both the database and the forge.
#[derive(Debug, thiserror::Error)]
pub enum EffectError {
    #[error(transparent)]
    Store(#[from] StoreError),
    #[error(transparent)]
    Forge(#[from] ForgeError),
}

type Effected = Result<Performed, EffectError>;

impl Relay {
    /// The same relay for one invocation. It begins nothing new after `stop_at`, and a call to a hanging forge ends
    /// in time for the function's own answer.
    #[must_use]
    pub fn until(&self, stop_at: Instant) -> Self {
        self.with_calls_until(stop_at + FORGE_GRACE)
    }

    /// The same relay for a share of the invocation that ends at `stop_at`. A call that began before may take half of this share longer.
    /// So a hanging call takes little time from the next work.
    #[must_use]
    pub fn within(&self, stop_at: Instant) -> Self {
        let grace = stop_at.saturating_duration_since(Instant::now()) / 2;
        self.with_calls_until(stop_at + grace.min(FORGE_GRACE))
    }

    /// The same relay, whose calls end at `limit`.
    #[must_use]
    pub fn with_calls_until(&self, limit: Instant) -> Self {
        Self { forge: Arc::new(Timely::new(Arc::clone(&self.forge), limit)), ..self.clone() }
    }

    /// Performs the due effects of one batch, and those that they cause. Waits for an effect that is due again within
    /// `patience`: a merge request can rarely be armed in the second in which it was opened.
    ///
    /// # Errors
    /// Only if the database did not answer; leased rows are then free again when their lease runs out.
    pub fn drive_batch(&self, batch: BatchId, patience: Duration, deadline: Instant) -> BoxFuture<'_, Result<RelayReport, StoreError>> {
        self.drive_seen(batch, None, patience, deadline)
    }

    /// As [`drive_batch`](Self::drive_batch), for a caller that has just read the merge request. A merge that is due now uses these facts.
    pub(crate) fn drive_seen<'a>(
        &'a self,
        batch: BatchId,
        seen: Option<&'a MrFacts>,
        patience: Duration,
        deadline: Instant,
    ) -> BoxFuture<'a, Result<RelayReport, StoreError>> {
        Box::pin(async move {
            let mut report = self.drive(Scope::Batch(batch), seen, deadline).await?;
            let patient_until = deadline.min(Instant::now() + patience);
            while let Some(wait) = batch::next_due(&self.store, batch).await? {
                if Instant::now() + wait >= patient_until {
                    break;
                }
                tokio::time::sleep(wait).await;
                let more = self.drive(Scope::Batch(batch), None, deadline).await?;
                if more == RelayReport::default() {
                    break; // Another relay holds the due effects.
                }
                report.add(more);
            }
            Ok(report)
        })
    }

    /// Publishes the events that no relay has tried, the oldest first, until none is left or `deadline` is near. It leaves refused events
    /// to the sweep, so they take no time from a round or a settlement.
    ///
    /// # Errors
    /// As [`drive_batch`](Self::drive_batch).
    pub fn publish_new_events(&self, deadline: Instant) -> BoxFuture<'_, Result<RelayReport, StoreError>> {
        Box::pin(self.publish_due(Scope::NewEvents, Pass::Hurried, deadline))
    }

    /// The same for all due events, also those that a receiver has refused. A sweep calls it once.
    ///
    /// # Errors
    /// As [`drive_batch`](Self::drive_batch).
    pub fn publish_events(&self, deadline: Instant) -> BoxFuture<'_, Result<RelayReport, StoreError>> {
        Box::pin(async move {
            let mut report = RelayReport::default();
            // The events that wait for one receiver must not delay the new events of another.
            if self.has_several_receivers() {
                report.add(self.publish_due(Scope::NewEvents, Pass::Sweep { deadline }, deadline).await?);
            }
            report.add(self.publish_due(Scope::Events, Pass::Sweep { deadline }, deadline).await?);
            Ok(report)
        })
    }

    async fn publish_due(&self, scope: Scope, pass: Pass, deadline: Instant) -> Result<RelayReport, StoreError> {
        let mut report = RelayReport::default();
        let mut seen = BTreeSet::new();
        while Instant::now() < deadline {
            let token = LeaseToken::random();
            let leased = self.store.run(&LeaseDeliveries { scope: scope.clone(), most: EVENTS_AT_ONCE, token }).await?;

            // A postponed event may be due again before this loop ends. It then comes after all events that were due at the start.
            let has_repeats = leased.iter().any(|event| seen.contains(&event.key));
            seen.extend(leased.iter().map(|event| event.key.clone()));
            let is_last = leased.len() < EVENTS_AT_ONCE as usize || has_repeats;

            let delivered = report.delivered;
            let published = publish::publish(&self.store, &*self.outbound, leased, pass).await?;
            self.record(published, token, &mut report).await?;

            // If the only receiver accepts nothing now, the rest is not sent.
            let is_down = report.delivered == delivered && !self.has_several_receivers();
            if is_last || is_down {
                break;
            }
        }
        Ok(report)
    }

    fn has_several_receivers(&self) -> bool {
        self.outbound.receivers().len() > 1
    }

    /// Performs the due effects of `scope`, and those that they cause, until none is due or `deadline` is near.
    async fn drive(&self, scope: Scope, mut seen: Option<&MrFacts>, deadline: Instant) -> Result<RelayReport, StoreError> {
        let mut report = RelayReport::default();
        // The effects of a pass may cause those of the next pass. No effect is leased twice in one call, because a postponed effect is due
        // later.
        while Instant::now() < deadline {
            let token = LeaseToken::random();
            let leased = self.store.run(&LeaseDeliveries { scope: scope.clone(), most: EFFECTS_AT_ONCE, token }).await?;
            if leased.is_empty() {
                break;
            }
            for delivery in leased {
                // If a slow forge has used up the caller's time, the remaining effects must not stay leased.
                let is_late = Instant::now() >= deadline;
                // Only the first effect gets the facts, because each effect takes time and can change them.
                let performed = if is_late { Performed::Untouched } else { self.performed(&delivery, token, seen.take()).await? };
                self.record(vec![(delivery, performed)], token, &mut report).await?;
            }
        }
        Ok(report)
    }

    /// Performs all overdue effects, partitions side by side: a project that hangs delays no other.
    ///
    /// # Errors
    /// Only if the database did not answer which effects are due.
    pub fn drive_all(&self, deadline: Instant) -> BoxFuture<'_, Result<RelayReport, StoreError>> {
        Box::pin(async move {
            let partitions = partitions_with_due_effects(&self.store).await?;
            let driven = side_by_side(partitions, deadline, |partition, until| {
                async move { self.within(until).drive(Scope::Partition(partition), None, until).await }.boxed()
            });
            let mut report = RelayReport::default();
            for one in driven.await {
                match one {
                    Ok(one) => report.add(one),
                    Err(error) if error.is_outage() => return Err(error),
                    Err(error) => tracing::warn!(event = "relay_unavailable", %error),
                }
            }
            Ok(report)
        })
    }
}

/// A signature that no other command has.
pub fn signature(of: &str) -> String {
    format!("{of}:{}", model::ids::ClaimToken::random().hex())
}

pub(crate) fn begin_fail(batch: BatchId, cause: FailCause, code: &str, message: String) -> BeginFail {
    BeginFail {
        batch,
        by: signature("settlement"),
        cause,
        code: code.to_owned(),
        message,
        findings: Findings::default(),
        is_unfinished: false,
        awaited_work: Vec::new(),
    }
}

/// The project of a batch.
pub fn project_of(batch: &Batch) -> ProjectRef {
    ProjectRef { required_checks: batch.required_checks.clone(), ..ProjectRef::new(&batch.project, batch.project_id, &batch.target_branch) }
}
