//! The sweep: settles batches, fails late ones, performs overdue effects and cleans up, within the invocation's time.
//!
//! It takes no input: its work follows from stored data and from the forge's answers.

mod apply;
mod branches;
mod expiry;
mod orphans;
mod pages;
mod retries;
mod reviews;
mod rules;
mod seen;

use std::time::{Duration, Instant};

use adapters::function::asks_for_dry_run;
use model::ids::BatchId;
use model::state::Trigger;
use pipeline::relay::{Relay, RelayReport};
use pipeline::settlement::Progress;
use pipeline::settlement::due::{Timer, take_look};
use pipeline::settlement::resting::settle_if_changed;
use pipeline::side_by_side::{FutureExt, side_by_side};
use serde::Serialize;
use serde_json::Value;
use shared::BoxFuture;
use shared::StoreError;
use shared::read::settle::batch::active_batches;
use shared::transactions::sweep::purge::{Purge, PurgeDated};
use shared::transactions::sweep::tally_merges::TallyMerges;

use branches::Branch;

/// Parts of a sweep's time after which a pass begins nothing new, however long the earlier passes took.
const EXPIRED: f64 = 0.25;
const BRANCHES_READ: f64 = 0.35;
const SETTLED: f64 = 0.67;
const PERFORMED: f64 = 0.8;
const APPLY_CHECKS_READ: f64 = 0.87;
const CLOSED: f64 = 0.9;
const PURGED: f64 = 0.95;
/// Clean-up transactions in one sweep; the next sweep continues.
const PURGES_MAX: u32 = 20;
/// The event of a schedule does not name its period. With a longer one, each sweep looks too.
const PERIOD_OF_SCHEDULE: Duration = Duration::from_secs(60);

/// Results of one sweep, by pass.
#[derive(Debug, Default, Serialize)]
pub struct SweepReport {
    pub effects: RelayReport,
    pub batches: Batches,
    pub expired_requests: u32,
    pub expiry_revokes: u32,
    pub announced_ends: usize,
    pub overdue_targets: usize,
    pub retried_revokes: u32,
    pub retried_grants: u32,
    pub changed_rules: u32,
    /// Merged requests with a new result of their checks.
    pub apply_results: usize,
    pub ended_proposals: usize,
    pub closed_requests: u32,
    pub orphans_withdrawn: u32,
    pub purged_rows: u64,
    /// Work that failed this time; the next sweep tries it again.
    pub problems: Vec<String>,
    /// A pass used up its part of the time, so it may have left work for the next sweep.
    pub cut_short: bool,
}

impl SweepReport {
    /// Call it after the last pass that has this deadline.
    fn check_deadline(&mut self, deadline: Instant) {
        self.cut_short |= Instant::now() >= deadline;
    }
}

#[derive(Debug, Default, Serialize)]
pub struct Batches {
    pub looked_at: u32,
    pub succeeded: u32,
    pub failed: u32,
    pub blocked: u32,
    pub unreachable: u32,
}

/// How much a sweep asks the forge. A server that sweeps often spares the forge between two full sweeps.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Extent {
    Full,
    /// It searches neither due reviews nor contents to delete.
    Light,
}

/// What a sweep does with the due events, after all its passes.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Events {
    Publish,
    /// For a server: it calls the receivers itself, and a slow one must not delay its next sweep.
    LeaveToCaller,
}

/// A branch is not read again within this time after a sweep of any server has read it. So each fifth sweep reads it, and at least one in
/// each minute.
fn branch_pause(period: Duration) -> Duration {
    period.mul_f64(4.5).min(Duration::from_secs(61).saturating_sub(period))
}

/// Runs a full sweep, unless the event asks for a dry run.
pub fn handle(relay: &Relay, event: Value, stop_at: Instant) -> BoxFuture<'_, Result<SweepReport, lambda_runtime::Error>> {
    Box::pin(async move {
        if asks_for_dry_run(&event) || asks_for_dry_run(&event["detail"]) {
            let refusal = "nothing was done, because a sweep has no dry run; send {} for a real sweep".to_owned();
            return Ok(SweepReport { problems: vec![refusal], ..SweepReport::default() });
        }
        let period = if event.get("detail-type").is_some() { PERIOD_OF_SCHEDULE } else { Duration::ZERO };
        Ok(run(relay, Extent::Full, period, stop_at).await)
    })
}

