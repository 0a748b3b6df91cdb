//! `muster revoke`: asks for the removal of an access.

use api::admissions::NewRequest;
use clap::Args;
use model::state::Action;

use super::asking::{Asking, ask};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Revoke {
    /// The person who loses the access
    subject: String,
    /// What the access is for, such as a team or a database
    target: String,
    #[command(flatten)]
    asking: Asking,
}

pub async fn revoke(client: &Client, revoke: Revoke, screen: &Screen) -> Result<(), Failure> {
    let request =
        NewRequest { action: Action::Revoke.into(), subject_id: revoke.subject, target_key: revoke.target, ..NewRequest::default() };
    ask(client, request, revoke.asking, screen).await
}
