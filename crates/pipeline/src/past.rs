//! Reads past commits of a target branch. The reader of the branch, the rounds and the settlement all ask here.

mod commits;
mod contents;

use std::collections::BTreeSet;

use crate::forge::{At, Commit, ForgeResult};
pub use commits::Commits;
pub use contents::Contents;

/// So many commits of a path are listed.
pub const FILE_COMMITS_MAX: usize = 100;

/// The ids of `since`, and of each later commit up to the head. A move has followed `since` if its `before_sha` is among them.
pub async fn commits_from(head: At<'_>, since: &str) -> ForgeResult<BTreeSet<String>> {
    let mut ids = BTreeSet::from([since.to_owned()]);
    if since != head.commit {
        let later = head.forge.commits_between(head.project, since, head.commit).await?;
        ids.extend(later.into_iter().map(|commit| commit.id));
    }
    Ok(ids)
}

/// The commits of a file that the head contains and `other` does not, the newest first for each of its paths.
/// Also says whether both contain a commit of this file.
pub async fn new_commits_of_file(head: At<'_>, other: &str, paths: &[&str]) -> ForgeResult<(Vec<Commit>, bool)> {
    // The list of a new path can go on with the commits of an old one.
    let mut common = BTreeSet::new();
    for path in paths {
        let listed = head.forge.commits_of_file(head.project, other, path, FILE_COMMITS_MAX).await?;
        common.extend(listed.into_iter().map(|commit| commit.id));
    }

    let mut new = Vec::new();
    let mut has_common = false;
    for path in paths {
        let mut listed = head.forge.commits_of_file(head.project, head.commit, path, FILE_COMMITS_MAX).await?;
        // The order is by date, so both kinds alternate after a merge. Behind the last common commit, the other list may have ended.
        if let Some(last_common) = listed.iter().rposition(|commit| common.contains(&commit.id)) {
            listed.truncate(last_common);
            has_common = true;
        }
        new.extend(listed.into_iter().filter(|commit| !common.contains(&commit.id)));
    }
    Ok((new, has_common))
}
