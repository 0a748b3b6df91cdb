//! `muster requeue`: ends a batch, and lets its requests wait again.

use super::ending::{Ending, end};
use crate::client::Client;
use crate::commands::base::send::Done;
use crate::screen::Screen;

pub async fn requeue(client: &Client, ending: Ending, screen: &Screen) -> Done {
    end(client, "requeue", ending, screen).await
}
