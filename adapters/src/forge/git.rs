//! Questions to Git that are the same on every forge: is a batch on the target branch, and has a commit our content?

mod listed;

use std::collections::{BTreeMap, BTreeSet};

use pipeline::forge::LISTED_COMMITS_MAX;
use sha1::Digest as _;

pub(super) use self::listed::{CommitText, ListedCommit, Object};
pub(super) use super::Commit;
use super::trailer::carries;
use super::{
    Carried, CommitAnswer, CommitPlan, Containment, ExistingFile, FileAction, FileContent, ForgeError, ForgeResult, Kind, PathQuery,
};

/// Commits of the target branch that are searched for our trailer.
pub(super) const SEARCHED_MAX: usize = 5_000;

/// A branch of a batch has fewer commits than this, besides those of the target branch.
pub(super) const OWN_COMMITS_MAX: usize = 50;

/// One repository and its target branch, as a forge's API shows them.
pub(super) trait Git: Sync {
    /// The commit, if the target branch contains it.
    fn reachable(&self, id: &str) -> impl Future<Output = ForgeResult<Option<Commit>>> + Send;

    /// One page of the target's commits after `start`, the newest first, and the query of the next page.
    fn commits_since(&self, start: &str, page: Option<&str>) -> impl Future<Output = ForgeResult<(Vec<Commit>, Option<String>)>> + Send;

    /// The commits of `head` that `other` does not contain, the newest first; at least [`OWN_COMMITS_MAX`] if there are so many. `None`
    /// stands for the target branch.
    fn commits_beyond(&self, other: Option<&str>, head: &str) -> impl Future<Output = ForgeResult<Vec<Commit>>> + Send;

    fn existing_paths(&self, commit: &str, paths: &[PathQuery])
    -> impl Future<Output = ForgeResult<BTreeMap<String, ExistingFile>>> + Send;

    /// A file's content, also if Git LFS stores it. `None`: it is larger than any file of ours.
    fn content(&self, commit: &str, path: &str) -> impl Future<Output = ForgeResult<Option<Vec<u8>>>> + Send;
}

/// Checks the commits that the forge names as the merge. If there are none, searches the target's commits since the start. The content is
/// compared at the commit that brought the work to the branch. A merge can change the content of our own commit, and later commits can
/// change it at the branch's head.
async fn find_ours(git: &impl Git, carried: &Carried) -> ForgeResult<Containment> {
    let mut landed_by = None;
    for id in &carried.landed_as {
        let Some(commit) = git.reachable(id).await? else { continue };
        let is_ours = is_ours(&commit, carried) || commit.parents.iter().any(|parent| Some(parent) == carried.head_sha.as_ref());
        let outermost = landed_by.get_or_insert(commit.id);
        if is_ours {
            return judged(git, carried, outermost).await;
        }
    }
    search(git, carried).await
}

/// A squash by a person, a merge queue or a merge train can lose our trailer. Then the content of the commit that the forge names decides.
pub(super) async fn target_contains(git: &impl Git, carried: &Carried) -> ForgeResult<Containment> {
    match (find_ours(git, carried).await?, carried.landed_as.first()) {
        (Containment::No, Some(named)) if git.reachable(named).await?.is_some() => judged(git, carried, named).await,
        (found, _) => Ok(found),
    }
}

/// Continues a list from its first page.
pub(super) async fn newest_commits(git: &impl Git, start: &str, first: (Vec<Commit>, Option<String>)) -> ForgeResult<Vec<Commit>> {
    let (mut all, mut page) = first;
    while let Some(query) = page
        && all.len() < LISTED_COMMITS_MAX
    {
        let (more, next) = git.commits_since(start, Some(&query)).await?;
        page = if more.is_empty() { None } else { next };
        all.extend(more);
    }
    Ok(all)
}

/// How a forge brings a branch onto the target branch.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Landing {
    /// The result has the content of the head.
    WholeHead,
    /// The forge drops the merges of the branch, and applies its other commits. Their sum may then differ from the head.
    Rebase,
}

