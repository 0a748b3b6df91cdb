//! What the forges share on which Muster merges by itself.

use std::fmt::Display;

use super::{Hold, Mergeability};

pub(super) fn held(word: &str, awaited: &str) -> Mergeability {
    Mergeability::Held(Hold { word: word.to_owned(), awaited: Some(awaited.to_owned()), lacks_approval: false })
}

pub(super) fn held_for_approval(word: &str) -> Mergeability {
    Mergeability::Held(Hold { word: word.to_owned(), awaited: Some("people approve it".to_owned()), lacks_approval: true })
}

/// The end of the refusal of a target branch that requires no check.
pub(super) const CHECKS_SETTING: &str =
    "Or give the partition the setting required_checks: `--check NAME` for each check, or `--no-checks` for a repository without CI";

/// Without names, one quick check could pass before the others have begun.
pub(super) fn held_without_checks() -> Mergeability {
    held("no required checks", "an administrator names the required checks of the target branch, or an operator sets required_checks")
}

/// The sentences of a preflight that apply.
pub(super) fn found(checks: impl IntoIterator<Item = (bool, impl Display)>) -> Vec<String> {
    checks.into_iter().filter_map(|(applies, sentence)| applies.then(|| format!("{sentence}."))).collect()
}
