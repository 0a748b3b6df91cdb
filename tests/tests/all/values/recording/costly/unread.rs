//! The reader keeps its work while the forge is limited or partly down, and only the requests of unread files wait.

use std::time::Duration;

use local::gitlab::{Fault, FaultEffect, RateLimits};
use muster_tests::deadline::until;
use muster_tests::journey::stop_at;
use pipeline::branch::follow_all;
use shared::read::settle::batch::active_batches;
use shared::read::sweep::unread::{self, Unread};
use shared::transactions::sweep::note_work::{NoteWork, WorkNote};

use super::moved_files::{STORE, build, commit, held, hold_in, move_file};
use crate::http::{Api, OLGA};
use crate::values::recording::*;

fn app(number: usize) -> String {
    format!("access/apps/{number:03}.yaml")
}

/// Each of so many files has the tag `v1` in the history.
async fn with_apps(count: usize) -> Journey {
    let journey = shop().await;
    follow_all(&journey.relay).await;
    set_all(&journey, count, "v1").await;
    follow_all(&journey.relay).await;
    assert_eq!(journey.world.count("value_change").await, count as u64);
    journey
}

async fn set_all(journey: &Journey, count: usize, tag: &str) {
    let paths: Vec<String> = (0..count).map(app).collect();
    let content = format!("imageTag: {tag}\n");
    push(journey, &paths.iter().map(|path| (path.as_str(), content.as_str())).collect::<Vec<_>>()).await;
}

/// One commit by dora for each file.
async fn set_each_to_v2(journey: &Journey, count: usize) {
    for number in 0..count {
        push(journey, &[(app(number).as_str(), "imageTag: v2\n")]).await;
    }
}

async fn recorded_with_author(journey: &Journey) -> u64 {
    journey.world.count("value_change WHERE new_value LIKE '%v2%' AND author = 'dora'").await
}

async fn rows(journey: &Journey) -> Vec<Unread> {
    unread::of_branch(&journey.relay.store, "acme/access", "main").await.expect("an answer")
}

/// Runs rounds until this request is merged. Others may still wait.
async fn merge_only(journey: &Journey, operation: &OperationId) {
    until("the merge of a request", async || {
        match active_batches(&journey.relay.store).await.expect("an answer").pop() {
            Some(batch) => assert_ne!(journey.settle(batch).await, pipeline::settlement::Progress::Blocked),
            None => drop(journey.round().await),
        }
        (journey.status_of(operation).await == "MERGED").then_some(())
    })
    .await;
}

#[tokio::test]
async fn an_outage_during_a_move_loses_no_hold_and_stops_only_the_moved_file() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    follow_all(&journey.relay).await;
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    for query in [format!("from={before}"), format!("ref={before}")] {
        journey.forge.inject(Fault::bad_gateway("GET", &query).times(u32::MAX));
    }

    move_file(&journey, SHOP, STORE, "v41").await;
    assert_eq!(held(&journey).await, format!("default {SHOP}"));
    push(&journey, &[("notes.txt", "later")]).await;
    landed(&journey, grant("ann", "db")).await;

    let bad_build = sent(&journey, build(43, STORE)).await;
    let other = journey.world.admitted(grant("ben", "db")).await;
    assert_eq!(journey.round().await["members"], json!([bad_build, other]));
    merge_only(&journey, &other).await;

    assert_eq!(journey.round().await["outcome"], "held_back");
    let waiting = Api::of(&journey.world).get(OLGA, &format!("/requests/{bad_build}")).await.body;
    assert!(waiting["status"] == "WAITING" && waiting["waits"]["reason"].to_string().contains("may have moved a file"), "{waiting}");
    let why = crate::places::order(&journey, "why", json!({ "operation_id": bad_build })).await;
    assert!(why.to_string().contains("may have moved a file of this request"), "{why}");

    journey.forge.clear_faults();
    assert_ends(&journey, &bad_build, "REJECTED held").await;
    assert_eq!(held(&journey).await, format!("default {STORE}"));
}

