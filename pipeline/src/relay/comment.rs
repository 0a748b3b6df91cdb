//! The one comment by which Muster says why it has closed or blocked a merge request, and what follows.
//!
//! A comment never stops a batch. If the forge refuses it, only the log says so.

use model::codes::sentence;
use model::decide::settle::settlement::is_after_merge;
use model::ids::BatchId;
use model::state::FailCause;
use shared::StoreError;
use shared::read::settle::batch::{self, Batch};
use shared::read::settle::corrections::predecessor;
use shared::transactions::deliveries::Delivery;

use super::description::inert;
use super::{Effected, Performed, Relay, project_of};
use crate::forge::{Comment, ForgeResult, ForgeWords};

/// Attempts of an effect in which a forge that does not answer gets the comment again.
const ATTEMPTS: u32 = 3;

impl Relay {
    /// Ends the effect that has closed or blocked the merge request.
    pub(super) async fn explain(&self, batch: &Batch, iid: u64, delivery: &Delivery) -> Effected {
        match self.write_comment(batch, iid, None).await {
            Err(error) if error.is_transient() && delivery.attempts < ATTEMPTS => Err(error.into()),
            _ => Ok(Performed::Done),
        }
    }

    /// Adds the new merge request of this batch to the comment of the one that it replaces.
    pub(super) async fn name_successor(&self, id: BatchId) -> Result<(), StoreError> {
        let Some(successor) = batch::find(&self.store, id).await? else { return Ok(()) };
        let Some(earlier) = predecessor(&self.store, &successor).await? else { return Ok(()) };
        if let Some(earlier) = batch::find(&self.store, earlier).await?
            && let Some(iid) = earlier.mr_iid
        {
            let _ = self.write_comment(&earlier, iid, successor.mr_url.as_deref()).await;
        }
        Ok(())
    }

    async fn write_comment(&self, batch: &Batch, iid: u64, successor: Option<&str>) -> ForgeResult<()> {
        let mark = format!("<!-- muster {} -->", batch.token.hex());
        let text = match batch.fail_cause {
            Some(cause) => closed(self.forge.words(), batch, cause, successor),
            None => blocked(batch),
        };
        let written = self.forge.ensure_comment(&project_of(batch), iid, &Comment { text: format!("{text}\n\n{mark}"), mark }).await;
        written.inspect_err(|error| tracing::warn!(event = "comment_not_written", batch = %batch.id, %error))
    }
}

fn because(code: Option<&str>) -> String {
    sentence(code).map(|sentence| format!(": {sentence}")).unwrap_or_default()
}

fn closed(words: ForgeWords, batch: &Batch, cause: FailCause, successor: Option<&str>) -> String {
    let name = words.merge_request;
    let next = match cause {
        FailCause::Infrastructure => format!("The remaining requests go into a new {name}."),
        FailCause::Content => "Muster looks for the request that is the cause. Only a request that fails alone ends as FAILED.".to_owned(),
        FailCause::Rejected => "The requests are REJECTED. Their requesters can send them again.".to_owned(),
    };
    let successor = successor.map(|url| format!("\n\nThe work goes on in {url}")).unwrap_or_default();
    format!(
        "Muster has closed this {name}{}.\n\n{next} Do not reopen this one. `muster show {}` lists the requests.{successor}",
        because(batch.fail_code.as_deref()),
        batch.id
    )
}

/// The message can have the names of files that others have pushed, so it stands in code.
fn blocked(batch: &Batch) -> String {
    let id = batch.id;
    let advice = if batch.code.as_deref().is_some_and(is_after_merge) {
        format!("`muster why {id}` names the commands that end the batch.")
    } else {
        format!("After the cause is removed, `muster unblock {id}` continues. `muster requeue {id}` makes the batch again on a new branch.")
    };
    format!(
        "Muster has blocked batch {id}{}.\n\n~~~text\nDetails: {}\n~~~\n\nAll requests of the partition wait for an operator. {advice}",
        because(batch.code.as_deref()),
        inert(batch.message.as_deref().unwrap_or_default())
    )
}
