//! The table with which the demo ends: each round, its merge request and its requests.

use serde_json::Value;

const HEADINGS: [&str; 5] = ["ROUND", "TRIGGER", "MERGE REQUEST", "RESULT", "REQUESTS"];
const ACTIONS: [&str; 3] = ["grant", "revoke", "change"];
/// A row only counts the further requests of an action, so that it fits on one line.
const NAMES_MAX: usize = 6;

/// One line for each batch, below the headings. A batch is an answer of `GET /batches/{id}`.
pub fn table(batches: &[Value]) -> String {
    let mut rows = vec![HEADINGS.map(str::to_owned)];
    rows.extend(batches.iter().map(row));

    let mut widths = [0; HEADINGS.len()];
    for cells in &rows {
        for (width, cell) in widths.iter_mut().zip(cells) {
            *width = cell.chars().count().max(*width);
        }
    }

    let mut lines = Vec::new();
    for cells in &rows {
        let padded: Vec<String> = cells.iter().zip(widths).map(|(cell, width)| format!("{cell:<width$}")).collect();
        lines.push(padded.join("  ").trim_end().to_owned());
    }
    lines.join("\n")
}

fn row(batch: &Value) -> [String; HEADINGS.len()] {
    [
        text(&batch["batch_id"]).to_owned(),
        text(&batch["trigger"]).to_owned(),
        text(&batch["merge_request"]["iid"]).to_owned(),
        result(batch),
        requests(batch),
    ]
}

/// `merged`, or `failed: no_progress`
fn result(batch: &Value) -> String {
    match (text(&batch["status"]), batch["code"].as_str()) {
        ("SUCCEEDED", _) => "merged".to_owned(),
        (status, Some(code)) => format!("{}: {code}", status.to_lowercase()),
        (status, None) => status.to_lowercase(),
    }
}

/// `grant gil; revoke ann, cem`
fn requests(batch: &Value) -> String {
    let mut parts = Vec::new();
    for action in ACTIONS {
        let members = batch["members"].as_array().into_iter().flatten();
        let names: Vec<&str> = members.filter(|member| member["action"] == action).map(name).collect();
        if names.len() > NAMES_MAX {
            parts.push(format!("{action} {} and {} more", names[..NAMES_MAX].join(", "), names.len() - NAMES_MAX));
        } else if !names.is_empty() {
            parts.push(format!("{action} {}", names.join(", ")));
        }
    }
    parts.join("; ")
}

/// The subject of a request, without the domain of its address.
fn name(member: &Value) -> &str {
    let subject = text(&member["subject_id"]);
    subject.split_once('@').map_or(subject, |(person, _)| person)
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or("-")
}
