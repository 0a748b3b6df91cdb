//! `muster approve`: shows a proposal, and approves it.

use model::state::OwnerVerdict;

use super::decide::{Decide, decide};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::screen::Screen;

pub async fn approve(client: &Client, options: Decide, screen: &Screen) -> Result<(), Failure> {
    decide(client, OwnerVerdict::Approve, options, screen).await
}
