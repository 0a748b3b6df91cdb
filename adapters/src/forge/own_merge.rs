//! What the forges share on which Muster merges by itself.

use std::fmt::Display;

use super::{Hold, MergeAnswer, Mergeability, OBJECTION};

pub(super) fn held(word: &str, awaited: &str) -> Mergeability {
    Mergeability::Held(Hold { word: word.to_owned(), awaited: Some(awaited.to_owned()), lacks_approval: false })
}

/// `None`: nobody has requested changes.
pub(super) fn held_by_objection(reviewers: &[String]) -> Option<Mergeability> {
    let awaited = match reviewers {
        [] => return None,
        [one] => format!("{one} withdraws the request for changes"),
        several => format!("{} withdraw their requests for changes", several.join(", ")),
    };
    Some(held(OBJECTION, &awaited))
}

/// The answer to an order to merge, if the last read of the reviews finds a hold.
pub(super) fn needs_people(held: &Mergeability) -> MergeAnswer {
    MergeAnswer::NeedsPeople { reason: format!("it is merged when {}", held.awaited().unwrap_or_default()) }
}

pub(super) fn held_for_approval(word: &str) -> Mergeability {
    Mergeability::Held(Hold { word: word.to_owned(), awaited: Some("people approve it".to_owned()), lacks_approval: true })
}

/// The end of the refusal of a target branch that requires no check.
pub(super) const CHECKS_SETTING: &str =
    "Or give the partition the setting required_checks: `--check NAME` for each check, or `--no-checks` to merge also over a red one";

/// Without names, one quick check could pass before the others have begun.
pub(super) fn held_without_checks() -> Mergeability {
    held("no required checks", "an administrator names the required checks of the target branch, or an operator sets required_checks")
}

/// The sentences of a preflight that apply.
pub(super) fn found(checks: impl IntoIterator<Item = (bool, impl Display)>) -> Vec<String> {
    checks.into_iter().filter_map(|(applies, sentence)| applies.then(|| format!("{sentence}."))).collect()
}
