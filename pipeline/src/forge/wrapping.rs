//! The methods of a forge that wraps another one.

/// Implements [`Forge`](super::Forge) for a type that passes each method on to its field `forge`.
///
/// Each call goes through the type's method `call`. If its answer depends only on some commits, it goes through `read_commits` instead,
/// which also gets the name of the method, these commits and all arguments. `note_interruption` calls its method `interrupted`.
#[macro_export]
macro_rules! wrap_forge {
    ($wrapper:ty) => {
        $crate::wrap_forge! {
            $wrapper,
            {
                [commit] existing_paths(project: &ProjectRef, commit: &str, paths: &[PathQuery]) -> BTreeMap<String, ExistingFile>;
                [commit] list_folder(project: &ProjectRef, commit: &str, folder: &str, depth: Depth) -> Vec<FolderEntry>;
                [commit] read_file(project: &ProjectRef, commit: &str, path: &str, blob_id: &str) -> FileContent;
                [commit] read_many(project: &ProjectRef, commit: &str, files: &[(String, String)]) -> Vec<String>;
                [start, head] commits_between(project: &ProjectRef, start: &str, head: &str) -> Vec<Commit>;
                [tip] ancestors(project: &ProjectRef, tip: &str) -> Vec<Commit>;
                [head] commits_of_file(project: &ProjectRef, head: &str, path: &str, most: usize) -> Vec<Commit>;
                [before, after] changed_files(project: &ProjectRef, before: &str, after: &str) -> Vec<FileDifference>;
            },
            {
                target_head(project: &ProjectRef) -> String;
                ensure_commit(project: &ProjectRef, plan: &CommitPlan) -> CommitAnswer;
                ensure_merge_request(project: &ProjectRef, plan: &MergeRequestPlan) -> MergeRequestRef;
                arm_or_merge(project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> ArmAnswer;
                merge(project: &ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> MergeAnswer;
                disarm(project: &ProjectRef, iid: u64) -> MrFacts;
                withdraw(project: &ProjectRef, iid: u64) -> MrFacts;
                observe(project: &ProjectRef, branch: &str, iid: Option<u64>) -> Option<MrFacts>;
                objectors(project: &ProjectRef, iid: u64) -> Vec<String>;
                approvers(project: &ProjectRef, iid: u64) -> Vec<String>;
                has_opened(project: &ProjectRef, iid: u64) -> bool;
                merged_since(project: &ProjectRef, since: model::moment::Moment) -> Vec<MergedBranch>;
                activity(project: &ProjectRef, iid: u64) -> Option<String>;
                update_branch(project: &ProjectRef, iid: u64, head_sha: &str) -> Update;
                ensure_comment(project: &ProjectRef, iid: u64, comment: &Comment) -> ();
                merge_base(project: &ProjectRef, head_sha: &str, compared_sha: &str) -> Option<String>;
                target_contains(project: &ProjectRef, carried: &Carried) -> Containment;
                is_on_target(project: &ProjectRef, commit: &str) -> bool;
                target_health(project: &ProjectRef, commit: &str) -> TargetHealth;
                branch_checks(project: &ProjectRef, commit: &str) -> Vec<BranchCheck>;
                job_failure(project: &ProjectRef, facts: &MrFacts) -> JobFailure;
                job_output(project: &ProjectRef, facts: &MrFacts) -> Vec<JobOutput>;
                run_again(project: &ProjectRef, facts: &MrFacts) -> Rerun;
                open_with_prefix(project: &ProjectRef, prefix: &str) -> Vec<OpenMergeRequest>;
                branch_head(project: &ProjectRef, branch: &str) -> Option<String>;
                delete_branch(project: &ProjectRef, branch: &str) -> ();
                preflight(project: &ProjectRef) -> Preflight;
                ci_signs(project: &ProjectRef) -> CiSigns;
                token_term() -> TokenTerm;
            }
        }
    };
    (
        $wrapper:ty,
        { $([$($commit:ident),+] $read:ident($($input:ident: $input_kind:ty),*) -> $content:ty;)+ },
        { $($name:ident($($argument:ident: $kind:ty),*) -> $answer:ty;)+ }
    ) => {
        #[async_trait::async_trait]
        impl Forge for $wrapper {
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

            fn note_interruption(&self) {
                self.interrupted();
            }

            $(async fn $read(&self, $($input: $input_kind),*) -> ForgeResult<$content> {
                self.read_commits(stringify!($read), &[$($commit),+], &($($input),*), self.forge.$read($($input),*)).await
            })+

            $(async fn $name(&self, $($argument: $kind),*) -> ForgeResult<$answer> {
                self.call(self.forge.$name($($argument),*)).await
            })+
        }
    };
}
