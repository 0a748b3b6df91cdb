//! GitHub and GitHub Enterprise Server. Git's objects, rules and jobs go over REST; repositories, pull requests and checks over GraphQL.
//!
//! Only this module and its children contain GitHub's status codes, field names and error texts. Muster never sets GitHub's auto-merge,
//! because that also merges a commit that another writer pushes later.

mod address;
mod calls;
mod checks;
mod comments;
mod commits;
mod facts;
mod files;
mod history;
mod jobs;
mod limits;
mod merge;
mod merged;
mod output;
mod preflight;
mod pulls;
mod range;
mod repository;
mod rules;
mod sign_in;
mod suites;
mod update;
pub(super) mod webhook;

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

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
use async_trait::async_trait;
use pipeline::forge::LISTED_COMMITS_MAX;
use sign_in::{App, SignIn};

const API: Api = Api {
    root: "api/v3",
    token_header: "authorization",
    token_prefix: "Bearer ",
    token_needs: "FORGE_TOKEN must be the private key of the App in FORGE_APP_ID, with the permissions that docs/guides/GITHUB.md lists, or a \
                  valid token with the scope `repo` of a user with write access",
};

/// GitHub, or one Enterprise Server. All its calls share one pool of connections.
pub struct GitHub {
    client: Client,
    roots: address::Roots,
    sign_in: SignIn,
    limits: limits::Limits,
    repositories: Remembered<repository::Settings>,
    /// What a commit has at a path, by repository, commit and path. That never changes. `None`: it has nothing there.
    entries: Kept<Option<files::Entry>>,
}

impl GitHub {
    /// Signs in with a personal token. Makes no call, so that a function can start while GitHub is down.
    ///
    /// # Errors
    /// The address is not an `http` or `https` URL, or the token cannot stand in a header.
    pub fn new(options: ForgeOptions) -> Result<Self, BadForgeOptions> {
        Self::with(SignIn::Personal(API.token_value(&options.token)?), options)
    }

    /// Signs in as an App, whose private key is the token of `options`. Makes no call.
    ///
    /// # Errors
    /// The address is not an `http` or `https` URL, or the key cannot be read.
    pub fn of_app(app_id: &str, options: ForgeOptions) -> Result<Self, BadForgeOptions> {
        Self::with(SignIn::App(Box::new(App::new(app_id, &options.token)?)), options)
    }

    /// Sets how long after a read of a repository's number a write needs no new one.
    #[must_use]
    pub fn with_settings_recent_for(self, recent_for: Duration) -> Self {
        Self { repositories: Remembered::new(recent_for), ..self }
    }

    fn with(sign_in: SignIn, options: ForgeOptions) -> Result<Self, BadForgeOptions> {
        let (base_url, roots) = address::of_api(&options.base_url)?;
        let client = Client::without_token(API, &ForgeOptions { base_url, ..options })?;
        Ok(Self {
            client,
            roots,
            sign_in,
            limits: limits::Limits::default(),
            repositories: Remembered::default(),
            entries: Kept::default(),
        })
    }
}

#[async_trait]
impl Forge for GitHub {
    fn features(&self) -> Features {
        Features {
            words: ForgeWords::GITHUB,
            has_auto_merge: false,
            skip_marks: &["[no ci]", "[skip actions]", "[actions skip]", "skip-checks"],
            // GitHub's limit is 65,536 characters.
            description_bytes_max: 58_000,
            has_hourly_budget: true,
            files_a_call: files::CHUNK_FILES,
        }
    }

    fn place(&self) -> &str {
        self.client.base()
    }

    fn condition(&self) -> ForgeCondition {
        let now = Instant::now();
        ForgeCondition { budget: self.limits.tightest(now), ..self.client.circuit.condition(now) }
    }

    fn spare_calls(&self) -> SpareCalls {
        self.client.spare_calls(self.limits.primary())
    }

    fn calls(&self) -> u64 {
        self.client.calls()
    }

    fn heed(&self, condition: &ForgeCondition) {
        self.client.circuit.heed(Instant::now(), condition);
    }

    async fn target_head(&self, project: &ProjectRef) -> ForgeResult<String> {
        if let Some(settings) = self.repositories.outdated(project) {
            match (repository::Repository { github: self, project, settings }).target_head().await {
                Err(ForgeError::NotFound { .. } | ForgeError::Busy { .. }) => {}
                head => return head,
            }
        }
        self.repository(project).await?.target_head().await
    }

    async fn existing_paths(&self, project: &ProjectRef, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        self.repository(project).await?.existing_paths(commit, paths).await
    }