#[tokio::test]
async fn a_failing_search_for_moves_holds_up_only_the_moves_that_may_continue_it() {
    const CART: &str = "access/apps/cart.yaml";
    const BASKET: &str = "access/new/basket.yaml";
    const BROKEN: &str = "access/broken.yaml";
    let journey = shop().await;
    push(&journey, &[(CART, "tag: v1\n")]).await;
    landed(&journey, hold_in(CART, 7)).await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    follow_all(&journey.relay).await;
    let holds_in = async |seconds: i64| {
        follow_all(&journey.runner_in(seconds).await).await;
        let holds = shared::read::marks::holds(&journey.relay.store).await.expect("an answer");
        let mut paths: Vec<String> = holds.into_iter().map(|hold| hold.path).collect();
        paths.sort();
        paths
    };

    journey.forge.inject(Fault::broken("GET", "broken.yaml").times(u32::MAX));
    commit(&journey, &[(SHOP, None), (BROKEN, Some("other: service\n"))]).await;
    assert_eq!(holds_in(0).await, [CART, SHOP]);
    commit(&journey, &[(STORE, Some(&text("v41", "one")))]).await;
    assert_eq!(holds_in(0).await, [CART, SHOP]);
    commit(&journey, &[(CART, None), (BASKET, Some("tag: v7\n"))]).await;
    assert_eq!(holds_in(0).await, [SHOP, BASKET]);

    journey.forge.clear_faults();
    assert_eq!(holds_in(300).await, [BASKET, STORE]);
}

