//! A value that went away and came back has changed, so a change that was sent before does not replace it.

use local::gitlab::{Fault, FaultEffect};
use model::ids::OperationId;
use muster_tests::journey::Journey;
use pipeline::branch::follow_all;
use pipeline::settlement::Progress;
use serde_json::json;

use super::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::places::{file, order, push};
use crate::values::{SHOP, job};

/// Lands build 41, and returns build 42, which was sent while the file still had `v40`.
async fn waiting_behind_a_landed_build(journey: &Journey) -> OperationId {
    sent(journey, job(41, &[("tag", "v41")])).await;
    let batch = journey.world.claimed("first").await;
    let waiting = sent(journey, job(42, &[("tag", "v42")])).await;
    journey.settle_until(batch, Progress::Succeeded).await;
    waiting
}

#[tokio::test]
async fn a_waiting_build_does_not_replace_a_revert() {
    for later_commits in [0, 12] {
        let journey = shop().await;
        let waiting = waiting_behind_a_landed_build(&journey).await;
        let revert = by_hand(&journey, "main", &text("v40", "one")).await;
        for number in 0..later_commits {
            push(&journey, &[("notes.txt", &number.to_string())]).await;
        }
        assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
        assert_eq!(file(&journey, SHOP), text("v40", "one"));
    }
}

#[tokio::test]
async fn a_force_push_back_to_the_old_value_rejects_only_the_builds_before_it() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(41, &[("tag", "v41")])).await, "MERGED").await;
    let head = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    let waiting = sent(&journey, job(42, &[("tag", "v42")])).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    follow_all(&journey.relay).await;
    journey.forge.git(&["update-ref", "refs/heads/main", &head]).expect("a force-push");
    assert_ends(&journey, &waiting, "REJECTED changed_by_others: a force-push").await;
    assert_ends(&journey, &sent(&journey, job(43, &[("tag", "v43")])).await, "MERGED").await;
}

