//! Reads the members of one JSON object, and collects a problem for each wrong one.

use std::ops::RangeInclusive;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::{keep, without_sent_text};
use crate::input_error::InputError;
use crate::request::json::Members;

const MEMBERS_TOLD: usize = 50;

/// The members of an object, taken out one by one.
pub(super) struct Fields<'j, 'p> {
    /// The text before the members' names in the problems.
    of: &'static str,
    members: Vec<(String, &'j RawValue)>,
    pub problems: &'p mut Vec<InputError>,
}

impl<'j, 'p> Fields<'j, 'p> {
    pub fn new(of: &'static str, known: &[&str], members: Vec<(String, &'j RawValue)>, problems: &'p mut Vec<InputError>) -> Self {
        let parent = of.strip_suffix('.').unwrap_or("a request");
        // If there are more members than this, some of the first ones are wrong in any case. Their problems are enough.
        for (at, (name, _)) in members.iter().enumerate().take(MEMBERS_TOLD) {
            let field = || format!("{of}{name:.80}");
            if !known.contains(&name.as_str()) {
                problems.push(InputError::unknown(
                    &field(),
                    format!("{of}{name:.80} is not a member of {parent}; the members are {}", known.join(", ")),
                ));
            } else if members[..at].iter().any(|(earlier, _)| earlier == name) {
                problems.push(InputError::invalid(&field(), format!("{of}{name} appears twice; send it once")));
            }
        }
        Self { of, members, problems }
    }

    /// The member's text. `None`: the member is missing or `null`.
    pub fn given(&self, name: &str) -> Option<&'j RawValue> {
        self.members.iter().find(|(known, _)| known == name).map(|(_, text)| *text).filter(|text| text.get() != "null")
    }

    /// As [`Self::given`]. An empty text also counts as missing, because forms send it for an empty field.
    pub fn filled(&self, name: &str) -> Option<&'j RawValue> {
        self.given(name).filter(|text| text.get() != "\"\"")
    }

    pub fn text(&mut self, name: &str) -> Option<String> {
        let text = self.given(name)?;
        self.read(name, text, "a text in double quotes")
    }

    pub fn flag(&mut self, name: &str) -> bool {
        let Some(text) = self.filled(name) else { return false };
        let flag = text.get().trim_matches('"').trim().to_lowercase().parse();
        let field = format!("{}{name}", self.of);
        keep(self.problems, flag.map_err(|_| InputError::invalid(&field, format!("{field} is {:.40}; send true or false", text.get()))))
            .unwrap_or_default()
    }

    pub fn whole(&mut self, name: &str, range: RangeInclusive<u64>) -> Option<u64> {
        let text = self.filled(name)?;
        let number = text.get().trim_matches('"').trim().parse().ok().filter(|number| range.contains(number));
        let wrong = || {
            InputError::invalid(
                name,
                format!("{name} is {:.40}; send a whole number from {} to {}", text.get(), range.start(), range.end()),
            )
        };
        keep(self.problems, number.ok_or_else(wrong))
    }

    pub fn needed(&mut self, name: &str) -> Option<String> {
        if self.given(name).is_none() {
            let field = format!("{}{name}", self.of);
            self.problems.push(InputError::missing(&field, format!("{field} is missing")));
        }
        self.text(name)
    }

    pub fn object(&mut self, name: &str, text: &'j RawValue) -> Option<Members<'j>> {
        self.read(name, text, "an object")
    }

    pub fn list<T: Deserialize<'j>>(&mut self, name: &str) -> Option<Vec<T>> {
        self.typed(name)
    }

    /// A problem names the part of the member that does not fit the type.
    pub fn typed<T: Deserialize<'j>>(&mut self, name: &str) -> Option<T> {
        let text = self.given(name)?;
        let mut from = serde_json::Deserializer::from_str(text.get());
        let read = serde_path_to_error::deserialize(&mut from).map_err(|why| {
            // The line and column in this error count from the start of the member, so the problem names only the path.
            let way = why.path().to_string();
            let why = without_sent_text(&why.into_inner().to_string());
            let field = match way.trim_matches('.') {
                inner if inner.is_empty() || inner.starts_with('[') => format!("{}{name}{inner}", self.of),
                inner => format!("{}{name}.{inner}", self.of),
            };
            InputError::invalid(&field, format!("{field}: {}", why.split(" at line ").next().unwrap_or_default()))
        });
        keep(self.problems, read)
    }

    fn read<T: Deserialize<'j>>(&mut self, name: &str, text: &'j RawValue, kind: &str) -> Option<T> {
        let read = serde_json::from_str(text.get()).map_err(|_| {
            let field = format!("{}{name}", self.of);
            // A change can contain a secret.
            let sent = if name == "change" { "of another type" } else { text.get() };
            InputError::invalid(&field, format!("{field} is {sent:.40}; send {kind}"))
        });
        keep(self.problems, read)
    }
}
