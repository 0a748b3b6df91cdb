//! The scenes on a real Gitea: many requests land by one pull request, and a bad request is separated from a good one.

use anyhow::{Result, ensure};
use local::gitea::{FORBIDDEN_ROLE, Repository, TARGET_BRANCH, User};
use local::progress::{heading, say};
use local::stack::Stack;
use serde_json::json;

use super::closing;
use super::scenes::{ROUND_LIMIT, in_days, round, tell_request};
use super::team::{self, TEAM};
use super::watching::Watching;
use crate::caller::{Ask, Caller};
use crate::partition;

/// Person, target, role, and the days until the access ends. The second scene revokes the first one.
const GRANTS: [(&str, &str, &str, Option<i64>); 12] = [
    ("ana", "billing-db", "reader", Some(30)),
    ("bob", "billing-db", "reader", Some(90)),
    ("chen", "billing-db", "writer", Some(7)),
    ("dana", "prod-cluster", "on-call", Some(7)),
    ("emil", "prod-cluster", "deployer", Some(90)),
    ("farid", "prod-cluster", "admin", Some(1)),
    ("greta", "prod-cluster", "viewer", None),
    ("hana", "warehouse", "analyst", Some(180)),
    ("ines", "warehouse", "analyst", Some(180)),
    ("jun", "warehouse", "auditor", Some(14)),
    ("kofi", "dashboards", "editor", None),
    ("lena", "dashboards", "viewer", Some(365)),
];
const JOINING: [&str; 2] = ["mira@example.com", "noor@example.com"];

pub async fn play(stack: &Stack, repository: &Repository, caller: &Caller, watching: &mut Watching<'_>) -> Result<()> {
    partition::set(caller, partition::NO_PROGRESS_S).await?;
    many_requests(stack, repository, caller, watching).await?;
    failing_check(stack, caller, watching).await?;
    check_webhooks(stack).await?;
    let files = GRANTS.map(|(person, target, ..)| format!("access/{target}/{person}@example.com.json"));
    let landed: Vec<&str> = files[1..].iter().map(String::as_str).chain([TEAM]).collect();
    closing::show_result(stack, &landed, &[&files[0], "access/billing-db/oskar@example.com.json"]).await
}

async fn many_requests(stack: &Stack, repository: &Repository, caller: &Caller, watching: &mut Watching<'_>) -> Result<()> {
    heading("many requests, one pull request");
    let before = repository.push(TARGET_BRANCH, "Write down who is in the core team", &[(TEAM, Some(team::WRITTEN))]).await?;
    say(format!("{} has written {TEAM}, with comments", User::Person.name()));
    let mut asks = Vec::new();
    for (person, target, role, days) in GRANTS {
        let ask = grant(person, target, role);
        asks.push(match days {
            Some(days) => ask.with("expires_at", json!(in_days(days)?)),
            None => ask,
        });
    }
    asks.extend(JOINING.iter().enumerate().map(|(number, who)| team::joins(&format!("team-{number}"), who)));
    let approved = asks.into_iter().zip(1041..).map(|(ask, ticket)| ask.with("approval_ref", json!(format!("CHG-{ticket}"))));
    let operations = send_together(stack, caller, approved).await?;
    watching.until(&operations, "MERGED", ROUND_LIMIT).await?;

    let opened = repository.pull_requests().await?.len();
    ensure!(opened == 1, "the requests took {opened} pull requests instead of one");
    let diff = repository.git(&["diff", "--unified=1", &before, TARGET_BRANCH, "--", TEAM]).await?;
    say(format!("git diff {TARGET_BRANCH} -- {TEAM}\n{diff}"));
    ensure!(JOINING.iter().all(|who| diff.contains(&format!("+  - {who}"))), "{TEAM} lacks a new member");
    Ok(())
}

/// CI refuses the pull request of both requests. Muster closes it, lands the revoke, and fails only the grant.
async fn failing_check(stack: &Stack, caller: &Caller, watching: &mut Watching<'_>) -> Result<()> {
    heading("a check that fails: Muster finds the bad request, and lands the other one");
    let asks = [Ask::revoke("revoke-ana", "ana@example.com", "billing-db"), grant("oskar", "billing-db", FORBIDDEN_ROLE)];
    let operations = send_together(stack, caller, asks).await?;
    watching.until(&operations[..1], "MERGED", ROUND_LIMIT).await?;
    watching.until(&operations[1..], "FAILED", ROUND_LIMIT).await?;
    tell_request(caller, &operations[1]).await
}

/// Reminders and sweeps would hide a broken webhook, so this asks the function's log.
async fn check_webhooks(stack: &Stack) -> Result<()> {
    let lines = stack.logs(0).await?;
    let accepted: usize = lines.iter().map(|line| line.matches(r#""event":"hint_sent""#).count()).sum();
    ensure!(accepted > 0, "no webhook of Gitea has reached the queue");
    say(format!("{accepted} signed webhooks of Gitea have reached the queue"));
    Ok(())
}

fn grant(person: &str, target: &str, role: &str) -> Ask {
    Ask::grant(&format!("grant-{person}"), &format!("{person}@example.com"), target)
        .with("attributes", json!({ "role": role }))
        .noting(role)
}

/// Puts the requests into one batch, and returns their operations.
async fn send_together(stack: &Stack, caller: &Caller, asks: impl IntoIterator<Item = Ask>) -> Result<Vec<String>> {
    let admit = async {
        let mut operations = Vec::new();
        for ask in asks {
            operations.push(caller.admit(&ask).await?);
        }
        Ok(operations)
    };
    let operations = partition::gather(caller, admit).await?;
    round(stack).await?;
    Ok(operations)
}
