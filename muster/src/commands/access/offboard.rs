//! `muster offboard`: removes a person from all places, and then reads the target branches to confirm it.

mod mentions;
mod unapplied;
mod verdict;

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use api::ops::obstacles::{Obstacles, Unlisted};
use api::ops::persons::{Entry, Lockout, OffboardAnswer, Offboarded, Revoke};
use api::ops::{Outcome, orders};
use clap::Args;
use serde::Deserialize;
use serde_json::{Value, json};

use crate::client::failure::Failure;
use crate::client::{Answer, Client};
use crate::commands::base::orders::Signed;
use crate::commands::base::outage::until_ctrl_c;
use crate::commands::base::paged::{InParts, Retries, all_parts, join};
use crate::commands::base::phrases::{counted, ended_proposals, named_in_rules};
use crate::commands::base::repository::Served;
use crate::commands::base::waiting;
use crate::screen::Screen;
use verdict::{join_counted, obstacles, verdict};

#[derive(Debug, Args)]
pub struct Offboard {
    /// The person who loses all accesses
    #[arg(value_name = "PERSON")]
    subject: String,
    #[command(flatten)]
    signed: Signed,
    /// A name that looks like the person's, but belongs to another person; repeat the option for several names
    #[arg(long = "not", value_name = "LOGIN")]
    other_persons: Vec<String>,
    /// Do not wait for the revokes, and do not confirm that the person is gone
    #[arg(long)]
    no_wait: bool,
    /// Stop waiting after this time: 90s, 30m or 8h
    #[arg(long, value_parser = crate::moment::timeout, value_name = "DURATION", conflicts_with = "no_wait")]
    timeout: Option<Duration>,
}

/// The members of an ended revoke that the command shows.
#[derive(Default, Deserialize)]
#[serde(default)]
struct Ended {
    operation_id: String,
    status: String,
    target_key: String,
    code: Option<String>,
    message: Option<String>,
}

pub async fn offboard(client: &Client, offboard: Offboard, screen: &Screen) -> Result<(), Failure> {
    let Offboard { subject, signed, other_persons, no_wait, timeout } = offboard;
    let served = Served::for_operator(client).await.unwrap_or_default();

    let wanted = orders::Offboard { subject_id: subject.clone(), other_persons, after: None };
    let stopped =
        format!("the search is not complete, so {subject} may still have access. Accepted revokes continue. Run the command again");
    let mut ordered = until_ctrl_c(&stopped, Box::pin(order(client, &wanted, &signed, screen))).await?;
    if let Ok(Some(stack)) = client.profile().stack().await {
        let policy = format!("the OperatorPolicy of the stack {}", stack.name);
        screen.progress(&format!("If {subject} has {policy}, remove it in AWS. A lock-out does not stop direct invocations."));
    }
    if signed.dry_run || no_wait {
        name_repositories(&served, &mut ordered.json, screen);
        ordered.print(screen, |answer, screen| {
            let accesses = format!("{} of {subject}", counted(answer.more.requests.len(), "access"));
            screen.say(&if is_unknown(&answer.more) {
                unknown_name(&subject)
            } else if answer.more.requests.is_empty() {
                format!("Muster has found no access of {subject} to revoke.")
            } else if signed.dry_run {
                format!("Nothing was changed. The command would revoke {accesses}.")
            } else {
                format!("Muster is revoking {accesses}. Run the command without --no-wait to confirm the result.")
            });
            show(answer, &subject, screen);
        });
        // The revokes will remove these.
        let lasting = Obstacles { entries: 0, requests: 0, not_applied: 0, ..obstacles(&ordered.typed.more) };
        return verdict(lasting, &format!("Muster cannot remove {subject} everywhere"));
    }
    let OffboardAnswer { outcome, more: ordered, .. } = ordered.typed;
    let started = Instant::now();
    let ended = until_ctrl_c(&stopped, Box::pin(wait(client, &ordered.requests, timeout, screen))).await?;
    let mut confirmed = until_ctrl_c(&stopped, Box::pin(order(client, &wanted, &Signed { dry_run: true, ..signed }, screen))).await?;
    let time_left = timeout.map(|limit| limit.saturating_sub(started.elapsed()));
    let not_applied = unapplied::wait(client, &confirmed.typed.more.not_applied, time_left, screen).await?;
    confirmed.update(|answer| {
        answer.more.not_applied = not_applied;
        answer.outcome = outcome;
        join(ordered.refused, &mut answer.more.refused);
        answer.more.ended = Some(ended);
        answer.more.ended_proposals = ordered.ended_proposals;
        let found = &mut answer.more;
        found.judge(Obstacles { not_applied: found.not_applied.len(), refused: found.refused.len(), ..obstacles(found) });
    });
    name_repositories(&served, &mut confirmed.json, screen);
    let left = &confirmed.typed.more;
    let done = verdict(obstacles(left), &format!("{subject} may still have access"));
    confirmed.print(screen, |answer, screen| {
        let ended = left.ended.as_deref().unwrap_or_default();
        show_ended(ended, screen);
        if !left.requests.is_empty() {
            screen.say("These accesses are not revoked yet:");
        }
        show(answer, &subject, screen);
        if done.is_err() {
            return;
        }
        screen.say(&if is_unknown(left) {
            unknown_name(&subject)
        } else if ended.is_empty() {
            format!("{subject} had no access to revoke, and has no entry on the target branches.")
        } else {
            format!("{subject} has no access any more, and no entry on the target branches.")
        });
    });
    done
}

