//! Hides secrets in sentences and names when they are read. They may be older than a pattern, or were written for another audience.

use edits::{Format, Step};
use serde_json::{Map, Value};

use super::{Audience, InFile, NOT_SHOWN, Origin, Patterns, is_secret};

/// The words before, between and after the values that a rejection quotes. Releases up to 0.3.0 have stored them, so they stay.
const REJECTIONS: &[(&str, &str, &str)] = &[
    (": the value is ", ", not ", " as the request expects"),
    (": the list already has ", ", which differs from ", "; change its keys"),
    (": the value is ", ", not ", " as when the rollback was planned"),
    (": the list already has ", ", so that item would be left out; add ", "=VALUE as one item"),
    // Only releases up to 0.7.0 write this one.
    (": the value is ", ", not ", " as \"was\" says"),
    // Only releases up to 0.6.0 write these two.
    (": the value is a number, and ", " is a text; write KEY:=", ""),
    one_value(": the value is a boolean, and ", " is a text; write KEY:=true"),
    one_value(": there is no such key, and ", " looks like the path of a file"),
    one_value(": a part of ", " is empty; check the variable"),
    one_value(": this cannot be written there: ", " has no tag"),
    one_value(": this cannot be written there: ", " has no ref"),
    one_value(": this cannot be written there: ", " has no name"),
    one_value(": this cannot be written there: ", " is not a text that can be a "),
    one_value(": this cannot be written there: ", " is no entry that can stand"),
    one_value(END_OF_PLACE, " would replace the whole image"),
];

/// The database cuts a message here, perhaps inside a value.
const MESSAGE_CHARS_MAX: usize = 1_024;

/// What a rejection says in the place of a value.
const PLACEHOLDERS: [&str; 3] = ["absent", "another one (not shown)", "the given one (not shown)"];

/// A value that directly follows its place has no colon.
const END_OF_PLACE: &str = ": ";

const fn one_value(before: &'static str, after: &'static str) -> (&'static str, &'static str, &'static str) {
    (before, after, after)
}

/// The state of an audit record, or a row that an operator reads.
pub fn record(stored: Value, patterns: &Patterns, audience: Audience) -> Value {
    let line = |line: Value| line.as_str().map(|text| changes(text, patterns, audience)).map_or(line, Value::from);
    let member = |(name, value): (String, Value)| match value {
        Value::Array(lines) if name == "changes" => (name, lines.into_iter().map(line).collect()),
        Value::String(text) if name == "subject_id" && audience == Audience::Wide => (name, subject(&text, patterns).into()),
        other => (name, record(other, patterns, audience)),
    };
    match stored {
        Value::Object(members) => Value::Object(members.into_iter().map(member).collect()),
        Value::String(text) => rejection_for(&text, patterns, |_| audience).into(),
        other => other,
    }
}

/// A line such as `apps/shop.yaml: image.tag = v2, db.password = x`.
pub fn changes(line: &str, patterns: &Patterns, audience: Audience) -> String {
    let Some((path, edits)) = line.split_once(": ") else { return line.to_owned() };
    let file = patterns.in_file(path, Origin::Stored).read_by(audience);
    let has_keys = Format::of(path).is_some_and(|format| format != Format::Lines);

    // The edits of one list name it only once.
    let mut list: Option<Vec<Step>> = None;
    let mut parts = Vec::new();
    for edit in split(edits, ',') {
        let Some((start, sign)) = [" = ", "+ ", "− "].into_iter().filter_map(|sign| Some((edit.find(sign)?, sign))).min() else {
            let is_count = edit.starts_with(" and ") && edit.ends_with(" more");
            let is_value = !is_count && edit != "written" && edit != "deleted";
            parts.push(if is_value && has_secret(&[], edit, file) { NOT_SHOWN.to_owned() } else { edit.to_owned() });
            continue;
        };

        let (before, value) = edit.split_at(start + sign.len());
        let place = edit[..start].trim();
        let is_hidden = if sign == " = " {
            list = None;
            has_secret(&steps(place), value, file)
        } else if sign == "− " && place.is_empty() && list.is_none() && has_keys {
            // The name of a deleted key.
            false
        } else {
            if !place.is_empty() {
                list = Some(steps(place));
            }
            has_secret(&[list.clone().unwrap_or_default(), vec![Step::Item(Map::new())]].concat(), value, file)
        };
        parts.push(if is_hidden { [before, NOT_SHOWN].concat() } else { edit.to_owned() });
    }
    format!("{path}: {}", parts.join(","))
}

/// A message such as `apps/shop.yaml: db.password: the value is x, not y as the request expects`.
pub fn rejection(message: &str, patterns: &Patterns) -> String {
    rejection_for(message, patterns, |_| Audience::Trusted)
}

/// As [`rejection`]. `audience_of` gets the path that the message names.
pub fn rejection_for(message: &str, patterns: &Patterns, audience_of: impl Fn(&str) -> Audience) -> String {
    // A value can contain the words of another sentence, so the first match is not enough.
    REJECTIONS.iter().fold(message.to_owned(), |message, words| hidden(&message, *words, patterns, &audience_of).unwrap_or(message))
}

