//! `muster get`: prints a value of the target branch.

use api::values::FoundValue;
use clap::Args;
use serde_json::json;

use super::location::Location;
use super::operands::FileAndKey;
use super::present::{explained, order};
use super::{applied, wrong};
use crate::client::failure::Failure;
use crate::client::{Answer, Client, Connection};
use crate::commands::base::repository::{Files, WhichBranch};
use crate::screen::Screen;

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
    let location = Location::current().map_err(wrong)?;
    // A wrong word is reported also if the server does not answer.
    get.place.edit(&location).map_err(wrong)?;
    let client = Client::connect(connection).await?;
    let key = get.place.edit(&location.for_repository(&client, &get.which).await?).map_err(wrong)?;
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
