//! The bare Git repository of the stand-in, used through the real `git` binary and its plumbing commands.
//!
//! Each ref is read from the repository, so a push made directly with `git` also counts.
//! The exception is a stand-in with a stopped clock: see `remembered.rs`.

use std::{
    collections::BTreeMap,
    path::{Path, PathBuf},
    process::{Output, Stdio},
};

use anyhow::{Context, Result, bail};
use tokio::{io::AsyncWriteExt, process::Command};

use super::remembered::Remembered;

/// Author of a commit, as Git records it.
#[derive(Clone, Debug)]
pub(crate) struct Signature {
    pub name: String,
    pub email: String,
}

/// A new commit with a complete tree.
pub(crate) struct NewCommit<'a> {
    pub tree: &'a str,
    pub parents: &'a [&'a str],
    pub message: &'a str,
    pub author: &'a Signature,
    pub committer: &'a Signature,
}

pub(crate) struct Repo {
    path: PathBuf,
    pub remembered: Remembered,
}

/// Environment of every `git` call, so that the machine's configuration cannot change an answer.
pub(super) const ENVIRONMENT: &[(&str, &str)] =
    &[("GIT_CONFIG_NOSYSTEM", "1"), ("GIT_CONFIG_GLOBAL", "/dev/null"), ("GIT_TERMINAL_PROMPT", "0"), ("LC_ALL", "C")];

/// Variables that would point `git` to another repository or index if a Git hook started this process.
pub(super) const FOREIGN: &[&str] = &["GIT_DIR", "GIT_WORK_TREE", "GIT_INDEX_FILE", "GIT_OBJECT_DIRECTORY", "GIT_QUARANTINE_PATH"];

impl Repo {
    /// Opens the bare repository at `path`; creates it, with one first commit on `branch`, if it is absent.
    pub async fn open_or_create(path: &Path, branch: &str, owner: &Signature) -> Result<Self> {
        let absolute =
            std::path::absolute(path).with_context(|| format!("the repository path {} cannot be made absolute", path.display()))?;
        let repo = Self { path: absolute, remembered: Remembered::default() };
        if !repo.path.join("HEAD").exists() {
            tokio::fs::create_dir_all(&repo.path)
                .await
                .with_context(|| format!("the folder {} for the repository cannot be made", repo.path.display()))?;
            // Without a template, because hooks from the machine's template must not run.
            repo.run(&["init", "--bare", "--quiet", "--template=", "--initial-branch", branch, "."]).await?;
        }
        if repo.branch(branch).await?.is_none() {
            let readme = repo.write_blobs(&[b"# Access\n\nOne file for each access in force.\n".to_vec()]).await?;
            let tree = BTreeMap::from([(b"README.md".to_vec(), super::tree::Entry::file(readme[0].clone()))]);
            let tree = repo.write_tree(None, &[], &tree).await?;
            let commit = NewCommit { tree: &tree, parents: &[], message: "Initial commit\n", author: owner, committer: owner };
            let first = repo.commit_tree(&commit).await?;
            if !repo.move_ref(&format!("refs/heads/{branch}"), &first, None).await? {
                bail!("the branch {branch} appeared in {} while it was being created", repo.path.display());
            }
        }
        Ok(repo)
    }

    /// Fails if `git` cannot merge without a work tree.
    pub async fn require_merge_tree(&self) -> Result<()> {
        let head = "HEAD";
        let output = self.attempt(&["merge-tree", "--write-tree", "--no-messages", head, head], b"", &[]).await?;
        if !output.status.success() {
            let version = self.text(&["--version"]).await.unwrap_or_default();
            bail!("this git ({version}) cannot do `git merge-tree --write-tree`: install Git 2.38 or later");
        }
        Ok(())
    }

    /// The highest number of a merge request that an earlier stand-in opened in this repository.
    pub async fn last_iid(&self) -> Result<u64> {
        let list = self.text(&["for-each-ref", "--format=%(refname:lstrip=2)", "refs/merge-requests"]).await?;
        let numbers = list.lines().filter_map(|name| name.split('/').next()?.parse().ok());
        Ok(numbers.max().unwrap_or(0))
    }

    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Runs `git` with `stdin` and returns its result, even a failure.
    pub async fn attempt(&self, args: &[&str], stdin: &[u8], environment: &[(&str, &str)]) -> Result<Output> {
        let git = Box::pin(self.start(args, stdin, environment));
        if stdin.is_empty() && environment.is_empty() { self.remembered.or_ask(args, git).await } else { git.await }
    }

