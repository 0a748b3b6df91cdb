//! What a value looks like, whatever its name is.

/// A shorter text can look random by chance.
const RANDOM_BYTES_MIN: usize = 16;
const PASSWORD_BYTES_MIN: usize = 6;
const NAME_HASH_BYTES: usize = 10;

/// `v42`, `1.4.256` or `2026.10.1-rc.1`, also with a digest.
pub(super) fn is_version(text: &str) -> bool {
    let text = text.split("@sha256:").next().unwrap_or(text);
    let (core, suffix) = text.split_once(['-', '+']).unwrap_or((text, ""));
    let numbers: Vec<&str> = core.strip_prefix('v').unwrap_or(core).split('.').collect();
    let is_marked = match numbers[..] {
        [only] => core.starts_with('v') && only.len() <= 4 && suffix.is_empty(),
        [_, _] => core.starts_with('v'),
        _ => true,
    };
    let is_label = |part: &str| part.bytes().all(|byte| byte.is_ascii_alphanumeric()) && (is_commit(part) || !is_random(part));
    is_marked && numbers.into_iter().all(is_number) && suffix.split(['-', '+', '.']).all(is_label)
}

pub(super) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

/// The id of a commit, whole or shortened, also as in `main-77aa0cd`.
pub(super) fn is_commit(text: &str) -> bool {
    let id = text.splitn(3, '-').last().unwrap_or(text);
    matches!(id.len(), 7..=12 | 40) && id.bytes().all(|byte| matches!(byte, b'0'..=b'9' | b'a'..=b'f'))
}

/// An image, or its tag or digest.
pub(super) fn is_image(text: &str) -> bool {
    let has_tag = text.split_once('/').is_some_and(|(_, rest)| rest.contains(':'));
    is_commit(text) || has_tag || text.starts_with("sha256:") || is_object_name(text)
}

/// A name as people give it to a Secret: `shop-env-2`. Kustomize adds a hash to it.
pub(super) fn is_object_name(text: &str) -> bool {
    let given = text.rsplit_once('-').filter(|(_, hash)| hash.len() == NAME_HASH_BYTES).map_or(text, |(name, _)| name);
    text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-' | b'.')) && !is_random(given)
}

/// A name as people give it to an entry of a Secret: `tls.key` or `DB_PASSWORD`.
pub(super) fn is_entry_name(text: &str) -> bool {
    text.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte)) && !is_random(text)
}

/// One word with letters, and with a digit or a sign. A duration such as `86400s` is none.
pub(super) fn is_like_password(text: &str) -> bool {
    let letters = text.chars().filter(|c| c.is_alphabetic()).count();
    let has_other = text.contains(|c: char| !c.is_alphabetic() && !"-_./:,".contains(c));
    text.len() >= PASSWORD_BYTES_MIN && letters > 3 && has_other && is_one_word(text)
}

/// A generated key often changes between small letters, capitals and digits. Words do that seldom.
pub(super) fn is_random(text: &str) -> bool {
    if text.len() < RANDOM_BYTES_MIN || !is_one_word(text) {
        return false;
    }
    let is_change = |pair: &&[u8]| {
        pair.iter().all(u8::is_ascii_alphanumeric)
            && (pair[0].is_ascii_digit() != pair[1].is_ascii_digit() || pair[0].is_ascii_lowercase() && pair[1].is_ascii_uppercase())
    };
    let is_hex = text.bytes().all(|byte| byte.is_ascii_hexdigit() || byte == b'-');
    let is_unbroken = text.len() >= 2 * RANDOM_BYTES_MIN && text.bytes().all(|byte| byte.is_ascii_alphanumeric());
    is_hex || is_unbroken || text.ends_with('=') || text.as_bytes().windows(2).filter(is_change).count() * 4 >= text.len()
}

fn is_one_word(text: &str) -> bool {
    !text.trim_end().contains(char::is_whitespace) && !text.contains("://") && !text.contains("sha256:")
}
