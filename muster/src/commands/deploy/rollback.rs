//! `muster rollback`: sends the earlier values as an ordinary change, with the present values as its conditions and with a hold.

mod plan;
mod promotion;
mod several;

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use api::deploys::{self, ChangedValue};
use clap::Args;
use model::ids::IdPart;
use model::request::exact_json;
use serde::Deserialize;

use super::dry_run::rehearse;
use super::past::{Parameters, file_and_key, file_and_key_for_shell, for_shell};
use super::service::{InEnvironment, instead_of_file};
use super::{Options, addressed, show_dry_run, wrong};
use crate::client::Client;
use crate::client::failure::Failure;
use crate::commands::base::confirm::agreed;
use crate::commands::base::describe;
use crate::commands::base::ids::id_to_change;
use crate::commands::base::promotions;
use crate::commands::base::proposals::{self, RequestOrProposal};
use crate::commands::base::repository::{Destination, WhichBranch};
use crate::commands::base::send_request::Sending;
use crate::screen::Screen;
use plan::checked_plan;

#[derive(Debug, Args)]
pub struct Rollback {
    /// The file, as for `muster set`; a service, with --env; or the ID of a promotion or a merged request, to undo all its values
    #[arg(value_name = "FILE")]
    named: String,
    /// Roll back only this key; a tag takes its digest and its name along [default: the keys of the file's newest change]
    #[arg(value_name = "KEY")]
    only_key: Option<String>,
    /// More requests
    #[arg(value_name = "ID")]
    more: Vec<String>,
    /// Roll back the service in this environment, in all its files
    #[arg(long, value_name = "ENV", conflicts_with_all = ["only_key", "more"])]
    env: Option<String>,
    /// Return to this value of `muster history`, or to the values of commit:ID [default: the last earlier value that has not failed to apply]
    #[arg(long, value_name = "VALUE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    to: Option<String>,
    /// Roll back also if an environment may not get the earlier values, for example because Flux writes them too
    #[arg(long)]
    anyway: bool,
    /// The subject of the request, if a rule needs one [default: FILE:KEY]
    #[arg(long)]
    subject: Option<String>,
    #[command(flatten)]
    which: WhichBranch,
    /// Do not ask for confirmation
    #[arg(long, short)]
    yes: bool,
    /// Show the change, and send nothing
    #[arg(long)]
    dry_run: bool,
    #[command(flatten)]
    sending: Sending,
    /// The command that ends all holds, if the user has named a promotion.
    #[arg(skip)]
    release: Option<String>,
    /// The service of each request of that promotion.
    #[arg(skip)]
    services: BTreeMap<String, String>,
}

fn is_id(typed: &str) -> bool {
    IdPart::parse(typed.to_lowercase()).is_ok() && !Path::new(typed).exists()
}

/// An approved proposal stands for its request.
async fn request_id(client: &Client, typed: &str) -> Result<String, Failure> {
    let id = id_to_change(client, typed).await?;
    Ok(match proposals::find(client, &id).await {
        Ok(RequestOrProposal::Request(request)) => request.operation_id.clone(),
        Ok(RequestOrProposal::Proposal(_)) | Err(_) => id,
    })
}

impl Rollback {
    /// `None`: the user has not named several requests.
    fn several_ids(&self) -> Result<Option<Vec<String>>, Failure> {
        let words: Vec<String> = [&self.named].into_iter().chain(&self.only_key).chain(&self.more).cloned().collect();
        if words.len() > 1 && self.to.is_none() && words.iter().all(|word| is_id(word)) {
            return Ok(Some(words));
        }
        if self.more.is_empty() {
            Ok(None)
        } else {
            Err(wrong("name one file and at most one KEY, or only the IDs of requests".to_owned()))
        }
    }

    /// A request has no destination yet: its plan names the target.
    async fn query(&self, client: &Client, screen: &Screen) -> Result<(Parameters, Option<Destination>), Failure> {
        if let Some(environment) = &self.env {
            let found = InEnvironment::find(client, &self.named, environment, &self.which, screen).await?;
            plan::read_files(client, &found).await?;
            let mut query =
                vec![("service", self.named.clone()), ("environment", environment.clone()), ("target", found.to.target.clone())];
            query.extend(self.to.clone().map(|to| ("to", to)));
            return Ok((query, Some(found.to)));
        }
        if !is_id(&self.named) {
            let (mut query, to) = file_and_key(client, &self.named, self.only_key.as_deref(), &self.which, screen).await?;
            query.extend(self.to.clone().map(|to| ("to", to)));
            return Ok((query, Some(to)));
        }
        if self.only_key.is_some() || self.to.is_some() {
            return Err(wrong("the rollback of a request undoes all its values; for KEY or --to, name the file".to_owned()));
        }
        Ok((vec![("request", request_id(client, &self.named).await?)], None))
    }

    /// Gives each of two readings its command.
    fn with_choices(&self, failure: Failure, to: Option<&Destination>) -> Failure {
        let problem = failure.to_json();
        let (Ok(readings), Some(to)) = (Vec::<deploys::Reading>::deserialize(&problem["readings"]), to) else { return failure };
        let mut message =
            format!("nothing was sent, because a commit has brought back an earlier state of {}; choose with --to", self.named);
        for reading in &readings {
            let key = reading.key.as_deref().or(self.only_key.as_deref());
            message += &format!("\n- {}\n    {}", reading.in_words(), self.command(key, Some(reading.to.as_str()), to));
        }
        wrong(message).with(problem)
    }