/// Adds its repository to each row of the answer, and prints each repository with the person's targets in it.
fn name_repositories(served: &Served, document: &mut Value, screen: &Screen) {
    let mut targets: BTreeMap<String, BTreeSet<String>> = BTreeMap::new();
    for list in ["requests", "ended", "entries", "probable", "mentions"] {
        for row in document.get_mut(list).and_then(Value::as_array_mut).into_iter().flatten() {
            served.add_label(row);
            let text = |name: &str| row[name].as_str().map(str::to_owned);
            targets.entry(text("partition").unwrap_or_default()).or_default().extend(text("target_key"));
        }
    }
    for (partition, targets) in targets {
        if let Some(repository) = served.label(Some(partition.as_str())).words() {
            let with = if targets.is_empty() { String::new() } else { format!(", with {}", Vec::from_iter(targets).join(", ")) };
            screen.progress(&format!("Repository of the partition {partition}: {repository}{with}"));
        }
    }
}

/// Whether neither Muster nor the branches have the name, and all files were searched.
fn is_unknown(found: &Offboarded) -> bool {
    let is_on_no_branch = found.entries.is_empty() && found.probable.is_empty() && found.mentions.is_empty();
    found.is_unknown && is_on_no_branch && found.unreadable.is_empty() && found.refused.is_empty()
}

fn unknown_name(subject: &str) -> String {
    format!("Neither Muster nor a target branch knows the name {subject}, so nothing was revoked. Check the spelling.")
}

/// Returns the revokes when all have ended.
async fn wait(client: &Client, revokes: &[Revoke], timeout: Option<Duration>, screen: &Screen) -> Result<Vec<Value>, Failure> {
    let ids: Vec<String> = revokes.iter().filter_map(|revoke| revoke.operation_id.clone()).collect();
    let started = Instant::now();
    let mut retries = Retries::of_reached_server();
    loop {
        match waiting::all(client, &ids, timeout.map(|limit| limit.saturating_sub(started.elapsed())), screen).await {
            Ok(ended) => return Ok(ended.iter().map(|request| json!(request)).collect()),
            Err(failure) => retries.after(failure, screen).await?,
        }
    }
}

/// Each pass goes through all partitions, so one that cannot be read does not delay the revokes in the others.
async fn order(client: &Client, wanted: &orders::Offboard, signed: &Signed, screen: &Screen) -> Result<Answer<OffboardAnswer>, Failure> {
    let mut earlier = None;
    let mut retries = Retries::of_reached_server();
    loop {
        let mut sum = all_parts(client, wanted.clone(), Some(signed), screen).await?;
        if sum.typed.more.obstacles.is_none() {
            return Err(client.missing_member("obstacles").await);
        }
        if let Some(earlier) = earlier.take() {
            sum.update(|answer| orders::Offboard::add(answer, earlier));
        }
        match sum.typed.more.transient.first() {
            Some(why) if retries.pause(why, sum.typed.more.retry_after_s, screen).await => {}
            _ => return Ok(sum),
        }
        // The next pass finds these again.
        sum.typed.more.unexplained.clear();
        sum.typed.more.unreadable.clear();
        sum.typed.more.unlisted = Some(Unlisted::default());
        sum.typed.more.refused.clear();
        sum.typed.more.transient.clear();
        sum.typed.more.retry_after_s = None;
        earlier = Some(sum.typed);
    }
}

