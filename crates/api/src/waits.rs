//! Decides what a request or a batch waits for, and names it for requesters and for operators.

use model::batch_step::BatchStep;
use model::codes;
use model::columns::truth;
use model::decide::settle::settlement::{MEMBER_WITHDRAWN, VALUE_REPLACED};
use model::decide::values::order::HELD;
use model::forge_words::ForgeWords;
use model::freeze::Frozen;
use model::state::FILE_UNREAD;
use serde::Deserialize;

use crate::{ActiveBatch, PIPELINE_FAILS, Paused, SmallerBatches, Waits};

/// The stored state of a partition and of one of its requests. Times are RFC 3339, in UTC.
#[derive(Debug, Clone, Default, Deserialize)]
pub struct Situation {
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

/// For this time, a missing check is normal.
const CHECKS_APPEAR_S: u64 = 30;

/// A requester's code if the forge does not answer, limits the calls, or refuses the commit or the merge.
pub const FORGE_AWAY: &str = "forge_away";

/// Why a request waits in this freeze. The sender of a hold also reads how it can pass.
pub fn freeze_reason(situation: &Situation, frozen: &Frozen) -> String {
    if situation.is_hold {
        let rule = "a hold passes a freeze only with a reason, from an operator or by a rule";
        format!("{}; {rule}; in an incident, withdraw this hold and send it again in that way", frozen.reason())
    } else {
        frozen.reason()
    }
}

/// Why the round of a waiting request may begin late. A hold never waits for the budget.
pub fn budget_reason(situation: &Situation) -> Option<&'static str> {
    if situation.is_budget_low && !situation.is_hold {
        return Some("little is left of the forge's rate limit, so the next round may begin later");
    }
    None
}

/// Why the next round may not take a request at once. Its merge then has no estimate. A hold waits for no other requests.
fn delay_reason(situation: &Situation) -> Option<String> {
    if let Some(reason) = budget_reason(situation) {
        return Some(reason.to_owned());
    }

    if let Some(smaller) = &situation.smaller_batches
        && !situation.is_hold
    {
        return Some(smaller.in_words(&smaller.until));
    }

    let Situation { min_requests, max_wait_s, .. } = situation;
    if *min_requests > 1 && *max_wait_s > 0 && !situation.is_hold {
        return Some(format!("a round begins when {min_requests} requests wait, or when one has waited for {max_wait_s} s"));
    }
    None
}

/// Why a request waits for the reader of the branch.
pub fn unread_reason(situation: &Situation, commit: &str) -> String {
    if situation.unread_file.is_some() {
        return "Muster could not read a file of this request from the forge yet".to_owned();
    }
    format!("Muster could not read the commits up to {commit:.8} yet, and one of them may have moved a file of this request")
}

