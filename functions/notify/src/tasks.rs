//! Messages about work that waits for people: the review or the refused merge of a batch, due reviews of accesses, and a pause after a
//! fault with its end.

use model::forge_words::ForgeWords;
use serde_json::Value;

use crate::approvals::persons;
use crate::summary::{Escape, field, plain};

const TEXT_BYTES_MAX: usize = 1_000;
const NAME_BYTES_MAX: usize = 200;
const NAMES_MAX: usize = 10;

/// Such an event has its own summary, so that no list hides it.
pub fn is_task(event: &Value) -> bool {
    match field(event, "type") {
        "batch.blocked" => field(event, "status") == "RUNNING",
        kind => matches!(kind, "batch.review_needed" | "review.due" | "partition.paused" | "partition.resumed"),
    }
}

/// What waits, and what to do.
pub fn lines(event: &Value, escape: Escape) -> Vec<String> {
    let text = |name: &str| plain(field(event, name), escape, TEXT_BYTES_MAX);
    let repository = text("repository");
    match field(event, "type") {
        "partition.paused" if field(event, "cause") == "pipeline_fails" => vec![
            format!("Muster has paused the partition {} of {repository}: {}", text("partition"), text("reason")),
            "Repair the pipeline. Muster tries one request at a time, and continues by itself when one passes.".to_owned(),
        ],
        "partition.resumed" => {
            let mut lines = vec![format!("The partition {} of {repository} runs again: {}.", text("partition"), text("reason"))];
            for change in event["failed_changes"].as_array().into_iter().flatten() {
                let of_change = |name| plain(field(change, name), escape, NAME_BYTES_MAX);
                lines.push(format!("{} stays FAILED. Run its job again, or: {}", of_change("subject_id"), of_change("command")));
            }
            lines
        }
        "partition.paused" => vec![
            format!("Muster has paused the partition {} of {repository}: {}.", text("partition"), text("reason").trim_end_matches('.')),
            "No new batch starts until an operator resumes it. Begin with: muster status".to_owned(),
        ],
        "batch.blocked" => {
            let colon = if event["reason"].is_string() { ": " } else { "" };
            let what = format!("batch {} of the partition {}", text("batch_id"), text("partition"));
            vec![
                format!("The forge refuses to merge {what}{colon}{}.", text("reason").trim_end_matches('.')),
                "Remove the cause. Muster tries again each minute, and continues by itself.".to_owned(),
            ]
        }
        "review.due" => {
            let count = &event["count"];
            let (accesses, are) = if *count == 1 { ("access", "is") } else { ("accesses", "are") };
            let targets = names(&event["targets"], escape).unwrap_or_default();
            let who = persons(&event["owners"], escape).map_or_else(|| "Operators".to_owned(), |owners| format!("The owners ({owners})"));
            vec![
                format!("{count} {accesses} in {repository} {are} due for review: {targets}."),
                format!("{who} decide with: muster review"),
            ]
        }
        _ => {
            let merge_request = &event["merge_request"];
            let (first, rest) = ForgeWords::of_url(field(merge_request, "url")).merge_request.split_at(1);
            let what = match merge_request["iid"].as_str() {
                Some(number) => format!("{}{rest} {number}", first.to_uppercase()),
                None => format!("Batch {}", text("batch_id")),
            };
            let colon = if event["reason"].is_string() { ": " } else { "" };
            vec![format!("{what} of {repository} waits for a review{colon}{}.", text("reason"))]
        }
    }
}

/// The first names of a list. `None`: it is empty.
fn names(list: &Value, escape: Escape) -> Option<String> {
    let all = list.as_array().filter(|all| !all.is_empty())?;
    let first: Vec<String> = all.iter().take(NAMES_MAX).filter_map(Value::as_str).map(|name| plain(name, escape, NAME_BYTES_MAX)).collect();
    let more = if all.len() > NAMES_MAX { format!(", and {} more", all.len() - NAMES_MAX) } else { String::new() };
    Some(first.join(", ") + &more)
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::{Escape, is_task, lines};

    #[test]
    fn a_refused_merge_names_its_cause_and_asks_for_no_review() {
        let event =
            |status| json!({ "type": "batch.blocked", "status": status, "batch_id": "7", "partition": "apps", "reason": "No style" });
        let escape = Escape { in_text: |c, text| text.push(c), in_code: |c, text| text.push(c), code_mark: "" };
        assert!(is_task(&event("RUNNING")) && !is_task(&event("BLOCKED")));
        assert_eq!(lines(&event("RUNNING"), escape)[0], "The forge refuses to merge batch 7 of the partition apps: No style.");
    }
}