    async fn list_folder(&self, project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> ForgeResult<Vec<FolderEntry>> {
        self.repository(project).await?.list_folder(commit, folder, depth).await
    }

    async fn read_file(&self, project: &ProjectRef, _: &str, _: &str, blob_id: &str) -> ForgeResult<FileContent> {
        git::file_content(self.repository(project).await?.blob(blob_id).await?, blob_id)
    }

    async fn read_many(&self, project: &ProjectRef, commit: &str, files: &[(String, String)]) -> ForgeResult<Vec<String>> {
        let paths: Vec<&str> = files.iter().map(|(path, _)| path.as_str()).collect();
        Ok(self.repository(project).await?.texts(commit, &paths).await?.into_values().collect())
    }

    async fn ensure_commit(&self, project: &ProjectRef, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        let answer = self.recent_repository(project).await?.ensure_commit(plan).await;
        super::new_branch::with_real_cause(self, project, &plan.branch, answer).await
    }

    async fn ensure_merge_request(&self, project: &ProjectRef, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef> {
        self.recent_repository(project).await?.ensure_pull(plan).await
    }

    async fn arm_or_merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, _: &str) -> ForgeResult<ArmAnswer> {
        let facts = self.repository(project).await?.facts(iid).await?;
        Ok(facts.readiness(self.words(), &project.target_branch, head_sha))
    }

    async fn merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ForgeResult<MergeAnswer> {
        self.recent_repository(project).await?.merge(iid, head_sha, merge_message).await
    }

    async fn disarm(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts> {
        let repository = self.recent_repository(project).await?;
        repository.disarm(&repository.pull(iid).await?).await?;
        repository.facts(iid).await
    }

    async fn withdraw(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts> {
        let repository = self.recent_repository(project).await?;
        repository.withdraw(&repository.pull(iid).await?).await?;
        repository.facts(iid).await
    }

    async fn observe(&self, project: &ProjectRef, branch: &str, iid: Option<u64>) -> ForgeResult<Option<MrFacts>> {
        let repository = self.repository(project).await?;
        let number = match iid {
            Some(iid) => Some(iid),
            None => repository.pull_of(branch).await?.map(|pull| pull.iid),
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
        Ok(self.repository(project).await?.pull(iid).await?.objectors())
    }

    async fn has_opened(&self, project: &ProjectRef, iid: u64) -> ForgeResult<bool> {
        Ok(self.repository(project).await?.pull(iid).await?.viewer_did_author)
    }

    async fn merged_since(&self, project: &ProjectRef, since: model::moment::Moment) -> ForgeResult<Vec<MergedBranch>> {
        self.repository(project).await?.merged_since(since).await
    }

    async fn approvers(&self, project: &ProjectRef, iid: u64) -> ForgeResult<Vec<String>> {
        Ok(self.repository(project).await?.pull(iid).await?.approvers())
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
        let rebases = repository.rules().await?.methods.first() == Some(&"rebase");
        let landing = if rebases { git::Landing::Rebase } else { git::Landing::WholeHead };
        git::merge_base(&repository, head_sha, compared_sha, landing).await
    }

    async fn target_contains(&self, project: &ProjectRef, carried: &Carried) -> ForgeResult<Containment> {
        git::target_contains(&self.repository(project).await?, carried).await
    }

    async fn commits_between(&self, project: &ProjectRef, start: &str, head: &str) -> ForgeResult<Vec<git::Commit>> {
        self.recent_repository(project).await?.range(start, head, LISTED_COMMITS_MAX).await
    }

    async fn ancestors(&self, project: &ProjectRef, tip: &str) -> ForgeResult<Vec<git::Commit>> {
        self.recent_repository(project).await?.ancestors(tip).await
    }

    async fn changed_files(&self, project: &ProjectRef, before: &str, after: &str) -> ForgeResult<Vec<FileDifference>> {
        let named = self.repository(project).await?.compared_paths(before, after).await;
        differences::of_comparison(project.at(self, before), project.at(self, after), named).await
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
        let Some(head) = &facts.head_sha else { return Ok(JobFailure::Running) };
        let repository = self.repository(project).await?;
        if facts.pipeline == PipelineState::FailedOnTrain {
            return repository.job_failure(repository.pull(facts.iid).await?.tested_commit()).await;
        }
        repository.job_failure(head).await
    }

    async fn job_output(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<Vec<JobOutput>> {
        let repository = self.repository(project).await?;
        repository.job_output(repository.pull(facts.iid).await?.tested_commit()).await
    }

    async fn run_again(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<Rerun> {
        let Some(head) = &facts.head_sha else { return Ok(Rerun::Impossible) };
        self.recent_repository(project).await?.run_again(head).await
    }

    async fn open_with_prefix(&self, project: &ProjectRef, prefix: &str) -> ForgeResult<Vec<OpenMergeRequest>> {
        self.repository(project).await?.open_with_prefix(prefix).await
    }

    async fn branch_head(&self, project: &ProjectRef, branch: &str) -> ForgeResult<Option<String>> {
        self.repository(project).await?.branch_head(branch).await
    }

    async fn delete_branch(&self, project: &ProjectRef, branch: &str) -> ForgeResult<()> {
        self.repository(project).await?.delete_branch(branch).await
    }

    async fn preflight(&self, project: &ProjectRef) -> ForgeResult<Preflight> {
        self.repositories.forget();
        // A token keeps the permissions that the App had when it was made.
        self.forget_token(project).await;
        self.repository(project).await?.preflight().await
    }

    async fn ci_signs(&self, project: &ProjectRef) -> ForgeResult<CiSigns> {
        self.repository(project).await?.ci_signs().await
    }

    async fn token_term(&self) -> ForgeResult<TokenTerm> {
        self.term().await
    }
}
