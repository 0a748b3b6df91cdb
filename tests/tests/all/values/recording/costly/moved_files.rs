//! A moved file takes its holds, its numbers and its history along.

use local::gitlab::Fault;
use model::decide::values::moves::Pair;
use model::request::Request;
use model::state::MoveEvidence;
use muster_tests::probes::{At, Pause};
use pipeline::branch::follow_all;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::command::Command;
use shared::transactions::operate::set_partition::SplitPartition;
use shared::transactions::values::move_files::{Carrying, MoveFiles, MoveFilesOutcome};
use shared::transactions::values::record_moves::{NewMove, RecordMoves, RecordMovesOutcome};
use shared::transactions::values::release_hold::ReleaseHold;

use crate::places::order;
use crate::values::recording::*;

pub(crate) const STORE: &str = "access/new/store.yaml";

pub(crate) async fn commit(journey: &Journey, files: &[(&str, Option<&str>)]) {
    journey.forge.push_as("emil", "main", files, "Move").await.expect("a push");
}

pub(crate) async fn move_file(journey: &Journey, from: &str, to: &str, tag: &str) {
    commit(journey, &[(from, None), (to, Some(&text(tag, "one")))]).await;
}

/// The file names its service. So it is the same file after a move with another tag.
pub(crate) fn named(tag: &str, replicas: &str) -> String {
    format!("name: shop\n{}", text(tag, replicas))
}

pub(crate) async fn named_shop() -> Journey {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, &named("v40", "one"))]).await;
    journey
}

pub(crate) async fn move_named(journey: &Journey, from: &str, to: &str, tag: &str) {
    commit(journey, &[(from, None), (to, Some(&named(tag, "one")))]).await;
}

pub(crate) fn build(number: u64, path: &str) -> Request {
    let edits = json!([{ "path": path, "at": ["tag"], "set": format!("v{number}") }]);
    let own = request(&json!({ "subject_id": "store", "action": "change", "change": { "edits": edits } }));
    Request { sequence: Some(number), order: job(0, &[("tag", "v")]).order, ..own }
}

/// Holds the tag of this build.
pub(crate) fn hold_in(path: &str, number: u64) -> Request {
    Request { sequence: None, order: hold(&[("tag", "v")]).order, ..build(number, path) }
}

/// After a read of the branch: the partition and the file of each hold.
pub(crate) async fn held(journey: &Journey) -> String {
    follow_all(&journey.relay).await;
    let holds = shared::read::marks::holds(&journey.relay.store).await.expect("an answer");
    holds.iter().map(|hold| format!("{} {}", hold.partition_key, hold.path)).collect::<Vec<_>>().join(", ")
}

