//! Repeats an order that the server carries out in parts, and adds the answers up. After an interruption it continues at the same part.

use std::collections::HashSet;
use std::hash::Hash;
use std::time::Duration;

use api::ops::Refusal;
use api::ops::orders::Order;
use serde::Deserialize;

use super::orders::Signed;
use super::send_order::send;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::screen::Screen;

/// The pauses before the tries that follow a failure, in milliseconds. They outlast the restart of a server.
const PAUSES_MS: [u64; 12] = [100, 400, 1_000, 2_000, 4_000, 7_500, 10_000, 10_000, 10_000, 10_000, 10_000, 10_000];
/// Longest sum of the waits for rate limits without progress. It is more than the longest limit, which is that of an hour.
const LIMITED_MAX_S: u64 = 90 * 60;

/// Counts the failed tries of a call.
#[derive(Default)]
pub struct Retries {
    made: usize,
    /// The time that it has waited for rate limits.
    limited_s: u64,
    /// A call has reached the server. Without one, the address may be wrong.
    has_reached: bool,
}

impl Retries {
    /// For a server that an earlier call has reached.
    pub fn of_reached_server() -> Self {
        Self { has_reached: true, ..Self::default() }
    }

    /// Waits for the next try. `false`: there is none. `retry_after_s`: the cause is a rate limit of the forge, which lasts for this time.
    pub async fn pause(&mut self, why: &str, retry_after_s: Option<u64>, screen: &Screen) -> bool {
        if let Some(wait_s) = retry_after_s {
            return self.wait_for_limit(wait_s.max(1), screen).await;
        }

        let Some(pause_ms) = PAUSES_MS.get(self.made) else { return false };
        screen.progress(&format!("Trying again, because {}", why.lines().next().unwrap_or_default()));
        tokio::time::sleep(Duration::from_millis(*pause_ms)).await;
        self.made += 1;
        true
    }

    async fn wait_for_limit(&mut self, wait_s: u64, screen: &Screen) -> bool {
        self.limited_s = self.limited_s.saturating_add(wait_s);
        if self.limited_s > LIMITED_MAX_S {
            return false;
        }
        screen.progress(&format!("Waiting {wait_s} s, because the forge limits the rate of calls. Then the command continues."));
        tokio::time::sleep(Duration::from_secs(wait_s)).await;
        true
    }

    /// As [`Retries::after`], for an order that may be repeated only after a rate limit.
    pub async fn after_limit(&mut self, failure: Failure, screen: &Screen) -> Result<(), Failure> {
        match Refusal::deserialize(failure.to_json()).unwrap_or_default().retry_after_s {
            Some(wait_s) if self.wait_for_limit(wait_s.max(1), screen).await => Ok(()),
            _ => Err(failure),
        }
    }

    /// Waits for the next try, or returns the failure if it is final.
    pub async fn after(&mut self, failure: Failure, screen: &Screen) -> Result<(), Failure> {
        self.has_reached |= !failure.is_unsent;
        let refusal = Refusal::deserialize(failure.to_json()).unwrap_or_default();
        let is_transient = failure.kind() == Kind::Unavailable || refusal.is_transient == Some(true);
        if self.has_reached && is_transient && self.pause(failure.message(), refusal.retry_after_s, screen).await {
            Ok(())
        } else {
            Err(failure)
        }
    }
}

/// An order that the server carries out in parts.
pub trait InParts: Order {
    /// Where the order begins.
    fn after(&mut self) -> &mut Option<String>;

    /// Where the next order continues. `None`: this is the last part.
    fn next(answer: &Self::Answer) -> Option<&String>;

    /// Whether the server has made progress, although it may not have finished the part.
    fn has_stored(_answer: &Self::Answer) -> bool {
        false
    }

    /// Adds the numbers and lists of the earlier parts.
    fn add(answer: &mut Self::Answer, earlier: Self::Answer);

    fn progress(sum: &Self::Answer) -> String;
}

/// The last answer, with the numbers and lists of all answers.
pub async fn all_parts<O: InParts>(
    client: &Client,
    mut order: O,
    signed: Option<&Signed>,
    screen: &Screen,
) -> Result<Answer<O::Answer>, Failure> {
    let mut earlier = None;
    let mut retries = Retries::default();
    loop {
        let mut sum = match send(client, &order, signed).await {
            Ok(part) => part,
            Err(failure) => {
                retries.after(failure, screen).await?;
                continue;
            }
        };
        retries.has_reached = true;
        let has_stored = O::has_stored(&sum.typed);
        if let Some(earlier) = earlier.take() {
            sum.update(|answer| O::add(answer, earlier));
        }
        let Some(next) = O::next(&sum.typed).cloned() else { return Ok(sum) };
        let why = "the server does not get further in the branch";
        if has_stored || order.after().as_ref() != Some(&next) {
            retries = Retries::of_reached_server();
        } else if !retries.pause(why, None, screen).await {
            return Err(Failure::new(Kind::No, format!("the command did not finish: {why}; run it again")).with(sum.json));
        }
        *order.after() = Some(next);
        screen.progress(&O::progress(&sum.typed));
        earlier = Some(sum.typed);
    }
}

/// Puts the earlier items before those of the list that are new.
pub fn join<T: Eq + Hash>(earlier: Vec<T>, list: &mut Vec<T>) {
    let seen: HashSet<&T> = earlier.iter().collect();
    list.retain(|item| !seen.contains(item));
    list.splice(..0, earlier);
}
