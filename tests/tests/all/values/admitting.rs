//! The admission of a change.

use model::request::Request;
use model::state::FailCause;
use muster_tests::probes::{At, Pause};
use muster_tests::*;
use serde_json::json;
use shared::read::admit::requests::shares_pair;
use shared::transactions::access::forget::Forget;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::sweep::purge::PurgeContents;

use super::{failed, merged, round, state, superseded_by, tag};

fn numbered(value: &str, sequence: u64) -> Request {
    Request { sequence: Some(sequence), ..tag(value) }
}

#[tokio::test]
async fn a_change_takes_no_seat_and_leaves_the_access_of_its_pair() {
    let world = World::new().await.with_target("production", "default", Some(1)).await;
    world.admitted(grant("shop", "production")).await;
    let access = async || world.rows::<(u8, String, u64)>("SELECT status, operation_id, version FROM binding", ()).await;
    merged(&world).await;
    let before = access().await;
    let withdrawn = world.admitted(tag("v1")).await;
    let _ = world.run(&withdraw(&withdrawn)).await;
    failed(&world, tag("v2"), FailCause::Rejected).await;
    failed(&world, tag("v3"), FailCause::Content).await;
    let last = world.admitted(tag("v4")).await;
    assert_eq!(merged(&world).await, [last]);
    assert_eq!((access().await, world.count("target WHERE used = 1").await), (before, 1));
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_change_replaces_a_waiting_one_and_takes_its_rank() {
    let world = World::new().await;
    let old = world.admitted(tag("v1")).await;
    let other_place = world.admitted(set("shop", &[("replicas", "2")])).await;
    let waiting = "SELECT CONCAT(created_at, rank_at) FROM merge_batch_request WHERE operation_id = ?";
    let rank: String = world.scalar(waiting, (&old,)).await;
    let new = world.admitted(Request { subject: subject("SHOP"), ..tag("v2") }).await;
    assert_eq!((state(&world, &old).await, world.scalar::<String>(waiting, (&new,)).await), (superseded_by(&new), rank));
    let event = format!("outbox WHERE dedup_key = 'request.superseded:{old}:2' AND payload LIKE '%{new}%'");
    assert_eq!(world.count(&event).await, 1);
    assert_eq!(merged(&world).await, [new, other_place]);
    let days = shared::read::operate::history::history(&world.store(), None, 2).await.expect("an answer").days;
    assert_eq!(days.iter().map(|day| day.failed).sum::<u64>(), 0, "a superseded change has not failed");
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_changes_of_one_transaction_replace_each_other_in_their_order() {
    let world = World::new().await;
    let stored = world.admitted(numbered("v0", 1)).await;
    let group = admit_group([numbered("v1", 5), numbered("late", 4), numbered("v2", 5), set("shop", &[("replicas", "2")])]);
    let ids: Vec<_> = group.members.iter().map(|member| member.operation.clone()).collect();
    assert_eq!(world.run(&group).await[1], AdmitOutcome::StaleSequence { sequence: 5, operation: ids[0].clone(), is_merged: false });
    assert_eq!((state(&world, &stored).await, state(&world, &ids[0]).await), (superseded_by(&ids[0]), superseded_by(&ids[2])));
    assert_eq!(merged(&world).await, ids[2..]);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_late_sequence_is_refused_also_after_the_merge_but_a_repetition_is_not() {
    let world = World::new().await;
    let first = admit(numbered("v7", 7));
    let _ = world.run(&first).await;
    world.admitted(numbered("v9", 9)).await;
    let newest = world.admitted(tag("without a number")).await;
    merged(&world).await;
    // The change without a number has replaced build 9, and has taken its number.
    let late = AdmitOutcome::StaleSequence { sequence: 9, operation: newest, is_merged: true };
    assert_eq!([world.run(&admit(numbered("v8", 8))).await, world.run(&admit(numbered("v9", 9))).await], [late.clone(), late]);
    let again = Admit { operation: model::ids::OperationId::new(), ..first };
    assert!(matches!(world.run(&again).await, AdmitOutcome::Replayed(_)));
    world.admitted(Request { target: target("staging"), ..numbered("v8", 8) }).await;
}

#[tokio::test]
async fn a_merged_number_counts_without_its_marks_after_the_next_one_is_withdrawn() {
    let world = World::new().await;
    let landed = world.admitted(numbered("v42", 42)).await;
    merged(&world).await;
    world.sql("DELETE FROM place_mark", ()).await;
    let _ = world.run(&withdraw(&world.admitted(numbered("v43", 43)).await)).await;
    assert_eq!(
        world.run(&admit(numbered("v41", 41))).await,
        AdmitOutcome::StaleSequence { sequence: 42, operation: landed, is_merged: true }
    );
}

#[tokio::test]
async fn a_change_replaces_only_changes_whose_effect_it_overwrites() {
    // `a` sets the key a; `a?1` only if it was 1; `a+` also creates it; `F` writes the file; `F?1` if it has the base 1.
    let change = |subject: &str, number: usize, text: &str| {
        let path = format!("access/apps/{subject}.yaml");
        let mut files = Vec::new();
        let mut edits = Vec::new();
        for word in text.split(' ') {
            let (name, was) = word.split_once('?').map_or((word, None), |(name, was)| (name, Some(was)));
            let mut part = match name {
                "F" => json!({ "path": path, "content": format!("v{number}") }),
                _ => json!({ "path": path, "at": [name.trim_end_matches('+')], "set": number, "create": name.ends_with('+') }),
            };
            match (name, was) {
                ("F", Some(was)) => part["base"] = was.repeat(64).into(),
                (_, Some(was)) => part["was"] = was.into(),
                (_, None) => {}
            }
            if name == "F" { files.push(part) } else { edits.push(part) }
        }
        let change = if files.is_empty() { json!({ "edits": edits }) } else { json!({ "files": files }) };
        request(&json!({ "subject_id": subject, "action": "change", "change": change }))
    };
    let world = World::new().await;
    let cases = [
        (&["a b", "b c", "c"][..], "a b", &[true, false, false][..]),
        (&["a?1"], "a", &[true]),
        (&["a?1"], "a?1", &[true]),
        (&["a?1"], "a?2", &[false]),
        (&["a"], "a?1", &[false]),
        (&["a"], "a b?1", &[false]),
        (&["a+"], "a", &[false]),
        (&["a+", "a"], "a+", &[true, true]),
        (&["a", "a?1 b"], "a", &[false, false]),
        (&["F?1"], "F?1", &[true]),
        (&["F?1"], "F?2", &[false]),
        (&["F"], "F", &[true]),
        (&["a"], "F?1", &[false]),
        (&["F?1", "a"], "F?1", &[false, false]),
    ];
    for (case, (open, new, expected)) in cases.into_iter().enumerate() {
        let subject = format!("case-{case}");
        let mut older = Vec::new();
        for (number, text) in open.iter().enumerate() {
            older.push(world.admitted(change(&subject, number, text)).await);
        }
        world.admitted(change(&subject, 9, new)).await;
        for (operation, is_replaced) in older.iter().zip(expected) {
            assert_eq!(state(&world, operation).await.0 == "CLOSED", *is_replaced, "{open:?}, then {new}");
        }
    }
}

#[tokio::test]
async fn a_change_that_a_round_claims_after_the_read_is_not_replaced() {
    let world = World::new().await;
    let old = world.admitted(tag("v1")).await;
    let pause = Pause::new("admit", At::Named("admit.insert_next_marks"));
    let store = world.store_probed(pause.clone());
    let new = tokio::spawn(async move { store.run(&admit(tag("v2"))).await });
    pause.reached().await;
    round(&world).await.expect("a batch");
    pause.release();
    assert!(matches!(new.await.expect("no panic").expect("an outcome"), AdmitOutcome::Admitted(_)));
    assert_eq!(state(&world, &old).await, ("IN_BATCH", None, None));
    world.assert_invariants().await;
}

#[tokio::test]
async fn only_a_caller_with_a_change_of_the_same_pair_may_read_another_callers_change() {
    let world = World::new().await;
    let change = world.admitted(tag("v1")).await;
    let access = world.admitted(grant("shop", "production")).await;
    for (caller, request) in [("same-pair", tag("v2")), ("other-pair", set("cart", &[("tag", "v2")]))] {
        let _ = world.run(&Admit { principal: principal(caller), ..admit(request) }).await;
    }
    for (caller, operation, may_read) in [("same-pair", &change, true), ("other-pair", &change, false), ("same-pair", &access, false)] {
        assert_eq!(shares_pair(&world.store(), operation, &principal(caller)).await.expect("an answer"), may_read, "{caller}");
    }
}

#[tokio::test]
async fn the_content_of_a_merged_change_is_purged_after_30_days() {
    let world = World::new().await;
    world.admitted(tag("v1")).await;
    merged(&world).await;
    world.sql("UPDATE outbox SET delivered_at = due_at", ()).await;
    for (days, purged) in [(29, 0), (2, 1)] {
        world.age(days).await;
        assert_eq!(world.run(&PurgeContents { after: None, dry_run: false }).await.contents, purged);
    }
    world.admitted(tag("v2")).await;
    world.assert_invariants().await;
}

#[tokio::test]
async fn the_subject_of_a_change_is_forgotten_only_after_the_change_has_ended() {
    let world = World::new().await;
    let waiting = world.admitted(tag("v1")).await;
    world.sql("UPDATE outbox SET delivered_at = due_at", ()).await;
    let command = Command::new("forget", principal(OPERATOR), "a test");
    let outcome = world.run(&Forget { subject: subject("shop"), goes_on: false, command }).await;
    assert!(matches!(&outcome, CommandOutcome::Refused(held) if held.to_string().contains(waiting.as_str())), "{outcome:?}");
    let _ = world.run(&withdraw(&world.admitted(tag("v2")).await)).await;
    world.sql("UPDATE outbox SET delivered_at = due_at", ()).await;
    let command = Command::new("forget", principal(OPERATOR), "a test");
    let outcome = world.run(&Forget { subject: subject("shop"), goes_on: false, command }).await;
    assert!(matches!(&outcome, CommandOutcome::Refused(held) if held.to_string().contains(waiting.as_str())), "it may return: {outcome:?}");
    let _ = world.run(&withdraw(&waiting)).await;
    let journey = muster_tests::journey::Journey::with_world(world).await;
    super::costly::incidents::prepare(&journey).await;
    let done = crate::places::order(&journey, "forget", json!({ "subject_id": "shop" })).await;
    assert_eq!(journey.world.count("operation WHERE subject_id = 'shop'").await, 0, "{done}");
}

#[test]
fn members_that_a_change_cannot_use_are_named() {
    let edits = json!({ "edits": [{ "path": "a.yaml", "at": ["tag"], "set": "v1" }] });
    for (more, said) in [
        (json!({ "change": null }), "change is missing"),
        (json!({ "expires_at": "2099-01-01T00:00:00Z" }), "expires_at is for a grant"),
        (json!({ "temporary": true }), "temporary is for a grant"),
        (json!({ "attributes": { "role": "x" } }), "attributes is for a grant"),
        (json!({ "sequence": -1 }), "sequence is -1; send a whole number"),
        (json!({ "sequence": "1.2" }), "send a whole number"),
        (json!({ "sequence": 1_u64 << 53 }), "send a whole number"),
        (json!({ "sequence": 1, "action": "grant" }), "sequence is only for"),
        (json!({ "hold": true, "action": "grant" }), "hold is only for the action"),
        (json!({ "sequence": " 12 ", "action": " Change", "attributes": {} }), ""),
    ] {
        let mut body = json!({ "subject_id": "shop", "target_key": "production", "action": "change", "change": edits });
        body.as_object_mut().expect("an object").extend(more.as_object().expect("an object").clone());
        match Request::parse(body.to_string().as_bytes()) {
            Ok(request) => assert_eq!((request.sequence, said), (Some(12), "")),
            Err(problems) => assert!(problems.len() == 1 && !said.is_empty() && problems[0].contains(said), "{more}: {problems:?}"),
        }
    }
}

/// It has the subject that names its keys.
pub(super) fn of_key(path: &str, key: &str, sequence: u64) -> Request {
    let change = json!({ "edits": [{ "path": path, "at": [key], "set": format!("v{sequence}") }] });
    request(&json!({ "action": "change", "target_key": "production", "sequence": sequence, "change": change }))
}

#[tokio::test]
async fn keys_and_files_that_differ_only_by_letter_case_have_their_own_numbers() {
    for (path, key) in [("access/apps/shop.yaml", "TAG"), ("access/apps/Shop.yaml", "tag")] {
        for is_one_group in [false, true] {
            let world = World::new().await;
            let requests = [of_key("access/apps/shop.yaml", "tag", 7), of_key(path, key, 6)];
            if is_one_group {
                let _ = world.run(&admit_group(requests)).await;
            } else {
                for request in requests {
                    world.admitted(request).await;
                }
            }
            assert_eq!(world.count("operation WHERE status = 1").await, 2, "{path} {key} {is_one_group}");

            // Each of them still has one counter and one waiting request.
            let late = world.run(&admit_group([of_key(path, key, 5), of_key("access/apps/shop.yaml", "tag", 6)])).await;
            assert!(matches!(late[..], [AdmitOutcome::StaleSequence { sequence: 6, .. }, AdmitOutcome::StaleSequence { sequence: 7, .. }]));
            world.admitted(of_key(path, key, 8)).await;
            assert_eq!(world.rows::<u64>("SELECT sequence FROM operation WHERE status = 1 ORDER BY 1", ()).await, [7, 8]);
            world.assert_invariants().await;
        }
    }
}
