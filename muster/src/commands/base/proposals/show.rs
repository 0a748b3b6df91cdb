//! Shows a proposal with its exact change, as an owner must read it before a decision.

use api::proposals::{Decision, OwnChange, ProposalAnswer};
use model::moment::Span;
use model::request::FileEdit;
use model::state::{Action, OwnerVerdict, ProposalStatus};
use serde::Deserialize;
use serde_json::Value;

use super::{approvals, lacks_owners, reason, requester, who_must_approve};
use crate::client::Answer;
use crate::commands::base::access_list::{afterwards, with_afterwards};
use crate::commands::base::repository::Label;
use crate::commands::base::{describe, look};
use crate::moment::at;
use crate::screen::Screen;

/// With `--json` the lines go to standard error, because a person may have to confirm them.
pub fn show(proposal: &Answer<ProposalAnswer>, screen: &Screen) {
    let facts: Vec<(&str, Option<String>)> =
        facts(proposal).into_iter().map(|(name, value)| (name, value.as_deref().map(visible))).collect();
    let own_change = proposal.change.as_ref().map(own_change).unwrap_or_default();
    if screen.is_json() {
        let lines = facts.iter().filter_map(|(name, value)| Some(format!("{name}: {}", value.as_ref()?)));
        lines.chain(own_change).for_each(|line| screen.progress(&line));
    } else {
        screen.facts(&facts);
        own_change.iter().for_each(|line| screen.say(line));
    }
}

fn facts(one: &Answer<ProposalAnswer>) -> Vec<(&'static str, Option<String>)> {
    let now = one.current.as_ref().map(|current| {
        let end = current.expires_at.as_deref().map_or_else(|| "without an end".to_owned(), |end| format!("until {}", at(end)));
        let end = with_afterwards(end, &current.afterwards);
        format!("{}, {end}", describe::attributes(&current.attributes).unwrap_or_else(|| "access".to_owned()))
    });
    let mut facts = vec![("proposal", Some(one.proposal_id.clone())), ("status", Some(one.status.to_string())), ("why", reason(one))];
    facts.push(("repository", Label::of(&one.json).words()));
    facts.extend(look::asked_for(&one.action, &one.subject_id, &one.target_key, &one.changes));
    facts.extend(one.changes.iter().cloned().map(|change| ("changes", Some(change))));
    facts.extend(one.values.iter().filter(|value| value.new.is_some()).map(|value| ("value", Some(describe::changed_value(value)))));
    facts.extend([
        ("sequence", one.sequence.map(|sequence| sequence.to_string())),
        ("attributes", describe::attributes(&one.attributes)),
        ("role", one.default_role.clone()),
        ("ends", end(one)),
        ("has now", now),
        ("warning", one.shortens.then(|| "this shortens the access".to_owned())),
        ("warning", lost_roles(one).map(|roles| format!("this takes away what would have returned: {roles}"))),
        ("asked by", Some(requester(one).to_owned())),
        ("reason", one.reason.clone()),
        ("rule", Some(one.rule.clone())),
        ("approvers", describe::joined(&one.approvers, ", ")),
        ("approvals", Some(approvals(one))),
        ("warning", lacks_owners(one).then(|| who_must_approve(one.needed, &one.deadline, &one.approvers))),
    ]);
    facts.extend(one.decisions.iter().map(|one| ("decision", Some(decision(one)))));
    facts.extend([
        ("paused", one.waits.as_ref().and_then(|waits| waits.warning.as_deref().map(crate::moment::plain_times))),
        ("deadline", Some(at(&one.deadline))),
        ("request", one.operation_id.clone()),
        ("hash", Some(one.hash.clone())),
    ]);
    facts
}

/// An owner must notice a grant without an end, so that is said in words.
fn end(one: &ProposalAnswer) -> Option<String> {
    let returning = afterwards(&one.afterwards).map(|roles| format!("; then {roles}"));
    let after = match &one.current {
        _ if !one.temporary => "",
        Some(_) if one.status == ProposalStatus::Open => returning.as_deref().unwrap_or("; then the access ends"),
        Some(_) => "; then the earlier state returns",
        // An approver always sees the present access. Another caller may not.
        None if one.may_decide => "; then the access ends",
        None => "; then the access ends, or an earlier one returns",
    };
    match (one.duration_s, &one.expires_at) {
        (Some(seconds), _) => Some(format!("{} after the last approval{after}", Span(seconds))),
        (None, Some(end)) => Some(at(end) + after),
        (None, None) => (one.action == Action::Grant).then(|| "never".to_owned()),
    }
}

fn lost_roles(one: &ProposalAnswer) -> Option<String> {
    if one.afterwards.is_empty() { afterwards(&one.current.as_ref()?.afterwards) } else { None }
}

