//! The patterns by which a team says what is secret and what is not. They overrule the guess.

use std::collections::{BTreeMap, BTreeSet};

use edits::Step;
use serde::{Deserialize, Serialize};

use super::{Audience, InFile, Origin, enters_text};
use crate::input_error::InputError;
use crate::paths::Move;
use crate::rules::Pattern;

const PATTERNS_MAX: usize = 100;
const PATTERN_BYTES_MAX: usize = 500;
/// If more files leave a pattern at once, they get one pattern for their common folder.
const SINGLE_FILES_MAX: usize = 10;

/// The settings `secret_values` and `plain_values`. Each text is `KEY` or `FILE:KEY`.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Patterns {
    pub secret: Vec<String>,
    pub plain: Vec<String>,
    /// Only for a reader of the past. By the earlier path of a file: the keys that are secret at its later paths.
    #[serde(skip)]
    pub of_later_paths: BTreeMap<String, BTreeSet<String>>,
}

/// What the patterns say about a value.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub(super) enum Declared {
    Secret,
    Plain,
}

impl Patterns {
    /// Only the guess decides.
    pub const NONE: &'static Self = &Self { secret: Vec::new(), plain: Vec::new(), of_later_paths: BTreeMap::new() };

    /// For a trusted audience. [`InFile::read_by`] names another one.
    pub fn in_file<'f>(&'f self, path: &'f str, origin: Origin) -> InFile<'f> {
        InFile { patterns: self, path, origin, audience: Audience::Trusted, access_words: None }
    }

    /// The patterns of a branch after a partition with the `other` ones has joined it. No secret pattern is lost.
    #[must_use]
    pub fn joined(mut self, other: &Self) -> Self {
        for (own, more) in [(&mut self.secret, &other.secret), (&mut self.plain, &other.plain)] {
            own.retain(|text| !more.contains(text));
            own.extend_from_slice(more);
        }
        self.plain.retain(|text| !self.secret.contains(text));
        self
    }

    /// Whether a secret pattern depends on this path.
    pub fn names_file(&self, path: &str) -> bool {
        self.secret.iter().any(|text| file_and_key(text).0.is_some_and(|file| file != "**" && covers(file, path)))
    }

    /// What was secret at an old path is also secret at the new one. If the list cannot say that, the key is secret in all files.
    #[must_use]
    pub fn after_moves(mut self, moves: &[Move]) -> Self {
        for (number, text) in self.secret.clone().iter().enumerate() {
            let (Some(file), key) = file_and_key(text) else { continue };
            let shown = moves.iter().filter(|(old, new)| covers(file, old) && !has_pattern(&self.secret, new, key));
            let paths: BTreeSet<&str> = shown.map(|(_, new)| new.as_str()).collect();
            let more = patterns_for(&paths, key);
            let is_valid = more.iter().all(|text| mistake(text).is_none()) && paths.iter().all(|path| has_pattern(&more, path, key));
            if more.is_empty() || is_valid && self.secret.len() + more.len() <= PATTERNS_MAX {
                self.plain.retain(|text| !more.contains(text));
                self.secret.extend(more);
            } else {
                self.secret[number] = format!("**:{key}");
                self.plain.retain(|text| *text != self.secret[number]);
            }
        }
        self
    }

    /// Whether any secret pattern depends on a path.
    pub fn names_files(&self) -> bool {
        self.secret.iter().any(|text| file_and_key(text).0.is_some_and(|file| file != "**"))
    }

    /// What is secret at a new path is also secret in the past of the file, at all its old paths.
    #[must_use]
    pub fn before_moves(mut self, moves: &[Move]) -> Self {
        let mut old_paths: BTreeMap<&str, Vec<&str>> = BTreeMap::new();
        for (old, new) in moves {
            old_paths.entry(new.as_str()).or_default().push(old.as_str());
        }

        for text in &self.secret {
            let (Some(file), key) = file_and_key(text) else { continue };
            let mut open: Vec<&str> = old_paths.keys().copied().filter(|new| covers(file, new)).collect();
            while let Some(path) = open.pop() {
                for &old in old_paths.get(path).into_iter().flatten() {
                    if self.of_later_paths.entry(old.to_owned()).or_default().insert(key.to_owned()) {
                        open.push(old);
                    }
                }
            }
        }
        self
    }

