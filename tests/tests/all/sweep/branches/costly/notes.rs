//! Whether a commit of a person came before or after the admission of a job.

use model::ids::OperationId;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use pipeline::relay::Relay;

use crate::places::push;
use crate::sweep::branches::follow;
use crate::values::costly::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::values::job;

/// Delivers the hint of `admit` to `settle`, this many seconds after the admission.
async fn note_after(journey: &Journey, operation: &OperationId, seconds: i64) {
    let moment = "SELECT CONCAT('timestamp = ', UNIX_TIMESTAMP(created_at) + ?) FROM operation WHERE operation_id = ?";
    let clock: String = journey.world.scalar(moment, (seconds, operation)).await;
    let relay: Relay = journey.runner(|options| options.session.push(clock));
    let body = pipeline::outbound::admitted(&partition_key("default"));
    assert_eq!(settle::settle_hints(&relay, vec![settle::Hint { body: &body, id: None }], stop_at()).await, [true]);
    assert_eq!(journey.world.count("place_mark WHERE head_sha IS NULL").await, 0);
}

#[tokio::test]
async fn a_commit_keeps_its_value_unless_the_job_clearly_came_later() {
    let journey = shop().await;
    // The hotfix was read before the admission; seconds from its date to the admission; seconds until the note; the job lands.
    let cases = [(true, 0, 600, true), (false, 0, 0, true), (false, -60, 0, false), (false, 0, 9, false)];
    for (number, (was_read, shift_s, delay_s, lands)) in (41..).zip(cases) {
        follow(&journey).await;
        let hotfix = by_hand(&journey, "main", &text(&format!("hotfix-{number}"), "one")).await;
        if was_read {
            follow(&journey).await;
        }
        let operation = journey.world.admitted(job(number, &[("tag", &format!("v{number}"))])).await;
        for (table, column) in [("operation", "created_at"), ("place_mark", "asked_at")] {
            let shift = format!("UPDATE {table} SET {column} = {column} + INTERVAL ? SECOND WHERE operation_id = ?");
            journey.world.sql(&shift, (shift_s, &operation)).await;
        }
        note_after(&journey, &operation, delay_s).await;
        let end = if lands { "MERGED".to_owned() } else { format!("REJECTED changed_by_others: commit {hotfix} by dora") };
        assert_ends(&journey, &operation, &end).await;
    }
}

#[tokio::test]
async fn a_late_note_does_not_take_an_earlier_build_for_a_hotfix() {
    let journey = shop().await;
    assert_ends(&journey, &sent(&journey, job(41, &[("tag", "v41")])).await, "MERGED").await;
    let operation = journey.world.admitted(job(42, &[("tag", "v42")])).await;
    push(&journey, &[("notes.txt", "another file")]).await;
    note_after(&journey, &operation, 600).await;
    assert_ends(&journey, &operation, "MERGED").await;
}
