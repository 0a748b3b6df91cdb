//! From a request to `git log`, through the real handlers.

use adapters::forge::SpareCalls;
use adapters::rounds::follow_up_event;
use local::github::World;
use model::batch_step::BatchStep;
use model::ids::PartitionKey;
use muster_tests::deadline::until;
use muster_tests::revoke;
use serde_json::{Value, json};

use super::{as_app, as_user, count, refuse, rule};
use crate::handlers::Handlers;
use muster_tests::forge::TestForge;

impl Handlers {
    async fn grant_all(&self, subjects: &[&str]) {
        for subject in subjects {
            self.grant(subject).await;
        }
    }

    /// Runs rounds, CI and sweeps until no request waits. CI refuses the file of `mallory`. `meanwhile` acts before each sweep.
    async fn finish(&self, tested: &TestForge, mut meanwhile: impl AsyncFnMut(&mut World)) {
        until("the end of all requests", async || {
            self.round().await;
            let mut world = tested.github().await;
            let heads: Vec<String> = world.pulls.iter().filter(|pull| pull.is_open()).map(|pull| pull.head.clone()).collect();
            for head in heads {
                let is_bad = world.git(&["ls-tree", "-r", &head]).await.expect("a tree").contains("mallory");
                world.report(&head, Some(if is_bad { "FAILURE" } else { "SUCCESS" }));
            }
            meanwhile(&mut world).await;
            drop(world);
            self.world.age_seconds(15).await;
            self.sweep().await;
            (self.world.count("operation WHERE status IN (1, 2)").await == 0).then_some(())
        })
        .await;
    }

    /// Exactly these subjects have a file, and batches have failed with these codes.
    async fn assert_landed(&self, tested: &TestForge, subjects: &[&str], codes: &[&str]) {
        let files = tested.git(&["ls-tree", "--name-only", "main:access/db"]).await;
        assert_eq!(files.lines().filter_map(|name| name.strip_suffix(".json")).collect::<Vec<_>>(), subjects);
        assert_eq!(self.world.rows::<String>("SELECT DISTINCT code FROM merge_batch WHERE status IN (3, 4)", ()).await, codes);
        assert_eq!(tested.forge.open_with_prefix(&tested.project, "").await, Ok(vec![]));
        self.world.assert_invariants().await;
    }
}

#[tokio::test]
async fn an_app_lands_grants_and_a_revoke_and_deletes_its_branches() {
    let tested = as_app().await;
    let handlers = Handlers::new(&tested).await;
    handlers.grant_all(&["ann@example.com", "bob", "zoë"]).await;
    handlers.finish(&tested, async |_| {}).await;
    assert_eq!(handlers.world.rows::<String>("SELECT merge_sha FROM merge_batch", ()).await, [tested.head().await]);
    handlers.world.admitted(revoke("bob", "db")).await;
    handlers.finish(&tested, async |world| world.tokens.clear()).await;
    handlers.assert_landed(&tested, &["ann%40example.com", "zo%C3%AB"], &[]).await;
    let audit = handlers.try_order("audit", json!({})).await;
    assert_eq!((&audit["breaches"], &audit["accesses"]["differing"], &audit["forge"]["batches"]), (&json!([]), &json!([]), &json!(2)));
    handlers.world.age_seconds(3_600).await;
    until("the deletion of the branches", async || {
        handlers.finish(&tested, async |_| {}).await;
        tested.git(&["branch", "--list", "muster/*"]).await.is_empty().then_some(())
    })
    .await;
}

#[tokio::test]
async fn a_bisection_convicts_the_bad_request_after_its_job_has_run_again() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    handlers.grant_all(&["ann", "bob", "mallory"]).await;
    handlers.finish(&tested, async |_| {}).await;
    handlers.assert_landed(&tested, &["ann", "bob"], &["pipeline_failed"]).await;
    assert_eq!(count(&tested, &["rerun-failed-jobs"]).await, 1);
}

