//! The state of the stand-in outside Git, and what people and CI do there.

use std::collections::BTreeMap;
use std::path::PathBuf;

use anyhow::{Context, Result};
use serde_json::{Value, json};

use super::lag::Unseen;
use crate::gitlab::repo::{NewCommit, Repo, Signature};
use crate::gitlab::tree::{Entry, Files};

pub const PROJECT: &str = "acme/access";
pub const PROJECT_ID: u64 = 42;
/// The personal token.
pub const TOKEN: &str = "personal-token";
pub const APP_ID: u64 = 7;
pub const PERSON: &str = "paula";
/// The one team with access to the repository.
pub(super) const TEAM: &str = "writers";
pub const CHECK: &str = "test";
pub(super) const BOT: &str = "muster";
pub(super) const SOME_TIME: &str = "2027-01-31T09:00:00Z";

#[derive(Debug, Clone, Default)]
pub struct Pull {
    pub branch: String,
    pub base: String,
    /// It follows the branch while the pull request is open.
    pub head: String,
    pub closed_by: Option<String>,
    pub merged_as: Option<String>,
    pub is_from_fork: bool,
    pub is_armed: bool,
    pub is_queued: bool,
    /// Who took it out of the merge queue last, and GitHub's reason.
    pub removal: Option<(&'static str, &'static str)>,
    /// The commit that the merge queue has tested.
    pub queue_commit: Option<String>,
    pub labels: Vec<String>,
    /// The accounts and teams that were asked for a review.
    pub reviewers: Vec<String>,
    /// Such as `APPROVED`.
    pub reviews: Vec<&'static str>,
    /// A read over REST has started the check for conflicts.
    pub is_checked: bool,
}

/// A job of GitHub Actions, or a status. The jobs of a commit are one run, and each starts after the end of those before it.
#[derive(Debug, Clone)]
pub struct Check {
    pub name: &'static str,
    pub commit: String,
    /// Such as `FAILURE`; `None` while it runs.
    pub result: Option<&'static str>,
    pub is_status: bool,
    /// What has started its run.
    pub event: &'static str,
    /// The branch of its run. `None`: it is deleted.
    pub branch: Option<&'static str>,
    pub has_steps: bool,
    /// The job has `continue-on-error`, so its failure does not fail its run.
    pub may_fail: bool,
    pub attempt: u64,
    pub log: String,
    /// Path and message of an annotation. A status has them as its description.
    pub message: Option<(&'static str, &'static str)>,
}

/// The answer to the next call whose method, path and GraphQL operation contain `call`.
#[derive(Debug, Clone)]
pub struct Refusal {
    pub call: &'static str,
    pub status: u16,
    pub message: &'static str,
}

pub struct World {
    pub(super) repo: Repo,
    pub(super) url: String,
    pub(super) record: Option<PathBuf>,
    pub(super) app_key: Vec<u8>,
    /// The present name. [`PROJECT`] is then an earlier one.
    pub name: &'static str,
    /// Fields of GraphQL's `Repository`.
    pub settings: Value,
    /// The active rules, by the start of a branch's name.
    pub rules: Vec<(&'static str, Value)>,
    /// The checks that the classic protection of `main` requires.
    pub protected_checks: Vec<&'static str>,
    /// Whether the classic protection requires pull requests to be up to date. `None`: Muster may not read that.
    pub protection_is_strict: Option<bool>,
    /// The classic protection of `main` requires a merge queue.
    pub protection_has_queue: bool,
    /// The repository is private, and its owner has the free plan.
    pub is_on_free_plan: bool,
    /// The setting "Automatically delete head branches".
    pub deletes_merged_branches: bool,
    /// A rule that Muster does not know prevents each merge.
    pub is_blocked: bool,
    /// Pull requests read `BLOCKED`, although no rule prevents their merge.
    pub seems_blocked: bool,
    /// Muster may bypass the ruleset.
    pub can_bypass: bool,
    /// Muster may bypass the classic protection.
    pub is_admin: bool,
    /// The server merges whatever head a call names.
    pub ignores_sha: bool,
    /// Muster has lost its access.
    pub is_hidden: bool,
    /// The timeline does not show closes yet.
    pub hides_closes: bool,
    /// So many calls miss a new pull request, and so many reads still show a deleted branch.
    pub lag_calls: usize,
    pub(super) unseen: Unseen,
    /// A recursive list with more entries is cut.
    pub tree_entries_max: usize,
    pub permissions: BTreeMap<&'static str, &'static str>,
    /// The valid tokens of the App's installation.
    pub tokens: Vec<String>,
    pub token_lasts_s: i64,
    /// The scopes of [`TOKEN`].
    pub scopes: &'static str,
    /// What is left of 5,000 calls.
    pub calls_left: u32,
    pub refusals: Vec<Refusal>,
    /// The first has the number 1.
    pub pulls: Vec<Pull>,
    /// The number of the pull request, and the text. The first has the id 1.
    pub comments: Vec<(usize, String)>,
    pub checks: Vec<Check>,
    /// Each call so far: `POST git/trees`, `query Pull`, `mutation Open`.
    pub calls: Vec<String>,
}

pub(super) fn signature(name: &str) -> Signature {
    Signature { name: name.to_owned(), email: format!("{name}@example.com") }
}

impl World {
    pub(super) fn new(repo: Repo, url: String, record: Option<PathBuf>) -> Self {
        let checks = json!({ "required_status_checks": [{ "context": CHECK }], "strict_required_status_checks_policy": false });
        Self {
            repo,
            url,
            record,
            app_key: Vec::new(),
            name: PROJECT,
            settings: json!({
                "isArchived": false, "isPrivate": true, "viewerPermission": "WRITE", "mergeCommitAllowed": true, "squashMergeAllowed": true,
                "rebaseMergeAllowed": false, "databaseId": PROJECT_ID, "ref": { "refUpdateRule": null },
            }),
            rules: vec![("main", json!({ "type": "required_status_checks", "parameters": checks, "ruleset_id": 1 }))],
            protected_checks: Vec::new(),
            scopes: "read:org, repo",
            protection_is_strict: Some(false),
            protection_has_queue: false,
            is_on_free_plan: false,
            deletes_merged_branches: false,
            is_blocked: false,
            seems_blocked: false,
            is_admin: false,
            can_bypass: false,
            ignores_sha: false,
            is_hidden: false,
            hides_closes: false,
            lag_calls: 0,
            unseen: Unseen::default(),
            tree_entries_max: 100_000,
            permissions: [
                ("contents", "write"),
                ("pull_requests", "write"),
                ("actions", "write"),
                ("checks", "read"),
                ("statuses", "read"),
            ]
            .into(),
            tokens: Vec::new(),
            token_lasts_s: 3_600,
            calls_left: 5_000,
            refusals: Vec::new(),
            pulls: Vec::new(),
            comments: Vec::new(),
            checks: Vec::new(),
            calls: Vec::new(),
        }
    }

