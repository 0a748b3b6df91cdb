//! Admissions beside a large claim.

use super::*;

#[tokio::test]
async fn an_open_claim_of_1000_requests_does_not_block_100_admissions() {
    let world = World::with_waiting(MOST_MEMBERS).await;
    world.sql("UPDATE merge_partition SET max_requests = 1000, content_attempts = 11", ()).await;
    let pause = Pause::new("claim", At::BeforeCommit);
    let store = world.store_with(|options| {
        options.transaction_limit = muster_tests::deadline::DEADLINE;
        options.probe = Some(pause.clone());
        // The server's time-out must not end a session that waits for this test.
        options.session = vec!["wait_timeout = 600".to_owned()];
    });
    let transaction = shared::transactions::claim::Claim { max_requests: None, ..claim("round-1") };
    let running = tokio::spawn(async move { store.run(&transaction).await });
    pause.reached().await;
    // A wait for a lock would last until the claim continues, which is after the last admission: it would be an error.
    let store = world.store_with(|options| options.session = vec!["innodb_lock_wait_timeout = 1".to_owned()]);
    for number in 0..100 {
        let transaction = admit(grant(&format!("meanwhile-{number}"), "db"));
        assert!(matches!(store.run(&transaction).await, Ok(AdmitOutcome::Admitted(_))), "admission {number}");
    }
    pause.release();
    match within("the claim", running).await.expect("no panic").expect("an outcome") {
        ClaimOutcome::Claimed { members, .. } => assert_eq!(members.len(), MOST_MEMBERS),
        other => panic!("not claimed: {other:?}"),
    }
    assert_eq!(world.count("merge_batch_request WHERE batch_id IS NULL").await, 100);
    world.assert_invariants().await;
}