/// The only merge base of a head and the target branch: the commit of that branch which contains all others that the head contains.
///
/// ```text
/// A --- B --- C          the target branch
///  \     \
///   ours - update        the head
/// ```
///
/// `ours` and `update` are the head's own commits. Their other parents, A and B, are the candidates. B is the base, because the head has
/// only its own commits beyond B. Beyond A, it also has B.
pub(super) async fn merge_base(git: &impl Git, head: &str, compared: &str, landing: Landing) -> ForgeResult<Option<String>> {
    let own = git.commits_beyond(None, head).await?;
    if landing == Landing::Rebase && !rebase_gives_head(&own, compared) {
        return Ok(None);
    }
    let has_own_root = own.iter().any(|commit| commit.parents.is_empty());
    if own.len() >= OWN_COMMITS_MAX || has_own_root {
        return Ok(None);
    }

    let parents = own.iter().flat_map(|commit| commit.parents.iter().rev());
    let candidates: Vec<&String> = parents.filter(|parent| own.iter().all(|commit| commit.id != **parent)).collect();
    if let [only] = candidates[..] {
        return Ok(Some(only.clone()));
    }
    for candidate in candidates {
        if git.commits_beyond(Some(candidate), head).await?.len() == own.len() {
            return Ok(Some(candidate.clone()));
        }
    }
    Ok(None)
}

/// Whether a rebase of these commits has the content of their head. A rebase drops merges, and a merge can hide what an ordinary commit
/// has changed:
///
/// ```text
/// compared --- merge                 safe: only merges follow the compared head
/// compared --- bot                   safe: only ordinary commits follow it
/// compared --- foreign --- merge     the merge may undo `foreign`, and the rebase brings it back
/// ```
fn rebase_gives_head(own: &[Commit], compared: &str) -> bool {
    let is_merge = |commit: &Commit| commit.parents.len() > 1;
    if !own.iter().any(is_merge) {
        return true;
    }

    let new = not_contained_in(compared, own);
    let continues_compared = new.len() < own.len();
    let merges = new.iter().filter(|commit| is_merge(commit)).count();
    let are_of_one_kind = merges == 0 || merges == new.len();
    continues_compared && are_of_one_kind
}

/// The commits that are neither `tip` nor one of its ancestors.
fn not_contained_in<'c>(tip: &str, commits: &'c [Commit]) -> Vec<&'c Commit> {
    let mut left: Vec<&Commit> = commits.iter().collect();
    let mut contained = vec![tip];
    while let Some(id) = contained.pop() {
        if let Some(position) = left.iter().position(|commit| commit.id == id) {
            contained.extend(left.swap_remove(position).parents.iter().map(String::as_str));
        }
    }
    left
}

fn is_ours(commit: &Commit, carried: &Carried) -> bool {
    Some(&commit.id) == carried.head_sha.as_ref() || carries(&commit.message, &carried.token_hex)
}

/// Searches the newest commits first, so that a merge comes before the commits that it merged.
async fn search(git: &impl Git, carried: &Carried) -> ForgeResult<Containment> {
    let mut merged_by: BTreeMap<String, String> = BTreeMap::new();
    let mut judged_at = BTreeSet::new();
    let mut other = None;
    let mut page = None;
    let mut searched = 0;
    while searched < SEARCHED_MAX {
        let (commits, next) = git.commits_since(&carried.start_sha, page.as_deref()).await?;
        searched += commits.len().max(1);
        for commit in commits {
            merged_by.extend(commit.parents.iter().skip(1).map(|parent| (parent.clone(), commit.id.clone())));
            if !is_ours(&commit, carried) {
                continue;
            }
            let landed_by = merged_by.get(&commit.id).unwrap_or(&commit.id);
            if !judged_at.insert(landed_by.clone()) {
                continue;
            }
            match judged(git, carried, landed_by).await? {
                yes @ Containment::Yes { .. } => return Ok(yes),
                found => other = other.or(Some(found)),
            }
        }
        if next.is_none() {
            return Ok(other.unwrap_or(Containment::No));
        }
        page = next;
    }
    // The search for the merge ends after so many commits. It is still possible to check whether our own commit is on the branch.
    if let Some(head) = &carried.head_sha
        && git.reachable(head).await?.is_some()
    {
        return judged(git, carried, head).await;
    }
    let start = &carried.start_sha;
    let detail = format!("after {start} the branch has more commits than Muster reads, so it is unknown whether the batch is among them");
    Err(ForgeError::Unexpected { call: "list commits", status: 200, detail })
}

