//! Hides credentials in one line. A forge masks only the secrets that it knows, and a requester may have no access to the project.

use std::ops::Range;

use super::names::{is_harmless, is_secret_pair};
use super::{Declared, InFile, NOT_SHOWN, Origin, Patterns};

/// How the tokens of GitHub, GitLab, AWS, Google, Vault, Slack, registries, Stripe and age begin. `eyJ` begins a JSON Web Token.
const TOKENS: &str = "ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ glpat- glptt- gldt- glrt- glcbt- gloas- glagent- AKIA ASIA AIza ya29. hvs. hvb. \
                      xoxb- xoxp- xapp- npm_ pypi-Ag dckr_pat_ sk_live_ rk_live_ whsec_ AGE-SECRET-KEY- eyJ";
const TOKEN_BYTES_MIN: usize = 20;
/// The guess reads only so much of a value. Otherwise a long line with many names would take quadratic time.
const GUESSED_BYTES_MAX: usize = 200;
/// The rest of the line after one of these is secret.
const BEGINNINGS: [&str; 2] = ["PRIVATE KEY-----", "hooks.slack.com/services/"];
/// Terraform and other tools write these between an old and a new value.
const ARROWS: [&str; 3] = [" -> ", " => ", " → "];

/// Where a line comes from.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Source {
    /// A doubtful word is hidden, because that costs little.
    Log,
    /// `ssh://git@host` and the image `auth-token:v2` stay, because a rollback needs them.
    Value,
}

impl Source {
    fn mark(self) -> &'static str {
        match self {
            Self::Log => "[secret]",
            Self::Value => NOT_SHOWN,
        }
    }
}

/// A line of a log, or of another free text, with `[secret]` in the place of each secret.
pub fn without_secrets(line: &str) -> String {
    hidden(line, Source::Log, InFile::guessed(Origin::Unread))
}

/// A line of a log about this file, without the values of the names that the patterns call secret.
pub fn without_declared(line: &str, path: &str, patterns: &Patterns) -> String {
    without_values(line, Source::Log, patterns.in_file(path, Origin::Unread))
}

pub(super) fn hidden(line: &str, source: Source, file: InFile<'_>) -> String {
    let end = BEGINNINGS.iter().filter_map(|start| Some(line.find(start)? + start.len())).min();
    let line = match end {
        Some(end) if end < line.len() => [&line[..end], source.mark()].concat(),
        _ => line.to_owned(),
    };
    without_values(&without_driver_login(&without_logins(&line, source), source), source, file)
}

/// Hides the user and the password of each address.
fn without_logins(line: &str, source: Source) -> String {
    let mut parts = line.split("://");
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        shown += &match login(part) {
            Some(login) if source == Source::Log || is_secret_login(login) => format!("://{}{}", source.mark(), &part[login.len()..]),
            _ => format!("://{part}"),
        };
    }
    shown
}

/// `text` follows the scheme. A password can contain `/` and `@`, but without one, an `@` in the path is part of the path.
fn login(text: &str) -> Option<&str> {
    let address = text.split([' ', '"']).next()?.split("@sha256:").next()?;
    let host = address.split('/').next()?;
    let has_password = host.split_once(':').is_some_and(|(_, port)| !port.bytes().all(|byte| byte.is_ascii_digit()));
    let end = if has_password { address.rfind('@') } else { host.rfind('@') };
    Some(&text[..end?])
}

/// The user alone can be a token.
fn is_secret_login(login: &str) -> bool {
    let (user, password) = login.split_once(':').unwrap_or((login, ""));
    !is_harmless(password) || user.len() >= TOKEN_BYTES_MIN && user.contains(|c: char| c.is_ascii_digit())
}

/// Go's driver for MySQL has addresses without a scheme: `app:password@tcp(db)/shop`.
fn without_driver_login(line: &str, source: Source) -> String {
    let Some(end) = line.find("@tcp(") else { return line.to_owned() };
    let start = line[..end].rfind([' ', '"']).map_or(0, |at| at + 1);
    if is_secret_login(&line[start..end]) { [&line[..start], source.mark(), &line[end..]].concat() } else { line.to_owned() }
}

