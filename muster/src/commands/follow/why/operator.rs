//! Words the answer of the action `why` from its code and its facts. For other codes, the server's sentences are printed.

use api::requests::RequestAnswer;
use api::{PendingEffect, Why, WhyFacts};
use model::ids::OperationId;
use model::state::Action;
use shared::outbox::kind;

use super::{after_colon, tell_effect};
use crate::commands::base::describe;
use crate::commands::base::phrases::partition_option;
use crate::moment::{at, plain_times, seconds_until};
use crate::screen::Screen;

/// `id`: the request or the batch, as the user can type it. `request` is `None` for a batch, and if the API does not know the operator.
pub fn tell(why: &Why, id: &str, request: Option<&RequestAnswer>, screen: &Screen) {
    let since = since(why, request).map(|since| format!(" since {}", at(since))).unwrap_or_default();
    let outlook = request.and_then(|request| request.details.waits.as_ref()).map(describe::outlook).unwrap_or_default();
    let warning = why.facts.as_ref().and_then(|facts| facts.warning.as_deref());
    let reason = match request {
        Some(request) if request.has_ended() && request.status.to_string() == why.status => describe::reason(request),
        _ => Some(reason(why).map_or_else(|| plain(&why.reason, screen), |words| describe::with_warning(words, warning))),
    };
    screen.state(&format!("{}{since}{}{outlook}", why.status, after_colon(reason)));
    if let Some(changes) = describe::joined(&why.changes, "; ") {
        screen.say(&format!("It changes {changes}"));
    }
    if let Some(request) = request {
        tell_effect(request, screen);
    }
    if let Some(job) = request.and_then(|request| request.details.failed_job.as_ref()) {
        screen.say(&format!("Failed job: {}", job.title()));
        job.lines.iter().for_each(|line| screen.say(&format!("  | {line}")));
    }
    if why.code != "ended" {
        screen.say(&format!("Next: {}", next(why, id, request).unwrap_or_else(|| plain(&why.next, screen))));
    }
    if let Some(WhyFacts { smaller_batches: Some(smaller), partition: Some(partition), .. }) = &why.facts {
        screen.say(&format!("Note: {}", describe::smaller_batches(smaller, partition)));
    }
    if let Some(request) = request.filter(|request| request.keeps_hold) {
        screen.say(&describe::kept_hold(request, screen));
    }
    why.pending.iter().for_each(|effect| screen.say(&still_to_do(effect)));
}

/// A pause, a freeze or another batch can be older than the request that waits for it.
fn since<'a>(why: &'a Why, request: Option<&'a RequestAnswer>) -> Option<&'a str> {
    let since = why.since.as_deref()?;
    Some(request.map_or(since, |request| since.max(&request.created_at)))
}

fn reason(why: &Why) -> Option<String> {
    let facts = why.facts.as_ref()?;
    Some(match why.code.as_str() {
        "paused" => {
            let pause = facts.paused.as_ref()?;
            format!("{} has paused `{}`: {}", pause.by, facts.partition.as_ref()?, pause.reason)
        }
        "next_round" | "same_instant" => "the next round takes the request".to_owned(),
        "other_turn" => "the next round takes other requests first".to_owned(),
        "behind_others" => "earlier requests fill the next round".to_owned(),
        "slot_occupied" => match state_of_batch(facts) {
            Some(state) => format!("another batch must end first; {state}"),
            None => format!("batch {0} must end first; `muster why {0}` says what it waits for", facts.batch_id?),
        },
        _ => state_of_batch(facts)?,
    })
}

fn state_of_batch(facts: &WhyFacts) -> Option<String> {
    let url = facts.merge_request_url.as_deref();
    let cause = after_colon(describe::code_in_words(facts.cause.as_deref(), facts.message.as_deref()));
    let state = match facts.batch_code.as_deref()? {
        "ended" => format!("has ended{cause}"),
        "blocked" => format!("needs an operator{cause}"),
        "failing" => format!("is being withdrawn{cause}"),
        "merge_request_open" => {
            let step = describe::step(facts.step.as_ref()?, describe::forge(url));
            format!("is under way, and {step}{}", after_colon(url.map(str::to_owned)))
        }
        _ => return None,
    };
    let note = facts.note.as_ref().map(|note| format!("; {note}")).unwrap_or_default();
    Some(format!("batch {} {state}{note}", facts.batch_id?))
}

