//! `POST /requests/batch`: an answer for each item, as if it had been sent alone.

use muster_tests::port::ClosedPort;
use muster_tests::*;
use serde_json::{Value, json};

use crate::http::{ALICE, Api, BOB, HttpAnswer, event, grant_body};

async fn post(api: &Api, body: &Value) -> HttpAnswer {
    api.send(&event(ALICE, "POST", "/requests/batch", "", Some(&body.to_string()))).await
}

fn item(key: &str, subject: &str, target: &str) -> Value {
    json!({ "idempotency_key": key, "subject_id": subject, "target_key": target, "action": "grant" })
}

fn statuses(answer: &HttpAnswer) -> Vec<u64> {
    answer.body["results"].as_array().expect("results").iter().map(|one| one["http_status"].as_u64().expect("a status")).collect()
}

#[tokio::test]
async fn each_item_gets_the_result_of_a_single_request() {
    let world = World::new().await.with_target("full", "default", Some(1)).await;
    let api = Api::of(&world);
    let before = api.post(ALICE, "before", &grant_body("before")).await.text("operation_id");
    let items = vec![
        item("a", "carol", "db"),
        item("b", "dave", "full"),
        item("c", "carol", "db"),
        item("d", "erin", "full"),
        json!({ "idempotency_key": "e", "subject_id": "..", "target_key": "db", "action": "grant" }),
        json!({ "subject_id": "frank", "target_key": "db", "action": "grant" }),
        json!({ "idempotency_key": "g", "subject_id": "gina", "target_key": "db", "action": "grant", "extra": 1 }),
        json!({ "idempotency_key": "before", "subject_id": "before", "target_key": "db", "action": "grant" }),
        item("before", "henry", "db"),
        item("a", "carol", "db"),
        json!({ "idempotency_key": 7, "subject_id": "ida", "target_key": "db", "action": "grant" }),
        json!({ "idempotency_key": "l", "subject_id": "nobody", "target_key": "db", "action": "revoke" }),
    ];
    let answer = post(&api, &json!({ "requests": items })).await;
    assert_eq!(answer.status, 200, "{answer:?}");
    assert_eq!(statuses(&answer), [201, 201, 409, 409, 400, 400, 400, 200, 422, 200, 400, 409], "{answer:?}");
    let result = |at: usize| &answer.body["results"][at];
    let first = result(0)["request"]["operation_id"].clone();
    assert_eq!(result(0)["idempotency_key"], "a");
    assert_eq!(
        (&result(2)["problem"]["type"], &result(2)["problem"]["binding"]["operation_id"]),
        (&json!("/problems/binding-held"), &first)
    );
    assert_eq!(result(3)["problem"]["type"], "/problems/seats-exhausted");
    assert_eq!((&result(5)["idempotency_key"], &result(5)["problem"]["type"]), (&Value::Null, &json!("/problems/invalid-request")));
    assert_eq!((&result(7)["request"]["operation_id"], &result(7)["request"]["duplicate"]), (&json!(before), &json!(true)));
    assert_eq!(result(8)["problem"]["type"], "/problems/idempotency-key-reused");
    assert_eq!((&result(9)["request"]["operation_id"], &result(9)["request"]["duplicate"]), (&first, &json!(true)));
    // The same call again, as after a lost answer.
    let again = post(&api, &json!({ "requests": [item("a", "carol", "db"), item("b", "dave", "full")] })).await;
    assert_eq!(statuses(&again), [200, 200]);
    assert_eq!(api.post(ALICE, "a", &json!({ "subject_id": "carol", "target_key": "db", "action": "grant" })).await.status, 200);
    world.assert_invariants().await;
}

fn revoking(key: &str, subject: &str) -> Value {
    json!({ "idempotency_key": key, "subject_id": subject, "target_key": "db", "action": "revoke" })
}