#[tokio::test]
async fn holds_numbers_and_history_go_to_another_partition_and_back() {
    let journey = named_shop().await;
    landed(&journey, job(42, &[("tag", "v42")])).await;
    let operation = landed(&journey, hold(&[("tag", "v40")])).await;
    let split = order(&journey, "split_partition", json!({ "partition": "new", "from": "default", "folders": ["access/new/"] })).await;
    assert_eq!(split["outcome"], "done", "{split}");
    by_hand(&journey, "main", &named("hot", "one")).await;
    move_named(&journey, SHOP, STORE, "edited").await;
    assert_eq!(held(&journey).await, format!("new {STORE}"));
    assert!(matches!(journey.world.run(&admit(build(43, STORE))).await, AdmitOutcome::PlaceHeld { .. }));
    assert_eq!(history(&journey).await.len(), 0);
    let page = get(&journey.world, "/values/history", &format!("path={STORE}")).await;
    assert_eq!(
        json!([page["changes"][0]["by"], page["changes"][1]["by"], page["present"][0]["partition"]]),
        json!(["emil", "dora", "new"])
    );
    assert_eq!(json!([page["moves"][0]["from"], page["moves"][0]["to"], page["moves"][0]["by"]]), json!([SHOP, STORE, "emil"]));
    let log = order(&journey, "log", json!({ "of_action": "file_moved" })).await;
    assert!(
        log["records"][0]["reason"].as_str().is_some_and(|reason| reason.starts_with(&format!("{SHOP} has moved to {STORE}"))),
        "{log}"
    );

    // This build is admitted before Muster has seen the move.
    move_named(&journey, STORE, SHOP, "edited").await;
    let early = journey.world.admitted(build(44, SHOP)).await;
    assert_ends(&journey, &early, "REJECTED held").await;
    assert_eq!(history(&journey).await, ["tag hot edited", "tag v40 hot", "tag v42 v40", "tag v40 v42"]);
    move_named(&journey, SHOP, STORE, "edited").await;
    follow_all(&journey.relay).await;
    journey.world.run(&ReleaseHold { operation, actor: principal(OPERATOR), reason: None }).await;
    assert!(matches!(journey.world.run(&admit(build(41, STORE))).await, AdmitOutcome::StaleSequence { sequence: 42, .. }));
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_failed_hold_follows_its_file_and_is_not_tried_at_the_old_path() {
    let journey = named_shop().await;
    landed(&journey, job(41, &[("tag", "v41")])).await;
    journey.forge.set_pipeline(local::gitlab::PipelinePlan::Hang);
    let operation = sent(&journey, hold(&[("tag", "v40")])).await;
    end_by(&journey.world, journey.claimed().await, model::state::FailCause::Content).await;

    move_named(&journey, SHOP, STORE, "v41").await;
    // A sweep would also carry a hold that the move has left. This read only carries the move.
    let project = pipeline::forge::ProjectRef::new("acme/access", None, "main");
    pipeline::branch::follow(&journey.relay, &project).await.expect("a head");
    assert!(matches!(journey.world.run(&admit(build(42, STORE))).await, AdmitOutcome::PlaceHeld { .. }));
    assert_eq!(held(&journey).await, format!("default {STORE}"));
    let recovery = crate::values::recovery(&journey.world, &operation, RecoverTo::Waiting).await;
    assert_eq!(journey.world.run(&recovery).await, RecoverOutcome::TooLate);

    commit(&journey, &[(STORE, None)]).await;
    follow_all(&journey.relay).await;
    let checks = order(&journey, "doctor", json!({})).await.to_string();
    assert!(checks.contains(&format!("muster release {STORE}")), "{checks}");
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_move_can_take_two_reads_and_doctor_names_a_hold_without_its_file() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    let is_named = async || order(&journey, "doctor", json!({})).await.to_string().contains(&format!("muster release {SHOP}"));
    for (content, has_lost_key) in [("app:\n  tag: v41\n".to_owned(), true), (text("v41", "one"), false)] {
        by_hand(&journey, "main", &content).await;
        follow_all(&journey.relay).await;
        assert_eq!(is_named().await, has_lost_key);
    }
    commit(&journey, &[(SHOP, None)]).await;
    assert_eq!((held(&journey).await, is_named().await), (format!("default {SHOP}"), true));
    push(&journey, &[(STORE, &text("v41", "one"))]).await;
    assert_eq!((held(&journey).await, is_named().await), (format!("default {STORE}"), false));

    let before = journey.forge.git(&["rev-parse", "main"]).expect("a head");
    push(&journey, &[("access/copy.yaml", &text("v41", "one"))]).await;
    assert_eq!(held(&journey).await, format!("default {STORE}"));
    commit(&journey, &[(STORE, None)]).await;
    assert_eq!(held(&journey).await, "default access/copy.yaml");
    journey.forge.git(&["update-ref", "refs/heads/main", &before]).expect("a force-push");
    assert_eq!(held(&journey).await, format!("default {STORE}"));
}

#[tokio::test]
async fn a_hold_moves_before_its_merge_is_settled_and_a_waiting_change_follows() {
    let journey = shop().await;
    let operation = sent(&journey, hold(&[("tag", "v41")])).await;
    journey.armed(journey.claimed().await).await;
    deadline::until("the merge", async || journey.file_on_main(SHOP).filter(|text| text.contains("v41"))).await;
    let waiting = sent(&journey, job(1, &[("replicas", "two")])).await;
    move_file(&journey, SHOP, STORE, "v41").await;
    assert_eq!(held(&journey).await, format!("default {STORE}"));
    assert_ends(&journey, &operation, "MERGED").await;
    assert_ends(&journey, &waiting, "MERGED").await;
    assert_eq!(crate::places::file(&journey, STORE), text("v41", "two"));
}

#[tokio::test]
async fn a_slow_read_does_not_repeat_a_move_that_was_taken_back() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    for (from, to) in [(SHOP, STORE), (STORE, SHOP)] {
        move_file(&journey, from, to, "v41").await;
        follow_all(&journey.relay).await;
    }

    let slow = MoveFiles {
        project: "acme/access".into(),
        branch: "main".into(),
        partition: partition_key("default"),
        target: target("default"),
        moves: shared::read::moves::from_paths(&journey.relay.store, "acme/access", "main", &[SHOP].into()).await.expect("an answer"),
        carrying: Carrying::All { merged: [].into(), name_taken: Vec::new() },
    };
    assert_eq!((slow.moves.len(), journey.world.run(&slow).await), (1, MoveFilesOutcome::NotSure));
    assert_eq!(held(&journey).await, format!("default {SHOP}"));
}

