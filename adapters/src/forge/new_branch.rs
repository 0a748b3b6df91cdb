//! Finds out why a forge has not made a branch. Its own answer need not name another branch that is in the way.

use super::{CommitAnswer, Forge, ForgeError, ForgeResult, ProjectRef, Symptom};

pub(super) async fn with_real_cause(
    forge: &dyn Forge,
    project: &ProjectRef,
    branch: &str,
    answer: ForgeResult<CommitAnswer>,
) -> ForgeResult<CommitAnswer> {
    let may_be_the_name = match &answer {
        Err(ForgeError::Unreachable { symptom, .. }) => *symptom == Symptom::Status(500),
        Err(ForgeError::Busy { .. } | ForgeError::Refused { .. } | ForgeError::Unexpected { .. } | ForgeError::Unauthorized { .. }) => true,
        _ => false,
    };
    if may_be_the_name && let Some(cause) = forge.branch_in_the_way(project, branch).await {
        return Err(cause);
    }
    answer
}
