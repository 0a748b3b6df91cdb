//! The sentences about requests and batches that several commands print.

use api::Waits;
use api::deploys::ChangedValue;
use api::named::Named;
use api::outcomes::Reader;
use api::requests::RequestAnswer;
use model::forge_words::ForgeWords;
use model::no_target::is_no_target;
use model::state::Action;
use serde_json::{Map, Value};

pub use super::phrases::counted;
use crate::moment::{ago, at, plain_times, since};
use crate::screen::Screen;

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
    let kind = if request.is_rollback { "rollback of " } else { "" };
    format!("{kind}{}{more}{target}", first.in_words())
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

/// Why a request is in its state.
pub fn reason(request: &RequestAnswer) -> Option<String> {
    request.why_in_words().as_deref().map(plain_times)
}

/// What a requester can do after a request has ended without a merge.
pub fn next_step(request: &RequestAnswer, screen: &Screen) -> Option<String> {
    request.next_step(Reader::Command(screen.id(&request.operation_id)))
}

/// What a request waits for, and why the server expects to reject it.
pub fn waiting_for(waits: &Waits) -> String {
    let warning = waits.warning.as_ref().map(|warning| format!("; {warning}")).unwrap_or_default();
    plain_times(&waits.reason) + &warning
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

/// The limit after a slow commit, and the command that ends it.
pub fn smaller_batches(smaller: &api::SmallerBatches, partition: &str) -> String {
    let limit = smaller.in_words(&at(&smaller.until));
    format!("{limit}, or until `muster resume{} -m REASON`", super::phrases::partition_option(partition))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_wait_has_plain_times_and_then_its_warning() {
        let reason = "paused until 2097-02-01T00:00:00.000000Z: a test".to_owned();
        let waits = Waits { warning: Some("it is late".to_owned()), ..Waits::new("paused", reason, None) };
        assert_eq!(waiting_for(&waits), "paused until 2097-02-01 00:00 UTC: a test; it is late");
    }
}