    /// Without a key, the user may mean the keys that a commit has changed after those of the plan.
    fn check_newest(&self, plan: &deploys::Rollback, later_keys: &[String], to: Option<&Destination>) -> Result<(), Failure> {
        let (None, None, None, Some(to), [_, ..]) = (&self.only_key, &self.to, &self.env, to, later_keys) else { return Ok(()) };
        let later: Vec<String> = later_keys.iter().map(|key| self.command(Some(key.as_str()), None, to)).collect();
        let planned = match &plan.values[..] {
            [one] if !one.key.ends_with(']') => self.command(Some(one.key.as_str()), None, to),
            all => {
                // A plan lists its oldest commit last.
                let change = exact_json(&plan.change).map_err(wrong)?;
                let commit = change["written_in"][all.len().saturating_sub(1)]["commit"].as_str().unwrap_or_default();
                self.command(None, Some(format!("commit:{commit:.12}").as_str()), to)
            }
        };
        let values: Vec<String> = plan.values.iter().map(ChangedValue::in_words).collect();
        Err(wrong(format!(
            "nothing was sent, because a later commit has changed other keys of {}; choose one\n\
             - if you mean {}:\n    {planned}\n- if that commit is wrong, revert it, or return a value that it has replaced:\n    {}",
            self.named,
            values.join("; "),
            later.join("\n    ")
        )))
    }

    /// The command that ends the hold. One file stands for all files of a hold.
    fn release_command(&self, plan: &deploys::Rollback) -> String {
        let paths: BTreeSet<&str> = plan.values.iter().map(|value| value.path.as_str()).collect();
        match &self.env {
            Some(environment) => format!("muster release {} --env {}", for_shell(&self.named), for_shell(environment)),
            None => format!("muster release {}", for_shell(paths.first().copied().unwrap_or("FILE"))),
        }
    }

    /// The command for a key and a value, as the history names them.
    fn command(&self, key: Option<&str>, value: Option<&str>, to: &Destination) -> String {
        let mut words = match &self.env {
            Some(environment) => vec![for_shell(&self.named), format!("--env {}", for_shell(environment))],
            None => file_and_key_for_shell(&self.named, key),
        };
        words.extend(value.map(|value| format!("--to{}{}", if value.starts_with('-') { '=' } else { ' ' }, for_shell(value))));
        words.extend(self.subject.iter().map(|subject| format!("--subject {}", for_shell(subject))));
        to.command(&format!("muster rollback {}", words.join(" ")))
    }
}

pub async fn rollback(client: &Client, rollback: Rollback, screen: &Screen) -> Result<(), Failure> {
    let names_only_id = is_id(&rollback.named) && rollback.only_key.is_none() && rollback.env.is_none() && rollback.to.is_none();
    let sent = if names_only_id { promotions::find(client, &rollback.named).await? } else { None };
    match sent {
        Some(sent) => Box::pin(promotion::rollback(client, rollback, &sent, screen)).await,
        None => Box::pin(roll_back_named(client, rollback, screen)).await,
    }
}

async fn roll_back_named(client: &Client, rollback: Rollback, screen: &Screen) -> Result<(), Failure> {
    if let Some(ids) = rollback.several_ids()? {
        return Box::pin(several::rollback(client, rollback, ids, screen)).await;
    }
    let (query, to) = rollback.query(client, screen).await?;
    let label = to.as_ref().map(|to| to.label.clone()).unwrap_or_default();
    let (plan, mut notes) = match checked_plan(client, &rollback, query, rollback.sending.key.as_ref(), to.as_ref()).await {
        Ok(checked) => checked,
        Err(mut failure) => {
            if rollback.env.is_none() && to.is_some() {
                failure = instead_of_file(client, "rollback", &rollback.named, failure).await;
            }
            return Err(label.explain(rollback.with_choices(failure, to.as_ref())));
        }
    };
    let release = rollback.release.clone().unwrap_or_else(|| rollback.release_command(&plan));
    let label = if to.is_some() { label } else { rollback.which.repository.of_target(client, &plan.target_key).await? };
    let to = Destination { target: plan.target_key, label, is_elsewhere: false };
    let Rollback { subject, which, yes, dry_run, mut sending, .. } = rollback;
    sending.wait |= screen.is_terminal() && !screen.is_json();
    let options = Options { subject, which, sequence: None, hold: true, overwrite: false, dry_run, sending };
    let body = options.body(&plan.subject_id, exact_json(&plan.change).map_err(wrong)?);
    let asked = plan.values.iter().map(ChangedValue::in_words).collect::<Vec<_>>().join("; ");
    if dry_run {
        let body = addressed(body, &to);
        notes.extend(
            rehearse(client, options.sending.key.as_deref(), &body)
                .await
                .map_err(|failure| to.label.explain(Options::explained(failure, &body, &to, screen)))?,
        );
        show_dry_run(&body, &to.label, &asked, None, &notes, screen);
        return Ok(());
    }
    notes.iter().for_each(|note| screen.progress(note));
    if !yes && !plan.was_sent {
        to.label.tell(screen);
        plan.values.iter().for_each(|value| screen.progress(&describe::changed_value(value)));
        agreed("this rolls back", async || Ok("Roll back, and hold these keys against jobs".to_owned())).await?;
    }
    options.send(client, &to, body, &asked, &[], screen).await?;
    let held = format!("A hold stops other changes of its keys. End it: {}", to.command(&release));
    screen.say(match (plan.was_sent, options.sending.wait) {
        (true, _) => "List the holds: muster holds",
        (false, true) => held.as_str(),
        (false, false) => "The rollback is not done yet. Its hold stays if its pipeline fails, but ends if it is rejected.",
    });
    Ok(())
}
