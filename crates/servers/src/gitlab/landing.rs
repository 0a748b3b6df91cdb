//! Puts a change on the target branch: a real three-way merge through `git merge-tree`, a merge commit, and a move of
//! the target only if it has not changed since.

use anyhow::{Context, Result, bail};

use super::{
    app::App,
    knobs::take,
    merge_request::{MergeParams, MergeRequest, Person},
    repo::{NewCommit, Repo},
    settings::MergeMethod,
    tree::Entry,
};

/// Result of a merge in the repository.
pub(crate) struct Landed {
    /// `None` after a fast-forward.
    pub merge_commit: Option<String>,
    pub squash_commit: Option<String>,
}

/// A direct push can move the target during a merge. The merge gives up after this many such pushes.
const TARGET_MOVED_LIMIT: u32 = 10;

impl Repo {
    /// The tree of a merge of two commits; `None` if they conflict.
    pub async fn merged_tree(&self, ours: &str, theirs: &str) -> Result<Option<String>> {
        let output = self.attempt(&["merge-tree", "--write-tree", "--no-messages", ours, theirs], b"", &[]).await?;
        match output.status.code() {
            Some(0) => {
                let text = String::from_utf8_lossy(&output.stdout);
                Ok(Some(text.lines().next().context("git merge-tree wrote no tree")?.to_owned()))
            }
            Some(1) => Ok(None),
            _ => bail!("git merge-tree failed ({}): {}", output.status, String::from_utf8_lossy(&output.stderr).trim()),
        }
    }

    /// Paths that differ between the merge base and `head`.
    pub async fn changed_paths(&self, target: &str, head: &str) -> Result<Vec<String>> {
        let names = self.run(&["diff", "--name-only", "-z", "--no-renames", &format!("{target}...{head}")]).await?;
        Ok(String::from_utf8_lossy(&names).split('\0').filter(|name| !name.is_empty()).map(str::to_owned).collect())
    }

    /// The tree with one more line in each of these files that it contains.
    async fn altered(&self, tree: &str, paths: &[String]) -> Result<String> {
        let paths: Vec<&str> = paths.iter().map(String::as_str).collect();
        let found = self.files_at(tree, &paths).await?;
        let ids: Vec<String> = found.iter().map(|file| file.id.clone()).collect();
        if ids.is_empty() {
            return Ok(tree.to_owned());
        }
        let blobs = self.blobs(&ids).await?;
        let contents: Vec<Vec<u8>> = ids.iter().map(|id| [blobs[id].as_slice(), b"\naltered by the merge\n"].concat()).collect();
        let written = self.write_blobs(&contents).await?;
        let files = found.into_iter().zip(written).map(|(file, id)| (file.path.into_bytes(), Entry { mode: file.mode, id })).collect();
        self.write_tree(Some(tree), &[], &files).await
    }

    /// Whether a line added from the merge base to `head` contains `text`.
    pub async fn adds_content(&self, target: &str, head: &str, text: &str) -> Result<bool> {
        let diff = self.run(&["diff", "--unified=0", "--no-color", "--text", &format!("{target}...{head}")]).await?;
        let diff = String::from_utf8_lossy(&diff).into_owned();
        Ok(diff.lines().any(|line| line.starts_with('+') && !line.starts_with("+++ ") && line.contains(text)))
    }
}

impl App {
    /// Puts the change on the target branch; `None` if it conflicts or would need a rebase. The caller holds the gate.
    pub async fn land(&self, seen: &MergeRequest, params: &MergeParams, by: &Person) -> Result<Option<Landed>> {
        let author = by.signature();
        let (squashes, method, alters) = {
            let mut world = self.world();
            let squashes = world.knobs.project.squashes(params.squash || seen.squash);
            let method = world.knobs.project.merge_method;
            (squashes, method, method != MergeMethod::Ff && take(&mut world.knobs.merged_other_content))
        };
        for _try in 0..TARGET_MOVED_LIMIT {
            let target = self.repo.branch(&seen.target_branch).await?.context("the target branch is gone")?;
            if method != MergeMethod::Merge && !self.repo.is_ancestor(&target, &seen.head).await? {
                return Ok(None);
            }
            let squash_commit = if squashes { Some(self.squash(seen, params, &target).await?) } else { None };
            let source = squash_commit.as_deref().unwrap_or(&seen.head);
            let merge_commit = if method == MergeMethod::Ff {
                None
            } else {
                let Some(mut tree) = self.repo.merged_tree(&target, source).await? else { return Ok(None) };
                if alters {
                    tree = self.repo.altered(&tree, &self.repo.changed_paths(&target, source).await?).await?;
                }
                let message = params.merge_message.clone().unwrap_or_else(|| self.default_message(seen));
                let parents = [target.as_str(), source];
                let commit = NewCommit { tree: &tree, parents: &parents, message: &message, author: &author, committer: &author };
                Some(self.repo.commit_tree(&commit).await?)
            };
            let new_head = merge_commit.as_deref().unwrap_or(source);
            if self.repo.move_ref(&format!("refs/heads/{}", seen.target_branch), new_head, Some(&target)).await? {
                return Ok(Some(Landed { merge_commit, squash_commit }));
            }
        }
        bail!("the branch {} moved {TARGET_MOVED_LIMIT} times during one merge", seen.target_branch)
    }

    /// One commit with the tree of the source on the merge base. A single commit that already has the message stays as it is.
    async fn squash(&self, seen: &MergeRequest, params: &MergeParams, target: &str) -> Result<String> {
        let base = self.repo.merge_base(&[target, &seen.head]).await?.context("source and target have no common commit")?;
        let author = seen.author.signature();
        let message = params.squash_message.clone().unwrap_or_else(|| seen.title.clone());
        let own = self.repo.text(&["rev-list", &format!("{base}..{}", seen.head)]).await?;
        if own == seen.head && self.repo.text(&["log", "-1", "--format=%B", &seen.head]).await?.trim() == message.trim() {
            return Ok(own);
        }
        let tree = self.repo.text(&["rev-parse", "--verify", &format!("{}^{{tree}}", seen.head)]).await?;
        let commit = NewCommit { tree: &tree, parents: &[&base], message: &message, author: &author, committer: &author };
        self.repo.commit_tree(&commit).await
    }

    fn default_message(&self, seen: &MergeRequest) -> String {
        format!(
            "Merge branch '{}' into '{}'\n\n{}\n\nSee merge request {}!{}",
            seen.source_branch, seen.target_branch, seen.title, self.project.path, seen.iid
        )
    }
}
