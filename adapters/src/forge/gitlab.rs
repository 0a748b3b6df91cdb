//! GitLab, over its REST v4 and GraphQL APIs.
//!
//! Only this module and its children contain GitLab's status codes, field names and error texts. The code that reads a text also interprets
//! it. A value that this version does not know means: wait.

mod approvals;
mod arming;
mod branches;
mod changes;
mod comments;
mod commits;
mod contains;
mod files;
mod folders;
mod holds;
mod hooks;
mod jobs;
mod merge;
mod merge_requests;
mod pipeline_risks;
mod pipelines;
mod preflight;
mod push_rules;
mod refusal;
mod repository;
mod route;
mod statuses;
mod token;
mod update;
pub(super) mod webhook;
mod wire;
mod withdraw;

use std::collections::BTreeMap;
use std::fmt;
use std::time::Instant;

use async_trait::async_trait;
use tokio::sync::OnceCell;

use super::git::{self, Git};
use super::http::{Api, client, reply};
use super::kept::Kept;
use super::{
    ArmAnswer, BranchCheck, Carried, CiSigns, Comment, CommitAnswer, CommitPlan, Containment, Depth, ExistingFile, Features, FileContent,
    FileDifference, FolderEntry, Forge, ForgeCondition, ForgeError, ForgeWords, JobFailure, JobOutput, MergeAnswer, MergeRequestPlan,
    MergeRequestRef, MergedBranch, MrFacts, OpenMergeRequest, PathQuery, Preflight, ProjectRef, Rerun, SpareCalls, TargetHealth, TokenTerm,
    Update, differences,
};
pub use super::{BadForgeOptions as BadGitLabOptions, CallProbe, ForgeOptions as GitLabOptions, Moment};
use client::Client;

const API: Api = Api {
    root: "api/v4",
    token_header: "private-token",
    token_prefix: "",
    token_needs: "FORGE_TOKEN (or GITLAB_TOKEN) must be valid and have the scope `api`, and its user must be at least a Developer of the \
                  project",
};

/// A GitLab instance. All its calls share one pool of connections.
pub struct GitLab {
    client: Client,
    /// Id of the user that our token belongs to, read once.
    our_user: OnceCell<u64>,
    /// Pages of long lists, by their routes. So a list that is too long for one invocation continues in the next one.
    pages: Kept<folders::Page>,
}

impl GitLab {
    /// Makes no call, so that a function can start while GitLab is down.
    ///
    /// # Errors
    /// The base URL is not an `http` or `https` URL, or the token cannot stand in a header.
    pub fn new(options: GitLabOptions) -> Result<Self, BadGitLabOptions> {
        Ok(Self { client: Client::new(API, options)?, our_user: OnceCell::new(), pages: Kept::default() })
    }
}

impl fmt::Debug for GitLab {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("GitLab").field("base", &self.client.base()).field("calls", &self.calls()).finish_non_exhaustive()
    }
}

/// GitLab names the pipeline with each of its results.
fn pipeline_of(facts: &MrFacts) -> Result<u64, ForgeError> {
    facts.pipeline_id.ok_or_else(|| ForgeError::Busy { detail: format!("merge request !{} names no pipeline yet", facts.iid) })
}

#[async_trait]
impl Forge for GitLab {
    fn features(&self) -> Features {
        Features {
            words: ForgeWords::GITLAB,
            has_auto_merge: true,
            skip_marks: &[],
            description_bytes_max: 500_000,
            has_hourly_budget: self.client.budgets.has_hourly_limit(),
            files_a_call: files::TEXTS_A_CALL,
        }
    }

    fn place(&self) -> &str {
        self.client.base()
    }

    fn condition(&self) -> ForgeCondition {
        self.client.condition(Instant::now())
    }

    fn spare_calls(&self) -> SpareCalls {
        self.client.spare_calls(Vec::new())
    }

    fn calls(&self) -> u64 {
        self.client.calls()
    }

    fn heed(&self, condition: &ForgeCondition) {
        self.client.circuit.heed(Instant::now(), condition);
    }

    async fn target_head(&self, project: &ProjectRef) -> Result<String, ForgeError> {
        self.repository(project).target_head().await
    }

    async fn existing_paths(
        &self,
        project: &ProjectRef,
        commit: &str,
        paths: &[PathQuery],
    ) -> Result<BTreeMap<String, ExistingFile>, ForgeError> {
        files::existing_paths(&self.client, project, commit, paths).await
    }

