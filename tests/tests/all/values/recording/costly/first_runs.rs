//! A build is as old as its first run, also at the new path of its file. It is also older than each higher build.

use model::request::Request;
use pipeline::branch::follow_all;

use super::moved_files::{STORE, build, move_named, named, named_shop};
use crate::places::{file, order};
use crate::values::recording::*;

const REJECTED: &str = "REJECTED changed_by_others";

fn overwriting(mut request: Request) -> Request {
    request.order.overwrite = true;
    request
}

async fn failed(journey: &Journey, request: Request) {
    sent(journey, request).await;
    end_by(&journey.world, journey.world.claimed("bad").await, FailCause::Content).await;
}

async fn moved(journey: &Journey, tag: &str) {
    move_named(journey, SHOP, STORE, tag).await;
    follow_all(&journey.relay).await;
}

#[tokio::test]
async fn a_rejected_build_does_not_replace_the_hotfix_at_the_new_path() {
    for waits_during_the_move in [false, true] {
        let journey = named_shop().await;
        let first = sent(&journey, build(43, SHOP)).await;
        by_hand(&journey, "main", &named("hotfix", "one")).await;
        if !waits_during_the_move {
            assert_ends(&journey, &first, REJECTED).await;
        }
        moved(&journey, "hotfix").await;
        assert_ends(&journey, &first, REJECTED).await;

        for number in [43, 43, 42] {
            assert_ends(&journey, &sent(&journey, build(number, STORE)).await, REJECTED).await;
        }
        assert_eq!(file(&journey, STORE), named("hotfix", "one"));
        landed(&journey, if waits_during_the_move { overwriting(build(43, STORE)) } else { build(44, STORE) }).await;
    }
}

#[tokio::test]
async fn a_failed_build_lands_at_the_new_path_if_only_the_path_has_changed() {
    for number in [42, 43] {
        let journey = named_shop().await;
        failed(&journey, build(43, SHOP)).await;
        moved(&journey, "v40").await;
        landed(&journey, build(number, STORE)).await;
        assert_eq!(file(&journey, STORE), named(&format!("v{number}"), "one"));
    }
}

#[tokio::test]
async fn a_retry_at_the_new_path_is_late_only_for_a_change_after_its_first_run() {
    for is_person_later in [true, false] {
        let journey = named_shop().await;
        let fix = || Request { subject: subject("ann"), ..by_person(&[("tag", "fix")]) };
        if !is_person_later {
            landed(&journey, fix()).await;
        }
        failed(&journey, build(43, SHOP)).await;
        if is_person_later {
            landed(&journey, fix()).await;
        }
        moved(&journey, "fix").await;

        let retry = sent(&journey, build(43, STORE)).await;
        let (end, tag) = if is_person_later { ("REJECTED late_sequence", "fix") } else { ("MERGED", "v43") };
        assert_ends(&journey, &retry, end).await;
        assert_eq!(file(&journey, STORE), named(tag, "one"));
    }
}

#[tokio::test]
async fn a_commit_that_wins_against_a_build_also_wins_against_a_lower_one() {
    for has_failed in [false, true] {
        let journey = shop().await;
        if has_failed {
            failed(&journey, build(45, SHOP)).await;
        } else {
            sent(&journey, build(45, SHOP)).await;
        }
        by_hand(&journey, "main", &text("hotfix", "one")).await;
        crate::places::finish(&journey).await;

        assert_ends(&journey, &sent(&journey, build(43, SHOP)).await, REJECTED).await;
        assert_eq!(file(&journey, SHOP), text("hotfix", "one"));
        // The number 45 may be wrong, so it must not stop the builds for ever.
        landed(&journey, overwriting(build(43, SHOP))).await;
        landed(&journey, build(44, SHOP)).await;
    }
}

#[tokio::test]
async fn a_reset_also_forgets_the_numbers_that_a_move_has_left_behind() {
    let journey = named_shop().await;
    failed(&journey, build(45, SHOP)).await;
    by_hand(&journey, "main", &named("hotfix", "one")).await;
    landed(&journey, build(46, SHOP)).await;
    moved(&journey, "v46").await;
    // The next file at the old path has its own numbers.
    by_hand(&journey, "main", "name: chat\ntag: first\n").await;
    let chat = |number| Request { subject: subject("chat"), ..build(number, SHOP) };
    landed(&journey, chat(9)).await;

    let reset = json!({ "target_key": "default", "path": STORE, "keys": ["tag"] });
    assert_eq!(order(&journey, "reset_sequence", reset).await["outcome"], "done");

    landed(&journey, build(1, STORE)).await;
    assert_eq!(file(&journey, STORE), named("v1", "one"));
    assert_eq!(journey.world.count("place_mark WHERE sequence = 9").await, 1);
}

#[tokio::test]
async fn a_reset_leaves_the_builds_for_the_old_path_on_another_branch() {
    let journey = named_shop().await;
    journey.forge.git(&["branch", "staging", "main"]).expect("a branch");
    let staging = json!({ "partition": "staging", "project": "acme/access", "target_branch": "staging", "allowed_prefixes": ["access/"] });
    assert_eq!(order(&journey, "set_partition", staging).await["outcome"], "done");
    assert_eq!(order(&journey, "set_target", json!({ "target_key": "staging", "partition": "staging" })).await["outcome"], "done");
    landed(&journey, build(46, SHOP)).await;
    journey.world.admitted(Request { target: target("staging"), ..build(9, SHOP) }).await;
    moved(&journey, "v46").await;

    let reset = json!({ "target_key": "default", "path": STORE, "keys": ["tag"] });
    assert_eq!(order(&journey, "reset_sequence", reset).await["outcome"], "done");
    assert_eq!(journey.world.count("place_mark WHERE sequence = 9").await, 1);
}

#[tokio::test]
async fn a_withdrawn_build_does_not_make_a_lower_one_older() {
    let journey = shop().await;
    let wrong = sent(&journey, build(5000, SHOP)).await;
    let _ = journey.world.run(&withdraw(&wrong)).await;
    by_hand(&journey, "main", &text("hotfix", "one")).await;
    follow_all(&journey.relay).await;
    landed(&journey, build(43, SHOP)).await;
}

#[tokio::test]
async fn the_builds_of_a_moved_file_do_not_stop_those_of_the_next_file_at_its_path() {
    let journey = named_shop().await;
    sent(&journey, build(48, SHOP)).await;
    landed(&journey, build(49, SHOP)).await;
    moved(&journey, "v49").await;

    by_hand(&journey, "main", "name: chat\ntag: first\n").await;
    landed(&journey, Request { subject: subject("chat"), ..build(1, SHOP) }).await;
    assert_eq!(file(&journey, SHOP), "name: chat\ntag: v1\n");
}

#[tokio::test]
async fn a_change_of_a_person_does_not_let_a_lower_build_pass() {
    for (key, tag, end) in [("replicas", "hotfix", REJECTED), ("tag", "fix", "REJECTED late_sequence")] {
        let journey = shop().await;
        let values = |tag| if key == "tag" { vec![("tag", tag)] } else { vec![("tag", tag), ("replicas", "two")] };
        let higher = sent(&journey, job(45, &values("v45"))).await;
        by_hand(&journey, "main", &text("hotfix", "one")).await;
        assert_ends(&journey, &higher, REJECTED).await;
        landed(&journey, Request { subject: subject("ann"), ..by_person(&[(key, "fix")]) }).await;

        assert_ends(&journey, &sent(&journey, job(44, &values("v44"))).await, end).await;
        assert!(file(&journey, SHOP).starts_with(&format!("tag: {tag}\n")));
    }
}
