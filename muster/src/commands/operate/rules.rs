//! `muster rules`: the rules that say who may ask for what, and who approves.

mod check;
mod example;
mod switch;
mod warnings;

use clap::Subcommand;

use crate::client::failure::Failure;
use crate::client::{Client, Connection};
use crate::screen::Screen;

#[derive(Debug, Subcommand)]
pub enum Rules {
    /// Check a rules file; with --target, also explain which rule decides such a request
    Check(Box<check::Check>),
    #[command(flatten)]
    Switch(switch::Switch),
}

pub async fn rules(connection: &Connection, rules: Rules, screen: &Screen) -> Result<(), Failure> {
    match rules {
        Rules::Check(check) => check::check(&check, screen),
        Rules::Switch(switch) => switch::run(&Client::connect(connection).await?, switch, screen).await,
    }
}
