//! A text with captures and wildcards, such as `teams/{target_key}.yaml`: how it is parsed, matched and filled.

use std::borrow::Cow;
use std::collections::BTreeMap;

use edits::folded;
use percent_encoding::percent_decode_str;
use serde_json::Value;

use crate::lines;

/// The names of the two ids as captures. They have braces, so that no attribute has the same name.
pub(crate) const SUBJECT: &str = "{subject_id}";
pub(crate) const TARGET: &str = "{target_key}";
pub(crate) const ROLE: &str = "role";

/// Most ways in which one text is read.
const READINGS_MAX: usize = 64;

/// The values of captures, by name. In a line, the text of a `*` has a name that starts with `*`.
pub(crate) type Marks = BTreeMap<String, Value>;

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) struct Text(pub Vec<Part>);

#[derive(Debug, Clone, PartialEq, Eq)]
pub(crate) enum Part {
    Literal(String),
    Capture(Capture),
    Star,
    /// `**/` in a path: any number of folders.
    Folders,
}

#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub(crate) struct Capture {
    pub name: String,
    /// Whether it names the person or the target. If not, it is an attribute.
    pub is_id: bool,
    /// Whether it may contain `/` in a path.
    pub is_deep: bool,
    /// The allowed values. Empty: all.
    pub choices: Vec<String>,
}

/// The kind of text that is matched.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(crate) enum Mode<'a> {
    /// Captures are percent-decoded, and end at `/`.
    Path,
    Key,
    /// The name of a target: letter case does not count.
    Name,
    /// `*` is plain text.
    Value,
    /// A line with these separators.
    Line(&'a str),
}

impl Capture {
    pub fn allows(&self, value: &str) -> bool {
        self.choices.is_empty() || self.choices.iter().any(|choice| choice == value || self.is_id && folded(choice) == folded(value))
    }
}

impl Text {
    pub fn captures(&self) -> impl Iterator<Item = &Capture> {
        self.0.iter().filter_map(|part| if let Part::Capture(capture) = part { Some(capture) } else { None })
    }

    pub fn has(&self, name: &str) -> bool {
        self.captures().any(|capture| capture.name == name)
    }

    pub fn has_wildcard(&self) -> bool {
        self.0.iter().any(|part| matches!(part, Part::Star | Part::Folders))
    }

    pub fn is_fixed(&self) -> bool {
        self.0.iter().all(|part| matches!(part, Part::Literal(_)))
    }

    pub fn fixed_start(&self) -> &str {
        if let Some(Part::Literal(start)) = self.0.first() { start } else { "" }
    }

    /// All ways to read `text` that agree with `marks`. The way with the shortest first capture comes first.
    pub fn matches(&self, text: &str, marks: &Marks, mode: Mode<'_>) -> Vec<Marks> {
        let mut found = Vec::new();
        let is_exact = matches!(mode, Mode::Path | Mode::Key | Mode::Value);
        let ends = !matches!(self.0.last(), Some(Part::Literal(end)) if !text.ends_with(end));
        if !is_exact || ends && text.starts_with(self.fixed_start()) {
            read(&self.0, text, marks, mode, &mut found);
        }
        found
    }

    /// The text for these values. `Err`: the name of a capture without a single value.
    pub fn fill(&self, marks: &Marks) -> Result<String, String> {
        match self.captures().find(|capture| marks.get(&capture.name).and_then(scalar).is_none()) {
            Some(missing) => Err(missing.name.clone()),
            None => Ok(self.show(marks)),
        }
    }

    /// The text for these values, with the names of the captures that have none.
    pub fn show(&self, marks: &Marks) -> String {
        let show = |part: &Part| match part {
            Part::Literal(text) => text.clone(),
            Part::Capture(Capture { name, .. }) => marks.get(name).and_then(scalar).map_or_else(|| braced(name), Cow::into_owned),
            Part::Star => "*".to_owned(),
            Part::Folders => "**/".to_owned(),
        };
        self.0.iter().map(show).collect()
    }
}

/// A capture as people write it.
pub(crate) fn braced(name: &str) -> String {
    if name.starts_with('{') { name.to_owned() } else { format!("{{{name}}}") }
}

