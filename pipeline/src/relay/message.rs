//! Text of the commits and the merge request of a batch.

use shared::StoreError;
use shared::decide::message::{Values, message};
use shared::read::batch::{self, Batch};
use shared::store::Store;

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
