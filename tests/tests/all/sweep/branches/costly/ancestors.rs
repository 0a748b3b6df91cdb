//! If the forge does not list a range of commits, the ancestors of the head show a value that came and went between two reads.

use local::gitlab::{Fault, FaultEffect, PipelinePlan};
use model::ids::OperationId;
use muster_tests::journey::{Journey, stop_at};
use pipeline::past::Pages;
use pipeline::settlement::Progress;
use serde_json::json;

use crate::places::push;
use crate::sweep::branches::{break_list, follow, git, main_branch, pass_pipeline, skip_list};
use crate::values::costly::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::values::{SHOP, job};

const STORE: &str = "access/apps/store.yaml";
const REJECTED: &str = "REJECTED changed_by_others";

type Files<'f> = &'f [(&'f str, Option<&'f str>)];

/// The tag of the shop is `v40`, and has no history.
async fn waiting_build() -> (Journey, OperationId) {
    let journey = shop().await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    break_list(&journey, &follow(&journey).await);
    (journey, build)
}

async fn commit(journey: &Journey, files: Files<'_>) {
    journey.forge.push_as("dora", "main", files, "Change the shop").await.expect("a push");
}

#[tokio::test]
async fn a_revert_between_two_reads_stops_a_build_and_is_named() {
    let (journey, build) = waiting_build().await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;
    by_hand(&journey, "main", &text("v40", "two")).await;
    skip_list(&journey).await;

    assert_ends(&journey, &build, &format!("{REJECTED}: commit {revert} by dora changed {SHOP} tag")).await;
}

#[tokio::test]
async fn only_another_value_or_a_deletion_stops_a_build() {
    let (first, other_key) = (text("v40", "one"), text("v40", "two"));
    let stories: [(Files<'_>, &str); 4] = [
        (&[(SHOP, Some(&other_key))], "MERGED"),
        (&[(SHOP, Some("tag: [\n"))], "MERGED"),
        (&[(SHOP, None), (STORE, Some(&first))], "MERGED"),
        (&[(SHOP, None)], REJECTED),
    ];
    for (away, end) in stories {
        println!("{away:?}");
        let (journey, build) = waiting_build().await;
        commit(&journey, away).await;
        let mut back = vec![(SHOP, Some(first.as_str()))];
        back.extend(away.iter().skip(1).map(|(path, _)| (*path, None)));
        commit(&journey, &back).await;
        skip_list(&journey).await;

        assert_ends(&journey, &build, end).await;
    }
}

/// No stored move has the path in the middle.
#[tokio::test]
async fn only_a_revert_of_its_key_stops_a_build_while_the_file_has_another_name() {
    const MIDDLE: &str = "access/apps/middle.yaml";
    for (last_path, renames_with_edit, later_commits) in [(SHOP, false, 0), (SHOP, false, 14), (STORE, false, 14), (STORE, true, 0)] {
        for (away, end) in [(text("hotfix", "one"), REJECTED), (text("v40", "two"), "MERGED")] {
            println!("{last_path} {renames_with_edit} {later_commits} {end}");
            let (journey, build) = waiting_build().await;
            let first = text("v40", "one");
            commit(&journey, &[(SHOP, None), (MIDDLE, Some(if renames_with_edit { &away } else { &first }))]).await;
            if !renames_with_edit {
                commit(&journey, &[(MIDDLE, Some(&away))]).await;
            }
            commit(&journey, &[(MIDDLE, Some(&first))]).await;
            commit(&journey, &[(MIDDLE, None), (last_path, Some(&first))]).await;
            for number in 0..later_commits {
                push(&journey, &[("notes.txt", &number.to_string())]).await;
            }
            skip_list(&journey).await;

            assert_ends(&journey, &build, end).await;
        }
    }
}

#[tokio::test]
async fn each_file_of_a_folder_that_is_renamed_twice_keeps_its_own_values() {
    for (reverting, end) in [("shop", REJECTED), ("zoo", "MERGED")] {
        let journey = Journey::new().await;
        let path = |folder: &str, name: &str| format!("access/{folder}/{name}/values.yaml");
        let content = |name: &str, tag: &str, replicas: &str| format!("image: {name}\n{}", text(&format!("{name}-{tag}"), replicas));
        let put = async |from: Option<&str>, to: &str, replicas: &str| {
            let mut files = Vec::new();
            for name in ["shop", "zoo"] {
                files.extend(from.map(|from| (path(from, name), None)));
                files.push((path(to, name), Some(content(name, "1", replicas))));
            }
            commit(&journey, &Vec::from_iter(files.iter().map(|(path, text)| (path.as_str(), text.as_deref())))).await;
        };
        put(None, "apps", "one").await;
        let request = muster_tests::set("shop/values", &[("tag", "shop-2")]);
        let build = sent(&journey, request).await;
        break_list(&journey, &follow(&journey).await);

        put(Some("apps"), "charts", "two").await;
        for tag in ["hotfix", "1"] {
            commit(&journey, &[(&path("charts", reverting), Some(&content(reverting, tag, "two")))]).await;
        }
        put(Some("charts"), "deploy", "one").await;
        skip_list(&journey).await;
        assert_ends(&journey, &build, end).await;
    }
}

#[tokio::test]
async fn a_revert_to_the_value_of_the_build_does_not_reject_it() {
    let (journey, build) = waiting_build().await;
    for tag in ["hotfix", "v41"] {
        by_hand(&journey, "main", &text(tag, "one")).await;
    }
    skip_list(&journey).await;

    assert_ends(&journey, &build, "MERGED").await;
}

#[tokio::test]
async fn a_merged_branch_with_an_older_value_stops_no_build() {
    let journey = shop().await;
    git(&journey, &["branch", "side", "main"]);
    by_hand(&journey, "main", &text("v39", "one")).await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    let start = follow(&journey).await;
    break_list(&journey, &start);

    let side = by_hand(&journey, "side", &text("v40", "two")).await;
    let merged = by_hand(&journey, "main", &text("v39", "two")).await;
    let merge = git(&journey, &["commit-tree", &format!("{merged}^{{tree}}"), "-p", &start, "-p", &side, "-m", "Merge"]);
    git(&journey, &["update-ref", "refs/heads/main", merge.trim()]);
    skip_list(&journey).await;

    assert_ends(&journey, &build, "MERGED").await;
}

/// The branch of the merge began more than a page before the noted head.
#[tokio::test]
async fn a_value_that_came_and_went_counts_only_on_the_side_that_was_the_target_branch() {
    let pull = "Merge branch 'main' of git.example.com:acme/access";
    let stories = [
        ("side", ["main", "side"], "Merge", "MERGED"),
        ("main", ["main", "side"], "Merge", REJECTED),
        ("main", ["side", "main"], pull, REJECTED),
    ];
    for (reverting, [first, second], message, end) in stories {
        println!("{reverting} {message}");
        let journey = shop().await;
        journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
        muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 250);
        let build = sent(&journey, job(41, &[("tag", "v41")])).await;
        break_list(&journey, &follow(&journey).await);

        for tag in ["hotfix", "v40"] {
            by_hand(&journey, reverting, &text(tag, "one")).await;
        }
        let merge = git(&journey, &["commit-tree", "side^{tree}", "-p", first, "-p", second, "-m", message]);
        git(&journey, &["update-ref", "refs/heads/main", merge.trim()]);
        skip_list(&journey).await;

        assert_ends(&journey, &build, end).await;
    }
}

