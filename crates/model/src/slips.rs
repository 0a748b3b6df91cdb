//! Slips of typing and copying in the rules and the places. A pattern with a slip matches nothing, so what it should close stays open.

use std::collections::BTreeSet;
use std::fmt;

use serde_json::Value;

use crate::invisible::needless_in;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Slip {
    Invisible(char),
    TypographicQuotes,
    JoinedLines,
    UnquotedSpace,
    Braces,
    Comma,
}

impl Slip {
    /// The slips that no text may have.
    pub fn in_text(text: &str) -> Option<Self> {
        let odd_space = text.chars().find(|c| c.is_whitespace() && !c.is_ascii());
        if let Some(found) = odd_space.or_else(|| text.split(' ').find_map(needless_in)) {
            return Some(Self::Invisible(found));
        }

        // Inside a name, ’ is an apostrophe.
        let has_quotes = text.contains(['“', '”', '„', '‘', '‚', '«', '»']) || text.trim_matches('’') != text;
        has_quotes.then_some(Self::TypographicQuotes)
    }

    /// For an item of a list of patterns. YAML joins an item with the next one if that is indented more.
    pub fn in_item(text: &str) -> Option<Self> {
        if text.contains(" - ") {
            return Some(Self::JoinedLines);
        }
        Self::in_text(text)
    }

    /// For a pattern in which only `*` has a meaning.
    pub fn in_pattern(text: &str) -> Option<Self> {
        if text.contains(['{', '}']) {
            return Some(Self::Braces);
        }
        if text.contains(',') {
            return Some(Self::Comma);
        }
        Self::in_item(text)
    }

    /// For a key, or the subject of a change, which has its keys. Both can have commas.
    pub fn in_key(text: &str) -> Option<Self> {
        Self::in_pattern(&text.replace(',', ""))
    }

    /// After a missing comma or dash, two items are one text with a space. `unquoted` comes from [`edits::unquoted`].
    pub fn in_yaml(text: &str, unquoted: &BTreeSet<String>) -> Option<Self> {
        (text.trim().contains(' ') && unquoted.contains(text)).then_some(Self::UnquotedSpace)
    }
}

impl fmt::Display for Slip {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Invisible(found) => write!(f, "has the invisible character U+{:04X}; type it again", u32::from(*found)),
            Self::TypographicQuotes => f.write_str("has typographic quotes; use straight ones"),
            Self::JoinedLines => f.write_str("is two joined lines; give all items of the list the same indent, or write * for \" - \""),
            Self::UnquotedSpace => f.write_str("may be two items; add the missing comma or dash, or put a name with a space in quotes"),
            Self::Braces => f.write_str("has braces, but only * has a meaning; make each choice an item of the list"),
            Self::Comma => f.write_str("is one text with a comma; write a list as [one, other]"),
        }
    }
}

/// One sentence for each text in the value, at any depth, that has a slip.
pub fn sentences(value: &Value, find: &dyn Fn(&str) -> Option<Slip>) -> Vec<String> {
    let of_text = |text: &str| find(text).map(|slip| format!("{text:?} {slip}"));
    match value {
        Value::String(text) => Vec::from_iter(of_text(text)),
        Value::Array(items) => items.iter().flat_map(|item| sentences(item, find)).collect(),
        Value::Object(members) => {
            members.iter().flat_map(|(name, value)| of_text(name).into_iter().chain(sentences(value, find))).collect()
        }
        Value::Null | Value::Bool(_) | Value::Number(_) => Vec::new(),
    }
}

/// The members of a place that are lists of patterns.
pub const LISTS_OF_PLACE: [&str; 3] = ["at", "except", "not_persons"];

/// One sentence for each slip in a list of places, or in one place.
pub fn in_places(written: &Value) -> Vec<String> {
    let places = written.as_array().map_or(std::slice::from_ref(written), Vec::as_slice);
    let mut problems = Vec::new();
    for (index, place) in places.iter().enumerate() {
        for (name, value) in place.as_object().into_iter().flatten() {
            let find = if LISTS_OF_PLACE.contains(&name.as_str()) { Slip::in_item } else { Slip::in_text };
            problems.extend(sentences(value, &find).iter().map(|problem| format!("place {}: {name}: {problem}", index + 1)));
        }
    }
    problems
}