#[tokio::test]
async fn a_status_that_fails_a_single_request_gets_a_second_batch() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    let request = handlers.grant("ann").await;
    for expected in ["WAITING", "FAILED"] {
        let round = handlers.round().await;
        assert_eq!(round["members"], serde_json::json!([request]), "it is tried alone");
        let head = handlers.active().await.and_then(|batch| batch.head_sha).expect("a commit");
        tested.github().await.report(&head, Some("FAILURE")).is_status = true;
        handlers.grant(&format!("behind-{expected}")).await;
        handlers.sweep().await;
        assert_eq!(handlers.status_of(&request).await, expected);
    }
    assert_eq!(handlers.codes().await, ["failed_alone", "pipeline_failed"]);
}

#[tokio::test]
async fn a_batch_lands_through_the_merge_queue_after_the_queue_has_dropped_it_once() {
    let tested = as_user().await;
    tested.github().await.rules.push(("main", rule("merge_queue")));
    let handlers = Handlers::new(&tested).await;
    handlers.grant_all(&["ann", "bob"]).await;
    let queue = async |world: &mut World| {
        if world.pulls[0].is_queued {
            world.pulls[0].is_queued = false;
            world.pulls[0].removal = Some(("github-merge-queue", "failed_checks"));
        }
        world.run_queue().await.expect("the queue merges");
    };
    handlers.finish(&tested, queue).await;
    handlers.assert_landed(&tested, &["ann", "bob"], &["dropped_from_train"]).await;
    assert_eq!(tested.git(&["log", "-1", "--format=%B", "main"]).await, "Merged by the queue");
    assert_eq!([count(&tested, &["PUT "]).await, count(&tested, &["Enqueue"]).await], [0, 2]);
}

#[tokio::test]
async fn drops_from_the_merge_queue_without_a_failed_step_blame_no_request() {
    let tested = as_user().await;
    tested.github().await.rules.push(("main", rule("merge_queue")));
    let handlers = Handlers::new(&tested).await;
    handlers.grant_all(&["ann"]).await;
    let queue = async |world: &mut World| {
        if world.pulls.len() <= 3 { world.drop_queue("TIMED_OUT").await } else { world.run_queue().await }.expect("the queue runs");
    };
    handlers.finish(&tested, queue).await;
    handlers.assert_landed(&tested, &["ann"], &["dropped_from_train"]).await;
}

#[tokio::test]
async fn a_batch_that_stays_blocked_without_a_reason_is_left_to_an_operator() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    tested.github().await.is_blocked = true;
    tested.github().await.can_bypass = true;
    handlers.grant_all(&["ann"]).await;
    let batch = until("the forge's block", async || {
        handlers.round().await;
        tested.let_pipeline_pass(&handlers.active().await?.head_sha?).await;
        handlers.sweep().await;
        handlers.active().await.filter(|batch| batch.step == BatchStep::HeldByForge)
    })
    .await;
    handlers.world.age_seconds(3_601).await;
    handlers.sweep().await;
    assert_eq!((handlers.codes().await, count(&tested, &["PUT "]).await), (vec!["held_past_deadline".to_owned()], 0));

    tested.github().await.is_blocked = false;
    handlers.order("unblock", json!({ "batch_id": batch.id })).await;
    handlers.finish(&tested, async |_| {}).await;
    handlers.assert_landed(&tested, &["ann"], &[]).await;
}

#[tokio::test]
async fn a_batch_lands_once_although_each_write_fails_once() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    for call in ["POST git/trees", "POST git/commits", "POST git/refs", "mutation Open", "PUT "] {
        refuse(&tested, call, 500, "Server Error").await;
    }
    handlers.grant_all(&["ann"]).await;
    handlers.finish(&tested, async |_| {}).await;
    handlers.assert_landed(&tested, &["ann"], &[]).await;
    let world = tested.github().await;
    assert_eq!((world.pulls.len(), world.refusals.len()), (1, 0));
}

