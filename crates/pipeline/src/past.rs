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

/// The commits of a file that the head contains, and another commit does not.
#[derive(Clone, Default)]
pub struct NewCommits {
    /// The newest first, for each path of the file.
    pub commits: Vec<Commit>,
    /// Both contain a commit of this file.
    pub has_common: bool,
    /// These listed commits may be new or old.
    pub doubtful: Vec<Commit>,
}

pub async fn new_commits_of_file(head: At<'_>, other: &str, paths: &[&str]) -> ForgeResult<NewCommits> {
    // The list of a new path can go on with the commits of an old one.
    let mut common = BTreeSet::new();
    for path in paths {
        let listed = head.forge.commits_of_file(head.project, other, path, FILE_COMMITS_MAX).await?;
        common.extend(listed.into_iter().map(|commit| commit.id));
    }

    let mut new = NewCommits::default();
    for path in paths {
        let mut listed = head.forge.commits_of_file(head.project, head.commit, path, FILE_COMMITS_MAX).await?;
        // The order is by date, so both kinds alternate after a merge. Behind the last common commit, the other list may have ended.
        if let Some(last_common) = listed.iter().rposition(|commit| common.contains(&commit.id)) {
            new.doubtful.extend(listed.split_off(last_common + 1));
            new.has_common = true;
            listed.truncate(last_common);
        }
        new.commits.extend(listed.into_iter().filter(|commit| !common.contains(&commit.id)));
    }
    Ok(new)
}
