//! Shows a proposal with its exact change, as an owner must read it before a decision.

use serde_json::Value;
use shared::moment::Span;

use super::approvals;
use crate::commands::look::{given, names, reason, requester, text};
use crate::commands::paged::items;
use crate::screen::Screen;

/// With `--json` the lines go to standard error, because a person may have to confirm them.
pub fn show(proposal: &Value, screen: &Screen) {
    let facts: Vec<(&str, Option<String>)> =
        facts(proposal).into_iter().map(|(name, value)| (name, value.as_deref().map(visible))).collect();
    if screen.is_json() {
        let lines = facts.iter().filter_map(|(name, value)| Some(format!("{name}: {}", value.as_ref()?)));
        lines.chain(own_change(&proposal["change"])).for_each(|line| screen.progress(&line));
    } else {
        screen.facts(&facts);
        own_change(&proposal["change"]).iter().for_each(|line| screen.say(line));
    }
}

fn facts(one: &Value) -> Vec<(&'static str, Option<String>)> {
    let fact = |name: &str| given(&one[name]);
    let attributes = |of: &Value| Some(admit::csv::words(&of["attributes"])).filter(|words| !words.is_empty());
    let current = &one["current"];
    let now = current.is_object().then(|| {
        let end = given(&current["expires_at"]).map_or_else(|| "without an end".to_owned(), |end| format!("until {end}"));
        format!("{}, {end}", attributes(current).unwrap_or_else(|| "access".to_owned()))
    });
    let mut facts = vec![
        ("proposal", fact("proposal_id")),
        ("status", fact("status")),
        ("why", reason(one)),
        ("action", fact("action")),
        ("subject", fact("subject_id")),
        ("target", fact("target_key")),
        ("attributes", attributes(one)),
        ("ends", end(one)),
        ("has now", now),
        ("warning", (one["shortens"] == true).then(|| "this shortens the access".to_owned())),
        ("asked by", requester(one)),
        ("reason", fact("reason")),
        ("rule", fact("rule")),
        ("approvers", names(&one["approvers"])),
        ("approvals", Some(approvals(one))),
    ];
    facts.extend(items(&one["decisions"]).iter().map(|one| ("decision", Some(decision(one)))));
    facts.extend([("deadline", fact("deadline")), ("request", fact("operation_id")), ("hash", fact("hash"))]);
    facts.extend(items(&one["changes"]).iter().map(|change| ("changes", given(change))));
    facts
}

/// An owner must notice a grant without an end, so that is said in words.
fn end(one: &Value) -> Option<String> {
    let after = if one["temporary"] == true { "; then the earlier state returns" } else { "" };
    match (one["duration_s"].as_u64(), given(&one["expires_at"])) {
        (Some(seconds), _) => Some(format!("{} after the last approval{after}", Span(seconds))),
        (None, Some(end)) => Some(end + after),
        (None, None) => (one["action"] == "grant").then(|| "never".to_owned()),
    }
}

/// Such as `bob@example.com denied: use the replica`.
pub fn decision(one: &Value) -> String {
    let verb = if one["verdict"] == "deny" { "denied" } else { "approved" };
    let void = if one["counts"] == false { " (no longer counts)" } else { "" };
    let comment = given(&one["comment"]).filter(|comment| !comment.is_empty()).map(|comment| format!(": {comment}"));
    format!("{} {verb}{void}{}", text(&one["person"]), comment.unwrap_or_default())
}

/// Every line of every file, and every edit. A line of a file starts with a mark, so it cannot look like a line of Muster.
fn own_change(change: &Value) -> Vec<String> {
    let mut lines = Vec::new();
    for file in items(&change["files"]) {
        let path = visible(&text(&file["path"]));
        match file["content"].as_str() {
            Some(content) => {
                lines.push(format!("\nNew content of {path}:"));
                lines.extend(content.lines().map(|line| format!("| {}", visible(line))));
            }
            None => lines.push(format!("\nDeletes {path}")),
        }
    }
    let edit = |edit: &Value| serde_json::to_string(&edits::AsWritten(edit)).unwrap_or_default();
    lines.extend(items(&change["edits"]).iter().map(|one| format!("\nEdit: {}", visible(&edit(one)))));
    lines
}

/// Writes characters as escapes if they would hide text or change its direction.
fn visible(text: &str) -> String {
    let is_hidden =
        |c: char| c.is_control() || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{2069}' | '\u{feff}');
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
        assert_eq!(own_change(&json!({ "files": files })), lines);
    }
}
