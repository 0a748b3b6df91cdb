//! The main case, which `make test` runs.

use super::*;

#[tokio::test]
async fn a_broken_pipeline_does_not_remove_a_permanent_access() {
    let journey = after_failed_return(team().await, broken()).await;
    land_after(&journey, 0).await;
    assert_eq!(returns(&journey).await, 1, "the second attempt waits for a minute");
    for minutes in [1, 2, 4] {
        land_after(&journey, minutes).await;
    }
    assert_eq!((returns(&journey).await, file(&journey, CORE).as_str()), (4, ADMIN));
    assert_eq!(journey.world.count("merge_partition WHERE outage_since IS NULL").await, 1, "one access does not stop the others");

    journey.forge.set_pipeline(PipelinePlan::pass(Duration::ZERO));
    land_after(&journey, 8).await;

    assert_eq!((file(&journey, CORE).as_str(), journey.world.count("operation WHERE action = 2").await), (READER, 0));
    journey.world.assert_invariants().await;
}
