//! `muster rollback`: sends the earlier values as an ordinary change, with the present values as its conditions and with a hold.

use std::path::Path;

use clap::Args;
use shared::answers::deploys::{self, ChangedValue};
use shared::ids::IdPart;
use shared::request::exact_json;

use super::history::{Parameters, file_and_key};
use super::{Options, show_dry_run, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::commands::ask::Sending;
use crate::commands::ids::id_to_change;
use crate::commands::operate::agreed;
use crate::commands::wording;
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Rollback {
    /// The file, as for `muster set`; or the ID of a merged request, to undo all its values
    #[arg(value_name = "FILE")]
    named: String,
    /// Roll back only this key [default: the keys of the file's newest change]
    #[arg(value_name = "KEY")]
    only_key: Option<String>,
    /// Return to this value of `muster history` [default: the value before the present one]
    #[arg(long, value_name = "VALUE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    to: Option<String>,
    /// The subject of the request, if a rule needs one [default: FILE:KEY]
    #[arg(long)]
    subject: Option<String>,
    /// Selects the repository and the branch of FILE, if Muster has several
    #[arg(long, env = "MUSTER_TARGET", default_value = "default")]
    target: String,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Show the change, and send nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    sending: Sending,
}

impl Rollback {
    async fn query(&self, client: &Client) -> Result<Parameters, Failure> {
        let is_id = IdPart::parse(self.named.to_lowercase()).is_ok() && !Path::new(&self.named).exists();
        if !is_id {
            let mut query = file_and_key(&self.named, self.only_key.as_deref(), &self.target).map_err(wrong)?;
            query.extend(self.to.clone().map(|to| ("to", to)));
            return Ok(query);
        }
        if self.only_key.is_some() || self.to.is_some() {
            return Err(wrong("the rollback of a request undoes all its values; for KEY or --to, name the file".to_owned()));
        }
        Ok(vec![("request", id_to_change(client, &self.named).await?)])
    }
}

pub async fn rollback(client: &Client, rollback: Rollback, screen: &Screen) -> Result<(), Failure> {
    let query = rollback.query(client).await?;
    let plan: deploys::Rollback = client.read(Call { query, ..Call::get("/values/rollback") }).await.map_err(with_next_step)?.typed;
    let Rollback { subject, yes, dry_run, sending, .. } = rollback;
    let options = Options { subject, target: plan.target_key, sequence: None, hold: true, overwrite: false, dry_run, sending };
    let body = options.body(&plan.subject_id, exact_json(&plan.change).map_err(wrong)?);
    let asked = plan.values.iter().map(ChangedValue::in_words).collect::<Vec<_>>().join("; ");
    if dry_run {
        show_dry_run(&body, &asked, None, screen);
        return Ok(());
    }
    if !yes {
        plan.values.iter().for_each(|value| screen.progress(&wording::changed_value(value)));
        agreed("this rolls back", async || Ok("Roll back, and hold these keys against jobs".to_owned())).await?;
    }
    options.send(client, &body, &asked, &[], screen).await?;
    screen.say("A hold stops other changes of its keys. End it: muster release FILE");
    Ok(())
}

fn with_next_step(failure: Failure) -> Failure {
    if failure.kind() == Kind::NotFound {
        failure.then("Show the values: muster history FILE. Set one yourself: muster set FILE KEY=VALUE --hold")
    } else {
        failure
    }
}
