//! Deploys, with a check for each application.

use local::gitlab::PipelineStatus::{Failed, Running, Skipped, Success};
use model::request::Request;
use muster_tests::journey::Journey;
use muster_tests::rules::person;
use muster_tests::{request, set, withdraw};
use serde_json::json;

use crate::http::Api;
use crate::places::{order, push};
use crate::values::apply::{LIMIT_S, PAUSE_S, after, events, head, land, report, set_checks, states};

const SHOP: &str = "access/apps/shop.yaml";

async fn applications() -> Journey {
    let journey = Journey::new().await;
    push(&journey, &[(SHOP, "tag: v0\n"), ("access/apps/mail.yaml", "tag: v0\n")]).await;
    set_checks(&journey, json!(["access/apps/{app}.yaml=cd/{app}/*"])).await;
    journey
}

fn tag(app: &str, value: &str) -> Request {
    set(app, &[("tag", value)])
}

#[tokio::test]
async fn a_later_success_mends_a_failure_and_a_silence_of_its_own_application() {
    let journey = applications().await;
    report(&journey, &head(&journey), "cd/shop/1", Success);
    let (shop, first) = land(&journey, tag("shop", "v1")).await;
    let (mail, second) = land(&journey, tag("mail", "v1")).await;
    report(&journey, &first, "cd/shop/1", Failed);
    report(&journey, &first, "cd/mail/1", Success);
    report(&journey, &second, "cd/mail/1", Skipped);
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&shop, &mail]).await, ["FAILED cd/shop/1", "PENDING cd/mail/*"]);
    after(&journey, LIMIT_S).await;
    assert_eq!(states(&journey, [&shop, &mail]).await, ["FAILED cd/shop/1", "NOT_CONFIRMED cd/mail/*"]);

    push(&journey, &[("README.md", "the repair")]).await;
    report(&journey, &head(&journey), "cd/shop/1", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&shop, &mail]).await, ["APPLIED cd/shop/1", "NOT_CONFIRMED cd/mail/*"]);
    report(&journey, &second, "cd/mail/1", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(events(&journey, &shop), ["request.apply_failed", "request.applied"]);
    land(&journey, tag("shop", "v2")).await;
    let api = Api::of(&journey.world);
    let ann = person("ann");
    let history = api.call(&ann, "GET", &format!("/values/history?path={SHOP}"), None).await.body;
    let changes = history["changes"].as_array().expect("a list").iter().map(|one| json!([one["new"], one["apply"]["status"]]));
    assert_eq!(changes.collect::<Vec<_>>(), [json!(["v2", "PENDING"]), json!(["v1", "APPLIED"])]);
    let present = api.call(&ann, "GET", "/values?search=mail", None).await.body;
    assert_eq!(present["rows"][0]["values"][0]["apply"]["status"], "APPLIED");
    assert_eq!(events(&journey, &mail), ["request.apply_not_confirmed", "request.applied"]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_failure_after_the_success_counts_until_the_limit() {
    let journey = applications().await;
    let (shop, own) = land(&journey, tag("shop", "v1")).await;
    push(&journey, &[("README.md", "later")]).await;
    let later = head(&journey);
    for (commit, result, seconds, state) in [
        (&later, Success, PAUSE_S, "APPLIED"),
        (&later, Running, PAUSE_S, "APPLIED"),
        (&later, Failed, PAUSE_S, "FAILED"),
        (&own, Success, PAUSE_S, "FAILED"),
        (&later, Success, PAUSE_S, "APPLIED"),
        (&later, Success, LIMIT_S + 1, "APPLIED"),
        (&later, Failed, PAUSE_S, "APPLIED"),
    ] {
        report(&journey, commit, "cd/shop/1", result);
        after(&journey, seconds).await;
        assert_eq!(states(&journey, [&shop]).await, [format!("{state} cd/shop/1")]);
    }
    assert_eq!(events(&journey, &shop), ["request.applied", "request.apply_failed", "request.applied"]);
    assert_eq!(journey.world.count("apply_state WHERE watched IS NOT NULL").await, 0);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_value_that_a_request_or_a_person_replaced_before_the_success_is_not_applied() {
    let journey = applications().await;
    let (applied, first) = land(&journey, tag("shop", "v1")).await;
    let (replaced, second) = land(&journey, tag("shop", "v2")).await;
    report(&journey, &second, "cd/shop/1", Failed);
    let (last, third) = land(&journey, tag("shop", "v3")).await;
    let (reverted, _) = land(&journey, tag("mail", "v1")).await;
    push(&journey, &[("access/apps/mail.yaml", "tag: v0\n")]).await;
    for (commit, check) in [(&first, "cd/shop/1"), (&third, "cd/shop/1"), (&head(&journey), "cd/mail/1")] {
        report(&journey, commit, check, Success);
    }
    after(&journey, PAUSE_S).await;
    assert_eq!(
        states(&journey, [&applied, &replaced, &last, &reverted]).await,
        ["APPLIED cd/shop/1", "REPLACED cd/shop/1", "APPLIED cd/shop/1", "REPLACED cd/mail/1"]
    );
    assert_eq!(events(&journey, &replaced), ["request.apply_replaced"]);
    let found = shared::read::values::apply::of_requests(&journey.relay.store, &[&replaced, &reverted]).await.expect("an answer");
    assert!(found[&replaced].has_failed() && !found[&reverted].has_failed());
}

#[tokio::test]
async fn a_release_needs_each_check_and_a_repeated_job_shares_the_result() {
    let journey = applications().await;
    let edits = ["shop", "mail"].map(|app| json!({ "path": format!("access/apps/{app}.yaml"), "at": ["tag"], "set": "v1" }));
    let job = request(&json!({ "subject_id": "both", "target_key": "production", "action": "change", "change": { "edits": edits } }));
    let (release, commit) = land(&journey, job.clone()).await;
    push(&journey, &[("README.md", "later")]).await;
    report(&journey, &commit, "cd/mail/1", Success);
    report(&journey, &commit, "cd/shop/1", Running);
    report(&journey, &head(&journey), "cd/shop/1", Failed);
    let (again, _) = land(&journey, job).await;
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&release, &again]).await, ["PENDING cd/shop/*"; 2]);
    report(&journey, &commit, "cd/shop/1", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&release, &again]).await, ["APPLIED cd/shop/1"; 2]);
}

