//! Lists the values that are known to be harmless: versions, images, digests, booleans and small numbers.
//!
//! A password can look like a commit, and a PIN like the number of a build. So the less a form proves, the more its key must say.

mod versions;

use std::collections::BTreeSet;

use edits::{NAME, REF, Step, TAG};
use serde_json::Value;

use super::forms::is_number;
use super::names::{HINTS, is_one_of, is_secret_name, names_item, words};
use super::{InFile, enters_text};
use crate::paths::file_name;
use versions::{is_digest, is_hex, is_image, is_image_with_version, is_range, is_release, is_revision, is_tag, is_usual_tag, is_word};

/// More words that make a name doubtful. Their values are often short, or only digits.
const CODES: &str = "pin pins code codes passcode pincode otp totp cvv cvc puk combination login credential credentials signature";
/// The last words of keys that hold a tag or a version.
const VERSION_KEYS: &str = "tag version revision imagetag newtag appversion chartversion";
/// The last words of keys that often name a build.
const BUILD_KEYS: &str = "sha commit build release rev ref digest";
/// Maps and files in which each key names a service.
const RELEASE_MAPS: &str = "images tags version versions digests revisions releases builds";
/// The last words of keys that hold a count, a size, a time or a port.
const QUANTITIES: &str = "port ports replicas count size length max min limit timeout ttl interval delay period seconds ms millis minutes \
                          hours days weight percent priority workers threads connections retries cpu memory storage";
const UNITS: &str = "% m k M G T Ki Mi Gi Ti KB MB GB ms s h d";

/// A PIN has at least four digits.
const SMALL_DIGITS_MAX: usize = 3;
const QUANTITY_DIGITS_MAX: usize = 5;

/// The caller has already ruled out the known secrets.
pub(super) fn is_known(at: &[Step], value: &Value, file: InFile<'_>) -> bool {
    let text = value.as_str().map_or_else(|| edits::in_words(value), str::to_owned);
    if text.is_empty() || is_one_of("true false yes no on off", &text.to_lowercase()) || names_commit_of_rollback(&text) {
        return true;
    }
    if file.access_words.is_some_and(|known| names_access(&text, known)) {
        return true;
    }
    // Helm writes this time with the versions of a lock, and a promotion copies it with them.
    if file_name(file.path) == "Chart.lock" && at == [Step::Key("generated".to_owned())] {
        return text.bytes().all(|byte| byte.is_ascii_digit() || b"TZ-+:.".contains(&byte));
    }
    Key::of(at, file.path).is_some_and(|key| key.has_version(&text) || key.has_small_number(&text))
}

/// What the names of a place say about its value.
struct Key<'k> {
    name: &'k str,
    words: Vec<String>,
    parent: Vec<String>,
    /// `|tag`, `|name` or `|ref`.
    part: Option<&'k str>,
    is_in_release_file: bool,
}

impl<'k> Key<'k> {
    /// `None`: the place begins in the middle of a text, so its value can be the rest of a secret.
    fn of(at: &'k [Step], path: &'k str) -> Option<Self> {
        let (at, part) = match at {
            [whole @ .., Step::Key(part)] if [TAG, NAME, REF].contains(&part.as_str()) => (whole, Some(part.as_str())),
            _ => (at, None),
        };

        let mut names: Vec<&str> = Vec::new();
        for (position, step) in at.iter().enumerate().filter(|(_, step)| !enters_text(step)) {
            let name = match (step, at.get(position + 1)) {
                (Step::Key(key), _) if is_one_of("value default", key) => None,
                (Step::Key(key), _) => Some(key.as_str()),
                (Step::Item(pairs), Some(Step::Key(next))) if next == "value" => {
                    pairs.iter().find(|(key, _)| names_item(key)).and_then(|(_, name)| name.as_str())
                }
                (Step::Item(pairs), _) => match pairs.get("^").and_then(Value::as_str) {
                    Some(beginning) if beginning.starts_with('-') || part.is_none() => Some(beginning.strip_suffix('=')?),
                    _ => None,
                },
            };
            match name {
                // The name of an image has dots and slashes of its own.
                Some(name) if names.last().is_some_and(|map| ends_with(&words(map), RELEASE_MAPS)) => names.push(name),
                Some(name) => names.extend(name.split(['.', '/'])),
                None => {}
            }
        }

        let stem = file_name(path).split('.').next().unwrap_or_default();
        let name = names.pop().unwrap_or(stem);
        let parent = words(names.pop().unwrap_or_default());
        Some(Self { name, words: words(name), parent, part, is_in_release_file: ends_with(&words(stem), RELEASE_MAPS) })
    }