fn read(parts: &[Part], text: &str, marks: &Marks, mode: Mode<'_>, found: &mut Vec<Marks>) {
    let Some((part, rest)) = parts.split_first() else {
        if text.is_empty() && !found.contains(marks) {
            found.push(marks.clone());
        }
        return;
    };
    let literal = match (part, mode) {
        (Part::Literal(literal), _) => Some(literal.as_str()),
        (Part::Star, Mode::Value) => Some("*"),
        _ => None,
    };
    if let Some(literal) = literal {
        if let Some(text) = after(literal, text, mode) {
            read(rest, text, marks, mode, found);
        }
        return;
    }
    let most = if matches!(mode, Mode::Line(_)) { 1 } else { READINGS_MAX };
    let crosses = mode != Mode::Path || matches!(part, Part::Folders | Part::Capture(Capture { is_deep: true, .. }));
    let longest = if crosses { text.len() } else { text.find('/').unwrap_or(text.len()) };
    let shortest = if rest.is_empty() { text.len() } else { 0 };
    for end in (shortest..=longest).filter(|end| text.is_char_boundary(*end)) {
        let (taken, left) = text.split_at(end);
        if found.len() >= most {
            return;
        }
        let can_end = match (rest.first(), mode) {
            (Some(Part::Literal(next)), _) => after(next, left, mode).is_some(),
            (Some(next), Mode::Line(separators)) if [part, next].contains(&&Part::Star) => lines::is_border(taken, left, separators),
            _ => true,
        };
        if !can_end {
            continue;
        }
        let marks = match (part, mode) {
            (Part::Capture(capture), _) => captured(capture, taken, marks, mode).map(Cow::Owned),
            (Part::Folders, _) => (taken.is_empty() || taken.ends_with('/')).then_some(Cow::Borrowed(marks)),
            // A `*` does not end inside a quoted cell.
            (_, Mode::Line(_)) if !rest.is_empty() && taken.matches('"').count() % 2 == 1 => None,
            (_, Mode::Line(_)) => bound(marks, &lines::rest_name(rest.len()), &taken.into()).map(Cow::Owned),
            _ => Some(Cow::Borrowed(marks)),
        };
        if let Some(marks) = marks {
            read(rest, left, &marks, mode, found);
        }
    }
}

/// The text behind a literal at its start.
fn after<'t>(literal: &str, text: &'t str, mode: Mode<'_>) -> Option<&'t str> {
    match mode {
        Mode::Line(separators) => lines::after(literal, text, separators),
        Mode::Name => text.split_at_checked(literal.len()).filter(|(start, _)| folded(start) == folded(literal)).map(|(_, rest)| rest),
        Mode::Path | Mode::Key | Mode::Value => text.strip_prefix(literal),
    }
}

fn captured(capture: &Capture, taken: &str, marks: &Marks, mode: Mode<'_>) -> Option<Marks> {
    let value = match mode {
        Mode::Path => percent_decode_str(taken).decode_utf8().unwrap_or(Cow::Borrowed(taken)),
        Mode::Line(separators) => Cow::Borrowed(lines::cell(taken, separators)?),
        Mode::Key | Mode::Name | Mode::Value => Cow::Borrowed(taken),
    };
    if !capture.allows(&value) || capture.is_id && is_blank(&value) || value.is_empty() && mode == Mode::Path {
        return None;
    }
    if value.is_empty() { Some(marks.clone()) } else { bound(marks, &capture.name, &value.into()) }
}

/// Whether a text has only spaces, also those without a width.
pub(crate) fn is_blank(text: &str) -> bool {
    text.chars().all(|c| c.is_whitespace() || matches!(c, '\u{200b}'..='\u{200f}' | '\u{2060}' | '\u{feff}'))
}

/// The marks with one more value. `None`: the capture has another value already.
pub(crate) fn bound(marks: &Marks, name: &str, value: &Value) -> Option<Marks> {
    if marks.get(name).is_some_and(|known| !is_same_name(known, value)) {
        return None;
    }
    let mut marks = marks.clone();
    marks.entry(name.to_owned()).or_insert_with(|| value.clone());
    Some(marks)
}

/// Whether no capture has different values in the two.
pub(crate) fn agree(a: &Marks, b: &Marks) -> bool {
    a.iter().all(|(name, value)| b.get(name).is_none_or(|other| is_same_name(value, other)))
}

fn is_same_name(a: &Value, b: &Value) -> bool {
    a == b || scalar(a).zip(scalar(b)).is_some_and(|(a, b)| folded(&a) == folded(&b))
}

/// Whether two attributes are the same. A file may have `3` as a text or as a number.
pub(crate) fn is_same(a: &Value, b: &Value) -> bool {
    match (a, b) {
        (Value::Array(a), Value::Array(b)) => a.len() == b.len() && a.iter().zip(b).all(|(a, b)| is_same(a, b)),
        _ if scalar(a).is_some() => scalar(a) == scalar(b),
        (Value::Object(a), Value::Object(b)) => a.len() == b.len() && a.iter().all(|(key, a)| b.get(key).is_some_and(|b| is_same(a, b))),
        _ => a == b,
    }
}

/// A single value as text. People write an id that consists of digits without quotes.
pub(crate) fn scalar(value: &Value) -> Option<Cow<'_, str>> {
    match value {
        Value::String(text) => Some(Cow::Borrowed(text)),
        Value::Number(_) | Value::Bool(_) => Some(Cow::Owned(value.to_string())),
        other => edits::written(other).map(Cow::Borrowed),
    }
}

/// Whether a text contains a name as a whole word. Both are folded.
pub(crate) fn mentions(text: &str, name: &str) -> bool {
    fn goes_on(mut beside: impl Iterator<Item = char>) -> bool {
        beside.next().is_some_and(|next| next.is_alphanumeric() || next == '-' && beside.next().is_some_and(char::is_alphanumeric))
    }
    text.match_indices(name).any(|(at, _)| !goes_on(text[..at].chars().rev()) && !goes_on(text[at + name.len()..].chars()))
}
