//! Says what is secret. All code that copies a value from a file or a request asks [`is_secret`], or takes the result of [`shown`].
//!
//! A secret is the data of a Kubernetes Secret, the value of a name such as `password`, or a text with credentials.
//! The name of a Secret, a switch and a reference to a variable are no secrets. The team's [`Patterns`] overrule this guess.
//!
//! No such guess is complete. So a wide [`Audience`] gets a value only if `harmless.rs` knows it, or if the team has declared it plain.

mod forms;
mod harmless;
mod kubernetes;
mod line;
mod names;
mod patterns;
pub mod stored;
mod text;

use std::collections::BTreeSet;

use edits::is_single;
use edits::{Action, Edit, Format, Step};
use serde_json::{Map, Value};

pub use harmless::access_words;
pub use kubernetes::{Origin, SecretPlaces};
pub use line::{without_declared, without_secrets};
use patterns::Declared;
pub use patterns::Patterns;

/// What people read instead of a value.
pub const NOT_SHOWN: &str = "(not shown)";
/// The step into a text that is a YAML document.
const INTO_TEXT: &str = "|yaml";
/// A text inside this many other texts is read only line by line.
const NESTED_TEXTS_MAX: usize = 3;

/// Who reads a value. Nobody reads a known secret.
#[derive(Debug, Clone, Copy, Default, PartialEq, Eq)]
pub enum Audience {
    /// The chat, events, commit messages, merge requests, the permanent log, and callers who may only propose a change.
    #[default]
    Wide,
    /// Muster's own history, and the callers whom the team trusts with the file.
    Trusted,
}

/// What is known about the file of a value, and who reads the value. [`Patterns::in_file`] makes it.
#[derive(Debug, Clone, Copy)]
pub struct InFile<'f> {
    patterns: &'f Patterns,
    path: &'f str,
    origin: Origin,
    audience: Audience,
    /// Only for the entry of an access: the [`access_words`] of its batch.
    access_words: Option<&'f BTreeSet<String>>,
}

impl InFile<'static> {
    /// For a result that must not change with the patterns.
    pub fn guessed(origin: Origin) -> Self {
        Patterns::NONE.in_file("", origin)
    }
}

impl<'f> InFile<'f> {
    #[must_use]
    pub fn read_by(self, audience: Audience) -> Self {
        Self { audience, ..self }
    }

    #[must_use]
    pub fn in_entry_of(self, access_words: &'f BTreeSet<String>) -> Self {
        Self { access_words: Some(access_words), ..self }
    }

    /// Whether the value of a name in a line of text is secret.
    fn hides(self, name: &str, text: &str) -> bool {
        match self.declared_in_line(name) {
            Some(declared) => declared == Declared::Secret,
            None => names::is_secret_pair(name, text) && !names::is_harmless(text),
        }
    }

    /// Whether the next argument is a secret, as it is after `--password`.
    fn is_secret_option(self, argument: &str) -> bool {
        let is_secret = || self.declared_in_line(argument).map_or_else(|| names::is_secret_name(argument), |one| one == Declared::Secret);
        argument.starts_with("--") && !argument.contains(['=', ' ']) && is_secret()
    }
}

/// Whether the value at this place is a secret for its audience, or contains one.
pub fn is_secret(at: &[Step], value: &Value, file: InFile<'_>) -> bool {
    shown(at, value, file) != *value
}

/// The value with [`NOT_SHOWN`] in the place of each secret. An approver still reads the rest, such as the host of an address.
pub fn shown(at: &[Step], value: &Value, file: InFile<'_>) -> Value {
    match value {
        Value::Null => Value::Null,
        Value::Array(items) => {
            let mut follows_option = false;
            let item = |item: &Value| {
                let is_argument = follows_option && item.as_str().is_some_and(|text| !text.starts_with('-') && !names::is_harmless(text));
                follows_option = item.as_str().is_some_and(|option| file.is_secret_option(option));
                if is_argument { NOT_SHOWN.into() } else { shown_entry(at, item, file) }
            };
            items.iter().map(item).collect()
        }
        Value::Object(pairs) if !is_single(value) => {
            let file = InFile { origin: file.origin.inside(value), ..file };
            Value::Object(pairs.iter().map(|(key, inner)| (key.clone(), shown(&place_of_member(at, key, pairs), inner, file))).collect())
        }
        _ => shown_single(at, value, file),
    }
}

/// The place as an edit would name it: `env[name=PIN].value`.
fn place_of_member(at: &[Step], key: &str, pairs: &Map<String, Value>) -> Vec<Step> {
    let naming = pairs.iter().filter(|(other, name)| name.is_string() && names::names_item(other) && *other != key);
    let naming: Map<String, Value> = naming.map(|(other, name)| (other.clone(), name.clone())).collect();
    let mut place = at.to_vec();
    match place.last_mut() {
        Some(Step::Item(selector)) => selector.extend(naming),
        _ if names::name_of_value(key, &naming).is_some() => place.push(Step::Item(naming)),
        _ => {}
    }
    place.push(Step::Key(key.to_owned()));
    place
}

