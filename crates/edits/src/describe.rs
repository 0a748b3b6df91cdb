//! Describes edits in words.

use std::fmt::Write;

use serde_json::{Map, Value};

use crate::number::written;
use crate::{Action, Edit, Step};

/// A longer value is cut in descriptions. An image with its registry, tag and digest fits.
const MAX_VALUE_CHARS: usize = 240;

/// Describes the edits of one file: `members + ann@example.com, − ben@example.com`.
///
/// A place is written once for the edits of one list that follow each other. Line ends and other control characters are escaped.
pub fn describe(edits: &[Edit]) -> String {
    let mut text = String::new();
    let mut list = None;
    for edit in edits {
        if !text.is_empty() {
            text.push_str(", ");
        }
        if let Some(named) = &edit.named {
            let _ = write!(text, "{} ", word(named, &[' ', ',']));
        }
        let (sign, item) = match &edit.action {
            Action::Add { value, .. } => ("+", value),
            Action::Remove { value, .. } => ("−", value),
            Action::Set(to) => {
                let _ = write!(text, "{}{}{}", place(&edit.at), if edit.at.is_empty() { "" } else { " = " }, value(to));
                list = None;
                continue;
            }
            Action::Unset => {
                let _ = write!(text, "− {}", place(&edit.at));
                list = None;
                continue;
            }
        };
        if list != Some(&edit.at) && !edit.at.is_empty() {
            let _ = write!(text, "{} ", place(&edit.at));
        }
        list = Some(&edit.at);
        let _ = write!(text, "{sign} {}", value(item));
    }
    text
}

/// A place in a file: `teams[name=core].members`.
pub fn place(at: &[Step]) -> String {
    let mut text = String::new();
    for step in at {
        match step {
            Step::Key(key) => {
                if !text.is_empty() {
                    text.push('.');
                }
                text.push_str(&word(key, &['.', '[', ']', ' ', '"']));
            }
            Step::Item(held) => {
                let _ = write!(text, "[{}]", pairs(held, "="));
            }
        }
    }
    text
}

/// A value, shortened. Text has no quotes unless it could be read as something else.
pub fn value(value: &Value) -> String {
    let text = match value {
        number if written(number).is_some() => written(number).unwrap_or_default().to_owned(),
        Value::String(text) => word(text, &[',', '"', '{', '}', '[', ']']),
        Value::Object(held) => format!("{{{}}}", pairs(held, ": ")),
        other => other.to_string(),
    };
    match text.char_indices().nth(MAX_VALUE_CHARS) {
        Some((end, _)) => format!("{}…", &text[..end]),
        None => text,
    }
}

fn pairs(held: &Map<String, Value>, between: &str) -> String {
    held.iter().map(|(key, held)| format!("{}{between}{}", word(key, &['=', ':', ',']), value(held))).collect::<Vec<_>>().join(", ")
}

/// The text as it is, or as a JSON string if it is empty, has spaces around it, or holds a control character or one of `special`.
fn word(text: &str, special: &[char]) -> String {
    if text.is_empty() || text.trim() != text || text.contains(|c: char| c.is_control() || special.contains(&c)) {
        Value::from(text).to_string()
    } else {
        text.to_owned()
    }
}
