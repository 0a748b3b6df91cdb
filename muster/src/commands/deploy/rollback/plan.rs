//! Gets the plan of a rollback from the server, and lets the server try it on the branch.

use std::collections::BTreeSet;
use std::time::Duration;

use api::deploys::{self, ChangedValue, TriedRollback};
use api::doubts::{self, Doubt};
use api::ops::orders::TryRollback;
use api::values::{NoValue, RefusedValue};
use model::request::exact_json;
use serde::Deserialize;
use serde_json::json;

use super::Rollback;
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::commands::base::repository::Destination;
use crate::commands::deploy::location::Location;
use crate::commands::deploy::operands::Reading;
use crate::commands::deploy::past::Parameters;
use crate::commands::deploy::service::InEnvironment;
use crate::commands::deploy::{assignment, wrong};

const NEXT_STEP: &str = "Show the values: muster history FILE. Set one yourself: muster set FILE KEY=VALUE --hold";
/// A slow forge must not delay the hold for long.
const TRIAL_LIMIT: Duration = Duration::from_secs(15);

/// The plan for the branch as it is now, and notes about it. A plan that a round would reject is an error.
pub(super) async fn checked_plan(
    client: &Client,
    rollback: &Rollback,
    query: Parameters,
    key: Option<&String>,
    to: Option<&Destination>,
) -> Result<(deploys::Rollback, Vec<String>), Failure> {
    let mut plan = fresh_plan(client, rollback, &query, key).await.map_err(with_next_step)?;
    if plan.was_sent {
        return Ok((
            as_asked(plan, rollback)?,
            vec!["This rollback was sent before with the same --key, so nothing more changes.".to_owned()],
        ));
    }
    let mut trial = tried(client, of_plan(&plan)).await;
    if trial.as_ref().is_ok_and(|trial| trial.rejection.is_some()) {
        // The trial may have read commits that the plan did not know. A new plan has them, or names the one that is in the way.
        let newer = read_plan(client, query, None).await.map_err(with_next_step)?;
        if newer.change != plan.change {
            plan = newer;
            trial = tried(client, of_plan(&plan)).await;
        }
    }
    let failed = |one: &ChangedValue| {
        format!("Passing over {} {}, which failed to apply.", one.file_and_key(), one.new.as_deref().unwrap_or("(not shown)"))
    };
    let mut notes: Vec<String> = plan.passed_over.iter().map(failed).collect();
    if !plan.environments.is_empty() {
        notes.push(format!("The file is shared, so this changes {}.", plan.environments.join(", ")));
    }
    if plan.undoes_rollback {
        notes.push("Warning: this undoes a rollback, and brings back what that rollback has removed.".to_owned());
    }
    if !plan.staying.is_empty() {
        let staying: Vec<String> = plan.staying.iter().map(ChangedValue::in_words).collect();
        notes.push(format!("These values came with the same merge, and stay: {}", staying.join("; ")));
    }
    if !plan.requests_of_merge.is_empty() {
        notes.push(format!("To undo them too: muster rollback {}", plan.requests_of_merge.join(" ")));
    }
    match trial {
        Ok(TriedRollback { doubts, .. }) if !doubts.is_empty() && !rollback.anyway => {
            let failure = Failure::new(Kind::No, format!("nothing was sent: {}. To accept that, add --anyway", doubts::in_words(&doubts)));
            let mut answer = failure.to_json();
            answer["doubts"] = json!(doubts);
            return Err(failure.with(answer));
        }
        Ok(TriedRollback { rejection: Some(why), doubts, .. }) if doubts.is_empty() => {
            return Err(Failure::new(Kind::No, format!("nothing was sent: {why}")).then(NEXT_STEP));
        }
        Ok(TriedRollback { later_keys, doubts, .. }) => {
            rollback.check_newest(&plan, &later_keys, to)?;
            notes.extend(doubts.iter().map(Doubt::as_warning));
        }
        // A commit has changed the file, so the plan may have the wrong values.
        Err(failure) if is_unread(&failure) => return Err(not_sent(&failure)),
        // In an outage of the forge, the hold must still begin.
        Err(failure) => notes.push(format!("Not checked: whether the target branch still has these values ({}).", failure.message())),
    }
    Ok((as_asked(plan, rollback)?, notes))
}

/// Only the change that is sent accepts the doubts. In a trial, a doubt can lead to a better plan, such as one with the lock of a chart.
fn as_asked(mut plan: deploys::Rollback, rollback: &Rollback) -> Result<deploys::Rollback, Failure> {
    if rollback.anyway {
        let mut change = exact_json(&plan.change).map_err(wrong)?;
        change["anyway"] = json!(true);
        plan.change = serde_json::to_string(&edits::AsWritten(&change)).unwrap_or_default();
    }
    Ok(plan)
}

/// Lets the server read the newest commits first, and older ones if the history has no earlier value.
async fn fresh_plan(client: &Client, rollback: &Rollback, query: &Parameters, key: Option<&String>) -> Result<deploys::Rollback, Failure> {
    let plan = || read_plan(client, query.clone(), key);
    let [("path", path), ("target", target), ..] = &query[..] else { return plan().await };
    let is_missing = |planned: &Result<deploys::Rollback, Failure>| matches!(planned, Err(failure) if failure.kind() == Kind::NotFound);
    let named = |key: &str| Reading::default().edit(&Location::current()?, &rollback.named, assignment::place(key)?, edits::Action::Unset);

    let mut read = tried(client, of_file(target, path)).await;
    let mut planned = plan().await;
    if is_missing(&planned)
        && let Some(Ok(file)) = rollback.only_key.as_deref().map(named)
    {
        read = tried(client, TryRollback { place: Some(json!(file.edit).to_string()), ..of_file(target, path) }).await;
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

fn of_file(target: &str, path: &str) -> TryRollback {
    TryRollback { target_key: target.to_owned(), path: Some(path.to_owned()), ..TryRollback::default() }
}

fn of_plan(plan: &deploys::Rollback) -> TryRollback {
    TryRollback { target_key: plan.target_key.clone(), change: Some(plan.change.clone()), ..TryRollback::default() }
}

async fn tried(client: &Client, order: TryRollback) -> Result<TriedRollback, Failure> {
    let answer = tokio::time::timeout(TRIAL_LIMIT, client.read_order(&order)).await;
    Ok(answer.map_err(|_| Failure::new(Kind::Unavailable, "there was no answer in time"))??.typed)
}

async fn read_plan(client: &Client, mut query: Parameters, key: Option<&String>) -> Result<deploys::Rollback, Failure> {
    query.extend(key.map(|key| ("idempotency_key", key.clone())));
    Ok(client.read(Call { query, ..Call::get("/values/rollback") }).await?.typed)
}

fn with_next_step(failure: Failure) -> Failure {
    if failure.kind() == Kind::NotFound { failure.then(NEXT_STEP) } else { failure }
}

/// Lets the server read the newest commits of a service's files, and older ones if their history has no earlier value.
pub(super) async fn read_files(client: &Client, found: &InEnvironment) -> Result<(), Failure> {
    let paths: BTreeSet<&str> = found.keys().into_iter().map(|(path, _)| path).collect();
    for path in paths {
        match tried(client, of_file(&found.to.target, path)).await {
            Err(failure) if is_unread(&failure) => return Err(not_sent(&failure)),
            // In an outage of the forge, the hold must still begin. The trial of the plan says what was not checked.
            Err(_) => break,
            Ok(_) => {}
        }
    }
    Ok(())
}
