//! Finds the pull requests that have merged lately, and says who has opened one.

use model::moment::Moment;
use serde::Deserialize;

use super::repository::{Repository, parsed};
use super::wire::{Pull, User};
use crate::forge::{ForgeResult, MergedBranch};

/// Gitea asks Git about each listed pull request, so a long page is slow.
const PAGE_SIZE: usize = 10;

#[derive(Deserialize)]
struct Authored {
    user: Option<User>,
}

impl Repository<'_> {
    pub async fn merged_since(&self, since: Moment) -> ForgeResult<Vec<MergedBranch>> {
        let size = self.gitea.page_size().await?.clamp(1, PAGE_SIZE);
        let is_old = |pull: &Pull| pull.updated_at.as_deref().and_then(|time| Moment::parse(time).ok()).is_some_and(|time| time < since);
        let mut merged = Vec::new();
        for page in 1_u32.. {
            let route = format!("pulls?state=closed&sort=recentupdate&limit={size}&page={page}");
            // Forgejo lists a pull request that it cannot load as null.
            let pulls: Option<Option<Vec<Option<Pull>>>> = self.find("list closed pull requests", &route).await?;
            let pulls = pulls.flatten().unwrap_or_default();
            let is_last = pulls.len() < size || pulls.iter().flatten().any(is_old);

            let ours = pulls.into_iter().flatten().filter(|pull| pull.merged && pull.base.label == self.target_branch);
            merged.extend(ours.filter_map(|pull| Some(MergedBranch { name: pull.head.label, commit: pull.merge_commit_sha? })));
            if is_last {
                break;
            }
        }
        Ok(merged)
    }

    /// The token may not read its own user. But it may search for the pull requests of that user, and each names its author.
    pub async fn has_opened(&self, number: u64) -> ForgeResult<bool> {
        let search = "repos/issues/search?type=pulls&state=all&created=true&limit=1";
        let own: Option<Vec<Authored>> = parsed(&self.gitea.client.get("search our pull requests", search).await?)?;
        let Some(us) = own.into_iter().flatten().find_map(|pull| pull.user) else { return Ok(false) };

        let pull: Option<Authored> = self.find("read the pull request", &format!("pulls/{number}")).await?;
        Ok(pull.and_then(|pull| pull.user) == Some(us))
    }
}
