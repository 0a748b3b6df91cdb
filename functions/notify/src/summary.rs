//! Turns events into summaries for a chat: one for each batch, proposal, break-glass and task, and one for the other requests of each partition.

use std::collections::{BTreeMap, BTreeSet};

use api::deploys::{ChangedValue, SummaryLine};
use deploys::summary::summary as summary_of_values;
use model::invisible::{is_direction_mark, is_invisible};
use model::no_target::{NO_TARGET, partition_in};
use serde_json::Value;

use crate::approvals::{self, is_break_glass, is_proposal};
use crate::tasks::{self, is_task};

/// Events that a summary lists. It only counts the others.
const LISTED_MAX: usize = 10;
/// Groups that one summary mentions.
const MENTIONS_MAX: usize = 10;
/// Longest value in a list, after escaping. It keeps a message below the 28 KB that Teams accepts.
const LISTED_VALUE_BYTES_MAX: usize = 200;

/// Lines of one change that a message names, and their length after escaping.
const VALUES_MAX: usize = 3;
pub const VALUES_BYTES_MAX: usize = 1_000;

/// How a chat shows the text of a user as it is.
#[derive(Clone, Copy)]
pub struct Escape {
    pub in_text: fn(char, &mut String),
    pub in_code: fn(char, &mut String),
    /// It begins and ends code. Empty if the chat has no code.
    pub code_mark: &'static str,
}

#[derive(Debug)]
pub struct Summary<'e> {
    /// Positions of its events in the caller's list.
    pub covers: Vec<usize>,
    /// Escaped, and without line breaks.
    pub lines: Vec<String>,
    /// The batch's merge request, as the events have it.
    pub merge_request: &'e Value,
    /// The address of its proposal on Muster's page, or of the page if it has several proposals.
    pub page: Option<String>,
    /// The groups that its rules name.
    pub mentions: Vec<&'e str>,
}

/// The most urgent comes first.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Urgency {
    Alarm,
    Failure,
    News,
}

fn urgency(event: &Value) -> Urgency {
    match field(event, "type") {
        "batch.blocked" | "partition.paused" | "request.break_glass" => Urgency::Alarm,
        "batch.failed" | "request.failed" | "request.rejected" => Urgency::Failure,
        "request.apply_failed" | "request.apply_not_confirmed" => Urgency::Failure,
        "request.apply_replaced" if field(event, "action") == "revoke" => Urgency::Failure,
        _ => Urgency::News,
    }
}

pub fn field<'e>(event: &'e Value, name: &str) -> &'e str {
    let text = event[name].as_str().unwrap_or_default();
    // Such a target only stands for a repository, which the summary names at its start.
    if name == "target_key" && partition_in(text).is_some() { NO_TARGET } else { text }
}

/// The person who sent the request, or else its caller.
pub fn requester(event: &Value) -> &str {
    event["requester"].as_str().unwrap_or_else(|| field(event, "requested_by"))
}

/// Such as `cart · prod · v41 → v42`, as escaped code. People copy these values, so they get no invisible character.
pub fn values(event: &Value, escape: Escape, bytes_max: usize) -> String {
    let values: Vec<ChangedValue> = serde_json::from_value(event["values"].clone()).unwrap_or_default();
    let lines = summary_of_values(&values);
    let named: Vec<String> = lines.iter().take(VALUES_MAX).map(SummaryLine::in_words).collect();
    let mut code = String::new();
    for c in named.join("; ").chars() {
        if code.len() >= bytes_max {
            code.push('…');
            break;
        }
        (escape.in_code)(if c.is_control() || is_invisible(c) { '\u{fffd}' } else { c }, &mut code);
    }
    let more = if lines.len() > VALUES_MAX { ", and more" } else { "" };
    let place = match field(event, "target_key") {
        NO_TARGET => String::new(),
        target => format!(" in {}", approvals::unlinked(target, escape, LISTED_VALUE_BYTES_MAX)),
    };
    format!("{mark}{code}{mark}{more}{place}", mark = escape.code_mark)
}

