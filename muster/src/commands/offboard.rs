//! `muster offboard`: removes a person from all places, and then reads the target branches to confirm it.

use std::time::{Duration, Instant};

use clap::Args;
use serde_json::{Value, json};

use super::look::{cells, given, reason, text};
use super::operate::{event, with};
use super::orders::Signed;
use super::paged::{Parts, Retries, items};
use super::{report, watch};
use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::moment::duration;
use crate::screen::Screen;

const PARTS: Parts = Parts {
    next: "/next",
    numbers: &[],
    lists: &["/requests", "/entries", "/mentions", "/unexplained", "/unreadable", "/refused", "/transient", "/ended_proposals"],
};

#[derive(Debug, Args)]
pub struct Offboard {
    /// The person who loses all accesses
    subject: String,
    #[command(flatten)]
    signed: Signed,
    /// Do not wait for the revokes, and do not confirm that the person is gone
    #[arg(long)]
    no_wait: bool,
    /// Stop waiting after this time: 90s, 30m or 8h
    #[arg(long, value_parser = duration, value_name = "DURATION", conflicts_with = "no_wait")]
    timeout: Option<Duration>,
}

pub async fn offboard(client: &Client, offboard: Offboard, screen: &Screen) -> Result<(), Failure> {
    let Offboard { subject, signed, no_wait, timeout } = offboard;
    let ordered = order(client, &subject, &signed, screen).await?;
    if signed.dry_run || no_wait {
        screen.answer(&ordered, |screen| {
            let count = items(&ordered["requests"]).len();
            screen.say(&if signed.dry_run {
                format!("Nothing was changed. Accesses of {subject} that the command would revoke: {count}")
            } else {
                format!("Revokes under way for {subject}: {count}. Run the command without --no-wait to confirm the result.")
            });
            show(&ordered, screen);
        });
        return verdict(&ordered, &["unexplained", "unreadable", "refused"], format!("Muster cannot remove {subject} everywhere"));
    }
    let ids: Vec<String> = items(&ordered["requests"]).iter().filter_map(|one| given(&one["operation_id"])).collect();
    let (started, mut retries) = (Instant::now(), Retries::new(true));
    let ended = loop {
        match watch::all(client, &ids, timeout.map(|limit| limit.saturating_sub(started.elapsed())), screen).await {
            Ok(ended) => break ended,
            Err(failure) => retries.after(failure, screen).await?,
        }
    };
    let mut left = order(client, &subject, &Signed { dry_run: true, ..signed }, screen).await?;
    let mut refused = items(&ordered["refused"]).to_vec();
    refused.extend(items(&left["refused"]).iter().filter(|why| !items(&ordered["refused"]).contains(why)).cloned());
    (left["outcome"], left["refused"], left["ended"]) = (ordered["outcome"].clone(), json!(refused), json!(ended));
    left["ended_proposals"] = ordered["ended_proposals"].clone();
    let done = verdict(&left, &["entries", "requests", "unexplained", "unreadable", "refused"], format!("{subject} may still have access"));
    screen.answer(&left, |screen| {
        if !ended.is_empty() {
            let row = |one| [cells(one, &["operation_id", "status", "target_key"]), vec![reason(one).unwrap_or_default()]].concat();
            let rows: Vec<_> = ended.iter().map(row).collect();
            screen.table(&["REQUEST", "STATUS", "TARGET", ""], &rows);
        }
        if !items(&left["requests"]).is_empty() {
            screen.say("These accesses are not revoked yet:");
        }
        show(&left, screen);
        match (&done, ended.is_empty()) {
            (Ok(()), _) if !items(&left["mentions"]).is_empty() => {
                screen.say(&format!("The places give {subject} no access. The mentions are comments, leavers or the person's own record."));
            }
            (Ok(()), true) => screen.say(&format!("{subject} has no access and no entry. If you expected some, check the spelling.")),
            (Ok(()), false) => screen.say(&format!("{subject} has no entry in the places of the target branches any more.")),
            (Err(_), _) => {}
        }
    });
    done
}

/// Each pass goes through all partitions, so one that cannot be read does not delay the revokes in the others.
async fn order(client: &Client, subject: &str, signed: &Signed, screen: &Screen) -> Result<Value, Failure> {
    let event = with(event("offboard", &[("subject_id", json!(subject))]), signed);
    let (mut sum, mut retries) = (Value::Null, Retries::new(true));
    loop {
        let progress = |sum: &Value| format!("Entries found so far: {}", items(&sum["entries"]).len());
        sum = PARTS.added(&sum, PARTS.order(client, event.clone(), screen, progress).await?);
        match sum["transient"][0].as_str() {
            Some(why) if retries.pause(why, screen).await => {}
            _ => return Ok(sum),
        }
        (sum["refused"], sum["transient"]) = (json!([]), json!([]));
    }
}

fn show(answer: &Value, screen: &Screen) {
    let requests: Vec<_> = items(&answer["requests"]).iter().map(|one| cells(one, &["partition", "target_key", "operation_id"])).collect();
    if !requests.is_empty() {
        screen.table(&["PARTITION", "TARGET", "REQUEST"], &requests);
    }
    for entry in items(&answer["entries"]) {
        screen.say(&format!("on the branch of {}: {} ({})", text(&entry["partition"]), text(&entry["path"]), text(&entry["target_key"])));
    }
    for mention in items(&answer["mentions"]) {
        let [partition, path, line, words] = ["partition", "path", "line", "text"].map(|name| text(&mention[name]));
        screen.say(&format!("other mention in {partition}: {path}:{line}: {words}"));
    }
    report::sentences("may give access; remove the name there, or add a place for its list", &answer["unexplained"], screen);
    report::proposals(answer, screen);
    report::sentences("not read", &answer["unreadable"], screen);
    report::sentences("not ended", &answer["refused"], screen);
}

/// Fails if one of these lists is not empty.
fn verdict(answer: &Value, lists: &[&str], message: String) -> Result<(), Failure> {
    let counts = lists.iter().map(|name| (name, items(&answer[*name]).len())).filter(|(_, count)| *count > 0);
    let counts: Vec<String> = counts.map(|(name, count)| format!("{name}: {count}")).collect();
    if counts.is_empty() { Ok(()) } else { Err(Failure::new(Kind::No, format!("{message} ({})", counts.join(", "))).shown()) }
}
