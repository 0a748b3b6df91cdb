//! A small CI program: it checks out each new head of a branch, checks the files, and posts the status.
//!
//! As a [`Runner`], it checks the commit of a job instead, and Gitea Actions posts the status.

use std::collections::HashSet;
use std::path::Path;
use std::time::Duration;

use anyhow::{Context, Result};
use serde_json::Value;
use tempfile::TempDir;
use tokio::sync::watch;
use tokio::task::JoinHandle;

use super::{JobResult, Repository, Runner, Status};

/// No key and no value of a JSON or YAML file may be this word.
pub const FORBIDDEN_ROLE: &str = "superuser";
const ALL_VALID: &str = "All files are valid";
const LOOK_EVERY: Duration = Duration::from_millis(250);

#[derive(Debug)]
pub struct Ci {
    repository: Repository,
    /// Commits whose status Gitea has accepted.
    posted: HashSet<String>,
}

/// The result for one commit. Without problems, it has passed.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Checked {
    pub branch: String,
    pub commit: String,
    pub problems: Vec<String>,
}

/// The CI program in the background. It ends when this is dropped.
#[derive(Debug)]
pub struct RunningCi {
    task: JoinHandle<()>,
    checked: watch::Receiver<Vec<Checked>>,
}

impl Ci {
    #[must_use]
    pub fn new(repository: &Repository) -> Self {
        Self { repository: repository.clone(), posted: HashSet::new() }
    }

    /// Checks the head of every branch, unless this program has checked that commit before.
    ///
    /// # Errors
    /// If Git or Gitea fails. The next pass tries that commit again.
    pub async fn pass(&mut self) -> Result<Vec<Checked>> {
        let mut results = Vec::new();
        self.check_new_heads(|checked| results.push(checked)).await?;
        Ok(results)
    }

    /// Checks the commit of each job that waits, and writes the problems into its log.
    ///
    /// # Errors
    /// If Git or Gitea fails.
    pub async fn run_jobs(&self, runner: &Runner) -> Result<()> {
        while let Some(job) = runner.take_job().await? {
            match &self.problems_of(&job.commit).await?[..] {
                [] => runner.end_job(&job, JobResult::Success, ALL_VALID).await?,
                problems => runner.end_job(&job, JobResult::Failure, &problems.join("\n")).await?,
            }
        }
        Ok(())
    }

    /// Repeats [`Self::pass`], also while Gitea is down.
    #[must_use]
    pub fn in_background(mut self) -> RunningCi {
        let (results, checked) = watch::channel(Vec::new());
        let task = tokio::spawn(async move {
            loop {
                if let Err(error) = self.check_new_heads(|checked| results.send_modify(|all| all.push(checked))).await {
                    tracing::warn!("the CI program tries again: {error:#}");
                }
                tokio::time::sleep(LOOK_EVERY).await;
            }
        });
        RunningCi { task, checked }
    }

    async fn check_new_heads(&mut self, mut report: impl FnMut(Checked)) -> Result<()> {
        let heads = self.repository.git(&["for-each-ref", "--format=%(objectname) %(refname:lstrip=2)", "refs/heads"]).await?;
        for line in heads.lines() {
            let (commit, branch) = line.split_once(' ').with_context(|| format!("Git listed no branch in {line:?}"))?;
            if self.posted.contains(commit) {
                continue;
            }
            let problems = self.problems_of(commit).await?;
            match problems.first() {
                None => self.repository.post_described_status(commit, Status::Success, ALL_VALID).await?,
                Some(first) => self.repository.post_described_status(commit, Status::Failure, first).await?,
            }
            self.posted.insert(commit.to_owned());
            report(Checked { branch: branch.to_owned(), commit: commit.to_owned(), problems });
        }
        Ok(())
    }

    async fn problems_of(&self, commit: &str) -> Result<Vec<String>> {
        let folder = TempDir::with_prefix_in("ci-", &self.repository.gitea().home().path).context("no folder for a checkout")?;
        let root = self.repository.check_out(commit, folder.path()).await?;
        let mut problems = Vec::new();
        for path in self.repository.files(commit).await? {
            // A submodule is checked out as an empty folder.
            if root.join(&path).is_file() {
                let content = std::fs::read(root.join(&path)).with_context(|| format!("cannot read {path} in the checkout"))?;
                problems.extend(check(&path, &content).err().map(|problem| format!("{path}: {problem:#}")));
            }
        }
        Ok(problems)
    }
}

impl RunningCi {
    /// The results so far, oldest first.
    #[must_use]
    pub fn checked(&self) -> Vec<Checked> {
        self.checked.borrow().clone()
    }
}

impl Drop for RunningCi {
    fn drop(&mut self) {
        self.task.abort();
    }
}

/// # Errors
/// If a JSON or YAML file is invalid, has the forbidden role, or has an image tag that ends with `-broken`.
pub fn check(path: &str, content: &[u8]) -> Result<()> {
    let documents: Vec<Value> = match Path::new(path).extension().and_then(|extension| extension.to_str()) {
        Some("json") => vec![serde_json::from_slice(content).context("invalid JSON")?],
        Some("yaml" | "yml") => serde_saphyr::from_slice_multiple(content).context("invalid YAML")?,
        _ => Vec::new(),
    };
    anyhow::ensure!(!documents.iter().any(has_forbidden_role), "the role {FORBIDDEN_ROLE} is forbidden");
    for tag in documents.iter().flat_map(|document| [&document["image"]["tag"], &document["images"][0]["newTag"]]).filter_map(Value::as_str)
    {
        anyhow::ensure!(!tag.ends_with("-broken"), "the image {tag} does not start");
    }
    Ok(())
}

fn has_forbidden_role(value: &Value) -> bool {
    match value {
        Value::String(text) => text == FORBIDDEN_ROLE,
        Value::Array(items) => items.iter().any(has_forbidden_role),
        Value::Object(entries) => entries.iter().any(|(key, value)| key == FORBIDDEN_ROLE || has_forbidden_role(value)),
        Value::Null | Value::Bool(_) | Value::Number(_) => false,
    }
}
