//! Records the results of effects.

use std::collections::BTreeMap;

use shared::StoreError;
use shared::outbox::kind;
use shared::transactions::deliveries::{Delivery, DeliveryOutcome, LeaseToken, RecordDeliveries, RecordDeliveriesOutcome};

use super::perform::must_happen;
use super::{Performed, Relay};
use crate::outbound::LATE_AFTER_S;

/// Longest time until an effect is tried again.
const BACK_OFF_MAX_S: u32 = 60;
/// An effect that meets only faults is given up, with an alarm, after this many attempts (about a day).
const FAULTY_ATTEMPTS: u32 = 1_500;
const DAY_S: u64 = 86_400;

/// Totals of the relay's passes.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq, serde::Serialize)]
pub struct RelayReport {
    pub delivered: u32,
    pub postponed: u32,
    pub given_up: u32,
}

impl Relay {
    pub(super) async fn record(
        &self,
        done: Vec<(Delivery, Performed)>,
        token: LeaseToken,
        report: &mut RelayReport,
    ) -> Result<(), StoreError> {
        log_waiting_events(&done);

        let mut published: BTreeMap<String, u64> = BTreeMap::new();
        // One value for all, so that events that were refused together are due together again, and chat gets one summary of them.
        let jitter = rand::random();
        let outcomes: Vec<(String, DeliveryOutcome)> = done
            .into_iter()
            .filter_map(|(delivery, performed)| {
                let outcome = outcome_of(&delivery, performed, jitter);
                report.note(&delivery, outcome.as_ref());
                if let (Some(DeliveryOutcome::Delivered), Some(kind)) = (&outcome, delivery.payload["type"].as_str()) {
                    *published.entry(kind.to_owned()).or_default() += 1;
                }
                outcome.map(|outcome| (delivery.key, outcome))
            })
            .collect();
        if outcomes.is_empty() {
            return Ok(());
        }
        let of = outcomes.len();
        match self.store.run(&RecordDeliveries { token, outcomes }).await? {
            RecordDeliveriesOutcome::Recorded { lost: 0 } => {
                for (kind, count) in published {
                    tracing::info!(event = "published", kind, count);
                }
            }
            // The effects were performed at least once. The relay that holds the rows now records them.
            RecordDeliveriesOutcome::Recorded { lost } => tracing::warn!(event = "lease_lost", lost, of),
            RecordDeliveriesOutcome::LeaseLost => tracing::warn!(event = "lease_lost", lost = of, of),
        }
        Ok(())
    }
}

/// `None`: the transaction that took its result has already recorded it.
fn outcome_of(delivery: &Delivery, performed: Performed, jitter: f64) -> Option<DeliveryOutcome> {
    Some(match performed {
        Performed::Recorded => return None,
        Performed::Done => DeliveryOutcome::Delivered,
        Performed::Later { why, .. } | Performed::NotSent { why, .. } if is_hopeless(delivery) => DeliveryOutcome::GivenUp { error: why },
        Performed::Later { delay_s, why } => {
            let delay_s = delay_s.unwrap_or_else(|| back_off_s(delivery.attempts, jitter));
            DeliveryOutcome::Postponed { delay_s, error: why, taken_by: delivery.taken_by }
        }
        Performed::NotSent { delay_s, why } => DeliveryOutcome::NotSent { delay_s, error: why, taken_by: delivery.taken_by },
        Performed::GiveUp { why } => DeliveryOutcome::GivenUp { error: why },
        Performed::Untouched => DeliveryOutcome::Returned,
    })
}

/// An event counts passes, because it uses no attempt while its receiver is down. It also needs the whole day, because sweeps may follow
/// each other within seconds.
fn is_hopeless(delivery: &Delivery) -> bool {
    if delivery.kind == kind::PUBLISH {
        return delivery.passes >= u64::from(FAULTY_ATTEMPTS) && delivery.age_s >= DAY_S;
    }
    delivery.attempts >= FAULTY_ATTEMPTS && !must_happen(&delivery.kind)
}

/// Logs one line for all events that were not sent, because an outage can leave thousands for each sweep.
fn log_waiting_events(done: &[(Delivery, Performed)]) {
    let mut oldest_s = 0;
    let mut not_sent = Vec::new();
    for (delivery, performed) in done {
        if delivery.kind == kind::PUBLISH && !matches!(performed, Performed::Done) {
            oldest_s = oldest_s.max(delivery.age_s);
        }
        if let Performed::NotSent { why, .. } = performed {
            not_sent.push((&delivery.key, why));
        }
    }

    if let Some((effect, error)) = not_sent.first() {
        tracing::info!(event = "effect_postponed", %effect, not_sent = not_sent.len(), %error);
    }
    if oldest_s >= LATE_AFTER_S {
        tracing::warn!(event = "events_late", oldest_s);
    }
}

impl RelayReport {
    fn note(&mut self, delivery: &Delivery, outcome: Option<&DeliveryOutcome>) {
        match outcome {
            None | Some(DeliveryOutcome::Delivered) => self.delivered += 1,
            Some(DeliveryOutcome::Postponed { delay_s, error, .. }) => {
                self.postponed += 1;
                tracing::info!(event = "effect_postponed", effect = %delivery.key, attempts = delivery.attempts, delay_s, error);
            }
            Some(DeliveryOutcome::NotSent { .. } | DeliveryOutcome::Returned) => self.postponed += 1,
            Some(DeliveryOutcome::GivenUp { error }) => {
                self.given_up += 1;
                tracing::error!(event = "alarm", alarm = "effect_given_up", effect = %delivery.key, attempts = delivery.attempts, error);
            }
        }
    }

    pub fn add(&mut self, other: Self) {
        self.delivered += other.delivered;
        self.postponed += other.postponed;
        self.given_up += other.given_up;
    }
}

/// 1, 2, 4 … 60 s, minus a part of up to half. `jitter` is from 0 to 1.
fn back_off_s(attempts: u32, jitter: f64) -> u32 {
    let ceiling = 2_u32.saturating_pow(attempts.saturating_sub(1).min(6)).min(BACK_OFF_MAX_S);
    (f64::from(ceiling) * (1.0 - jitter / 2.0)).round() as u32
}