/// Whether Muster closed the request because a newer one replaces it. The newer request has its own events.
pub fn is_superseded(event: &Value) -> bool {
    field(event, "type") == "request.superseded"
}

/// The summaries of these events: alarms, then those with failures, then the rest, and the oldest first within each kind.
pub fn of<'e>(events: &[(usize, &'e Value)], escape: Escape, public_url: Option<&str>) -> Vec<Summary<'e>> {
    // An import can open a thousand proposals. Those of one rule then share a summary.
    let has_many_proposals = events.iter().filter(|(_, event)| is_proposal(event)).count() > LISTED_MAX;
    let mut sorted = events.to_vec();
    sorted.sort_by_key(|(_, event)| (urgency(event), field(event, "at")));
    let mut groups: Vec<Vec<(usize, &Value)>> = Vec::new();
    let mut places = BTreeMap::new();
    for (at, event) in sorted {
        let topic = match field(event, "type") {
            kind if is_proposal(event) && has_many_proposals => (kind, field(event, "rule")),
            kind if is_proposal(event) || is_break_glass(event) || is_task(event) => (kind, field(event, "id")),
            _ => ("", field(event, "batch_id")),
        };
        let key = (urgency(event) == Urgency::Alarm, field(event, "partition"), topic);
        let place = *places.entry(key).or_insert(groups.len());
        match groups.get_mut(place) {
            Some(group) => group.push((at, event)),
            None => groups.push(vec![(at, event)]),
        }
    }
    groups.iter().map(|group| summary(group, escape, public_url)).collect()
}

fn summary<'e>(group: &[(usize, &'e Value)], escape: Escape, public_url: Option<&str>) -> Summary<'e> {
    // A queue may deliver an event twice.
    let mut ids = BTreeSet::new();
    let events: Vec<&Value> = group.iter().map(|(_, event)| *event).filter(|event| ids.insert(field(event, "id"))).collect();
    let mut lines = match events[..] {
        [only] if is_proposal(only) || is_break_glass(only) => {
            [vec![approvals::news(only, escape)], approvals::details(only, escape)].concat()
        }
        [only] if is_task(only) => tasks::lines(only, escape),
        [only] => vec![sentence(only, escape, usize::MAX)],
        _ => {
            let listed = events.iter().take(LISTED_MAX).map(|event| sentence(event, escape, LISTED_VALUE_BYTES_MAX));
            let rest = (events.len() > LISTED_MAX).then(|| format!("… and {} more.", events.len() - LISTED_MAX));
            heading(&events, escape).into_iter().chain(listed).chain(rest).collect()
        }
    };
    let merge_request = events.iter().map(|event| &event["merge_request"]).find(|one| one["url"].is_string()).unwrap_or(&Value::Null);
    let proposal = if events.len() == 1 { events[0]["proposal_id"].as_str() } else { None };
    let page = if is_proposal(events[0]) || field(events[0], "type") == "review.due" { public_url } else { None };
    let page = page.map(|url| proposal.map_or_else(|| format!("{url}/"), |id| format!("{url}/#/proposals/{id}")));
    if page.is_none() && field(events[0], "type") == "proposal.opened" {
        lines.insert(1, proposal.map_or_else(|| "List them: muster inbox".to_owned(), |id| format!("Decide: muster approve {id}")));
    }
    if let Some(repository) = events[0]["repository"].as_str()
        && !is_task(events[0])
    {
        lines[0] = format!("{}: {}", plain(repository, escape, LISTED_VALUE_BYTES_MAX), lines[0]);
    }
    let mentions: BTreeSet<&str> =
        events.into_iter().filter_map(|event| event["mention"].as_array()).flatten().filter_map(Value::as_str).collect();
    let mentions = mentions.into_iter().take(MENTIONS_MAX).collect();
    Summary { covers: group.iter().map(|(at, _)| *at).collect(), lines, merge_request, page, mentions }
}

