//! The revokes of `muster offboard` that are merged, while no check has confirmed that their accesses are gone.

use std::time::Duration;

use api::apply::UnappliedRevoke;
use model::state::ApplyStatus;
use tokio::time::Instant;

use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::apply;
use crate::commands::base::outage::until_ctrl_c;
use crate::screen::Screen;

/// Waits for the checks of these revokes, and returns those that are still not applied.
pub async fn wait(
    client: &Client,
    revokes: &[UnappliedRevoke],
    timeout: Option<Duration>,
    screen: &Screen,
) -> Result<Vec<UnappliedRevoke>, Failure> {
    let until = timeout.map(|limit| Instant::now() + limit);
    let stopped = "the command has stopped waiting, and Muster continues. Run the command again to see the result";
    let mut left = Vec::new();
    for revoke in revokes {
        let request = until_ctrl_c(stopped, Box::pin(apply::wait(client, &revoke.operation_id, until, screen))).await?;
        if let Some(apply) = request.typed.details.apply
            && apply.status != ApplyStatus::Applied
        {
            left.push(UnappliedRevoke { apply, ..revoke.clone() });
        }
    }
    Ok(left)
}

pub fn show(revokes: &[UnappliedRevoke], screen: &Screen) {
    if !revokes.is_empty() {
        screen.say("These revokes are merged, but their accesses may still work:");
    }
    for revoke in revokes {
        screen.say(&format!("  {} (request {}): {}", revoke.target_key, screen.id(&revoke.operation_id), apply::in_words(&revoke.apply)));
    }
}
