//! Finds the names of one person in a text, as whole words and in every spelling.

use edits::folded;
use model::decide::operate::forgotten::{Forgotten, is_word};
use model::ids::SubjectId;
use model::paths::encoded;

#[derive(Debug, Clone)]
pub struct Names {
    pub(super) folded: Vec<String>,
    /// The folded names, also as paths encode them.
    forms: Vec<String>,
    finders: Vec<Forgotten>,
    /// The finders before they know the names of others.
    plain: Vec<Forgotten>,
}

impl Names {
    /// `others`: names of other persons. `ann-marie` is no mention of `ann` if she is among them.
    pub fn new(names: &[SubjectId], others: &[String]) -> Self {
        let folded: Vec<String> = names.iter().map(SubjectId::folded).collect();
        let spellings = names.iter().map(SubjectId::as_str).chain(folded.iter().map(String::as_str));
        let mut forms: Vec<String> = spellings.map(|name| encoded(name).to_ascii_lowercase()).chain(folded.clone()).collect();
        forms.sort_unstable();
        forms.dedup();
        let plain: Vec<Forgotten> = names.iter().map(|name| Forgotten::new(name, "", &[], &[])).collect();
        Self { folded, forms, finders: plain.clone(), plain }.beside(others.iter())
    }

    /// The same names, also where they are a part of another person's name.
    pub(super) fn alone(&self) -> Self {
        Self { finders: self.plain.clone(), ..self.clone() }
    }

    /// The same names, in a text that also has these names of persons and targets.
    pub(super) fn beside<'n>(&self, others: impl Iterator<Item = &'n String> + Clone) -> Self {
        let beside = |finder: &Forgotten| {
            let longer = others.clone().filter(|other| folded(other).contains(finder.name()) && finder.text(other).is_some());
            finder.beside(longer.filter(|other| !is_form_of(finder.name(), &folded(other))))
        };
        Self { finders: self.finders.iter().map(beside).collect(), ..self.clone() }
    }

    /// A quick test. `false` is certain.
    pub fn may_be_in(&self, text: &str) -> bool {
        let has_form = self.has_form(text) || text.contains("\\u") && self.has_form(&unescaped(text));
        has_form && text.lines().any(|line| line.contains('\\') || self.may_be_word_in(line))
    }

    /// The finders fold each character by itself, which is slow. ASCII keeps its positions when it is folded as a whole.
    fn may_be_word_in(&self, text: &str) -> bool {
        if !text.is_ascii() {
            return self.has_form(text);
        }
        let text = folded(text);
        self.forms.iter().any(|form| has_word(&text, form))
    }

    fn has_form(&self, text: &str) -> bool {
        let text = folded(text);
        self.forms.iter().any(|form| text.contains(form))
    }

    /// In a quoted text, `\n` and `\t` separate words. Elsewhere, as in `CORP\nina`, they do not.
    pub fn are_in(&self, text: &str) -> bool {
        let has = |text: &str| self.may_be_word_in(text) && self.finders.iter().any(|finder| finder.text(text).is_some());
        has(text) || text.contains('\\') && has(&unescaped(text))
    }
}

/// `text` is ASCII. Occurrences can overlap, as those of `a-a` do in `ba-a-a`.
fn has_word(text: &str, word: &str) -> bool {
    let mut from = 0;
    while let Some(offset) = text.get(from..).and_then(|rest| rest.find(word)) {
        let start = from + offset;
        if is_word(text, start, start + word.len()) {
            return true;
        }
        from = start + 1;
    }
    false
}

/// The text with spaces for `\n` and `\t`, and with the characters that escapes such as `\u003c` stand for.
fn unescaped(text: &str) -> String {
    let spaced = text.replace("\\n", " ").replace("\\t", " ");
    let mut parts = spaced.split("\\u");
    let mut plain = parts.next().unwrap_or_default().to_owned();
    for part in parts {
        match part.get(..4).and_then(|digits| u32::from_str_radix(digits, 16).ok()).and_then(char::from_u32) {
            Some(letter) => {
                plain.push(letter);
                plain.push_str(&part[4..]);
            }
            None => plain.extend(["\\u", part]),
        }
    }
    plain
}

/// Whether the longer name may be the same person's, such as `ann@example.com`, `ann+ops@example.com`, `@ann` or `user:ann`.
fn is_form_of(name: &str, longer: &str) -> bool {
    longer.match_indices(name).any(|(at, _)| {
        let before = &longer[..at];
        let behind = &longer[at + name.len()..];
        (matches!(before, "" | "@") || before.ends_with([':', '/', '\\'])) && (behind.is_empty() || behind.starts_with(['@', '+']))
    })
}
