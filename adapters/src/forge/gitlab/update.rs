//! Brings the branch of a merge request up to date, as the button "Rebase" does. GitLab does that in the background.

use serde_json::json;

use super::repository::Repository;
use crate::forge::{ForgeError, ForgeResult, Update};

impl Repository<'_> {
    /// The route takes no head. It leaves a branch as it is, if that is up to date.
    pub async fn update_branch(&self, iid: u64) -> ForgeResult<Update> {
        match self.put("rebase the branch", &format!("merge_requests/{iid}/rebase"), &json!({})).await {
            // 409: a rebase runs already.
            Ok(reply) if reply.is_success() || reply.status == 409 => Ok(Update::Started),
            Ok(reply) => Ok(Update::Refused { reason: reply.text() }),
            Err(ForgeError::Unauthorized { detail, .. }) => Ok(Update::Refused { reason: detail }),
            Err(error) => Err(error),
        }
    }
}
