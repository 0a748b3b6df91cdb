//! Decides whether a commit brings a lost batch of Muster, so that its trailers count.
//!
//! Anybody can type an author, and copy a message. But only the forge says which account has opened a merge request, and which commit has
//! merged it. The trailers come from the first commit of that merge request, so a squash does not drop them.

use model::ids::{ClaimToken, OperationId, PartitionKey, branch_name};
use model::message::restrictions::Restrictions;
use shared::read::installation::token_suffix;
use shared::read::partitions::Partition;

use crate::branch::Moved;
use crate::forge::trailer::{REQUEST_LINE, carries, token_of};
use crate::forge::{Commit, ForgeError, MrFacts, MrState};
use crate::relay::{EffectError, Relay};

pub(in crate::branch) struct OwnCommit {
    pub partition: PartitionKey,
    pub restrictions: Restrictions,
    /// Nobody has added a commit to the merge request.
    pub is_alone: bool,
    message: String,
}

impl OwnCommit {
    pub fn has_request(&self, request: &OperationId) -> bool {
        self.message.lines().any(|line| line.strip_prefix(REQUEST_LINE) == Some(request.as_str()))
    }
}

/// `before`: the head of the branch before this commit.
pub(super) async fn find(
    relay: &Relay,
    moved: &Moved<'_>,
    partitions: &[Partition],
    commit: &Commit,
    before: &str,
) -> Result<Option<OwnCommit>, EffectError> {
    let Some(token) = token_behind(commit, &moved.commits) else { return Ok(None) };
    if !token_suffix(&relay.store).await?.ends(token) {
        return Ok(None);
    }
    let Some((partition, facts)) = merge_request(relay, moved, partitions, token).await? else { return Ok(None) };
    let Some(head) = &facts.head_sha else { return Ok(None) };

    let commits = match relay.forge.commits_between(moved.project, before, head).await {
        Err(ForgeError::NotFound { .. }) => return Ok(None),
        commits => commits?,
    };
    let is_first = |listed: &&Commit| matches!(&listed.parents[..], [parent] if commits.iter().all(|other| other.id != *parent));
    let Some(first) = commits.iter().filter(is_first).find(|first| carries(&first.message, &token.hex())) else { return Ok(None) };

    let is_named = [&facts.merge_commit_sha, &facts.squash_commit_sha].into_iter().flatten().any(|id| *id == commit.id);
    let is_merge_of_head = commit.parents.len() > 1 && commit.parents.contains(head);
    if !is_named && !is_merge_of_head && commit.id != first.id {
        return Ok(None);
    }
    Ok(Some(OwnCommit {
        partition,
        restrictions: Restrictions::of_message(&first.message),
        is_alone: commits.iter().filter(|listed| listed.parents.len() == 1).count() == 1,
        message: first.message.clone(),
    }))
}

/// A person's merge commit can lack the token of the commit that it merges.
fn token_behind(commit: &Commit, listed: &[Commit]) -> Option<ClaimToken> {
    let merged = commit.parents.get(1).and_then(|parent| listed.iter().find(|listed| listed.id == *parent));
    [commit].into_iter().chain(merged).find_map(|commit| ClaimToken::from_hex(token_of(&commit.message)?))
}

/// The merge request of this batch, if Muster has opened it, and it is merged.
async fn merge_request(
    relay: &Relay,
    moved: &Moved<'_>,
    partitions: &[Partition],
    token: ClaimToken,
) -> Result<Option<(PartitionKey, MrFacts)>, ForgeError> {
    for Partition { key, .. } in partitions {
        let Some(facts) = relay.forge.observe(moved.project, &branch_name(key, token), None).await? else { continue };
        let is_merged = facts.state == MrState::Merged && facts.target_branch == moved.project.target_branch;
        if is_merged && relay.forge.has_opened(moved.project, facts.iid).await? {
            return Ok(Some((key.clone(), facts)));
        }
    }
    Ok(None)
}
