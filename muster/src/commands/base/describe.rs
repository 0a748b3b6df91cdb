//! The sentences about requests and batches that several commands print.

use api::Waits;
use api::batches::BatchAnswer;
use api::deploys::ChangedValue;
use api::named::Named;
use api::requests::RequestAnswer;
use model::batch_step::BatchStep;
use model::codes;
use model::decide::settle::settlement::{TARGET_RED, VALUE_REPLACED};
use model::decide::values::order::{LANDED_BEFORE, LATE_SEQUENCE};
use model::forge_words::ForgeWords;
use model::no_target::is_no_target;
use model::state::{Action, OperationStatus};
use serde_json::{Map, Value};

use super::options;
pub use super::phrases::counted;
use crate::moment::{ago, at, plain_times, since};
use crate::screen::Screen;

/// Codes with which Muster itself withdraws a request of a batch.
const WITHDRAWN_BY_MUSTER: [&str; 4] = ["revoked", "superseded", TARGET_RED, VALUE_REPLACED];

/// `grant ann billing`, or `change apps/shop.yaml:image.tag`.
pub fn what(action: &Named<Action>, subject: &str, target: &str) -> String {
    match action.known() {
        Some(Action::Change) if is_no_target(target) => format!("{action} {subject}"),
        Some(Action::Change) => format!("{action} {subject} in {target}"),
        _ => format!("{action} {subject} {target}"),
    }
}

/// As [`what`], but a change names its first value: `apps/shop.yaml image.tag v41 → v42`.
pub fn what_with_value(request: &RequestAnswer) -> String {
    let Some(first) = request.values.iter().find(|value| value.new.is_some()) else {
        return what(&request.action, &request.subject_id, &request.target_key);
    };
    let more = if request.values.len() > 1 { ", …" } else { "" };
    let target = if is_no_target(&request.target_key) { String::new() } else { format!(" in {}", request.target_key) };
    format!("{}{more}{target}", first.in_words())
}

/// `apps/shop.yaml image.tag v41 → v42 (v41 was merged 3 h ago)`
pub fn changed_value(value: &ChangedValue) -> String {
    let age = value.old.as_ref().zip(value.old_since.as_ref()).map(|(old, time)| format!(" ({old} was merged {})", since(time)));
    value.in_words() + &age.unwrap_or_default()
}

/// `level: 3, role: reader`; `None` if there are none.
pub fn attributes(attributes: &Map<String, Value>) -> Option<String> {
    (!attributes.is_empty()).then(|| admit::csv::words(&Value::Object(attributes.clone())))
}

/// `None` for an empty list.
pub fn joined(texts: &[String], between: &str) -> Option<String> {
    (!texts.is_empty()).then(|| texts.join(between))
}

/// The sentence of a code, and the details of its message. A code is printed only if this version has no sentence for it.
pub fn code_in_words(code: Option<&str>, message: Option<&str>) -> Option<String> {
    if codes::repeats_sentence(code, message) {
        return message.map(str::to_owned);
    }
    let (Some(name), Some(sentence)) = (code, codes::sentence(code)) else { return codes::explained(code, message) };
    // The API calls a key a place. This sentence is a constant, without any name.
    let sentence = sentence.replace(" place", " key");
    let details = message.filter(|message| *message != name).map(|message| message.strip_prefix(&format!("{name}: ")).unwrap_or(message));
    Some(details.map_or_else(|| sentence.clone(), |details| format!("{sentence}: {details}")))
}

/// A code and its message, in the words and with the options of the command.
pub fn cause(code: Option<&str>, message: Option<&str>) -> Option<String> {
    Some(options::with_hints(&plain_times(&code_in_words(code, message)?)))
}

/// Why a request is in its state.
pub fn reason(request: &RequestAnswer) -> Option<String> {
    let code = request.code.as_deref();
    match request.status.known() {
        // Its message is only the address of its merge request.
        Some(OperationStatus::Merged) if code.is_none() => None,
        // Code and message are those of its batch, which may have failed because of another request.
        Some(OperationStatus::Withdrawn) if request.batch_id.is_some() => {
            if WITHDRAWN_BY_MUSTER.contains(&code?) {
                cause(code, None)
            } else {
                None
            }
        }
        _ => cause(code, request.message.as_deref()),
    }
}

