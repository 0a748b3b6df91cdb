//! Sends a change that may be late. With `--wait`, it is late only when the newer change has landed.

use std::time::Duration;

use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::Options;
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

const ASK_EVERY: Duration = Duration::from_secs(2);

impl Options {
    /// While the newer change can still fail and give its number back, the request is sent again. Returns the answer, and what is left
    /// of `--timeout`.
    pub(super) async fn post_in_turn(&self, client: &Client, body: &Value, screen: &Screen) -> Result<(Value, Option<Duration>), Failure> {
        let (begun, mut awaited) = (Instant::now(), Value::Null);
        let left = || self.timeout.map(|limit| limit.saturating_sub(begun.elapsed()));
        loop {
            let problem = match self.sending.post(client, body).await {
                Ok(admitted) => return Ok((admitted, left())),
                Err(failure) if self.sending.wait && failure.to_json()["merged"] == false => failure.to_json(),
                Err(failure) => return Err(failure),
            };
            let newer = format!("the change with the sequence {} has not landed yet", problem["sequence"]);
            if left().is_some_and(|left| left < ASK_EVERY) {
                return Err(Failure::new(
                    Kind::TimeOver,
                    format!("{newer}, and this change was not admitted; run the job again if that one fails"),
                ));
            } else if awaited != problem["operation_id"] {
                screen.progress(&format!("Waiting, because {newer}. If it fails, this change takes its turn."));
                awaited = problem["operation_id"].clone();
            }
            sleep(ASK_EVERY).await;
        }
    }
}
