//! The values that Muster keeps of a change, and those that it must not keep.

pub mod apply;
pub mod changed;
pub mod environments;
pub mod gap;
pub mod moves;
pub mod order;
pub mod secrets;
pub mod stages;

use edits::{Action, Edit, is_single};
use places::Places;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::request::{EarlierFile, FileEdit, HASH_DIGITS, Writes, distinct_words, place_of};
use crate::secrets::{Audience, InFile, Origin, Patterns, SecretPlaces, is_secret, shown, shown_entry};

/// A longer value is not kept.
const VALUE_BYTES_MAX: usize = 1_000;
/// A stored digest begins so. The history has such rows, so the text must not change.
const STORED_DIGEST: &str = "ENC[muster-digest]";
/// What people read for a key that the file does not have.
pub const NO_VALUE: &str = "(none)";

/// The value of a key at one time. As JSON: `null`, `[]` or `[value]`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(from = "Option<Vec<Value>>", into = "Option<Vec<Value>>")]
pub enum Kept {
    /// It was not read, or nothing of it is kept.
    #[default]
    Unknown,
    Missing,
    Value(Value),
    /// A short hash of a list, a map, a long text or a secret. It only tells such values apart, and no answer has it.
    Digest(String),
}

impl From<Option<Vec<Value>>> for Kept {
    fn from(stored: Option<Vec<Value>>) -> Self {
        let Some(mut values) = stored else { return Self::Unknown };
        let Some(value) = values.pop() else { return Self::Missing };
        match value.as_str().and_then(|text| text.strip_prefix(STORED_DIGEST)) {
            Some(digest) => Self::Digest(digest.to_owned()),
            None => Self::Value(value),
        }
    }
}

impl From<Kept> for Option<Vec<Value>> {
    fn from(kept: Kept) -> Self {
        match kept {
            Kept::Unknown => None,
            Kept::Missing => Some(Vec::new()),
            Kept::Value(value) => Some(vec![value]),
            Kept::Digest(digest) => Some(vec![format!("{STORED_DIGEST}{digest}").into()]),
        }
    }
}

impl Kept {
    fn of(edit: &Edit, found: Option<Value>, file: InFile<'_>) -> Self {
        match found {
            None => Self::Missing,
            Some(value) if !is_single(&value) || value.to_string().len() > VALUE_BYTES_MAX => Self::digest(&value),
            Some(value) if is_secret(&edit.at, &value, file) => Self::digest(&value),
            Some(value) => Self::Value(value),
        }
    }

    /// An item of a list may be a map. The item before it can make it a secret, as `--password` does.
    fn of_item(edit: &Edit, found: Option<Value>, list: &Value, file: InFile<'_>) -> Self {
        let Some(item) = found else { return Self::Missing };
        let is_hidden =
            shown_entry(&edit.at, &item, file) != item || shown(&edit.at, list, file).as_array().is_some_and(|all| !all.contains(&item));
        if is_hidden || item.is_null() || item.to_string().len() > VALUE_BYTES_MAX { Self::digest(&item) } else { Self::Value(item) }
    }

    /// For a value from the database, which may be older than a pattern, or than the present guess.
    pub fn hide_secret(&mut self, path: &str, place: Option<&Edit>, patterns: &Patterns) {
        *self = self.read_by(Audience::Trusted, path, place, patterns);
    }

    /// Only the digest of a value that this audience may not read.
    #[must_use]
    pub fn read_by(&self, audience: Audience, path: &str, place: Option<&Edit>, patterns: &Patterns) -> Self {
        let at = place.map(|edit| edit.at.as_slice()).unwrap_or_default();
        match self {
            Self::Value(value) if is_secret(at, value, patterns.in_file(path, Origin::Stored).read_by(audience)) => Self::digest(value),
            other => other.clone(),
        }
    }

    pub fn is_known(&self) -> bool {
        matches!(self, Self::Missing | Self::Value(_))
    }

    fn digest(value: &Value) -> Self {
        Self::Digest(hex::encode(crate::request::canonical::hash(value))[..HASH_DIGITS].to_owned())
    }

    /// Whether both surely are the same value.
    pub fn is_same(&self, other: &Self) -> bool {
        match (self, other) {
            (Self::Unknown, _) => false,
            (Self::Value(value), digest @ Self::Digest(_)) | (digest @ Self::Digest(_), Self::Value(value)) => {
                Self::digest(value) == *digest
            }
            _ => self == other,
        }
    }

    /// For a person. `None`: it is unknown.
    pub fn in_words(&self) -> Option<String> {
        match self {
            Self::Unknown | Self::Digest(_) => None,
            Self::Missing => Some(NO_VALUE.to_owned()),
            Self::Value(value) => Some(distinct_words(value)),
        }
    }

    /// An old and a new value for a person. If they differ but read the same, as the text `"3"` and the number `3` do, the text gets quotes.
    pub fn pair_in_words(old: &Self, new: &Self) -> (Option<String>, Option<String>) {
        if old != new && old.in_words() == new.in_words() {
            return (old.quoted().or_else(|| old.in_words()), new.quoted().or_else(|| new.in_words()));
        }
        (old.in_words(), new.in_words())
    }

    /// `None`: it is no text.
    fn quoted(&self) -> Option<String> {
        match self {
            Self::Value(value) if value.is_string() => Some(value.to_string()),
            _ => None,
        }
    }

    /// Whether a person who types this text means this value.
    pub fn is_named(&self, text: &str) -> bool {
        matches!(self, Self::Value(value) if value == text) || [self.in_words(), self.quoted()].iter().flatten().any(|words| words == text)
    }
}

