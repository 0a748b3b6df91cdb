//! Finds no-break spaces, which come from web pages and look like spaces. YAML reads them as letters.

use std::collections::HashSet;

use crate::source::line_of;
use crate::tree::{Id, Shape, Tree};

const NO_BREAK: char = '\u{a0}';

/// What to add to the error of a text that cannot be read.
pub(crate) fn advice(text: &str) -> Option<String> {
    let is_wrong = |line: &str| line.trim_start_matches([' ', '-']).starts_with(NO_BREAK) || line.contains(":\u{a0}");
    text.lines().position(is_wrong).map(|line| format!("; {}", in_words(line + 1)))
}

/// Why a new key must not be added: the file seems to have it, but its indent is a part of its name.
pub(crate) fn lookalike(tree: &Tree) -> Option<String> {
    if !tree.text.contains(NO_BREAK) {
        return None;
    }
    let keys = || (0..tree.nodes.len()).flat_map(|map| tree.live_pairs(map)).map(|pair| pair.key);
    let new: HashSet<&str> = keys().filter(|key| tree.is_new(*key)).filter_map(|key| tree.text(key)).collect();

    let is_plain = |key: Id| tree.nodes[key].place.is_some_and(|place| place.shape == Shape::Plain);
    let looks_new = |name: &str| name.starts_with(NO_BREAK) && new.contains(name.trim_start());
    let key = keys().find(|key| is_plain(*key) && tree.text(*key).is_some_and(looks_new))?;
    Some(in_words(line_of(&tree.text, tree.start(key)?)))
}

fn in_words(line: usize) -> String {
    format!("line {line} has a no-break space, which is no space in YAML; replace it by a plain space")
}
