//! Reads from an event why rounds start, and in which partitions.

use api::ops::orders::Round as Manual;
use model::ids::PartitionKey;
use model::input_error::InputError;
use model::state::Trigger;
use serde_json::Value;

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
    if event.get("detail-type").is_some() {
        let detail = match event.get("detail") {
            Some(detail) if event["source"] == "muster" => detail,
            _ => return Ok(Order::scheduled()),
        };
        let partition = serde_json::from_value(detail["partition"].clone())
            .map_err(|why| InputError::general(format!("the follow-up names no partition: {why}; no round was run")))?;
        return Ok(Order { was_asked: detail["asked"] == true, ..Order::follow_up(partition) });
    }
    let manual = if event.is_null() { Ok(Manual::default()) } else { serde_json::from_value::<Manual>(event.clone()) };
    let manual = manual.map_err(|why| {
        wrong_field(&event).unwrap_or_else(|| InputError::general(format!("the payload is not one of {{}}, null or {{\"partition\",\"max_requests\",\"requested_by\",\"dry_run\"}}: {why}; no round was run")))
    })?;
    if manual.max_requests == Some(0) {
        return Err(InputError::invalid("max_requests", "max_requests is 0; leave it out, or give at least 1; no round was run"));
    }
    Ok(Order { trigger: Trigger::Manual, manual, was_asked: false })
}

/// The first field that is wrong by itself.
fn wrong_field(event: &Value) -> Option<InputError> {
    event.as_object()?.iter().find_map(|(name, value)| {
        let why = serde_json::from_value::<Manual>(serde_json::json!({ name: value })).err()?;
        let name: String = name.chars().take(80).collect();
        let sentence = format!("{name}: {why}; no round was run");
        let is_known = ["partition", "max_requests", "requested_by", "dry_run"].contains(&name.as_str());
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
