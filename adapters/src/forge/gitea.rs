//! Gitea and Forgejo, over the routes of the REST API that both have, and over Git's own protocol for many files.
//!
//! Only this module and its children contain Gitea's status codes, field names and error texts. Muster never sets Gitea's auto-merge,
//! because that also merges a commit that another writer pushes later.

mod branch_checks;
mod broken_lists;
mod checks;
mod comments;
mod commits;
mod facts;
mod history;
mod labels_and_reviewers;
mod merge;
mod merged;
mod output;
mod pack;
mod preflight;
mod pulls;
mod queue;
mod repository;
mod reviews;
mod trees;
mod update;
pub(super) mod webhook;
mod wire;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use async_trait::async_trait;
use tokio::sync::OnceCell;

use super::git::{self, Git};
use super::http::Api;
use super::http::client::Client;
use super::kept::Kept;
use super::remembered::{Remembered, may_be_of_other_repository};
use super::{
    ArmAnswer, BadForgeOptions, BranchCheck, Carried, CiSigns, Comment, CommitAnswer, CommitPlan, Containment, Depth, ExistingFile,
    Features, FileContent, FileDifference, FolderEntry, Forge, ForgeCondition, ForgeError, ForgeOptions, ForgeResult, ForgeWords,
    JobFailure, JobOutput, MergeAnswer, MergeRequestPlan, MergeRequestRef, MergedBranch, MrFacts, OpenMergeRequest, PathQuery,
    PipelineState, Preflight, ProjectRef, Rerun, SpareCalls, TargetHealth, TokenTerm, Update, differences,
};

const API: Api = Api {
    root: "api/v1",
    token_header: "authorization",
    token_prefix: "token ",
    token_needs: "FORGE_TOKEN must be valid and have the scopes `write:repository` and `write:issue`, and its user must have write access \
                  to the repository",
};

/// A merge that began before a pull request was closed still reaches the target branch. That took up to 11 s on an overloaded server.
const CLOSE_DELAY: Duration = Duration::from_secs(30);

/// A Gitea or Forgejo server. All its calls share one pool of connections.
pub struct Gitea {
    client: Client,
    close_delay: Duration,
    repositories: Remembered<wire::Settings>,
    /// Most items in one page of a list, read once.
    page_size: OnceCell<usize>,
    /// Pages of trees, by their routes. A route contains the id of a Git object, so its answer never changes.
    trees: Kept<trees::Page>,
    /// The texts of the files that this process has edited, by their blob ids.
    written: Kept<String>,
    /// The names of the repositories whose files do not fit on one page.
    large: Kept<()>,
    blocking: reviews::Blocking,
}

impl Gitea {
    /// Makes no call, so that a function can start while Gitea is down.
    ///
    /// # Errors
    /// The address is not an `http` or `https` URL, or the token cannot stand in a header.
    pub fn new(options: ForgeOptions) -> Result<Self, BadForgeOptions> {
        let client = Client::new(API, options)?;
        let repositories = Remembered::default();
        let page_size = OnceCell::new();
        let trees = Kept::default();
        let written = Kept::default();
        let large = Kept::default();
        Ok(Self {
            client,
            close_delay: CLOSE_DELAY,
            repositories,
            page_size,
            trees,
            written,
            large,
            blocking: reviews::Blocking::default(),
        })
    }

    /// Sets how long a closed pull request that could be merged counts as [`Locked`](super::MrState::Locked).
    #[must_use]
    pub fn with_close_delay(self, close_delay: Duration) -> Self {
        Self { close_delay, ..self }
    }
}