#[tokio::test]
async fn a_revert_counts_also_behind_the_merge_of_a_git_pull() {
    let journey = shop().await;
    journey.forge.push_as("ben", "local", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
    let waiting = waiting_behind_a_landed_build(&journey).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;
    put_commit(&journey, "local", &["local", "main"], "Merge");
    assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
}

/// Ben's checkout began at the noted head. So both parents of his merge lead there, and only its message says which one was `main`.
#[tokio::test]
async fn the_message_of_a_merge_says_which_parent_was_the_branch() {
    let stories = [
        ("Merge branch 'main' of git.example.com:acme/access", "side", "REJECTED changed_by_others"),
        ("Merge remote-tracking branch 'origin/main' into side", "side", "REJECTED changed_by_others"),
        ("Merge branch 'main' of git.example.com:acme/access", "main", "MERGED"),
        ("Merge branch 'main' into 'main'", "side", "MERGED"),
        ("Merge branch 'maintenance'", "side", "MERGED"),
    ];
    for (message, reverting, end) in stories {
        println!("{message}");
        let journey = shop().await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        // The first parent is `main` here, and the second one `side`.
        for branch in ["side", "main"] {
            journey.forge.push_as("ben", branch, &[("notes.txt", Some("x"))], branch).await.expect("a push");
        }
        for content in [text("hotfix", "one"), text("v40", "one")] {
            by_hand(&journey, reverting, &content).await;
        }
        put_commit(&journey, "main", &["main", "side"], message);

        assert_ends(&journey, &tag, end).await;
    }
}

#[tokio::test]
async fn two_commits_that_cancel_each_other_reject_only_a_change_of_their_key() {
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let replicas = sent(&journey, job(1, &[("replicas", "two")])).await;
    for content in [text("hotfix", "one"), text("v40", "one"), text("[v40", "one"), text("v40", "one")] {
        by_hand(&journey, "main", &content).await;
    }
    assert_ends(&journey, &tag, "REJECTED changed_by_others").await;
    assert_ends(&journey, &replicas, "MERGED").await;
    assert_eq!(file(&journey, SHOP), text("v40", "two"));
}

#[tokio::test]
async fn a_revert_counts_also_behind_many_commits() {
    // A replica that lacks the head lists nothing.
    for list_of_file in [None, Some(FaultEffect::json(500, "{}")), Some(FaultEffect::json(200, "[]"))] {
        let journey = shop().await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        let replicas = sent(&journey, job(1, &[("replicas", "two")])).await;
        by_hand(&journey, "main", &text("hotfix", "one")).await;
        let revert = by_hand(&journey, "main", &text("v40", "one")).await;
        for number in 0..14 {
            push(&journey, &[("notes.txt", &number.to_string())]).await;
        }
        if let Some(effect) = list_of_file {
            journey.forge.inject(Fault::new("GET", "shop.yaml&per_page=100", effect).times(1_000));
        }

        assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
        assert_ends(&journey, &replicas, "MERGED").await;
    }
}

/// GitHub and Gitea list only the side of a merge that has the merged file. The first story is a `git pull`, the second a merged branch.
#[tokio::test]
async fn a_revert_counts_also_if_the_list_of_its_file_omits_it() {
    for (path, parents) in [("notes.txt", ["side", "main"]), (SHOP, ["main", "side"])] {
        let journey = shop().await;
        let side = journey.forge.push_as("ben", "side", &[(path, Some(&text("v40", "two")))], "Work").await.expect("a push");
        push(&journey, &[("later.txt", "first")]).await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        by_hand(&journey, "main", &text("hotfix", "one")).await;
        let revert = by_hand(&journey, "main", &text("v40", "one")).await;
        put_commit(&journey, "side", &parents, "Merge");
        for number in 0..14 {
            push(&journey, &[("later.txt", &number.to_string())]).await;
        }

        list_only(&journey, &Vec::from_iter((path == SHOP).then_some(side.as_str())));
        assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
    }
}

fn merge_side(journey: &Journey) {
    put_commit(journey, "side", &["main", "side"], "Merge");
}

/// The list of the shop's file has only these commits and the first one, as on GitHub and Gitea.
fn list_only(journey: &Journey, commits: &[&str]) {
    let first = journey.forge.git(&["log", "--diff-filter=A", "--format=%H", "-1", "main", "--", SHOP]).expect("a commit");
    let listed = Vec::from_iter(
        commits.iter().chain([&first.as_str()]).map(|id| json!({ "id": id, "parent_ids": [], "message": "Work", "author_name": "ben" })),
    );
    journey.forge.inject(Fault::new("GET", "shop.yaml&per_page=100", FaultEffect::json(200, &json!(listed).to_string())).times(1_000));
}

async fn push_notes(journey: &Journey, count: usize) {
    for number in 0..count {
        push(journey, &[("later.txt", &number.to_string())]).await;
    }
}

#[tokio::test]
async fn a_revert_counts_also_behind_the_second_merge_of_one_branch() {
    for reverts_first in [true, false] {
        let journey = shop().await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
        if !reverts_first {
            merge_side(&journey);
        }
        by_hand(&journey, "main", &text("hotfix", "one")).await;
        let revert = by_hand(&journey, "main", &text("v40", "one")).await;
        push_notes(&journey, 1).await;
        if reverts_first {
            merge_side(&journey);
        }
        let side = by_hand(&journey, "side", &text("v40", "two")).await;
        merge_side(&journey);
        push_notes(&journey, 14).await;

        list_only(&journey, &[&side]);
        assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
    }
}

/// The list of the file has neither the merge nor the commit that it discards.
#[tokio::test]
async fn a_merge_that_discards_a_hotfix_is_a_revert() {
    for (discarded, end) in [(text("hotfix", "one"), "REJECTED changed_by_others"), (text("v40", "two"), "MERGED")] {
        let journey = shop().await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
        by_hand(&journey, "main", &discarded).await;
        merge_side(&journey);
        push_notes(&journey, 14).await;

        list_only(&journey, &[]);
        assert_ends(&journey, &tag, end).await;
    }
}

/// GitHub and Gitea do not follow a path through renames.
#[tokio::test]
async fn a_revert_at_another_path_counts_also_if_the_list_of_the_file_has_only_the_renames() {
    const STORE: &str = "access/apps/store.yaml";
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let first = text("v40", "one");
    let rename =
        async |from, to| journey.forge.push_as("dora", "main", &[(from, None), (to, Some(&first))], "Rename").await.expect("a push");
    let away = rename(SHOP, STORE).await;
    for tag in ["hotfix", "v40"] {
        push(&journey, &[(STORE, &text(tag, "one"))]).await;
    }
    let back = rename(STORE, SHOP).await;
    push_notes(&journey, 14).await;

    list_only(&journey, &[&back, &away]);
    assert_ends(&journey, &tag, "REJECTED changed_by_others: commit").await;
}

#[tokio::test]
async fn a_file_that_is_split_into_equal_ones_is_deleted_by_that_commit() {
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let first = text("v40", "one");
    let files = [(SHOP, None), ("access/apps/east.yaml", Some(first.as_str())), ("access/apps/west.yaml", Some(first.as_str()))];
    let split = journey.forge.push_as("dora", "main", &files, "Split the shop").await.expect("a push");
    push_notes(&journey, 1).await;

    assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {split} by dora")).await;
}

#[tokio::test]
async fn a_revert_counts_also_behind_a_full_page_of_its_file() {
    let journey = shop().await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;
    push_notes(&journey, 1).await;
    let mut page = Vec::new();
    for number in 0..30 {
        page.insert(0, by_hand(&journey, "main", &text("v40", &format!("r{number}"))).await);
    }

    list_only(&journey, &Vec::from_iter(page.iter().map(String::as_str)));
    assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
}

#[tokio::test]
async fn a_build_between_many_commits_to_other_files_rejects_no_change() {
    let journey = shop().await;
    let waiting = waiting_behind_a_landed_build(&journey).await;
    for number in 0..12 {
        push(&journey, &[("notes.txt", &number.to_string())]).await;
    }
    assert_ends(&journey, &waiting, "MERGED").await;
}

/// Moves `main` to a new commit with these files and parents, as a merge, a rebase or a cherry-pick does.
fn put_commit(journey: &Journey, files_of: &str, parents: &[&str], message: &str) {
    let tree = format!("{files_of}^{{tree}}");
    let mut arguments = vec!["-c", "user.name=ben", "-c", "user.email=ben@example.com", "commit-tree", &tree, "-m", message];
    arguments.extend(parents.iter().flat_map(|parent| ["-p", parent]));
    let commit = journey.forge.git(&arguments).expect("a commit");
    journey.forge.git(&["update-ref", "refs/heads/main", &commit]).expect("a push");
}

fn last_trailer(journey: &Journey) -> String {
    let log = journey.forge.git(&["log", "--format=%B", "main"]).expect("the messages");
    log.lines().find(|line| line.starts_with("Muster-Batch: ")).expect("a trailer").to_owned()
}

#[tokio::test]
async fn a_rebased_merge_rejects_a_waiting_build_only_if_it_has_another_value() {
    for (keeps_start, has_hotfix) in [(true, false), (false, false), (true, true), (false, true)] {
        let journey = shop().await;
        let start = journey.forge.git(&["rev-parse", "main"]).expect("a head");
        let waiting = waiting_behind_a_landed_build(&journey).await;
        let message = if keeps_start { last_trailer(&journey) } else { "Squash all commits".to_owned() };
        if has_hotfix {
            by_hand(&journey, "main", &text("hotfix", "one")).await;
        }
        put_commit(&journey, "main", keeps_start.then_some(start.as_str()).as_slice(), &message);
        // A merge that has lost its value or its trailer pauses the partition.
        follow_all(&journey.relay).await;
        order(&journey, "resume", json!({ "partition": "default" })).await;

        let (end, tag) = if has_hotfix { ("REJECTED changed_by_others", "hotfix") } else { ("MERGED", "v42") };
        assert_ends(&journey, &waiting, end).await;
        assert_eq!(file(&journey, SHOP), text(tag, "one"));
    }
}

#[tokio::test]
async fn a_cherry_pick_of_a_batch_that_the_branch_has_is_a_commit_by_hand() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(41, &[("tag", "v41")])).await, "MERGED").await;
    let (first_merge, trailer) = (journey.forge.git(&["rev-parse", "main"]).expect("a head"), last_trailer(&journey));
    sent(&journey, job(42, &[("tag", "v40")])).await;
    let batch = journey.world.claimed("second").await;
    let waiting = sent(&journey, job(43, &[("tag", "v43")])).await;
    journey.settle_until(batch, Progress::Succeeded).await;
    // A late event has changed the row of the first batch, so the round reads that batch too.
    journey.world.sql("UPDATE merge_batch SET updated_at = CURRENT_TIMESTAMP(6)", ()).await;

    put_commit(&journey, &first_merge, &["main"], &trailer);
    assert_ends(&journey, &waiting, "REJECTED changed_by_others").await;
    assert_eq!(file(&journey, SHOP), text("v41", "one"));
}

