//! Reads names as people type them. A file can also have such a text as it is, so the caller decides which reading applies.

use edits::{distance, folded};

use crate::ids::SubjectId;

/// A mailbox or a login of this length can have two typing errors.
const LONG_CHARACTERS: usize = 8;
const FORGES: [&str; 6] = ["git", "gitea", "github", "gitlab", "codeberg", "bitbucket"];

/// The plain names in `@login`, in a profile's address, in `Ann <ann@example.com>`, or in a list. Empty: it is a plain name itself.
pub fn meant(typed: &str) -> Vec<SubjectId> {
    let typed = typed.trim();
    let names = unwrapped(typed).map(|one| vec![one.to_owned()]).or_else(|| listed(typed)).unwrap_or_default();
    names.into_iter().filter(|name| name != typed).filter_map(|name| SubjectId::parse(name).ok()).collect()
}

/// Whether it is `@login`. Files such as CODEOWNERS have this form.
pub fn is_mention(name: &str) -> bool {
    name.strip_prefix('@').is_some_and(is_login)
}

/// The words of `elk1 elk2` or `elk1/elk2 (old)`. They can be logins, or parts of one name. `Ann Lee` and `@org/team` have none.
pub fn possible_logins(typed: &str) -> Vec<&str> {
    let words: Vec<&str> = typed.split([' ', '/', ',', ';', '|', ':', '&', '+', '(', ')']).filter(|word| !word.is_empty()).collect();
    let is_team = typed.starts_with('@') && !typed.contains(' ') && typed.matches('@').count() == 1;
    let is_full_name = words.join(" ") == typed && words.iter().all(|word| is_capitalized(word));
    if words.len() < 2 || is_team || is_full_name || is_address(typed) || !meant(typed).is_empty() {
        return Vec::new();
    }
    words.into_iter().map(|word| word.trim_start_matches('@')).filter(|word| is_login(word)).collect()
}

/// Whether a person who types the first name may mean the second: `eric` for `erik`, or `dana` for `dana.lee@example.com`.
pub fn is_similar(typed: &str, known: &str) -> bool {
    let [typed, known] = [typed, known].map(|name| folded(unwrapped(name).unwrap_or(name)));
    let [own, other] = [&typed, &known].map(|name| name.split('@').next().unwrap_or_default());
    let errors_max = if own.chars().count() < LONG_CHARACTERS { 1 } else { 2 };
    let is_first_name = known.contains('@') && other.split('.').next() == Some(own);
    !own.is_empty() && (distance(own, other) <= errors_max || is_first_name || distance(&typed, &known) == 1)
}

fn unwrapped(typed: &str) -> Option<&str> {
    let in_brackets = typed.strip_suffix('>').and_then(|start| Some(start.split_once('<')?.1));
    let address = in_brackets.or(typed.strip_prefix("mailto:")).filter(|address| is_address(address));
    address.or_else(|| typed.strip_prefix('@').map(str::trim_start).or_else(|| of_profile(typed)).filter(|login| is_login(login)))
}

/// Without a scheme, `corp.example/ann` can be a name in a directory. Then the host must look like a forge.
fn of_profile(typed: &str) -> Option<&str> {
    let (scheme, rest) = typed.split_once("://").unwrap_or(("", typed));
    let (host, path) = rest.split(['?', '#']).next()?.split_once('/')?;
    let is_web = match scheme.to_lowercase().as_str() {
        "" => is_login(host) && host.contains('.') && host.to_lowercase().split('.').any(|part| FORGES.contains(&part)),
        scheme => scheme == "http" || scheme == "https",
    };
    let path = path.trim_end_matches('/');
    (is_web && !typed.contains(' ')).then(|| path.strip_prefix("users/").unwrap_or(path).trim_start_matches(['@', '~']))
}

fn listed(typed: &str) -> Option<Vec<String>> {
    let separated = [" and ", " or ", " & ", " / ", " | ", " + "].iter().fold(typed.to_owned(), |text, word| text.replace(word, ","));
    let mut parts: Vec<&str> = separated.split([',', ';', '\n']).map(str::trim).filter(|part| !part.is_empty()).collect();
    if typed.split_whitespace().all(|word| unwrapped(word).is_some() || is_address(word)) {
        parts = typed.split_whitespace().collect();
    }
    // `Lee, Ann` can be one name.
    if parts.iter().all(|part| is_capitalized(part)) {
        return None;
    }
    parts.into_iter().map(|part| unwrapped(part).or((is_login(part) || is_address(part)).then_some(part)).map(str::to_owned)).collect()
}

fn is_login(text: &str) -> bool {
    text.starts_with(|c: char| c.is_ascii_alphanumeric()) && text.chars().all(|c| c.is_ascii_alphanumeric() || "-_.".contains(c))
}

fn is_address(text: &str) -> bool {
    text.split_once('@').is_some_and(|(mailbox, domain)| !mailbox.is_empty() && !mailbox.contains([' ', ',', ';', '=']) && is_login(domain))
}

fn is_capitalized(word: &str) -> bool {
    word.starts_with(char::is_uppercase) && !word.contains(|c: char| c.is_ascii_digit() || "@:".contains(c))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_typed_name_stands_for_its_logins() {
        let read = |typed: &str| meant(typed).iter().map(SubjectId::as_str).collect::<Vec<_>>().join(" ");
        for typed in ["@owl", "https://github.com/owl/", "www.GitHub.com/owl?tab=stars", "http://forge:3000/users/owl", "owl,"] {
            assert_eq!(read(typed), "owl", "{typed}");
        }
        for typed in ["elk1, elk2", "elk1;@elk2", "@elk1 @elk2", "elk1 / elk2", "elk1 or https://gitlab.com/elk2", "elk1\nelk2"] {
            assert_eq!(read(typed), "elk1 elk2", "{typed}");
        }
        for typed in ["mailto:ann@x.org", "Lee, Ann <ann@x.org>"] {
            assert_eq!(read(typed), "ann@x.org", "{typed}");
        }
        for plain in ["owl", "ann@x.org", "@org/team", "@ann:x.org", "Domain Users", "cn=a,ou=b", "a+b@x.org", "@", ","] {
            assert_eq!((read(plain).as_str(), possible_logins(plain).len()), ("", 0), "{plain}");
        }
        assert_eq!((read("Lee, Ann").as_str(), possible_logins("Lee, Ann")), ("", vec!["Lee", "Ann"]));
        for unclear in ["elk1 elk2", "elk1/elk2", "elk1|elk2", "@elk1 (elk2)"] {
            assert_eq!((read(unclear).as_str(), possible_logins(unclear)), ("", vec!["elk1", "elk2"]), "{unclear}");
        }
    }

    #[test]
    fn a_similar_name_has_a_typing_error_or_lacks_a_part() {
        for (typed, known, expected) in [
            ("eric", "Erik", true),
            ("eirk", "@erik", true),
            ("erik@exmaple.com", "erik@example.com", true),
            ("erik.example.com", "erik@example.com", true),
            ("dana", "dana.lee@example.com", true),
            ("Dana Lee", "dana.lee@example.com", true),
            ("bob@example.com", "ann@example.com", false),
            ("ann", "ann-marie", false),
            ("@org/web", "@org/data", false),
        ] {
            assert_eq!(is_similar(typed, known), expected, "{typed} {known}");
        }
    }
}
