//! GitHub's list of a file can omit a revert, so only the commits of the branch can rule it out.

use adapters::forge::ForgeKind;

use crate::contract::reverts::{rejection, text};

#[tokio::test]
async fn a_doubt_behind_more_commits_than_a_search_reads_is_named() {
    let said = rejection(ForgeKind::GitHub, &text("hotfix", "one"), 3_100).await;
    assert!(said.as_ref().is_some_and(|said| said.contains("Muster could not search all commits")), "{said:?}");
}
