//! History, numbers and holds stay on their branch.

use super::moved_files;
use crate::values::recording::*;

async fn done(journey: &Journey, action: &str, fields: Value) {
    let answer = crate::places::order(journey, action, fields).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
}

async fn move_to(journey: &Journey, branch: &str) {
    done(journey, "set_partition", json!({ "partition": "default", "target_branch": branch })).await;
}

/// The numbers of holds, of rows in Deploys, and of changes in the history.
async fn counts(journey: &Journey) -> [usize; 3] {
    let holds = shared::read::marks::holds(&journey.relay.store).await.expect("an answer");
    let values = get(&journey.world, "/values", "").await;
    [holds.len(), values["rows"].as_array().expect("rows").len(), history(journey).await.len()]
}

#[tokio::test]
async fn a_partition_leaves_them_on_its_branch_and_a_rename_keeps_them() {
    let journey = shop().await;
    done(&journey, "set_partition", json!({ "partition": "default", "max_requests": 7 })).await;
    journey.forge.git(&["branch", "next", "main"]).expect("a branch");
    landed(&journey, job(41, &[("tag", "v41")])).await;
    // This build changes nothing, so only its mark has its branch.
    landed(&journey, job(42, &[("tag", "v41")])).await;
    let held = landed(&journey, hold(&[("tag", "held")])).await;
    move_to(&journey, "next").await;
    assert_eq!(counts(&journey).await, [0, 0, 0]);
    assert!(shared::read::marks::holds_of(&journey.relay.store, &held).await.expect("an answer").is_empty());
    landed(&journey, job(1, &[("tag", "n1")])).await;
    assert_eq!(history(&journey).await, ["tag v40 n1"]);

    move_to(&journey, "main").await;
    assert_eq!(history(&journey).await, ["tag v41 held", "tag v40 v41"]);
    journey.forge.git(&["branch", "-m", "main", "trunk"]).expect("a new name");
    move_to(&journey, "trunk").await;
    assert_eq!(counts(&journey).await, [1, 1, 2]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn unread_commits_follow_a_new_name_and_leave_no_path_on_a_left_branch() {
    use super::moved_files::{STORE, held, move_file};

    let journey = shop().await;
    journey.forge.git(&["branch", "next", "main"]).expect("a branch");
    landed(&journey, hold(&[("tag", "held")])).await;
    let read_head = async |branch: &str| {
        let project = pipeline::forge::ProjectRef::new("acme/access", Some(forge::PROJECT_ID), branch);
        pipeline::branch::head(&journey.relay, &project).await.expect("a head");
    };
    move_file(&journey, SHOP, STORE, "held").await;
    read_head("main").await;
    journey.forge.git(&["branch", "-m", "main", "trunk"]).expect("a new name");
    move_to(&journey, "trunk").await;
    assert_eq!(held(&journey).await, format!("default {STORE}"));

    journey.forge.push_as("dora", "trunk", &[(STORE, Some("tag: later\n"))], "Edit").await.expect("a push");
    read_head("trunk").await;
    move_to(&journey, "next").await;
    assert_eq!(journey.world.rows::<String>("SELECT kind FROM unread_work WHERE target_branch = 'trunk'", ()).await, ["all_files"]);
}

#[tokio::test]
async fn a_renamed_branch_keeps_the_moves_of_its_files() {
    let journey = shop().await;
    done(&journey, "set_partition", json!({ "partition": "default", "max_requests": 7 })).await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    moved_files::move_file(&journey, SHOP, moved_files::STORE, "v41").await;
    pipeline::branch::follow_all(&journey.relay).await;

    journey.forge.git(&["branch", "-m", "main", "trunk"]).expect("a new name");
    move_to(&journey, "trunk").await;
    assert_eq!(get(&journey.world, "/values/history", &format!("path={SHOP}")).await["moved_to"], moved_files::STORE);
}

#[tokio::test]
async fn a_folder_that_was_split_off_keeps_its_history_when_its_first_partition_moves() {
    let journey = shop().await;
    journey.forge.git(&["branch", "next", "main"]).expect("a branch");
    landed(&journey, hold(&[("tag", "held")])).await;
    done(&journey, "split_partition", json!({ "partition": "apps", "folders": ["access/apps/"] })).await;
    done(&journey, "set_target", json!({ "target_key": "apps", "partition": "apps" })).await;
    move_to(&journey, "next").await;
    assert_eq!(counts(&journey).await, [1, 1, 0]);
    assert_eq!(get(&journey.world, "/values/history", &format!("path={SHOP}&target=apps")).await["changes"][0]["new"], "held");
}
