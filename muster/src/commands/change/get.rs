//! `muster get`: prints a value of the target branch.

use clap::Args;
use serde_json::{Value, json};

use super::operands::Place;
use super::wrong;
use crate::client::failure::{Failure, Kind};
use crate::client::{Client, Connection};
use crate::commands::operate::event;
use crate::commands::options;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Get {
    #[command(flatten)]
    place: Place,
    /// The target, which selects the partition
    #[arg(long, env = "MUSTER_TARGET", default_value = "default")]
    target: String,
}

pub async fn get(connection: &Connection, get: Get, screen: &Screen) -> Result<(), Failure> {
    let file = get.place.edit().map_err(wrong)?;
    let written = json!(file);
    let mut members = vec![("target_key", json!(get.target)), ("at", json!(file.edit.at))];
    members.extend(["path", "document", "format"].map(|name| (name, written[name].clone())));
    let answer = Client::connect(connection).await?.order(event("get", &members)).await.map_err(explained)?;
    screen.answer(&answer, |screen| screen.say(&answer["value"].as_str().map_or_else(|| answer["value"].to_string(), str::to_owned)));
    Ok(())
}

fn explained(failure: Failure) -> Failure {
    let answer: Value = failure.to_json();
    let kind = match answer["code"].as_str() {
        Some("forbidden") => Kind::SignIn,
        Some("not_found") => Kind::NotFound,
        Some("unavailable") => Kind::Unavailable,
        _ => failure.kind(),
    };
    Failure::new(kind, options::of_edits(failure.message())).with(answer)
}
