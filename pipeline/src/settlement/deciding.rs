//! Reads the facts that the decision asks for, until it can act.

use std::time::Instant;

use model::decide::settle::landed::Judged;
use model::decide::settle::settlement::{
    FetchedFacts, Jobs, MergeRequestState, Next, OnTarget, Start, Target, decide, undecided, unfinished_cause,
};
use model::state::{FailCause, TARGET_MOVED};
use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::read::settle::convictions::was_dropped_before;
use shared::transactions::settle::record_render::Expelled;

use super::look::{Observed, ask_target, held_at_head, observe, report};
use super::moved_files::Moves;
use super::pause;
use super::{convictions, head, start};
use crate::branch::may_last;
use crate::forge::{ForgeError, JobFailure};
use crate::relay::{EffectError, Relay, project_of};

pub(super) struct Decided {
    pub next: Next,
    /// The commit that brought the batch to the target branch.
    pub merge_sha: Option<String>,
    /// The members with a change that is not on the target branch as rendered.
    pub missing: Vec<Expelled>,
    pub moves: Moves,
    /// Why its jobs failed, if its content is not the cause; or what is wrong with its head or its start.
    pub said: Option<String>,
    /// The base of a new head of its branch.
    pub start_sha: Option<String>,
    /// The code that says why its pipeline has not finished.
    pub unfinished: Option<&'static str>,
    /// The batch does not fit the head of the target branch, or the forge has failed during the comparison with a new head.
    pub must_not_merge: bool,
}

