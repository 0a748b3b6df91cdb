//! `muster doctor`: checks the installation. With `--trial`, it tries on scratch branches what Muster assumes of the forge.

use api::ops::checks::{Check, Findings};
use api::ops::orders;
use clap::Args;
use serde_json::json;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::base::checks::{examine, list_checks, show_problems};
use crate::commands::base::confirm::agreed;
use crate::commands::base::orders::Signed;
use crate::commands::base::paged::Retries;
use crate::commands::base::phrases::counted;
use crate::commands::base::send_order::{Done, order};
use crate::commands::base::{repository, sign_in};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Trial {
    /// Instead of the checks: commit, open, close and merge on scratch branches in the project of a partition
    #[arg(long, value_name = "PARTITION", num_args = 0..=1)]
    trial: Option<Option<String>>,
    /// The partition of the trial [default: default]
    #[arg(long, value_name = "NAME", requires = "trial")]
    partition: Option<String>,
    /// Do not ask for confirmation of the trial
    #[arg(long, short, requires = "trial")]
    yes: bool,
}

pub async fn doctor(client: &Client, options: Trial, screen: &Screen) -> Result<(), Failure> {
    match (options.trial, options.partition) {
        (None, _) => run_checks(client, screen).await,
        (Some(Some(_)), Some(_)) => Err(Failure::new(Kind::Usage, "name the partition only once, with --partition")),
        (Some(one), other) => trial(client, repository::partition(client, one.or(other).as_deref()).await?, options.yes, screen).await,
    }
}

async fn trial(client: &Client, partition: String, yes: bool, screen: &Screen) -> Result<(), Failure> {
    let signed = Signed { reason: "trial by an operator".to_owned(), dry_run: false };
    let mut wanted = orders::Trial { partition, part: None };
    if !yes {
        let dry_run = Signed { reason: signed.reason.clone(), dry_run: true };
        agreed("this writes to scratch branches on the forge", async || {
            let scratch = order(client, &wanted, &dry_run).await?.typed.after.unwrap_or_default();
            Ok(format!("Make, merge and delete branches {} in {}, which can start its pipelines", scratch.branches, scratch.project))
        })
        .await?;
    }
    let mut checks: Vec<Check> = Vec::new();
    let mut retries = Retries::default();
    loop {
        let part = match order(client, &wanted, &signed).await {
            Ok(answer) => answer.typed.more,
            Err(failure) => {
                retries.after_limit(failure, screen).await.map_err(|failure| with_earlier_steps(failure, &checks, screen))?;
                continue;
            }
        };
        // A step that runs again after a rate limit can repeat its failure.
        checks.retain(|check| !(check.is_wrong() && part.checks.contains(check)));
        checks.extend(part.checks);
        wanted.part = part.next;
        if wanted.part.is_none() {
            break;
        }
    }
    let mut found = Findings::of(checks);
    found.healthy &= found.unseen == 0;
    screen.answer(&json!({ "trial": found }), |screen| {
        if screen.is_terminal() { show_problems(&found, screen) } else { list_checks(&found.checks, screen) }
    });
    if found.healthy {
        return Ok(());
    }
    Err(Failure::new(Kind::No, format!("{} failed, and {} did not end", counted(found.wrong, "step"), found.unseen)).shown())
}

/// Reports the steps that have ended before the trial had to stop.
fn with_earlier_steps(failure: Failure, checks: &[Check], screen: &Screen) -> Failure {
    if checks.is_empty() {
        return failure;
    }
    if !screen.is_json() {
        list_checks(checks, screen);
    }

    let mut answer = failure.to_json();
    answer["trial"] = json!(Findings { healthy: false, ..Findings::of(checks.to_vec()) });
    failure.with(answer)
}

async fn run_checks(client: &Client, screen: &Screen) -> Done {
    let mut answered = examine(client).await?;
    let of_sign_in = sign_in::examine(client).await;
    if !of_sign_in.is_empty() {
        let mut checks = [answered.typed.doctor.checks.clone(), of_sign_in].concat();
        checks.sort_by_key(|check| (!check.is_wrong(), check.ok, check.problem.is_none()));
        answered.update(|answer| answer.doctor = Findings::of(checks));
    }
    answered.print(screen, |answer, screen| {
        if screen.is_terminal() { show_problems(&answer.doctor, screen) } else { list_checks(&answer.doctor.checks, screen) }
    });
    let found = &answered.typed.doctor;
    if found.healthy {
        return Ok(());
    }
    Err(Failure::new(Kind::No, format!("{} found a problem", counted(found.wrong, "check"))).shown())
}
