//! Commits of others in the history.

use model::decide::values::Kept;
use shared::read::values::current::{self, CurrentRow};
use shared::transactions::values::record_commits::{ChangedKey, FileCommit, RecordCommits, RecordCommitsOutcome};

use crate::values::recording::*;

/// What Deploys shows of the tag after a sweep: its value, its author and its commit.
async fn shown(journey: &Journey) -> Value {
    journey.sweep().await;
    let present = &get(&journey.world, "/values", "search=tag").await["rows"][0]["values"][0];
    json!([present["value"], present["by"], present["commit"]])
}

fn git(journey: &Journey, words: &[&str]) -> String {
    journey.forge.git(words).expect("git")
}

#[tokio::test]
async fn each_commit_that_changes_a_known_key_is_recorded_once_with_its_author() {
    let journey = shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    let merged = git(&journey, &["rev-parse", "main"]);
    let undone = by_hand(&journey, "main", &text("v40", "one")).await;
    push(&journey, &[("notes.txt", "between")]).await;
    let hotfix = journey.forge.push_as("emil", "main", &[(SHOP, Some(text("hot", "one").as_str()))], "Repair").await.expect("a push");
    by_hand(&journey, "main", &text("hot", "two")).await;
    for _ in 0..2 {
        assert_eq!(shown(&journey).await, json!(["hot", "emil", hotfix]));
        assert_eq!(history(&journey).await, ["tag v40 hot", "tag v41 v40", "tag v40 v41"]);
        // The reader has stopped before it moved the position.
        journey.world.sql("UPDATE branch_position SET head_sha = ?", (&merged,)).await;
    }
    let entry = &get(&journey.world, "/values/history", &format!("path={SHOP}")).await["changes"][1];
    assert_eq!(json!([entry["by"], entry["merge_sha"], entry["operation_id"]]), json!(["dora", undone, null]));

    let secret = by_hand(&journey, "main", &text("ENC[cipher]", "two")).await;
    assert_eq!(shown(&journey).await, json!([null, "dora", secret]));
    let deleted = journey.forge.push_as("dora", "main", &[(SHOP, None)], "Remove").await.expect("a push");
    assert_eq!(shown(&journey).await, json!(["(none)", "dora", deleted]));
    assert_eq!(crate::places::order(&journey, "forget", json!({ "subject_id": "emil" })).await["outcome"], "done");
    assert_eq!(journey.world.count("value_change WHERE author = 'emil' OR new_value LIKE '%cipher%'").await, 0);
}

#[tokio::test]
async fn a_commit_follows_a_merge_that_is_not_settled_yet() {
    let journey = shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    let operation = sent(&journey, job(42, &[("tag", "v42")])).await;
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    deadline::until("the merge", async || journey.file_on_main(SHOP).filter(|text| text.contains("v42"))).await;
    let undone = by_hand(&journey, "main", &text("v41", "one")).await;
    let partition = shared::read::partitions::partitions(&journey.relay.store).await.expect("an answer").remove(0);
    pipeline::branch::follow(&journey.relay, &pipeline::forge::ProjectRef::of(&partition.settings)).await.expect("a head");
    journey.sweep().await;
    assert_ends(&journey, &operation, "MERGED").await;
    assert_eq!(shown(&journey).await, json!(["v41", "dora", undone]));
    assert_eq!(history(&journey).await, ["tag v42 v41", "tag v41 v42", "tag v40 v41"]);
}

#[tokio::test]
async fn the_history_follows_a_force_push_and_its_repair() {
    let journey = shop().await;
    let start = git(&journey, &["rev-parse", "main"]);
    landed(&journey, job(41, &[("tag", "v41")])).await;
    let merged = git(&journey, &["rev-parse", "main"]);
    git(&journey, &["update-ref", "refs/heads/main", &start]);
    assert_eq!(shown(&journey).await, json!(["v40", null, start]));
    journey.world.age(1).await;
    journey.sweep().await;
    git(&journey, &["update-ref", "refs/heads/main", &merged]);
    assert_eq!(shown(&journey).await[0], "v41");

    git(&journey, &["update-ref", "refs/heads/main", &start]);
    let amended = by_hand(&journey, "main", &text("amended", "one")).await;
    push(&journey, &[("notes.txt", "after")]).await;
    assert_eq!(shown(&journey).await, json!(["amended", "dora", amended]));
    assert_eq!(history(&journey).await, ["tag v41 amended", "tag v40 v41", "tag v41 v40", "tag v40 v41"]);
}