/// A force-push has removed the noted head, and the key has no history.
#[tokio::test]
async fn a_revert_counts_also_after_a_force_push() {
    for (away, end) in [(text("hotfix", "one"), "REJECTED changed_by_others: commit"), (text("v40", "two"), "MERGED")] {
        let journey = shop().await;
        push(&journey, &[("notes.txt", "A mistake.")]).await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.git(&["update-ref", "refs/heads/main", "main^"]).expect("a force-push");
        by_hand(&journey, "main", &away).await;
        by_hand(&journey, "main", &text("v40", "one")).await;

        assert_ends(&journey, &tag, end).await;
    }
}

#[tokio::test]
async fn a_force_push_that_repeats_older_commits_rejects_no_change() {
    for (tags, is_reworded, has_range) in
        [(["hotfix", "v40"], false, true), (["hotfix", "v40"], false, false), (["v38", "v39"], true, true)]
    {
        let journey = shop().await;
        let start = journey.forge.git(&["rev-parse", "main"]).expect("a head");
        push(&journey, &[("notes.txt", "A mistake.")]).await;
        let commit = async |tag, message: &str| {
            journey.forge.push_as("dora", "main", &[(SHOP, Some(&text(tag, "one")))], message).await.expect("a push");
        };
        for tag in tags {
            commit(tag, tag).await;
        }
        let build = sent(&journey, job(41, &[("tag", "v41")])).await;

        let noted = journey.forge.git(&["rev-parse", "main"]).expect("a head");
        journey.forge.git(&["update-ref", "refs/heads/main", &start]).expect("a force-push");
        for tag in tags {
            commit(tag, if is_reworded { "Set the tag" } else { tag }).await;
        }
        follow_all(&journey.relay).await;
        if !has_range {
            for range in [format!("..{noted}"), format!("{noted}..")] {
                journey.forge.inject(Fault::broken("GET", &range).times(1_000));
            }
        }
        assert_ends(&journey, &build, "MERGED").await;
    }
}

