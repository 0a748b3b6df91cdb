//! What the forges share on which Muster merges by itself.

use super::{ArmAnswer, ForgeWords, Hold, Mergeability, MrFacts, MrState};

/// Muster checks the pipeline itself, because a forge merges a red commit if the branch has lost its protection.
pub(super) fn readiness(words: ForgeWords, facts: &MrFacts, target_branch: &str, head_sha: &str) -> ArmAnswer {
    let name = words.name;
    match (facts.state, &facts.head_sha) {
        (MrState::Merged, _) => ArmAnswer::Merged,
        (MrState::Closed | MrState::Locked, _) => ArmAnswer::Closed,
        (MrState::Unknown, _) | (_, None) => ArmAnswer::NotYet { reason: format!("{name} does not show the state of the pull request") },
        _ if facts.target_branch != target_branch => {
            ArmAnswer::Never { reason: format!("its target branch is {} instead of {target_branch}", facts.target_branch) }
        }
        (_, Some(head)) if head != head_sha => ArmAnswer::ForeignHead { head_sha: head.clone() },
        _ if !facts.is_due_to_merge() => ArmAnswer::Waits,
        _ if facts.mergeability == Mergeability::Ready => ArmAnswer::Ready,
        _ => ArmAnswer::NotYet { reason: format!("{name} checks the pull request for conflicts") },
    }
}

pub(super) fn held(word: &str, awaited: &str, lacks_approval: bool) -> Mergeability {
    Mergeability::Held(Hold { word: word.to_owned(), awaited: Some(awaited.to_owned()), lacks_approval })
}

/// The end of the refusal of a target branch that requires no check.
pub(super) const CHECKS_SETTING: &str =
    "Or give the partition the setting required_checks: `--check NAME` for each check, or `--no-checks` for a repository without CI";

/// Without names, one quick check could pass before the others have begun.
pub(super) fn held_without_checks() -> Mergeability {
    held(
        "no required checks",
        "an administrator names the required checks of the target branch, or an operator sets required_checks",
        false,
    )
}

/// The sentences of a preflight that apply.
pub(super) fn found(checks: impl IntoIterator<Item = (bool, String)>) -> Vec<String> {
    checks.into_iter().filter_map(|(applies, sentence)| applies.then(|| sentence + ".")).collect()
}
