//! Hides the secrets of a text by its lines. This also works for a template, which no parser can read.

use super::line::{Source, hidden};
use super::{InFile, NOT_SHOWN};

/// The next lines that are secret.
#[derive(Clone, Copy)]
enum Block {
    /// The entries of a Secret's data, which are indented more than this. Their keys stay.
    Data(usize),
    /// The rest of a value, which is indented more than this.
    Text(usize),
    PrivateKey,
}

pub(super) fn without_secret_lines(text: &str, file: InFile<'_>) -> String {
    text.split_inclusive("\n---\n").map(|document| of_document(document, file)).collect()
}

fn of_document(text: &str, file: InFile<'_>) -> String {
    let has_secret = text.lines().filter_map(Pair::of).any(|pair| pair.key == "kind" && unquoted(pair.value) == "Secret");
    let mut shown = String::new();
    let mut blocks = Vec::new();
    let mut name_above = None;
    for whole in text.split_inclusive('\n') {
        let line = whole.trim_end();
        if line.is_empty() {
            shown += whole;
            continue;
        }
        let indent = line.len() - line.trim_start().len();
        blocks.retain(|block| match *block {
            Block::Data(outer) | Block::Text(outer) => indent > outer || line.trim_start().starts_with("{{"),
            Block::PrivateKey => !line.contains("-----END"),
        });
        let pair = Pair::of(line);
        shown += &match (blocks.last().copied(), pair) {
            (Some(Block::Text(_) | Block::PrivateKey), _) | (Some(Block::Data(_)), None) => [&line[..indent], NOT_SHOWN].concat(),
            (None, Some(pair)) if pair.value.is_empty() && (pair.key == "stringData" || pair.key == "data" && has_secret) => {
                blocks.push(Block::Data(pair.indent));
                line.to_owned()
            }
            (block, Some(pair)) if block.is_some() || pair.is_secret(name_above, file) => {
                blocks.push(Block::Text(pair.indent));
                if pair.value.is_empty() || pair.begins_block() { line.to_owned() } else { pair.without_value(line) }
            }
            _ => hidden(line, Source::Value, file),
        };
        shown += &whole[line.len()..];
        name_above = pair.filter(|pair| pair.key == "name").map(|pair| unquoted(pair.value));
        if line.contains("-----BEGIN") && line.contains("PRIVATE KEY") && !line.contains("-----END") {
            blocks.push(Block::PrivateKey);
        }
    }
    shown
}

/// A line `key: value` of YAML.
#[derive(Clone, Copy)]
struct Pair<'l> {
    indent: usize,
    key: &'l str,
    value: &'l str,
}

impl<'l> Pair<'l> {
    fn of(line: &'l str) -> Option<Self> {
        let rest = line.trim_start_matches([' ', '-']);
        let (key, value) = rest.split_once(':')?;
        let is_key = key.chars().all(|c| c.is_ascii_alphanumeric() || "_-.".contains(c));
        (is_key && (value.is_empty() || value.starts_with(' '))).then(|| Self { indent: line.len() - rest.len(), key, value: value.trim() })
    }

    /// `name_above`: the value of `name` in the line before.
    fn is_secret(self, name_above: Option<&str>, file: InFile<'_>) -> bool {
        let name = if self.key == "value" { name_above.unwrap_or(self.key) } else { self.key };
        !self.value.starts_with(['{', '[', '#']) && file.hides(name, unquoted(self.value))
    }

    fn begins_block(self) -> bool {
        matches!(self.value, "|" | "|-" | "|+" | ">" | ">-" | ">+")
    }

    fn without_value(self, line: &str) -> String {
        [&line[..line.len() - self.value.len()], NOT_SHOWN].concat()
    }
}

fn unquoted(value: &str) -> &str {
    value.split(" #").next().unwrap_or(value).trim_end().trim_matches(['"', '\''])
}