#[tokio::test]
async fn a_revert_of_the_build_before_stops_the_next_one_also_if_its_value_returns() {
    let journey = shop().await;
    sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;
    let second = sent(&journey, job(42, &[("tag", "v42")])).await;
    break_list(&journey, &follow(&journey).await);
    pass_pipeline(&journey, batch).await;

    for tag in ["v40", "v41"] {
        by_hand(&journey, "main", &text(tag, "one")).await;
    }
    skip_list(&journey).await;
    assert_ends(&journey, &second, REJECTED).await;
}

#[tokio::test]
async fn a_revert_at_the_old_path_of_a_moved_file_stops_a_build() {
    for (away, end) in [(text("hotfix", "one"), REJECTED), (text("v40", "two"), "MERGED")] {
        let (journey, build) = waiting_build().await;
        let first = text("v40", "one");
        by_hand(&journey, "main", &away).await;
        by_hand(&journey, "main", &first).await;
        commit(&journey, &[(SHOP, None), (STORE, Some(&first))]).await;
        skip_list(&journey).await;

        assert_ends(&journey, &build, end).await;
    }
}

#[tokio::test]
async fn a_revert_between_the_copy_and_the_deletion_of_a_file_stops_a_build() {
    for (away, end) in [(text("hotfix", "one"), REJECTED), (text("v40", "two"), "MERGED")] {
        let (journey, build) = waiting_build().await;
        let first = text("v40", "one");
        commit(&journey, &[(STORE, Some(&first))]).await;
        by_hand(&journey, "main", &away).await;
        by_hand(&journey, "main", &first).await;
        commit(&journey, &[(SHOP, None)]).await;
        skip_list(&journey).await;

        assert_ends(&journey, &build, end).await;
    }
}

#[tokio::test]
async fn a_revert_at_the_new_path_of_a_moved_file_stops_a_build() {
    for (away, end) in [(text("hotfix", "one"), REJECTED), (text("v40", "two"), "MERGED")] {
        let (journey, build) = waiting_build().await;
        let first = text("v40", "one");
        commit(&journey, &[(SHOP, None), (STORE, Some(&first))]).await;
        commit(&journey, &[(STORE, Some(&away))]).await;
        commit(&journey, &[(STORE, Some(&first))]).await;
        skip_list(&journey).await;

        assert_ends(&journey, &build, end).await;
    }
}