#[tokio::test]
async fn a_new_setting_counts_for_open_requests_and_without_one_nothing_is_stored() {
    let journey = applications().await;
    let (shop, commit) = land(&journey, tag("shop", "v1")).await;
    let (mail, _) = land(&journey, tag("mail", "v1")).await;
    report(&journey, &commit, "deploy", Success);
    after(&journey, LIMIT_S + 1).await;
    assert_eq!(states(&journey, [&shop]).await, ["NOT_CONFIRMED cd/shop/*"]);
    set_checks(&journey, json!([format!("{SHOP}=deploy")])).await;
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&shop, &mail]).await, ["APPLIED deploy", "none"]);
    set_checks(&journey, json!(null)).await;
    let (untracked, _) = land(&journey, tag("shop", "v2")).await;
    assert_eq!(states(&journey, [&shop, &untracked]).await, ["APPLIED deploy", "none"]);
}

#[tokio::test]
async fn a_broken_job_costs_few_calls_however_often_muster_sweeps() {
    let journey = applications().await;
    let (shop, commit) = land(&journey, tag("shop", "v1")).await;
    report(&journey, &commit, "cd/shop/1", Failed);
    for number in 0..20 {
        push(&journey, &[("README.md", &number.to_string())]).await;
    }
    let reads = || journey.forge.calls().iter().filter(|(_, path, _)| path.contains("/statuses")).count();
    journey.sweep().await;
    let of_first_look = reads();
    assert!((1..=17).contains(&of_first_look), "{of_first_look}");
    after(&journey, 1).await;
    assert_eq!(reads(), of_first_look, "the calls of a look cause a pause");

    after(&journey, 7 * LIMIT_S).await;
    let of_two_looks = reads();
    after(&journey, 200).await;
    assert_eq!(reads(), of_two_looks, "an old failure is checked seldom");
    report(&journey, &commit, "cd/shop/1", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&shop]).await, ["APPLIED cd/shop/1"]);
}

#[tokio::test]
async fn a_value_restored_by_hand_does_not_share_an_earlier_success() {
    let journey = applications().await;
    for value in ["v1", "v2"] {
        let (_, commit) = land(&journey, tag("shop", value)).await;
        report(&journey, &commit, "cd/shop/1", Success);
    }
    push(&journey, &[(SHOP, "tag: v1\n")]).await;
    report(&journey, &head(&journey), "cd/shop/1", Failed);
    after(&journey, PAUSE_S).await;
    let (again, _) = land(&journey, tag("shop", "v1")).await;
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&again]).await, ["FAILED cd/shop/1"]);
}

#[tokio::test]
async fn the_data_of_a_secret_is_followed_but_not_stored() {
    let journey = applications().await;
    push(&journey, &[(SHOP, "kind: Secret\nstringData:\n  password: none\n")]).await;
    let password = |value: &str| {
        let edits = json!([{ "path": SHOP, "at": ["stringData", "password"], "set": value }]);
        request(&json!({ "subject_id": "shop", "target_key": "production", "action": "change", "change": { "edits": edits } }))
    };
    let (replaced, _) = land(&journey, password("hunter-one")).await;
    let (last, _) = land(&journey, password("hunter-two")).await;
    assert_eq!(journey.world.count("apply_state WHERE expected LIKE '%hunter%'").await, 0);
    push(&journey, &[("README.md", "later")]).await;
    report(&journey, &head(&journey), "cd/shop/1", Success);
    after(&journey, PAUSE_S).await;
    assert_eq!(states(&journey, [&replaced, &last]).await, ["REPLACED cd/shop/1", "APPLIED cd/shop/1"]);
}

#[tokio::test]
async fn the_values_of_a_request_that_never_merged_go_after_a_week() {
    let journey = applications().await;
    let withdrawn = journey.world.admitted(tag("shop", "v1")).await;
    // A round has left this row, and its batch has failed.
    let row = "INSERT INTO apply_state (operation_id, partition_key, expected, digest, check_name) VALUES (?, 'default', ?, '', 'cd')";
    journey.world.sql(row, (&withdrawn, json!({ "files": [], "passed": [] }).to_string())).await;
    let _ = journey.world.run(&withdraw(&withdrawn)).await;
    for (days, rows) in [(6, 1), (2, 0)] {
        after(&journey, days * 86_400).await;
        assert_eq!(journey.world.count("apply_state").await, rows);
    }
}

#[tokio::test]
async fn forget_removes_a_name_from_a_value_that_waits_for_its_check() {
    let journey = applications().await;
    land(&journey, tag("shop", "quillon")).await;
    let (_, commit) = land(&journey, tag("mail", "quillon")).await;
    report(&journey, &commit, "cd/mail/1", Success);
    after(&journey, PAUSE_S).await;
    let with_name = "apply_state WHERE COALESCE(expected, watched) LIKE '%quillon%'";
    assert_eq!(journey.world.count(with_name).await, 2);
    let forgotten = order(&journey, "forget", json!({ "subject_id": "quillon" })).await;
    assert_eq!(journey.world.count(with_name).await, 0, "{forgotten}");
}
