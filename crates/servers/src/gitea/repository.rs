//! One repository of the local Gitea. Changes go through the API. Reads of commits and files go directly to Git.
//!
//! Each function fails if Gitea or Git refuses it.

use std::path::{Path, PathBuf};
use std::process::Command;

use anyhow::{Context, Result};
use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use serde::Serialize;
use serde_json::{Value, json};

use super::home::output;
use super::users::ORGANIZATION;
use super::{Gitea, Reply, TARGET_BRANCH, User};
use crate::sample::secret;

/// The status that the target branch requires.
pub const CHECK: &str = "ci/files";
/// The most entries that Gitea puts on a page.
const PAGE: usize = 50;

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    Pending,
    Success,
    Failure,
    Error,
}

#[derive(Debug, Clone)]
pub struct Repository {
    gitea: Gitea,
    project: String,
    id: u64,
}

impl Gitea {
    /// As [`Self::repository_named`], with a random name.
    pub async fn repository(&self, files: &[(&str, &str)]) -> Result<Repository> {
        self.repository_named(&format!("access-{}", secret()[..12].to_lowercase()), files).await
    }

    /// Creates a public repository with a README.md and `files`. Its target branch is protected and requires [`CHECK`].
    pub async fn repository_named(&self, name: &str, files: &[(&str, &str)]) -> Result<Repository> {
        let wanted = json!({ "name": name, "auto_init": true, "readme": "Default", "default_branch": TARGET_BRANCH });
        let made = self.call(User::Admin, "POST", &format!("/orgs/{ORGANIZATION}/repos"), wanted).await?.ok()?;
        let id = made["id"].as_u64().with_context(|| format!("no id in {made}"))?;
        let repository = Repository { gitea: self.clone(), project: format!("{ORGANIZATION}/{name}"), id };
        if !files.is_empty() {
            let files: Vec<_> = files.iter().map(|(path, content)| (*path, Some(*content))).collect();
            repository.push(TARGET_BRANCH, "Add the first files", &files).await?;
        }
        let protection = json!({
            "rule_name": TARGET_BRANCH,
            "enable_status_check": true,
            "status_check_contexts": [CHECK],
            "enable_push": true,
            "enable_push_whitelist": true,
            "push_whitelist_usernames": [User::Person.name()],
        });
        repository.call(User::Admin, "POST", "/branch_protections", protection).await?.ok()?;
        Ok(repository)
    }
}

impl Repository {
    #[must_use]
    pub fn gitea(&self) -> &Gitea {
        &self.gitea
    }

    /// `acme/NAME`
    #[must_use]
    pub fn project(&self) -> &str {
        &self.project
    }

    #[must_use]
    pub fn id(&self) -> u64 {
        self.id
    }

    /// The repository's page. `git clone` takes this address, too.
    #[must_use]
    pub fn url(&self) -> String {
        format!("{}/{}", self.gitea.url(), self.project)
    }

    /// The bare repository. It may belong to another system user, so read it with [`Self::git`].
    #[must_use]
    pub fn path(&self) -> PathBuf {
        self.gitea.home().path.join("repositories").join(format!("{}.git", self.project.to_lowercase()))
    }

    /// As [`Gitea::call`], with a path below the repository's own.
    pub async fn call(&self, user: User, method: &str, path: &str, body: Value) -> Result<Reply> {
        self.gitea.call(user, method, &format!("/repos/{}{path}", self.project), body).await
    }

    /// Commits to an existing branch as [`User::Person`], and returns the commit's id. `None` deletes a file.
    pub async fn push(&self, branch: &str, message: &str, files: &[(&str, Option<&str>)]) -> Result<String> {
        let mut changes = Vec::new();
        for (path, content) in files {
            let blob = self.blob(branch, path).await?;
            let operation = match (content, &blob) {
                (None, _) => "delete",
                (Some(_), Some(_)) => "update",
                (Some(_), None) => "create",
            };
            changes
                .push(json!({ "operation": operation, "path": path, "sha": blob, "content": content.map(|text| STANDARD.encode(text)) }));
        }
        let commit = json!({ "branch": branch, "message": message, "files": changes });
        let made = self.call(User::Person, "POST", "/contents", commit).await?.ok()?;
        made["commit"]["sha"].as_str().map(str::to_owned).with_context(|| format!("no commit in {made}"))
    }