/// Decides whether a value may leave its file.
fn shown_single(at: &[Step], value: &Value, file: InFile<'_>) -> Value {
    let visible = without_known_secrets(at, value, file.read_by(Audience::Trusted));
    if file.audience == Audience::Trusted {
        return visible;
    }
    let is_allowed = match file.declared(at) {
        Some(Declared::Plain) => !is_secret_despite_pattern(at, value, file),
        _ => harmless::is_known(at, value, file),
    };
    if is_allowed && visible == *value { visible } else { NOT_SHOWN.into() }
}

/// A team that declares `env.*` plain has not thought of `env.DB_PASSWORD`, or of a token in `env.URL`.
fn is_secret_despite_pattern(at: &[Step], value: &Value, file: InFile<'_>) -> bool {
    if file.is_plain_by_name(at) {
        return is_secret(&[], value, InFile::guessed(Origin::OutsideSecret));
    }
    is_secret(at, value, InFile::guessed(file.origin))
}

fn without_known_secrets(at: &[Step], value: &Value, file: InFile<'_>) -> Value {
    let is_plain = match file.declared(at) {
        Some(Declared::Secret) => return NOT_SHOWN.into(),
        Some(Declared::Plain) => true,
        None => false,
    };
    if !is_plain && is_guessed(at, value, file.origin) {
        return NOT_SHOWN.into();
    }
    let Value::String(text) = value else { return value.clone() };
    let depth = at.iter().filter(|step| key_of(step) == Some(INTO_TEXT)).count();
    let format = (depth < NESTED_TEXTS_MAX && may_be_document(text)).then_some(Format::Yaml);
    let inside = [at, &[Step::Key(INTO_TEXT.to_owned())]].concat();
    if is_plain { plain_text(&inside, text, format, file) } else { shown_text(&inside, text, format, file) }.into()
}

fn is_guessed(at: &[Step], value: &Value, origin: Origin) -> bool {
    let text = value.as_str().map_or_else(|| edits::in_words(value), str::to_owned);
    !value.is_boolean() && (kubernetes::is_data(at, value, origin) || names::is_secret_at(at, &text) || text.starts_with("ENC["))
}

/// A plain text is shown as it is, unless it has a key that a pattern calls secret.
fn plain_text(at: &[Step], text: &str, format: Option<Format>, file: InFile<'_>) -> String {
    if file.may_name_secret(text) { shown_text(at, text, format, file) } else { text.to_owned() }
}

/// The edit without the secrets in its value and its condition. It only serves to describe the change.
pub fn shown_edit(edit: &Edit, file: InFile<'_>) -> Edit {
    let mut copy = edit.clone();
    match &mut copy.action {
        Action::Set(value) => *value = shown(&edit.at, value, file),
        Action::Add { value, .. } | Action::Remove { value, .. } => *value = shown_entry(&edit.at, value, file),
        Action::Unset => {}
    }
    if let Some(Some(was)) = &mut copy.was {
        *was = shown(&edit.at, was, file);
    }
    copy
}

/// As [`shown`], for an entry of the list at this place.
pub fn shown_entry(at: &[Step], entry: &Value, file: InFile<'_>) -> Value {
    shown(&[at, &[Step::Item(Map::new())]].concat(), entry, file)
}

/// Whether only the file can tell if the edit has a secret.
pub fn depends_on_file(edit: &Edit) -> bool {
    shown_edit(edit, InFile::guessed(Origin::InSecret)) != shown_edit(edit, InFile::guessed(Origin::OutsideSecret))
}

/// The content of a whole file without its secrets.
pub fn shown_file(path: &str, content: &str, patterns: &Patterns) -> String {
    let file = patterns.in_file(path, Origin::OutsideSecret);
    match file.declared(&[]) {
        Some(Declared::Secret) => NOT_SHOWN.to_owned(),
        Some(Declared::Plain) => plain_text(&[], content, Format::of(path), file),
        None => shown_text(&[], content, Format::of(path), file),
    }
}

/// The text keeps its form if its lines show all its secrets. Otherwise the result has its documents as JSON.
fn shown_text(at: &[Step], text: &str, format: Option<Format>, file: InFile<'_>) -> String {
    let file = InFile { origin: Origin::OutsideSecret, ..file };
    let by_lines = text::without_secret_lines(text, file);
    let has_secret = |all: &[Value]| all.iter().any(|one| !is_single(one) && is_secret(at, one, file));
    match documents(&by_lines, format).or_else(|| documents(text, format)) {
        Some(all) if has_secret(&all) => all.iter().map(|one| format!("{:#}", shown(at, one, file))).collect::<Vec<_>>().join("\n---\n"),
        _ => by_lines,
    }
}

/// The documents can be read as they are written, even if their aliases exceed the limits.
fn documents(text: &str, format: Option<Format>) -> Option<Vec<Value>> {
    edits::documents("", text, format).or_else(|_| edits::documents_as_written("", text, format)).ok()
}

fn may_be_document(text: &str) -> bool {
    text.contains('\n') || text.starts_with(['{', '['])
}

fn key_of(step: &Step) -> Option<&str> {
    match step {
        Step::Key(key) => Some(key),
        Step::Item(_) => None,
    }
}

/// Whether the step enters a text, as `|yaml` and `|tag` do.
fn enters_text(step: &Step) -> bool {
    key_of(step).is_some_and(|key| key.starts_with('|'))
}

#[cfg(test)]
mod tests;