#[track_caller]
fn assert_repeats(again: &Value, first: &Value) {
    let mut expected = first.clone();
    let detail = first["detail"].as_str().expect("a problem");
    expected["detail"] =
        json!(format!("{detail}. This is the first answer to this Idempotency-Key; to ask again, use a new key (command line: --key)"));
    expected["duplicate"] = json!(true);
    assert_eq!(again, &expected);
}

fn of_bytes(mut item: Value, bytes: usize) -> Value {
    item["attributes"] = json!({ "x": "y".repeat(bytes) });
    item
}

#[tokio::test]
async fn an_overtaken_key_keeps_its_refusal_also_in_a_single_call() {
    let world = World::new().await;
    let api = Api::of(&world);
    api.grant(BOB, "carol").await;

    let answer = post(&api, &json!({ "requests": [item("a", "carol", "db"), revoking("b", "Carol")] })).await;

    let problem = &answer.body["results"][0]["problem"];
    assert_eq!(statuses(&answer), [409, 201], "{answer:?}");
    assert_eq!((&problem["type"], &problem["conflict"]), (&json!("/problems/overtaken"), &json!("refused")));
    let _ = world.run(&succeed(world.claimed("round").await, "settler")).await;
    assert_repeats(&api.post(ALICE, "a", &grant_body("carol")).await.body, problem);
    assert_eq!(api.post(ALICE, "a", &grant_body("dave")).await.problem(), (422, "idempotency-key-reused".to_owned()));
    assert_eq!(api.post(ALICE, "new", &grant_body("carol")).await.status, 201);
}

#[tokio::test]
async fn a_stored_refusal_of_a_newer_release_still_counts_as_overtaken() {
    let world = World::new().await;
    let api = Api::of(&world);
    api.grant(BOB, "carol").await;
    post(&api, &json!({ "requests": [item("a", "carol", "db"), revoking("b", "Carol")] })).await;

    world.sql("UPDATE revoke_key SET refusal = '{}'", ()).await;

    assert_eq!(api.post(ALICE, "a", &grant_body("carol")).await.status, 409);
}

#[tokio::test]
async fn a_refused_revoke_tells_whether_muster_has_seen_the_target() {
    let world = World::new().await;
    let api = Api::of(&world);
    api.grant(BOB, "carol").await;

    for (name, target, is_unknown) in [("carol", "bd", true), ("dave", "db", false)] {
        let mut revoke = json!({ "subject_id": name, "target_key": target, "action": "revoke" });
        let alone = api.post(ALICE, name, &revoke).await.body;
        assert_eq!((&alone["conflict"], &alone["unknown_target"]), (&json!("already_so"), &json!(is_unknown)), "{alone}");

        revoke["idempotency_key"] = json!(name);
        assert_repeats(&post(&api, &json!({ "requests": [revoke] })).await.body["results"][0]["problem"], &alone);
    }
}

#[tokio::test]
async fn a_repeated_revoke_that_has_found_nothing_spares_a_later_grant() {
    let world = World::new().await;
    let api = Api::of(&world);
    let revoke = json!({ "subject_id": "gina", "target_key": "db", "action": "revoke" });
    assert_eq!(api.post(ALICE, "t-9", &revoke).await.body["conflict"], "already_so");
    api.grant(ALICE, "gina").await;
    let granted = world.snapshot().await;

    let again = api.post(ALICE, "t-9", &revoke).await.body;
    assert_eq!((&again["conflict"], &again["duplicate"]), (&json!("already_so"), &json!(true)), "{again}");
    assert_eq!(api.post(ALICE, "t-9", &grant_body("hal")).await.problem(), (422, "idempotency-key-reused".to_owned()));
    assert_eq!(world.snapshot().await, granted);
    assert_eq!(api.post(ALICE, "t-10", &revoke).await.status, 201);
}