    /// Allows force-pushes to the target branch, and moves it to `commit` as [`User::Person`].
    pub async fn force_push(&self, commit: &str) -> Result<()> {
        let rule = json!({ "enable_force_push": true });
        self.call(User::Admin, "PATCH", &format!("/branch_protections/{TARGET_BRANCH}"), rule).await?.ok()?;
        let signed_in = format!("http.extraHeader=Authorization: token {}", self.gitea.token(User::Person));
        let moved = format!("+{commit}:refs/heads/{TARGET_BRANCH}");
        output(self.git_command().args(["-c", &signed_in, "push", &self.url(), &moved])).await.map(drop)
    }

    /// Sets the status [`CHECK`] of a commit.
    pub async fn post_status(&self, commit: &str, status: Status) -> Result<()> {
        self.post_described_status(commit, status, "").await
    }

    pub async fn post_described_status(&self, commit: &str, status: Status, description: &str) -> Result<()> {
        let page = format!("{}/commit/{commit}", self.url());
        let body = json!({ "context": CHECK, "state": status, "description": description, "target_url": page });
        self.call(User::Admin, "POST", &format!("/statuses/{commit}"), body).await?.ok().map(drop)
    }

    /// Sends the events of pull requests, statuses and pushes to `url`, signed with `secret`.
    pub async fn add_webhook(&self, url: &str, secret: &str) -> Result<()> {
        let hook = json!({
            "type": "gitea",
            "active": true,
            "events": ["pull_request", "status", "push"],
            "config": { "url": url, "content_type": "json", "secret": secret },
        });
        self.call(User::Admin, "POST", "/hooks", hook).await?.ok().map(drop)
    }

    /// The pull requests in all states, oldest first.
    pub async fn pull_requests(&self) -> Result<Vec<Value>> {
        let mut all = Vec::new();
        for number in 1.. {
            let path = format!("/pulls?state=all&sort=oldest&limit={PAGE}&page={number}");
            let page: Vec<Value> = serde_json::from_value(self.call(User::Admin, "GET", &path, Value::Null).await?.ok()?)?;
            let is_last = page.len() < PAGE;
            all.extend(page);
            if is_last {
                break;
            }
        }
        // Gitea sorts by whole seconds.
        all.sort_by_key(|pull| pull["number"].as_u64());
        Ok(all)
    }

    /// The output of a Git command that only reads, without the white space at its end. It also works while Gitea is down.
    pub async fn git(&self, words: &[&str]) -> Result<String> {
        Ok(output(self.git_command().args(words)).await?.trim_end().to_owned())
    }

    /// The id of a branch's last commit.
    pub async fn head(&self, branch: &str) -> Result<String> {
        self.git(&["rev-parse", "--verify", &format!("refs/heads/{branch}")]).await.with_context(|| format!("no branch {branch}"))
    }

    /// The exact content of a file. `None`: the revision has no such file.
    pub async fn file(&self, revision: &str, path: &str) -> Result<Option<String>> {
        let Some(blob) = self.blob(revision, path).await? else { return Ok(None) };
        output(self.git_command().args(["cat-file", "blob", &blob])).await.map(Some)
    }

    /// The paths of all files of a revision.
    pub async fn files(&self, revision: &str) -> Result<Vec<String>> {
        Ok(self.git(&["ls-tree", "-r", "-z", "--name-only", revision]).await?.split_terminator('\0').map(str::to_owned).collect())
    }

    /// Writes the files of a commit below the empty `folder`, and returns their root. A symbolic link becomes a plain file.
    pub(super) async fn check_out(&self, commit: &str, folder: &Path) -> Result<PathBuf> {
        let root = folder.join("files");
        std::fs::create_dir(&root)?;
        self.gitea.home().hand_over(&root)?;
        self.gitea.home().hand_over(folder)?;
        let mut git = self.git_command();
        git.env("GIT_INDEX_FILE", folder.join("index")).env("GIT_WORK_TREE", &root);
        output(git.args(["-c", "core.symlinks=false", "read-tree", "--reset", "-u", commit])).await?;
        Ok(root)
    }

    async fn blob(&self, revision: &str, path: &str) -> Result<Option<String>> {
        // A line has the mode, the type, the id and the path.
        let entry = self.git(&["--literal-pathspecs", "ls-tree", revision, "--", path]).await?;
        Ok(entry.split_whitespace().nth(2).map(str::to_owned))
    }

    fn git_command(&self) -> Command {
        let mut git = self.gitea.home().command("git");
        git.arg("--git-dir").arg(self.path());
        git
    }
}