#[tokio::test]
async fn a_copied_trailer_a_broken_version_and_a_short_absence_leave_a_true_history() {
    let journey = shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    journey.sweep().await;
    let message = git(&journey, &["log", "-1", "--format=%B", "main^2"]);
    by_hand(&journey, "main", &text("v40", "one")).await;
    journey.forge.push_as("dora", "main", &[(SHOP, Some(text("v41", "one").as_str()))], &message).await.expect("a cherry-pick");
    by_hand(&journey, "main", &text("v41", "two")).await;
    assert_eq!(shown(&journey).await[0], "v41");

    by_hand(&journey, "main", &text("[v42", "two")).await;
    assert_eq!(shown(&journey).await[0], "v41");
    by_hand(&journey, "main", &text("v42", "two")).await;
    journey.forge.push_as("dora", "main", &[(SHOP, None)], "Remove").await.expect("a push");
    by_hand(&journey, "main", &text("v43", "two")).await;
    journey.sweep().await;
    assert_eq!(history(&journey).await, ["tag v42 v43", "tag v41 v42", "tag v40 v41", "tag v41 v40", "tag v40 v41"]);
}

#[tokio::test]
async fn the_head_decides_if_an_open_batch_merges_after_a_force_push_or_a_revert() {
    for is_forced in [true, false] {
        let journey = shop().await;
        landed(&journey, job(41, &[("tag", "v41")])).await;
        let before = git(&journey, &["rev-parse", "main"]);
        by_hand(&journey, "main", &text("hot", "one")).await;
        journey.forge.set_pipeline(local::gitlab::PipelinePlan::Hang);
        let operation = sent(&journey, job(42, &[("tag", "v42")])).await;
        journey.armed(journey.claimed().await).await;
        if is_forced {
            git(&journey, &["update-ref", "refs/heads/main", &before]);
        } else {
            by_hand(&journey, "main", &text("other", "one")).await;
            pipeline::branch::follow_all(&journey.relay).await;
            by_hand(&journey, "main", &text("hot", "one")).await;
        }
        pipeline::branch::follow_all(&journey.relay).await;
        assert!(journey.forge.merge_as(2, "dora").await.expect("a merge"));
        assert_ends(&journey, &operation, "MERGED").await;
        assert_eq!(shown(&journey).await[0], "v42", "{is_forced}");
        if is_forced {
            assert_eq!(history(&journey).await[..3], ["tag hot v42", "tag v41 hot", "tag hot v41"]);
        }
    }
}

#[tokio::test]
async fn a_slower_reader_records_nothing() {
    let journey = shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    journey.sweep().await;
    let head = git(&journey, &["rev-parse", "main"]);
    let rows = current::of_files(&journey.relay.store, &[SHOP].into()).await.expect("an answer");
    for (read_head, sha, expected) in [
        ("older", "a", RecordCommitsOutcome::PositionMoved),
        (head.as_str(), "b", RecordCommitsOutcome::Recorded),
        (head.as_str(), "b", RecordCommitsOutcome::Recorded),
        (head.as_str(), "c", RecordCommitsOutcome::Preempted),
    ] {
        let key = ChangedKey {
            earlier: rows[0].id(),
            old_sha: None,
            old: Kept::Value(json!("v41")),
            new: Kept::Value(json!(sha)),
            is_hold: false,
        };
        let transaction = RecordCommits {
            seen_at: None,
            project: "acme/access".into(),
            branch: "main".into(),
            read_head: Some(read_head.into()),
            read_rows: rows.iter().map(CurrentRow::id).collect(),
            commits: vec![FileCommit { path: SHOP.into(), sha: sha.into(), author: None, after: rows[0].batch_id, keys: vec![key] }],
        };
        assert_eq!(journey.world.run(&transaction).await, expected, "{sha}");
    }
    assert_eq!(journey.world.count("value_change").await, 2);
}
