//! Cleans the values of the command line. A script with Windows line ends, or a pasted cell, adds characters that nobody sees.

use serde_json::{Map, Value};

/// The text without white space and invisible spaces around it.
pub fn trimmed(text: &str) -> &str {
    text.trim_matches(|one: char| one.is_whitespace() || matches!(one, '\u{feff}' | '\u{200b}'))
}

/// Splits `NAME=VALUE`.
pub fn pair(text: &str) -> Option<(&str, &str)> {
    text.split_once('=').map(|(name, value)| (trimmed(name), trimmed(value))).filter(|(name, _)| !name.is_empty())
}

/// As [`pair`], for the value of an option.
pub fn pair_of<'t>(option: &str, text: &'t str) -> Result<(&'t str, &'t str), String> {
    pair(text).ok_or_else(|| format!("{option} {text} is not of the form NAME=VALUE"))
}

/// The values of an option that is repeated with `NAME=VALUE`.
pub fn pairs(option: &str, written: &[String]) -> Result<Map<String, Value>, String> {
    written.iter().map(|text| pair_of(option, text).map(|(name, value)| (name.to_owned(), value.into()))).collect()
}

/// Names the first control character of the text. The text itself is not repeated, because it may be a secret.
pub fn control_in(text: &str) -> Option<String> {
    let found = text.chars().find(|one| one.is_control())?;
    Some(match found {
        '\n' | '\r' => "a line break".to_owned(),
        '\t' => "a tab".to_owned(),
        other => format!("the control character U+{:04X}", u32::from(other)),
    })
}
