//! Compares the calculation in docs/reference/SCALING.md with the real number of commits.

use std::fs;
use std::path::Path;

use model::ids::BatchId;
use muster_tests::deadline::until;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::probes::Count;
use muster_tests::{admit, grant};
use pipeline::settlement::{PATIENCE, Progress, settle};
use serde_json::json;
use shared::transactions::admit::AdmitOutcome;

const MEMBERS: u32 = 100;

#[tokio::test]
async fn a_batch_needs_at_most_the_commits_in_the_scaling_guide() {
    let path = Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/reference/SCALING.md");
    let guide = fs::read_to_string(path).expect("the guide is there");
    let reckoned = guide.split("A batch costs at most ").nth(1).and_then(|rest| rest.split(' ').next());
    let reckoned: u32 =
        reckoned.and_then(|number| number.parse().ok()).expect("docs/reference/SCALING.md says: A batch costs at most N commits");

    let journey = Journey::new().await;
    let of_admissions = Count::new();
    let store = journey.world.store_with(|options| options.probe = Some(of_admissions.clone()));
    for number in 0..MEMBERS {
        let admitted = store.run(&admit(grant(&format!("subject-{number}"), "db"))).await.expect("an outcome");
        assert!(matches!(admitted, AdmitOutcome::Admitted(_)), "{admitted:?}");
    }
    assert_eq!(of_admissions.commits(), MEMBERS, "docs/reference/SCALING.md reckons with one for each admission");

    let of_batch = Count::new();
    let runner = journey.runner(|options| options.probe = Some(of_batch.clone()));
    let round = claim_round::handle(&runner, json!({}), stop_at()).await.expect("a round answers");
    let batch: BatchId = round.rounds[0].batch_id.expect("a batch");
    until("the merge", async || {
        (settle(&runner, batch, PATIENCE, stop_at()).await.expect("an answer") == Progress::Succeeded).then_some(())
    })
    .await;
    assert_eq!(journey.world.count("operation WHERE status = 3").await, u64::from(MEMBERS));
    let commits = of_batch.commits();
    assert!(
        commits <= reckoned,
        "a batch of {MEMBERS} took {commits} commits: bring the arithmetic of docs/reference/SCALING.md, which reckons with {reckoned}, up to it"
    );
}