#[tokio::test]
async fn a_comparison_is_stored_once_and_a_half_completes_one_move() {
    let world = World::new().await;
    let record = |comparison: &str, to: &str, evidence: MoveEvidence, ended_halves: &[u64]| RecordMoves {
        project: "acme/access".into(),
        branch: "main".into(),
        comparison: comparison.into(),
        commit_sha: "d".repeat(40),
        author: None,
        moves: vec![NewMove {
            pair: Pair { from: SHOP.into(), to: to.into(), evidence },
            before_sha: "c".repeat(40),
            blob_id: "b".repeat(40),
        }],
        ended_halves: ended_halves.to_vec(),
    };
    let deleted = record("first", "", MoveEvidence::NoPartner, &[]);
    assert_eq!(world.run(&deleted).await, RecordMovesOutcome::Recorded);
    assert_eq!(world.run(&deleted).await, RecordMovesOutcome::AlreadyRecorded);

    let half: u64 = world.scalar("SELECT id FROM file_move", ()).await;
    assert_eq!(world.run(&record("second", STORE, MoveEvidence::TwoCommits, &[half])).await, RecordMovesOutcome::Recorded);
    assert_eq!(world.run(&record("third", "other.yaml", MoveEvidence::TwoCommits, &[half])).await, RecordMovesOutcome::Preempted);
    assert_eq!(world.rows::<String>("SELECT new_path FROM file_move", ()).await, [STORE]);
}

#[tokio::test]
async fn a_hold_goes_to_a_partition_that_was_split_off_during_the_read() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    move_file(&journey, SHOP, STORE, "v41").await;
    let pause = Pause::new("move_files", At::Named("record_moves.lock_position"));
    let mut slow = journey.runner(|_| {});
    slow.store = journey.world.store_probed(pause.clone());
    let split = SplitPartition {
        partition: muster_tests::partition_key("new"),
        from: muster_tests::partition_key("default"),
        folders: vec!["access/new/".to_owned()],
        command: Command::new("split_partition", principal(OPERATOR), "a new team"),
    };
    let meanwhile = async {
        pause.reached().await;
        let _ = journey.world.run(&split).await;
        pause.release();
    };
    tokio::join!(follow_all(&slow), meanwhile);
    assert_eq!(held(&journey).await, format!("new {STORE}"));
    assert!(matches!(journey.world.run(&admit(build(43, STORE))).await, AdmitOutcome::PlaceHeld { .. }));
}

