//! `make test` runs these tests, because GUARANTEES.md names them.

use super::*;

#[tokio::test]
async fn a_manual_edit_of_another_line_affects_no_request() {
    let journey = with_team().await;
    let ann = journey.world.admitted(joins("ann")).await;
    let other = journey.world.admitted(muster_tests::grant("cat", "elsewhere")).await;
    let by_hand = WRITTEN.replace("# The core team.", "# The core team, since 2019.");
    let batch = claimed_beside_a_push(&journey, &by_hand).await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!((journey.status_of(&ann).await.as_str(), journey.status_of(&other).await.as_str()), ("MERGED", "MERGED"));
    assert_eq!(team(&journey), format!("{by_hand}ann\n"));
    journey.world.assert_invariants().await;
}