/// Runs every pass once. A pass that fails is reported and does not stop the others.
///
/// `period` is the time until the next sweep. It is zero for the sweep of an operator, which reads each branch and looks at each batch.
pub fn run(relay: &Relay, extent: Extent, period: Duration, stop_at: Instant) -> BoxFuture<'_, SweepReport> {
    run_with(relay, extent, Events::Publish, period, stop_at)
}

/// As [`run`], with a choice of who publishes the events.
pub fn run_with(relay: &Relay, extent: Extent, events: Events, period: Duration, stop_at: Instant) -> BoxFuture<'_, SweepReport> {
    Box::pin(async move {
        let relay = &relay.until(stop_at);
        let mut report = SweepReport::default();
        let mut is_token_due = false;
        let work = async {
            let branches = noted(branches::list(relay, branch_pause(period)).await, &mut report)?;
            is_token_due = branches.iter().any(Branch::begins_period);
            passes(relay, extent, period, &branches, &mut report, stop_at).await?;
            if events == Events::Publish {
                report.effects.add(relay.publish_events(stop_at).await?);
            }
            Ok::<(), StoreError>(())
        };
        if let Err(error) = relay.under_one_circuit(Box::pin(work)).await {
            report.problems.push(error.to_string());
        }
        // This also runs if the time is over, because operators then need to know what is late.
        if let Err(error) = seen::tell(&relay.store).await {
            tracing::error!(event = "database_not_read", %error);
            report.problems.push(error.to_string());
        }
        if is_token_due {
            seen::tell_of_token(&*relay.forge, stop_at).await;
        }
        report.check_deadline(stop_at);
        let summary = serde_json::to_string(&report).unwrap_or_default();
        tracing::info!(event = "sweep", report = summary);
        report
    })
}

/// Ends early only if the database is unavailable, because no other pass can work without it.
///
/// The most urgent pass comes first. Each pass has its part of the time, so that the next one can always run.
async fn passes(
    relay: &Relay,
    extent: Extent,
    period: Duration,
    branches: &[Branch],
    report: &mut SweepReport,
    stop_at: Instant,
) -> Result<(), StoreError> {
    let begun = Instant::now();
    let until = |part: f64| begun + stop_at.saturating_duration_since(begun).mul_f64(part);
    // Expired accesses come first, so their revokes do not wait for the forge.
    let expired = expiry::reject_expired_requests(relay, report, until(EXPIRED)).await;
    report.expired_requests = noted(expired, report)?;
    let revoked = expiry::revoke_expired_accesses(relay, report, until(EXPIRED)).await;
    report.expiry_revokes = noted(revoked, report)?;
    let retried = retries::retry_failed_revokes(relay, report, until(EXPIRED)).await;
    report.retried_revokes = noted(retried, report)?;
    let retried = retries::retry_doubtful_grants(relay, report, until(EXPIRED)).await;
    report.retried_grants = noted(retried, report)?;
    let returned = retries::retry_returns(relay, report, until(EXPIRED)).await;
    noted(returned, report)?;
    report.check_deadline(until(EXPIRED));

    let changed = branches::read_all(relay, branches, report, until(BRANCHES_READ)).await;
    report.changed_rules = noted(changed, report)?;
    report.check_deadline(until(BRANCHES_READ));

    settle_active(relay, period, report, until(SETTLED)).await?;
    report.check_deadline(until(SETTLED));

    report.effects.add(relay.drive_all(until(PERFORMED)).await?);
    report.check_deadline(until(PERFORMED));

    report.apply_results = apply::look_at_checks(relay, report, until(APPLY_CHECKS_READ)).await?;
    report.check_deadline(until(APPLY_CHECKS_READ));

    report.ended_proposals = rules::end_proposals(relay, report, until(CLOSED)).await?;
    let announced = expiry::announce_ends(relay, until(CLOSED)).await;
    report.announced_ends = noted(announced, report)?;
    let closed = expiry::close_withdrawn_failures(relay, report, until(CLOSED)).await;
    report.closed_requests = noted(closed, report)?;
    let withdrawn = orphans::withdraw_orphans(relay, extent, branches, report, until(CLOSED)).await;
    report.orphans_withdrawn = noted(withdrawn, report)?;
    if extent == Extent::Full {
        let announced = reviews::announce(relay, until(CLOSED)).await;
        report.overdue_targets = noted(announced, report)?;
    }
    if relay.budget_forbids(Trigger::FollowUp).await?.is_none() && Instant::now() < until(CLOSED) {
        noted(pipeline::known_targets::refresh(&relay.within(until(CLOSED))).await, report)?;
    }
    report.check_deadline(until(CLOSED));

    clean_up(relay, extent, report, until(PURGED)).await?;
    report.check_deadline(until(PURGED));
    Ok(())
}

