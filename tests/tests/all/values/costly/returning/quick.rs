//! `make test` runs these tests, because GUARANTEES.md names them.

use super::*;

#[tokio::test]
async fn a_replaced_value_lands_if_its_replacement_does_not() {
    for cause in [Some(FailCause::Content), Some(FailCause::Rejected), None] {
        let journey = shop().await;
        let world = &journey.world;
        let reason = Some("release 2".to_owned());
        let good = sent(&journey, Request { reason: reason.clone(), ..build(2) }).await;
        let bad = sent(&journey, build(3)).await;
        assert_eq!(state(world, &good).await, superseded_by(&bad));
        match cause {
            Some(cause) => end_by(world, round(world).await.expect("a batch").0, cause).await,
            None => drop(world.run(&withdraw(&bad)).await),
        }
        let rounds = world.count("outbox WHERE kind = 'start_round'").await;
        assert_eq!(rounds, u64::from(cause.is_some()), "the end of the batch starts a round");
        finish(&journey).await;
        let again = successor(&journey, &good).await;
        assert_eq!((state(world, &good).await.0, state(world, &again).await.0), ("CLOSED", "MERGED"), "{cause:?}");
        let view = shared::read::admit::requests::request(&world.store(), &again).await.expect("an answer").expect("a request");
        assert_eq!((view.sequence, view.origin.reason, file(&journey, SHOP)), (Some(2), reason, text("v2", "one")));
        world.assert_invariants().await;
    }
}