    async fn start(&self, args: &[&str], stdin: &[u8], environment: &[(&str, &str)]) -> Result<Output> {
        let mut command = Command::new("git");
        command.arg("--git-dir").arg(&self.path).args(args).current_dir(&self.path);
        for name in FOREIGN {
            command.env_remove(name);
        }
        command.envs(ENVIRONMENT.iter().copied()).envs(environment.iter().copied());
        command.stdin(Stdio::piped()).stdout(Stdio::piped()).stderr(Stdio::piped()).kill_on_drop(true);
        let mut child = command.spawn().context("`git` could not be started: install Git 2.38 or later")?;
        let mut input = child.stdin.take().context("git was started without an input")?;
        let feed = async move {
            // `git` may close its input early. Its exit code shows the result, not this write.
            let _closed_early = input.write_all(stdin).await;
            drop(input);
        };
        let ((), output) = tokio::join!(feed, child.wait_with_output());
        output.with_context(|| format!("git {} did not end", args.join(" ")))
    }

    /// Runs `git` and returns its output. A non-zero exit is an error with git's message.
    pub async fn run(&self, args: &[&str]) -> Result<Vec<u8>> {
        self.feed(args, b"", &[]).await
    }

    pub async fn feed(&self, args: &[&str], stdin: &[u8], environment: &[(&str, &str)]) -> Result<Vec<u8>> {
        let output = self.attempt(args, stdin, environment).await?;
        if !output.status.success() {
            bail!("git {} failed ({}): {}", args.join(" "), output.status, String::from_utf8_lossy(&output.stderr).trim());
        }
        Ok(output.stdout)
    }

    pub async fn text(&self, args: &[&str]) -> Result<String> {
        let output = self.run(args).await?;
        Ok(String::from_utf8_lossy(&output).trim_end_matches('\n').to_owned())
    }

    /// The commit a revision names (branch, tag, full or short id), or `None`.
    pub async fn commit_of(&self, revision: &str) -> Result<Option<String>> {
        let revision = format!("{revision}^{{commit}}");
        let output = self.attempt(&["rev-parse", "--verify", "--quiet", "--end-of-options", &revision], b"", &[]).await?;
        Ok(first_line(&output))
    }

    pub async fn branch(&self, name: &str) -> Result<Option<String>> {
        let full = format!("refs/heads/{name}");
        let output = self.attempt(&["rev-parse", "--verify", "--quiet", "--end-of-options", &full], b"", &[]).await?;
        Ok(first_line(&output))
    }

    /// Names and heads of all branches, sorted by name.
    pub async fn branches(&self) -> Result<BTreeMap<String, String>> {
        let list = self.text(&["for-each-ref", "--format=%(objectname) %(refname:lstrip=2)", "refs/heads"]).await?;
        Ok(list.lines().filter_map(|line| line.split_once(' ')).map(|(id, name)| (name.to_owned(), id.to_owned())).collect())
    }

    pub async fn is_valid_branch_name(&self, name: &str) -> Result<bool> {
        Ok(self.attempt(&["check-ref-format", "--branch", name], b"", &[]).await?.status.success())
    }

    /// Moves a ref from `old` (`None`: it must not exist) to `new`. `false`: another client moved it first.
    pub async fn move_ref(&self, full_name: &str, new: &str, old: Option<&str>) -> Result<bool> {
        let old = old.unwrap_or(NO_COMMIT);
        Ok(self.attempt(&["update-ref", full_name, new, old], b"", &[]).await?.status.success())
    }

    /// Points a ref at `new`, without a check of its old value.
    pub async fn force_ref(&self, full_name: &str, new: &str) -> Result<()> {
        self.run(&["update-ref", full_name, new]).await.map(drop)
    }

    pub async fn delete_branch(&self, name: &str) -> Result<()> {
        self.run(&["update-ref", "-d", &format!("refs/heads/{name}")]).await.map(drop)
    }

    pub async fn is_ancestor(&self, ancestor: &str, of: &str) -> Result<bool> {
        let output = self.attempt(&["merge-base", "--is-ancestor", ancestor, of], b"", &[]).await?;
        Ok(output.status.success())
    }

    pub async fn merge_base(&self, commits: &[&str]) -> Result<Option<String>> {
        let args: Vec<&str> = ["merge-base"].iter().chain(commits).copied().collect();
        Ok(first_line(&self.attempt(&args, b"", &[]).await?))
    }

    pub async fn commit_tree(&self, commit: &NewCommit<'_>) -> Result<String> {
        let mut args = vec!["commit-tree", commit.tree];
        for parent in commit.parents {
            args.extend(["-p", parent]);
        }
        args.extend(["-F", "-"]);
        let environment = [
            ("GIT_AUTHOR_NAME", commit.author.name.as_str()),
            ("GIT_AUTHOR_EMAIL", &commit.author.email),
            ("GIT_COMMITTER_NAME", &commit.committer.name),
            ("GIT_COMMITTER_EMAIL", &commit.committer.email),
        ];
        let id = self.feed(&args, commit.message.as_bytes(), &environment).await?;
        Ok(String::from_utf8_lossy(&id).trim().to_owned())
    }
}

/// Git's id for "no commit", for a ref that must not exist yet.
const NO_COMMIT: &str = "0000000000000000000000000000000000000000";

fn first_line(output: &Output) -> Option<String> {
    if !output.status.success() {
        return None;
    }
    String::from_utf8_lossy(&output.stdout).lines().next().map(str::to_owned)
}