/// Counts the new merges for the charts, and deletes old data.
async fn clean_up(relay: &Relay, extent: Extent, report: &mut SweepReport, until: Instant) -> Result<(), StoreError> {
    if extent == Extent::Full && Instant::now() < until {
        noted(relay.store.run(&TallyMerges).await.map(drop), report)?;
    }
    for _ in 0..PURGES_MAX {
        let purged = match extent {
            _ if Instant::now() >= until => 0,
            Extent::Full => relay.store.run(&Purge).await?.total(),
            Extent::Light => relay.store.run(&PurgeDated { dry_run: false }).await?.total(),
        };
        report.purged_rows += purged;
        if purged == 0 {
            break;
        }
    }
    Ok(())
}

/// Settles the active batches, side by side. A batch fails because of a passed limit only if it has not ended. The sweep does not wait for
/// a batch that cannot be settled yet, because other passes follow.
async fn settle_active(relay: &Relay, period: Duration, report: &mut SweepReport, until: Instant) -> Result<(), StoreError> {
    let mut batches = active_batches(&relay.store).await?;
    let timer = if period.is_zero() || batches.is_empty() {
        None
    } else {
        Some(Timer::Sweep { period, is_budget_low: relay.budget_forbids(Trigger::FollowUp).await?.is_some() })
    };
    // Begins at a random batch, so that the first ones do not use up the time of the others in each sweep.
    let begin = rand::random_range(0..batches.len().max(1));
    batches.rotate_left(begin);
    let looks = side_by_side(batches, until, |batch, share| {
        let working = async move {
            let is_late = Instant::now() >= until;
            (batch, if is_late { None } else { Some(look(&relay.within(share), batch, timer, share).await) })
        };
        working.boxed()
    });
    let mut are_all_seen = true;
    for (batch, result) in looks.await {
        let Some(result) = result else {
            are_all_seen = false;
            continue;
        };
        let Some(progress) = result.transpose() else { continue };
        report.batches.looked_at += 1;
        match progress {
            Ok(Progress::Succeeded) => report.batches.succeeded += 1,
            Ok(Progress::Failed) => report.batches.failed += 1,
            Ok(Progress::Blocked) => report.batches.blocked += 1,
            Ok(Progress::Unreachable) => report.batches.unreachable += 1,
            Ok(Progress::Ended | Progress::Waiting | Progress::UnknownBatch) => {}
            Err(error) => report.problems.push(format!("batch {batch}: {error}")),
        }
    }
    if !are_all_seen {
        report
            .problems
            .push("the time limit passed before all active batches were checked; the next sweep begins with other batches".into());
    }
    Ok(())
}

/// `None`: no look was due.
async fn look(relay: &Relay, batch: BatchId, timer: Option<Timer>, until: Instant) -> Result<Option<Progress>, StoreError> {
    if let Some(timer) = timer
        && !take_look(&relay.store, batch, timer).await?
    {
        return Ok(None);
    }
    settle_if_changed(relay, batch, until).await.map(Some)
}

/// Reports a row that contradicts itself or stays locked, so that the other rows and passes continue. An unavailable
/// database ends the sweep.
fn noted<T: Default>(result: Result<T, StoreError>, report: &mut SweepReport) -> Result<T, StoreError> {
    match result {
        Err(error) if !error.is_outage() => {
            if !error.is_fault() {
                tracing::error!(event = "alarm", alarm = "corruption", %error);
            }
            report.problems.push(error.to_string());
            Ok(T::default())
        }
        result => result,
    }
}
