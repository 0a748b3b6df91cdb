//! The crashes in all stories but the round, and the journal of a run.

use super::*;

#[tokio::test]
async fn a_request_is_admitted_once_after_a_crash() {
    is_survived(Story::Admit).await;
}

#[tokio::test]
async fn entries_of_a_file_are_changed_once_after_a_crash() {
    is_survived(Story::Edited).await;
}

#[tokio::test]
async fn a_merge_is_settled_once_after_a_crash_of_the_webhook() {
    is_survived(Story::Webhook).await;
}

#[tokio::test]
async fn a_merge_is_settled_once_after_a_crash_of_the_function() {
    is_survived(Story::Landed).await;
}

#[tokio::test]
async fn a_conviction_is_completed_after_a_crash() {
    is_survived(Story::Convicted).await;
}

#[tokio::test]
async fn a_batch_timeout_is_completed_after_a_crash_of_the_sweep() {
    is_survived(Story::TimedOut).await;
}

#[tokio::test]
async fn an_operator_action_is_completed_after_a_crash() {
    is_survived(Story::Requeued).await;
}

#[tokio::test]
async fn an_expiry_is_completed_after_a_crash_of_the_sweep() {
    is_survived(Story::Expired).await;
}

#[tokio::test]
async fn a_hold_stops_a_batch_after_a_crash() {
    is_survived(Story::Held).await;
}

#[tokio::test]
async fn a_repeated_offboarding_is_completed_after_a_crash() {
    is_survived(Story::Offboarded).await;
}

#[tokio::test]
async fn calls_that_are_sent_together_have_one_boundary_after_them() {
    let course = passed(&good(Story::Offboarded)).await;
    let reads: Vec<&str> = course.boundaries.iter().filter_map(|label| label.strip_prefix("forge: read a file: ")).collect();
    assert_eq!(reads, ["before", "before", "before", "after"]);
}

#[test]
fn a_resumed_run_skips_only_passed_cells_and_forgets_no_breach() {
    let folder = tempfile::tempdir().expect("a temporary folder");
    let path = folder.path().join("journal");
    let boundaries = ["a", "b", "c", "d"].map(String::from).to_vec();
    let course = Row { cell: good(Story::Round).cell, boundaries, verdict: Findings::default(), unmet: None, tries: 1 };
    let tasks = cells(&course);
    let clean = |at: usize| Row { cell: tasks[at].cell, boundaries: tasks[at].path.clone(), ..course.clone() };
    let broken = Row { verdict: Findings { lost: vec!["a request".into()], ..Findings::default() }, ..clean(1) };
    let mut first = Journal::open(&path);
    for row in [course.clone(), clean(0), broken.clone(), Row { unmet: Some("another path".into()), ..clean(2) }, clean(3)] {
        first.keep(row);
    }
    // The run is killed while it writes its last line.
    let written = std::fs::read(&path).expect("a journal");
    std::fs::write(&path, &written[..written.len() - 9]).expect("a shorter journal");

    let mut second = Journal::open(&path);
    assert_eq!(tasks.iter().map(|task| second.passed(task)).collect::<Vec<_>>(), [Some(clean(0)), None, None, None]);
    assert_eq!(second.passed(&good(Story::Round)), None, "the course of a cell that was not met is counted again");
    assert_eq!(second.passed(&Task { path: vec!["z".into()], ..tasks[0].clone() }), None);
    assert_eq!([3, 2, 1].map(|at| second.keep(clean(at))), [clean(3), clean(2), broken]);

    let third = Journal::open(&path);
    assert_eq!(tasks.iter().map(|task| third.passed(task).is_some()).collect::<Vec<_>>(), [true, false, true, true]);
}