impl EarlierFile {
    /// The whole value at the place of an edit, also a secret. `None`: it cannot be read.
    pub fn value(&self, file: &FileEdit) -> Option<Kept> {
        match self {
            Self::Unread => None,
            Self::Absent => Some(Kept::Missing),
            Self::Text(text) => Some(edits::entries_at(&file.path, text, &[&file.edit]).pop()?.ok()?.map_or(Kept::Missing, Kept::Value)),
        }
    }
}

/// The values that a change asks for in one file, one for each edit. The file has not been read, so it may have a Secret.
pub fn asked(writes: &Writes, path: &str, places: &[Edit], patterns: &Patterns) -> Vec<Kept> {
    asked_from(writes, path, places, |_| patterns.in_file(path, Origin::Unread))
}

/// As [`asked`], after the file was read. `text` is `None` if it does not exist. The change itself may make a Secret.
pub fn asked_over(writes: &Writes, path: &str, places: &[Edit], text: Option<&str>, patterns: &Patterns) -> Vec<Kept> {
    let own = writes.edits.iter().filter(|file| file.path == path).map(|file| Edit { was: None, ..file.edit.clone() });
    let applied = edits::apply(path, text, &[own.collect()]);
    if applied.outcomes.iter().any(Result::is_err) {
        return asked(writes, path, places, patterns);
    }
    let secrets =
        SecretPlaces::of(path, text.into_iter().chain(applied.text.as_deref()), places.first().and_then(|edit| edit.format), patterns);
    asked_from(writes, path, places, |edit| patterns.in_file(path, secrets.origin(edit)))
}

fn asked_from<'f>(writes: &Writes, path: &str, places: &[Edit], file_of: impl Fn(&Edit) -> InFile<'f>) -> Vec<Kept> {
    let edits: Vec<&Edit> = writes.edits.iter().filter(|file| file.path == path).map(|file| &file.edit).collect();
    let value = |(place, edit): (&Edit, &Edit)| match &edit.action {
        _ if *place != place_of(edit.clone()) => Kept::Unknown,
        Action::Set(value) => Kept::of(edit, Some(value.clone()), file_of(edit)),
        Action::Unset => Kept::Missing,
        Action::Add { .. } | Action::Remove { .. } => Kept::Unknown,
    };
    places.iter().zip(edits).map(value).collect()
}

/// The values of these keys in a file. `text` is `None` if the file does not exist.
pub fn found(places: &Places, path: &str, text: Option<&str>, keys: &[&Edit], patterns: &Patterns) -> Vec<Kept> {
    let Some(text) = text else { return vec![Kept::Missing; keys.len()] };
    let mut reader = Reader::default();
    keys.iter().map(|key| reader.value(places, path, text, key, patterns)).collect()
}

/// Reads many keys of one file, which it parses once. Each call must give the same file.
#[derive(Default)]
pub struct Reader {
    pub parsed: edits::Parsed,
    secrets: Option<SecretPlaces>,
}

impl Reader {
    /// As [`found`], for one key.
    pub fn value(&mut self, places: &Places, path: &str, text: &str, key: &Edit, patterns: &Patterns) -> Kept {
        let secrets = self.secrets.get_or_insert_with(|| SecretPlaces::of(path, [text], key.format, patterns));
        if places.touches_access(path, Some(key)) {
            return Kept::Unknown;
        }
        let file = patterns.in_file(path, secrets.origin(key));

        let Ok(value) = self.parsed.entry_at(path, text, key) else { return Kept::Unknown };
        if matches!(key.action, Action::Set(_) | Action::Unset) {
            return Kept::of(key, value, file);
        }
        let list = self.parsed.value_at(path, text, key);
        list.map_or(Kept::Unknown, |list| Kept::of_item(key, value, &list.unwrap_or_default(), file))
    }
}

/// The value that an edit of a rollback expects, and the one that it writes.
pub fn values_of(edit: &Edit) -> (Kept, Kept) {
    let was = edit.was.clone().flatten().map_or(Kept::Missing, Kept::Value);
    match &edit.action {
        Action::Set(value) | Action::Add { value, .. } => (was, Kept::Value(value.clone())),
        Action::Unset => (was, Kept::Missing),
        Action::Remove { value, .. } => (Kept::Value(value.clone()), Kept::Missing),
    }
}

/// The value of one key. A secret gives only its digest.
pub(crate) fn kept_at(path: &str, text: &str, key: &Edit, patterns: &Patterns) -> Kept {
    let secrets = SecretPlaces::of(path, [text], key.format, patterns);
    edits::value_at(path, text, key).map_or(Kept::Unknown, |value| Kept::of(key, value, patterns.in_file(path, secrets.origin(key))))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::Kept;

    #[test]
    fn long_values_that_differ_only_at_their_ends_read_differently() {
        let [one, other] = ["1", "2"].map(|end| Kept::Value(json!("a".repeat(300) + end)));
        let words = one.in_words().expect("a known value");
        assert!(one.is_named(&words) && !other.is_named(&words), "{words}");
    }

    #[test]
    fn a_text_has_quotes_beside_another_value_that_reads_the_same() {
        for (text, other) in [("3", Kept::Value(json!(3))), ("true", Kept::Value(json!(true))), ("(none)", Kept::Missing)] {
            let old = Kept::Value(json!(text));
            let quoted = format!("{text:?}");
            assert!(old.is_named(&quoted) && !other.is_named(&quoted), "{text}");
            assert_eq!(Kept::pair_in_words(&old, &other), (Some(quoted), Some(text.to_owned())));
            assert_eq!(Kept::pair_in_words(&old, &old), (Some(text.to_owned()), Some(text.to_owned())));
        }
    }
}
