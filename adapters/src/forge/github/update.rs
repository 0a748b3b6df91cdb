//! Brings the branch of a pull request up to date, as the button "Update branch" does.

use reqwest::Method;
use serde_json::json;

use super::calls::says;
use super::repository::Repository;
use crate::forge::{ForgeError, ForgeResult, Update};

impl Repository<'_> {
    pub async fn update_branch(&self, number: u64, head_sha: &str) -> ForgeResult<Update> {
        let route = format!("pulls/{number}/update-branch");
        let body = json!({ "expected_head_sha": head_sha });
        match self.call("update the branch", Method::PUT, &route, Some(&body)).await {
            // The second answer means that the branch has a new head already.
            Ok(reply) if reply.is_success() || says(&reply.text(), &["expected head"]) => Ok(Update::Started),
            Ok(reply) if reply.status == 422 => Ok(Update::Refused { reason: reply.text() }),
            Ok(reply) => Err(reply.unexpected()),
            Err(ForgeError::Unauthorized { detail, .. } | ForgeError::Refused { detail }) => Ok(Update::Refused { reason: detail }),
            Err(error) => Err(error),
        }
    }
}