#[tokio::test]
async fn a_revert_after_a_force_push_counts_only_on_the_side_that_was_the_target_branch() {
    let pull = "Merge branch 'main' of git.example.com:acme/access";
    for (message, end) in [(pull, "REJECTED changed_by_others: commit"), ("Merge", "MERGED")] {
        let journey = shop().await;
        push(&journey, &[("notes.txt", "A mistake.")]).await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.git(&["update-ref", "refs/heads/main", "main^"]).expect("a force-push");
        journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
        by_hand(&journey, "main", &text("hotfix", "one")).await;
        by_hand(&journey, "main", &text("v40", "one")).await;
        put_commit(&journey, "side", &["side", "main"], message);

        assert_ends(&journey, &tag, end).await;
    }
}

/// The web editor of a forge gives each commit of a file the same message, as `by_hand` does.
#[tokio::test]
async fn a_revert_after_a_force_push_counts_also_with_the_message_of_a_removed_commit() {
    let journey = shop().await;
    by_hand(&journey, "main", &text("v40", "a mistake")).await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.git(&["update-ref", "refs/heads/main", "main^"]).expect("a force-push");
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;

    assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
}

#[tokio::test]
async fn a_revert_counts_also_below_the_copies_of_a_rebase() {
    for old_tag in ["test", "hotfix"] {
        let journey = shop().await;
        let start = journey.forge.git(&["rev-parse", "main"]).expect("a head");
        let come_and_go = async |tag| {
            by_hand(&journey, "main", &text(tag, "one")).await;
            by_hand(&journey, "main", &text("v40", "one")).await
        };
        come_and_go(old_tag).await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;

        journey.forge.git(&["update-ref", "refs/heads/main", &start]).expect("a force-push");
        push(&journey, &[("notes.txt", "The new base.")]).await;
        let revert = come_and_go("hotfix").await;
        come_and_go(old_tag).await;
        assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
    }
}

