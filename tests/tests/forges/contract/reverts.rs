//! A revert counts also if the list of its file omits it, and the usual list of the branch does not reach it.

use adapters::forge::ForgeKind;
use muster_tests::deadline::until;
use muster_tests::forge::{TestForge, add_empty_commits};
use serde_json::json;

use super::reviewers::SHOP;
use crate::handlers::Handlers;

fn text(tag: &str, replicas: &str) -> String {
    format!("tag: {tag}\n\n# Set by people.\n\nreplicas: {replicas}\n")
}

/// A change of `tag` waits. A person sets `away` and brings the old text back. Then a branch with other replicas is merged, and more
/// commits follow. Returns the message of the rejection, or `None` if the change gets a merge request.
async fn rejection(kind: ForgeKind, away: &str) -> Option<String> {
    let tested = TestForge::new(kind).await;
    let start = tested.push("main", &[(SHOP, Some(&text("v40", "one")))]).await;
    let muster = Handlers::new(&tested).await;
    muster.order("pause", json!({ "partition": "default" })).await;
    let change = muster.world.admitted(muster_tests::set("shop", &[("tag", "v41")])).await;
    assert_eq!(muster.round().await["outcome"], "paused");

    tested.push("main", &[(SHOP, Some(away))]).await;
    let revert = tested.push("main", &[(SHOP, Some(&text("v40", "one")))]).await;
    let tree = format!("{}^{{tree}}", tested.push("main", &[(SHOP, Some(&text("v40", "two")))]).await);
    let commit_tree = ["-c", "user.name=ben", "-c", "user.email=ben@example.com", "commit-tree", &tree, "-m", "Scale the shop"];
    let side = tested.git(&[&commit_tree[..], &["-p", &start]].concat()).await;
    let merge = tested.git(&[&commit_tree[..], &["-p", &revert, "-p", side.trim()]].concat()).await;
    let repository = tested.git(&["rev-parse", "--absolute-git-dir"]).await;
    add_empty_commits(repository.trim().as_ref(), merge.trim(), 1_100);
    tested.push("main", &[("notes.txt", Some("later"))]).await;

    muster.order("resume", json!({ "partition": "default" })).await;
    until("a rejection or a merge request", async || {
        muster.round().await;
        let has_merge_request = muster.active().await.is_some_and(|batch| batch.mr_iid.is_some());
        (has_merge_request || muster.status_of(&change).await == "REJECTED").then_some(())
    })
    .await;
    muster.world.scalar("SELECT message FROM operation WHERE operation_id = ?", (&change,)).await
}

pub async fn a_revert_behind_a_merge_and_a_thousand_commits_stays(kind: ForgeKind) {
    let said = rejection(kind, &text("hotfix", "one")).await;
    assert!(
        said.as_ref().is_some_and(|said| said.starts_with("commit ") && said.contains("changed access/apps/shop.yaml tag")),
        "{said:?}"
    );

    assert_eq!(rejection(kind, &text("v40", "many")).await, None);
}
