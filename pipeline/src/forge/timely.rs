//! A forge whose calls end with the invocation that makes them.

use std::collections::BTreeMap;
use std::future::Future;
use std::time::Instant;

use super::{
    Answer, ArmAnswer, Carried, CommitAnswer, CommitPlan, Containment, Depth, ExistingFile, FileContent, FolderEntry, Forge,
    ForgeCondition, ForgeError, JobFailure, MergeRequestPlan, MergeRequestRef, MrFacts, OpenMergeRequest, PathQuery, Preflight, ProjectRef,
    TargetHealth, TokenTerm,
};
use crate::deadline::FORGE_GRACE;

/// Each call has its own limit, but one method may make several calls. Together they could outlast the function,
/// which would then be killed without its answer and its records.
pub struct Timely<'f, F> {
    forge: &'f F,
    until: Instant,
}

impl<'f, F: Forge> Timely<'f, F> {
    pub fn new(forge: &'f F, until: Instant) -> Self {
        Self { forge, until }
    }

    /// The same forge for a share of the time that ends at `stop_at`. A call that began before may take half of this share longer. So a
    /// hanging call takes little time from the next work.
    #[must_use]
    pub fn within(&self, stop_at: Instant) -> Self {
        let grace = stop_at.saturating_duration_since(Instant::now()) / 2;
        Self { forge: self.forge, until: self.until.min(stop_at + grace.min(FORGE_GRACE)) }
    }

    async fn in_time<T>(&self, call: impl Future<Output = Answer<T>>) -> Answer<T> {
        let late = || ForgeError::Unreachable { detail: "there was no answer before the function's time limit".into() };
        if Instant::now() >= self.until {
            return Err(late());
        }
        // Boxed, because the states of a whole invocation nest too deeply for the compiler to lay them out as one value.
        tokio::time::timeout_at(self.until.into(), Box::pin(call)).await.unwrap_or_else(|_| Err(late()))
    }
}

impl<F: Forge> Forge for Timely<'_, F> {
    fn place(&self) -> &str {
        self.forge.place()
    }

    fn condition(&self) -> ForgeCondition {
        self.forge.condition()
    }

    fn heed(&self, condition: &ForgeCondition) {
        self.forge.heed(condition);
    }

    async fn target_head(&self, project: &ProjectRef) -> Answer<String> {
        self.in_time(self.forge.target_head(project)).await
    }

    async fn existing_paths(&self, project: &ProjectRef, commit: &str, paths: &[PathQuery]) -> Answer<BTreeMap<String, ExistingFile>> {
        self.in_time(self.forge.existing_paths(project, commit, paths)).await
    }

    async fn list_folder(&self, project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> Answer<Vec<FolderEntry>> {
        self.in_time(self.forge.list_folder(project, commit, folder, depth)).await
    }

    async fn read_file(&self, project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> Answer<FileContent> {
        self.in_time(self.forge.read_file(project, commit, path, blob_id)).await
    }

    async fn ensure_commit(&self, project: &ProjectRef, plan: &CommitPlan) -> Answer<CommitAnswer> {
        self.in_time(self.forge.ensure_commit(project, plan)).await
    }

    async fn ensure_merge_request(&self, project: &ProjectRef, plan: &MergeRequestPlan) -> Answer<MergeRequestRef> {
        self.in_time(self.forge.ensure_merge_request(project, plan)).await
    }

    async fn arm_or_merge(&self, project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> Answer<ArmAnswer> {
        self.in_time(self.forge.arm_or_merge(project, iid, head_sha, merge_message)).await
    }

    async fn disarm(&self, project: &ProjectRef, iid: u64) -> Answer<MrFacts> {
        self.in_time(self.forge.disarm(project, iid)).await
    }

    async fn withdraw(&self, project: &ProjectRef, iid: u64) -> Answer<MrFacts> {
        self.in_time(self.forge.withdraw(project, iid)).await
    }

    async fn observe(&self, project: &ProjectRef, branch: &str, iid: Option<u64>) -> Answer<Option<MrFacts>> {
        self.in_time(self.forge.observe(project, branch, iid)).await
    }

    async fn target_contains(&self, project: &ProjectRef, carried: &Carried) -> Answer<Containment> {
        self.in_time(self.forge.target_contains(project, carried)).await
    }

    async fn target_health(&self, project: &ProjectRef, commit: &str) -> Answer<TargetHealth> {
        self.in_time(self.forge.target_health(project, commit)).await
    }

    async fn job_failure(&self, project: &ProjectRef, pipeline: u64) -> Answer<JobFailure> {
        self.in_time(self.forge.job_failure(project, pipeline)).await
    }

    async fn run_again(&self, project: &ProjectRef, pipeline: u64) -> Answer<()> {
        self.in_time(self.forge.run_again(project, pipeline)).await
    }

    async fn open_with_prefix(&self, project: &ProjectRef, prefix: &str) -> Answer<Vec<OpenMergeRequest>> {
        self.in_time(self.forge.open_with_prefix(project, prefix)).await
    }

    async fn delete_branch(&self, project: &ProjectRef, branch: &str) -> Answer<()> {
        self.in_time(self.forge.delete_branch(project, branch)).await
    }

    async fn preflight(&self, project: &ProjectRef) -> Answer<Preflight> {
        self.in_time(self.forge.preflight(project)).await
    }

    async fn token_term(&self) -> Answer<TokenTerm> {
        self.in_time(self.forge.token_term()).await
    }
}