/// Such as `Batch 7 of default: 2 requests failed, 998 requests merged.` `None` if all events are about batches.
fn heading(events: &[&Value], escape: Escape) -> Option<String> {
    let mut counts: BTreeMap<(Urgency, &str, &str), usize> = BTreeMap::new();
    for event in events {
        if let Some((kind @ ("request" | "proposal"), result)) = field(event, "type").split_once('.') {
            *counts.entry((urgency(event), kind, result)).or_default() += 1;
        }
    }
    let count = |((_, kind, result), count): ((Urgency, &str, &str), usize)| {
        format!("{count} {kind}{} {}", if count == 1 { "" } else { "s" }, apply_result(result).unwrap_or(result))
    };
    let counts = counts.into_iter().map(count).reduce(|all, one| format!("{all}, {one}"))?;
    let text = |name| plain(field(events[0], name), escape, LISTED_VALUE_BYTES_MAX);
    Some(match text("batch_id").as_str() {
        "" => format!("Partition {}: {counts}.", text("partition")),
        batch => format!("Batch {batch} of {}: {counts}.", text("partition")),
    })
}

/// The words for the second part of an event's type, if the event reports the check of a merged request.
fn apply_result(result: &str) -> Option<&'static str> {
    match result {
        "applied" => Some("applied"),
        "apply_failed" => Some("failed to apply"),
        "apply_not_confirmed" => Some("not confirmed as applied"),
        "apply_replaced" => Some("replaced before it was applied"),
        _ => None,
    }
}

fn sentence(event: &Value, escape: Escape, value_bytes_max: usize) -> String {
    if is_proposal(event) {
        return approvals::news(event, escape);
    }
    let text = |name: &str| plain(field(event, name), escape, value_bytes_max);
    let after = |mark: &str, name: &str| if text(name).is_empty() { String::new() } else { format!("{mark}{}", text(name)) };
    let why = match text("explanation") {
        explanation if explanation.is_empty() => after(": ", "reason"),
        explanation => format!(": {explanation} ({})", text("reason")),
    };
    let subject = text("subject_id");
    let target = text("target_key");
    let status = text("status");
    if let Some(result) = field(event, "type").strip_prefix("request.").and_then(apply_result) {
        let what = match field(event, "action") {
            "change" if event["values"].is_array() => values(event, escape, value_bytes_max.min(VALUES_BYTES_MAX)),
            "change" => format!("of {subject} in {target}"),
            _ => format!("of {target} for {subject}"),
        };
        return format!("The merged {} {what}: {result} (check {}).", text("action"), text("check"));
    }
    let news = match (field(event, "type"), field(event, "action")) {
        ("access.ending", _) => {
            return format!("The grant of {target} for {subject} ends on {}.", approvals::minute(field(event, "expires_at")));
        }
        ("review.overdue", _) => {
            let count = &event["count"];
            let accesses = if *count == 1 { "access" } else { "accesses" };
            return format!("The review of {count} {accesses} to {target} is overdue. Its owners decide with: muster review");
        }
        ("request.merged", "revoke") => format!("{subject} no longer has access to {target}"),
        ("request.merged", "grant") => format!("{subject} has access to {target}"),
        ("request.admitted", "revoke") => format!("{subject} is to lose access to {target}"),
        ("request.admitted", "grant") => format!("{subject} is to get access to {target}"),
        (kind, action @ ("grant" | "revoke")) if kind.starts_with("request.") => {
            format!("The {action} of {target} for {subject} is {status}")
        }
        (kind, "change") if kind.starts_with("request.") && event["values"].is_array() => {
            format!("The change {} is {status}", values(event, escape, value_bytes_max.min(VALUES_BYTES_MAX)))
        }
        // The subject of any other request is a thing, and its target is the place of that thing.
        (kind, _) if kind.starts_with("request.") => format!("The {} of {subject} in {target} is {status}", text("action")),
        (_, _) => return format!("Batch {} of {} is {status}{why}.", text("batch_id"), text("partition")),
    };
    match plain(requester(event), escape, value_bytes_max).as_str() {
        "" => format!("{news}{why}."),
        requester => format!("{news}, requested by {requester}{why}."),
    }
}

