//! Reads past commits of a target branch. The reader of the branch, the rounds and the settlement all ask here.

mod commits;
mod contents;

use std::collections::BTreeSet;

use crate::forge::{At, ForgeResult};
pub use commits::Commits;
pub use contents::Contents;

/// The ids of `since`, and of each later commit up to the head. A move has followed `since` if its `before_sha` is among them.
pub async fn commits_from(head: At<'_>, since: &str) -> ForgeResult<BTreeSet<String>> {
    let mut ids = BTreeSet::from([since.to_owned()]);
    if since != head.commit {
        let later = head.forge.commits_between(head.project, since, head.commit).await?;
        ids.extend(later.into_iter().map(|commit| commit.id));
    }
    Ok(ids)
}