#[tokio::test]
async fn only_an_answer_that_invites_a_retry_changes() {
    let world = World::new().await.with_target("full", "default", Some(0)).await.with_target("closed", "default", None).await;
    world.sql("UPDATE target SET closed_at = CURRENT_TIMESTAMP(6) WHERE target_key = 'closed'", ()).await;
    let api = Api::of(&world).strict();
    let call = json!({ "requests": [item("a", "carol", "full"), item("b", "carol", "closed"), item("c", "carol", "wiki")] });
    assert_eq!(statuses(&post(&api, &call).await), [409, 409, 422]);

    let world = world.with_target("wiki", "default", None).await;
    world.sql("UPDATE target SET closed_at = NULL, capacity = 1", ()).await;

    let again = post(&api, &call).await;
    assert_eq!(statuses(&again), [201, 409, 201]);
    assert_eq!(again.body["results"][1]["problem"]["type"], "/problems/target-closed");
}

#[tokio::test]
async fn an_item_that_is_already_so_overtakes_an_earlier_one() {
    let world = World::new().await.with_target("db", "default", Some(0)).await;
    let api = Api::of(&world);
    let call = json!({ "requests": [item("a", "carol", "db"), item("b", "dave", "db"), revoking("c", "carol")] });
    assert_eq!(statuses(&post(&api, &call).await), [409, 409, 409]);

    world.sql("UPDATE target SET capacity = 2", ()).await;

    assert_eq!(statuses(&post(&api, &call).await), [409, 201, 409]);
}

#[tokio::test]
async fn only_a_new_request_of_the_same_call_and_access_overtakes_an_item() {
    let world = World::new().await;
    let api = Api::of(&world);
    api.grant(BOB, "carol").await;
    api.grant(ALICE, "dave").await;

    let others = [item("a", "carol", "db"), item("b", "carol", "wiki"), item("c", "dave", "db"), item("dave", "dave", "db")];
    assert_eq!(statuses(&post(&api, &json!({ "requests": others })).await), [409, 201, 409, 200]);
    let rehearsed = json!({ "requests": [item("a", "carol", "db"), revoking("d", "carol")], "dry_run": true });
    assert_eq!(statuses(&post(&api, &rehearsed).await), [409, 201]);

    assert_eq!(world.count("revoke_key").await, 0);
}

fn setting(key: &str, place: &str, value: &str, hold: bool) -> Value {
    let edit = json!({ "path": "access/apps/shop.yaml", "at": [place], "set": value });
    json!({ "idempotency_key": key, "action": "change", "hold": hold, "change": { "edits": [edit] } })
}

#[tokio::test]
async fn a_repeated_call_does_not_undo_its_own_later_change() {
    for fillers in [0, 5] {
        let world = World::new().await;
        let api = Api::of(&world);
        let holds = [setting("h1", "tag", "1.0.0", true), setting("h2", "replicas", "1", true)];
        assert_eq!(statuses(&post(&api, &json!({ "requests": holds })).await), [201, 201]);
        let _ = world.run(&succeed(world.claimed("holds").await, "settler")).await;

        // With the fillers, the call has two parts.
        let mut items = vec![setting("a", "tag", "2.0.0", false), setting("b", "replicas", "2", false)];
        items.extend((0..fillers).map(|number| of_bytes(item(&format!("k{number}"), &format!("s{number}"), "db"), 250_000)));
        items.push(setting("c", "tag", "3.0.0", true));
        let call = json!({ "requests": items });
        let first = post(&api, &call).await;
        let types = [0, 1].map(|at| &first.body["results"][at]["problem"]["type"]);
        assert_eq!(types, ["/problems/overtaken", "/problems/place-held"], "{:?}", statuses(&first));

        world.sql("UPDATE place_mark SET holds = 0", ()).await;
        let again = statuses(&post(&api, &call).await);
        assert_eq!((&again[..2], again.last()), (&[409, 201][..], Some(&200)));
    }
}

