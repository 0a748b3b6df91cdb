//! One commit gives a path another file. No service gets the numbers or the history of another.

use local::gitlab::{PipelinePlan, RateLimits};
use model::request::Request;
use pipeline::branch::follow_all;
use pipeline::relay::DraftScope;
use shared::read::moves as stored;
use shared::read::settle::batch;
use shared::transactions::admit::AdmitOutcome;

use super::moved_files::{STORE, commit, held, hold_in};
use crate::places::{file, order};
use crate::sweep::branches::{break_list, follow, main_branch, pass_pipeline, skip_list};
use crate::values::recording::*;

const THIRD: &str = "access/third.yaml";

/// It has the subject that `muster set` gives.
fn build(number: u64, path: &str) -> Request {
    Request { subject: muster_tests::subject(&format!("{path}:tag")), ..super::moved_files::build(number, path) }
}

fn service(image: &str, tag: &str) -> String {
    format!("tag: {tag}\nimage: {image}\nreplicas: 2\nport: 80\n")
}

/// The image `fax` has the build 100 in `SHOP`, and `chat` has the build 200 in `STORE`.
async fn two_services() -> (Journey, String, String) {
    let journey = shop().await;
    push(&journey, &[(SHOP, &service("fax", "v40")), (STORE, &service("chat", "v50"))]).await;
    landed(&journey, build(100, SHOP)).await;
    landed(&journey, build(200, STORE)).await;
    follow_all(&journey.relay).await;
    (journey, service("fax", "v100"), service("chat", "v200"))
}

/// The newest change comes first.
async fn tags(journey: &Journey, path: &str) -> Vec<String> {
    follow_all(&journey.relay).await;
    let page = get(&journey.world, "/values/history", &format!("path={path}&key=tag")).await;
    let changes = page["changes"].as_array().into_iter().flatten().filter(|one| one["old"] != one["new"]);
    changes.map(|one| format!("{} {}", one["old"], one["new"]).replace('"', "")).collect()
}

async fn is_late(journey: &Journey, number: u64, path: &str) -> bool {
    matches!(journey.world.run(&admit(build(number, path))).await, AdmitOutcome::StaleSequence { .. })
}

#[tokio::test]
async fn each_file_of_a_chain_of_renames_keeps_its_numbers_and_its_history() {
    for edit in ["", "zone: eu\n"] {
        let (journey, fax, chat) = two_services().await;
        commit(&journey, &[(SHOP, None), (STORE, Some(&fax)), (THIRD, Some(&format!("{chat}{edit}")))]).await;

        assert_eq!([tags(&journey, STORE).await, tags(&journey, THIRD).await], [["v40 v100"], ["v50 v200"]]);
        assert!(is_late(&journey, 99, STORE).await && is_late(&journey, 199, THIRD).await);
        landed(&journey, build(101, STORE)).await;
        journey.world.assert_invariants().await;
    }
}

/// Without the range, one stored move spans the swap and the commits around it.
#[tokio::test]
async fn a_swap_and_its_return_stop_a_build_only_with_a_revert() {
    let rejected = "REJECTED changed_by_others: commit";
    for has_range in [true, false] {
        for (reverted_in, end) in [(None, "MERGED"), (Some(SHOP), rejected), (Some(STORE), rejected)] {
            println!("{has_range} {reverted_in:?}");
            let (journey, fax, chat) = two_services().await;
            let waiting = sent(&journey, build(101, SHOP)).await;
            if !has_range {
                break_list(&journey, &follow(&journey).await);
            }
            let work = async |path| {
                push(&journey, &[("notes.txt", path)]).await;
                if reverted_in == Some(path) {
                    push(&journey, &[(path, &service("fax", "hotfix"))]).await;
                    push(&journey, &[(path, &fax)]).await;
                }
            };

            work(SHOP).await;
            push(&journey, &[(SHOP, &chat), (STORE, &fax)]).await;
            work(STORE).await;
            push(&journey, &[("notes.txt", "Later.")]).await;
            if !has_range {
                skip_list(&journey).await;
            }
            follow_all(&journey.relay).await;
            push(&journey, &[(SHOP, &fax), (STORE, &chat)]).await;
            follow_all(&journey.relay).await;
            assert_ends(&journey, &waiting, end).await;
        }
    }
}

#[tokio::test]
async fn a_build_that_is_sent_between_two_swaps_does_not_land_in_the_other_file() {
    let (journey, fax, chat) = two_services().await;
    push(&journey, &[(SHOP, &chat), (STORE, &fax)]).await;
    follow_all(&journey.relay).await;
    let waiting = sent(&journey, build(201, SHOP)).await;
    push(&journey, &[(SHOP, &fax), (STORE, &chat)]).await;

    assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: {SHOP} has moved to {STORE}")).await;
    assert_eq!([file(&journey, SHOP), file(&journey, STORE)], [fax, chat]);
}

