//! Sends events to all receivers side by side. A receiver does not get an event again because another one has refused it.

use futures_util::future::join_all;
use shared::transactions::deliveries::Delivery;

use super::Performed;
use crate::outbound::{Outbound, Receiver};

/// `bodies` has one body for each event. An event is published when each receiver has accepted it.
pub(super) async fn send(outbound: &dyn Outbound, mut events: Vec<Delivery>, bodies: &[String]) -> Vec<(Delivery, Performed)> {
    let receivers = outbound.receivers();
    let calls: Vec<_> = receivers.iter().map(|receiver| send_missing(outbound, *receiver, &events, bodies)).collect();
    let answers = join_all(calls).await;

    let mut refusals: Vec<Vec<String>> = vec![Vec::new(); events.len()];
    for (receiver, results) in receivers.into_iter().zip(answers) {
        for (at, result) in results {
            match result {
                Ok(()) => events[at].taken_by |= receiver as u8,
                Err(why) => refusals[at].push(why),
            }
        }
    }

    let performed = |refusals: Vec<String>| {
        if refusals.is_empty() { Performed::Done } else { Performed::Later { delay_s: None, why: refusals.join("; ") } }
    };
    events.into_iter().zip(refusals.into_iter().map(performed)).collect()
}

/// Sends the events that the receiver has not accepted before. Returns the position and the result of each.
async fn send_missing(outbound: &dyn Outbound, to: Receiver, events: &[Delivery], bodies: &[String]) -> Vec<(usize, Result<(), String>)> {
    let missing: Vec<usize> = (0..events.len()).filter(|at| events[*at].taken_by & to as u8 == 0).collect();
    if missing.is_empty() {
        return Vec::new();
    }

    let messages: Vec<(String, String)> = missing.iter().map(|at| (events[*at].key.clone(), bodies[*at].clone())).collect();
    let mut results = outbound.publish(to, &messages).await;
    results.resize(missing.len(), Err("the receiver's answer does not say whether it accepted this event".to_owned()));
    missing.into_iter().zip(results).collect()
}