fn next(why: &Why, id: &str, request: Option<&RequestAnswer>) -> Option<String> {
    let facts = why.facts.as_ref()?;
    let partition = partition_option(facts.partition.as_deref().unwrap_or("default"));
    Some(match why.code.as_str() {
        "paused" => {
            let pause = facts.paused.as_ref()?;
            if pause.is_outage() {
                let again = facts.until.as_deref().map(|until| format!(" Muster repeats a failed request at {}.", at(until)));
                return Some(format!(
                    "repair the pipeline. When one request passes, the others follow.{} To try one request now: muster round{partition}",
                    again.unwrap_or_default()
                ));
            }
            let end = pause.until.as_deref().map(|until| format!("it ends at {}, or ", at(until)));
            format!("{}an operator runs `muster resume{partition} -m REASON`", end.unwrap_or_default())
        }
        "next_round" => format!("a round starts by itself, or with `muster round{partition}`. If none starts, run `muster doctor`"),
        "held_back" => {
            let latest = at(facts.until.as_ref()?);
            format!("a round starts when more requests arrive, or at {latest}. `muster round{partition}` starts it now")
        }
        "expired" => "Muster rejects it soon. If you still need it, ask again".to_owned(),
        "closing" => "Muster closes it when Git confirms that its change is not on the target branch".to_owned(),
        "failed" => {
            let is_about_access = request.is_some_and(|request| request.action != Action::Change);
            let retry = if is_about_access { "Muster may try it again by itself. Otherwise " } else { "" };
            let again = match &facts.cannot_wait_again {
                Some(cause) => format!("it cannot be tried again, because {cause}"),
                None if request.is_some_and(|request| request.details.failed_in_a_row.is_some()) => {
                    format!("{retry}try it again when the pipeline works: muster recover {id} --to waiting -m REASON")
                }
                None => format!("{retry}remove the cause, and try it again: muster recover {id} --to waiting -m REASON"),
            };
            format!(
                "{again}\n\
                 To give it up: muster recover {id} --to closed -m REASON\n\
                 If a person has made its change by hand: muster recover {id} --to merged -m REASON"
            )
        }
        _ => next_of_batch(facts)?,
    })
}

fn next_of_batch(facts: &WhyFacts) -> Option<String> {
    let batch = facts.batch_id?;
    if !facts.cures.is_empty() {
        return Some(facts.cures.join("\n"));
    }
    Some(match facts.batch_code.as_deref()? {
        "blocked" => format!(
            "an operator decides, unless the change reaches the target branch.\n{}\
             If the cause is removed: muster unblock {batch} -m REASON\n\
             To put its requests into a new batch: muster requeue {batch} -m REASON\n\
             To reject its requests: muster abort {batch} -m REASON",
            allow_bot(facts)
        ),
        "failing" => format!(
            "Muster ends the batch when the forge and Git agree that it is not merged. If they never agree, check the target branch, and \
             run `muster requeue {batch} --confirm-not-merged`"
        ),
        "target_red" => format!(
            "repair the target branch by a push or a new request. Muster then makes a new batch. `muster requeue {batch}` ends this one now"
        ),
        _ => return None,
    })
}

/// The line for a batch to which another user has pushed. It is empty for other causes.
fn allow_bot(facts: &WhyFacts) -> String {
    if facts.cause.as_deref() != Some("foreign_head") {
        return String::new();
    }
    let partition = facts.partition.as_deref().unwrap_or("PARTITION");
    format!(
        "If your bot generates these files, first allow all its folders: muster partition set {partition} --generated FOLDER/ -m REASON\n"
    )
}

/// A sentence of the server, with the ids and the times that the user knows.
fn plain(sentence: &str, screen: &Screen) -> String {
    let words: Vec<&str> = sentence.split(' ').map(|word| if OperationId::parse(word).is_ok() { screen.id(word) } else { word }).collect();
    plain_times(&words.join(" "))
}

fn still_to_do(effect: &PendingEffect) -> String {
    let what = match effect.kind.as_str() {
        kind::OPEN_MERGE_REQUEST => "open the batch on the forge".to_owned(),
        kind::ARM_MERGE => "let the forge merge the batch".to_owned(),
        kind::DISARM_MERGE => "stop the forge from merging the batch".to_owned(),
        kind::WITHDRAW_MERGE_REQUEST => "close the batch on the forge".to_owned(),
        kind::DELETE_BRANCH => "delete the branch of the batch".to_owned(),
        kind::START_ROUND => "start the next round".to_owned(),
        other => other.replace('_', " "),
    };
    let error = effect.last_error.as_ref().map(|error| format!(" Attempt {} failed: {error}", effect.attempts)).unwrap_or_default();
    match &effect.given_up_at {
        Some(time) => format!("At {}, Muster gave up trying to {what}.{error}", at(time)),
        None if seconds_until(&effect.due_at).is_some_and(|seconds| seconds > 0) => {
            format!("Muster will {what} at {}.{error}", at(&effect.due_at))
        }
        None => format!("Muster will {what} as soon as it can.{error}"),
    }
}
