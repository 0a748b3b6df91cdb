//! The decision whether a look is due.

use std::time::Duration;

use model::batch_step::BatchStep;
use model::ids::PartitionKey;
use pipeline::settlement::due::{Timer, is_due};
use shared::read::settle::looks::{Experience, Timing};

const NONE: Experience = Experience { shortest_s: None, has_pipeline_hint: false };
const FIVE_MINUTES: Experience = Experience { shortest_s: Some(300), has_pipeline_hint: false };
const WITH_WEBHOOKS: Experience = Experience { has_pipeline_hint: true, ..FIVE_MINUTES };

fn sweep(period_s: u64) -> Timer {
    Timer::Sweep { period: Duration::from_secs(period_s), is_budget_low: false }
}

/// A batch whose pipeline runs since its claim.
fn running(age_s: i64, since_look_s: i64) -> Timing {
    Timing {
        partition_key: PartitionKey::default_partition(),
        step: BatchStep::PipelineUnderway,
        age_s,
        step_age_s: age_s,
        merge_attempt_age_s: None,
        has_waited: false,
        has_pipeline_hint: false,
        last_look_at: None,
        look_age_ms: Some(since_look_s * 1_000),
    }
}

/// The looks in ten minutes, after a first look at 10 s, if the timer runs each 10 s.
fn looks_s(timer: Timer, experience: Experience) -> Vec<i64> {
    let mut looks = vec![10];
    for age_s in (20..=600).step_by(10) {
        if is_due(timer, &running(age_s, age_s - looks[looks.len() - 1]), experience) {
            looks.push(age_s);
        }
    }
    looks
}

fn each_s(period_s: usize, first_s: i64, last_s: i64) -> Vec<i64> {
    (first_s..=last_s).step_by(period_s).collect()
}

#[test]
fn sweeps_look_often_only_around_the_usual_end_of_a_pipeline() {
    assert_eq!(looks_s(sweep(10), FIVE_MINUTES), [each_s(50, 10, 160), each_s(10, 210, 470), each_s(50, 520, 600)].concat());
    assert_eq!(looks_s(sweep(10), NONE), [each_s(10, 10, 170), each_s(50, 220, 600)].concat());
}

#[test]
fn a_pipeline_whose_end_was_seen_a_minute_late_does_not_delay_the_next_one() {
    let seen_late = Experience { shortest_s: Some(360), ..FIVE_MINUTES };
    assert!(is_due(sweep(10), &running(300, 10), seen_late));
}

#[test]
fn with_webhooks_or_a_low_budget_sweeps_look_about_each_minute() {
    assert_eq!(looks_s(sweep(10), WITH_WEBHOOKS), each_s(60, 10, 600));
    assert_eq!(looks_s(Timer::Sweep { period: Duration::from_secs(10), is_budget_low: true }, NONE), each_s(50, 10, 600));
}

#[test]
fn without_webhooks_no_period_leaves_more_than_a_minute_between_two_looks() {
    for period_s in 1..=60 {
        // If this sweep does not look, the next one is too late.
        let batch = running(200, 61 - period_s);
        assert!(is_due(sweep(period_s.unsigned_abs()), &batch, FIVE_MINUTES), "{period_s}");
    }
}

#[test]
fn a_round_or_a_reminder_relies_on_the_sweeps_unless_news_is_near() {
    let is_taken = |batch: Timing, experience| is_due(Timer::RoundOrReminder, &batch, experience);
    assert!(!is_taken(running(90, 50), FIVE_MINUTES));
    assert!(is_taken(running(90, 60), FIVE_MINUTES), "the sweeps are late");
    assert!(is_taken(running(290, 0), FIVE_MINUTES));
    assert!(!is_taken(running(290, 0), WITH_WEBHOOKS));
    assert!(is_taken(Timing { has_waited: true, ..running(90, 1) }, FIVE_MINUTES));

    // No webhook reports these.
    assert!(is_taken(Timing { step: BatchStep::Failing, ..running(90, 1) }, WITH_WEBHOOKS));
    assert!(is_taken(Timing { merge_attempt_age_s: Some(10), ..running(90, 1) }, WITH_WEBHOOKS));
}

#[test]
fn no_timer_searches_for_a_merge_request_that_is_just_being_opened() {
    let rendered = |age_s| Timing { step: BatchStep::Rendered, look_age_ms: None, ..running(age_s, 0) };
    assert_eq!([5, 30].map(|age_s| is_due(sweep(10), &rendered(age_s), NONE)), [false, true]);
}

#[test]
fn a_look_at_a_new_merge_request_is_repeated_once() {
    assert!(!is_due(Timer::RoundOrReminder, &running(4, 2), WITH_WEBHOOKS));
    assert!(is_due(Timer::RoundOrReminder, &running(12, 10), WITH_WEBHOOKS));
    assert!(!is_due(Timer::RoundOrReminder, &running(27, 15), WITH_WEBHOOKS));
}

#[test]
fn a_look_is_due_if_there_was_none_or_the_clock_was_set_back() {
    assert!(is_due(sweep(10), &Timing { look_age_ms: None, ..running(90, 0) }, WITH_WEBHOOKS));
    assert!(is_due(sweep(10), &running(90, -3_600), WITH_WEBHOOKS));
}