#[tokio::test]
async fn an_item_that_needs_a_forbidden_file_is_overtaken_too() {
    let world = World::new().await;
    let api = Api::of(&world);
    let depending = |key, place| {
        let mut item = setting(key, place, "2", false);
        item["change"]["expects"] = json!([{ "path": "other/base.yaml", "at": ["tag"], "set": "1" }]);
        item
    };
    let call = json!({ "requests": [depending("a", "tag"), depending("b", "replicas"), setting("c", "tag", "3", false)] });
    let first = post(&api, &call).await;
    assert_eq!(statuses(&first), [403, 403, 201], "{first:?}");

    world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "other/"]'"#, ()).await;

    let again = post(&api, &call).await;
    assert_eq!(statuses(&again), [403, 201, 200], "{again:?}");
    assert_eq!(again.body["results"][0]["problem"]["duplicate"], true);
}

#[tokio::test]
async fn a_withdrawal_says_whether_it_ends_a_hold() {
    let world = World::new().await;
    let api = Api::of(&world);
    let items = [setting("a", "tag", "v1", true), setting("b", "replicas", "1", false)];
    let sent = post(&api, &json!({ "requests": items })).await;

    for (at, ends_hold) in [(1, Value::Null), (0, json!(true))] {
        let id = sent.body["results"][at]["request"]["operation_id"].as_str().expect("an id");
        assert_eq!(api.get(ALICE, &format!("/requests/{id}?view=withdrawal")).await.body["ends_hold"], ends_hold);
        if at == 0 {
            let batch = world.claimed("round").await;
            let _ = world.run(&begin_fail(batch, model::state::FailCause::Content)).await;
            let _ = world.run(&fail(batch, "settler")).await;
        }
        let answer = api.delete(ALICE, &format!("/requests/{id}")).await;
        assert_eq!(answer.body["ends_hold"], ends_hold, "{answer:?}");
    }
    assert_eq!(api.get(ALICE, "/holds").await.body["holds"], json!([]));
}

#[tokio::test]
async fn an_item_is_overtaken_also_from_another_part_of_a_large_call() {
    let world = World::new().await;
    let api = Api::of(&world);
    let mut items = vec![revoking("first", "carol")];
    items.extend((0..5).map(|number| of_bytes(item(&format!("k{number}"), &format!("s{number}"), "db"), 250_000)));
    items.push(item("last", "carol", "db"));
    let call = json!({ "requests": items });

    assert_eq!(statuses(&post(&api, &call).await), [409, 201, 201, 201, 201, 201, 201]);
    assert_eq!(statuses(&post(&api, &call).await), [409, 200, 200, 200, 200, 200, 200]);
}

#[tokio::test]
async fn a_part_of_a_call_takes_along_at_most_a_megabyte_of_refused_items() {
    let world = World::new().await;
    let api = Api::of(&world);
    api.grant(ALICE, "carol").await;
    let items: Vec<Value> = (0..9).map(|number| of_bytes(item(&format!("k{number}"), "carol", "db"), 250_000)).collect();

    let answer = post(&api, &json!({ "requests": items })).await;

    assert_eq!(statuses(&answer), [409, 409, 409, 409, 409, 409, 409, 409, 400]);
}

#[tokio::test]
async fn one_call_admits_at_most_a_thousand_requests() {
    let world = World::new().await;
    let api = Api::of(&world);
    let items =
        |count: usize| -> Vec<Value> { (0..count).map(|number| item(&format!("k{number}"), &format!("s{number}"), "db")).collect() };
    let before = world.snapshot().await;
    for wrong in
        [json!({ "requests": items(1_001) }), json!({ "requests": [] }), json!({}), json!([]), json!({ "requests": [], "more": 1 })]
    {
        assert_eq!(post(&api, &wrong).await.problem(), (400, "invalid-request".to_owned()));
    }
    let huge = json!({ "requests": [{ "idempotency_key": "k", "subject_id": "s", "target_key": "db", "action": "grant", "attributes": { "x": "y".repeat(4 * 1024 * 1024) } }] });
    assert_eq!(post(&api, &huge).await.problem(), (413, "too-large".to_owned()));
    assert_eq!(world.snapshot().await, before);
    let answer = post(&api, &json!({ "requests": items(1_000) })).await;
    assert!(statuses(&answer).iter().all(|status| *status == 201));
    assert_eq!(world.count("merge_batch_request WHERE batch_id IS NULL").await, 1_000);
    world.assert_invariants().await;
}

