//! One repository on Gitea: its name, its settings, and the reads below its route.

use std::sync::Arc;

use serde::Deserialize;
use serde::de::DeserializeOwned;

use super::Gitea;
use super::wire::{Branch, Settings};
use crate::forge::http::encoding::encoded_path;
use crate::forge::http::reply::Reply;
use crate::forge::remembered::NAME_IS_TAKEN;
use crate::forge::{ForgeError, ForgeResult, ProjectRef};

/// Most pages of one list.
const PAGES_MAX: usize = 200;

pub(super) struct Repository<'g> {
    pub gitea: &'g Gitea,
    pub settings: Arc<Settings>,
    pub target_branch: &'g str,
    pub project: &'g ProjectRef,
}

impl Gitea {
    pub(super) async fn repository<'g>(&'g self, project: &'g ProjectRef) -> ForgeResult<Repository<'g>> {
        let settings = self.repositories.get_or_read(project, self.settings(project)).await?;
        Ok(Repository { gitea: self, settings, target_branch: &project.target_branch, project })
    }

    pub(super) fn repository_as_last_read<'g>(&'g self, project: &'g ProjectRef) -> Option<Repository<'g>> {
        let settings = self.repositories.outdated(project)?;
        Some(Repository { gitea: self, settings, target_branch: &project.target_branch, project })
    }

    pub(super) async fn recent_repository<'g>(&'g self, project: &'g ProjectRef) -> ForgeResult<Repository<'g>> {
        self.repositories.forget_unless_recent(project);
        self.repository(project).await
    }

    /// The name and the stored number must mean the same repository. The number alone could come from another server.
    async fn settings(&self, project: &ProjectRef) -> ForgeResult<Settings> {
        const CALL: &str = "read the repository";
        let unknown = |more: &str| ForgeError::NotFound { what: format!("the repository {}{more}", project.path) };
        if project.path.split('/').count() != 2 {
            return Err(unknown(": on Gitea a name has the form owner/repository"));
        }
        let reply = match (self.client.get(CALL, &format!("repos/{}", encoded_path(&project.path))).await, project.id) {
            // The client reports the redirect after a rename in this way.
            (Err(ForgeError::NotFound { .. }), Some(id)) => self.client.get(CALL, &format!("repositories/{id}")).await?,
            (reply, _) => reply?,
        };
        let settings: Settings = parsed(&reply)?.ok_or_else(|| unknown(", or Muster's user may not see it"))?;
        match project.id {
            Some(id) if id != settings.id => Err(unknown(&format!(" with the number {id}: {NAME_IS_TAKEN}"))),
            _ => Ok(settings),
        }
    }

    pub(super) async fn page_size(&self) -> ForgeResult<usize> {
        #[derive(Deserialize)]
        struct Limits {
            max_response_items: usize,
        }
        let read = async || {
            let reply = self.client.get("read the API's limits", "settings/api").await?;
            Ok(parsed::<Limits>(&reply)?.ok_or_else(|| reply.unexpected())?.max_response_items.clamp(1, 50))
        };
        self.page_size.get_or_try_init(read).await.copied()
    }
}

impl Repository<'_> {
    pub fn route(&self, rest: &str) -> String {
        format!("repos/{}/{rest}", encoded_path(&self.settings.full_name))
    }

    pub async fn get(&self, call: &'static str, rest: &str) -> ForgeResult<Reply> {
        match self.gitea.client.get(call, &self.route(rest)).await {
            Err(ForgeError::NotFound { .. }) => {
                self.gitea.repositories.forget();
                Err(ForgeError::Busy { detail: format!("the repository {} was just renamed", self.settings.full_name) })
            }
            reply => reply,
        }
    }

    /// `None`: Gitea does not know it.
    pub async fn find<T: DeserializeOwned>(&self, call: &'static str, rest: &str) -> ForgeResult<Option<T>> {
        parsed(&self.get(call, rest).await?)
    }

    /// All items of a list. Some lists name no next page, so the list ends with the first page that has fewer than `full` items.
    pub async fn list<P: DeserializeOwned, T>(
        &self,
        call: &'static str,
        rest: &str,
        full: usize,
        items: fn(P) -> Option<Vec<T>>,
    ) -> ForgeResult<Vec<T>> {
        let size = self.gitea.page_size().await?;
        let mut all = Vec::new();
        let joint = if rest.contains('?') { '&' } else { '?' };
        for page in 1..=PAGES_MAX {
            let reply = self.get(call, &format!("{rest}{joint}limit={size}&page={page}")).await?;
            let found = items(parsed(&reply)?.ok_or_else(|| reply.unexpected())?).unwrap_or_default();
            let is_last = found.len() < full;
            all.extend(found);
            if is_last {
                return Ok(all);
            }
        }
        Err(ForgeError::Unexpected { call, status: 200, detail: format!("the list has more than {PAGES_MAX} pages") })
    }

    pub async fn branch(&self, name: &str) -> ForgeResult<Option<Branch>> {
        let reply = self.get("read a branch", &format!("branches/{}", encoded_path(name))).await?;
        if reply.is_success() && reply.body.is_empty() {
            let detail =
                format!("Gitea cannot show the branch {name}; if its newest commit is dated after the year 9999, push another commit");
            return Err(ForgeError::Unexpected { call: reply.call, status: reply.status, detail });
        }
        parsed(&reply)
    }

    pub async fn target(&self) -> ForgeResult<Branch> {
        let branch = self.branch(self.target_branch).await?.ok_or_else(|| self.lacks(&format!("branch {}", self.target_branch)))?;
        let partition_checks = self.project.required_checks.is_some().then(|| self.project.named_checks().to_vec());
        Ok(Branch { partition_checks, ..branch })
    }

    pub fn lacks(&self, what: &str) -> ForgeError {
        ForgeError::NotFound { what: format!("{what} of {}", self.settings.full_name) }
    }
}

/// `None`: the status is 404.
pub(super) fn parsed<T: DeserializeOwned>(reply: &Reply) -> ForgeResult<Option<T>> {
    match reply.status {
        200..300 => reply.parse().map(Some),
        404 => Ok(None),
        _ => Err(reply.unexpected()),
    }
}

/// The error for an answer to a write, if the caller has no rule for it.
pub(super) fn write_error(reply: &Reply) -> ForgeError {
    match reply.status {
        // The repository is archived.
        423 => ForgeError::Refused { detail: reply.text() },
        _ => reply.unexpected(),
    }
}
