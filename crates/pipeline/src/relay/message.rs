//! Text of the commits and the merge request of a batch.

use std::collections::BTreeMap;

use shared::StoreError;
use shared::decide::message::{Values, message};
use shared::read::batch::{self, Batch};
use shared::read::requesters::Requested;
use shared::store::Store;

use super::description::inert;

/// The text without its trailer; its first line is the title. `members`: the number of rendered members.
pub(super) async fn text(store: &Store, batch: &Batch, members: usize) -> Result<String, StoreError> {
    let Some(template) = &batch.message_template else {
        let requests = if members == 1 { "request" } else { "requests" };
        return Ok(format!("Muster: {members} {requests} for {}", batch.partition));
    };
    let approval_refs = if template.contains("{approval_refs}") { batch::approval_refs(store, batch.id).await? } else { Vec::new() };
    let text = Values { approval_refs, count: members, partition: batch.partition.to_string(), batch_id: batch.id.to_string() };
    Ok(message(template, &text))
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
