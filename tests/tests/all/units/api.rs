//! Answers of newer servers, and the reasons for which a request waits.

use api::named::Named;
use api::waits::{BatchDetails, Situation, tell_requester};
use api::{Paused, Revokes, StatusView, Waits};
use model::state::OperationStatus;
use serde::Deserialize;
use serde_json::{Value, json};

/// The status has the required members, and the given ones.
fn status(of_partition: Value, batch_status: &str, forge_state: &str) -> StatusView {
    let mut partition = json!({
        "partition": "default", "project": "a/b", "target_branch": "main", "waiting": 2, "oldest_waiting_age_s": 5, "closed_at": null,
        "revokes": Revokes::default(),
        "paused": { "reason": "a test", "by": "olga", "until": null },
        "active_batch": {
            "batch_id": "7", "status": batch_status, "step": "armed", "age_s": 9, "progress_age_s": 3, "fail_code": null,
            "code": null, "merge_request": { "iid": "1", "url": null },
        },
    });
    of_partition.as_object().into_iter().flatten().for_each(|(name, value)| partition[name] = value.clone());
    let forge = json!({ "forge": "http://forge", "state": forge_state, "until": null, "detail": null, "budget": null, "noted_at": "" });
    let outbox = json!({ "undelivered": 0, "overdue": 0, "lag_s": 0, "given_up": 0 });
    serde_json::from_value(json!({ "partitions": [partition], "outbox": outbox, "forges": [forge] })).expect("a status")
}

#[test]
fn new_members_states_and_codes_are_read() {
    let frozen = json!({ "since": "", "until": "", "until_local": "Monday", "window": "weekend" });
    let read = status(json!({ "frozen": frozen, "owner": "olga" }), "QUEUED", "SLOW");
    assert!(read.partitions[0].frozen.as_ref().is_some_and(|frozen| frozen.until_local == "Monday") && read.forges[0].state == "SLOW");
    let waits = json!({ "for": "a_queue", "reason": "a queue is full", "about_s": null, "place": 3 });
    assert!(Waits::deserialize(waits).is_ok_and(|waits| waits.reason == "a queue is full"));
}

#[test]
fn a_state_of_a_newer_server_keeps_its_name() {
    let read: [Named<OperationStatus>; 2] = serde_json::from_str(r#"["IN_BATCH", "QUEUED"]"#).expect("two states");
    assert_eq!(read[0], OperationStatus::InBatch);
    assert_eq!((read[1].known(), read[1].to_string().as_str()), (None, "QUEUED"));
}

/// A batch in this step, with these other members.
fn with(step: &str, members: Value) -> Situation {
    let mut batch = json!({ "batch_id": "7", "status": "RUNNING", "step": step, "age_s": 100, "progress_age_s": 0 });
    members.as_object().into_iter().flatten().for_each(|(name, value)| batch[name] = value.clone());
    Situation { batch: Some((serde_json::from_value(batch).expect("a batch"), BatchDetails::default())), ..Situation::default() }
}

#[test]
fn a_requester_sees_why_and_how_long_a_request_waits() {
    let batch = |step| with(step, json!({}));
    let on_gitea = |step| with(step, json!({ "merge_request": { "iid": "12", "url": "https://git.example/a/b/pulls/12" } }));
    let pause = Paused {
        reason: "a test".into(),
        by: "olga".into(),
        until: None,
        except: Some("revokes".into()),
        cause: None,
        next_trial_at: None,
    };
    let paused = Situation { paused: Some(pause), pause_s: Some(60), ..Situation::default() };
    for (situation, is_member, code, said, about_s) in [
        (Situation::default(), false, "next_round", "the next round", Some(300)),
        (paused.clone(), false, "paused", "olga has paused", Some(360)),
        (Situation { pause_s: None, ..paused.clone() }, false, "paused", "until an operator resumes it", None),
        (batch("armed"), false, "batch_before", "the next batch takes the request", Some(500)),
        (with("armed", json!({ "age_s": 301 })), false, "batch_before", "batch 7 must end first", None),
        (Situation { batch: with("armed", json!({ "age_s": 301 })).batch, ..paused.clone() }, false, "paused", "a test", None),
        (batch("armed"), true, "pipeline", "merges when its pipeline passes", Some(200)),
        (with("armed", json!({ "age_s": 400 })), true, "pipeline", "its batch 7", None),
        (Situation { paused: paused.paused.clone(), ..batch("armed") }, true, "pipeline", "its batch 7", Some(200)),
        (batch("waits_for_target"), false, "target_red", "batch 7 must end first. It waits", None),
        (batch("merge_refused"), true, "forge_away", "the forge refuses its merge", None),
        (batch("waits_for_approval"), true, "people", "approval", None),
        (with("armed", json!({ "status": "BLOCKED" })), true, "operator", "until an operator has checked it", None),
        (with("failing", json!({ "fail_code": "aborted" })), false, "failing_batch", "Muster is closing it", None),
        (with("failing", json!({ "status": "BLOCKED", "fail_code": "requeued" })), true, "failing_batch", "Muster is closing it", None),
        (Situation { is_forge_away: true, ..batch("claimed") }, true, "forge_away", "the forge", None),
        (Situation { is_forge_away: true, ..on_gitea("armed") }, true, "forge_away", "Gitea does not answer", None),
        (on_gitea("waits_for_approval"), true, "people", "its pull request lacks", None),
        (Situation { min_requests: 5, max_wait_s: 60, ..batch("armed") }, false, "batch_before", "when 5 requests wait", None),
        (Situation { min_requests: 5, max_wait_s: 60, is_hold: true, ..Situation::default() }, false, "next_round", "takes", Some(300)),
        (Situation { min_requests: 5, max_wait_s: 60, is_budget_low: true, ..Situation::default() }, false, "next_round", "limit", None),
        (Situation { is_suspect: true, ..batch("armed") }, false, "division", "batch 7 must end first", None),
        (Situation { is_suspect: true, ..Situation::default() }, false, "division", "the cause may be another request", None),
    ] {
        let situation = Situation { is_member, ..situation };
        let shown = tell_requester(&situation, false, Some(300));
        assert!(shown.code == code && shown.reason.contains(said) && shown.about_s == about_s, "{situation:?}: {shown:?}");
    }
    let first = tell_requester(&Situation::default(), false, None);
    assert!(first.code == "next_round" && first.reason.contains("the next round") && first.about_s.is_none(), "{first:?}");
    assert_eq!(tell_requester(&paused, true, Some(300)).code, "next_round", "a revoke passes this pause");
}

#[test]
fn the_words_say_how_many_files_are_unread_and_name_the_known_ones() {
    for (file_count, files, has_unlisted, words) in [
        (0, vec![], true, "any file"),
        (1, vec!["a"], false, "1 file: a"),
        (3, vec![], false, "3 files"),
        (3, vec!["a", "b"], true, "3 or more files: a, b, and more"),
    ] {
        let files = files.into_iter().map(str::to_owned).collect();
        let since = "2027-01-31T09:00:00.000000Z".to_owned();
        let behind = api::Behind { partition: "apps".to_owned(), since, file_count, files, has_unlisted, ..api::Behind::default() };
        let first = "Muster has not read all commits of the partition apps since 2027-01-31 09:00 UTC.";
        assert_eq!(behind.to_string(), format!("{first} Its lists may be out of date for {words}."));
    }
}