pub(super) async fn decide_fully(relay: &Relay, batch: &Batch, observed: &Observed, deadline: Instant) -> Result<Decided, StoreError> {
    let mut asked = FetchedFacts::default();
    let mut merge_sha = None;
    let mut missing = Vec::new();
    let mut moves = Moves::default();
    let mut said = None;
    let mut start_sha = None;
    loop {
        match decide(&batch.state(), &observed.merge_request, asked) {
            Next::AskTarget if asked.on_target.is_none() => {
                let landed = ask_target(relay, batch, observed.facts.as_ref()).await?;
                if landed.on_target == OnTarget::OtherContent {
                    pause(&relay.store, batch).await?;
                }
                asked.on_target = Some(landed.on_target);
                merge_sha = landed.commit;
                missing = landed.missing;
                moves = landed.moves;
            }
            Next::AskHead if asked.head.is_none() => {
                let Some(head_sha) = observed.facts.as_ref().and_then(|facts| facts.head_sha.as_deref()) else { return Ok(unknown(batch)) };
                match Box::pin(head::compare(relay, batch, head_sha)).await {
                    Ok(compared) => {
                        asked.head = Some(compared.head);
                        start_sha = compared.start_sha;
                        said = compared.said;
                    }
                    Err(EffectError::Forge(error)) => return Ok(unanswered(&error, batch)),
                    Err(EffectError::Store(error)) => return Err(error),
                }
            }
            Next::AskStart if asked.start.is_none() && observed.orders_first_merge(&*relay.forge, batch) => asked.start = Some(Start::Fits),
            Next::AskStart if asked.start.is_none() => {
                let head = match observed.target_head() {
                    Some(head) => head.to_owned(),
                    None => match relay.forge.target_head(&project_of(batch)).await {
                        Ok(head) => head,
                        Err(error) => return Ok(unanswered(&error, batch)),
                    },
                };
                // A comparison that does not end must leave time to cancel the auto-merge.
                match start::compare(&relay.with_calls_until(deadline), batch, &head).await {
                    // The newer commit may be the merge itself. Only a new look has its facts.
                    Ok(Start::Outdated)
                        if !matches!(observe(&*relay.forge, batch).await.merge_request, MergeRequestState::Opened { .. }) =>
                    {
                        return Ok(Decided { must_not_merge: true, ..unknown(batch) });
                    }
                    Ok(start) => {
                        asked.start = Some(start);
                        said = match start {
                            Start::Outdated => Some("a newer commit has touched its keys, entries or files".to_owned()),
                            Start::Unreadable => Some("a newer commit has made one of its files invalid".to_owned()),
                            Start::Fits | Start::Removed => None,
                        };
                    }
                    Err(EffectError::Forge(error)) => {
                        let must_not_merge = may_last(&error) && start::is_behind(batch, &head);
                        return Ok(Decided { must_not_merge, ..unanswered(&error, batch) });
                    }
                    Err(EffectError::Store(error)) => return Err(error),
                }
            }
            Next::AskDrops if asked.dropped_before.is_none() => {
                asked.dropped_before = Some(was_dropped_before(&relay.store, batch).await?);
            }
            Next::AskJobs if asked.jobs.is_none() => {
                let Some(facts) = &observed.facts else { return Ok(unknown(batch)) };
                let (jobs, reasons) = match relay.forge.job_failure(&project_of(batch), facts).await {
                    Ok(JobFailure::Script { runs }) => (Jobs::Script { runs: runs.saturating_add(batch.lone_failures) }, None),
                    // In doubt, the requests get a second batch before they are blamed.
                    Ok(JobFailure::Unclear { reasons }) if batch.state().unfinished_runs == 0 => (Jobs::Infrastructure, Some(reasons)),
                    // Each run of such a job needs a new batch.
                    Ok(JobFailure::ScriptWithoutRerun | JobFailure::Unclear { .. }) => {
                        (Jobs::Script { runs: 1 + batch.lone_failures }, None)
                    }
                    Ok(JobFailure::Running) => (Jobs::Running, None),
                    Ok(JobFailure::Infrastructure { reasons }) => (Jobs::Infrastructure, Some(reasons)),
                    Err(error) => return Ok(unanswered(&error, batch)),
                };
                asked.jobs = Some(jobs);
                said = reasons.map(|reasons| format!("jobs failed with {reasons}"));
            }
            Next::AskTargetPipeline if asked.target.is_none() => match &batch.start_sha {
                // Nothing was rendered, so our content cannot have turned the pipeline red.
                None => asked.target = Some(Target::Recovered),
                Some(start) => match relay.forge.target_health(&project_of(batch), start).await {
                    Ok(health) => asked.target = Some(health),
                    Err(error) => return Ok(unanswered(&error, batch)),
                },
            },
            Next::AskConvictions if asked.convicted_in_a_row.is_none() => {
                asked.convicted_in_a_row = Some(convictions::before(&relay.store, batch).await?);
            }
            // A person can squash the branch in a checkout, push that, and close the merge request. That is no rejection.
            next @ Next::BeginFail { cause: FailCause::Rejected, .. } if batch.start_sha.is_some() => {
                return Ok(match Box::pin(held_at_head(relay, batch, Judged::AsRendered)).await? {
                    Ok(held) if held.missing.is_empty() => Decided {
                        next: Next::BeginFail { cause: FailCause::Infrastructure, code: TARGET_MOVED },
                        said: Some("the target branch already has all its changes".to_owned()),
                        ..unknown(batch)
                    },
                    Ok(_) => Decided { next, ..unknown(batch) },
                    Err(error) => unanswered(&error, batch),
                });
            }
            next if next.is_question() => return Ok(unknown(batch)),
            next => {
                let unfinished = match observed.merge_request {
                    MergeRequestState::Opened { pipeline, .. } => unfinished_cause(&batch.state(), pipeline, asked.jobs),
                    _ => None,
                };
                let must_not_merge = matches!(asked.start, Some(Start::Outdated | Start::Removed));
                return Ok(Decided { next, merge_sha, missing, moves, said, start_sha, unfinished, must_not_merge });
            }
        }
    }
}

fn unanswered(error: &ForgeError, batch: &Batch) -> Decided {
    report(error, batch);
    unknown(batch)
}

/// The batch waits, because facts for the decision are missing.
fn unknown(batch: &Batch) -> Decided {
    Decided {
        next: undecided(&batch.state()),
        merge_sha: None,
        missing: Vec::new(),
        moves: Moves::default(),
        said: None,
        start_sha: None,
        unfinished: None,
        must_not_merge: false,
    }
}