/// A round has read the head, and then a push arrives.
#[tokio::test]
async fn a_round_begins_again_if_a_file_moves_once_more_while_it_is_checked() {
    let (fax, chat) = (service("fax", "v100"), service("chat", "v200"));
    let pushes = [
        (vec![(THIRD, None), ("access/fourth.yaml", Some(fax.as_str()))], "access/fourth.yaml"),
        (vec![(THIRD, Some(chat.as_str())), (STORE, Some(fax.as_str()))], STORE),
        (vec![("notes.txt", Some("Later."))], THIRD),
    ];
    for (files, last_path) in pushes {
        let (journey, ..) = two_services().await;
        let waiting = sent(&journey, build(101, SHOP)).await;
        commit(&journey, &[(SHOP, None), (THIRD, Some(&fax))]).await;
        let head = follow(&journey).await;
        let id = journey.world.claimed("first").await;
        commit(&journey, &files).await;

        let batch = batch::find(&journey.relay.store, id).await.expect("an answer").expect("a batch");
        let scope = DraftScope {
            batch: Some(id),
            partition: &batch.partition,
            project: &main_branch(),
            places: &batch.layout.places(),
            allowed_prefixes: &batch.allowed_prefixes,
            secrets: &batch.secrets,
            gives_up: false,
        };
        let mut members = batch::contents(&journey.relay.store, id).await.expect("the members");
        let error = journey.relay.draft(&scope, &head, &mut members).await.err().map(|error| error.to_string());
        assert_eq!(error.is_some_and(|error| error.contains("a new commit has moved")), last_path != THIRD, "{last_path}");

        assert_ends(&journey, &waiting, "MERGED").await;
        assert_eq!(file(&journey, last_path), service("fax", "v101"));
    }
}

/// Without calls to spare, the history has the merge before the reader of the branch gets to the two moves.
#[tokio::test]
async fn a_move_away_and_back_before_a_merge_adds_no_change_to_the_history() {
    let (journey, fax, _) = two_services().await;
    sent(&journey, build(101, SHOP)).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    let batch = journey.claimed().await;
    journey.armed(batch).await;

    journey.forge.set_rate_limits(Some(RateLimits { calls_a_minute: 1_000, ..RateLimits::FREE_PLAN }));
    journey.forge.use_calls(501);
    for (from, to) in [(SHOP, THIRD), (THIRD, SHOP)] {
        commit(&journey, &[(from, None), (to, Some(&fax))]).await;
        pipeline::branch::head(&journey.relay, &main_branch()).await.expect("a head");
    }
    pass_pipeline(&journey, batch).await;
    assert_eq!(journey.world.count("file_move").await, 0);

    journey.forge.set_rate_limits(None);
    follow_all(&journey.runner(|_| {})).await;
    assert_eq!(journey.world.count("file_move").await, 2);
    assert_eq!(tags(&journey, SHOP).await, ["v100 v101", "v40 v100"]);
}

