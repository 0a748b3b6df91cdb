//! One project on GitLab: its settings, and the calls below its route.

use serde::de::DeserializeOwned;
use serde::{Deserialize, Serialize};

use super::GitLab;
use super::branches::{missing, unknown_project};
use super::reply::Reply;
use super::route::of_project;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};

#[derive(Debug, Deserialize)]
pub(super) struct Settings {
    pub id: u64,
    pub archived: Option<bool>,
    pub repository_object_format: Option<String>,
    pub squash_option: Option<String>,
    pub merge_method: Option<String>,
    pub merge_trains_enabled: Option<bool>,
    pub only_allow_merge_if_pipeline_succeeds: Option<bool>,
    pub allow_merge_on_skipped_pipeline: Option<bool>,
    pub merge_requests_access_level: Option<String>,
    pub ci_config_path: Option<String>,
    builds_access_level: Option<String>,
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

impl Settings {
    /// With CI/CD disabled, no pipeline ever appears.
    pub fn has_pipelines(&self) -> bool {
        self.builds_access_level.as_deref() != Some("disabled")
    }

    /// Our user's highest role in the project; `None` if GitLab does not say.
    pub fn level(&self) -> Option<u64> {
        let permissions = self.permissions.as_ref()?;
        [&permissions.project_access, &permissions.group_access].into_iter().flatten().map(|access| access.access_level).max()
    }
}

pub(super) struct Repository<'g> {
    pub gitlab: &'g GitLab,
    pub project: &'g ProjectRef,
}

impl GitLab {
    pub(super) fn repository<'g>(&'g self, project: &'g ProjectRef) -> Repository<'g> {
        Repository { gitlab: self, project }
    }
}

impl Repository<'_> {
    pub async fn get(&self, call: &'static str, rest: &str) -> ForgeResult<Reply> {
        self.gitlab.client.get(call, &of_project(self.project, rest)).await
    }

    pub async fn post(&self, call: &'static str, rest: &str, body: &impl Serialize) -> ForgeResult<Reply> {
        self.gitlab.client.post(call, &of_project(self.project, rest), body).await
    }

    pub async fn put(&self, call: &'static str, rest: &str, body: &impl Serialize) -> ForgeResult<Reply> {
        self.gitlab.client.put(call, &of_project(self.project, rest), body).await
    }

    /// `None`: the project exists, and does not have it or does not show it yet.
    pub fn found<T: DeserializeOwned>(&self, reply: &Reply) -> ForgeResult<Option<T>> {
        match reply.status {
            200 => reply.parse().map(Some),
            404 if reply.misses_project() => Err(unknown_project(self.project)),
            404 => Ok(None),
            _ => Err(reply.unexpected()),
        }
    }

    /// The answer about `what`, which must exist.
    pub fn required<T: DeserializeOwned>(&self, reply: &Reply, what: &str) -> ForgeResult<T> {
        self.found(reply)?.ok_or_else(|| missing(reply, self.project, what))
    }

    /// The error for an answer to a write of `what`, if the caller has no rule for it.
    pub fn write_error(&self, reply: &Reply, what: &str) -> ForgeError {
        match reply.status {
            404 => missing(reply, self.project, what),
            // "Resource lock": another client writes to it for a moment.
            409 => ForgeError::Busy { detail: reply.text() },
            _ => reply.unexpected(),
        }
    }

    pub async fn settings(&self) -> ForgeResult<Settings> {
        self.found(&self.get("read the project", "").await?)?.ok_or_else(|| unknown_project(self.project))
    }
}

/// `None`: this GitLab does not have it, or our token may not read it.
pub(super) fn if_readable<T: DeserializeOwned>(answer: ForgeResult<Reply>) -> ForgeResult<Option<T>> {
    match answer {
        Ok(reply) if reply.is_success() => reply.parse(),
        Ok(_) | Err(ForgeError::Unauthorized { .. }) => Ok(None),
        Err(error) => Err(error),
    }
}