#[tokio::test]
async fn after_ten_refused_comparisons_all_files_are_read() {
    let journey = with_apps(1).await;
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    let refusal = FaultEffect::json(400, r#"{"message":"400 Bad request"}"#);
    for query in [format!("from={before}"), format!("tree?ref={before}")] {
        journey.forge.inject(Fault::new("GET", &query, refusal.clone()).times(u32::MAX));
    }
    set_all(&journey, 2, "v2").await;

    for attempt in 0..10 {
        follow_all(&journey.runner_in(attempt * 400).await).await;
    }
    assert_eq!(journey.world.count("value_change WHERE new_value LIKE '%v2%'").await, 0);

    follow_all(&journey.runner_in(4_000).await).await;
    assert_eq!((journey.world.count("value_change WHERE new_value LIKE '%v2%'").await, rows(&journey).await.len()), (2, 0));
}

#[tokio::test]
async fn a_waiting_change_follows_its_file_through_two_unread_moves() {
    let journey = shop().await;
    let waiting = sent(&journey, job(1, &[("replicas", "two")])).await;
    move_file(&journey, SHOP, STORE, "v40").await;
    let main = pipeline::forge::ProjectRef::new("acme/access", Some(forge::PROJECT_ID), "main");
    pipeline::branch::head(&journey.relay, &main).await.expect("a head");
    move_file(&journey, STORE, "access/last.yaml", "v40").await;

    assert_ends(&journey, &waiting, "MERGED").await;
    assert_eq!(crate::places::file(&journey, "access/last.yaml"), text("v40", "two"));
}

#[tokio::test]
async fn without_calls_to_spare_a_deploy_merges_and_unread_commits_wait() {
    let journey = with_apps(30).await;
    set_each_to_v2(&journey, 30).await;
    journey.forge.set_rate_limits(Some(RateLimits { calls_a_minute: 1_000, ..RateLimits::FREE_PLAN }));
    journey.forge.use_calls(501);
    journey.forge.clear_calls();

    let deploy = sent(&journey, job(41, &[("tag", "v41")])).await;
    assert_ends(&journey, &deploy, "MERGED").await;
    assert!(journey.calls_to_open() <= 25, "{:?}", journey.forge.calls());
    assert_eq!((recorded_with_author(&journey).await, rows(&journey).await.len()), (0, 30));

    journey.forge.set_rate_limits(Some(RateLimits::FREE_PLAN));
    follow_all(&journey.runner(|_| {})).await;
    assert_eq!((recorded_with_author(&journey).await, rows(&journey).await.len()), (30, 0));
}

#[tokio::test]
async fn a_round_that_needs_more_calls_than_a_minute_allows_ends() {
    let journey = shop().await;
    let deploy = sent(&journey, job(41, &[("tag", "v41")])).await;
    for number in 0..10 {
        by_hand(&journey, "main", &text("v40", &format!("r{number}"))).await;
    }
    follow_all(&journey.relay).await;
    journey.forge.set_rate_limits(Some(RateLimits { calls_a_minute: 8, calls_an_hour: 100_000, minute_s: 1 }));
    let batch = journey.world.claimed("limited").await;

    until("a merge request", async || {
        journey.relay.drive_batch(batch, Duration::ZERO, stop_at()).await.expect("the database answers");
        journey.forge.merge_requests().pop()
    })
    .await;
    journey.forge.set_rate_limits(None);
    assert_ends(&journey, &deploy, "MERGED").await;
    assert_eq!(crate::places::file(&journey, SHOP), text("v41", "r9"));
}

#[tokio::test]
async fn a_file_that_always_fails_holds_up_only_itself() {
    let journey = with_apps(3).await;
    journey.forge.inject(Fault::broken("GET", "001.yaml").times(u32::MAX));
    set_all(&journey, 3, "v2").await;

    assert!(journey.sweep().await["problems"].to_string().contains("could not be read"));
    let left = rows(&journey).await;
    assert_eq!(left.iter().flat_map(|row| row.work.paths()).collect::<Vec<_>>(), [&app(1)]);
    assert!(left[0].last_error.is_some());
    assert_eq!(recorded_with_author(&journey).await, 2);

    journey.forge.clear_faults();
    follow_all(&journey.runner_in(300).await).await;
    assert_eq!((recorded_with_author(&journey).await, rows(&journey).await.len()), (3, 0));
}

#[tokio::test]
async fn only_the_request_for_a_file_that_the_forge_does_not_give_waits() {
    let journey = with_apps(1).await;
    let stopped = sent(&journey, set("000", &[("imageTag", "v9")])).await;
    let other = sent(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.inject(Fault::bad_gateway("GET", "000.yaml").times(u32::MAX));

    merge_only(&journey, &other).await;
    assert_eq!(journey.round().await["outcome"], "held_back");
    let why = crate::places::order(&journey, "why", json!({ "operation_id": stopped })).await;
    assert!(why["why"]["reason"].as_str().is_some_and(|reason| reason.ends_with(&app(0))), "{why}");

    journey.forge.clear_faults();
    follow_all(&journey.runner_in(60).await).await;
    assert_ends(&journey, &stopped, "MERGED").await;
}

#[tokio::test]
async fn a_request_waits_for_a_failing_file_until_its_partition_moves() {
    for has_sibling in [false, true] {
        let journey = shop().await;
        if has_sibling {
            let split = json!({ "partition": "new", "from": "default", "folders": ["access/new/"] });
            assert_eq!(crate::places::order(&journey, "split_partition", split).await["outcome"], "done");
        }
        push(&journey, &[("access/hosts.txt", "one\n")]).await;
        follow_all(&journey.relay).await;
        let edits = json!([{ "path": "access/hosts.txt", "at": [], "add": "two" }]);
        let stopped = sent(&journey, request(&json!({ "subject_id": "hosts", "action": "change", "change": { "edits": edits } }))).await;
        let other = sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.inject(Fault::bad_gateway("GET", "hosts.txt").times(u32::MAX));

        merge_only(&journey, &other).await;
        follow_all(&journey.runner_in(60).await).await;
        assert_eq!(journey.round().await["outcome"], "held_back");

        journey.forge.git(&["branch", "next", "main"]).expect("a branch");
        let moved = crate::places::order(&journey, "set_partition", json!({ "partition": "default", "target_branch": "next" })).await;
        assert_eq!(moved["outcome"], "done", "{moved}");
        journey.forge.clear_faults();
        assert_ends(&journey, &stopped, "MERGED").await;
    }
}

#[tokio::test]
async fn a_failing_commit_delays_the_history_and_skips_no_version() {
    let journey = with_apps(1).await;
    let between = journey.forge.push_as("emil", "main", &[(app(0).as_str(), Some("imageTag: try\n"))], "Try").await.expect("a push");
    set_all(&journey, 1, "v2").await;
    journey.forge.inject(Fault::broken("GET", &format!("ref={between}")).times(u32::MAX));

    follow_all(&journey.relay).await;
    assert_eq!((journey.world.count("value_change").await, rows(&journey).await.len()), (1, 1));

    journey.forge.clear_faults();
    follow_all(&journey.runner_in(300).await).await;
    assert_eq!(planned_rollback(&journey, &app(0)).await, "try");
}

async fn planned_rollback(journey: &Journey, path: &str) -> Value {
    get(&journey.world, "/values/rollback", &format!("path={path}")).await["values"][0]["new"].take()
}

#[tokio::test]
async fn without_calls_to_spare_a_rollback_skips_no_version() {
    let journey = with_apps(1).await;
    journey.forge.set_rate_limits(Some(RateLimits { calls_a_minute: 1_000, ..RateLimits::FREE_PLAN }));
    journey.forge.use_calls(530);
    for tag in ["v2", "v3"] {
        set_all(&journey, 1, tag).await;
    }

    let answer = crate::places::order(&journey, "try_rollback", json!({ "target_key": "default", "path": app(0) })).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
    assert_eq!(planned_rollback(&journey, &app(0)).await, "v2");
}

#[tokio::test]
async fn without_calls_to_spare_a_round_finds_a_move_before_an_edit() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    follow_all(&journey.relay).await;
    journey.forge.set_rate_limits(Some(RateLimits { calls_a_minute: 1_000, ..RateLimits::FREE_PLAN }));
    journey.forge.use_calls(530);
    move_file(&journey, SHOP, STORE, "v41").await;
    push(&journey, &[(STORE, "tag: v40\nother: text\n")]).await;

    assert_ends(&journey, &sent(&journey, build(43, STORE)).await, "REJECTED held").await;
}

/// The forge answers so many comparisons of the next commit with 404. Before that, Muster has seen the commit.
async fn move_unknown_to_forge(journey: &Journey, times: u32) {
    landed(journey, hold(&[("tag", "v41")])).await;
    follow_all(&journey.relay).await;
    move_file(journey, SHOP, STORE, "v41").await;
    let main = pipeline::forge::ProjectRef::new("acme/access", Some(forge::PROJECT_ID), "main");
    pipeline::branch::head(&journey.relay, &main).await.expect("a head");

    let unknown = FaultEffect::json(404, r#"{"message":"404 Ref Not Found"}"#);
    journey.forge.inject(Fault::new("GET", "/repository/compare", unknown).times(times));
}

#[tokio::test]
async fn a_lagging_replica_loses_no_move() {
    let journey = shop().await;
    move_unknown_to_forge(&journey, 1).await;
    assert_eq!(held(&journey).await, format!("default {SHOP}"));
    assert_eq!(held(&journey).await, format!("default {STORE}"), "the next read tries again");
}

#[tokio::test]
async fn many_quick_attempts_do_not_give_up_a_move() {
    let journey = shop().await;
    move_unknown_to_forge(&journey, u32::MAX).await;

    for _ in 0..13 {
        journey.world.sql("UPDATE unread_work SET due_at = since_at, found_at = CURRENT_TIMESTAMP(6)", ()).await;
        follow_all(&journey.relay).await;
    }
    assert_eq!(journey.world.count("unread_work WHERE attempts >= 10").await, 1);
}

#[tokio::test]
async fn the_log_names_a_commit_that_the_forge_has_lost_for_good() {
    let journey = shop().await;
    move_unknown_to_forge(&journey, u32::MAX).await;

    for attempt in 0..=10 {
        assert_eq!(journey.world.count("audit_record WHERE action = 'commits_skipped'").await, 0);
        follow_all(&journey.runner_in(attempt * 400).await).await;
    }
    assert_eq!((journey.world.count("audit_record WHERE action = 'commits_skipped'").await, rows(&journey).await.len()), (1, 0));
}

#[tokio::test]
async fn the_number_of_calls_for_two_readers_reaches_its_goal() {
    let journey = with_apps(10).await;
    set_each_to_v2(&journey, 10).await;
    journey.forge.clear_calls();

    let other = journey.runner(|_| {});
    tokio::join!(follow_all(&journey.relay), follow_all(&other));
    assert_eq!(recorded_with_author(&journey).await, 10);
    goals::at_most("forge calls for a push of ten commits, two processes", journey.forge.calls().len() as u64, 50);
}

#[tokio::test]
async fn the_files_that_an_older_release_has_skipped_are_read_once() {
    let journey = with_apps(1).await;
    set_all(&journey, 2, "v2").await;
    let head = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    journey.world.sql("UPDATE branch_position SET head_sha = ?, skipped_at = CURRENT_TIMESTAMP(6)", (&head,)).await;
    for statement in include_str!("../../../../../../migrations/V68__one_form_of_each_fact.sql").split_terminator(";\n") {
        journey.world.sql(statement, ()).await;
    }

    journey.sweep().await;
    assert_eq!(journey.world.count("value_change WHERE new_value LIKE '%v2%'").await, 2);

    follow_all(&journey.relay).await;
    journey.forge.clear_calls();
    follow_all(&journey.relay).await;
    assert_eq!(journey.forge.calls().len(), 1, "{:?}", journey.forge.calls());
}

#[tokio::test]
async fn one_process_takes_a_row_and_a_dead_one_loses_it() {
    let journey = with_apps(1).await;
    set_all(&journey, 1, "v2").await;
    let main = pipeline::forge::ProjectRef::new("acme/access", Some(forge::PROJECT_ID), "main");
    pipeline::branch::head(&journey.relay, &main).await.expect("a head");
    let id = rows(&journey).await[0].id;
    let note = async |version: u64, note: WorkNote| {
        journey.world.run(&NoteWork { project: "acme/access".into(), branch: "main".into(), rows: vec![(id, version)], note }).await
    };

    assert!(note(1, WorkNote::Taken { pause_s: 0 }).await);
    assert!(!note(1, WorkNote::Taken { pause_s: 0 }).await);
    assert!(!note(1, WorkNote::Failed { pause_s: 0, error: "late".into() }).await);

    follow_all(&journey.relay).await;
    assert_eq!(recorded_with_author(&journey).await, 0);
    // The process has died.
    follow_all(&journey.runner_in(61).await).await;
    assert_eq!(recorded_with_author(&journey).await, 1);
    assert!(!note(2, WorkNote::Done { next: Vec::new() }).await);
}

/// In real time, because the limits of the forge use the clock. No webhook arrives, and the sweep has the period of `muster setup`.
#[tokio::test]
#[ignore = "takes minutes: make bench-growth"]
async fn the_time_for_thirty_commits_on_the_free_plan_reaches_its_goal() {
    const PERIOD: Duration = Duration::from_secs(10);
    const GIVE_UP_S: u64 = 360;
    let journey = with_apps(30).await;
    landed(&journey, grant("ann", "db")).await;
    follow_all(&journey.relay).await;
    set_each_to_v2(&journey, 30).await;
    journey.forge.set_rate_limits(Some(RateLimits::FREE_PLAN));

    let begun = Instant::now();
    let deploy = journey.world.admitted(job(41, &[("tag", "v41")])).await;
    let revoked = journey.world.admitted(revoke("ann", "db")).await;
    let mut merged_s = None;
    let mut true_s = None;
    while (merged_s.is_none() || true_s.is_none()) && begun.elapsed().as_secs() < GIVE_UP_S {
        let _ = sweep::run(&journey.relay, sweep::Extent::Full, PERIOD, stop_at()).await;
        journey.round().await;

        if journey.status_of(&deploy).await == "MERGED" && journey.status_of(&revoked).await == "MERGED" {
            merged_s.get_or_insert(begun.elapsed().as_secs());
        }
        let deploys = get(&journey.world, "/values", "limit=100").await.to_string();
        if deploys.matches(r#""value":"v2""#).count() == 30 {
            true_s.get_or_insert(begun.elapsed().as_secs());
        }
        tokio::time::sleep(PERIOD).await;
    }

    let case = "30 commits under 100 calls a minute";
    goals::at_most(&format!("seconds until a deploy and a revoke merge, {case}"), merged_s.unwrap_or(GIVE_UP_S), 120);
    goals::at_most(&format!("seconds until Deploys is true, {case}"), true_s.unwrap_or(GIVE_UP_S), 300);
}

/// A number of this process from Linux, in kB.
fn memory_kb(name: &str) -> u64 {
    let status = std::fs::read_to_string("/proc/self/status").expect("Linux shows the process");
    status.lines().find_map(|line| line.strip_prefix(name)?.trim().strip_suffix(" kB")?.parse().ok()).expect("a size")
}

#[tokio::test]
#[ignore = "takes minutes: make bench-growth"]
async fn the_memory_for_many_commits_of_large_files_reaches_its_goal() {
    let journey = with_apps(4).await;
    let paths: Vec<String> = (0..4).map(app).collect();
    let padding = format!("# {}\n", "x".repeat(997)).repeat(3_800);
    for number in 0..=40 {
        let content = format!("imageTag: build-{number}\n{padding}");
        push(&journey, &paths.iter().map(|path| (path.as_str(), content.as_str())).collect::<Vec<_>>()).await;
        if number == 0 {
            follow_all(&journey.relay).await;
        }
    }

    std::fs::write("/proc/self/clear_refs", "5").expect("Linux resets the peak");
    let before = memory_kb("VmRSS:");
    follow_all(&journey.relay).await;
    assert_eq!(journey.world.count("value_change WHERE new_value LIKE '%build-40%'").await, 4);
    goals::at_most("added megabytes for 40 commits of four files of 3.8 MB", memory_kb("VmHWM:").saturating_sub(before) / 1_000, 100);
}

/// The time that this thread has spent on a processor, in nanoseconds. The reader runs on it.
fn processor_ns() -> u64 {
    let stat = std::fs::read_to_string("/proc/thread-self/schedstat").expect("Linux shows the thread");
    stat.split_whitespace().next().and_then(|time| time.parse().ok()).expect("a time")
}

#[tokio::test]
#[ignore = "takes minutes: make bench-growth"]
async fn the_time_for_one_tag_among_many_reaches_its_goal() {
    let mut spent = Vec::new();
    for tags in [200, 2_000] {
        let journey = shop().await;
        follow_all(&journey.relay).await;
        let others: String = (1..tags).map(|number| format!("service{number}:\n  imageTag: v1\n")).collect::<Vec<_>>().concat();
        push(&journey, &[(app(0).as_str(), format!("first:\n  imageTag: v1\n{others}").as_str())]).await;
        follow_all(&journey.relay).await;
        push(&journey, &[(app(0).as_str(), format!("first:\n  imageTag: v2\n{others}").as_str())]).await;

        let before = processor_ns();
        follow_all(&journey.relay).await;
        spent.push(processor_ns() - before);
        assert_eq!(recorded_with_author(&journey).await, 1);
    }
    goals::at_most("processor time for one tag in a file with ten times the tags, factor", spent[1].div_ceil(spent[0]), 10);
}
