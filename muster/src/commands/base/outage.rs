//! What can happen to a command that waits: a restart of the server, and Ctrl-C.

use std::time::Duration;

use tokio::time::{Instant, sleep};

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::screen::Screen;

const TRY_EVERY: Duration = Duration::from_secs(1);
/// Without `--timeout`, a command gives up after an outage of this length.
pub const OUTAGE_MAX: Duration = Duration::from_secs(600);

/// Ends the waiting at Ctrl-C with this message. The process ignores a later Ctrl-C, so each later long step of a command needs this too.
pub async fn until_ctrl_c<T>(message: &str, waiting: impl Future<Output = Result<T, Failure>>) -> Result<T, Failure> {
    tokio::select! {
        biased;
        Ok(()) = tokio::signal::ctrl_c() => Err(Failure::new(Kind::Interrupted, message)),
        done = waiting => done,
    }
}

/// Repeats `read` while the server is away. If the server has never answered, the address may be wrong, and the command fails at once.
pub async fn read_again<T, Read: Future<Output = Result<T, Failure>>>(
    client: &Client,
    id: &str,
    until: Option<Instant>,
    screen: &Screen,
    read: impl Fn() -> Read,
) -> Result<T, Failure> {
    let until = until.unwrap_or_else(|| Instant::now() + OUTAGE_MAX);
    let mut is_announced = false;
    loop {
        let failure = match read().await {
            Err(failure) if failure.kind() == Kind::Unavailable && client.has_answered() => failure,
            result => return result,
        };
        if Instant::now() + TRY_EVERY > until {
            return Err(failure.then(&format!("Muster continues when it runs again. See the result: muster watch {}", screen.id(id))));
        }
        if !is_announced {
            screen.progress("Muster does not answer. The command keeps waiting.");
            is_announced = true;
        }
        sleep(TRY_EVERY).await;
    }
}