#[tokio::test]
async fn a_list_as_the_body_is_shown_the_right_form_and_null_is_no_dry_run() {
    let world = World::new().await;
    let api = Api::of(&world);
    let items = json!([item("a", "carol", "db")]);

    assert_eq!(post(&api, &items).await.body["errors"], json!([r#"the body is a list; send {"requests": […]}"#]));
    assert_eq!(statuses(&post(&api, &json!({ "requests": items, "dry_run": null })).await), [201]);
    assert_eq!(world.count("operation").await, 1);
}

#[tokio::test]
async fn an_item_that_is_too_large_does_not_affect_the_others() {
    let world = World::new().await;
    let api = Api::of(&world);
    let mut large = item("large", "carol", "db");
    large["attributes"] = json!({ "x": "y".repeat(256 * 1024) });
    let answer = post(&api, &json!({ "requests": [large, item("small", "dave", "db")] })).await;
    assert_eq!(statuses(&answer), [413, 201], "{answer:?}");
}

#[tokio::test]
async fn a_malformed_item_does_not_affect_the_others() {
    let world = World::new().await;
    let api = Api::of(&world);
    let items = [
        "1",
        "null",
        r#"{"idempotency_key":"a","subject_id":"one","subject_id":"two","target_key":"db","action":"grant"}"#,
        r#"{"idempotency_key":"b","idempotency_key":"c","subject_id":"one","target_key":"db","action":"grant"}"#,
        r#"{"idempotency_key":"","subject_id":"..","target_key":"db","action":"grant","priority":10}"#,
        r#"{"idempotency_key":"d","subject_id":"one","target_key":"db","action":"grant"}"#,
    ];
    let body = format!(r#"{{"requests":[{}]}}"#, items.join(","));
    let answer = api.send(&event(ALICE, "POST", "/requests/batch", "", Some(&body))).await;
    assert_eq!(statuses(&answer), [400, 400, 400, 400, 400, 201], "{answer:?}");
    assert_eq!(answer.body["results"][2]["idempotency_key"], "a", "the key is returned although the item is no request");
    assert_eq!(answer.body["results"][4]["problem"]["errors"].as_array().map(Vec::len), Some(3), "{answer:?}");
    assert_eq!(world.count("operation").await, 1);
    let mut single = grant_body("dave");
    single["idempotency_key"] = json!("e");
    assert_eq!(api.post(ALICE, "e", &single).await.problem(), (400, "invalid-request".to_owned()), "one key, in one place");
}

#[tokio::test]
async fn items_without_remaining_time_get_503_and_write_nothing() {
    let world = World::new().await;
    let before = world.snapshot().await;
    let items = [item("a", "carol", "db"), item("b", "..", "db"), item("c", "dave", "other")];
    let answer = post(&Api::of(&world).without_time_for_batches(), &json!({ "requests": items })).await;
    assert_eq!(statuses(&answer), [503, 400, 503], "{answer:?}");
    assert_eq!(answer.body["results"][0]["problem"]["type"], "/problems/try-again");
    assert_eq!((&answer.body["results"][0]["retry_after_s"], &answer.body["results"][1]["retry_after_s"]), (&json!(1), &Value::Null));
    assert_eq!(world.snapshot().await, before);
}

#[tokio::test]
async fn without_the_database_each_item_has_a_retry_time() {
    let closed = ClosedPort::reserve();
    let address = closed.address();
    let store = shared::Store::new(shared::StoreOptions::new(format!("mysql://root@{address}/muster"))).expect("a well-formed address");
    let answer = post(&Api::on(store), &json!({ "requests": [item("a", "carol", "db"), item("b", "..", "db")] })).await;
    assert_eq!(statuses(&answer), [503, 400], "{answer:?}");
    assert_eq!(answer.body["results"][0]["problem"]["type"], "/problems/unavailable");
    assert_eq!(answer.body["results"][0]["retry_after_s"], 5);
}
