//! Files as people write them, with one or a few edits, and the exact expected text.

use edits::{Edit, Format, apply};
use serde::Deserialize;

#[derive(Deserialize)]
struct Case {
    name: String,
    format: Format,
    file: String,
    edits: Vec<Edit>,
    /// `None`: the edits must be refused.
    expected: Option<String>,
    /// Other accepted texts.
    #[serde(default)]
    also: Vec<String>,
    /// A refusal is accepted, too.
    #[serde(default)]
    may_refuse: bool,
}

impl Case {
    fn accepts(&self, text: Option<&str>) -> bool {
        match text {
            Some(text) => self.expected.as_deref() == Some(text) || self.also.iter().any(|also| also == text),
            None => self.expected.is_none() || self.may_refuse,
        }
    }

    /// The text after the edits, all in one member or each in its own; `None` if one was refused.
    fn result(&self, together: bool) -> (Option<String>, String) {
        let edits: Vec<Edit> = self.edits.iter().map(|edit| Edit { format: Some(self.format), ..edit.clone() }).collect();
        let members = if together { vec![edits] } else { edits.into_iter().map(|edit| vec![edit]).collect() };
        let applied = apply("file", Some(&self.file), &members);
        let refusals: Vec<_> = applied.outcomes.iter().filter_map(|outcome| outcome.as_ref().err().map(ToString::to_string)).collect();
        if !refusals.is_empty() && together {
            assert_eq!(applied.text.as_deref(), Some(self.file.as_str()), "{}: a refusal changed the file", self.name);
        }
        let text = if refusals.is_empty() { applied.text } else { None };
        (text, refusals.join("; "))
    }
}

#[test]
fn every_case_gives_the_expected_file() {
    let cases: Vec<Case> = serde_json::from_str(include_str!("cases.json")).expect("cases");
    assert!(cases.len() > 250);
    let mut wrong = Vec::new();
    for case in &cases {
        for together in [true, false] {
            let (text, refusals) = case.result(together);
            if !case.accepts(text.as_deref()) {
                let expected = case.expected.as_deref();
                wrong.push(format!(
                    "{}, together: {together}\n  file     {:?}\n  expected {expected:?}\n  got      {text:?} {refusals}",
                    case.name, case.file
                ));
            }
        }
    }
    assert!(wrong.is_empty(), "{} wrong:\n{}", wrong.len(), wrong.join("\n"));
}

#[test]
fn the_rollback_of_every_case_gives_its_file_again() {
    let cases: Vec<Case> = serde_json::from_str(include_str!("cases.json")).expect("cases");
    let mut wrong = Vec::new();
    let mut tried = 0;
    for case in &cases {
        let Some(after) = case.result(true).0.filter(|after| *after != case.file) else { continue };
        let edits: Vec<Edit> = case.edits.iter().map(|edit| Edit { format: Some(case.format), ..edit.clone() }).collect();
        let Some(back) = crate::restoring::back("file", Some(&case.file), &after, &edits) else { continue };
        tried += 1;
        let result = crate::restoring::restore("file", Some(&after), Some(&case.file), &back);
        if result != Ok(Some(case.file.clone())) {
            wrong.push(format!("{}\n  file  {:?}\n  after {after:?}\n  got   {result:?}", case.name, case.file));
        }
    }
    assert!(wrong.is_empty() && tried > 250, "{} of {tried} wrong:\n{}", wrong.len(), wrong.join("\n"));
}
