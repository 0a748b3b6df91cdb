//! Hides credentials in a line of a log. A forge masks only the secrets that it knows, and a requester may have no access to the project.

use std::ops::Range;

const HIDDEN: &str = "[secret]";
/// How the names of secrets end, in lower case and without `_`, `-` and `.`.
const NAMES: &str = "password passwd passphrase secret token apikey accesskey accountkey privatekey secretkey credential credentials \
                     signature authorization";
/// How the tokens of GitHub, GitLab, AWS, Google, Vault, Slack, registries and Stripe begin. `eyJ` begins a JSON Web Token.
const TOKENS: &str = "ghp_ gho_ ghu_ ghs_ ghr_ github_pat_ glpat- glptt- gldt- glrt- glcbt- gloas- glagent- AKIA ASIA AIza ya29. hvs. hvb. \
                      xoxb- xoxp- xapp- npm_ pypi- dckr_pat_ sk_live_ rk_live_ whsec_ eyJ";
const TOKEN_BYTES_MIN: usize = 20;
const KEY_HEADER_END: &str = "PRIVATE KEY-----";

pub(super) fn without_secrets(line: &str) -> String {
    let line = match line.split_once(KEY_HEADER_END) {
        Some((start, _)) => [start, KEY_HEADER_END, HIDDEN].concat(),
        None => line.to_owned(),
    };
    without_values(&without_logins(&line))
}

/// Hides the user and the password of each address. The user alone can be a token.
fn without_logins(line: &str) -> String {
    let mut parts = line.split("://");
    let mut shown = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        shown += &match login_end(part) {
            Some(end) => format!("://{HIDDEN}{}", &part[end..]),
            None => format!("://{part}"),
        };
    }
    shown
}

/// `text` follows the scheme. A password can contain `/` and `@`, but without one, an `@` in the path is part of the path.
fn login_end(text: &str) -> Option<usize> {
    let address = text.split(' ').next()?;
    let host = address.split('/').next()?;
    let has_password = host.split_once(':').is_some_and(|(_, port)| !port.bytes().all(|byte| byte.is_ascii_digit()));
    if has_password { address.rfind('@') } else { host.rfind('@') }
}

/// Hides tokens of a known form, and the values of names such as `DB_PASSWORD`.
fn without_values(line: &str) -> String {
    let is_in_word = |c: char| c.is_ascii_alphanumeric() || "_-.".contains(c);
    let mut shown = String::new();
    let mut rest = line;
    while let Some(start) = rest.find(is_in_word) {
        shown += &rest[..start];
        rest = &rest[start..];
        let (word, after) = rest.split_at(rest.find(|c| !is_in_word(c)).unwrap_or(rest.len()));
        shown += if is_token(word) { HIDDEN } else { word };
        rest = after;
        if let Some(value) = secret_after(word, after) {
            shown += &after[..value.start];
            shown += HIDDEN;
            rest = &after[value.end..];
        }
    }
    shown + rest
}

/// A name such as `npm_config_strict_ssl` has only small letters.
fn is_token(word: &str) -> bool {
    let is_random = word.len() >= TOKEN_BYTES_MIN && word.contains(|c: char| c.is_ascii_digit() || c.is_ascii_uppercase());
    is_random && TOKENS.split(' ').any(|start| word.starts_with(start))
}

/// Where the secret is in the text after this word: `NAME=…`, `"name": "…"`, `--name …` or `Bearer …`.
fn secret_after(word: &str, after: &str) -> Option<Range<usize>> {
    let name = word.to_lowercase().replace(['_', '-', '.'], "");
    let start = after.find(|c| !" :=\"'\\".contains(c))?;
    let (gap, value) = after.split_at(start);
    let is_secret = name == "sig" || NAMES.split(' ').any(|end| name.ends_with(end));
    let has_value = gap.contains([':', '=']) || (word.starts_with("--") && gap.starts_with(' '));
    if !(is_secret && has_value || word == "Bearer" && gap == " ") {
        return None;
    }
    let end = match gap.chars().last() {
        Some(quote @ ('"' | '\'')) => value.find(quote),
        // The kind of the credential comes first.
        _ if name.ends_with("authorization") => value.find(['"', '\'']),
        _ => value.find(' '),
    };
    Some(start..start + end.unwrap_or(value.len()))
}