impl InParts for orders::Offboard {
    fn after(&mut self) -> &mut Option<String> {
        &mut self.after
    }

    fn next(answer: &OffboardAnswer) -> Option<&String> {
        answer.more.next.as_ref()
    }

    fn add(answer: &mut OffboardAnswer, earlier: OffboardAnswer) {
        if answer.outcome == Outcome::Already {
            answer.outcome = earlier.outcome;
        }
        let sum = &mut answer.more;
        let earlier = earlier.more;
        join_counted(&earlier, sum);
        join(earlier.requests, &mut sum.requests);
        join(earlier.entries, &mut sum.entries);
        join(earlier.mentions, &mut sum.mentions);
        join(earlier.probable, &mut sum.probable);
        join(earlier.refused, &mut sum.refused);
        join(earlier.transient, &mut sum.transient);
        sum.retry_after_s = sum.retry_after_s.max(earlier.retry_after_s);
        join(earlier.ended_proposals, &mut sum.ended_proposals);
    }

    fn progress(sum: &OffboardAnswer) -> String {
        format!("So far {} found", counted(sum.more.entries.len(), "entry"))
    }
}

fn show_ended(ended: &[Value], screen: &Screen) {
    let row = |request: &Value| {
        let Ended { operation_id, status, target_key, code, message } = Ended::deserialize(request).unwrap_or_default();
        let reason = model::codes::in_words(code.as_deref(), message.as_deref()).unwrap_or_default();
        [screen.id(&operation_id).to_owned(), status, target_key, reason]
    };
    if !ended.is_empty() {
        screen.table(&["REQUEST", "STATUS", "TARGET", ""], ended.iter().map(row));
    }
}

fn show(answer: &OffboardAnswer, subject: &str, screen: &Screen) {
    let found = &answer.more;
    let row = |revoke: &Revoke| {
        let id = screen.id(revoke.operation_id.as_deref().unwrap_or_default());
        [revoke.partition.clone(), revoke.target_key.clone(), id.to_owned()]
    };
    if !found.requests.is_empty() {
        screen.table(&["PARTITION", "TARGET", "REQUEST"], found.requests.iter().map(row));
    }
    let entry = |one: &Entry| in_partition(&one.partition, format!("{} (target {})", one.path, one.target_key));
    section(&format!("{subject} has entries in these files:"), found.entries.iter().map(entry), screen);
    mentions::show_probable(found, subject, screen);
    mentions::show(found, subject, screen);
    mentions::show_similar(found, subject, screen);
    section("Muster cannot read these files, and they may give access:", found.unreadable.iter().cloned(), screen);
    if !found.unreadable.is_empty() {
        screen.say("Repair each file of a place. Check the others yourself, and list them under `no_access` in the places.");
    }
    unapplied::show(&found.not_applied, screen);
    let failed = if answer.outcome == Outcome::DryRun { "These steps would fail:" } else { "These steps have failed:" };
    section(failed, found.refused.iter().cloned(), screen);
    if let Some(Lockout { is_new, sub }) = &found.lockout {
        let is = if answer.outcome == Outcome::DryRun && *is_new { "would be" } else { "is" };
        let how = sub.as_ref().map_or_else(String::new, |sub| format!(", with the account {sub}"));
        screen.say(&format!("{subject} {is} locked out{how}. `muster unlock` ends the lock-out."));
        if sub.is_none() && !is_unknown(found) {
            screen.say("Muster knows no account of this name. If the person signs in under another name, offboard that name too.");
        }
    }
    ended_proposals(&found.ended_proposals, answer.outcome, screen);
    if !found.other_names.is_empty() {
        screen.say(&format!("The result also covers the linked names: {}.", found.other_names.join(", ")));
    }
    named_in_rules(&found.named_in_rules, screen);
}

/// Prints the heading only if there are lines.
fn section(heading: &str, lines: impl Iterator<Item = String>, screen: &Screen) {
    let lines: Vec<String> = lines.collect();
    if !lines.is_empty() {
        screen.say(&format!("{heading}\n  {}", lines.join("\n  ")));
    }
}

/// A finding with its partition. Most installations have only the partition `default`, so that one is not named.
fn in_partition(partition: &str, finding: impl std::fmt::Display) -> String {
    if partition == "default" { finding.to_string() } else { format!("partition {partition}: {finding}") }
}