/// Such as `bob@example.com denied: use the replica`.
pub fn decision(one: &Decision) -> String {
    let verb = if one.verdict == OwnerVerdict::Deny { "denied" } else { "approved" };
    let void = if one.counts { "" } else { " (no longer counts)" };
    let colon = if one.comment.is_empty() { "" } else { ": " };
    format!("{} {verb}{void}{colon}{}", one.person, one.comment)
}

/// Every line of every file, and every edit. A line of a file starts with a mark, so it cannot look like a line of Muster.
fn own_change(change: &OwnChange) -> Vec<String> {
    let mut lines = Vec::new();
    for file in &change.files {
        let path = visible(&file.path);
        match &file.content {
            Some(content) => {
                lines.push(format!("\nNew content of {path}:"));
                lines.extend(content.lines().map(|line| format!("| {}", visible(line))));
            }
            None => lines.push(format!("\nDeletes {path}")),
        }
    }
    for edit in &change.edits {
        let words = match FileEdit::deserialize(edit) {
            Ok(edit) => in_words(&edit),
            Err(_) => format!("An edit that this version of muster does not know: {}", exactly(edit)),
        };
        lines.push(format!("\n{}", visible(&words)));
    }
    lines
}

/// Unlike the lines `changes`, this shortens no value and omits no condition.
fn in_words(FileEdit { path, edit }: &FileEdit) -> String {
    let document = edit.named.clone().or(edit.document.map(|number| number.to_string())).map(|name| format!("#{name}")).unwrap_or_default();
    let key = if edit.at.is_empty() { "the file".to_owned() } else { edits::place(&edit.at) };
    let (action, by) = match &edit.action {
        edits::Action::Set(value) => (format!("sets {key} to {}", exactly(value)), &None),
        edits::Action::Unset => (format!("removes {key}"), &None),
        edits::Action::Add { value, by } => (format!("adds {} to {key}", exactly(value)), by),
        edits::Action::Remove { value, by } => (format!("removes {} from {key}", exactly(value)), by),
    };
    let mut parts = vec![format!("In {path}{document}, {action}")];
    parts.extend(by.as_ref().map(|by| format!("compares items by {by}")));
    parts.extend(edit.was.as_ref().map(|was| format!("only if it is {} now", was.as_ref().map_or_else(|| "missing".to_owned(), exactly))));
    parts.extend(edit.format.map(|format| format!("reads the file as {}", format!("{format:?}").to_lowercase())));
    parts.extend(edit.order.map(|order| format!("order of new items: {}", format!("{order:?}").to_lowercase())));
    let options = [
        (edit.create, "creates what is missing"),
        (edit.any_case, "ignores letter case"),
        (edit.anchors || edit.anchored_value, "also changes the aliases of a YAML anchor"),
    ];
    parts.extend(options.into_iter().filter(|(is_set, _)| *is_set).map(|(_, words)| words.to_owned()));
    parts.join("; ")
}

/// A text has quotes, so it differs from a number.
fn exactly(value: &Value) -> String {
    serde_json::to_string(&edits::AsWritten(value)).unwrap_or_default()
}

/// Writes characters as escapes if they would hide text or change its direction.
fn visible(text: &str) -> String {
    let is_hidden = |c: char| c.is_control() || model::invisible::is_invisible(c);
    text.chars().map(|c| if is_hidden(c) { c.escape_default().to_string() } else { c.to_string() }).collect()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::own_change;

    #[test]
    fn a_file_cannot_hide_text_or_imitate_a_line_of_muster() {
        let files = json!([{ "path": "a.txt", "content": "ok\rbad\x1b[2K\nDeletes b\u{202e}\n" }, { "path": "c.txt", "content": null }]);
        let lines = ["\nNew content of a.txt:", r"| ok\rbad\u{1b}[2K", r"| Deletes b\u{202e}", "\nDeletes c.txt"];
        assert_eq!(own_change(&serde_json::from_value(json!({ "files": files })).expect("a change")), lines);
    }

    #[test]
    fn an_edit_is_shown_with_its_whole_value_and_its_conditions() {
        let long = "x".repeat(500);
        let edits = json!([
            { "path": "a.yaml", "at": ["image", "tag"], "set": long, "was": "1", "create": true, "document": "Job/b" },
            { "path": "t.yaml", "at": ["members"], "remove": "ann" },
            { "path": "a.yaml", "of_tomorrow": 1 },
        ]);
        let lines = [
            format!("\nIn a.yaml#Job/b, sets image.tag to \"{long}\"; only if it is \"1\" now; creates what is missing"),
            "\nIn t.yaml, removes \"ann\" from members".to_owned(),
            "\nAn edit that this version of muster does not know: {\"of_tomorrow\":1,\"path\":\"a.yaml\"}".to_owned(),
        ];
        assert_eq!(own_change(&serde_json::from_value(json!({ "edits": edits })).expect("a change")), lines);
    }
}
