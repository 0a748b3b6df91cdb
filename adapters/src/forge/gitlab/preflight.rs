//! Reports, before the first round, settings that prevent merging or are dangerous.

use serde::Deserialize;

use super::client::Client;
use super::repository::{Repository, Settings, if_readable};
use super::token;
use super::wire::{Branch, Pipeline};
use crate::forge::git::Git;
use crate::forge::own_merge::found;
use crate::forge::{CiSigns, ForgeResult, PathQuery, Preflight, ProjectRef};

/// GitLab's number of the role that may push to unprotected branches and open merge requests.
const DEVELOPER: u64 = 30;
const MAINTAINER: u64 = 40;

/// The oldest major version of GitLab that Muster supports.
const OLDEST_MAJOR: u64 = 15;

#[derive(Debug, Deserialize)]
struct Version {
    version: String,
}

impl Repository<'_> {
    pub async fn preflight(&self) -> ForgeResult<Preflight> {
        let settings = self.settings().await?;
        let project = self.project;
        let client = &self.gitlab.client;
        let mut refusals = hopeless_settings(&settings, project);
        let mut problems: Vec<String> =
            too_low_a_role(&settings).into_iter().chain(slow_merges(&settings)).chain(unjudged(&settings, project)).collect();
        match self.branch(&project.target_branch).await? {
            Some(branch) => {
                problems.extend(of_branch(&branch, &settings, project));
                problems.extend(self.unreadable(&branch.commit.id).await?);
            }
            None => refusals.push(format!("The project has no branch {}; create it or name another target branch.", project.target_branch)),
        }
        let of_token = token::examine(client).await?;
        problems.extend(of_token.problems);
        problems.extend(too_old(client).await?);
        problems.extend(self.push_rule_problems().await?);
        problems.extend(self.hook_problems().await?);
        let mut warnings = self.approval_warnings().await?;
        warnings.extend(of_token.warning);
        if settings.has_pipelines() {
            warnings.extend(self.protection_warning().await?);
            warnings.extend(self.configuration_warning().await?);
        }
        let must_be_up_to_date = slow_merges(&settings).is_some();
        Ok(Preflight { project_id: settings.id, refusals, problems, warnings, must_be_up_to_date })
    }

    pub async fn ci_signs(&self) -> ForgeResult<CiSigns> {
        let settings = self.settings().await?;
        if !settings.has_pipelines() {
            return Ok(CiSigns::default());
        }
        let newest: Vec<Pipeline> = self.required(&self.get("list pipelines", "pipelines?per_page=1").await?, "pipelines")?;
        Ok(CiSigns { has_run: !newest.is_empty(), configuration: settings.ci_config_path.filter(|path| !path.is_empty()) })
    }

    /// Makes the reads of a round once: a token may see the project but not its files or pipelines.
    async fn unreadable(&self, head: &str) -> ForgeResult<Vec<String>> {
        let any = [PathQuery { path: ".gitlab-ci.yml".to_owned(), hash: false }];
        let files = self.existing_paths(head, &any).await.map(drop);
        let pipelines = self.target_health(head).await.map(drop);
        let mut problems = Vec::new();
        for (what, answer) in [("files", files), ("pipelines", pipelines)] {
            match answer {
                Ok(()) => {}
                Err(error) if error.is_transient() => return Err(error),
                Err(error) => {
                    problems.push(format!("Muster's token cannot read the {what} of the project, which each round needs: {error}."));
                }
            }
        }
        Ok(problems)
    }
}

/// Settings that prevent every merge.
fn hopeless_settings(settings: &Settings, project: &ProjectRef) -> Vec<String> {
    let no_pipelines = "The project requires a successful pipeline and has CI/CD disabled, so GitLab cannot merge anything; change \
         one of the two settings";
    let named_checks = "GitLab merges by the result of the whole pipeline, so required_checks cannot name checks; set it to null";
    found([
        (settings.archived == Some(true), "The project is archived and accepts no commits; unarchive it"),
        (settings.merge_requests_access_level.as_deref() == Some("disabled"), "Merge requests are disabled in the project; enable them"),
        (settings.only_allow_merge_if_pipeline_succeeds == Some(true) && !settings.has_pipelines(), no_pipelines),
        (!project.named_checks().is_empty(), named_checks),
        (settings.repository_object_format.as_deref() == Some("sha256"), "The project uses SHA-256 ids, and Muster needs SHA-1"),
    ])
}

fn too_low_a_role(settings: &Settings) -> Option<String> {
    let sentence = "The user of Muster's token may not push branches to the project; give this user at least the role Developer.";
    settings.level().is_some_and(|level| level < DEVELOPER).then(|| sentence.to_owned())
}

/// Without merge commits, a batch cannot merge after another change has landed on the branch. Its requests then wait for another round.
fn slow_merges(settings: &Settings) -> Option<String> {
    let method = settings.merge_method.as_deref().filter(|method| ["ff", "rebase_merge"].contains(method))?;
    Some(format!(
        "The project's merge method is {method}, with which GitLab cannot merge a batch after another change has reached the target \
         branch. Muster then has the batch rebased, which costs another pipeline. Set the method to \"Merge commit\", or let only Muster merge into the branch."
    ))
}

/// With CI/CD disabled, no pipeline can judge the content, and no setting changes that.
fn unjudged(settings: &Settings, project: &ProjectRef) -> Option<String> {
    if project.has_no_checks() {
        let sentence = "The partition has no checks, but \"Pipelines must succeed\" is on in the project, so each batch waits for a pipeline; \
             turn it off, or set required_checks to null.";
        return (settings.only_allow_merge_if_pipeline_succeeds == Some(true)).then(|| sentence.to_owned());
    }
    let sentence = "\"Pipelines must succeed\" is off in the project, so GitLab merges a batch at once if its pipeline has not started yet, \
         and the result of the pipeline comes too late; turn it on. For a project without CI, set required_checks to an empty list.";
    (settings.has_pipelines() && settings.only_allow_merge_if_pipeline_succeeds == Some(false)).then(|| sentence.to_owned())
}

fn of_branch(branch: &Branch, settings: &Settings, project: &ProjectRef) -> Option<String> {
    let level = settings.level()?;
    let shut =
        branch.protected == Some(true) && level < MAINTAINER && branch.developers_can_merge != Some(true) && branch.can_push != Some(true);
    shut.then(|| {
        format!(
            "Branch {} is protected, and GitLab does not show that the user of Muster's token may merge into it; allow this user to \
             merge, or give the user the role Maintainer.",
            project.target_branch
        )
    })
}

/// Some instances hide their version.
async fn too_old(client: &Client) -> ForgeResult<Option<String>> {
    let Some(Version { version }) = if_readable(client.get("read the version", "version").await)? else { return Ok(None) };
    let major = version.split('.').next().and_then(|major| major.parse::<u64>().ok());
    Ok(major
        .filter(|major| *major < OLDEST_MAJOR)
        .map(|_| format!("GitLab {version} is older than {OLDEST_MAJOR}.0, the oldest version that Muster supports; upgrade GitLab.")))
}
