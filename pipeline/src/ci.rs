//! Notices a CI in a repository that was set up without one.

use model::paths::is_ci_file;
use shared::read::settle::batch::Batch;

use crate::forge::{At, CiSigns, Depth, ForgeResult, MrFacts};
use crate::relay::{Relay, project_of};

/// A CI reports its first check within some tens of seconds. If none has come by then, the CI does not run for this merge request.
const FIRST_CHECK_S: i64 = 60;
/// Each of these folders can have the folder `workflows`.
const FOLDERS_OF_FORGES: [&str; 3] = [".forgejo", ".gitea", ".github"];

/// Whether the commit has a file of a CI, or the forge shows that a CI has run.
///
/// # Errors
/// If the forge did not answer.
pub async fn has_ci(At { forge, project, commit }: At<'_>) -> ForgeResult<bool> {
    for entry in forge.list_folder(project, commit, "", Depth::One).await? {
        if is_ci_file(&entry.path) {
            return Ok(true);
        }
        if FOLDERS_OF_FORGES.contains(&entry.path.as_str()) {
            let inner = forge.list_folder(project, commit, &entry.path, Depth::One).await?;
            if inner.iter().any(|folder| is_ci_file(&format!("{}/", folder.path))) {
                return Ok(true);
            }
        }
    }
    Ok(forge.ci_signs(project).await? != CiSigns::default())
}

/// Whether a merge now could overtake the first check of a CI that nobody has named. `seen`: the merge request, if it was just read.
pub(crate) async fn awaits_first_check(relay: &Relay, batch: &Batch, head_sha: &str, seen: Option<&MrFacts>) -> ForgeResult<bool> {
    let project = project_of(batch);
    if !project.expects_no_ci() || batch.step_age_s >= FIRST_CHECK_S {
        return Ok(false);
    }

    let lacks_checks = match seen {
        Some(facts) => facts.lacks_checks,
        None => relay.forge.observe(&project, &batch.branch(), batch.mr_iid).await?.is_some_and(|facts| facts.lacks_checks),
    };
    Ok(lacks_checks && has_ci(project.at(&*relay.forge, head_sha)).await?)
}
