//! Reads the rules again after a push that may have changed their file.

use pipeline::relay::Relay;
use pipeline::rules_file::{Refreshed, refresh};
use shared::StoreError;
use shared::read::rules_files::rules_files;

/// A sweep may confirm the old rules during a read. The read then begins again.
const ATTEMPTS: usize = 3;

/// Returns whether all partitions on this branch have read the file.
pub(crate) async fn read_again(relay: &Relay, project_id: u64, branch: &str) -> Result<bool, StoreError> {
    let mut done = Vec::new();
    for _ in 0..ATTEMPTS {
        let mut files = rules_files(&relay.store).await?;
        files.retain(|file| file.target_branch == branch && file.project_id.is_none_or(|id| id == project_id));
        for file in &files {
            if !done.contains(&file.partition)
                && !matches!(refresh(&relay.store, &*relay.forge, file).await?, Refreshed::ReadIsOld | Refreshed::NotRead(_))
            {
                done.push(file.partition.clone());
            }
        }
        if files.iter().all(|file| done.contains(&file.partition)) {
            return Ok(true);
        }
    }
    Ok(false)
}