    /// One sentence for each mistake. A pattern that matches nothing would leave a secret visible.
    pub fn problems(&self) -> Vec<InputError> {
        let mut problems = Vec::new();
        for (setting, list) in [("secret_values", &self.secret), ("plain_values", &self.plain)] {
            problems.extend(
                list.iter().filter_map(|text| Some(InputError::invalid(setting, format!("{setting}: \"{text:.80}\" {}", mistake(text)?)))),
            );
            if list.len() > PATTERNS_MAX {
                problems.push(InputError::invalid(setting, format!("{setting} has {} entries; the limit is {PATTERNS_MAX}", list.len())));
            }
        }
        let in_both = self.plain.iter().filter(|text| self.secret.contains(text));
        problems.extend(in_both.map(|text| {
            InputError::invalid("plain_values", format!("\"{text:.80}\" is in secret_values and in plain_values; remove it from one"))
        }));
        problems
    }
}

impl InFile<'_> {
    /// All values below a secret key are secret. A plain key shows only its own value. If both match, the value is secret.
    pub(super) fn declared(self, at: &[Step]) -> Option<Declared> {
        if self.patterns == Patterns::NONE {
            return None;
        }
        let spellings = spellings(at);
        let is_inside = |key: &[Pattern]| spellings.iter().any(|names| names.windows(key.len()).any(|part| fits(key, part)));
        if self.secret_keys().any(|key| is_inside(&key)) {
            return Some(Declared::Secret);
        }
        self.keys(&self.patterns.plain).any(|key| is_end(&key, &spellings)).then_some(Declared::Plain)
    }

    /// Whether a plain pattern without a wildcard in its last name matches.
    pub(super) fn is_plain_by_name(self, at: &[Step]) -> bool {
        let spellings = spellings(at);
        let has_name = |key: &[Pattern]| key.iter().rfind(|part| part.as_str() != "value").is_some_and(|last| !last.as_str().contains('*'));
        self.keys(&self.patterns.plain).any(|key| has_name(&key) && is_end(&key, &spellings))
    }

    /// For a name in a line of text. The keys above it are unknown, so the last part of a secret key is enough.
    pub(super) fn declared_in_line(self, name: &str) -> Option<Declared> {
        let name = name.trim_start_matches('-');
        let ends_with_name = |key: Vec<Pattern>| {
            key.iter().rfind(|part| part.as_str() != "value").is_some_and(|last| last.as_str() != "*" && last.matches_name(name))
        };
        if self.secret_keys().any(ends_with_name) {
            return Some(Declared::Secret);
        }
        self.declared(&[Step::Key(name.to_owned())])
    }

    /// Whether a word of the text is a part of a secret key.
    pub(super) fn may_name_secret(self, text: &str) -> bool {
        let words = || text.split(|c: char| !c.is_alphanumeric() && !"_-".contains(c)).map(|word| word.trim_start_matches('-'));
        self.secret_keys().flatten().any(|part| part.as_str() != "*" && words().any(|word| part.matches_name(word)))
    }

    fn secret_keys(self) -> impl Iterator<Item = Vec<Pattern>> {
        let of_later_paths = self.patterns.of_later_paths.get(self.path).into_iter().flatten();
        self.keys(&self.patterns.secret).chain(of_later_paths.map(|key| parts(key)))
    }

    /// The keys of the patterns for this file.
    fn keys(self, list: &[String]) -> impl Iterator<Item = Vec<Pattern>> {
        let own = list.iter().map(|text| file_and_key(text)).filter(move |(file, _)| file.is_none_or(|file| covers(file, self.path)));
        own.map(|(_, key)| parts(key))
    }
}

fn has_pattern(list: &[String], path: &str, key: &str) -> bool {
    list.iter().map(|text| file_and_key(text)).any(|(file, own)| own == key && file.is_none_or(|file| covers(file, path)))
}

fn patterns_for(paths: &BTreeSet<&str>, key: &str) -> Vec<String> {
    let pattern = |file: &str| format!("/{}:{key}", file.replace([':', '"', '[', ',', '\\', '#', '{', '?'], "*"));
    match paths.first() {
        Some(first) if paths.len() > SINGLE_FILES_MAX => {
            let mut folders = first.rmatch_indices('/').map(|(end, _)| &first[..=end]);
            vec![pattern(folders.find(|folder| paths.iter().all(|path| path.starts_with(*folder))).unwrap_or("**"))]
        }
        _ => paths.iter().copied().map(pattern).collect(),
    }
}

