//! Whether a commit of a person came before or after the admission of a job.

use local::gitlab::PipelinePlan;
use model::ids::OperationId;
use muster_tests::journey::{Journey, stop_at};
use muster_tests::*;
use pipeline::branch;
use pipeline::relay::Relay;

use crate::places::push;
use crate::sweep::branches::{break_list, follow, main_branch, pass_pipeline, skips};
use crate::values::costly::incidents::{assert_ends, by_hand, sent, shop, text};
use crate::values::job;

/// Its clock stands this many seconds after the admission.
async fn runner_after(journey: &Journey, operation: &OperationId, seconds: i64) -> Relay {
    let moment = "SELECT CONCAT('timestamp = ', UNIX_TIMESTAMP(created_at) + ?) FROM operation WHERE operation_id = ?";
    let clock: String = journey.world.scalar(moment, (seconds, operation)).await;
    journey.runner(|options| options.session.push(clock))
}

/// Delivers the hint of `admit` to `settle`, this many seconds after the admission.
async fn note_after(journey: &Journey, operation: &OperationId, seconds: i64) {
    let relay = runner_after(journey, operation, seconds).await;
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

#[tokio::test]
async fn a_prompt_note_without_a_list_of_commits_does_not_take_a_hotfix_as_earlier() {
    for (tag, end) in [("v40", "MERGED"), ("hotfix", "REJECTED changed_by_others")] {
        let journey = shop().await;
        break_list(&journey, &follow(&journey).await);
        let build = journey.world.admitted(job(41, &[("tag", "v41")])).await;
        by_hand(&journey, "main", &text(tag, "two")).await;

        let relay = runner_after(&journey, &build, 1).await;
        deadline::until("a read without the list", async || branch::follow(&relay, &main_branch()).await.ok()).await;
        assert_eq!(skips(&journey).await.len(), 1);
        assert_ends(&journey, &build, end).await;
    }
}

#[tokio::test]
async fn a_late_note_without_a_list_of_commits_tells_an_earlier_build_from_a_hotfix() {
    for (has_hotfix, has_neighbour, end) in [(false, false, "MERGED"), (false, true, "MERGED"), (true, false, "REJECTED changed_by_others")]
    {
        let journey = shop().await;
        sent(&journey, job(41, &[("tag", "v41")])).await;
        journey.forge.set_pipeline(PipelinePlan::Hang);
        let batch = journey.claimed().await;
        journey.armed(batch).await;
        let next = job(42, &[("tag", "v42")]);
        let early = if has_neighbour { Some(sent(&journey, next.clone()).await) } else { None };
        break_list(&journey, &follow(&journey).await);
        pass_pipeline(&journey, batch).await;

        let late = journey.world.admitted(if has_neighbour { job(1, &[("replicas", "two")]) } else { next }).await;
        if has_hotfix {
            by_hand(&journey, "main", &text("hotfix", "one")).await;
        }
        assert_eq!(skips(&journey).await.len(), 0);
        let relay = runner_after(&journey, &late, 9).await;
        deadline::until("a read without the list", async || branch::follow(&relay, &main_branch()).await.ok()).await;
        assert_eq!(skips(&journey).await.len(), 1);

        assert_ends(&journey, &early.unwrap_or(late), end).await;
    }
}
