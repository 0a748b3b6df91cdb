//! Keeps numbers as they are written. serde_json reads `1.10` as 1.1, and a number of 21 digits as 1e20. An object with one member
//! represents such a number.

use serde::ser::{SerializeMap, Serializer};
use serde::{Serialize, ser::Error};
use serde_json::value::RawValue;
use serde_json::{Map, Number, Value};

/// Name of the only member of an object that represents a number. It contains a control character, so no request uses it by chance.
const WRITTEN: &str = "\u{1f}number";

/// Converts the text of a JSON number into a value that keeps every digit. `None`: the text is no number, or the number is too large.
pub fn number(text: &str) -> Option<Value> {
    let read: Number = text.parse().ok()?;
    if read.to_string() == text {
        return Some(Value::Number(read));
    }
    Some(Value::Object(Map::from_iter([(WRITTEN.to_owned(), text.into())])))
}

/// The text of a number that [`number`] could not keep as a [`Number`]. `None` for any other value.
pub fn written(value: &Value) -> Option<&str> {
    let text = value.as_object().filter(|members| members.len() == 1)?.get(WRITTEN)?.as_str()?;
    text.parse::<Number>().is_ok().then_some(text)
}

/// The value with all its numbers as serde_json reads them.
pub fn rounded(value: &Value) -> Value {
    if let Some(number) = written(value).and_then(|text| text.parse().ok()) {
        return Value::Number(number);
    }
    match value {
        Value::Array(items) => items.iter().map(rounded).collect(),
        Value::Object(members) => members.iter().map(|(name, value)| (name.clone(), rounded(value))).collect(),
        other => other.clone(),
    }
}

/// Serializes a value with its numbers as they are written. Works only with the serializer of serde_json.
#[derive(Debug, Clone, Copy)]
pub struct AsWritten<'v>(pub &'v Value);

impl Serialize for AsWritten<'_> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        if let Some(text) = written(self.0) {
            return RawValue::from_string(text.to_owned()).map_err(S::Error::custom)?.serialize(serializer);
        }
        match self.0 {
            Value::Array(items) => serializer.collect_seq(items.iter().map(AsWritten)),
            Value::Object(members) => {
                let mut map = serializer.serialize_map(Some(members.len()))?;
                for (name, value) in members {
                    map.serialize_entry(name, &AsWritten(value))?;
                }
                map.end()
            }
            other => other.serialize(serializer),
        }
    }
}

/// Whether it is neither a list nor a map.
pub fn is_single(value: &Value) -> bool {
    written(value).is_some() || !(value.is_array() || value.is_object())
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::json;

    #[test]
    fn a_number_keeps_its_digits() {
        for text in ["1.10", "1e3", "-0", "123456789012345678901", "1.0", "7", "-2.5", "1E+2"] {
            let value = json!({ "a": [number(text).unwrap()] });
            assert_eq!(serde_json::to_string(&AsWritten(&value)).unwrap(), format!(r#"{{"a":[{text}]}}"#));
            assert_eq!(rounded(&value)["a"][0], serde_json::from_str::<Value>(text).unwrap());
        }
        for text in ["", "a", "1_0", "0123", "1e999"] {
            assert_eq!(number(text), None, "{text}");
        }
    }
}
