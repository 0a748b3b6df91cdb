//! A repository with "Automatically delete head branches".

use adapters::forge::ForgeKind;

use super::as_user;
use crate::late_runner::{Meanwhile, wakes_up};

async fn opens_second_pull_request(call: &'static str, meanwhile: Meanwhile) -> bool {
    let tested = as_user().await;
    tested.github().await.deletes_merged_branches = true;
    assert_eq!(tested.forge.preflight(&tested.project).await.expect("an answer").problems, [""; 0]);
    Box::pin(wakes_up(&tested, ForgeKind::GitHub, call, meanwhile)).await
}

#[tokio::test]
async fn a_branch_that_a_late_runner_makes_again_gets_no_pull_request_and_is_deleted() {
    for meanwhile in [Meanwhile::Merged, Meanwhile::EndedWithoutBranch] {
        assert!(!opens_second_pull_request("/git/refs {", meanwhile).await, "{meanwhile:?}");
    }
}

#[tokio::test]
async fn a_late_runner_finds_the_merged_pull_request_of_a_restored_branch() {
    assert!(!opens_second_pull_request("query Pulls", Meanwhile::EndedWithBranch).await);
}

#[tokio::test]
async fn a_late_runner_opens_a_second_pull_request_only_for_a_restored_branch() {
    assert!(!opens_second_pull_request("mutation Open", Meanwhile::Merged).await);
    assert!(opens_second_pull_request("mutation Open", Meanwhile::EndedWithBranch).await);
}
