//! Writes text so that every YAML reader gets the same text back.

use crate::tree::Shape;

/// Characters with another meaning at the start of a plain text.
const INDICATORS: &[char] = &['-', '?', ':', ',', '[', ']', '{', '}', '#', '&', '*', '!', '|', '>', '\'', '"', '%', '@', '`'];

/// Whether a reader of YAML 1.1 or 1.2 reads this plain text as a number, a boolean, a date, or null.
pub(super) fn reads_as_other_than_text(text: &str) -> bool {
    let text = text.to_ascii_lowercase();
    if matches!(text.as_str(), "" | "~" | "null" | "true" | "false" | "yes" | "no" | "on" | "off" | "y" | "n" | "<<" | "=") {
        return true;
    }
    let digits = text.trim_start_matches(['+', '-']).replace('_', "");
    is_number(&digits) || is_date(text.as_bytes())
}

fn is_number(text: &str) -> bool {
    if let Some(hex) = text.strip_prefix("0x") {
        return hex.bytes().all(|byte| byte.is_ascii_hexdigit());
    }
    if let Some(rest) = text.strip_prefix("0o").or_else(|| text.strip_prefix("0b")) {
        return rest.bytes().all(|byte| byte.is_ascii_digit());
    }
    let numeric = text.starts_with(|c: char| c.is_ascii_digit() || c == '.');
    // In YAML 1.1, 12:30 is a number to base 60 with the value 750.
    let sixties = text.starts_with(|c: char| c.is_ascii_digit()) && text.contains(':');
    matches!(text, ".inf" | ".nan")
        || numeric && text.parse::<f64>().is_ok()
        || sixties && text.bytes().all(|byte| byte.is_ascii_digit() || matches!(byte, b':' | b'.'))
}

/// A date, alone or with a time: `2024-01-31`, `2024-1-31t10:00:00z`.
fn is_date(text: &[u8]) -> bool {
    text.len() >= 8
        && text[..4].iter().all(u8::is_ascii_digit)
        && text[4] == b'-'
        && text[5].is_ascii_digit()
        && text.iter().take(10).all(|byte| byte.is_ascii_digit() || matches!(byte, b'-' | b't' | b' '))
}

/// Where a text stands. Between brackets, commas and brackets end a plain text.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Context {
    Lines,
    Brackets,
}

/// A text as YAML: quoted as `like` if that can represent it, plain if that is safe, else in double quotes.
pub(super) fn quote(text: &str, like: Shape, context: Context) -> String {
    let escapes = text.contains(must_escape);
    if like == Shape::SingleQuoted && !escapes {
        return format!("'{}'", text.replace('\'', "''"));
    }
    let safe = !escapes
        && !reads_as_other_than_text(text)
        && text.trim() == text
        && !text.starts_with(INDICATORS)
        && !text.starts_with("...")
        && !text.ends_with(':')
        && ![": ", " #"].iter().any(|mark| text.contains(mark))
        && !(context == Context::Brackets && text.contains([',', '[', ']', '{', '}']));
    if safe && like != Shape::DoubleQuoted { text.to_owned() } else { in_double_quotes(text) }
}

pub(super) fn needs_quotes(text: &str) -> bool {
    quote(text, Shape::Plain, Context::Brackets) != text
}

pub(super) fn must_escape(c: char) -> bool {
    c.is_control() || matches!(c, '\u{2028}' | '\u{2029}' | '\u{feff}' | '\u{fffe}' | '\u{ffff}')
}

fn in_double_quotes(text: &str) -> String {
    let mut quoted = String::from("\"");
    for c in text.chars() {
        match c {
            '"' => quoted.push_str("\\\""),
            '\\' => quoted.push_str("\\\\"),
            '\n' => quoted.push_str("\\n"),
            '\t' => quoted.push_str("\\t"),
            '\r' => quoted.push_str("\\r"),
            c if must_escape(c) => quoted.push_str(&format!("\\u{:04X}", u32::from(c))),
            c => quoted.push(c),
        }
    }
    quoted.push('"');
    quoted
}
