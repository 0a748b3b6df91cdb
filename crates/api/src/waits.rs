//! Decides what a request or a batch waits for.

mod words;

use model::batch_step::BatchStep;
use model::columns::truth;
use model::freeze::Frozen;
use model::state::FILE_UNREAD;
use serde::Deserialize;

use crate::{ActiveBatch, Paused, SmallerBatches};
pub use words::{batch_in_words, tell_requester};

/// The stored state of a partition and of one of its requests. Times are RFC 3339, in UTC.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Situation {
    #[serde(default)]
    pub partition: String,
    /// The time of the read.
    pub now: String,
    /// A pause, or else an outage of the pipeline.
    pub paused: Option<Paused>,
    /// Seconds until the pause ends; `None`: an operator ends it.
    pub pause_s: Option<i64>,
    pub frozen: Option<Frozen>,
    pub smaller_batches: Option<SmallerBatches>,
    /// Also true if the request passes the freeze.
    #[serde(default)]
    pub is_in_freeze: bool,
    /// The forge limits the calls, or does not answer.
    #[serde(deserialize_with = "truth")]
    pub is_forge_away: bool,
    /// Fewer rounds start, because little is left of the forge's hourly rate limit.
    #[serde(deserialize_with = "truth")]
    pub is_budget_low: bool,
    /// A round waits for so many requests, but at most for `max_wait_s`.
    pub min_requests: u64,
    pub max_wait_s: u64,
    /// The batch that holds the partition's slot.
    pub batch: Option<(ActiveBatch, BatchDetails)>,
    /// This batch contains the request.
    #[serde(deserialize_with = "truth")]
    pub is_member: bool,
    #[serde(deserialize_with = "truth")]
    pub is_hold: bool,
    /// The request is a hold that a round takes during a freeze.
    #[serde(deserialize_with = "truth")]
    pub passes_freeze: bool,
    /// A batch with the request has failed, and smaller batches find out which request is the cause.
    #[serde(deserialize_with = "truth")]
    pub is_suspect: bool,
    /// In an outage, its next trial is a repetition, and waits for the pause.
    #[serde(deserialize_with = "truth")]
    pub has_failed_alone: bool,
    /// The request was admitted at this very moment, so a round does not see it yet.
    #[serde(deserialize_with = "truth")]
    pub is_too_new: bool,
    /// The request waits until Muster has read the commits up to this one.
    pub unread_commit: Option<String>,
    /// The forge does not give this file of the request. `None`: one of those commits may have moved a file.
    pub unread_file: Option<String>,
    /// The end of the request, if it has passed.
    pub expired_at: Option<String>,
}

impl Situation {
    /// The pause, unless it is only an outage of the pipeline.
    pub fn pause(&self) -> Option<&Paused> {
        self.paused.as_ref().filter(|pause| !pause.is_outage())
    }

    /// Whether this time of the database is not in the future.
    pub fn has_passed(&self, time: &str) -> bool {
        time <= self.now.as_str()
    }
}

/// What operators are told about an active batch.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct BatchDetails {
    pub message: Option<String>,
    /// The reviewers or checks that it waits for. The requesters of its members read this too.
    pub wait_note: Option<String>,
    pub created_at: String,
    pub progress_at: String,
    pub fail_at: Option<String>,
    /// When each of the three limits runs out.
    pub not_started_until: String,
    pub no_progress_until: String,
    pub total_until: String,
}

/// What must happen before a request or a batch continues.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Wait<'s> {
    Pause(&'s Paused),
    Freeze(&'s Frozen),
    /// The reader of the branch has not read the commits up to this one.
    Reader(&'s str),
    /// The slot is free. `muster why` also says whether the next round takes the request.
    Round,
    /// The batch is BLOCKED. `is_failing`: it has been ended since, so it needs no operator any more.
    Operator {
        is_failing: bool,
    },
    /// The batch fails, and Muster withdraws its merge request.
    Withdrawal,
    /// The batch has no merge request yet. `has_failed`: the last attempt to open it has failed.
    Opening {
        has_failed: bool,
    },
    /// The pipeline of the target branch fails.
    TargetBranch,
    /// The merge request lacks an approval, or has an open thread.
    People,
    /// The forge refuses the merge, and Muster tries again.
    Refusal,
    Pipeline,
}

impl<'s> Wait<'s> {
    /// A request waits for the same as the batch in the slot, unless a pause, a freeze or an unread commit keeps it out of the next batch.
    pub fn of_request(situation: &'s Situation, revokes: bool) -> Self {
        if !situation.is_member {
            if let Some(paused) = situation.pause()
                && !(revokes && paused.except.is_some())
            {
                return Self::Pause(paused);
            }
            if let Some(frozen) = &situation.frozen
                && !revokes
            {
                return Self::Freeze(frozen);
            }
            if let Some(commit) = &situation.unread_commit {
                return Self::Reader(commit);
            }
        }

        let wait = situation.batch.as_ref().map_or(Self::Round, |(batch, _)| Self::of_batch(batch));
        let ends_by_itself = matches!(wait, Self::Round | Self::Withdrawal | Self::Opening { has_failed: false } | Self::Pipeline);
        match &situation.paused {
            Some(outage) if outage.is_outage() && ends_by_itself && !situation.is_member => Self::Pause(outage),
            _ => wait,
        }
    }

    pub fn of_batch(batch: &ActiveBatch) -> Self {
        let is_failing = batch.fail_code.is_some();
        match &batch.step {
            _ if batch.is_blocked() => Self::Operator { is_failing },
            _ if is_failing => Self::Withdrawal,
            BatchStep::WaitsForTarget => Self::TargetBranch,
            BatchStep::MergeRefused => Self::Refusal,
            step if step.waits_for_people() => Self::People,
            _ if batch.merge_request.is_none() => Self::Opening { has_failed: batch.cannot_open },
            _ => Self::Pipeline,
        }
    }

    /// The released codes: `waits.for` of a request, and `code` of the action `why`.
    const fn codes(self) -> (&'static str, &'static str) {
        match self {
            Self::Pause(_) => ("paused", "paused"),
            Self::Freeze(_) => ("frozen", "frozen"),
            Self::Reader(_) => (FORGE_AWAY, FILE_UNREAD),
            Self::Round => ("next_round", "next_round"),
            Self::Operator { is_failing: false } => ("operator", "blocked"),
            Self::Operator { is_failing: true } | Self::Withdrawal => ("failing_batch", "failing"),
            Self::Opening { has_failed: false } => ("pipeline", "not_started"),
            Self::Opening { has_failed: true } => (FORGE_AWAY, "not_started"),
            Self::TargetBranch => ("target_red", "target_red"),
            Self::People => ("people", "waits_for_people"),
            Self::Refusal => (FORGE_AWAY, "merge_request_open"),
            Self::Pipeline => ("pipeline", "merge_request_open"),
        }
    }

    pub const fn operator_code(self) -> &'static str {
        self.codes().1
    }
}

/// A requester's code if the forge does not answer, limits the calls, or refuses the commit or the merge.
pub const FORGE_AWAY: &str = "forge_away";
