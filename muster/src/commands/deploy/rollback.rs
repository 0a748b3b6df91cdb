//! `muster rollback`: sends the earlier values as an ordinary change, with the present values as its conditions and with a hold.

use std::path::Path;
use std::time::Duration;

use api::admissions::{Admitted, ItemResult, ItemResults, NewRequest};
use api::deploys::{self, ChangedValue, TriedRollback};
use api::values::{NoValue, RefusedValue};
use clap::Args;
use model::ids::IdPart;
use model::request::exact_json;
use reqwest::Method;
use serde::Deserialize;
use serde_json::{Value, json};
use uuid::Uuid;

use super::location::Location;
use super::operands::Reading;
use super::past::{Parameters, file_and_key, file_and_key_for_shell, for_shell};
use super::{Options, addressed, assignment, show_dry_run, wrong};
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::commands::base::confirm::agreed;
use crate::commands::base::ids::id_to_change;
use crate::commands::base::repository::{Destination, WhichBranch};
use crate::commands::base::sending::Sending;
use crate::commands::base::{options, wording};
use crate::screen::Screen;

const NEXT_STEP: &str = "Show the values: muster history FILE. Set one yourself: muster set FILE KEY=VALUE --hold";
/// A slow forge must not delay the hold for long.
const TRIAL_LIMIT: Duration = Duration::from_secs(15);

#[derive(Debug, Args)]
pub struct Rollback {
    /// The file, as for `muster set`; or the ID of a merged request, to undo all its values
    #[arg(value_name = "FILE")]
    named: String,
    /// Roll back only this key; a tag takes its digest and its name along [default: the keys of the file's newest change]
    #[arg(value_name = "KEY")]
    only_key: Option<String>,
    /// Return to this value of `muster history`, or to the values of commit:ID [default: the last earlier value that has not failed to apply]
    #[arg(long, value_name = "VALUE", value_parser = clap::builder::NonEmptyStringValueParser::new())]
    to: Option<String>,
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
}

impl Rollback {
    /// A request has no destination yet: its plan names the target.
    async fn query(&self, client: &Client, screen: &Screen) -> Result<(Parameters, Option<Destination>), Failure> {
        let is_id = IdPart::parse(self.named.to_lowercase()).is_ok() && !Path::new(&self.named).exists();
        if !is_id {
            let (mut query, to) = file_and_key(client, &self.named, self.only_key.as_deref(), &self.which, screen).await?;
            query.extend(self.to.clone().map(|to| ("to", to)));
            return Ok((query, Some(to)));
        }
        if self.only_key.is_some() || self.to.is_some() {
            return Err(wrong("the rollback of a request undoes all its values; for KEY or --to, name the file".to_owned()));
        }
        Ok((vec![("request", id_to_change(client, &self.named).await?)], None))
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
        let (None, None, Some(to), [_, ..]) = (&self.only_key, &self.to, to, later_keys) else { return Ok(()) };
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

    /// The command for a key and a value, as the history names them.
    fn command(&self, key: Option<&str>, value: Option<&str>, to: &Destination) -> String {
        let mut words = file_and_key_for_shell(&self.named, key);
        words.extend(value.map(|value| format!("--to{}{}", if value.starts_with('-') { '=' } else { ' ' }, for_shell(value))));
        words.extend(self.subject.iter().map(|subject| format!("--subject {}", for_shell(subject))));
        to.command(&format!("muster rollback {}", words.join(" ")))
    }
}

pub async fn rollback(client: &Client, rollback: Rollback, screen: &Screen) -> Result<(), Failure> {
    let (query, to) = rollback.query(client, screen).await?;
    let label = to.as_ref().map(|to| to.label.clone()).unwrap_or_default();
    let (plan, mut notes) = checked_plan(client, &rollback, query, to.as_ref())
        .await
        .map_err(|failure| label.explain(rollback.with_choices(failure, to.as_ref())))?;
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
            rehearse(client, &options, &body).await.map_err(|failure| to.label.explain(Options::explained(failure, &body, &to, screen)))?,
        );
        show_dry_run(&body, &to.label, &asked, None, &notes, screen);
        return Ok(());
    }
    notes.iter().for_each(|note| screen.progress(note));
    if !yes && !plan.was_sent {
        to.label.tell(screen);
        plan.values.iter().for_each(|value| screen.progress(&wording::changed_value(value)));
        agreed("this rolls back", async || Ok("Roll back, and hold these keys against jobs".to_owned())).await?;
    }
    options.send(client, &to, body, &asked, &[], screen).await?;
    let held = format!("A hold stops other changes of its keys. End it: {}", to.command("muster release FILE"));
    screen.say(match (plan.was_sent, options.sending.wait) {
        (true, _) => "List the holds: muster holds",
        (false, true) => held.as_str(),
        (false, false) => "The rollback is not done yet. If it does not land, its hold ends too.",
    });
    Ok(())
}