/// `None`: the message does not have these words.
fn hidden(
    message: &str,
    (before, between, after): (&str, &str, &str),
    patterns: &Patterns,
    audience_of: &dyn Fn(&str) -> Audience,
) -> Option<String> {
    let (start, after, end) = match message.rsplit_once(after) {
        Some((start, end)) => (start, after, end),
        None if is_cut(message) && before != END_OF_PLACE => (message, "", ""),
        None => return None,
    };
    let (place, values) = if before == END_OF_PLACE { start.rsplit_once(before) } else { start.split_once(before) }?;
    let at = steps(place);
    let path = place.rsplit(": ").nth(1).unwrap_or(place);
    let file = patterns.in_file(path, Origin::Stored).read_by(audience_of(path));
    let is_placeholder = |value: &str| after.is_empty() && value == "NUMBER" || PLACEHOLDERS.contains(&value);
    let values: Vec<&str> =
        values.split(between).map(|value| if !is_placeholder(value) && has_secret(&at, value, file) { NOT_SHOWN } else { value }).collect();
    Some([place, before, values.join(between).as_str(), after, end].concat())
}

/// Whether [`rejection`] can change this message.
pub fn quotes_value(message: &str) -> bool {
    REJECTIONS.iter().any(|(before, _, after)| message.contains(before) && (message.contains(after) || is_cut(message)))
}

fn is_cut(message: &str) -> bool {
    message.chars().count() >= MESSAGE_CHARS_MAX
}

fn has_secret(at: &[Step], words: &str, file: InFile<'_>) -> bool {
    if file.audience == Audience::Trusted && words.contains(NOT_SHOWN) {
        return false;
    }
    let words = words.strip_prefix("the text ").unwrap_or(words);
    // A commit such as `1234e56` would be read as a number.
    let value = serde_json::from_str::<Value>(words).ok().filter(|value| !value.is_number());
    is_secret(at, &value.unwrap_or_else(|| Value::from(words)), file)
}

/// The subject of a change for a wide audience. It can name items of lists: `a.yaml:image.tag,hosts[db],b.yaml:tag`.
pub fn subject(subject: &str, patterns: &Patterns) -> String {
    let mut path = None;
    let mut parts = Vec::new();
    for part in split(subject, ',') {
        let start = part.split('[').next().and_then(|names| names.find(':')).map_or(0, |colon| colon + 1);
        let (file, own) = part.split_at(start);
        if !file.is_empty() {
            path = file.split(['#', ':']).next();
        }
        parts.push(path.map_or_else(|| part.to_owned(), |path| format!("{file}{}", key(own, path, patterns))));
    }
    parts.join(",")
}

/// The name of a key for a wide audience. That of an item has its value: `hosts[db]`.
pub fn key(name: &str, path: &str, patterns: &Patterns) -> String {
    let last = split(name, '.').pop().unwrap_or_default();
    let Some((_, item)) = last.split_once('[') else { return name.to_owned() };
    let list = &name[..name.len() - item.len() - 1];
    // A long subject is cut.
    let item = item.strip_suffix(']').unwrap_or(item);

    let is_selector = ["name=", "{name: "].iter().any(|start| item.starts_with(start)) && !item.contains([',', '[']);
    let at = [steps(list), vec![Step::Item(Map::new())]].concat();
    if is_selector || !has_secret(&at, item, patterns.in_file(path, Origin::Stored).read_by(Audience::Wide)) {
        return name.to_owned();
    }
    format!("{list}[{NOT_SHOWN}]")
}

/// Reads the place at the end of a text, such as `env[name=DB_PASSWORD].value`.
fn steps(text: &str) -> Vec<Step> {
    let mut at = Vec::new();
    for part in split(split(text.trim(), ' ').pop().unwrap_or_default(), '.') {
        let mut names = part.trim_end_matches(']').split('[');
        at.extend(names.next().map(|key| Step::Key(key.trim_matches('"').to_owned())));
        for selector in names {
            let pairs = selector.split(", ").filter_map(|pair| pair.split_once('='));
            at.push(Step::Item(pairs.map(|(key, value)| (key.to_owned(), Value::from(value))).collect()));
        }
    }
    at
}

/// Splits at each separator outside of quotes and brackets.
fn split(text: &str, separator: char) -> Vec<&str> {
    let mut depth = 0_usize;
    let mut is_quoted = false;
    let mut is_escaped = false;
    let is_end = |letter: char| {
        match letter {
            _ if is_escaped => is_escaped = false,
            '\\' => is_escaped = is_quoted,
            '"' => is_quoted = !is_quoted,
            '[' | '{' if !is_quoted => depth += 1,
            ']' | '}' if !is_quoted => depth = depth.saturating_sub(1),
            _ => {}
        }
        letter == separator && depth == 0 && !is_quoted
    };
    text.split(is_end).collect()
}