#[tokio::test]
async fn the_next_read_goes_on_with_a_large_commit_and_looks_again_at_what_has_changed() {
    let journey = shop().await;
    follow_all(&journey.relay).await;
    let paths: Vec<String> = (0..101).map(|number| format!("access/apps/{number:03}.yaml")).collect();
    push(&journey, &paths.iter().map(|path| (path.as_str(), "imageTag: v1\n")).collect::<Vec<_>>()).await;
    journey.forge.inject(Fault::broken("GET", "100.yaml"));
    follow_all(&journey.relay).await;
    assert_eq!(journey.world.count("value_change").await, 100);
    push(&journey, &[(&paths[0], "imageTag: v2\n")]).await;
    journey.world.sql("DELETE FROM value_change WHERE path = ?", (&paths[1],)).await;
    follow_all(&journey.relay).await;
    assert_eq!(journey.world.count("value_change").await, 101, "the last file and the change are new, and no other file was read again");
    assert_eq!(journey.world.count("value_change WHERE new_value LIKE '%v2%'").await, 1);
}

#[tokio::test]
async fn a_file_whose_path_gets_another_file_moves_once() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    move_file(&journey, SHOP, STORE, "v41").await;
    push(&journey, &[(SHOP, "imageTag: v1\n")]).await;
    assert_eq!(held(&journey).await, format!("default {STORE}"));
    let paths: Vec<String> = journey.world.rows("SELECT path FROM value_change WHERE key_name = 'imageTag'", ()).await;
    assert_eq!(paths, [SHOP]);
    assert!(matches!(journey.world.run(&admit(build(43, STORE))).await, AdmitOutcome::PlaceHeld { .. }));
}

#[tokio::test]
async fn doctor_names_the_hold_of_a_replaced_file_but_not_of_a_copied_one() {
    let journey = shop().await;
    landed(&journey, hold(&[("tag", "v41")])).await;
    for (new_path, at_old_path, is_named) in [("access/copy.yaml", text("v41", "two"), false), (STORE, text("v1", "two"), true)] {
        let old_text = journey.file_on_main(SHOP).expect("the file");
        push(&journey, &[(new_path, old_text.as_str()), (SHOP, at_old_path.as_str())]).await;
        assert_eq!(held(&journey).await, format!("default {SHOP}"));
        let answer = order(&journey, "doctor", json!({})).await.to_string();
        assert_eq!(answer.contains(&format!("may have moved the file {SHOP} to {new_path}")), is_named, "{answer}");
    }
}

#[tokio::test]
async fn a_secret_stays_hidden_when_its_file_moves() {
    let journey = shop().await;
    let patterns = json!({ "partition": "default", "secret_values": [format!("{SHOP}:tag")] });
    assert_eq!(order(&journey, "set_partition", patterns).await["outcome"], "done");
    landed(&journey, by_person(&[("tag", "hunter1")])).await;
    // A stored setting that `partition set` would refuse does not stop the reader.
    journey.world.sql("UPDATE merge_partition SET message_template = '{unknown}'", ()).await;
    move_file(&journey, SHOP, STORE, "hunter1").await;
    push(&journey, &[(STORE, &text("hunter2", "one"))]).await;
    follow_all(&journey.relay).await;
    push(&journey, &[(STORE, "other: file\n"), ("access/unclear.yaml", &text("hunter2", "one"))]).await;
    follow_all(&journey.relay).await;
    assert_eq!(journey.world.count("value_change WHERE CONCAT_WS('', old_value, new_value) LIKE '%hunter%'").await, 0);
    let read = order(&journey, "get", json!({ "target_key": "production", "path": "access/unclear.yaml", "at": ["tag"] })).await;
    assert_eq!(read["code"], "forbidden", "{read}");
}
