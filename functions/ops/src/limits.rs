//! Limits for the members of each event. They are checked before an action reads any.

use model::input_error::InputError;
use model::request::{BODY_BYTES_MAX, NESTING_MAX};
use serde_json::{Map, Value};

/// Largest body of an order, in bytes. It has room for a request as a text with escapes.
pub const ORDER_BYTES_MAX: usize = 4 * BODY_BYTES_MAX;
const TEXT_BYTES_MAX: usize = 64 * 1024;
const ITEMS_MAX: usize = 10_000;

/// The mistake of the first member that is past a limit.
pub fn exceeded(event: &Map<String, Value>) -> Option<InputError> {
    event.iter().find_map(|(name, value)| {
        // This text is the JSON of a request's change.
        let text_bytes = if name == "change" { BODY_BYTES_MAX } else { TEXT_BYTES_MAX };
        let what = excess(value, text_bytes, NESTING_MAX)?;
        Some(InputError::invalid(&format!("{name:.80}"), format!("{name:.80} has {what}, which is the limit")))
    })
}

fn excess(value: &Value, text_bytes: usize, levels: usize) -> Option<String> {
    let inner = |value: &Value| excess(value, text_bytes, levels - 1);
    match value {
        Value::String(text) if text.len() > text_bytes => Some(format!("a text of more than {text_bytes} bytes")),
        Value::Array(_) | Value::Object(_) if levels == 0 => Some(format!("more than {NESTING_MAX} nested levels")),
        Value::Array(items) if items.len() > ITEMS_MAX => Some(format!("a list of more than {ITEMS_MAX} items")),
        Value::Array(items) => items.iter().find_map(inner),
        Value::Object(members) => members.values().find_map(inner),
        Value::Null | Value::Bool(_) | Value::Number(_) | Value::String(_) => None,
    }
}