/// Hides tokens of a known form, and the values of names such as `DB_PASSWORD`.
fn without_values(line: &str, source: Source, file: InFile<'_>) -> String {
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    let mut shown = String::new();
    let mut rest = line;
    while let Some(start) = rest.find(is_in_word) {
        shown += &rest[..start];
        rest = &rest[start..];
        let (word, after) = rest.split_at(rest.find(|c| !is_in_word(c)).unwrap_or(rest.len()));
        // In a line such as `password = two words`, a value without quotes ends with the line.
        let is_property =
            source == Source::Value && shown.trim_start().is_empty() && !word.starts_with('-') && after.trim_start().starts_with('=');
        shown += if is_token(word) { source.mark() } else { word };
        rest = after;
        let mut next = value_after(word, rest, source, file);
        while let Some(value) = next {
            let text = &rest[value.clone()];
            shown += &rest[..value.start];
            rest = &rest[value.end..];
            if text.is_empty() || is_harmless(text.trim_end_matches([',', ';'])) && file.declared_in_line(word) != Some(Declared::Secret) {
                shown += text;
            } else if is_property && rest.starts_with(' ') {
                return shown + source.mark();
            } else {
                shown += source.mark();
            }
            next = value_after_arrow(rest);
        }
    }
    shown + rest
}

/// A name such as `npm_config_strict_ssl` has only small letters, and `ASIA-PACIFIC-CLUSTER-1` is no key of AWS.
fn is_token(word: &str) -> bool {
    let is_random = word.len() >= TOKEN_BYTES_MIN && word.contains(|c: char| c.is_ascii_digit() || c.is_ascii_uppercase());
    let is_region = word.starts_with("ASIA") && word.contains(['-', '_']);
    is_random && !is_region && TOKENS.split(' ').any(|start| word.starts_with(start))
}

/// Where the secret is in the text after this word: `NAME=…`, `"name": "…"`, `--name …` or `Bearer …`.
fn value_after(word: &str, after: &str, source: Source, file: InFile<'_>) -> Option<Range<usize>> {
    let after_name = after.trim_start_matches(['"', '\'', '\\']);
    let value = after_name.trim_start_matches([' ', '\t', ':', '=', '>']);
    let gap = &after_name[..after_name.len() - value.len()];
    let has_value = gap.contains([':', '=']) || word.starts_with("--") && gap.starts_with(' ') && !value.starts_with("--");
    let name = word.to_lowercase();
    let is_signature = (name == "sig" || name.ends_with("signature")) && (gap == "=" || source == Source::Log);
    let is_secret = || match file.declared_in_line(word) {
        Some(declared) => declared == Declared::Secret,
        None => {
            let start = &value[..value.floor_char_boundary(GUESSED_BYTES_MAX)];
            is_signature || is_secret_pair(word, &start[value_from(start, 0, &[' '])])
        }
    };
    if !(has_value && is_secret() || word == "Bearer" && gap == " ") {
        return None;
    }
    // An image with its tag, a host with its port, or the beginning of a list, a map or a block of text.
    let is_no_value =
        after.starts_with(':') && gap == ":" && !value.starts_with(['"', '\'']) || value.starts_with(['{', '[', '|']) || value == "-";
    if source == Source::Value && is_no_value {
        return None;
    }
    // The kind of the credential comes first.
    let ends: &[char] = if name.ends_with("authorization") { &['"', '\''] } else { &[' '] };
    Some(value_from(after, after.len() - value.len(), ends))
}

/// `after` follows an old value.
fn value_after_arrow(after: &str) -> Option<Range<usize>> {
    let value = ARROWS.iter().find_map(|arrow| after.trim_start_matches(['"', '\'', '\\']).strip_prefix(arrow))?;
    Some(value_from(after, after.len() - value.len(), &[' ']))
}

/// The value that begins at `start`, without its quotes. If it has none, it ends at one of `ends`.
fn value_from(text: &str, start: usize, ends: &[char]) -> Range<usize> {
    let value = &text[start..];
    if let Some((quote, inner)) = ["\"", "'", "\\\""].into_iter().find_map(|quote| Some((quote, value.strip_prefix(quote)?))) {
        let end = inner.match_indices(quote).map(|(at, _)| at).find(|at| !inner[..*at].ends_with('\\'));
        let start = start + quote.len();
        return start..start + end.unwrap_or(inner.len());
    }
    let length = if value.starts_with(NOT_SHOWN) {
        Some(NOT_SHOWN.len())
    } else if value.starts_with("${{") {
        value.find("}}").map(|at| at + "}}".len())
    } else {
        value.find(ends)
    };
    start..start + length.unwrap_or(value.len())
}
