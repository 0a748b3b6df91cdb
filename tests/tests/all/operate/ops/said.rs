//! `FAULTS.md`: each sabotage and corruption of these tests, with the reported text. Each section belongs to one test.

use std::fmt::Write as _;

use muster_tests::reviewed::assert_reviewed;

const DOCUMENT: &str = "tests/tests/all/operate/ops/FAULTS.md";

/// The change, the check or invariant that reported it, and the reported text.
#[derive(Default)]
pub struct Said(Vec<[String; 3]>);

impl Said {
    pub fn add(&mut self, done: &str, by: &str, said: &str) {
        self.0.push([done, by, said].map(|text| text.split_whitespace().collect::<Vec<_>>().join(" ").replace('|', "\\|")));
    }

    /// Asserts that the section with this title contains exactly these rows.
    pub fn assert_is_written(&self, title: &str) {
        let mut made = String::from("| fault | reported by | message |\n|---|---|---|\n");
        for [done, by, said] in &self.0 {
            writeln!(made, "| `{done}` | `{by}` | {said} |").expect("a text can be written to");
        }
        let heading = format!("\n## {title}\n\n");
        assert_reviewed(DOCUMENT, |document| match document.split_once(&heading) {
            // The text after the table does not belong to the test.
            Some((before, rest)) => format!("{before}{heading}{made}{}", &rest[rest.find("\n\n").map_or(rest.len(), |end| end + 1)..]),
            None => format!("{document}{heading}{made}"),
        });
    }
}