/// The first page of the merged branch reaches the first commit of the repository.
#[tokio::test]
async fn the_ancestors_of_an_old_merged_branch_are_not_new() {
    let journey = shop().await;
    journey.forge.push_as("ben", "side", &[("notes.txt", Some("x"))], "Add notes").await.expect("a push");
    muster_tests::forge::add_empty_commits(journey.forge.repository(), "main^0", 450);
    let since = git(&journey, &["rev-parse", "main"]);
    let merge = git(&journey, &["commit-tree", "side^{tree}", "-p", "main", "-p", "side", "-m", "Merge"]);
    break_list(&journey, since.trim());

    let project = main_branch();
    let listed = Pages::default().after(project.at(&*journey.relay.forge, merge.trim()), since.trim(), false).await;
    assert_eq!(listed.expect("an answer").expect("a list").len(), 2);
}

#[tokio::test]
async fn a_commit_before_a_build_does_not_stop_it_after_a_move() {
    let journey = shop().await;
    let moved = text("v39", "one");
    by_hand(&journey, "main", &moved).await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    break_list(&journey, &follow(&journey).await);

    commit(&journey, &[(SHOP, None), (STORE, Some(&moved))]).await;
    skip_list(&journey).await;
    assert_ends(&journey, &build, "MERGED").await;
}

#[tokio::test]
async fn a_revert_after_a_force_push_stops_a_build() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(39, &[("tag", "v39")])).await, "MERGED").await;
    push(&journey, &[("notes.txt", "A mistake.\n")]).await;
    let build = sent(&journey, job(41, &[("tag", "v41")])).await;
    git(&journey, &["update-ref", "refs/heads/main", "main^"]);
    push(&journey, &[("notes.txt", "Later.\n")]).await;

    break_list(&journey, &follow(&journey).await);
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    skip_list(&journey).await;
    by_hand(&journey, "main", &text("v39", "one")).await;
    follow(&journey).await;
    assert_ends(&journey, &build, REJECTED).await;
}

#[tokio::test]
async fn an_open_batch_does_not_fit_after_a_revert_between_two_reads() {
    for (away, fits) in [(text("hotfix", "one"), false), (text("v40", "two"), true)] {
        let journey = shop().await;
        sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.set_pipeline(PipelinePlan::Hang);
        let batch = journey.claimed().await;
        journey.armed(batch).await;
        break_list(&journey, &follow(&journey).await);

        by_hand(&journey, "main", &away).await;
        let head = by_hand(&journey, "main", &text("v40", "one")).await;
        skip_list(&journey).await;
        assert_eq!(journey.settle(batch).await, Progress::Waiting);

        let fitting: Option<String> = journey.world.scalar("SELECT fits_sha FROM merge_batch WHERE id = ?", (batch,)).await;
        assert_eq!(fitting == Some(head), fits);
        assert!(fits || !journey.forge.merge_requests()[0].auto_merge);
    }
}

#[tokio::test]
async fn a_revert_counts_also_behind_a_page_of_ancestors() {
    let (journey, build) = waiting_build().await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    let revert = by_hand(&journey, "main", &text("v40", "one")).await;
    for number in 0..100 {
        by_hand(&journey, "main", &text("v40", &format!("r{}", number % 2))).await;
    }
    skip_list(&journey).await;

    assert_ends(&journey, &build, &format!("{REJECTED}: commit {revert} by dora")).await;
}

#[tokio::test]
async fn a_build_waits_while_the_ancestors_fail_too() {
    for (away, end) in [(text("hotfix", "one"), REJECTED), (text("v40", "two"), "MERGED")] {
        let (journey, build) = waiting_build().await;
        by_hand(&journey, "main", &away).await;
        by_hand(&journey, "main", &text("v40", "one")).await;
        push(&journey, &[("notes.txt", "Later.\n")]).await;
        skip_list(&journey).await;

        journey.forge.inject(Fault::broken("GET", "/repository/commits?").times(1_000));
        let _ = claim_round::handle(&journey.relay, json!({ "partition": "default" }), stop_at()).await;
        assert_eq!((journey.status_of(&build).await.as_str(), journey.forge.merge_requests().len()), ("IN_BATCH", 0));

        journey.forge.clear_faults();
        journey.world.age_seconds(60).await;
        journey.sweep().await;
        assert_ends(&journey, &build, end).await;
    }
}

/// A replica of the forge can lack the head. That is no force-push.
#[tokio::test]
async fn a_range_that_the_forge_does_not_find_hides_no_revert() {
    for (away, end) in [(text("hotfix", "one"), REJECTED), (text("v40", "two"), "MERGED")] {
        let journey = shop().await;
        let build = sent(&journey, job(41, &[("tag", "v41")])).await;
        let start = follow(&journey).await;
        by_hand(&journey, "main", &away).await;
        by_hand(&journey, "main", &text("v40", "one")).await;
        follow(&journey).await;

        let lacking = FaultEffect::json(404, r#"{"message":"404 Commit Not Found"}"#);
        journey.forge.inject(Fault::new("GET", &format!("ref_name={start}.."), lacking).times(1_000));
        assert_ends(&journey, &build, end).await;
    }
}