#[tokio::test]
async fn swapped_files_keep_their_holds_and_their_history() {
    let (journey, fax, _) = two_services().await;
    landed(&journey, hold_in(STORE, 50)).await;
    let waiting = sent(&journey, build(101, SHOP)).await;
    push(&journey, &[(SHOP, &service("chat", "v50")), (STORE, &fax)]).await;

    assert_eq!(held(&journey).await, format!("default {SHOP}"));
    assert_eq!(tags(&journey, SHOP).await, ["v200 v50", "v50 v200"]);
    assert_eq!(tags(&journey, STORE).await, ["v40 v100"]);
    assert_ends(&journey, &waiting, &format!("REJECTED changed_by_others: {SHOP} has moved to {STORE}")).await;
    landed(&journey, build(102, STORE)).await;
    assert_eq!([file(&journey, SHOP), file(&journey, STORE)], [service("chat", "v50"), service("fax", "v102")]);

    let doctor = order(&journey, "doctor", json!({})).await.to_string();
    assert!(!doctor.contains(" moved"), "{doctor}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_swap_counts_once_after_a_force_push_has_removed_an_unread_merge() {
    for reads_between in [true, false] {
        let (journey, fax, _) = two_services().await;
        push(&journey, &[(THIRD, &service("till", "v1"))]).await;
        landed(&journey, hold_in(STORE, 50)).await;
        follow_all(&journey.relay).await;

        let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
        landed(&journey, build(2, THIRD)).await;
        journey.forge.git(&["update-ref", "refs/heads/main", &before]).expect("a force-push");
        if reads_between {
            follow_all(&journey.relay).await;
        }
        push(&journey, &[(SHOP, &service("chat", "v50")), (STORE, &fax)]).await;

        assert_eq!(held(&journey).await, format!("default {SHOP}"), "{reads_between}");
        assert_eq!(tags(&journey, STORE).await, ["v40 v100"], "{reads_between}");
        assert_eq!(tags(&journey, THIRD).await, ["v2 v1", "v1 v2"], "{reads_between}");
        journey.world.assert_invariants().await;
    }
}

async fn without_unread_merge() -> Journey {
    let (journey, ..) = two_services().await;
    remove_unread_merge(&journey).await;
    journey
}

/// The build 300 creates `THIRD`. A force-push removes its merge before Muster has read it.
async fn remove_unread_merge(journey: &Journey) {
    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    let files = json!([{ "path": THIRD, "content": service("till", "v1") }]);
    let creation = request(&json!({ "subject_id": "till", "action": "change", "change": { "files": files } }));
    landed(journey, Request { sequence: Some(300), order: build(300, THIRD).order, ..creation }).await;
    journey.forge.git(&["update-ref", "refs/heads/main", &before]).expect("a force-push");
}

async fn moves(journey: &Journey) -> Vec<String> {
    follow_all(&journey.relay).await;
    let log = order(journey, "log", json!({ "of_action": "file_moved" })).await;
    let reasons = log["records"].as_array().into_iter().flatten().filter_map(|record| record["reason"].as_str());
    reasons.filter_map(|reason| Some(reason.split_once(" in commit")?.0.to_owned())).collect()
}

#[tokio::test]
async fn a_file_of_a_removed_merge_moves_once() {
    let renamed = "access/till/third.yaml";
    let till = service("till", "v1");
    for story in ["amended", "read in between", "rebased", "renamed twice", "beside a deletion"] {
        let journey = without_unread_merge().await;
        let mut deleted = None;
        match story {
            "read in between" => follow_all(&journey.relay).await,
            "rebased" | "renamed twice" => {
                let first = if story == "rebased" { THIRD } else { "access/first/third.yaml" };
                push(&journey, &[(first, &till)]).await;
                deleted = Some((first, None));
            }
            "beside a deletion" => deleted = Some((SHOP, None)),
            _ => {}
        }
        let files: Vec<_> = deleted.into_iter().chain([(renamed, Some(till.as_str()))]).collect();
        commit(&journey, &files).await;
        let found = moves(&journey).await;
        assert_eq!(found.iter().filter(|words| **words == format!("{THIRD} has moved to {renamed}")).count(), 1, "{story}: {found:?}");

        // Each read compares the removed merge again.
        push(&journey, &[(renamed, &service("till", "v2"))]).await;
        assert_eq!(moves(&journey).await, found, "{story}");
        assert_eq!(tags(&journey, renamed).await, ["v1 v2"], "{story}");
        assert!(is_late(&journey, 299, renamed).await, "{story}");
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_file_of_a_removed_merge_does_not_move_to_a_path_that_other_files_fit_as_well() {
    let [east, west, all] = ["access/east/till.yaml", "access/west/till.yaml", "access/all/till.yaml"];
    let till = service("till", "v1");
    let journey = shop().await;
    push(&journey, &[(east, &till), (west, &till)]).await;
    follow_all(&journey.relay).await;
    remove_unread_merge(&journey).await;
    commit(&journey, &[(east, None), (west, None), (all, Some(&till))]).await;

    assert_eq!(moves(&journey).await, [""; 0]);
    assert!(!is_late(&journey, 299, all).await);
    let doubts = stored::from_paths(&journey.relay.store, "acme/access", "main", &[THIRD].into()).await.expect("the database answers");
    assert_eq!(doubts.iter().map(|doubt| doubt.to.as_str()).collect::<Vec<_>>(), [all]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_removed_merge_repeats_no_move_of_an_older_file() {
    let journey = without_unread_merge().await;
    let renamed = "access/fax/shop.yaml";
    commit(&journey, &[(SHOP, None), (renamed, Some(&service("fax", "v100")))]).await;

    assert_eq!(moves(&journey).await, [format!("{SHOP} has moved to {renamed}")]);
    assert_eq!(tags(&journey, renamed).await, ["v40 v100"]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_removed_merge_does_not_hide_an_edited_copy() {
    let journey = without_unread_merge().await;
    let copy = "access/fax/shop.yaml";
    push(&journey, &[(copy, &service("fax", "v100"))]).await;
    follow_all(&journey.relay).await;
    push(&journey, &[(copy, &format!("{}zone: eu\n", service("fax", "v100")))]).await;
    follow_all(&journey.relay).await;
    commit(&journey, &[(SHOP, None)]).await;

    assert_eq!(moves(&journey).await, [format!("{SHOP} has moved to {copy}")]);
}

#[tokio::test]
async fn a_new_service_at_the_path_of_a_renamed_one_begins_without_a_history() {
    let (journey, fax, _) = two_services().await;
    push(&journey, &[(THIRD, &fax), (SHOP, &service("till", "v1"))]).await;

    assert_eq!(tags(&journey, THIRD).await, ["v40 v100"]);
    landed(&journey, build(2, SHOP)).await;
    assert_eq!(tags(&journey, SHOP).await, ["v1 v2"]);
}

#[tokio::test]
async fn a_file_that_a_rename_overwrites_leaves_nothing_at_its_path() {
    let (journey, fax, _) = two_services().await;
    commit(&journey, &[(SHOP, None), (STORE, Some(&fax))]).await;

    assert_eq!(tags(&journey, STORE).await, ["v40 v100"]);
    landed(&journey, build(101, STORE)).await;
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_promotion_by_copying_moves_no_file() {
    let journey = shop().await;
    push(&journey, &[(SHOP, &service("fax", "v40")), (STORE, &service("fax", "v30"))]).await;
    landed(&journey, build(100, SHOP)).await;
    push(&journey, &[(SHOP, &service("fax", "v101")), (STORE, &service("fax", "v100"))]).await;

    assert_eq!(tags(&journey, SHOP).await, ["v100 v101", "v40 v100"]);
    assert_eq!(journey.world.count("audit_record WHERE action = 'file_moved'").await, 0);
}

/// The tags of a file, after a rollback has read its earlier values from Git.
async fn tags_in_git(journey: &Journey, path: &str) -> Vec<String> {
    let answer = order(journey, "try_rollback", json!({ "target_key": "default", "path": path })).await;
    assert_eq!(answer["outcome"], "done", "{answer}");

    let page = get(&journey.world, "/values/history", &format!("path={path}")).await;
    let changes = page["changes"].as_array().into_iter().flatten().filter(|one| one["old"] != one["new"]);
    changes.map(|one| format!("{} {}", one["old"], one["new"]).replace('"', "")).collect()
}

fn chart_values(image: &str, tag: &str) -> String {
    format!("image:\n  repository: registry/{image}\n  tag: {tag}\n")
}

async fn adopt_values(journey: &Journey) {
    order(journey, "adopt", json!({ "partition": "default", "only_values": true })).await;
}

#[tokio::test]
async fn git_gives_each_swapped_file_its_own_earlier_values() {
    let [fax, chat] = [chart_values("fax", "v2"), chart_values("chat", "v8")];
    for is_swapped_back in [false, true] {
        let journey = Journey::new().await;
        push(&journey, &[(SHOP, &chart_values("fax", "v1")), (STORE, &chart_values("chat", "v7"))]).await;
        push(&journey, &[(SHOP, &fax), (STORE, &chat)]).await;
        adopt_values(&journey).await;

        push(&journey, &[(SHOP, &chat), (STORE, &fax)]).await;
        follow_all(&journey.relay).await;
        if is_swapped_back {
            push(&journey, &[(SHOP, &fax), (STORE, &chat)]).await;
        }

        let [of_fax, of_chat] = if is_swapped_back { [SHOP, STORE] } else { [STORE, SHOP] };
        assert_eq!([tags_in_git(&journey, of_fax).await, tags_in_git(&journey, of_chat).await], [["v1 v2"], ["v7 v8"]]);
    }
}

#[tokio::test]
async fn git_gives_a_new_file_no_values_of_the_former_one() {
    let journey = Journey::new().await;
    let fax = chart_values("fax", "v1");
    push(&journey, &[(SHOP, &fax), (STORE, &chart_values("chat", "v7"))]).await;
    commit(&journey, &[(STORE, None)]).await;
    push(&journey, &[(STORE, &chart_values("till", "v3"))]).await;
    adopt_values(&journey).await;

    commit(&journey, &[(SHOP, None), (THIRD, Some(&fax))]).await;
    follow_all(&journey.relay).await;
    push(&journey, &[(SHOP, &chart_values("fax", "v5"))]).await;

    for path in [STORE, SHOP] {
        assert_eq!(tags_in_git(&journey, path).await, Vec::<String>::new(), "{path}");
    }

    let moved = "access/fourth.yaml";
    commit(&journey, &[(SHOP, None), (moved, Some(&chart_values("fax", "v5")))]).await;
    assert_eq!(tags_in_git(&journey, moved).await, Vec::<String>::new());
}
