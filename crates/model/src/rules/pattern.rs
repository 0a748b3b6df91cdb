//! Patterns for names and paths. Only `*` has a meaning, so a name with brackets or question marks needs no escapes.

use std::fmt;

use edits::folded;
use serde::{Deserialize, Serialize};

use crate::paths::folders_above;

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct Pattern(String);

impl Pattern {
    pub fn new(text: impl Into<String>) -> Self {
        Self(text.into())
    }

    pub fn as_str(&self) -> &str {
        &self.0
    }

    /// Whether it matches only one name.
    pub fn is_literal(&self) -> bool {
        !self.0.contains('*')
    }

    /// `*` is any text. Letter case does not count, as in the names of persons and targets.
    pub fn matches_name(&self, name: &str) -> bool {
        matches(&folded(&self.0), &folded(name))
    }

    /// `*` is any text. Letter case counts.
    pub fn matches_text(&self, text: &str) -> bool {
        matches(&self.0, text)
    }

    /// `*` is any part of a name, and `**` any folders. Letter case counts.
    pub fn matches_path(&self, path: &str) -> bool {
        self.may_match(path) && matches_parts(&self.0.split('/').collect::<Vec<_>>(), &path.split('/').collect::<Vec<_>>())
    }

    /// Most patterns differ from a path before their first star, and this is much quicker to see.
    fn may_match(&self, path: &str) -> bool {
        let mut start = self.0.as_bytes();
        if let Some(star) = self.0.find('*') {
            // `a/**` also matches `a`.
            start = &start[..star.saturating_sub(1)];
        }
        path.as_bytes().starts_with(start)
    }

    /// Whether it matches the file, or a folder above it.
    pub fn covers_path(&self, path: &str) -> bool {
        self.may_match(path) && (self.matches_path(path) || folders_above(path).any(|folder| self.matches_path(folder)))
    }

    /// Whether it can match a file below this folder, which is empty or ends with `/`.
    pub fn matches_below(&self, folder: &str) -> bool {
        let mut parts = self.0.split('/');
        for name in folder.split_terminator('/') {
            match parts.next() {
                Some("**") => return true,
                Some(part) if matches(part, name) => {}
                _ => return false,
            }
        }
        parts.next().is_some()
    }

    pub fn any_name(patterns: &[Self], name: &str) -> bool {
        patterns.iter().any(|pattern| pattern.matches_name(name))
    }
}

impl fmt::Display for Pattern {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

fn matches(pattern: &str, text: &str) -> bool {
    let Some((start, rest)) = pattern.split_once('*') else { return pattern == text };
    let (middle, end) = rest.rsplit_once('*').unwrap_or(("", rest));
    let inside = text.strip_prefix(start).and_then(|text| text.strip_suffix(end));
    inside.and_then(|inside| middle.split('*').try_fold(inside, |left, part| Some(left.split_once(part)?.1))).is_some()
}

/// After a mismatch, only the last `**` takes one more folder. To try that for each `**` would take exponential time.
fn matches_parts(mut pattern: &[&str], mut path: &[&str]) -> bool {
    let mut retry = None;
    while let [name, below @ ..] = path {
        (pattern, path) = match pattern {
            ["**"] => return true,
            ["**", rest @ ..] => {
                retry = Some((pattern, below));
                (rest, path)
            }
            [first, rest @ ..] if matches(first, name) => (rest, below),
            _ => match retry {
                Some(again) => again,
                None => return false,
            },
        };
    }
    pattern.is_empty()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_name_matches_as_a_whole_and_in_any_letter_case() {
        for (pattern, name, is_match) in [
            ("prod-*", "PROD-db", true),
            ("prod-*", "preprod-db", false),
            ("*@example.com", "ann@example.com.evil.org", false),
            ("a*a", "a", false),
            ("a*b*c", "a-c-b-c", true),
            ("a*b*b", "a-b", false),
            ("*", "", true),
            ("db[1]", "db[1]", true),
            ("db?", "db1", false),
        ] {
            assert_eq!(Pattern::new(pattern).matches_name(name), is_match, "{pattern} {name}");
        }
    }

    #[test]
    fn many_double_stars_need_no_exponential_time() {
        let pattern = Pattern::new("**/a/".repeat(30) + "b");
        assert!(pattern.matches_path(&("a/".repeat(60) + "b")) && !pattern.matches_path(&("a/".repeat(60) + "c")));
    }

    #[test]
    fn one_star_in_a_path_stays_in_its_folder() {
        for (pattern, path, is_match) in [
            ("apps/*.yaml", "apps/shop.yaml", true),
            ("apps/*.yaml", "apps/prod/shop.yaml", false),
            ("apps/**", "apps/prod/shop.yaml", true),
            ("apps/**", "apps", false),
            ("apps/**/shop.yaml", "apps/shop.yaml", true),
            ("apps/**/shop.yaml", "apps/a/b/shop.yaml", true),
            ("apps/shop.yaml", "Apps/shop.yaml", false),
            ("apps", "apps/shop.yaml", false),
        ] {
            assert_eq!(Pattern::new(pattern).matches_path(path), is_match, "{pattern} {path}");
        }
    }
}
