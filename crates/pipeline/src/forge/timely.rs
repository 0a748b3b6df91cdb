//! A forge whose calls end with the invocation that makes them.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Instant;

use async_trait::async_trait;
use shared::BoxFuture;

use super::*;

/// Each call has its own limit, but one method may make several calls. Together they could outlast the function,
/// which would then be killed without its answer and its records.
pub struct Timely {
    forge: Arc<dyn Forge>,
    until: Instant,
}

impl Timely {
    /// If `forge` has a limit already, the earlier limit counts.
    pub fn new(forge: Arc<dyn Forge>, until: Instant) -> Self {
        Self { forge, until }
    }

    async fn in_time<T>(&self, call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        let late = || ForgeError::Unreachable { detail: "there was no answer before the function's time limit".into() };
        if Instant::now() >= self.until {
            return Err(late());
        }
        tokio::time::timeout_at(self.until.into(), call).await.unwrap_or_else(|_| Err(late()))
    }
}

#[async_trait]
impl Forge for Timely {
    fn features(&self) -> Features {
        self.forge.features()
    }

    fn place(&self) -> &str {
        self.forge.place()
    }

    fn condition(&self) -> ForgeCondition {
        self.forge.condition()
    }

    fn calls(&self) -> u64 {
        self.forge.calls()
    }

    fn heed(&self, condition: &ForgeCondition) {
        self.forge.heed(condition);
    }

    async fn target_head(&self, project: &ProjectRef) -> ForgeResult<String> {
        self.in_time(self.forge.target_head(project)).await
    }

    async fn existing_paths(&self, project: &ProjectRef, commit: &str, paths: &[PathQuery]) -> ForgeResult<BTreeMap<String, ExistingFile>> {
        self.in_time(self.forge.existing_paths(project, commit, paths)).await
    }

    async fn list_folder(&self, project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> ForgeResult<Vec<FolderEntry>> {
        self.in_time(self.forge.list_folder(project, commit, folder, depth)).await
    }

    async fn read_file(&self, project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> ForgeResult<FileContent> {
        self.in_time(self.forge.read_file(project, commit, path, blob_id)).await
    }

    async fn ensure_commit(&self, project: &ProjectRef, plan: &CommitPlan) -> ForgeResult<CommitAnswer> {
        self.in_time(self.forge.ensure_commit(project, plan)).await
    }

    async fn ensure_merge_request(&self, project: &ProjectRef, plan: &MergeRequestPlan) -> ForgeResult<MergeRequestRef> {
        self.in_time(self.forge.ensure_merge_request(project, plan)).await
    }

    async fn arm_or_merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ForgeResult<ArmAnswer> {
        self.in_time(self.forge.arm_or_merge(project, iid, head_sha, merge_message)).await
    }

    async fn merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ForgeResult<MergeAnswer> {
        self.in_time(self.forge.merge(project, iid, head_sha, merge_message)).await
    }

    async fn disarm(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts> {
        self.in_time(self.forge.disarm(project, iid)).await
    }

    async fn withdraw(&self, project: &ProjectRef, iid: u64) -> ForgeResult<MrFacts> {
        self.in_time(self.forge.withdraw(project, iid)).await
    }

    async fn observe(&self, project: &ProjectRef, branch: &str, iid: Option<u64>) -> ForgeResult<Option<MrFacts>> {
        self.in_time(self.forge.observe(project, branch, iid)).await
    }

    async fn target_contains(&self, project: &ProjectRef, carried: &Carried) -> ForgeResult<Containment> {
        self.in_time(self.forge.target_contains(project, carried)).await
    }

    async fn commits_since(&self, project: &ProjectRef, start: &str) -> ForgeResult<Vec<Commit>> {
        self.in_time(self.forge.commits_since(project, start)).await
    }

    async fn is_on_target(&self, project: &ProjectRef, commit: &str) -> ForgeResult<bool> {
        self.in_time(self.forge.is_on_target(project, commit)).await
    }

    async fn target_health(&self, project: &ProjectRef, commit: &str) -> ForgeResult<TargetHealth> {
        self.in_time(self.forge.target_health(project, commit)).await
    }

    async fn job_failure(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<JobFailure> {
        self.in_time(self.forge.job_failure(project, facts)).await
    }

    async fn job_output(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<Vec<JobOutput>> {
        self.in_time(self.forge.job_output(project, facts)).await
    }

    async fn run_again(&self, project: &ProjectRef, facts: &MrFacts) -> ForgeResult<Rerun> {
        self.in_time(self.forge.run_again(project, facts)).await
    }

    async fn open_with_prefix(&self, project: &ProjectRef, prefix: &str) -> ForgeResult<Vec<OpenMergeRequest>> {
        self.in_time(self.forge.open_with_prefix(project, prefix)).await
    }

    async fn delete_branch(&self, project: &ProjectRef, branch: &str) -> ForgeResult<()> {
        self.in_time(self.forge.delete_branch(project, branch)).await
    }

    async fn preflight(&self, project: &ProjectRef) -> ForgeResult<Preflight> {
        self.in_time(self.forge.preflight(project)).await
    }

    async fn token_term(&self) -> ForgeResult<TokenTerm> {
        self.in_time(self.forge.token_term()).await
    }
}
