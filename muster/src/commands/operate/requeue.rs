//! `muster requeue`: ends a batch, and lets its requests wait again.

use api::ops::orders;

use super::ending::{Ending, Fate, end};
use crate::client::Client;
use crate::commands::base::send_order::Done;
use crate::screen::Screen;

pub async fn requeue(client: &Client, ending: Ending, screen: &Screen) -> Done {
    let id = &ending.batch_id;
    let wish = orders::Requeue { batch_id: id.clone(), confirm_not_merged: ending.confirm_not_merged };
    let fate = Fate {
        question: "Let all requests wait again, and end",
        done: format!("Ended batch {id}. Its requests wait for the next round."),
        would: "let its requests wait again",
        already: "requeued",
    };
    end(client, &ending, &wish, &fate, screen).await
}
