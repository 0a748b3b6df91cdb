//! The field `keys` of a rule: a request may only set or remove single values at these keys.

#[cfg(test)]
mod tests;

use std::fmt;

use edits::images::is_version_key;
use edits::{Action, Edit, Format, Step};
use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use super::identity::text_of;
use super::judge::listed;
use super::{Pattern, Rule};
use crate::request::{FileEdit, Request};

/// Most keys that one refusal names.
const NAMED_MAX: usize = 10;
const ANY_ITEM: &str = "[*]";
/// The same item in the form that [`edits::read_key`] reads.
const ANY_PAIR: &str = "[*=*]";
const ANY_DEPTH: &str = "**";

/// A key as `muster set` takes it, from the root of its document. `*` is any part of a name, `[*]` any item, and `**.` at its start any depth.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct KeyPattern(String);

impl KeyPattern {
    /// # Errors
    /// Why the text is no pattern, and what to write.
    pub fn parse(text: &str) -> Result<Self, String> {
        read(text).map(|_| Self(text.to_owned()))
    }

    /// The pattern for a version at this place. It also fits the other items of its lists, unless an item says what the value means.
    pub fn of_version(at: &[Step]) -> Option<Self> {
        let Some(Step::Key(last)) = at.last() else { return None };
        // A star in a name would match other keys.
        if edits::place(at).contains('*') {
            return None;
        }

        let has_name_of_version = last == "version" || is_version_key(&last.to_lowercase());
        let is_named_by_item = !has_name_of_version || at.contains(&Step::Key("value".to_owned()));
        let general = |step: &Step| match step {
            Step::Item(_) if !is_named_by_item => Step::Item(any_item()),
            other => other.clone(),
        };
        let at: Vec<Step> = at.iter().map(general).collect();
        Self::parse(&edits::place(&at).replace(ANY_PAIR, ANY_ITEM)).ok()
    }
}

impl fmt::Display for KeyPattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

fn any_item() -> Map<String, Value> {
    Map::from_iter([("*".to_owned(), Value::from("*"))])
}

/// The steps of a pattern.
struct Steps {
    is_at_any_depth: bool,
    last: Vec<Step>,
}

/// A place that fits a pattern.
struct Fit<'a> {
    /// The steps for which `**` stands.
    above: &'a [Step],
    /// One for each step of the pattern.
    own: &'a [Step],
}

fn read(text: &str) -> Result<Steps, String> {
    let below = text.strip_prefix(ANY_DEPTH).and_then(|rest| rest.strip_prefix('.'));
    let written = below.unwrap_or(text).replace(ANY_ITEM, ANY_PAIR);
    let mut rest = written.as_str();
    let last = edits::read_key(&mut rest)?;

    if written.contains(ANY_DEPTH) {
        return Err("** is only allowed at the start, as in **.image.tag".to_owned());
    }
    if !rest.is_empty() || last.is_empty() {
        return Err("write only a key, such as image.tag or images[*].newTag".to_owned());
    }
    Ok(Steps { is_at_any_depth: below.is_some(), last })
}

impl Steps {
    /// A key also allows the parts of its text.
    fn fit<'a>(&self, at: &'a [Step]) -> Option<Fit<'a>> {
        match at {
            [text @ .., Step::Key(part)] if [edits::TAG, edits::NAME, edits::REF].contains(&part.as_str()) => {
                self.fit_all(at).or_else(|| self.fit_all(text))
            }
            _ => self.fit_all(at),
        }
    }

    fn fit_all<'a>(&self, at: &'a [Step]) -> Option<Fit<'a>> {
        let (above, own) = at.split_at(at.len().checked_sub(self.last.len())?);
        let is_match = self.last.iter().zip(own).all(|(pattern, step)| matches(pattern, step));
        (is_match && (above.is_empty() || self.is_at_any_depth)).then_some(Fit { above, own })
    }

    /// `create` adds a missing item with all pairs of its selector. So the pattern must name each item exactly.
    fn names_each_item(&self, at: &[Step]) -> bool {
        let Some(Fit { above, own }) = self.fit(at) else { return false };
        let is_key = |step: &Step| matches!(step, Step::Key(_));
        above.iter().all(is_key) && self.last.iter().zip(own).all(|(pattern, step)| is_key(step) || pattern == step)
    }
}

