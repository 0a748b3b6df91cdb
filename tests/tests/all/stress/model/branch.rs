//! The target branch of a history, without a forge: one file with the entries of all subjects.

use std::collections::BTreeMap;

use model::decide::claim::render::{Members, render};
use model::decide::settle::landed::{Judged, missing};
use model::files::{BaseFile, BaseFiles, Kind};
use model::ids::BatchId;
use model::request::blob_id;
use serde_json::{Value, json};

use super::reference::{File, SUBJECTS, has_pager};

const TEAM: &str = "access/core.yaml";
const WRITTEN: &str = "# Ask dora before you change it.\nmembers: []\noncall: []  # who is called at night\n";
const NOTE: &str = "# a note\n";

pub struct Branch {
    text: String,
    /// Batches that may still land, with the file from which they started.
    open: BTreeMap<u64, (Members, String)>,
}

/// The change that the grant of a subject asks for.
pub fn joins(subject: usize) -> Value {
    let mut edits = vec![json!({ "path": TEAM, "at": ["members"], "add": name(subject) })];
    if has_pager(subject) {
        edits.push(json!({ "path": TEAM, "at": ["oncall"], "add": "pager" }));
    }
    json!({ "edits": edits })
}

fn name(subject: usize) -> String {
    format!("subject-{subject}")
}

fn files(text: &str) -> BaseFiles {
    let file = BaseFile { kind: Kind::File, blob_id: blob_id(text), sha256: None, text: Some(Ok(text.to_owned())) };
    BaseFiles::from([(TEAM.to_owned(), file)])
}

impl Branch {
    pub fn new() -> Self {
        Self { text: WRITTEN.to_owned(), open: BTreeMap::new() }
    }

    /// A batch starts from the current file. Every one of its members can be rendered.
    pub fn start(&mut self, batch: BatchId, members: Members) {
        let rendered = render(&members, &files(&self.text), &["access/".to_owned()]);
        assert_eq!(rendered.expelled, [], "{}", self.text);
        self.open.insert(batch.0, (members, self.text.clone()));
    }

    /// Merges the batch into the current file, as Git does; every member's change must be in the result.
    pub fn land(&mut self, batch: BatchId) {
        let Some((members, start)) = self.open.remove(&batch.0) else { return };
        let edits: Vec<_> = members.iter().map(|(_, change)| change.writes().edits_by_path().remove(TEAM).unwrap_or_default()).collect();
        let merged = edits::apply(TEAM, Some(&self.text), &edits);
        assert!(merged.outcomes.iter().all(Result::is_ok), "{:?} on {}", merged.outcomes, self.text);
        self.text = merged.text.expect("the file");
        assert_eq!(missing(&members, &files(&start), &files(&self.text), Judged::AsRendered), [], "{}", self.text);
    }

    pub fn by_hand(&mut self, subject: usize) {
        let entry = format!("  - {}\n", name(subject));
        self.text = if self.text.contains(&entry) { self.text.replace(&entry, "") } else { format!("{NOTE}{}", self.text) };
    }

    pub fn file(&self) -> File {
        let has = |entry: &str| self.text.lines().any(|line| line.trim() == format!("- {entry}"));
        let kept = ["# Ask dora before you change it.", "# who is called at night"];
        assert!(kept.iter().all(|line| self.text.contains(line)), "{}", self.text);
        let members = std::array::from_fn::<bool, SUBJECTS, _>(|subject| has(&name(subject)));
        File { members, pager: has("pager"), notes: self.text.matches(NOTE).count() }
    }
}
