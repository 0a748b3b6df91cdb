//! Branches: the head of the target, and the removal of our own.

use super::reply::Reply;
use super::repository::Repository;
use super::route::{encoded, of_project};
use super::wire::Branch;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};

impl Repository<'_> {
    pub async fn target_head(&self) -> ForgeResult<String> {
        match self.branch(&self.project.target_branch).await? {
            Some(branch) => Ok(branch.commit.id),
            None => Err(ForgeError::NotFound { what: format!("branch {} of project {}", self.project.target_branch, self.project.path) }),
        }
    }

    /// Git takes the short name for a tag, if there is one with that name.
    pub fn target_ref(&self) -> String {
        format!("refs/heads/{}", self.project.target_branch)
    }

    /// `None` where the project has no such branch, or does not show it yet.
    pub async fn branch(&self, name: &str) -> ForgeResult<Option<Branch>> {
        self.found(&self.get("read a branch", &route_of(name)).await?)
    }

    pub async fn delete_branch(&self, name: &str) -> ForgeResult<()> {
        let reply = self.gitlab.client.delete("delete a branch", &of_project(self.project, &route_of(name))).await?;
        match reply.status {
            200..300 => Ok(()),
            404 if reply.misses_project() => Err(unknown_project(self.project)),
            404 => Ok(()),
            _ => Err(reply.unexpected()),
        }
    }
}

pub(super) fn unknown_project(project: &ProjectRef) -> ForgeError {
    ForgeError::NotFound { what: format!("project {} (or Muster's token may not see it)", project.path) }
}

/// The error for a 404: the project is unknown, or something in it that must exist.
pub(super) fn missing(reply: &Reply, project: &ProjectRef, what: &str) -> ForgeError {
    if reply.misses_project() {
        return unknown_project(project);
    }
    ForgeError::NotFound { what: format!("{what} in project {}", project.path) }
}

fn route_of(name: &str) -> String {
    format!("repository/branches/{}", encoded(name))
}
