//! Decides when a timer looks at a batch. All processes share the time of the last look.
//!
//! A hint from the forge and the order of an operator always cause a look.

use std::time::Duration;

use model::batch_step::BatchStep;
use model::ids::BatchId;
use shared::StoreError;
use shared::read::settle::looks::{self, Experience, Timing};
use shared::store::Store;
use shared::transactions::settle::note_look::{Found, NoteLook, NoteLookOutcome};

/// Most steps end within this time after their usual end. A step that takes longer usually waits for people.
const OFTEN_FOR_S: i64 = 180;
/// A pipeline can end a tenth sooner than the shortest of the last batches, and at least this much sooner.
const SOONER_S: i64 = 15;
/// Muster may have seen the end of an earlier pipeline this late, and the time of that batch contains the delay.
const SEEN_LATE_S: i64 = 60;
/// Most time between two looks of sweeps. The rest of a minute is for the look itself.
const GAP_MAX: Duration = Duration::from_secs(55);
/// The same if webhooks arrive. It is longer than the usual period of sweeps, so a sweep can rely on a look of another process.
const GAP_MAX_WITH_WEBHOOKS: Duration = Duration::from_secs(90);
/// A round or a reminder looks if the sweeps have not done so for this long.
const SWEEPS_ARE_LATE: Duration = Duration::from_secs(55);
/// Until then, a look would only search for a merge request that the relay has not opened yet.
const OPENED_WITHIN_S: i64 = 30;
/// For this long, the forge may not know what a new merge request needs, such as a review.
const NEW_FOR_S: i64 = 10;
const PAUSE_WHILE_NEW: Duration = Duration::from_secs(8);

/// The timer that could look.
#[derive(Debug, Clone, Copy)]
pub enum Timer {
    Sweep {
        period: Duration,
        /// Little is left of the forge's hourly rate limit.
        is_budget_low: bool,
    },
    RoundOrReminder,
}

/// Whether the caller shall look at the batch now. If several processes ask at once, one of them gets the look.
///
/// If the look then fails, or its process ends, the next one is due after the usual pause.
///
/// # Errors
/// Only if the database did not answer.
pub async fn take_look(store: &Store, batch: BatchId, timer: Timer) -> Result<bool, StoreError> {
    let Some(timing) = looks::timing(store, batch).await? else { return Ok(false) };
    let experience = looks::experience(store, &timing.partition_key).await?;
    if !is_due(timer, &timing, experience) {
        return Ok(false);
    }

    let found = Found::Due { last_look_at: timing.last_look_at };
    Ok(store.run(&NoteLook { batch, found }).await? == NoteLookOutcome::Noted)
}

/// The decision of [`take_look`].
pub fn is_due(timer: Timer, batch: &Timing, experience: Experience) -> bool {
    let is_being_opened = matches!(batch.step, BatchStep::Claimed | BatchStep::Rendered);
    if is_being_opened && batch.age_s < OPENED_WITHIN_S {
        return false;
    }

    // A look in the future shows that the clock was set back.
    let Some(since_look) = batch.look_age_ms.and_then(|age_ms| u64::try_from(age_ms).ok()).map(Duration::from_millis) else { return true };
    let has_webhooks = batch.has_pipeline_hint || experience.has_pipeline_hint;
    let is_news_near = is_news_near(batch, experience.shortest_s, has_webhooks);

    let pause = match timer {
        Timer::RoundOrReminder if is_news_near => return true,
        Timer::RoundOrReminder => SWEEPS_ARE_LATE,
        Timer::Sweep { period, is_budget_low } => {
            let gap_max = if has_webhooks { GAP_MAX_WITH_WEBHOOKS } else { GAP_MAX };
            let seldom = period.saturating_mul(5).min(gap_max.saturating_sub(period));
            if is_news_near && !is_budget_low { seldom.min(period / 2) } else { seldom }
        }
    };

    let was_new_at_look = batch.look_age_ms.is_some_and(|age_ms| batch.age_s - age_ms / 1_000 < NEW_FOR_S);
    since_look > pause || (was_new_at_look && since_look > PAUSE_WHILE_NEW)
}

/// Whether something may happen soon that only a look would show.
fn is_news_near(batch: &Timing, shortest_s: Option<i64>, has_webhooks: bool) -> bool {
    if batch.merge_attempt_age_s.is_some_and(|age_s| age_s < OFTEN_FOR_S) {
        return true;
    }
    if has_webhooks && (batch.step == BatchStep::PipelineUnderway || batch.step.waits_for_people()) {
        return false;
    }

    let is_step_young = batch.step_age_s < OFTEN_FOR_S;
    let waits_for_pipeline = matches!(batch.step, BatchStep::PipelineUnderway | BatchStep::PipelineAbsent);
    match shortest_s {
        // If this batch has waited for people, the time of the earlier ones probably contains such a wait too.
        Some(shortest_s) if waits_for_pipeline && !batch.has_waited => {
            let earliest_end_s = shortest_s - SEEN_LATE_S - (shortest_s / 10).max(SOONER_S);
            batch.age_s >= earliest_end_s && (is_step_young || batch.age_s < shortest_s + OFTEN_FOR_S)
        }
        _ => is_step_young,
    }
}
