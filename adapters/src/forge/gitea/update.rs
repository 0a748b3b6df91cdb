//! Brings the branch of a pull request up to date, as the button "Update branch" does.

use serde_json::json;

use super::repository::Repository;
use super::wire::{FAST_FORWARD_ONLY, Pull};
use crate::forge::{ForgeError, ForgeResult, Update};

impl Repository<'_> {
    pub async fn update_branch(&self, number: u64, head_sha: &str) -> ForgeResult<Update> {
        let is_linear = self.settings.rebases() || self.settings.merge_style() == Some(FAST_FORWARD_ONLY);
        let route = self.route(&format!("pulls/{number}/update?style={}", if is_linear { "rebase" } else { "merge" }));
        let reason = match self.gitea.client.post("update the branch", &route, &json!({})).await {
            Ok(reply) if reply.is_success() => return Ok(Update::Started),
            Ok(reply) => Ok(reply.text()),
            Err(ForgeError::Unauthorized { detail, .. }) => Ok(detail),
            Err(error) => Err(error),
        };
        // Gitea also refuses if another call has just updated the branch.
        let pull: Option<Pull> = self.find("read the pull request", &format!("pulls/{number}")).await?;
        if pull.is_some_and(|pull| pull.head.sha != head_sha) {
            return Ok(Update::Started);
        }
        reason.map(|reason| Update::Refused { reason })
    }
}