/// The text as one escaped line, cut after about `bytes_max`.
pub fn plain(text: &str, escape: Escape, bytes_max: usize) -> String {
    let mut line = String::new();
    for c in text.split_whitespace().collect::<Vec<_>>().join(" ").chars() {
        if line.len() >= bytes_max {
            line.push('…');
            break;
        }
        match c {
            _ if is_direction_mark(c) => line.push('\u{fffd}'),
            // An invisible word joiner breaks a mention such as `@channel`. An e-mail address stays as it is.
            '@' if !line.ends_with(char::is_alphanumeric) => line.push_str("@\u{2060}"),
            _ => (escape.in_text)(c, &mut line),
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn said(event: &Value) -> String {
        sentence(event, crate::message::SLACK, usize::MAX)
    }

    #[test]
    fn each_event_type_has_its_own_message() {
        let request = |kind: &str, action: &str, status: &str| json!({ "type": kind, "action": action, "subject_id": "ann", "target_key": "db", "status": status });
        assert_eq!(said(&request("request.merged", "grant", "MERGED")), "ann has access to db.");
        assert_eq!(said(&request("request.merged", "revoke", "MERGED")), "ann no longer has access to db.");
        assert_eq!(said(&request("request.admitted", "grant", "WAITING")), "ann is to get access to db.");
        assert_eq!(said(&request("request.failed", "revoke", "FAILED")), "The revoke of db for ann is FAILED.");
        for (kind, status) in [("request.admitted", "WAITING"), ("request.merged", "MERGED")] {
            let change = json!({ "type": kind, "action": "change", "subject_id": "shop", "target_key": "prod", "status": status });
            assert_eq!(said(&change), format!("The change of shop in prod is {status}."));
        }
        let mut unapplied = request("request.apply_failed", "revoke", "MERGED");
        unapplied["check"] = json!("terraform");
        assert_eq!(said(&unapplied), "The merged revoke of db for ann: failed to apply (check terraform).");
        let value =
            |environment: &str| json!({ "path": format!("envs/{environment}/cart.yaml"), "key": "image.tag", "old": "1", "new": "2" });
        let deploy = json!({
            "type": "request.applied", "action": "change", "target_key": "default", "check": "cd", "values": [value("staging"), value("dev")],
        });
        assert_eq!(said(&deploy), "The merged change `cart · dev, staging · 1 → 2`: applied (check cd).");
        let mut ending = request("access.ending", "", "ACTIVE");
        ending["expires_at"] = json!("2027-01-31T09:00:00.000000Z");
        assert_eq!(said(&ending), "The grant of db for ann ends on 2027-01-31 09:00 UTC.");
        let overdue = json!({ "type": "review.overdue", "target_key": "db", "count": 2 });
        assert_eq!(said(&overdue), "The review of 2 accesses to db is overdue. Its owners decide with: muster review");
        let blocked = json!({ "type": "batch.blocked", "batch_id": "7", "partition": "default", "status": "BLOCKED",
            "requested_by": "schedule", "reason": "a foreign commit" });
        assert_eq!(said(&blocked), "Batch 7 of default is BLOCKED: a foreign commit.");
        let mut explained = blocked;
        explained["reason"] = json!("foreign_head");
        explained["explanation"] = json!("ann pushed");
        assert_eq!(said(&explained), "Batch 7 of default is BLOCKED: ann pushed (foreign_head).");
    }
}