#[tokio::test]
async fn a_waiting_batch_costs_nothing_of_the_rest_budget_and_still_sees_each_change() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    let kept = tested.head().await;
    tested.push("main", &[("secret.txt", Some("x"))]).await;
    handlers.grant("ann").await;
    handlers.round().await;
    tested.push("main", &[("other.txt", Some("x"))]).await;
    handlers.sweep().await;
    let (left, known) = {
        let world = tested.github().await;
        (world.calls_left, world.calls.len())
    };
    handlers.sweep().await;
    let world = tested.github().await;
    let (queries, reads): (Vec<_>, Vec<_>) = world.calls[known..].iter().partition(|call| call.starts_with("query"));
    assert!(reads.len() >= 4 && queries.len() <= 2, "{reads:?} {queries:?}");
    assert_eq!((left - world.calls_left) as usize, queries.len(), "{reads:?} {queries:?}");
    drop(world);
    tested.force_push(&kept).await;
    handlers.finish(&tested, async |_| {}).await;
    handlers.assert_landed(&tested, &["ann"], &["target_rewritten"]).await;
    assert_eq!(tested.git(&["ls-tree", "main", "secret.txt"]).await, "");
}

#[tokio::test]
async fn a_low_budget_makes_batches_larger_and_fewer() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    let follow_up = follow_up_event(&PartitionKey::default_partition());
    let schedule = json!({ "detail-type": "Scheduled Event" });
    let outcome_with = async |calls_left, subject, event: &Value| {
        tested.github().await.calls_left = calls_left;
        // One call to each API shows Muster both budgets.
        tested.forge.preflight(&tested.project).await.expect("an answer");
        handlers.grant_all(&[subject]).await;
        handlers.round_of(event.clone()).await["outcome"].take()
    };
    assert_eq!(outcome_with(4_000, "ann", &follow_up).await, "claimed");
    handlers.finish(&tested, async |_| {}).await;
    assert_eq!(tested.forge.spare_calls(), SpareCalls::Available);
    assert_eq!(outcome_with(1_000, "bob", &follow_up).await, "held_back");
    assert!(matches!(tested.forge.spare_calls(), SpareCalls::NoneFor { .. }));
    assert_eq!(outcome_with(200, "cleo", &schedule).await, "held_back");
    // The low budget that was stored must not count for ever.
    handlers.world.sql("UPDATE forge_circuit SET noted_at = noted_at - INTERVAL 1 HOUR", ()).await;
    assert_eq!(outcome_with(1_000, "dan", &schedule).await, "claimed");
    handlers.finish(&tested, async |_| {}).await;
    assert_eq!(handlers.world.rows::<u64>("SELECT COUNT(*) FROM merge_batch_member GROUP BY batch_id ORDER BY batch_id", ()).await, [1, 3]);

    // Another process has stored a low budget.
    handlers.world.sql("UPDATE forge_circuit SET budget = 500, budget_left = 100, noted_at = CURRENT_TIMESTAMP(6)", ()).await;
    assert_eq!(outcome_with(4_000, "eve", &follow_up).await, "held_back");
    assert_eq!(handlers.round().await["outcome"], "claimed");
}

#[tokio::test]
async fn a_trial_names_each_assumption_that_does_not_hold() {
    let tested = as_user().await;
    let handlers = Handlers::new(&tested).await;
    let head = tested.head().await;
    let wrong = async || {
        let wrong = handlers.trial().await.into_iter().filter(|check| check["ok"] != true);
        assert_eq!(tested.git(&["for-each-ref", "--format=%(objectname)"]).await, head, "only the unchanged target branch is left");
        wrong.map(|check| format!("{} {}", check["name"], check["problem"])).collect::<Vec<_>>().join("\n")
    };
    tested.github().await.deletes_merged_branches = true;
    assert_eq!(wrong().await, "", "Muster does not need the branch after its merge");
    tested.github().await.ignores_sha = true;
    assert!(wrong().await.starts_with(r#""trial.merge" "the forge merges although the call names another head"#));
    refuse(&tested, "query Pulls", 403, "Resource not accessible by personal access token").await;
    assert!(wrong().await.starts_with(r#""trial.commit_and_open" "the forge refuses Muster's token"#));
}