/// Why a batch is in its state.
pub fn reason_of_batch(batch: &BatchAnswer) -> Option<String> {
    code_in_words(Some(batch.cause()?), batch.message.as_deref())
}

/// What a requester can do after a request has ended without a merge.
pub fn next_step(request: &RequestAnswer, screen: &Screen) -> Option<String> {
    let withdraw = |purpose: &str| {
        if request.may_withdraw { format!(" To {purpose}: muster withdraw {}", screen.id(&request.operation_id)) } else { String::new() }
    };
    let series = request.details.failed_in_a_row.map(|count| format!("{}. When the pipeline works,", api::series_in_words(count)));
    let first = series.as_deref().unwrap_or("Correct the problem, and");

    Some(match (request.status.known()?, request.action.known()?) {
        (OperationStatus::Failed, _) if request.withdraw_requested => {
            "Muster closes it when Git confirms that its change is not on the target branch.".to_owned()
        }
        (OperationStatus::Failed, _) if request.keeps_hold => {
            let when = series.as_deref().unwrap_or("When the problem is gone,");
            let again = if request.is_rollback { "run `muster rollback` again" } else { "send the change again with --hold" };
            format!("{when} {again}. If you gave a --key, use a new one.\n{}", kept_hold(request, screen))
        }
        (OperationStatus::Failed, Action::Grant) => format!("{first} run `muster grant` again.{}", withdraw("give it up")),
        (OperationStatus::Failed, Action::Change) => format!("{first} send the change again.{}", withdraw("give it up")),
        (OperationStatus::Failed, Action::Revoke) if request.code.as_deref() == Some(codes::ROUND_DIED) => {
            format!("The access still exists. Ask an operator to recover the revoke.{}", withdraw("keep the access"))
        }
        (OperationStatus::Failed, Action::Revoke) => {
            format!("The access still exists, and Muster tries the revoke again.{}", withdraw("keep the access"))
        }
        (OperationStatus::Closed, _) if request.may_return => {
            format!("If the newer request does not land, Muster sends this value again.{}", withdraw("prevent that"))
        }
        (OperationStatus::Rejected, _) if request.code.as_deref() == Some(LATE_SEQUENCE) => {
            "You need not do anything: each of its keys has the same value or a later one.".to_owned()
        }
        (OperationStatus::Rejected, _) if request.code.as_deref() == Some(LANDED_BEFORE) => {
            "If its value must replace the later one, send the change again with --overwrite.".to_owned()
        }
        (OperationStatus::Rejected, _) if series.is_some() => format!("{first} ask again."),
        (OperationStatus::Rejected, _) => "If you still need it, correct the problem and ask again.".to_owned(),
        _ => return None,
    })
}

/// For a FAILED request that keeps its hold.
pub fn kept_hold(request: &RequestAnswer, screen: &Screen) -> String {
    format!("Its hold stays, so jobs cannot change its keys. To end the hold: muster release {}", screen.id(&request.operation_id))
}

/// Who has paused the partition, and why.
pub fn pause(waits: &Waits, partition: &str) -> Option<String> {
    let by = waits.paused_by.as_ref()?;
    let reason = waits.pause_reason.as_ref()?;
    let end = waits.paused_until.as_deref().map_or_else(|| "an operator resumes it".to_owned(), at);
    Some(format!("{by} has paused `{partition}` until {end}: {reason}"))
}

/// What a request waits for.
pub fn waiting_for(waits: &Waits, partition: &str) -> String {
    with_warning(pause(waits, partition).unwrap_or_else(|| waits.reason.clone()), waits.warning.as_deref())
}

/// Adds why the server expects to reject the request.
pub fn with_warning(words: String, warning: Option<&str>) -> String {
    match warning {
        Some(warning) => format!("{words}; {warning}"),
        None => words,
    }
}

