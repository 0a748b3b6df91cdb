//! `muster abort`: ends a batch, and rejects its requests.

use super::ending::{Ending, end};
use crate::client::Client;
use crate::commands::base::send::Done;
use crate::screen::Screen;

pub async fn abort(client: &Client, ending: Ending, screen: &Screen) -> Done {
    end(client, "abort", ending, screen).await
}
