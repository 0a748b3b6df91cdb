//! `muster abort`: ends a batch, and rejects its requests.

use api::ops::orders;

use super::ending::{Ending, Fate, end};
use crate::client::Client;
use crate::commands::base::send_order::Done;
use crate::screen::Screen;

pub async fn abort(client: &Client, ending: Ending, screen: &Screen) -> Done {
    let id = &ending.batch_id;
    let wish = orders::Abort { batch_id: id.clone(), confirm_not_merged: ending.confirm_not_merged };
    let fate = Fate {
        question: "Reject all requests, and end",
        done: format!("Ended batch {id}, and rejected its requests. `muster reopen {id}` lets them wait again."),
        would: "reject its requests",
        already: "aborted",
    };
    end(client, &ending, &wish, &fate, screen).await
}