fn matches(pattern: &Step, step: &Step) -> bool {
    match (pattern, step) {
        (Step::Key(pattern), Step::Key(key)) => Pattern::new(pattern).matches_text(key),
        (Step::Item(pattern), Step::Item(pairs)) => {
            let has_pair = |(name, wanted): (&String, &Value)| {
                let value = pairs.get(name).and_then(text_of);
                value.zip(wanted.as_str()).is_some_and(|(value, wanted)| Pattern::new(wanted).matches_text(&value))
            };
            *pattern == any_item() || pattern.iter().all(has_pair)
        }
        (Step::Key(_), Step::Item(_)) | (Step::Item(_), Step::Key(_)) => false,
    }
}

impl Rule {
    /// Whether the rule covers these places. `None`: a whole file.
    pub fn has_places(&self, places: Option<&[Edit]>) -> bool {
        let patterns = self.key_steps();
        let has_place = |place: &Edit| patterns.iter().any(|pattern| pattern.fit(&place.at).is_some());
        self.keys.is_empty() || places.is_some_and(|places| places.iter().all(has_place))
    }

    /// Why the rule does not allow what the request writes in the files that `is_judged` selects.
    pub(super) fn wrong_keys(&self, request: &Request, is_judged: impl Fn(&str) -> bool) -> Option<String> {
        if self.keys.is_empty() {
            return None;
        }
        let change = request.change.as_ref()?;

        let patterns = self.key_steps();
        let refused = if let Some(file) = change.files().iter().find(|file| is_judged(&file.path)) {
            format!("the whole file {:?}", file.path)
        } else if change.is_rollback() && !self.hold {
            // A rollback takes its text from a commit, and can restore or remove the item around a key.
            "a rollback, which needs hold: true".to_owned()
        } else {
            change.edits().iter().filter(|file| is_judged(&file.path)).find_map(|file| beyond(&patterns, file))?
        };

        let more = if self.keys.len() > NAMED_MAX { " and others" } else { "" };
        Some(format!("allows only single values of its keys ({}{more}), and not {refused}", listed(self.keys.iter().take(NAMED_MAX))))
    }

    fn key_steps(&self) -> Vec<Steps> {
        self.keys.iter().filter_map(|key| read(&key.0).ok()).collect()
    }
}

/// What the edit writes that no pattern allows.
fn beyond(patterns: &[Steps], FileEdit { path, edit }: &FileEdit) -> Option<String> {
    let key = if edit.at.is_empty() { format!("the whole file {path:?}") } else { edits::place(&edit.at) };
    if !patterns.iter().any(|pattern| pattern.fit(&edit.at).is_some()) {
        return Some(key);
    }

    let new = match &edit.action {
        Action::Set(value) => Some(value),
        Action::Unset => None,
        Action::Add { .. } | Action::Remove { .. } => return Some(format!("the items of the list {key}")),
    };
    let old = edit.was.as_ref().and_then(Option::as_ref);
    if !new.into_iter().chain(old).all(edits::is_single) {
        return Some(format!("a list or a map at {key}"));
    }
    // A template would take the further lines for its own.
    let is_line_end = |c: char| c.is_control() || matches!(c, '\u{2028}' | '\u{2029}');
    if new.and_then(Value::as_str).is_some_and(|text| text.contains(is_line_end)) {
        return Some(format!("several lines at {key}"));
    }

    // The quotes of one format do not protect a text in another one.
    if let (Some(asked), Some(own)) = (edit.format, Format::of(path))
        && asked != own
        && own != Format::Lines
    {
        return Some(format!("another format than {own} for {path:?}"));
    }
    if edit.create && !patterns.iter().any(|pattern| pattern.names_each_item(&edit.at)) {
        return Some(format!("\"create\" for {key}, which could add an item that the rule does not name exactly"));
    }
    None
}
