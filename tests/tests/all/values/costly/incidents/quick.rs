//! `make test` runs these tests, because GUARANTEES.md names them.

use super::*;

#[tokio::test]
async fn a_job_that_runs_again_does_not_replace_a_fix_by_a_person() {
    for (cause, is_withdrawn) in [(FailCause::Content, false), (FailCause::Rejected, false), (FailCause::Content, true)] {
        let journey = shop().await;
        let build = || job(5, &[("tag", "v5")]);
        if is_withdrawn {
            let _ = journey.world.run(&withdraw(&sent(&journey, build()).await)).await;
        } else {
            failed(&journey.world, build(), cause).await;
        }
        let fix = sent(&journey, by_person(&[("tag", "fix")])).await;
        assert_ends(&journey, &fix, "MERGED").await;
        // This admission deletes the marks that no rule needs.
        assert_ends(&journey, &sent(&journey, job(1, &[("replicas", "one")])).await, "MERGED").await;
        let late = AdmitOutcome::StaleSequence { sequence: 5, operation: fix, is_merged: true };
        assert_eq!(journey.world.run(&admit(build())).await, late, "{cause:?} {is_withdrawn}");
        let mut forced = build();
        forced.order.overwrite = true;
        assert_ends(&journey, &sent(&journey, forced).await, "MERGED").await;
    }
}
