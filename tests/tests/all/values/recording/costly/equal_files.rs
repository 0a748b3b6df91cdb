//! A file without an image or a version has moved if its bytes are the same, and Muster has recorded one of its values.

use local::gitlab::PipelinePlan;
use model::request::Request;
use muster_tests::probes::{At, Pause};
use pipeline::branch::follow_all;
use shared::transactions::admit::AdmitOutcome;

use super::moved_files::{commit, held, hold_in};
use crate::places::file;
use crate::values::recording::*;

const OLD: &str = "access/a/app.toml";
const NEW: &str = "access/b/app.toml";
const BETWEEN: &str = "access/c/app.toml";

fn app(release: &str) -> String {
    format!("release = \"{release}\"\nworkers = 2\n")
}

/// As `muster set` sends it.
fn numbered(number: u64, change: &Value) -> Request {
    let body = json!({ "action": "change", "sequence": number, "change": change });
    Request { target: job(0, &[("tag", "v")]).target, ..Request::parse(body.to_string().as_bytes()).expect("a request") }
}

fn release(number: u64, path: &str) -> Request {
    numbered(number, &json!({ "edits": [{ "path": path, "at": ["release"], "set": format!("r{number}") }] }))
}

async fn with_app() -> Journey {
    let journey = Journey::new().await;
    push(&journey, &[(OLD, &app("r1"))]).await;
    journey
}

/// Moves the file as it is on the branch.
async fn move_unchanged(journey: &Journey, from: &str, to: &str) {
    let text = file(journey, from);
    commit(journey, &[(from, None), (to, Some(&text))]).await;
}

async fn is_late(journey: &Journey, request: Request) -> bool {
    follow_all(&journey.relay).await;
    matches!(journey.world.run(&admit(request)).await, AdmitOutcome::StaleSequence { sequence: 12, .. })
}

async fn carried_moves(journey: &Journey) -> u64 {
    follow_all(&journey.relay).await;
    journey.world.count("audit_record WHERE action = 'file_moved'").await
}

#[tokio::test]
async fn a_build_number_follows_each_kind_of_plain_move() {
    #[derive(Debug)]
    enum Kind {
        OneCommit,
        TwiceInOnePush,
        CopyFirst,
        DeleteFirst,
    }

    for kind in [Kind::OneCommit, Kind::TwiceInOnePush, Kind::CopyFirst, Kind::DeleteFirst] {
        let journey = with_app().await;
        landed(&journey, release(12, OLD)).await;
        follow_all(&journey.relay).await;

        let text = app("r12");
        let (add, delete) = ((NEW, Some(text.as_str())), (OLD, None));
        match kind {
            Kind::OneCommit => move_unchanged(&journey, OLD, NEW).await,
            Kind::TwiceInOnePush => {
                move_unchanged(&journey, OLD, BETWEEN).await;
                move_unchanged(&journey, BETWEEN, NEW).await;
            }
            Kind::CopyFirst | Kind::DeleteFirst => {
                for step in if matches!(kind, Kind::CopyFirst) { [add, delete] } else { [delete, add] } {
                    commit(&journey, &[step]).await;
                    follow_all(&journey.relay).await;
                }
            }
        }

        assert!(is_late(&journey, release(11, NEW)).await, "{kind:?}");
        journey.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn a_build_number_follows_a_move_that_is_found_before_the_last_is_carried() {
    for last in [NEW, OLD] {
        let journey = with_app().await;
        landed(&journey, release(12, OLD)).await;
        follow_all(&journey.relay).await;
        move_unchanged(&journey, OLD, BETWEEN).await;

        let pause = Pause::new("move_files", At::Named("record_moves.lock_position"));
        let mut slow = journey.runner(|_| {});
        slow.store = journey.world.store_probed(pause.clone());
        let meanwhile = async {
            pause.reached().await;
            move_unchanged(&journey, BETWEEN, last).await;
            follow_all(&journey.relay).await;
            pause.release();
        };
        tokio::join!(follow_all(&slow), meanwhile);

        assert!(is_late(&journey, release(11, last)).await, "{last}");
    }
}

#[tokio::test]
async fn the_number_of_a_whole_file_follows_a_plain_move() {
    let whole = |number: u64, path: &str| numbered(number, &json!({ "files": [{ "path": path, "content": app(&format!("r{number}")) }] }));
    let journey = Journey::new().await;
    landed(&journey, whole(12, OLD)).await;
    follow_all(&journey.relay).await;

    move_unchanged(&journey, OLD, NEW).await;
    assert!(is_late(&journey, whole(11, NEW)).await);
}

#[tokio::test]
async fn a_hold_follows_a_plain_move_before_its_merge_is_settled() {
    let journey = with_app().await;
    sent(&journey, Request { change: release(12, OLD).change, ..hold_in(OLD, 12) }).await;
    journey.armed(journey.claimed().await).await;
    deadline::until("the merge", async || journey.file_on_main(OLD).filter(|text| text.contains("r12"))).await;

    move_unchanged(&journey, OLD, NEW).await;
    assert_eq!(held(&journey).await, format!("default {NEW}"));
}

#[tokio::test]
async fn a_value_that_has_not_landed_proves_no_move() {
    let journey = with_app().await;
    sent(&journey, release(12, OLD)).await;
    journey.forge.set_pipeline(PipelinePlan::Hang);
    journey.armed(journey.claimed().await).await;

    move_unchanged(&journey, OLD, NEW).await;
    assert_eq!(carried_moves(&journey).await, 0);
}

#[tokio::test]
async fn a_value_that_was_removed_proves_no_move() {
    let journey = with_app().await;
    landed(&journey, release(12, OLD)).await;
    push(&journey, &[(OLD, "workers = 2\n")]).await;
    follow_all(&journey.relay).await;

    move_unchanged(&journey, OLD, NEW).await;
    assert_eq!(carried_moves(&journey).await, 0);
}

#[tokio::test]
async fn an_equal_file_that_muster_has_written_gets_nothing_of_a_deleted_one() {
    let enable = |number, path: &str| numbered(number, &json!({ "edits": [{ "path": path, "at": ["on"], "set": true, "create": true }] }));

    for is_deleted_first in [true, false] {
        let journey = Journey::new().await;
        landed(&journey, enable(12, OLD)).await;
        if is_deleted_first {
            commit(&journey, &[(OLD, None)]).await;
        }
        landed(&journey, enable(2, NEW)).await;
        follow_all(&journey.relay).await;
        if !is_deleted_first {
            commit(&journey, &[(OLD, None)]).await;
        }

        assert_eq!(carried_moves(&journey).await, 0, "deleted first: {is_deleted_first}");
        assert!(!is_late(&journey, enable(3, NEW)).await);
    }
}

#[tokio::test]
async fn a_copy_with_its_own_build_number_gets_nothing_of_a_deleted_file() {
    let journey = with_app().await;
    landed(&journey, release(12, OLD)).await;
    follow_all(&journey.relay).await;
    commit(&journey, &[(NEW, Some(&app("r12")))]).await;
    follow_all(&journey.relay).await;

    // The second build makes the copy equal to the old file again.
    landed(&journey, release(1, NEW)).await;
    landed(&journey, numbered(2, &json!({ "edits": [{ "path": NEW, "at": ["release"], "set": "r12" }] }))).await;
    follow_all(&journey.relay).await;
    commit(&journey, &[(OLD, None)]).await;

    assert_eq!(carried_moves(&journey).await, 0);
    assert!(!is_late(&journey, release(3, NEW)).await);
}
