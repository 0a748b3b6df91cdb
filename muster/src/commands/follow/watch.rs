//! `muster watch`: shows the progress of a request or a proposal until it ends.

use std::time::Duration;

use clap::Args;

use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::ids::whole_id;
use crate::commands::base::waiting::{Goal, follow};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Watch {
    /// Id of the request or the proposal; its beginning or end is enough
    id: String,
    /// Also wait until the check that applies the files has passed; exit 9 if it fails
    #[arg(long)]
    applied: bool,
    /// Stop watching after this time: 90s, 30m or 8h
    #[arg(long, value_parser = crate::moment::timeout, value_name = "DURATION")]
    timeout: Option<Duration>,
}

pub async fn watch(client: &Client, watch: &Watch, screen: &Screen) -> Result<(), Failure> {
    follow(client, &whole_id(client, &watch.id).await?, Goal::of(watch.applied), watch.timeout, screen).await
}