/// The answer contains no names and no content of other requests. `usual_s`: the usual duration of a batch in this partition.
pub fn tell_requester(situation: &Situation, revokes: bool, usual_s: Option<u64>) -> Waits {
    let wait = Wait::of_request(situation, revokes);
    let say = |reason, about_s| Waits::new(wait.codes().0, reason, about_s);
    let after = |seconds: Option<u64>| Some(seconds? + usual_s?);
    let divided = |next: &str| {
        let cause = "a batch with this request failed, and the cause may be another request; smaller batches find the cause";
        Waits::new("division", format!("{cause}; {next}"), None)
    };
    let batch = situation.batch.as_ref().map(|(batch, _)| batch);
    let words = batch.and_then(|batch| batch.merge_request.as_ref()?.url.as_deref()).map(ForgeWords::of_url);
    let id = batch.map(|batch| batch.batch_id.to_string()).unwrap_or_default();
    let what = if situation.is_member { format!("its batch {id}") } else { format!("batch {id} must end first. It") };
    let left_s = batch.zip(usual_s).map(|(batch, usual_s)| usual_s.saturating_sub(batch.age_s));
    let note = if situation.is_member { situation.batch.as_ref().and_then(|(_, details)| details.wait_note.as_deref()) } else { None };
    match wait {
        Wait::Pause(outage) if outage.is_outage() => {
            let own_turn = if situation.has_failed_alone {
                "this request has failed alone, so Muster tries it again after a pause, or when another request has passed"
            } else {
                "Muster tries one request at a time, and continues by itself when one passes"
            };
            say(format!("{PIPELINE_FAILS}; {own_turn}"), None)
        }
        Wait::Pause(pause) => {
            let pause_s = situation.pause_s.and_then(|seconds| u64::try_from(seconds).ok());
            let end = if pause_s.is_some() { "the pause ends by itself" } else { "until an operator resumes it" };
            // A freeze may last longer than the pause.
            let freeze_s = if revokes { 0 } else { situation.frozen.as_ref().map_or(0, |frozen| frozen.left_s) };
            let who = if pause.reports_fault() { "Muster" } else { "an operator" };
            say(format!("{who} paused the partition; {end}"), after(pause_s.map(|seconds| seconds.max(freeze_s)))).with_pause(pause)
        }
        Wait::Freeze(frozen) => say(freeze_reason(situation, frozen), after(Some(frozen.left_s))),
        Wait::Reader(commit) => say(unread_reason(situation, commit), None),
        _ if situation.is_forge_away => {
            let forge = words.map_or("the forge", |words| words.name);
            let reason = format!("{forge} does not answer, or limits the calls; Muster continues when {forge} accepts calls again");
            Waits::new(FORGE_AWAY, reason, None)
        }
        Wait::Round if situation.is_suspect => divided("the next round follows"),
        Wait::Round => match delay_reason(situation) {
            Some(reason) => say(reason, None),
            None => say("the next round takes the request".into(), usual_s),
        },
        Wait::Operator { is_failing: false } => {
            let cause = codes::sentence(batch.and_then(|batch| batch.code.as_deref())).map(|sentence| format!(": {sentence}"));
            say(format!("{what} is blocked until an operator has checked it{}", cause.unwrap_or_default()), None)
        }
        Wait::Withdrawal if batch.is_some_and(|batch| batch.fail_code.as_deref() == Some(HELD)) => {
            say(format!("{what} is being withdrawn, so that a hold lands first; its requests wait again"), None)
        }
        Wait::Withdrawal if batch.is_some_and(|batch| matches!(batch.fail_code.as_deref(), Some(MEMBER_WITHDRAWN | VALUE_REPLACED))) => {
            say(format!("{what} is being made again, because one of its requests was withdrawn or replaced"), None)
        }
        Wait::Withdrawal if batch.is_some_and(|batch| batch.fail_code.as_deref() == Some(FILE_UNREAD)) => {
            say(format!("{what} is being made again, because one of its requests must wait until Muster has read its file"), None)
        }
        Wait::Withdrawal | Wait::Operator { is_failing: true } => {
            say(format!("{what} has failed and is being withdrawn; then the next round begins"), None)
        }
        Wait::TargetBranch => say(
            format!("{what} waits until the pipeline of the target branch passes again; a push or a new request must repair the branch"),
            None,
        ),
        Wait::People => {
            let merge_request = words.unwrap_or(ForgeWords::GITLAB).merge_request;
            let note = note.map(|note| format!("; {note}")).unwrap_or_default();
            say(format!("{what} waits for people: its {merge_request} lacks an approval, or has an open thread{note}"), None)
        }
        Wait::Refusal => {
            let note = note.map(|note| format!(": {note}")).unwrap_or_default();
            say(format!("{what} waits, because the forge refuses its merge{note}; Muster tries again each minute"), None)
        }
        Wait::Opening { has_failed: true } => {
            say(format!("{what} has not started, because the forge refuses it or does not answer; Muster tries again"), None)
        }
        Wait::Opening { .. } | Wait::Pipeline if situation.is_member => {
            let note = match note {
                Some(note) if batch.is_some_and(|batch| batch.age_s >= CHECKS_APPEAR_S) => format!("; {note}"),
                _ => String::new(),
            };
            say(format!("{what} merges when its pipeline passes{note}"), left_s.filter(|left_s| *left_s > 0))
        }
        Wait::Opening { .. } | Wait::Pipeline if situation.is_suspect => divided(&format!("batch {id} must end first")),
        Wait::Opening { .. } | Wait::Pipeline => match delay_reason(situation) {
            Some(reason) => Waits::new("batch_before", format!("batch {id} must end first; {reason}"), None),
            None => Waits::new("batch_before", format!("batch {id} must end first; then the next batch takes the request"), after(left_s)),
        },
    }
}
