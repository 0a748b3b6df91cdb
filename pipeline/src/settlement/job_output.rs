//! Asks the forge what the failed jobs of a batch have said.

use model::decide::settle::job_output::{Findings, findings};
use model::decide::values::secrets::output_without_declared;
use model::request::Change;
use shared::StoreError;
use shared::read::settle::batch::{self, Batch};

use super::look::Observed;
use crate::relay::{Relay, project_of};

/// Finds nothing if the forge does not answer: the batch then fails all the same, and is halved.
pub(super) async fn read(relay: &Relay, batch: &Batch, observed: &Observed) -> Result<Findings, StoreError> {
    let Some(facts) = &observed.facts else { return Ok(Findings::default()) };
    let mut jobs = relay.forge.job_output(&project_of(batch), facts).await.unwrap_or_else(|error| {
        tracing::warn!(event = "job_output_unread", batch = %batch.id, %error);
        Vec::new()
    });
    let contents = batch::kept_contents(&relay.store, batch.id).await?;
    // Muster keeps lines only if a request has failed alone.
    if let [(_, change)] = &contents[..]
        && !batch.secrets.secret.is_empty()
    {
        for output in jobs.iter_mut().flat_map(|job| [&mut job.messages, &mut job.log]) {
            *output = output_without_declared(output, change, &batch.secrets);
        }
    }
    let members: Vec<_> = contents.iter().map(|(operation, change)| (operation.clone(), paths(change))).collect();
    Ok(findings(&jobs, &members, batch.log_lines))
}

/// For a grant by places, only `undo` has the files.
fn paths(change: &Change) -> Vec<&str> {
    let edited = change.all_edits().chain(change.undo()).map(|edit| edit.path.as_str());
    change.all_files().map(|file| file.path.as_str()).chain(edited).collect()
}