    pub(super) fn rules_of(&self, branch: &str) -> Vec<&Value> {
        self.rules.iter().filter(|(start, _)| branch.starts_with(start)).map(|(_, rule)| rule).collect()
    }

    pub(super) fn has_rule(&self, branch: &str, kind: &str) -> bool {
        self.rules_of(branch).iter().any(|rule| rule["type"] == kind)
    }

    pub(super) fn has_queue(&self, branch: &str) -> bool {
        self.has_rule(branch, "merge_queue") || (branch == "main" && self.protection_has_queue)
    }

    /// Runs `git` in the repository.
    ///
    /// # Errors
    /// With Git's message.
    pub async fn git(&self, args: &[&str]) -> Result<String> {
        self.repo.text(args).await
    }

    /// A person's commit. A file without content is deleted.
    ///
    /// # Errors
    /// If there is no such branch.
    pub async fn push(&self, branch: &str, files: &[(&str, Option<&str>)]) -> Result<String> {
        let parent = self.repo.branch(branch).await?.with_context(|| format!("there is no branch {branch}"))?;
        let removed: Vec<Vec<u8>> =
            files.iter().filter(|(_, content)| content.is_none()).map(|(path, _)| path.as_bytes().to_vec()).collect();
        let (paths, contents): (Vec<Vec<u8>>, Vec<Vec<u8>>) =
            files.iter().filter_map(|(path, content)| Some((path.as_bytes().to_vec(), (*content)?.as_bytes().to_vec()))).unzip();
        let added: Files = paths.into_iter().zip(self.repo.write_blobs(&contents).await?.into_iter().map(Entry::file)).collect();
        let tree = self.repo.write_tree(Some(&parent), &removed, &added).await?;
        let commit = self.commit(PERSON, &tree, &[&parent], "By hand\n").await?;
        self.repo.force_ref(&format!("refs/heads/{branch}"), &commit).await?;
        Ok(commit)
    }

    pub(super) async fn commit(&self, by: &str, tree: &str, parents: &[&str], message: &str) -> Result<String> {
        let author = &signature(by);
        self.repo.commit_tree(&NewCommit { tree, parents, message, author, committer: author }).await
    }

    /// Deletes a branch, which closes its pull request.
    ///
    /// # Errors
    /// If Git fails.
    pub async fn delete_branch(&mut self, branch: &str, by: &str) -> Result<()> {
        for pull in self.pulls.iter_mut().filter(|pull| pull.is_open() && pull.branch == branch) {
            pull.closed_by = Some(by.to_owned());
        }
        self.repo.delete_branch(branch).await
    }

    /// Sets the result of [`CHECK`] for a commit.
    pub fn report(&mut self, commit: &str, result: Option<&'static str>) -> &mut Check {
        self.report_job(commit, CHECK, result)
    }

    pub fn report_job(&mut self, commit: &str, name: &'static str, result: Option<&'static str>) -> &mut Check {
        let at = self.checks.iter().position(|check| check.commit == commit && check.name == name).unwrap_or_else(|| {
            let commit = commit.to_owned();
            self.checks.push(Check {
                name,
                commit,
                result,
                is_status: false,
                event: "pull_request",
                branch: Some("main"),
                has_steps: true,
                may_fail: false,
                attempt: 1,
                log: String::new(),
                message: None,
            });
            self.checks.len() - 1
        });
        self.checks[at].result = result;
        &mut self.checks[at]
    }
}