    fn has_version(&self, text: &str) -> bool {
        if self.part == Some(REF) {
            return is_revision(text);
        }
        if self.holds_image() {
            return is_image(text) || is_tag(text);
        }

        let is_doubtful = self.is_doubtful();
        let is_of_image = [&self.words, &self.parent].into_iter().any(|words| has_one_of(words, "image images chart"));
        if ends_with(&self.words, VERSION_KEYS) && (is_of_image || !is_doubtful) {
            return is_revision(text) || is_range(text) || is_image(text);
        }
        if ends_with(&self.words, "digest") && is_of_image {
            return is_tag(text) || is_digest(text);
        }

        let names_service = ends_with(&self.parent, RELEASE_MAPS) || self.is_in_release_file;
        let names_build =
            ends_with(&self.words, BUILD_KEYS) || has_one_of(&self.words, "build commit") && ends_with(&self.words, "id number hash");
        // Many teams have a service `auth`.
        let is_sure = if names_service { !is_doubtful || self.name == "auth" } else { !is_doubtful && !has_hint(&self.parent) };
        if (names_service || names_build) && is_sure {
            return is_usual_tag(text) || is_digest(text) || is_image_with_version(text);
        }

        let is_variable = !self.name.contains(char::is_lowercase);
        let names_secret = is_secret_name(self.name) || ends_with(&self.words, CODES) || is_doubtful && is_variable;
        let may_be_version = !names_secret || names_service || ends_with(&self.words, VERSION_KEYS);
        may_be_version && (is_release(text) || is_image_with_version(text))
    }

    fn holds_image(&self) -> bool {
        let is_whole = ends_with(&self.words, "image images") || self.name == "FROM";
        let is_of_image = ends_with(&self.parent, "image images") || has_one_of(&self.words, "image");
        is_whole || is_of_image && ends_with(&self.words, "name repository repo registry") && !self.is_doubtful()
    }

    fn has_small_number(&self, text: &str) -> bool {
        let number = text.trim_end_matches(|c: char| !c.is_ascii_digit());
        let unit = &text[number.len()..];
        let digits = number.strip_prefix('-').unwrap_or(number).replacen('.', "", 1);
        // The end of `user:123` is no number of its own.
        if self.part.is_some() || !is_number(&digits) || !(unit.is_empty() || is_one_of(UNITS, unit)) {
            return false;
        }

        let is_quantity = ends_with(&self.words, QUANTITIES) || self.words.first().is_some_and(|first| is_one_of("max min num", first));
        if is_quantity {
            return digits.len() <= QUANTITY_DIGITS_MAX;
        }
        !self.is_doubtful() && digits.len() <= SMALL_DIGITS_MAX
    }

    fn is_doubtful(&self) -> bool {
        has_hint(&self.words) || is_secret_name(self.name)
    }
}

fn ends_with(words: &[String], list: &str) -> bool {
    words.last().is_some_and(|last| is_one_of(list, last))
}

fn has_one_of(words: &[String], list: &str) -> bool {
    words.iter().any(|word| is_one_of(list, word))
}

fn has_hint(words: &[String]) -> bool {
    has_one_of(words, HINTS) || has_one_of(words, CODES)
}

/// A rollback has `(as in commit 1a2b3c4d)` in the place of a value that only Git has.
fn names_commit_of_rollback(text: &str) -> bool {
    text.strip_prefix("(as in commit ").and_then(|rest| rest.strip_suffix(')')).is_some_and(|id| id.len() <= 8 && is_hex(id))
}

/// The words of these subjects, targets and roles. A merge request names them anyway, so it may also show them in an entry.
pub fn access_words<'n>(names: impl IntoIterator<Item = &'n str>) -> BTreeSet<String> {
    names.into_iter().flat_map(words_of_entry).collect()
}

fn words_of_entry(text: &str) -> impl Iterator<Item = String> {
    text.split(|c: char| c.is_whitespace() || ":,;=|/@".contains(c)).filter(|word| !word.is_empty()).map(edits::folded)
}

/// `ann@example.com`, also with the words of a template around it: `user:ann@example.com`.
fn names_access(text: &str, known: &BTreeSet<String>) -> bool {
    let (named, others): (Vec<String>, Vec<String>) = words_of_entry(text).partition(|word| known.contains(word));
    !named.is_empty() && others.iter().all(|other| other.split(['.', '-']).all(is_word))
}

#[cfg(test)]
mod tests;
