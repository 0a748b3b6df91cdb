//! `make test` runs these tests, because GUARANTEES.md names them.

use super::*;

#[tokio::test]
async fn a_revoke_removes_only_its_own_entry() {
    let journey = with_team().await;
    for subject in ["ann", "cat"] {
        journey.world.admitted(joins(subject)).await;
    }
    landed(&journey).await;
    assert_eq!(left_after_revoke(&journey, "ann").await, format!("{WRITTEN}cat\n"));
}
