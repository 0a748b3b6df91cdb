//! resume: accepts that a force-push has removed merged batches.

use muster_tests::OPERATOR;
use muster_tests::journey::Journey;
use serde_json::{Value, json};

use super::auditing::landed;
use crate::operate::ops::{order, rehearsed_then_done};

#[tokio::test]
async fn resume_accepts_the_batches_that_a_force_push_removed_and_no_others() {
    let journey = Journey::new().await;
    let head = || journey.forge.git(&["rev-parse", "main"]).expect("a head");
    let force_push = |commit: &str| drop(journey.forge.git(&["update-ref", "refs/heads/main", commit]).expect("a force-push"));
    let reported = async || order(&journey, "audit", json!({})).await["breaches"][0]["ids"].clone();
    let resumed = async || rehearsed_then_done(&journey, "resume", json!({ "partition": "default" })).await["accepted_batches"].take();
    let without_both = head();
    let first = landed(&journey, "alice").await;
    let without_second = head();
    let second = landed(&journey, "bob").await;

    force_push(&without_second);
    assert_eq!((reported().await, resumed().await, reported().await), (json!([second]), json!([second]), Value::Null));
    assert_eq!(journey.world.count("merge_partition WHERE pause_reason IS NOT NULL").await, 0);
    let records = "SELECT CONCAT_WS(' ', batch_id, actor, reason) FROM audit_record WHERE action = 'rewrite_accepted'";
    assert_eq!(journey.world.rows::<String>(records, ()).await, [format!("{second} {OPERATOR} because of a test")]);

    force_push(&without_both);
    assert_eq!(reported().await, json!([first]), "another rewrite is reported");
    force_push(&without_second);
    assert_eq!(resumed().await, Value::Null, "a restored batch needs no acceptance");
    force_push(&without_both);
    assert_eq!(reported().await, json!([first]), "so audits still check it");
}
