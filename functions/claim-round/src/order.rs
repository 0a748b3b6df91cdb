//! Reads from an event why rounds start, and in which partitions.

use adapters::function::{asks_for_dry_run, is_spelling_of};
use api::ops::orders::Round as Manual;
use model::ids::PartitionKey;
use model::input_error::InputError;
use model::state::Trigger;
use serde_json::Value;

const FIELDS: [&str; 4] = ["partition", "max_requests", "requested_by", "dry_run"];

/// Why rounds start, and in which partitions.
pub struct Order {
    pub(super) trigger: Trigger,
    pub(super) manual: Manual,
    /// A request asked for this round. Other follow-up rounds start because a batch has ended.
    pub(super) was_asked: bool,
}

impl Order {
    pub fn scheduled() -> Self {
        Self { trigger: Trigger::Scheduled, manual: Manual::default(), was_asked: false }
    }

    pub fn follow_up(partition: PartitionKey) -> Self {
        Self { trigger: Trigger::FollowUp, manual: Manual { partition: Some(partition), ..Manual::default() }, was_asked: false }
    }
}

/// A schedule sends an event with `detail-type`, and so does our relay for a follow-up round. Everything else is the
/// payload of a person or a program.
pub(super) fn read(event: Value) -> Result<Order, InputError> {
    if event.get("detail-type").is_none() {
        return Ok(Order { trigger: Trigger::Manual, manual: read_fields(&event)?, was_asked: false });
    }

    if asks_for_dry_run(&event["detail"]) {
        return Err(InputError::invalid("detail", "detail takes no dry_run; send {\"dry_run\": true} instead; no round was run"));
    }

    // EventBridge has its own members. A person may have added the fields of a round beside them.
    let mut fields = event.as_object().cloned().unwrap_or_default();
    fields.retain(|name, _| FIELDS.iter().any(|field| is_spelling_of(name, field)));
    let detail = match event.get("detail") {
        Some(detail) if event["source"] == "muster" => detail,
        _ => return Ok(Order { manual: read_fields(&fields.into())?, ..Order::scheduled() }),
    };

    if let Some(name) = fields.keys().next() {
        return Err(InputError::unknown(name, format!("a follow-up takes no {name}; send only the fields of a round; no round was run")));
    }
    let partition = serde_json::from_value(detail["partition"].clone())
        .map_err(|why| InputError::general(format!("the follow-up names no partition: {why}; no round was run")))?;
    Ok(Order { was_asked: detail["asked"] == true, ..Order::follow_up(partition) })
}

fn read_fields(fields: &Value) -> Result<Manual, InputError> {
    let manual = if fields.is_null() { Ok(Manual::default()) } else { serde_json::from_value::<Manual>(fields.clone()) };
    let manual = manual.map_err(|why| {
        wrong_field(fields).unwrap_or_else(|| InputError::general(format!("the payload is not one of {{}}, null or {{\"partition\",\"max_requests\",\"requested_by\",\"dry_run\"}}: {why}; no round was run")))
    })?;
    if manual.max_requests == Some(0) {
        return Err(InputError::invalid("max_requests", "max_requests is 0; leave it out, or give at least 1; no round was run"));
    }
    Ok(manual)
}

/// The first field that is wrong by itself.
fn wrong_field(event: &Value) -> Option<InputError> {
    event.as_object()?.iter().find_map(|(name, value)| {
        let why = serde_json::from_value::<Manual>(serde_json::json!({ name: value })).err()?;
        let name: String = name.chars().take(80).collect();
        let sentence = match name.as_str() {
            "max_requests" => format!("{name} must be a whole number from 1 to {}; no round was run", u32::MAX),
            "dry_run" => format!("{name} must be true or false; no round was run"),
            _ => format!("{name}: {why}; no round was run"),
        };
        let is_known = FIELDS.contains(&name.as_str());
        Some(if is_known { InputError::invalid(&name, sentence) } else { InputError::unknown(&name, sentence) })
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_mistake_in_a_round_names_its_field() {
        for (field, code) in [("max_requests", "invalid"), ("partition", "invalid"), ("dry_run", "invalid"), ("partiton", "unknown")] {
            let mistake = json!(read(json!({ field: "A B" })).err());
            assert!(mistake["field"] == field && mistake["code"] == code, "{mistake}");
        }
        assert!(read(json!({ "max_requests": "1" })).is_err_and(|why| why.sentence.starts_with("max_requests must be a whole number")));
    }

    #[test]
    fn a_follow_up_refuses_the_fields_of_a_round() {
        let mut event = pipeline::rounds::follow_up_event(&PartitionKey::default_partition());
        assert_eq!(read(event.clone()).map(|order| order.trigger), Ok(Trigger::FollowUp));

        event["dry_run"] = true.into();
        assert_eq!(json!(read(event).err())["field"], "dry_run");
    }

    #[test]
    fn every_payload_starts_a_round_or_is_refused() {
        let trigger = |event: Value| read(event).map(|order| order.trigger);
        assert_eq!(trigger(json!(null)), Ok(Trigger::Manual));
        assert_eq!(trigger(json!({})), Ok(Trigger::Manual));
        assert_eq!(trigger(json!({"partition": "a", "max_requests": 3, "requested_by": "ops", "dry_run": true})), Ok(Trigger::Manual));
        assert_eq!(trigger(json!({"source": "aws.scheduler", "detail-type": "Scheduled Event"})), Ok(Trigger::Scheduled));
        for bad in [
            json!({"partition": ""}),
            json!({"partitions": "a"}),
            json!({"max_requests": -1}),
            json!({"max_requests": 0}),
            json!([1]),
            json!("x"),
        ] {
            assert!(read(bad.clone()).is_err(), "{bad}");
        }
    }
}
