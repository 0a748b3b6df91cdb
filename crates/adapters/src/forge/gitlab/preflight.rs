//! Reports, before the first round, settings that prevent merging or are dangerous.

use serde::Deserialize;

use super::approvals;
use super::branches;
use super::client::Client;
use super::files;
use super::hooks;
use super::pipelines;
use super::push_rules;
use super::route::of_project;
use super::token;
use super::wire::Branch;
use crate::forge::{ForgeError, PathQuery, Preflight, ProjectRef};

/// GitLab's number of the role that may push to unprotected branches and open merge requests.
const DEVELOPER: u64 = 30;
const MAINTAINER: u64 = 40;

/// The oldest major version of GitLab that Muster supports.
const OLDEST_MAJOR: u64 = 15;

#[derive(Debug, Deserialize)]
struct Project {
    id: u64,
    archived: Option<bool>,
    squash_option: Option<String>,
    merge_method: Option<String>,
    only_allow_merge_if_pipeline_succeeds: Option<bool>,
    builds_access_level: Option<String>,
    merge_requests_access_level: Option<String>,
    permissions: Option<Permissions>,
}

#[derive(Debug, Deserialize)]
struct Permissions {
    project_access: Option<Access>,
    group_access: Option<Access>,
}

#[derive(Debug, Deserialize)]
struct Access {
    access_level: u64,
}

#[derive(Debug, Deserialize)]
struct Version {
    version: String,
}

pub(super) async fn preflight(client: &Client, project: &ProjectRef) -> Result<Preflight, ForgeError> {
    let reply = client.get("read the project", &of_project(project, "")).await?;
    let found: Project = match reply.status {
        200 => reply.parse()?,
        404 => return Err(branches::unknown_project(project)),
        _ => return Err(reply.unexpected()),
    };
    let mut refusals = hopeless_settings(&found);
    if !project.named_checks().is_empty() {
        refusals
            .push("GitLab merges by the result of the whole pipeline, so required_checks cannot name checks; set it to null.".to_owned());
    }
    let mut problems: Vec<String> =
        too_low_a_role(&found).into_iter().chain(slow_merges(&found)).chain(unjudged(&found, project)).collect();
    match branches::read(client, project, &project.target_branch).await? {
        Some(branch) => {
            problems.extend(of_branch(&branch, &found, project));
            problems.extend(unreadable(client, project, &branch.commit.id).await?);
        }
        None => refusals.push(format!("The project has no branch {}; create it or name another target branch.", project.target_branch)),
    }
    problems.extend(token::problems(client).await?);
    problems.extend(too_old(client).await?);
    problems.extend(approvals::problems(client, project).await?);
    problems.extend(push_rules::problems(client, project).await?);
    problems.extend(hooks::problems(client, project).await?);
    Ok(Preflight { project_id: found.id, refusals, problems, warnings: Vec::new(), must_be_up_to_date: slow_merges(&found).is_some() })
}

/// Settings that prevent every merge, or replace our commit by another one.
fn hopeless_settings(found: &Project) -> Vec<String> {
    let mut refusals = Vec::new();
    let mut check = |wrong: bool, sentence: &str| {
        if wrong {
            refusals.push(sentence.to_owned());
        }
    };
    check(found.archived == Some(true), "The project is archived and accepts no commits; unarchive it.");
    check(
        found.squash_option.as_deref() == Some("always"),
        "The project requires squashing, which replaces Muster's commit by another one; set \"Squash commits when merging\" to Allow or \
         Do not allow.",
    );
    check(found.merge_requests_access_level.as_deref() == Some("disabled"), "Merge requests are disabled in the project; enable them.");
    check(
        found.only_allow_merge_if_pipeline_succeeds == Some(true) && found.builds_access_level.as_deref() == Some("disabled"),
        "The project requires a successful pipeline and has CI/CD disabled, so GitLab cannot merge anything; change one of the two settings.",
    );
    refusals
}

fn too_low_a_role(found: &Project) -> Option<String> {
    let sentence = "The user of Muster's token may not push branches to the project; give this user at least the role Developer.";
    level_of(found).is_some_and(|level| level < DEVELOPER).then(|| sentence.to_owned())
}

/// Without merge commits, a batch cannot merge after another change has landed on the branch. Its requests then wait for another round.
fn slow_merges(found: &Project) -> Option<String> {
    let method = found.merge_method.as_deref().filter(|method| ["ff", "rebase_merge"].contains(method))?;
    Some(format!(
        "The project's merge method is {method}, with which GitLab cannot merge a batch after another change has reached the target \
         branch. The requests then wait for another round. Set the method to \"Merge commit\", or let only Muster merge into the branch."
    ))
}

/// With CI/CD disabled, no pipeline can judge the content, and no setting changes that.
fn unjudged(found: &Project, project: &ProjectRef) -> Option<String> {
    if project.has_no_checks() {
        let sentence = "The partition has no checks, but \"Pipelines must succeed\" is on in the project, so each batch waits for a pipeline; \
             turn it off, or set required_checks to null.";
        return (found.only_allow_merge_if_pipeline_succeeds == Some(true)).then(|| sentence.to_owned());
    }
    let has_pipelines = found.builds_access_level.as_deref() != Some("disabled");
    let sentence = "\"Pipelines must succeed\" is off in the project, so GitLab merges a batch at once if its pipeline has not started yet, \
         and the result of the pipeline comes too late; turn it on. For a project without CI, set required_checks to an empty list \
         (`--no-checks`).";
    (has_pipelines && found.only_allow_merge_if_pipeline_succeeds == Some(false)).then(|| sentence.to_owned())
}

/// Our user's highest role in the project; `None` if GitLab does not say.
fn level_of(found: &Project) -> Option<u64> {
    let permissions = found.permissions.as_ref()?;
    [&permissions.project_access, &permissions.group_access].into_iter().flatten().map(|access| access.access_level).max()
}

fn of_branch(branch: &Branch, found: &Project, project: &ProjectRef) -> Option<String> {
    let level = level_of(found)?;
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

/// Makes the reads of a round once: a token may see the project but not its files or pipelines.
async fn unreadable(client: &Client, project: &ProjectRef, head: &str) -> Result<Vec<String>, ForgeError> {
    let any = [PathQuery { path: ".gitlab-ci.yml".to_owned(), hash: false }];
    let files = files::existing_paths(client, project, head, &any).await.map(drop);
    let pipelines = pipelines::target_health(client, project, head).await.map(drop);
    let mut problems = Vec::new();
    for (what, answer) in [("files", files), ("pipelines", pipelines)] {
        match answer {
            Ok(()) => {}
            Err(error) if error.is_transient() => return Err(error),
            Err(error) => problems.push(format!("Muster's token cannot read the {what} of the project, which each round needs: {error}.")),
        }
    }
    Ok(problems)
}

/// Some instances hide their version.
async fn too_old(client: &Client) -> Result<Option<String>, ForgeError> {
    let reply = match client.get("read the version", "version").await {
        Ok(reply) if reply.is_success() => reply,
        Ok(_) | Err(ForgeError::Unauthorized { .. }) => return Ok(None),
        Err(error) => return Err(error),
    };
    let Version { version } = reply.parse()?;
    let major = version.split('.').next().and_then(|major| major.parse::<u64>().ok());
    Ok(major
        .filter(|major| *major < OLDEST_MAJOR)
        .map(|_| format!("GitLab {version} is older than {OLDEST_MAJOR}.0, the oldest version that Muster supports; upgrade GitLab.")))
}