fn file_and_key(text: &str) -> (Option<&str>, &str) {
    match text.split_once(':') {
        Some((file, key)) if !file.contains(['"', '[']) => (Some(file.trim().trim_start_matches("./")), key.trim()),
        _ => (None, text.trim()),
    }
}

/// As in `.gitignore`, a name without a folder matches at any depth, and a folder covers its files.
fn covers(file: &str, path: &str) -> bool {
    let file = file.trim_end_matches('/');
    let file = if file.contains('/') { file.trim_start_matches('/').to_owned() } else { format!("**/{file}") };
    Pattern::new(format!("{file}/**")).matches_path(path) || Pattern::new(file).matches_path(path)
}

/// `env[name=PIN].value` has the parts `env`, `PIN` and `value`. There is at least one part.
fn parts(key: &str) -> Vec<Pattern> {
    let key = key.replace("[*]", "").replace(['"', '\\', ']'], "");
    let named = key.split(['.', '[']).filter(|part| !part.is_empty() && !part.starts_with('|'));
    let mut parts: Vec<Pattern> = named.map(|part| Pattern::new(part.split_once('=').map_or(part, |(_, name)| name))).collect();
    if parts.is_empty() {
        parts.push(Pattern::new("*"));
    }
    parts
}

/// The ways to write a place: `env.value`, `env.PIN.value` and `env.PIN`. A whole file has one empty name, which `*` matches.
fn spellings(at: &[Step]) -> Vec<Vec<&str>> {
    let mut keys = Vec::new();
    let mut with_items = Vec::new();
    for step in at.iter().filter(|step| !enters_text(step)) {
        match step {
            Step::Key(key) => {
                keys.extend(key.split('.'));
                with_items.extend(key.split('.'));
            }
            Step::Item(pairs) => {
                let names = pairs.values().filter_map(|name| name.as_str());
                with_items.extend(names.flat_map(|name| name.trim_matches(['-', '=']).split('.')));
            }
        }
    }
    if keys.is_empty() {
        keys.push("");
    }
    let of_item = with_items.strip_suffix(&["value"]).map(<[&str]>::to_vec);
    [keys, with_items].into_iter().chain(of_item).collect()
}

fn is_end(key: &[Pattern], spellings: &[Vec<&str>]) -> bool {
    spellings.iter().any(|names| names.windows(key.len()).next_back().is_some_and(|end| fits(key, end)))
}

fn fits(key: &[Pattern], names: &[&str]) -> bool {
    key.iter().zip(names).all(|(part, name)| part.matches_name(name))
}

fn mistake(text: &str) -> Option<&'static str> {
    let (file, key) = file_and_key(text);
    let unquoted: String = key.split('"').step_by(2).collect();
    let outside_items: String = unquoted.split(['[', ']']).step_by(2).collect();
    let is_file = outside_items.contains('/') || key.starts_with(".env") || edits::Format::of(key).is_some();
    let is_number = |item: &str| item.parse::<u32>().is_ok();
    if text.len() > PATTERN_BYTES_MAX || text.contains(char::is_control) {
        Some("is too long, or has a control character")
    } else if !key.contains(|c: char| c.is_alphanumeric() || c == '*') || file.is_some_and(str::is_empty) {
        Some("is incomplete; write KEY, FILE:KEY, or FILE:* for a whole file")
    } else if outside_items.contains([' ', '=']) || unquoted.contains(',') || file.is_some_and(|file| file.contains(',')) {
        Some("is not one pattern; write KEY or FILE:KEY, and give each pattern by itself")
    } else if file.is_none() && is_file {
        Some("can be a file or a key; write FILE:* for a whole file, or **:KEY for a key")
    } else if file.is_some_and(|file| file.contains(['\\', '#', '{', '?']) || file.split('/').any(|part| part == "..")) {
        Some("matches no file; write a path such as apps/**/values.yaml")
    } else if outside_items.contains(['?', '{', '(', '^', '!']) || key != "**" && key.contains("**") {
        Some("has an unknown wildcard; a key matches at any depth, and * is any part of a name")
    } else if unquoted.split(['[', ']']).skip(1).step_by(2).any(is_number) {
        Some("names an item by its position; write [name=NAME], or [*] for all items")
    } else {
        None
    }
}
