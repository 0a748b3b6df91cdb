//! Checks the time limits against all combinations of facts.

use super::tests::{ANSWERS, merge_request_states, running_batch};
use super::*;

/// Every result that the answers can lead to, with these answers. Each question can also stay without an answer.
fn results(batch: &BatchState, merge_request: &MergeRequestState, asked: FetchedFacts) -> Vec<(Next, FetchedFacts)> {
    let jobs = [Jobs::Script { runs: 1 }, Jobs::Script { runs: 2 }, Jobs::Infrastructure, Jobs::Running];
    let answered: Vec<FetchedFacts> = match decide(batch, merge_request, asked) {
        Next::AskTarget => ANSWERS.map(|answer| FetchedFacts { on_target: Some(answer), ..asked }).into(),
        Next::AskStart => [Start::Fits, Start::Outdated, Start::Unreadable, Start::Removed]
            .map(|answer| FetchedFacts { start: Some(answer), ..asked })
            .into(),
        Next::AskDrops => [true, false].map(|answer| FetchedFacts { dropped_before: Some(answer), ..asked }).into(),
        Next::AskJobs => jobs.map(|answer| FetchedFacts { jobs: Some(answer), ..asked }).into(),
        Next::AskTargetPipeline => {
            [Target::Green, Target::Red, Target::Recovered].map(|answer| FetchedFacts { target: Some(answer), ..asked }).into()
        }
        Next::AskHead => {
            [Head::SameEdits, Head::Outdated, Head::OtherEdits].map(|answer| FetchedFacts { head: Some(answer), ..asked }).into()
        }
        Next::AskConvictions => [0, 2].map(|answer| FetchedFacts { convicted_in_a_row: Some(answer), ..asked }).into(),
        next => return vec![(next, asked)],
    };
    assert!(!answered.contains(&asked), "asks twice: {batch:?} {merge_request:?} {asked:?}");
    answered.into_iter().flat_map(|asked| results(batch, merge_request, asked)).chain([(undecided(batch), asked)]).collect()
}

/// All RUNNING batches whose own merge call, if there was one, can no longer succeed.
fn running(overdue: Option<Overdue>) -> Vec<BatchState> {
    let changes: [fn(&mut BatchState); 5] = [
        |batch| batch.members = 2,
        |batch| batch.unblocked = true,
        |batch| batch.job_retries = 0,
        |batch| batch.infra_attempts = batch.infra_attempts_max - 1,
        |batch| batch.merge_attempt_age_s = Some(MERGE_UNCERTAIN_S),
    ];
    let mut all = vec![BatchState { overdue, ..running_batch() }];
    for change in changes {
        let mut changed = all.clone();
        changed.iter_mut().for_each(change);
        all.extend(changed);
    }
    all
}

#[test]
fn past_its_limit_no_decision_leaves_a_batch_running_without_an_alarm() {
    for batch in [Overdue::NotStarted, Overdue::NoProgress, Overdue::Total].map(Some).into_iter().flat_map(running) {
        for merge_request in merge_request_states() {
            for (next, asked) in results(&batch, &merge_request, FetchedFacts::default()) {
                let is_allowed = match next {
                    Next::Succeed | Next::BeginFail { .. } | Next::HoldPartition | Next::Block { .. } | Next::WaitWithAlarm => true,
                    // These two waits stop the limits, so the batch is no longer past them.
                    Next::WaitForPeople => matches!(merge_request, MergeRequestState::Opened { stuck: Some(Stuck::Person), .. }),
                    Next::WaitForTarget => asked.target == Some(Target::Red),
                    // The same settlement then decides again, about the accepted head.
                    Next::AcceptHead => asked.head == Some(Head::SameEdits),
                    _ => false,
                };
                assert!(is_allowed, "{batch:?} {merge_request:?} {asked:?}: {next:?}");
            }
        }
    }
}

#[test]
fn within_its_limits_a_waiting_batch_raises_no_alarm() {
    for batch in running(None) {
        for merge_request in merge_request_states() {
            let results = results(&batch, &merge_request, FetchedFacts::default());
            assert!(results.iter().all(|(next, _)| *next != Next::WaitWithAlarm), "{batch:?} {merge_request:?}");
        }
    }
}
