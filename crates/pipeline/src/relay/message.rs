//! Text of the commits and the merge request of a batch.

use std::collections::BTreeMap;

use shared::StoreError;
use shared::decide::message::{Values, message};
use shared::decide::words::asked;
use shared::read::batch::{self, Batch};
use shared::read::changes::changes;
use shared::read::requesters::Requested;
use shared::state::Action;
use shared::store::Store;

use super::description::{inert, listed};

/// Longest list of changes in a title, in characters.
const SUMMARY_MAX: usize = 200;
/// Most files that a title names.
const SUMMARY_FILES_MAX: usize = 3;
/// Most bytes of the lines with the changed values.
const VALUES_BYTES_MAX: usize = 30_000;

/// The text without its trailer; its first line is the title. It lists the values that changes set, but no accesses. `usual` is the title
/// if the partition has no template, and the values do not fit into a title.
pub(super) async fn text(store: &Store, batch: &Batch, requested: &[Requested], usual: String) -> Result<String, StoreError> {
    let ids: Vec<_> = requested.iter().filter(|one| one.action == Action::Change).map(|one| &one.operation_id).collect();
    let lines = asked(changes(store, &ids).await?.iter().map(|(_, change)| change));
    let summary = summary(&lines).filter(|_| ids.len() == requested.len());
    let head = match &batch.message_template {
        None => summary.unwrap_or(usual),
        Some(template) => {
            let has_refs = template.contains("{approval_refs}");
            let approval_refs = if has_refs { batch::approval_refs(store, batch.id).await? } else { Vec::new() };
            let (changes, count) = (summary.unwrap_or_else(|| counted(requested)), requested.len());
            message(
                template,
                &Values { approval_refs, changes, count, partition: batch.partition.to_string(), batch_id: batch.id.to_string() },
            )
        }
    };
    // With the dash, no line is a trailer, whatever the name of its file is.
    let values = listed(lines.iter().map(|line| format!("- {}", inert(line))), lines.len(), VALUES_BYTES_MAX, "files");
    Ok(format!("{head}\n\n{values}").trim_end().to_owned())
}

/// Such as `2 requests`.
pub(super) fn counted(requested: &[Requested]) -> String {
    format!("{} {}", requested.len(), if requested.len() == 1 { "request" } else { "requests" })
}

/// The changes of a few files, or one change of many files, if that is short enough for a title.
fn summary(lines: &[String]) -> Option<String> {
    let (_, first) = lines.first()?.split_once(": ")?;
    let is_same = lines.iter().all(|line| line.split_once(": ").is_some_and(|(_, change)| change == first));
    let each = (lines.len() <= SUMMARY_FILES_MAX).then(|| lines.join("; "));
    let together = (is_same && lines.len() > 1).then(|| format!("{} files: {first}", lines.len()));
    [each, together].into_iter().flatten().map(|text| inert(&format!("Change {text}"))).find(|text| text.chars().count() <= SUMMARY_MAX)
}

/// A line for each request. Requests with the same requester and approvers share a heading, which keeps the text of a large batch short.
pub(super) fn requests(requested: &[Requested]) -> String {
    let mut lines: BTreeMap<String, String> = BTreeMap::new();
    for one in requested {
        *lines.entry(heading(one)).or_default() += &format!("Request {}\n", one.operation_id);
    }
    lines.iter().map(|(heading, lines)| format!("{heading}:\n{lines}\n")).collect()
}

fn heading(one: &Requested) -> String {
    let approval = one.clearance().map(|clearance| {
        let approval = match clearance.approvers.join(", ") {
            _ if clearance.is_break_glass => "BREAK-GLASS without approval".to_owned(),
            approvers if approvers.is_empty() => "no approval needed".to_owned(),
            approvers => format!("approved by {approvers}"),
        };
        format!(", {approval} (rule {})", clearance.rule)
    });
    // The name of a requester must not look like the words about the approval.
    let requester = if one.requester().contains(' ') { format!("{:?}", one.requester()) } else { one.requester().to_owned() };
    inert(&format!("Requested by {requester}{}", approval.unwrap_or_default()))
}
