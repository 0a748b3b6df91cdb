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
        let late = || ForgeError::unreachable("there was no answer before the function's time limit".into());
        if Instant::now() >= self.until {
            return Err(late());
        }
        tokio::time::timeout_at(self.until.into(), call).await.unwrap_or_else(|_| Err(late()))
    }
}

/// Passes each method on. The listed ones call the forge, and get the time limit.
macro_rules! pass_on {
    ($($name:ident($($argument:ident: $kind:ty),*) -> $answer:ty;)+) => {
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

            fn spare_calls(&self) -> SpareCalls {
                self.forge.spare_calls()
            }

            fn calls(&self) -> u64 {
                self.forge.calls()
            }

            fn heed(&self, condition: &ForgeCondition) {
                self.forge.heed(condition);
            }

            $(async fn $name(&self, $($argument: $kind),*) -> ForgeResult<$answer> {
                self.in_time(self.forge.$name($($argument),*)).await
            })+
        }
    };
}

pass_on! {
    target_head(project: &ProjectRef) -> String;
    existing_paths(project: &ProjectRef, commit: &str, paths: &[PathQuery]) -> BTreeMap<String, ExistingFile>;
    list_folder(project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> Vec<FolderEntry>;
    read_file(project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> FileContent;
    read_many(project: &ProjectRef, commit: &str, files: &[(String, String)]) -> Vec<String>;
    ensure_commit(project: &ProjectRef, plan: &CommitPlan) -> CommitAnswer;
    ensure_merge_request(project: &ProjectRef, plan: &MergeRequestPlan) -> MergeRequestRef;
    arm_or_merge(project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ArmAnswer;
    merge(project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> MergeAnswer;
    disarm(project: &ProjectRef, iid: u64) -> MrFacts;
    withdraw(project: &ProjectRef, iid: u64) -> MrFacts;
    observe(project: &ProjectRef, branch: &str, iid: Option<u64>) -> Option<MrFacts>;
    activity(project: &ProjectRef, iid: u64) -> Option<String>;
    update_branch(project: &ProjectRef, iid: u64, head_sha: &str) -> Update;
    ensure_comment(project: &ProjectRef, iid: u64, comment: &Comment) -> ();
    merge_base(project: &ProjectRef, head_sha: &str, compared_sha: &str) -> Option<String>;
    target_contains(project: &ProjectRef, carried: &Carried) -> Containment;
    commits_between(project: &ProjectRef, start: &str, head: &str) -> Vec<Commit>;
    changed_files(project: &ProjectRef, before: &str, after: &str) -> Vec<FileDifference>;
    commits_of_file(project: &ProjectRef, head: &str, path: &str, most: usize) -> Vec<Commit>;
    is_on_target(project: &ProjectRef, commit: &str) -> bool;
    target_health(project: &ProjectRef, commit: &str) -> TargetHealth;
    branch_checks(project: &ProjectRef, commit: &str) -> Vec<BranchCheck>;
    job_failure(project: &ProjectRef, facts: &MrFacts) -> JobFailure;
    job_output(project: &ProjectRef, facts: &MrFacts) -> Vec<JobOutput>;
    run_again(project: &ProjectRef, facts: &MrFacts) -> Rerun;
    open_with_prefix(project: &ProjectRef, prefix: &str) -> Vec<OpenMergeRequest>;
    has_branch(project: &ProjectRef, branch: &str) -> bool;
    delete_branch(project: &ProjectRef, branch: &str) -> ();
    preflight(project: &ProjectRef) -> Preflight;
    ci_signs(project: &ProjectRef) -> CiSigns;
    token_term() -> TokenTerm;
}