/// The position and the server's estimate, to follow a sentence; empty if there is neither.
pub fn outlook(waits: &Waits) -> String {
    let position = waits.position.map(|position| format!("number {position} in the queue"));
    let time = waits.about_s.map(|seconds| format!("merged in about {}", ago(seconds)));
    let parts: Vec<String> = position.into_iter().chain(time).collect();
    joined(&parts, ", ").map(|parts| format!(" ({parts})")).unwrap_or_default()
}

/// The words of the forge that has this merge request.
pub fn forge(url: Option<&str>) -> ForgeWords {
    ForgeWords::of_url(url.unwrap_or_default())
}

/// Explains the step of a batch, in the words of the page.
pub fn step(step: &BatchStep, forge: ForgeWords) -> String {
    let words = match step {
        BatchStep::Claimed => "its changes are being prepared",
        BatchStep::Rendered => "its commit is being made",
        BatchStep::MergeRequestOpened => &format!("its {} is open", forge.merge_request),
        BatchStep::Armed => "it merges when its pipeline passes",
        BatchStep::BranchOutdated | BatchStep::UpdatingBranch => "its branch is being brought up to date",
        BatchStep::HeadAccepted => "its branch has a new commit, which needs a pipeline",
        BatchStep::Failing => "it is being withdrawn",
        BatchStep::Unblocked => "an operator has unblocked it",
        BatchStep::Merging => &format!("Muster waits for the result of a merge on {}", forge.name),
        BatchStep::HeldByForge => "its checks have passed, but the forge does not allow the merge",
        BatchStep::MergeRefused => "the forge refuses its merge, and Muster tries again",
        BatchStep::ConflictSuspected => "it may conflict with the target branch",
        BatchStep::Merged => "it is merged",
        BatchStep::Closed => &format!("its {} is closed", forge.merge_request),
        BatchStep::PipelineAbsent => "its pipeline has not started",
        BatchStep::PipelineUnderway => "its pipeline is running",
        // A batch also has this step if no check is required, and then no pipeline may have run.
        BatchStep::PipelinePassed => "no check is pending",
        BatchStep::PipelineFailed => "its pipeline failed",
        BatchStep::PipelineCanceled => "its pipeline was cancelled",
        BatchStep::PipelineSkipped => "its pipeline was skipped",
        BatchStep::PipelineManual => "its pipeline waits for a manual job",
        other => return other.name().replace('_', " "),
    };
    words.to_owned()
}

/// The limit after a slow commit, and the command that ends it.
pub fn smaller_batches(smaller: &api::SmallerBatches, partition: &str) -> String {
    let limit = smaller.in_words(&at(&smaller.until));
    format!("{limit}, or until `muster resume{} -m REASON`", super::phrases::partition_option(partition))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_warning_follows_the_reason_or_the_pause() {
        let waits = Waits { warning: Some("it is late".to_owned()), ..Waits::new("frozen", "a freeze".to_owned(), None) };
        assert_eq!(waiting_for(&waits, "default"), "a freeze; it is late");
        let waits = Waits { paused_by: Some("olga".to_owned()), pause_reason: Some("a test".to_owned()), ..waits };
        assert_eq!(waiting_for(&waits, "default"), "olga has paused `default` until an operator resumes it: a test; it is late");
    }

    #[test]
    fn a_request_that_changed_nothing_says_so_once() {
        let message = Some("nothing to change: the target branch already had these values");
        assert_eq!(cause(Some("already_applied"), message).as_deref(), message);
        assert_eq!(cause(Some("already_applied"), None).as_deref(), Some("the target branch already had the change"));
    }

    #[test]
    fn a_batch_that_may_have_had_no_pipeline_claims_none() {
        assert_eq!(step(&BatchStep::PipelinePassed, forge(None)), "no check is pending");
    }

    #[test]
    fn a_step_is_explained_in_the_words_of_its_forge() {
        let said = |present: BatchStep, url: &str| step(&present, forge(Some(url)));
        assert_eq!(said(BatchStep::Closed, "http://forge/a/b/-/merge_requests/1"), "its merge request is closed");
        assert_eq!(said(BatchStep::Closed, "http://forge/a/b/pulls/1"), "its pull request is closed");
        assert_eq!(said(BatchStep::Merging, "http://forge/a/b/pulls/1"), "Muster waits for the result of a merge on Gitea");
    }
}
