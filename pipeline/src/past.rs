//! Reads past commits of a target branch. The reader of the branch, the rounds and the settlement all ask here.

mod commits;
mod contents;
mod pages;

use std::collections::BTreeSet;

use crate::forge::{At, Commit, ForgeResult};
pub use commits::Commits;
pub use contents::Contents;
pub use pages::Pages;

/// So many commits of a path are listed.
pub const FILE_COMMITS_MAX: usize = 100;

/// The ids of `since`, and of each later commit up to the head. A move has followed `since` if its `before_sha` is among them.
/// `None`: the search is given up.
pub async fn commits_from(head: At<'_>, since: &str, gives_up: bool) -> ForgeResult<Option<BTreeSet<String>>> {
    let later = if since == head.commit { Some(Vec::new()) } else { Pages::default().after(head, since, gives_up).await? };
    Ok(later.map(|later| later.into_iter().map(|commit| commit.id).chain([since.to_owned()]).collect()))
}

/// The commits of a file that the head contains, and another commit does not.
pub struct NewCommits {
    /// The newest first.
    pub commits: Vec<Commit>,
    /// Both contain a commit of this file.
    pub has_common: bool,
}

pub async fn new_commits_of_file(head: At<'_>, other: &str, path: &str) -> ForgeResult<NewCommits> {
    let of_other = head.forge.commits_of_file(head.project, other, path, FILE_COMMITS_MAX).await?;
    let common: BTreeSet<String> = of_other.into_iter().map(|commit| commit.id).collect();

    let mut commits = head.forge.commits_of_file(head.project, head.commit, path, FILE_COMMITS_MAX).await?;
    // The order is by date, so both kinds alternate after a merge. Behind the last common commit, the other list may have ended.
    let last_common = commits.iter().rposition(|commit| common.contains(&commit.id));
    commits.truncate(last_common.unwrap_or(commits.len()));
    commits.retain(|commit| !common.contains(&commit.id));
    Ok(NewCommits { commits, has_common: last_common.is_some() })
}
