//! `muster get`: prints a value of the target branch.

use std::time::Duration;

use api::values::{FoundValue, GetValue, NoValue, RefusedValue};
use clap::Args;
use model::request::FileEdit;
use serde::Deserialize;
use serde_json::{Value, json};

use super::operands::FileAndKey;
use super::{applied, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client, Connection};
use crate::commands::base::options;
use crate::commands::base::repository::{Files, WhichBranch};
use crate::screen::Screen;

/// Most keys that `set` looks up, and the time for all of them. Each costs calls of the forge.
const CHECKED_KEYS: usize = 3;
const CHECK_LIMIT: Duration = Duration::from_secs(5);

#[derive(Debug, Args)]
pub struct Get {
    #[command(flatten)]
    place: FileAndKey,
    #[command(flatten)]
    which: WhichBranch,
    /// Print the newest value that a check has applied, for example to promote it. Exits 4 if there is none
    #[arg(long)]
    applied: bool,
}

pub async fn get(connection: &Connection, get: Get, screen: &Screen) -> Result<(), Failure> {
    let key = get.place.edit().map_err(wrong)?;
    let client = Client::connect(connection).await?;
    let to = get.which.choose(&client, Files(&[key.path.as_str()]), screen).await?;
    to.label.tell(screen);
    let mut found: Answer<FoundValue> = if get.applied {
        Answer::of(json!(applied::value(&client, &to.target, &key, screen).await?))?
    } else {
        client.read_order(&order(&to.target, key)).await.map_err(explained)?
    };
    to.label.add_to(&mut found.json);
    screen.answer(&found.json, |screen| {
        screen.content(&(found.value.as_str().map_or_else(|| found.value.to_string(), str::to_owned) + "\n"))
    });
    Ok(())
}

/// The server's sentence about the first of these keys that the target branch lacks. `None` also if the caller may not read it.
pub async fn first_missing(client: &Client, target: &str, keys: &[FileEdit]) -> Option<String> {
    let search = async {
        for key in keys.iter().take(CHECKED_KEYS) {
            if let Err(failure) = client.order_by_api(&order(target, key.clone())).await.map_err(explained)
                && RefusedValue::deserialize(failure.to_json()).is_ok_and(|refused| refused.code == NoValue::NotFound)
            {
                return Some(failure.message().to_owned());
            }
        }
        None
    };
    tokio::time::timeout(CHECK_LIMIT, search).await.ok()?
}

fn order(target: &str, FileEdit { path, edit }: FileEdit) -> GetValue {
    let document = edit.named.map(Value::from).or(edit.document.map(Value::from));
    GetValue { target_key: target.to_owned(), path, at: edit.at, document, format: edit.format }
}

fn explained(failure: Failure) -> Failure {
    let answer = failure.to_json();
    let kind = match RefusedValue::deserialize(&answer).map(|refused| refused.code) {
        Ok(NoValue::Forbidden) => Kind::SignIn,
        Ok(NoValue::NotFound) => Kind::NotFound,
        Ok(NoValue::Unavailable) => Kind::Unavailable,
        _ => failure.kind(),
    };
    Failure::new(kind, options::with_hints(failure.message())).with(answer)
}
