//! The sentence and the estimate for each wait. The action `why` adds the details that only operators may read.

use model::codes;
use model::decide::settle::settlement::{MEMBER_WITHDRAWN, VALUE_REPLACED};
use model::decide::values::order::HELD;
use model::forge_words::ForgeWords;
use model::state::FILE_UNREAD;

use super::{FORGE_AWAY, Situation, Wait};
use crate::{ActiveBatch, PIPELINE_FAILS, Waits};

/// For this time, a missing check is normal.
const CHECKS_APPEAR_S: u64 = 30;

/// The answer contains no names and no content of other requests. `usual_s`: the usual duration of a batch in this partition.
pub fn tell_requester(situation: &Situation, revokes: bool, usual_s: Option<u64>) -> Waits {
    let wait = Wait::of_request(situation, revokes);
    let say = |reason, about_s| Waits::new(wait.codes().0, reason, about_s);
    let divided = |next: &str| {
        let cause = "a batch with this request failed, and the cause may be another request; smaller batches find the cause";
        Waits::new("division", format!("{cause}; {next}"), None)
    };

    let batch = situation.batch.as_ref().map(|(batch, _)| batch);
    let forge = batch.and_then(ActiveBatch::merge_request_url).map(ForgeWords::of_url);
    // Nothing shows when an overdue batch ends, so no request has an estimate then.
    let left_s = match batch {
        Some(batch) => usual_s.and_then(|usual_s| usual_s.checked_sub(batch.age_s)),
        None => Some(0),
    };
    let after = |seconds: Option<u64>| Some(seconds?.max(left_s?) + usual_s?);

    match (wait, &situation.batch) {
        (Wait::Pause(outage), _) if outage.is_outage() => {
            let own_turn = if situation.has_failed_alone {
                "this request has failed alone, so Muster tries it again after a pause, or when another request has passed"
            } else {
                "Muster tries one request at a time, and continues by itself when one passes"
            };
            say(format!("{PIPELINE_FAILS}; {own_turn}"), None)
        }
        (Wait::Pause(pause), _) => {
            let pause_s = situation.pause_s.and_then(|seconds| u64::try_from(seconds).ok());
            // A freeze may last longer than the pause.
            let freeze_s = if revokes { 0 } else { situation.frozen.as_ref().map_or(0, |frozen| frozen.left_s) };
            let about_s = after(pause_s.map(|seconds| seconds.max(freeze_s)));
            say(pause.for_requester().in_words(&situation.partition), about_s).with_pause(pause)
        }
        (Wait::Freeze(frozen), _) => {
            let rule = "; a hold passes a freeze only with a reason, from an operator or by a rule; in an incident, withdraw this hold \
                        and send it again in that way";
            say(frozen.reason() + if situation.is_hold { rule } else { "" }, after(Some(frozen.left_s)))
        }
        (Wait::Reader(_), _) if situation.unread_file.is_some() => {
            say("Muster could not read a file of this request from the forge yet".to_owned(), None)
        }
        (Wait::Reader(commit), _) => say(
            format!("Muster could not read the commits up to {commit:.8} yet, and one of them may have moved a file of this request"),
            None,
        ),
        _ if situation.is_forge_away => {
            let forge = forge.map_or("the forge", |words| words.name);
            let reason = format!("{forge} does not answer, or limits the calls; Muster continues when {forge} accepts calls again");
            Waits::new(FORGE_AWAY, reason, None)
        }
        (_, None) if situation.is_suspect => divided("the next round follows"),
        (_, None) => match delay_reason(situation) {
            Some(reason) => say(reason, None),
            None => say("the next round takes the request".into(), usual_s),
        },
        (_, Some((batch, details))) => {
            let id = batch.batch_id;
            let goes_on = matches!(wait, Wait::Opening { has_failed: false } | Wait::Pipeline);
            let words = |note| batch_in_words(batch, note, forge.unwrap_or(ForgeWords::GITLAB));
            if situation.is_member {
                let about_s = if goes_on { left_s.filter(|left_s| *left_s > 0) } else { None };
                return say(format!("its batch {id} {}", words(details.wait_note.as_deref())), about_s);
            }

            let first = format!("batch {id} must end first");
            match delay_reason(situation) {
                _ if !goes_on => say(format!("{first}. It {}", words(None)), None),
                _ if situation.is_suspect => divided(&first),
                Some(reason) => Waits::new("batch_before", format!("{first}; {reason}"), None),
                None => Waits::new("batch_before", format!("{first}; then the next batch takes the request"), after(left_s)),
            }
        }
    }
}

/// What an active batch waits for, to follow its name. `note`: its reviewers or checks, or the words of the forge.
pub fn batch_in_words(batch: &ActiveBatch, note: Option<&str>, forge: ForgeWords) -> String {
    let after = |sign: &str, more: Option<&str>| more.map(|more| format!("{sign} {more}")).unwrap_or_default();
    match Wait::of_batch(batch) {
        Wait::Operator { is_failing: false } => {
            format!("is blocked until an operator has checked it{}", after(":", codes::sentence(batch.code.as_deref())))
        }
        Wait::Withdrawal | Wait::Operator { is_failing: true } => match batch.fail_code.as_deref() {
            Some(HELD) => "gives way, so that a hold lands first; its requests wait again",
            Some(MEMBER_WITHDRAWN | VALUE_REPLACED) => "is being made again, because one of its requests was withdrawn or replaced",
            Some(FILE_UNREAD) => "is being made again, because one of its requests must wait until Muster has read its file",
            _ => "has failed, and Muster is closing it before the next round",
        }
        .to_owned(),
        Wait::TargetBranch => {
            "waits until the pipeline of the target branch passes again; a push or a new request must repair the branch".to_owned()
        }
        Wait::People => {
            format!("waits for people: its {} lacks an approval, or has an open thread{}", forge.merge_request, after(";", note))
        }
        Wait::Refusal => format!("waits, because the forge refuses its merge{}; Muster tries again each minute", after(":", note)),
        Wait::Opening { has_failed: true } => {
            "has not started, because the forge refuses it or does not answer; Muster tries again".to_owned()
        }
        _ if batch.age_s < CHECKS_APPEAR_S => "merges when its pipeline passes".to_owned(),
        _ => format!("merges when its pipeline passes{}", after(";", note)),
    }
}

/// Why the next round may not take a request at once. Its merge then has no estimate. None of this delays a hold.
fn delay_reason(situation: &Situation) -> Option<String> {
    let Situation { min_requests, max_wait_s, .. } = situation;
    if situation.is_hold {
        return None;
    }
    if situation.is_budget_low {
        return Some("little is left of the forge's rate limit, so the next round may begin later".to_owned());
    }
    if let Some(smaller) = &situation.smaller_batches {
        return Some(smaller.in_words(&smaller.until));
    }
    if *min_requests > 1 && *max_wait_s > 0 {
        return Some(format!("a round begins when {min_requests} requests wait, or when one has waited for {max_wait_s} s"));
    }
    None
}
