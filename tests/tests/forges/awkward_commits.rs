//! Commits that Gitea has in Git, but cannot show in its API.

use std::path::Path;
use std::process::Command;
use std::sync::atomic::{AtomicBool, Ordering};

use local::gitea::{TARGET_BRANCH, User};
use pipeline::forge::ProjectRef;

use crate::gateway::{self, Call};
use crate::site::Site;

const AFTER_YEAR_9999: &str = "@300000000000 +0000";

/// A person pushes an empty commit. `variable` says which of its dates is far in the future.
fn push_from_the_future(site: &Site, variable: &str) {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let header = format!("http.extraHeader=Authorization: token {}", site.repository.gitea().token(User::Person));
    let settings = ["-c", &header, "-c", "user.name=Person", "-c", "user.email=person@example.com", "-c", "http.proxy="];
    let url = site.repository.url();
    for words in [["clone", url.as_str(), "."], ["commit", "--allow-empty", "--message=Later"], ["push", "origin", TARGET_BRANCH]] {
        let done = Command::new("git").current_dir(&folder).env(variable, AFTER_YEAR_9999).args(settings).args(words).output();
        assert!(done.as_ref().is_ok_and(|done| done.status.success()), "{done:?}");
    }
}

/// Adds a branch without a push. Gitea may run as another user, and the folders of a ref's own file would not belong to that user.
fn write_ref(repository: &Path, branch: &str, commit: &str) {
    let file = repository.join("packed-refs");
    let packed = std::fs::read_to_string(&file).unwrap_or_default();
    // Without its header, Git does not assume that the file is sorted.
    let others: String = packed.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect();
    std::fs::write(file, format!("{others}{commit} refs/heads/{branch}\n")).expect("the file can be written");
}

#[tokio::test]
async fn a_batch_whose_branch_gitea_does_not_list_is_made_again() {
    let mut site = Site::new().await;
    // A call that is cut off before Gitea's hook leaves a branch that only Git has. This commit stands for its head.
    let left_commit = site.repository.push(TARGET_BRANCH, "Not of the batch", &[("left.txt", Some("x"))]).await.expect("a commit");
    let start = site.repository.git(&["rev-parse", &format!("{left_commit}^")]).await.expect("its parent");
    site.repository.force_push(&start).await.expect("a push");
    let repository = site.repository.path();
    let is_first = AtomicBool::new(true);
    gateway::install(&mut site, move |_, body| {
        let Some(branch) = body["new_branch"].as_str() else { return Call::Answered };
        if !is_first.swap(false, Ordering::SeqCst) {
            return Call::Answered;
        }
        write_ref(&repository, branch, &left_commit);
        Call::Lost
    })
    .await;

    site.grant("ann").await;
    site.finish().await;
    assert_eq!(site.codes().await, ["commit_unfinished"]);
    site.assert_landed(&["ann"]).await;
    site.clean_up().await;
}

#[tokio::test]
async fn a_commit_after_the_year_9999_stops_no_batch() {
    let site = Site::new().await;
    site.grant("ann").await;
    site.opened().await;
    push_from_the_future(&site, "GIT_COMMITTER_DATE");
    site.finish().await;
    site.grant("bob").await;
    site.finish().await;
    assert_eq!(site.codes().await, [""; 0]);
    site.assert_landed(&["ann", "bob"]).await;

    // With this date at its head, Gitea says nothing about a branch and its protection.
    push_from_the_future(&site, "GIT_AUTHOR_DATE");
    let project = ProjectRef::new(site.repository.project(), None, TARGET_BRANCH);
    let error = site.relay.forge.preflight(&project).await.expect_err("there is no answer");
    assert!(error.to_string().contains("push another commit"), "{error}");
}