/// The plan for the branch as it is now, and notes about it. A plan that a round would reject is an error.
async fn checked_plan(
    client: &Client,
    rollback: &Rollback,
    query: Parameters,
    to: Option<&Destination>,
) -> Result<(deploys::Rollback, Vec<String>), Failure> {
    let mut plan = fresh_plan(client, rollback, &query).await.map_err(with_next_step)?;
    if plan.was_sent {
        return Ok((plan, vec!["This rollback was sent before with the same --key, so nothing more changes.".to_owned()]));
    }
    let mut trial = tried(client, &plan.target_key, json!({ "change": plan.change })).await;
    if trial.as_ref().is_ok_and(|trial| trial.rejection.is_some()) {
        // The trial may have read commits that the plan did not know. A new plan has them, or names the one that is in the way.
        let newer = read_plan(client, query, None).await.map_err(with_next_step)?;
        if newer.change != plan.change {
            plan = newer;
            trial = tried(client, &plan.target_key, json!({ "change": plan.change })).await;
        }
    }
    let failed = |one: &ChangedValue| {
        format!("Passing over {} {}, which failed to apply.", one.file_and_key(), one.new.as_deref().unwrap_or("(not shown)"))
    };
    let mut notes: Vec<String> = plan.passed_over.iter().map(failed).collect();
    if plan.undoes_rollback {
        notes.push("Warning: this undoes a rollback, and brings back what that rollback has removed.".to_owned());
    }
    match trial {
        Ok(TriedRollback { rejection: None, later_keys, .. }) => rollback.check_newest(&plan, &later_keys, to)?,
        Ok(TriedRollback { rejection: Some(why), .. }) => {
            return Err(Failure::new(Kind::No, format!("nothing was sent: {}", options::with_hints(&why))).then(NEXT_STEP));
        }
        // A commit has changed the file, so the plan may have the wrong values.
        Err(failure) if is_unread(&failure) => return Err(not_sent(&failure)),
        // In an outage of the forge, the hold must still begin.
        Err(failure) => notes.push(format!("Not checked: whether the target branch still has these values ({}).", failure.message())),
    }
    Ok((plan, notes))
}

/// Lets the server read the newest commits first, and older ones if the history has no earlier value.
async fn fresh_plan(client: &Client, rollback: &Rollback, query: &Parameters) -> Result<deploys::Rollback, Failure> {
    let plan = || read_plan(client, query.clone(), rollback.sending.key.as_ref());
    let [("path", path), ("target", target), ..] = &query[..] else { return plan().await };
    let is_missing = |planned: &Result<deploys::Rollback, Failure>| matches!(planned, Err(failure) if failure.kind() == Kind::NotFound);
    let named = |key: &str| Reading::default().edit(&Location::current()?, &rollback.named, assignment::place(key)?, edits::Action::Unset);

    let mut read = tried(client, target, json!({ "path": path })).await;
    let mut planned = plan().await;
    if is_missing(&planned)
        && let Some(Ok(file)) = rollback.only_key.as_deref().map(named)
    {
        read = tried(client, target, json!({ "path": path, "place": json!(file.edit).to_string() })).await;
        planned = plan().await;
    }

    match read {
        // The missing value may be in the commits that the server has not read.
        Err(failure) if is_missing(&planned) && (is_unread(&failure) || failure.kind() == Kind::Unavailable) => Err(not_sent(&failure)),
        // A plan gets its own trial.
        _ => planned,
    }
}

fn is_unread(failure: &Failure) -> bool {
    RefusedValue::deserialize(failure.to_json()).is_ok_and(|refused| refused.code == NoValue::Unavailable)
}

fn not_sent(failure: &Failure) -> Failure {
    Failure::new(Kind::Unavailable, format!("nothing was sent: {}", failure.message())).then(NEXT_STEP)
}

async fn tried(client: &Client, target: &str, mut order: Value) -> Result<TriedRollback, Failure> {
    order["action"] = json!("try_rollback");
    order["target_key"] = json!(target);
    let answer = tokio::time::timeout(TRIAL_LIMIT, client.read_order(&order)).await;
    Ok(answer.map_err(|_| Failure::new(Kind::Unavailable, "there was no answer in time"))??.typed)
}

async fn read_plan(client: &Client, mut query: Parameters, key: Option<&String>) -> Result<deploys::Rollback, Failure> {
    query.extend(key.map(|key| ("idempotency_key", key.clone())));
    Ok(client.read(Call { query, ..Call::get("/values/rollback") }).await?.typed)
}

/// Lets the server admit the request without storing it. Returns a note.
async fn rehearse(client: &Client, options: &Options, body: &NewRequest) -> Result<Option<String>, Failure> {
    let mut item = json!(body);
    item["idempotency_key"] = json!(options.sending.key.clone().unwrap_or_else(|| format!("muster-{}", Uuid::now_v7())));
    let batch = json!({ "requests": [item], "dry_run": true });
    let mut answer: ItemResults<ItemResult<Value>> =
        match client.read(Call { method: Method::POST, body: Some(&batch), ..Call::get("/requests/batch") }).await {
            Ok(answer) => answer.typed,
            Err(failure) => return Ok(Some(format!("Not checked: your rights ({}).", failure.message()))),
        };
    match answer.results.pop() {
        Some(ItemResult { problem: Some(problem), http_status, .. }) => Err(Failure::of_problem(http_status, problem)),
        Some(ItemResult { request: Some(Admitted::Proposal(_)), .. }) => Ok(Some("It would wait for an approval.".to_owned())),
        _ => Ok(None),
    }
}

fn with_next_step(failure: Failure) -> Failure {
    if failure.kind() == Kind::NotFound { failure.then(NEXT_STEP) } else { failure }
}