#[tokio::test]
async fn a_revert_in_a_file_that_a_force_push_renames_stops_only_a_change_of_its_key() {
    const STORE: &str = "access/apps/store.yaml";
    let journey = shop().await;
    push(&journey, &[("notes.txt", "A mistake.")]).await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    let replicas = sent(&journey, job(1, &[("replicas", "two")])).await;
    follow_all(&journey.relay).await;

    journey.forge.git(&["update-ref", "refs/heads/main", "main^"]).expect("a force-push");
    journey.forge.push_as("dora", "main", &[(SHOP, None), (STORE, Some(&text("v40", "one")))], "Rename").await.expect("a push");
    for tag in ["hotfix", "v40"] {
        push(&journey, &[(STORE, &text(tag, "one"))]).await;
    }
    assert_ends(&journey, &tag, "REJECTED changed_by_others").await;
    assert_ends(&journey, &replicas, "MERGED").await;
    assert_eq!(file(&journey, STORE), text("v40", "two"));
}

#[tokio::test]
async fn the_merge_of_an_old_branch_with_other_files_needs_no_long_search() {
    let journey = shop().await;
    journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 200);
    merge_side(&journey);
    follow_all(&journey.relay).await;

    let before = journey.relay.forge.calls();
    assert_ends(&journey, &tag, "MERGED").await;
    let calls = journey.relay.forge.calls() - before;
    assert!(calls < 100, "{calls}");
}

fn merge_side_after_old_date(journey: &Journey) {
    let mut git = std::process::Command::new("git");
    git.arg("--git-dir").arg(journey.forge.repository()).env("GIT_COMMITTER_DATE", "2020-01-01T00:00:00Z");
    let old = git.args("-c user.name=ben -c user.email=ben@example.com commit-tree main^{tree} -p main -m Old".split(' ')).output();
    let old = String::from_utf8(old.expect("git runs").stdout).expect("an id");
    put_commit(journey, "main", &[old.trim(), "side"], "Merge");
}

/// GitLab's list reaches the commit that has copied the file, and then shows only the commits of the original.
#[tokio::test]
async fn a_revert_in_a_copied_file_counts_also_behind_a_commit_with_an_old_date() {
    let journey = Journey::new().await;
    push(&journey, &[("original.yaml", &text("v40", "one"))]).await;
    push(&journey, &[(SHOP, &text("v40", "one"))]).await;
    let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;
    push_notes(&journey, 14).await;
    merge_side_after_old_date(&journey);

    assert_ends(&journey, &tag, &format!("REJECTED changed_by_others: commit {revert} by dora")).await;
}

/// Git lists by date. So the merged branch leads it to the old commits of the file, before it passes the commit from 2020.
#[tokio::test]
async fn a_revert_counts_also_behind_a_commit_with_an_old_date() {
    let rejected = "REJECTED changed_by_others: commit";
    let stories = [(100, 14, "hotfix", rejected), (0, 1_100, "hotfix", rejected), (0, 1_100, "v40", "MERGED")];
    for (old_commits, later_commits, away, end) in stories {
        println!("{old_commits} {later_commits} {away}");
        let journey = shop().await;
        for number in 0..old_commits {
            by_hand(&journey, "main", &text("v40", &format!("r{}", number % 2))).await;
        }
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
        by_hand(&journey, "main", &text(away, "two")).await;
        by_hand(&journey, "main", &text("v40", "one")).await;
        muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", later_commits);

        merge_side_after_old_date(&journey);
        assert_ends(&journey, &tag, end).await;
    }
}

#[tokio::test]
async fn a_branch_from_the_noted_head_hides_no_revert_behind_a_cut_list() {
    let rejected = "REJECTED changed_by_others: commit";
    let merge = (["main", "side"], "Merge");
    let pull = (["side", "main"], "Merge branch 'main' of git.example.com:acme/access");
    for ((parents, message), reverting, end) in [(merge, "main", rejected), (merge, "side", "MERGED"), (pull, "main", rejected)] {
        println!("{parents:?} {reverting}");
        let journey = shop().await;
        let tag = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.git(&["branch", "side", "main"]).expect("a branch");
        by_hand(&journey, reverting, &text("hotfix", "one")).await;
        by_hand(&journey, reverting, &text("v40", "one")).await;
        muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 1_300);
        journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
        put_commit(&journey, "side", &parents, message);

        assert_ends(&journey, &tag, end).await;
    }
}
