//! `muster unblock`: continues a BLOCKED batch.

use api::ops::orders;

use crate::client::Client;
use crate::commands::base::orders::OnBatch;
use crate::commands::base::phrases::result;
use crate::commands::base::send_order::{Done, order};
use crate::screen::Screen;

pub async fn unblock(client: &Client, on: OnBatch, screen: &Screen) -> Done {
    let id = &on.batch_id;
    order(client, &orders::Unblock { batch_id: id.clone() }, &on.signed).await?.print(screen, |answer, screen| {
        screen.say(&result(
            answer.outcome,
            format!("Batch {id} continues. `muster show {id}` shows its state."),
            format!("let batch {id} continue."),
            format!("Batch {id} is not blocked. `muster why {id}` says what it waits for."),
        ));
    });
    Ok(())
}
