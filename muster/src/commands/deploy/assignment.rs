//! Reads `KEY=TEXT` and `KEY:=JSON`, where KEY is a place such as `images[name=shop].newTag`.

use std::collections::BTreeMap;

use edits::{Action, Step, read_key};
use serde_json::Value;
use serde_json::value::RawValue;

const ADD: &str = "[+]";
const REMOVE: &str = "[-]";
const FORM: &str = "write KEY=TEXT, or KEY:=JSON";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Assignment {
    pub at: Vec<Step>,
    pub value: Value,
}

impl Assignment {
    pub fn parse(text: &str) -> Result<Self, String> {
        let mut rest = text;
        let at = read_key(&mut rest)?;
        let value = assigned(rest)?;
        Ok(Self { at: ending_in_value(at)?, value })
    }
}

/// Reads `KEY[+]=TEXT` or `KEY[-]=TEXT`, also with `:=JSON`. `None`: the text has another form. `KEY+=` would not do, because `g++` is a key.
pub fn list_edit(mut text: &str) -> Option<Result<(Vec<Step>, Action), String>> {
    let at = read_key(&mut text).ok()?;
    let adds = take(&mut text, ADD);
    if !adds && !take(&mut text, REMOVE) {
        return None;
    }
    Some(assigned(text).map(|value| (at, if adds { Action::Add { value, by: None } } else { Action::Remove { value, by: None } })))
}

/// Whether the word gives its value with `:=`.
pub fn has_json(mut word: &str) -> bool {
    read_key(&mut word).is_ok() && [ADD, REMOVE, ""].iter().any(|sign| word.strip_prefix(sign).is_some_and(|rest| rest.starts_with(":=")))
}

/// The word for an error message. Its value may be a secret, and the message may reach the log of a job.
pub fn without_value(word: &str) -> String {
    let mut rest = word;
    let key_end = if read_key(&mut rest).is_ok() { word.len() - rest.len() } else { 0 };
    match word[key_end..].split_once('=') {
        Some((_, "")) => word.to_owned(),
        Some((sign, _)) => format!("{}{sign}=…", &word[..key_end]),
        None => "…".to_owned(),
    }
}

fn assigned(mut rest: &str) -> Result<Value, String> {
    if take(&mut rest, ":=") {
        let raw = serde_json::from_str::<Value>(rest).and_then(|_| as_written(rest));
        raw.map_err(|why| format!("the value after := is not JSON ({why}); for a text, write KEY=TEXT"))
    } else if take(&mut rest, "=") {
        text_value(rest)
    } else {
        Err(FORM.to_owned())
    }
}

/// Reads a KEY without a value.
pub fn place(mut text: &str) -> Result<Vec<Step>, String> {
    let at = read_key(&mut text)?;
    if text.is_empty() { ending_in_value(at) } else { Err(format!("{text} is not a part of a KEY")) }
}

fn ending_in_value(at: Vec<Step>) -> Result<Vec<Step>, String> {
    if matches!(at.last(), Some(Step::Item(pairs)) if !pairs.contains_key("^")) {
        return Err("KEY ends with a list item; add the key that changes, as in images[name=shop].newTag".to_owned());
    }
    Ok(at)
}

/// An empty text is refused, because it usually comes from a variable that is not set.
pub fn text_value(text: &str) -> Result<Value, String> {
    match text.trim() {
        "" => Err("the value is empty; check the variable that gives it, or write KEY:='\"\"' for an empty text".to_owned()),
        text => Ok(Value::from(text)),
    }
}

fn take(rest: &mut &str, start: &str) -> bool {
    rest.strip_prefix(start).map(|after| *rest = after).is_some()
}

/// Reads valid JSON. Its numbers keep their digits, so `1.10` does not become `1.1`.
fn as_written(json: &str) -> serde_json::Result<Value> {
    let json = json.trim();
    if json.starts_with('[') {
        serde_json::from_str::<Vec<&RawValue>>(json)?.into_iter().map(|item| as_written(item.get())).collect()
    } else if json.starts_with('{') {
        let members: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
        members.into_iter().map(|(name, value)| Ok((name, as_written(value.get())?))).collect()
    } else {
        edits::number(json).map_or_else(|| serde_json::from_str(json), Ok)
    }
}

#[cfg(test)]
mod any_bytes;

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn places_and_values_are_read_as_typed() {
        for (typed, at, value) in [
            ("image.tag=1.10", json!(["image", "tag"]), r#""1.10""#),
            (".url=http://a/?b=c:=d", json!(["url"]), r#""http://a/?b=c:=d""#),
            (r#"labels."app.kubernetes.io/version"=true"#, json!(["labels", "app.kubernetes.io/version"]), r#""true""#),
            (r"labels.app\.io/ü\=x=007", json!(["labels", "app.io/ü=x"]), r#""007""#),
            ("images[name=reg.io:5000/shop].newTag=v1", json!(["images", { "name": "reg.io:5000/shop" }, "newTag"]), r#""v1""#),
            (r#"[a=1, "b.c"="x,]"].on:=true"#, json!([{ "a": "1", "b.c": "x,]" }, "on"]), "true"),
            (r#"a:b:={"c": [1.10, ""]}"#, json!(["a:b"]), r#"{"c":[1.10,""]}"#),
        ] {
            let read = Assignment::parse(typed).expect(typed);
            assert_eq!((json!(read.at), serde_json::to_string(&edits::AsWritten(&read.value)).expect("JSON")), (at, value.to_owned()));
            // Muster's messages name places in a form that can be typed again.
            assert_eq!(Assignment::parse(&format!("{}=x", edits::place(&read.at))).map(|again| again.at), Ok(read.at));
        }
    }

    #[test]
    fn a_wrong_assignment_is_explained() {
        for (typed, cause) in [
            ("tag", "KEY=TEXT"),
            ("tag=", "is empty"),
            ("=v1", "part of KEY is empty"),
            ("a..b=1", "part of KEY is empty"),
            ("images[0].tag=v1", "position"),
            ("images[-1].tag=v1", "position"),
            ("images[shop].tag=v1", "[NAME=VALUE]"),
            ("images[name=shop.tag=v1", "not closed"),
            ("images[name=shop]=v1", "add the key"),
            ("\"a.b=1", "not closed"),
            ("tag:=v1", "not JSON"),
        ] {
            assert!(Assignment::parse(typed).is_err_and(|why| why.contains(cause)), "{typed}: {:?}", Assignment::parse(typed));
        }
    }
}
