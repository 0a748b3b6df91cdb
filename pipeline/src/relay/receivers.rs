//! Sends events to all receivers side by side. A receiver does not get an event again because another one has refused it.

use futures_util::future::join_all;
use shared::transactions::deliveries::Delivery;

use super::Performed;
use crate::outbound::{Outbound, Pass, Receiver, Undelivered};

/// All events that wait for a receiver's outage are due at each sweep, so that they keep their order. The sender limits the calls.
const UNTIL_NEXT_SWEEP_S: u32 = 1;

/// `bodies` has one body for each event. An event is published when each receiver has accepted it.
pub(super) async fn send(outbound: &dyn Outbound, mut events: Vec<Delivery>, bodies: &[String], pass: Pass) -> Vec<(Delivery, Performed)> {
    let receivers = outbound.receivers();
    let calls: Vec<_> = receivers.iter().map(|receiver| send_missing(outbound, *receiver, &events, bodies, pass)).collect();
    let answers = join_all(calls).await;

    let mut undelivered: Vec<Vec<Undelivered>> = vec![Vec::new(); events.len()];
    for (receiver, results) in receivers.into_iter().zip(answers) {
        for (at, result) in results {
            match result {
                Ok(()) => events[at].taken_by |= receiver as u8,
                Err(cause) => undelivered[at].push(cause),
            }
        }
    }

    events.into_iter().zip(undelivered.iter().map(|causes| performed(causes))).collect()
}

/// The result of an event. `causes` has one entry for each receiver that still lacks it.
fn performed(causes: &[Undelivered]) -> Performed {
    if causes.is_empty() {
        return Performed::Done;
    }

    let why = causes.iter().map(Undelivered::why).collect::<Vec<_>>().join("; ");
    if causes.iter().all(|cause| matches!(cause, Undelivered::NotSent { .. })) {
        return Performed::NotSent { delay_s: UNTIL_NEXT_SWEEP_S, why };
    }
    if causes.iter().all(|cause| matches!(cause, Undelivered::Refused(_))) {
        return Performed::Later { delay_s: None, why };
    }
    Performed::Later { delay_s: Some(UNTIL_NEXT_SWEEP_S), why }
}

/// Sends the events that the receiver has not accepted before. Returns the position and the result of each.
///
/// Events that were never sent go before those that were refused. In both groups, the oldest goes first.
async fn send_missing(
    outbound: &dyn Outbound,
    to: Receiver,
    events: &[Delivery],
    bodies: &[String],
    pass: Pass,
) -> Vec<(usize, Result<(), Undelivered>)> {
    let mut missing: Vec<usize> = (0..events.len()).filter(|at| events[*at].taken_by & to as u8 == 0).collect();
    if missing.is_empty() {
        return Vec::new();
    }
    missing.sort_by_key(|at| {
        let was_sent = events[*at].attempts > 1;
        (was_sent, &events[*at].created_at)
    });

    let messages: Vec<(String, String)> = missing.iter().map(|at| (events[*at].key.clone(), bodies[*at].clone())).collect();
    let mut results = outbound.publish(to, &messages, pass).await;
    let unknown = Undelivered::Refused("the receiver's answer does not say whether it accepted this event".to_owned());
    results.resize(missing.len(), Err(unknown));
    missing.into_iter().zip(results).collect()
}
