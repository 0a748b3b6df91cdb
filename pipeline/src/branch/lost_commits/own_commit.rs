//! Decides whether a commit brings a lost batch of Muster, so that its trailers count.
//!
//! Anybody can type an author, and copy a message. But only the forge says which account has opened a merge request, and which commit has
//! merged it. The trailers come from the first commit of that merge request, so a squash does not drop them.

use model::ids::{ClaimToken, OperationId, PartitionKey, branch_name};
use model::message::restrictions::Restrictions;
use shared::StoreError;
use shared::read::installation::token_suffix;
use shared::read::partitions::Partition;
use shared::store::Store;

use super::LostCommit;
use crate::branch::Moved;
use crate::forge::seal::trusted;
use crate::forge::trailer::{REQUEST_LINE, carries, token_of};
use crate::forge::{Commit, ForgeError, MrFacts, MrState, Symptom};
use crate::relay::Relay;

pub(in crate::branch) struct OwnCommit {
    pub partition: PartitionKey,
    pub restrictions: Restrictions,
    /// No trailer is missing, and nobody has added a commit to the merge request.
    pub is_fully_known: bool,
    message: String,
}

impl OwnCommit {
    pub fn has_request(&self, request: &OperationId) -> bool {
        self.message.lines().any(|line| line.strip_prefix(REQUEST_LINE) == Some(request.as_str()))
    }
}

/// The token of this installation that the commit names. A person's merge commit can lack the token of the commit that it merges.
pub(super) async fn token(store: &Store, commit: &Commit, listed: &[Commit]) -> Result<Option<ClaimToken>, StoreError> {
    let merged = commit.parents.get(1).and_then(|parent| listed.iter().find(|listed| listed.id == *parent));
    let named = [commit].into_iter().chain(merged).find_map(|commit| ClaimToken::from_hex(token_of(&commit.message)?));
    let Some(token) = named else { return Ok(None) };
    Ok(token_suffix(store).await?.ends(token).then_some(token))
}

pub(super) async fn find(
    relay: &Relay,
    moved: &Moved<'_>,
    partitions: &[Partition],
    &LostCommit { commit, before, .. }: &LostCommit<'_>,
    token: ClaimToken,
    seal_key: &str,
) -> Result<Option<OwnCommit>, ForgeError> {
    let Some((partition, facts)) = merge_request(relay, moved, partitions, token).await? else { return Ok(None) };
    let Some(head) = &facts.head_sha else { return Ok(None) };

    let commits = match relay.forge.commits_between(moved.project, before, head).await {
        // The forge may have deleted a squashed commit. Some forges answer that with a server error.
        Err(ForgeError::Unreachable { symptom: Symptom::Status(500), .. }) if !moved.contains(head) => return Ok(None),
        commits => commits?,
    };
    let is_first = |listed: &&Commit| matches!(&listed.parents[..], [parent] if commits.iter().all(|other| other.id != *parent));
    let Some(first) = commits.iter().filter(is_first).find(|first| carries(&first.message, &token.hex())) else { return Ok(None) };

    let is_named = [&facts.merge_commit_sha, &facts.squash_commit_sha].into_iter().flatten().any(|id| *id == commit.id);
    let is_merge_of_head = commit.parents.len() > 1 && commit.parents.contains(head);
    if !is_named && !is_merge_of_head && commit.id != first.id {
        return Ok(None);
    }

    let restrictions = trusted(&first.message, token, seal_key);
    let is_alone = commits.iter().filter(|listed| listed.parents.len() == 1).count() == 1;
    let is_fully_known = is_alone && restrictions.is_complete();
    Ok(Some(OwnCommit { partition, restrictions, is_fully_known, message: first.message.clone() }))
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
