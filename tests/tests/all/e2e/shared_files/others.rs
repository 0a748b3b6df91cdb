//! Colleagues change the team's file by hand while a round is under way.

mod quick;

use super::*;

#[tokio::test]
async fn a_whole_file_merges_with_a_manual_edit_of_another_line() {
    let journey = with_team().await;
    let ann = journey.world.admitted(writes_all("ann", WRITTEN)).await;
    let by_hand = WRITTEN.replace("# The core team.", "# The core team, since 2019.");
    let batch = claimed_beside_a_push(&journey, &by_hand).await;
    journey.settle_until(batch, Progress::Succeeded).await;
    assert_eq!((journey.status_of(&ann).await.as_str(), team(&journey)), ("MERGED", format!("{by_hand}ann\n")));
    let pause: Option<String> = journey.world.scalar("SELECT pause_reason FROM merge_partition", ()).await;
    assert_eq!(pause, None);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn a_manually_removed_entry_stays_removed_after_a_conflict() {
    let journey = with_team().await;
    let ann = journey.world.admitted(joins("ann")).await;
    // This removes the last line, after which ann is added: Git cannot merge that.
    let by_hand = WRITTEN.replace("eve\n", "");
    let batch = claimed_beside_a_push(&journey, &by_hand).await;
    journey.settle_until(batch, Progress::Failed).await;
    let (status, attempts): (i64, u64) = journey
        .world
        .rows("SELECT o.status, r.content_attempts FROM operation o JOIN merge_batch_request r USING (operation_id)", ())
        .await[0];
    assert_eq!((status, attempts), (1, 0), "it waits again, without blame");
    assert!(journey.published.types().contains(&"start_round".to_owned()), "the next round does not wait for the schedule");
    landed(&journey).await;
    assert_eq!(journey.status_of(&ann).await, "MERGED");
    assert!(team(&journey).contains("ann") && !team(&journey).contains("eve"), "{}", team(&journey));
    journey.world.assert_invariants().await;
}