    async fn list_folder(&self, project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> Result<Vec<FolderEntry>, ForgeError> {
        folders::list(self, project, commit, folder, depth).await
    }

    async fn read_file(&self, project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> Result<FileContent, ForgeError> {
        files::read_file(&self.client, project, commit, path, blob_id).await
    }

    async fn read_many(&self, project: &ProjectRef, commit: &str, files: &[(String, String)]) -> Result<Vec<String>, ForgeError> {
        files::read_many(&self.client, project, commit, files).await
    }

    async fn ensure_commit(&self, project: &ProjectRef, plan: &CommitPlan) -> Result<CommitAnswer, ForgeError> {
        let answer = self.repository(project).ensure_commit(plan).await;
        super::new_branch::with_real_cause(self, project, &plan.branch, answer).await
    }

    async fn ensure_merge_request(&self, project: &ProjectRef, plan: &MergeRequestPlan) -> Result<MergeRequestRef, ForgeError> {
        self.repository(project).ensure_merge_request(plan).await
    }

    async fn arm_or_merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> Result<ArmAnswer, ForgeError> {
        self.repository(project).arm_or_merge(iid, head_sha, merge_message).await
    }

    async fn merge(&self, _: &ProjectRef, _: u64, _: &str, _: &str) -> Result<MergeAnswer, ForgeError> {
        Err(ForgeError::Refused { detail: "on GitLab, Muster merges only through auto-merge".to_owned() })
    }

    async fn disarm(&self, project: &ProjectRef, iid: u64) -> Result<MrFacts, ForgeError> {
        self.repository(project).disarm(iid).await
    }

    async fn withdraw(&self, project: &ProjectRef, iid: u64) -> Result<MrFacts, ForgeError> {
        self.repository(project).withdraw(iid).await
    }

    async fn observe(&self, project: &ProjectRef, branch: &str, iid: Option<u64>) -> Result<Option<MrFacts>, ForgeError> {
        self.repository(project).observe(branch, iid).await
    }

    async fn objectors(&self, project: &ProjectRef, iid: u64) -> Result<Vec<String>, ForgeError> {
        self.repository(project).objectors(iid).await
    }

    async fn has_opened(&self, project: &ProjectRef, iid: u64) -> Result<bool, ForgeError> {
        self.repository(project).has_opened(iid).await
    }

    async fn merged_since(&self, project: &ProjectRef, since: model::moment::Moment) -> Result<Vec<MergedBranch>, ForgeError> {
        self.repository(project).merged_since(since).await
    }

    async fn approvers(&self, project: &ProjectRef, iid: u64) -> Result<Vec<String>, ForgeError> {
        self.repository(project).approvers(iid).await
    }

    async fn activity(&self, project: &ProjectRef, iid: u64) -> Result<Option<String>, ForgeError> {
        self.repository(project).activity(iid).await
    }

    async fn update_branch(&self, project: &ProjectRef, iid: u64, _: &str) -> Result<Update, ForgeError> {
        self.repository(project).update_branch(iid).await
    }

    async fn ensure_comment(&self, project: &ProjectRef, iid: u64, comment: &Comment) -> Result<(), ForgeError> {
        self.repository(project).ensure_comment(iid, comment).await
    }

    async fn merge_base(&self, project: &ProjectRef, head_sha: &str, compared_sha: &str) -> Result<Option<String>, ForgeError> {
        git::merge_base(&self.repository(project), head_sha, compared_sha, git::Landing::WholeHead).await
    }

    async fn target_contains(&self, project: &ProjectRef, carried: &Carried) -> Result<Containment, ForgeError> {
        git::target_contains(&self.repository(project), carried).await
    }

    async fn commits_between(&self, project: &ProjectRef, start: &str, head: &str) -> Result<Vec<git::Commit>, ForgeError> {
        self.repository(project).range(start, head).await
    }

    async fn ancestors(&self, project: &ProjectRef, tip: &str) -> Result<Vec<git::Commit>, ForgeError> {
        self.repository(project).ancestors(tip).await
    }

    async fn changed_files(&self, project: &ProjectRef, before: &str, after: &str) -> Result<Vec<FileDifference>, ForgeError> {
        let named = self.repository(project).compared_paths(before, after).await;
        differences::of_comparison(project.at(self, before), project.at(self, after), named).await
    }

    async fn commits_of_file(&self, project: &ProjectRef, head: &str, path: &str, most: usize) -> Result<Vec<git::Commit>, ForgeError> {
        self.repository(project).commits_of_file(head, path, most).await
    }

    async fn is_on_target(&self, project: &ProjectRef, commit: &str) -> Result<bool, ForgeError> {
        Ok(self.repository(project).reachable(commit).await?.is_some())
    }

    async fn target_health(&self, project: &ProjectRef, commit: &str) -> Result<TargetHealth, ForgeError> {
        self.repository(project).target_health(commit).await
    }

    async fn branch_checks(&self, project: &ProjectRef, commit: &str) -> Result<Vec<BranchCheck>, ForgeError> {
        self.repository(project).branch_checks(commit).await
    }

    async fn job_failure(&self, project: &ProjectRef, facts: &MrFacts) -> Result<JobFailure, ForgeError> {
        self.repository(project).job_failure(pipeline_of(facts)?).await
    }

    async fn job_output(&self, project: &ProjectRef, facts: &MrFacts) -> Result<Vec<JobOutput>, ForgeError> {
        self.repository(project).job_output(pipeline_of(facts)?, facts.head_sha.as_deref().unwrap_or_default()).await
    }

    async fn run_again(&self, project: &ProjectRef, facts: &MrFacts) -> Result<Rerun, ForgeError> {
        self.repository(project).run_again(pipeline_of(facts)?).await.map(|()| Rerun::Started)
    }

    async fn open_with_prefix(&self, project: &ProjectRef, prefix: &str) -> Result<Vec<OpenMergeRequest>, ForgeError> {
        self.repository(project).open_with_prefix(prefix).await
    }

    async fn branch_head(&self, project: &ProjectRef, branch: &str) -> Result<Option<String>, ForgeError> {
        Ok(self.repository(project).branch(branch).await?.map(|found| found.commit.id))
    }

    async fn delete_branch(&self, project: &ProjectRef, branch: &str) -> Result<(), ForgeError> {
        self.repository(project).delete_branch(branch).await
    }

    async fn preflight(&self, project: &ProjectRef) -> Result<Preflight, ForgeError> {
        self.repository(project).preflight().await
    }

    async fn ci_signs(&self, project: &ProjectRef) -> Result<CiSigns, ForgeError> {
        self.repository(project).ci_signs().await
    }

    async fn token_term(&self) -> Result<TokenTerm, ForgeError> {
        token::term(&self.client).await
    }
}
