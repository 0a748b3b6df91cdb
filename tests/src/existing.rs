//! The names of all tests, as the test runner shows them, read from the sources.

use std::collections::BTreeSet;
use std::fs;
use std::path::Path;

const ROOT: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/..");
/// Root folder of each binary's modules.
const BINARIES: [&str; 6] =
    ["tests/tests/all", "shared/src", "crates/model/src", "crates/deploys/src", "crates/places/tests/places", "tests/tests/forges"];

/// Names such as `claim::races::one_of_64_simultaneous_triggers_claims_in_each_round` of the integration tests, and
/// `decide::settle::bisect::tests::…` of `model`.
#[derive(Debug)]
pub struct Existing(BTreeSet<String>);

impl Existing {
    /// # Panics
    /// When a source cannot be read.
    pub fn read() -> Self {
        let mut names = BTreeSet::new();
        for binary in BINARIES {
            collect(&Path::new(ROOT).join(binary), "", &mut names);
        }
        Self(names)
    }

    pub fn has(&self, name: &str) -> bool {
        self.0.contains(name)
    }
}

fn collect(folder: &Path, module: &str, names: &mut BTreeSet<String>) {
    for entry in fs::read_dir(folder).expect("a folder of sources") {
        let path = entry.expect("an entry").path();
        let stem = path.file_stem().expect("a name").to_string_lossy().into_owned();
        if path.is_dir() {
            collect(&path, &format!("{module}{stem}::"), names);
            continue;
        }
        let source = fs::read_to_string(&path).expect("a source can be read");
        let module = if ["lib", "main"].contains(&stem.as_str()) { module.to_owned() } else { format!("{module}{stem}::") };
        let inner = if source.contains("#[cfg(test)]\nmod tests {") { "tests::" } else { "" };
        names.extend(tests_of(&source).into_iter().map(|name| format!("{module}{inner}{name}")));
        // The contract makes a test of each of its rules for each forge.
        let rules = source.split_once("\non_every_forge! {").and_then(|(_, rest)| rest.split_once('}')).map_or("", |(rules, _)| rules);
        for rule in rules.split(',').map(str::trim).filter(|rule| !rule.is_empty()) {
            names.extend(["gitlab", "gitea", "github"].map(|forge| format!("{module}{forge}::{rule}")));
        }
    }
}

/// Functions after a `#[test]` or `#[tokio::test…]`.
fn tests_of(source: &str) -> Vec<String> {
    let marked = ["#[test]", "#[tokio::test"].into_iter().flat_map(|mark| source.split(mark).skip(1)).filter_map(|rest| {
        let (before, rest) = rest.split_once("fn ")?;
        // Only attributes may come between: anything else belongs to another item.
        (!before.contains('{') && !before.contains(';')).then(|| rest.split('(').next().unwrap_or_default().to_owned())
    });
    marked.filter(|name| name.chars().all(|c| c.is_ascii_alphanumeric() || c == '_')).collect()
}
