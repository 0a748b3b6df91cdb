//! Reads a place as people type it, such as `images[name=shop].newTag`.

use serde_json::{Map, Value};

use crate::Step;

const POSITION: &str = "a list item is selected by its content, such as [name=shop], and not by its position, which changes with the list";

/// Takes the key from the start of `rest`. It ends before `=`, `:=`, `[+]` and `[-]`.
///
/// A leading dot is allowed, as in yq and jq. The dot alone is the whole file.
///
/// # Errors
/// If a name is empty, or a quote or a bracket is not closed.
pub fn read_key(rest: &mut &str) -> Result<Vec<Step>, String> {
    let mut at = Vec::new();
    if take(rest, ".") && (rest.is_empty() || rest.starts_with('=') || rest.starts_with(":=")) {
        return Ok(at);
    }
    loop {
        if !rest.starts_with('[') {
            at.push(Step::Key(word(rest, &[".", "[", "=", ":="])?));
        }
        while !rest.starts_with("[+]") && !rest.starts_with("[-]") && take(rest, "[") {
            at.push(Step::Item(selector(rest)?));
        }
        if !take(rest, ".") {
            return Ok(at);
        }
    }
}

fn take(rest: &mut &str, start: &str) -> bool {
    rest.strip_prefix(start).map(|after| *rest = after).is_some()
}

/// Reads a JSON string, or the characters up to one of `ends`. A backslash makes the next character an ordinary one.
fn word(rest: &mut &str, ends: &[&str]) -> Result<String, String> {
    *rest = rest.trim_start();
    if rest.starts_with('"') {
        let mut strings = serde_json::Deserializer::from_str(rest).into_iter::<String>();
        let word = strings.next().and_then(Result::ok).ok_or("a name in double quotes is not closed, or has a wrong backslash")?;
        *rest = rest[strings.byte_offset()..].trim_start();
        return Ok(word);
    }
    let mut word = String::new();
    while !ends.iter().any(|end| rest.starts_with(end)) {
        take(rest, "\\");
        let Some(next) = rest.chars().next() else { break };
        word.push(next);
        *rest = &rest[next.len_utf8()..];
    }
    match word.trim_end() {
        "" => Err("a part of KEY is empty".to_owned()),
        word => Ok(word.to_owned()),
    }
}

/// Reads `name=shop,kind=web]`.
fn selector(rest: &mut &str) -> Result<Map<String, Value>, String> {
    let mut pairs = Map::new();
    loop {
        let name = word(rest, &["=", ",", "]"])?;
        if !take(rest, "=") {
            return Err(if name.parse::<i64>().is_ok() {
                POSITION
            } else {
                "write a list item as [NAME=VALUE], or a text as [^=BEGINNING]"
            }
            .to_owned());
        }
        pairs.insert(name, word(rest, &[",", "]"])?.into());
        if take(rest, "]") {
            return Ok(pairs);
        }
        if !take(rest, ",") {
            return Err("a [ is not closed by ]".to_owned());
        }
    }
}