#[async_trait]
impl Forge for Gitea {
    fn features(&self) -> Features {
        Features {
            words: ForgeWords::GITEA,
            has_auto_merge: false,
            skip_marks: &["[no ci]", "[skip actions]", "[actions skip]"],
            description_bytes_max: 500_000,
            has_hourly_budget: false,
            files_a_call: 500,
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

    async fn target_head(&self, project: &ProjectRef) -> ForgeResult<String> {
        if let Some(repository) = self.repository_as_last_read(project) {
            match repository.target().await {
                Err(ForgeError::NotFound { .. } | ForgeError::Busy { .. }) => {}
                target => return Ok(target?.commit.id),
            }
        }
        Ok(self.repository(project).await?.target().await?.commit.id)
    }

    async fn existing_paths(&self, project: &ProjectRef, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        self.repository(project).await?.existing_paths(commit, paths).await
    }

    async fn list_folder(&self, project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> ForgeResult<Vec<FolderEntry>> {
        self.repository(project).await?.list_folder(commit, folder, depth).await
    }

    async fn read_file(&self, project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> ForgeResult<FileContent> {
        self.repository(project).await?.read_file(commit, path, blob_id).await
    }

    async fn read_many(&self, project: &ProjectRef, _: &str, files: &[(String, String)]) -> ForgeResult<Vec<String>> {
        self.repository(project).await?.fetch_texts(files.iter().map(|(_, id)| id.as_str()).collect()).await
    }

    async fn ensure_commit(&self, project: &ProjectRef, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        let answer = self.recent_repository(project).await?.ensure_commit(plan).await;
        super::new_branch::with_real_cause(self, project, &plan.branch, answer).await
    }

    async fn ensure_merge_request(&self, project: &ProjectRef, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef> {
        self.recent_repository(project).await?.ensure_pull(plan).await
    }

    async fn arm_or_merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, _: &str) -> ForgeResult<ArmAnswer> {
        let facts = self.repository(project).await?.facts_for_merge(iid, project.has_no_checks()).await?;
        Ok(facts.readiness(self.words(), &project.target_branch, head_sha))
    }

    async fn merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ForgeResult<MergeAnswer> {
        self.recent_repository(project).await?.merge(iid, head_sha, merge_message).await
    }

    async fn disarm(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts> {
        let repository = self.recent_repository(project).await?;
        repository.cancel_auto_merge(iid).await?;
        repository.leave_queue(iid).await?;
        repository.facts(iid).await
    }

    async fn withdraw(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts> {
        let repository = self.recent_repository(project).await?;
        repository.cancel_auto_merge(iid).await?;
        repository.close(iid).await?;
        repository.facts(iid).await
    }

    async fn observe(&self, project: &ProjectRef, branch: &str, iid: Option<u64>) -> ForgeResult<Option<MrFacts>> {
        let repository = self.repository(project).await?;
        let number = match iid {
            Some(iid) => Some(iid),
            None => repository.pull_of(branch).await?.map(|pull| pull.number),
        };
        let facts = match number {
            Some(number) => repository.find_facts(number).await?,
            None => None,
        };
        if may_be_of_other_repository(facts.as_ref(), branch) {
            self.recent_repository(project).await?;
        }
        Ok(facts)
    }

    async fn objectors(&self, project: &ProjectRef, iid: u64) -> ForgeResult<Vec<String>> {
        Ok(self.repository(project).await?.reviews(iid).await?.objectors)
    }

    async fn has_opened(&self, project: &ProjectRef, iid: u64) -> ForgeResult<bool> {
        self.repository(project).await?.has_opened(iid).await
    }

    async fn merged_since(&self, project: &ProjectRef, since: model::moment::Moment) -> ForgeResult<Vec<MergedBranch>> {
        self.repository(project).await?.merged_since(since).await
    }

    async fn approvers(&self, project: &ProjectRef, iid: u64) -> ForgeResult<Vec<String>> {
        Ok(self.repository(project).await?.reviews(iid).await?.approvers)
    }

    async fn activity(&self, project: &ProjectRef, iid: u64) -> ForgeResult<Option<String>> {
        self.pull_activity(project, iid).await
    }

    async fn update_branch(&self, project: &ProjectRef, iid: u64, head_sha: &str) -> ForgeResult<Update> {
        self.recent_repository(project).await?.update_branch(iid, head_sha).await
    }

    async fn ensure_comment(&self, project: &ProjectRef, iid: u64, comment: &Comment) -> ForgeResult<()> {
        self.recent_repository(project).await?.ensure_comment(iid, comment).await
    }

    async fn merge_base(&self, project: &ProjectRef, head_sha: &str, compared_sha: &str) -> ForgeResult<Option<String>> {
        let repository = self.recent_repository(project).await?;
        let rebases = repository.settings.rebases();
        let landing = if rebases { git::Landing::Rebase } else { git::Landing::WholeHead };
        git::merge_base(&repository, head_sha, compared_sha, landing).await
    }

    async fn target_contains(&self, project: &ProjectRef, carried: &Carried) -> ForgeResult<Containment> {
        git::target_contains(&self.repository(project).await?, carried).await
    }

    async fn commits_between(&self, project: &ProjectRef, start: &str, head: &str) -> ForgeResult<Vec<git::Commit>> {
        self.recent_repository(project).await?.range(start, head).await
    }

    async fn ancestors(&self, project: &ProjectRef, tip: &str) -> ForgeResult<Vec<git::Commit>> {
        self.recent_repository(project).await?.ancestors(tip).await
    }

    async fn changed_files(&self, project: &ProjectRef, before: &str, after: &str) -> ForgeResult<Vec<FileDifference>> {
        match self.repository(project).await?.fetch_differences(before, after).await {
            Some(files) => Ok(files),
            None => differences::of_folders(project.at(self, before), project.at(self, after)).await,
        }
    }

    async fn commits_of_file(&self, project: &ProjectRef, head: &str, path: &str, most: usize) -> ForgeResult<Vec<git::Commit>> {
        self.repository(project).await?.commits_of_file(head, path, most).await
    }

    async fn is_on_target(&self, project: &ProjectRef, commit: &str) -> ForgeResult<bool> {
        let repository = self.repository(project).await?;
        if repository.is_on_target(commit).await? {
            return Ok(true);
        }
        // Another repository that has got the name would look like a force-push.
        self.recent_repository(project).await.map(|_| false)
    }

    async fn target_health(&self, project: &ProjectRef, commit: &str) -> ForgeResult<TargetHealth> {
        self.repository(project).await?.target_health(commit).await
    }

    async fn branch_checks(&self, project: &ProjectRef, commit: &str) -> ForgeResult<Vec<BranchCheck>> {
        self.repository(project).await?.branch_checks(commit).await
    }

    async fn job_failure(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<JobFailure> {
        let repository = self.repository(project).await?;
        if facts.pipeline == PipelineState::FailedOnTrain {
            return repository.failure_in_queue(facts.iid).await;
        }
        let Some(head) = &facts.head_sha else { return Ok(JobFailure::Running) };
        Ok(checks::failure(&repository.head_checks(head, &repository.target().await?).await?.checks))
    }

    async fn job_output(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<Vec<JobOutput>> {
        self.repository(project).await?.job_output(facts.head_sha.as_deref().unwrap_or_default()).await
    }

    /// The API has no route for this.
    async fn run_again(&self, _: &ProjectRef, _: &MrFacts) -> ForgeResult<Rerun> {
        Ok(Rerun::Impossible)
    }

    async fn open_with_prefix(&self, project: &ProjectRef, prefix: &str) -> ForgeResult<Vec<OpenMergeRequest>> {
        self.repository(project).await?.open_with_prefix(prefix).await
    }

    async fn branch_head(&self, project: &ProjectRef, branch: &str) -> ForgeResult<Option<String>> {
        Ok(self.repository(project).await?.branch(branch).await?.map(|found| found.commit.id))
    }

    async fn delete_branch(&self, project: &ProjectRef, branch: &str) -> ForgeResult<()> {
        self.repository(project).await?.delete_branch(branch).await
    }

    async fn preflight(&self, project: &ProjectRef) -> ForgeResult<Preflight> {
        self.repositories.forget();
        self.repository(project).await?.preflight().await
    }

    async fn ci_signs(&self, project: &ProjectRef) -> ForgeResult<CiSigns> {
        self.repository(project).await?.ci_signs().await
    }

    /// Gitea's tokens do not expire.
    async fn token_term(&self) -> ForgeResult<TokenTerm> {
        Ok(TokenTerm::default())
    }
}
