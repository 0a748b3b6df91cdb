//! `muster get`: prints a value of the target branch.

use clap::Args;
use serde::Deserialize;
use serde_json::Value;
use shared::answers::values::{FoundValue, GetValue, NoValue, RefusedValue};
use shared::request::FileEdit;

use super::operands::Place;
use super::wrong;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client, Connection};
use crate::commands::options;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Get {
    #[command(flatten)]
    place: Place,
    /// Selects the repository and the branch, if Muster has several
    #[arg(long, env = "MUSTER_TARGET", default_value = "default")]
    target: String,
}

pub async fn get(connection: &Connection, get: Get, screen: &Screen) -> Result<(), Failure> {
    let FileEdit { path, edit } = get.place.edit().map_err(wrong)?;
    let document = edit.named.map(Value::from).or(edit.document.map(Value::from));
    let order = GetValue { target_key: get.target, path, at: edit.at, document, format: edit.format };
    let found: Answer<FoundValue> = Client::connect(connection).await?.read_order(&order).await.map_err(explained)?;
    screen.answer(&found.json, |screen| screen.say(&found.value.as_str().map_or_else(|| found.value.to_string(), str::to_owned)));
    Ok(())
}

fn explained(failure: Failure) -> Failure {
    let answer = failure.to_json();
    let kind = match RefusedValue::deserialize(&answer).map(|refused| refused.code) {
        Ok(NoValue::Forbidden) => Kind::SignIn,
        Ok(NoValue::NotFound) => Kind::NotFound,
        Ok(NoValue::Unavailable) => Kind::Unavailable,
        _ => failure.kind(),
    };
    Failure::new(kind, options::of_edits(failure.message())).with(answer)
}
