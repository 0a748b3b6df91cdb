//! The forms of versions, images and digests.

use edits::images::ImageRef;

use crate::secrets::forms::{is_commit, is_number, is_random, is_version};
use crate::secrets::names::is_one_of;

const MOVING_TAGS: &str = "latest stable main master";
/// A commit behind one of these is a tag under any key: `sha-1a2b3c4`.
const COMMIT_PREFIXES: &str = "sha git commit main master";

/// The longest number in a version is a time: `20261001120000`.
const BUILD_DIGITS_MAX: usize = 14;
const TAG_BYTES_MAX: usize = 128;
/// Longest word beside a version or a name: `SNAPSHOT`, `serviceAccount`.
const WORD_BYTES_MAX: usize = 14;

pub(super) fn is_hex(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

pub(super) fn is_word(text: &str) -> bool {
    (1..=WORD_BYTES_MAX).contains(&text.len()) && text.bytes().all(|byte| byte.is_ascii_alphabetic())
}

/// `sha256:4f…`, also with the `@` that joins it to an image.
pub(super) fn is_digest(text: &str) -> bool {
    text.trim_start_matches('@').split_once(':').is_some_and(|(kind, hash)| is_one_of("sha256 sha512", kind) && is_hex(hash))
}

fn without_digest(text: &str) -> &str {
    match text.split_once('@') {
        Some((before, digest)) if is_digest(digest) => before,
        _ => text,
    }
}

/// A form that proves itself: `v42`, `1.4.2-rc.1` or `sha-1a2b3c4`.
pub(super) fn is_release(text: &str) -> bool {
    let text = without_digest(text);
    if text.split_once('-').is_some_and(|(prefix, id)| is_one_of(COMMIT_PREFIXES, prefix) && is_hex(id) && is_commit(id)) {
        return true;
    }

    let (core, suffix) = text.split_once(['-', '+']).unwrap_or((text, ""));
    // Four numbers are the address of a host.
    let has_few_numbers = core.split('.').count() <= 3 && core.split('.').all(|number| number.len() <= BUILD_DIGITS_MAX);
    let has_words = suffix.split(['-', '+', '.']).all(|word| word.len() <= WORD_BYTES_MAX || is_commit(word));
    !text.contains('@') && is_version(text) && has_few_numbers && has_words
}

/// A form that builds often have: also a commit, `4711`, `1.10`, `build-17` or `latest`.
pub(super) fn is_usual_tag(text: &str) -> bool {
    let text = without_digest(text);
    let numbers = match text.split_once('-') {
        Some((word, rest)) if is_word(word) => rest,
        _ => text.strip_prefix('v').unwrap_or(text),
    };
    let is_numbered = numbers.split(['.', '-']).all(|number| is_number(number) && number.len() <= BUILD_DIGITS_MAX);
    is_numbered || is_release(text) || is_commit(text) && is_tag(text) || is_one_of(MOVING_TAGS, text)
}

/// Any tag, unless a part of it looks like a generated key.
pub(super) fn is_tag(text: &str) -> bool {
    let text = without_digest(text);
    let is_part = |part: &str| part.bytes().all(|byte| byte.is_ascii_alphanumeric()) && (is_hex(part) || !is_random(part));
    text.len() <= TAG_BYTES_MAX && text.split(['-', '_', '.', '+']).all(is_part)
}

/// A tag, a digest, or a branch such as `release/1.4`.
pub(super) fn is_revision(text: &str) -> bool {
    text.split('/').all(is_tag) || is_digest(text)
}

/// `^1.4` or `>=1.0.0 <2.0.0`.
pub(super) fn is_range(text: &str) -> bool {
    text.len() <= TAG_BYTES_MAX && text.bytes().all(|byte| byte.is_ascii_digit() || b".-*^~<>=|, vx".contains(&byte))
}

/// The name of an image has no capitals.
pub(super) fn is_image(text: &str) -> bool {
    let image = ImageRef::of(text);
    let (host, repository) = image.name.split_at(image.name.len() - image.repository().len());
    let (host, port) = host.trim_end_matches('/').split_once(':').unwrap_or((host, "0"));
    let is_name = |name: &str| !name.contains(char::is_uppercase) && name.split('/').all(is_tag);
    let version = image.version.strip_prefix(':').unwrap_or(image.version);
    is_name(host) && is_number(port) && is_name(repository) && (is_tag(version) || is_digest(version))
}

/// Under other keys, `user/name:word` can be a login.
pub(super) fn is_image_with_version(text: &str) -> bool {
    let image = ImageRef::of(text);
    let has_version = image.tag().is_some_and(|tag| is_release(tag) || tag == "latest") || without_digest(text) != text;
    is_image(text) && image.name.contains('/') && has_version
}
