//! Says whether a merged request is applied, and waits for that.

use api::apply::{Apply, NotApplied};
use api::pace::Awaited;
use api::requests::RequestAnswer;
use model::rules::Pattern;
use model::settings::apply_checks::ATLANTIS_APPLY;
use model::state::{Action, ApplyStatus};
use tokio::time::{Instant, sleep};

use super::look;
use super::outage::read_again;
use super::pace::Pace;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::moment::ago;
use crate::screen::Screen;

/// `failed to apply: the check deploy has failed on commit 1a2b3c4d (https://…)`
pub fn in_words(apply: &Apply) -> String {
    let check = &apply.check;
    let commit: String = apply.commit.iter().flat_map(|commit| commit.chars().take(8)).collect();
    let words = match apply.status.known() {
        Some(ApplyStatus::Pending) => format!("not applied yet: Muster waits for the check {check}"),
        Some(ApplyStatus::Applied) => format!("applied: the check {check} has passed on commit {commit}"),
        Some(ApplyStatus::Failed) => format!("failed to apply: the check {check} has failed on commit {commit}"),
        Some(ApplyStatus::NotConfirmed) => format!("not confirmed: the check {check} has not passed in time"),
        Some(ApplyStatus::Replaced) => {
            format!("replaced before it was applied: the check {check} has passed on commit {commit}, which does not have this change")
        }
        None => format!("{}: the check {check}", apply.status),
    };
    match &apply.url {
        Some(url) => format!("{words} ({url})"),
        None => words,
    }
}

/// For a request without a result: the checks that its commit has, and what to do if the awaited one is not among them.
pub fn hints(apply: &Apply, partition: &str) -> Vec<String> {
    let check = &apply.check;
    let mut hints = Vec::new();
    if let Some(found) = &apply.found_checks {
        hints.push(if found.is_empty() {
            "Its commit has no check.".to_owned()
        } else {
            format!("Its commit has these checks: {}", found.join(", "))
        });
    }
    let require = |name: &str| format!("require it instead: muster partition set {partition} --check '{name}' -m REASON");
    let pattern = Pattern::new(check.as_str());
    let is_meant =
        |name: &String| pattern.matches_text(name) || name.ends_with(&format!(" / {check}")) || check.starts_with(&format!("{name} ("));
    if apply.commit.is_none() && check.starts_with("atlantis/") {
        hints.push(format!("Atlantis applies before the merge, so its check never comes. An operator must {}", require(ATLANTIS_APPLY)));
    } else if apply.found_checks.as_ref().is_some_and(|found| !found.iter().any(is_meant)) {
        hints.push(format!("Only checks on the target branch count. If this one runs before the merge, {}", require(check)));
    }
    hints
}

/// A note of `muster status`.
pub fn backlog_in_words(backlog: &NotApplied) -> String {
    let counts = [(backlog.failed, "failed to apply"), (backlog.not_confirmed, "not confirmed"), (backlog.pending, "not applied yet")];
    let counts: Vec<String> = counts.iter().filter(|(count, _)| *count > 0).map(|(count, state)| format!("{count} {state}")).collect();
    let words = format!("merged requests: {}, the oldest from {} ago", counts.join(", "), ago(backlog.oldest_age_s));
    match backlog.overdue_revokes {
        0 => words,
        revokes => format!("{words}; overdue revokes among them: {revokes}, and their accesses may still work"),
    }
}

/// Reads a merged request until its checks have a result, or the time is over.
pub async fn wait(client: &Client, id: &str, until: Option<Instant>, screen: &Screen) -> Result<Answer<RequestAnswer>, Failure> {
    let mut pace = Pace::until(until);
    let mut shown = String::new();
    loop {
        let request = read_again(client, id, until, screen, || look::request(client, id)).await?;
        let Some(pause) = pace.pause(Awaited::Machines) else { return Ok(request) };
        let now = match &request.details.apply {
            Some(apply) if apply.status == ApplyStatus::Pending => in_words(apply),
            _ => return Ok(request),
        };
        if now != shown {
            screen.progress(&format!("Request {} is MERGED, and {now}.", screen.id(id)));
            shown = now;
        }
        sleep(pause).await;
    }
}

/// The words for an applied request, or else the failure of a command with `--applied`.
pub fn verdict(request: &RequestAnswer, screen: &Screen) -> Result<String, Failure> {
    let Some(apply) = &request.details.apply else {
        let message = format!(
            "the request is MERGED, but Muster knows no check that applies its files\n\
             An operator names one: muster partition set {} --applied-by 'PATHS=CHECK' --reason TEXT",
            request.partition
        );
        return Err(Failure::new(Kind::NotApplied, message));
    };
    let again = format!("muster watch --applied {}", screen.id(&request.operation_id));
    let (kind, next) = match apply.status.known() {
        Some(ApplyStatus::Applied) => return Ok(in_words(apply)),
        Some(ApplyStatus::Pending) => (Kind::TimeOver, format!("Watch it again: {again}")),
        Some(ApplyStatus::Replaced) if request.action == Action::Change => (Kind::Late, "The later value stays.".to_owned()),
        Some(ApplyStatus::Replaced) => (Kind::NotApplied, "Compare the accesses with the branch: muster drift".to_owned()),
        Some(ApplyStatus::Failed | ApplyStatus::NotConfirmed) | None => {
            (Kind::NotApplied, format!("The change stays on the branch. Repair the job and run it, then check again: {again}"))
        }
    };
    let mut lines = hints(apply, &request.partition);
    lines.push(next);
    Err(Failure::new(kind, format!("the request is MERGED, but {}", in_words(apply))).then(&lines.join("\n")))
}
