//! Tries the edits of a plan, as a round would.

use edits::Edit;
use model::secrets::stored;

use crate::file::File;

/// The edits of one service in one file.
#[derive(Debug)]
pub(super) struct Trial {
    pub edits: Vec<Edit>,
    pub must_change: bool,
}

/// For each trial, the reason for which a round would reject it now. The file is read once for all.
pub(super) fn refusals(file: &File<'_>, trials: &[&Trial]) -> Vec<Option<String>> {
    let mut refusals = refusals_in_a_row(file, trials);
    // Another service may have set the same key just before.
    for (trial, refusal) in trials.iter().zip(&mut refusals).filter(|(_, refusal)| trials.len() > 1 && refusal.is_some()) {
        *refusal = refusals_in_a_row(file, &[trial]).remove(0);
    }
    refusals
}

fn refusals_in_a_row(file: &File<'_>, trials: &[&Trial]) -> Vec<Option<String>> {
    let File { path, text, .. } = *file;
    let members: Vec<Vec<Edit>> = trials.iter().map(|trial| trial.edits.clone()).collect();
    let mistakes = edits::mistakes(path, text, &members.iter().map(Vec::as_slice).collect::<Vec<_>>());
    let outcomes = edits::apply(path, Some(text), &members).outcomes;

    let mut refusals = Vec::new();
    for ((trial, mistake), outcome) in trials.iter().zip(mistakes).zip(outcomes) {
        refusals.push(match (mistake, outcome) {
            (Some(refusal), _) | (None, Err(refusal)) => {
                Some(stored::rejection_for(&refusal.to_string(), file.patterns, |_| file.audience))
            }
            // The number `1.1` does not replace `1.10`.
            (None, Ok(result)) if trial.must_change && !result.changed => {
                Some(format!("{path} reads both versions as one number; put them in quotes"))
            }
            (None, Ok(_)) => None,
        });
    }
    refusals
}