/// Compares the content at a commit of the target branch with the batch.
pub(super) async fn judged(git: &impl Git, carried: &Carried, commit: &str) -> ForgeResult<Containment> {
    let paths = differing_paths(git, commit, &carried.blobs).await?;
    let commit = commit.to_owned();
    Ok(if paths.is_empty() { Containment::Yes { commit } } else { Containment::OtherContent { commit, paths } })
}

/// Adopts the head of our branch if it is the commit that this plan would make.
pub(super) async fn adopt(git: &impl Git, plan: &CommitPlan, head: Commit) -> ForgeResult<CommitAnswer> {
    let after = |action: &FileAction| match action {
        FileAction::Create { path, content } | FileAction::Update { path, content } => (path.clone(), Some(blob_id_of(content.as_bytes()))),
        FileAction::Delete { path } => (path.clone(), None),
    };
    let expected = plan.actions.iter().map(after).collect();
    let is_ours = carries(&head.message, &plan.token_hex) && head.parents == [plan.start_sha.as_str()];
    if is_ours && differing_paths(git, &head.id, &expected).await?.is_empty() {
        return Ok(CommitAnswer::Committed { head_sha: head.id });
    }
    Ok(CommitAnswer::Foreign { head_sha: head.id })
}

/// Paths whose blob at the commit is not the expected one (`None`: absent). A file in Git LFS is compared by its
/// content, because its blob is a pointer that the forge wrote instead of ours.
async fn differing_paths(git: &impl Git, commit: &str, expected: &BTreeMap<String, Option<String>>) -> ForgeResult<Vec<String>> {
    let queries: Vec<PathQuery> = expected.keys().map(|path| PathQuery { path: path.clone(), hash: false }).collect();
    let found = git.existing_paths(commit, &queries).await?;
    let mut differing = Vec::new();
    for (path, wanted) in expected {
        // A folder at the path means that there is no file.
        let is_there = found.get(path).filter(|file| file.kind != Kind::Folder).map(|file| &file.blob_id);
        if is_there == wanted.as_ref() {
            continue;
        }
        let is_pointer = match (is_there, wanted) {
            (Some(_), Some(wanted)) if differing.is_empty() => {
                git.content(commit, path).await?.is_some_and(|content| blob_id_of(&content) == *wanted)
            }
            _ => false,
        };
        if !is_pointer {
            differing.push(path.clone());
        }
    }
    Ok(differing)
}

/// The content of the blob, from the body of an answer. `None`: the body was too large.
pub(super) fn file_content(body: Option<Vec<u8>>, blob_id: &str) -> ForgeResult<FileContent> {
    let Some(content) = body else { return Ok(FileContent::TooLarge) };
    // The login page of a proxy comes with status 200, too.
    if blob_id_of(&content) != blob_id {
        return Err(ForgeError::unreachable("the answer to \"read a file\" is not the file's content".to_owned()));
    }
    Ok(edits::text_of(content).map_or_else(FileContent::NotText, FileContent::Text))
}

/// Git's object id of a blob with this content.
pub(super) fn blob_id_of(content: &[u8]) -> String {
    object_id("blob", content)
}

pub(super) fn object_id(kind: &str, content: &[u8]) -> String {
    let mut hash = sha1::Sha1::new();
    hash.update(format!("{kind} {}\0", content.len()));
    hash.update(content);
    hex::encode(hash.finalize())
}

#[cfg(test)]
mod tests;
