//! The list of a forge's calls, for types that pass each call on to another forge.

/// Writes all asynchronous methods of [`Forge`](super::Forge). The body of each is `$through!(self, method(arguments))`.
#[macro_export]
macro_rules! forward_forge_calls {
    ($through:ident) => {
        $crate::forward_forge_calls! {
            $through:
            target_head(project: &$crate::forge::ProjectRef) -> String;
            existing_paths(project: &$crate::forge::ProjectRef, commit: &str, paths: &[$crate::forge::PathQuery])
                -> std::collections::BTreeMap<String, $crate::forge::ExistingFile>;
            list_folder(project: &$crate::forge::ProjectRef, commit: &str, folder: &str, depth: $crate::forge::Depth)
                -> Vec<$crate::forge::FolderEntry>;
            read_file(project: &$crate::forge::ProjectRef, commit: &str, path: &str, blob_id: &str) -> $crate::forge::FileContent;
            ensure_commit(project: &$crate::forge::ProjectRef, plan: &$crate::forge::CommitPlan) -> $crate::forge::CommitAnswer;
            ensure_merge_request(project: &$crate::forge::ProjectRef, plan: &$crate::forge::MergeRequestPlan)
                -> $crate::forge::MergeRequestRef;
            arm_or_merge(project: &$crate::forge::ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> $crate::forge::ArmAnswer;
            merge(project: &$crate::forge::ProjectRef, iid: u64, head_sha: &str, merge_message: &str) -> $crate::forge::MergeAnswer;
            disarm(project: &$crate::forge::ProjectRef, iid: u64) -> $crate::forge::MrFacts;
            withdraw(project: &$crate::forge::ProjectRef, iid: u64) -> $crate::forge::MrFacts;
            observe(project: &$crate::forge::ProjectRef, branch: &str, iid: Option<u64>) -> Option<$crate::forge::MrFacts>;
            target_contains(project: &$crate::forge::ProjectRef, carried: &$crate::forge::Carried) -> $crate::forge::Containment;
            is_on_target(project: &$crate::forge::ProjectRef, commit: &str) -> bool;
            target_health(project: &$crate::forge::ProjectRef, commit: &str) -> $crate::forge::TargetHealth;
            job_failure(project: &$crate::forge::ProjectRef, facts: &$crate::forge::MrFacts) -> $crate::forge::JobFailure;
            run_again(project: &$crate::forge::ProjectRef, facts: &$crate::forge::MrFacts) -> $crate::forge::Rerun;
            open_with_prefix(project: &$crate::forge::ProjectRef, prefix: &str) -> Vec<$crate::forge::OpenMergeRequest>;
            delete_branch(project: &$crate::forge::ProjectRef, branch: &str) -> ();
            preflight(project: &$crate::forge::ProjectRef) -> $crate::forge::Preflight;
            token_term() -> $crate::forge::TokenTerm;
        }
    };
    ($through:ident: $($method:ident($($name:ident: $kind:ty),*) -> $answer:ty;)+) => {
        $(async fn $method(&self, $($name: $kind),*) -> $crate::forge::Answer<$answer> {
            $through!(self, $method($($name),*))
        })+
    };
}
