//! A commit in the JSON of Gitea and GitHub.

use model::moment::Moment;
use serde::Deserialize;

use super::Commit;

/// Gitea writes an empty list as null.
#[derive(Deserialize)]
pub(in crate::forge) struct ListedCommit {
    pub sha: String,
    pub commit: CommitText,
    pub parents: Option<Vec<Object>>,
}

#[derive(Deserialize)]
pub(in crate::forge) struct CommitText {
    author: Option<Author>,
    committer: Option<Author>,
    message: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Author {
    name: String,
    date: Option<String>,
}

#[derive(Deserialize)]
pub(in crate::forge) struct Object {
    pub sha: String,
}

impl From<ListedCommit> for Commit {
    fn from(ListedCommit { sha, commit, parents }: ListedCommit) -> Self {
        let parents = parents.into_iter().flatten().map(|parent| parent.sha).collect();
        let committed_at = commit.committer.and_then(|committer| Moment::parse(&committer.date?).ok());
        Self { id: sha, message: commit.message, author: commit.author.unwrap_or_default().name, parents, committed_at }
    }
}
