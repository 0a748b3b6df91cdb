//! Revokes after a change that is in a batch.

use super::*;

#[tokio::test]
async fn a_revoke_after_a_batched_change_removes_the_access() {
    for kept in [Kept::AsFile, Kept::AsEntry] {
        for passes in [true, false] {
            let journey = landed(kept).await;
            let after = Duration::from_millis(50);
            journey.forge.set_pipeline(if passes { PipelinePlan::pass(after) } else { PipelinePlan::fail(after) });
            let change = journey.world.admitted(access("admin", None)).await;
            let batch = journey.claimed().await;
            let revoke = journey.world.admitted(revoke()).await;
            journey.world.assert_invariants().await;
            journey.settle_until(batch, if passes { Progress::Succeeded } else { Progress::Failed }).await;
            assert_eq!(journey.status_of(&change).await, if passes { "MERGED" } else { "WITHDRAWN" });
            assert_eq!(held(&journey, kept).as_deref(), Some(if passes { "admin" } else { "reader" }));
            journey.world.assert_invariants().await;
            journey.forge.set_pipeline(PipelinePlan::pass(after));
            merged(&journey).await;
            assert_eq!((journey.status_of(&revoke).await.as_str(), held(&journey, kept)), ("MERGED", None), "{kept:?} {passes}");
            assert_eq!(journey.binding_of("ann", "db").await, "CLOSED");
            journey.world.assert_invariants().await;
        }
    }
}

#[tokio::test]
async fn a_second_revoke_after_a_batched_change_removes_the_access() {
    for kept in [Kept::AsFile, Kept::AsEntry] {
        for passes in [true, false] {
            let journey = landed(kept).await;
            let after = Duration::from_millis(50);
            journey.forge.set_pipeline(if passes { PipelinePlan::pass(after) } else { PipelinePlan::fail(after) });
            journey.world.admitted(access("admin", None)).await;
            let batch = journey.claimed().await;
            let first = journey.world.admitted(revoke()).await;
            let _ = journey.world.run(&withdraw(&first)).await;
            journey.world.assert_invariants().await;
            let second = journey.world.admitted(revoke()).await;
            journey.settle_until(batch, if passes { Progress::Succeeded } else { Progress::Failed }).await;
            journey.world.assert_invariants().await;
            journey.forge.set_pipeline(PipelinePlan::pass(after));
            merged(&journey).await;
            assert_eq!((journey.status_of(&second).await.as_str(), held(&journey, kept)), ("MERGED", None), "{kept:?} {passes}");
            assert_eq!(journey.binding_of("ann", "db").await, "CLOSED");
            journey.world.assert_invariants().await;
        }
    }
}
