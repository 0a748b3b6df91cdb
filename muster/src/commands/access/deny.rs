//! `muster deny`: shows a proposal, and denies it.

use model::state::OwnerVerdict;

use super::decide::{Decide, decide};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::screen::Screen;

pub async fn deny(client: &Client, options: Decide, screen: &Screen) -> Result<(), Failure> {
    decide(client, OwnerVerdict::Deny, options, screen).await
}
