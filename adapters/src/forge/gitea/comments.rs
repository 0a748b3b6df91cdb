//! Writes Muster's comment on a pull request.

use std::convert::identity;

use serde::Deserialize;
use serde_json::json;

use super::repository::{Repository, write_error};
use crate::forge::{Comment, ForgeError, ForgeResult};

const WRITE: &str = "write the comment";

#[derive(Deserialize)]
struct Written {
    id: u64,
    body: String,
}

impl Repository<'_> {
    pub async fn ensure_comment(&self, number: u64, comment: &Comment) -> ForgeResult<()> {
        let route = format!("issues/{number}/comments");
        let body = json!({ "body": comment.text });
        let all: Vec<Written> = self.find("list comments", &route).await?.unwrap_or_default();
        let answer = match all.iter().find(|one| one.body.contains(&comment.mark)) {
            Some(known) if known.body == comment.text => return Ok(()),
            Some(known) => self.gitea.client.patch(WRITE, &self.route(&format!("issues/comments/{}", known.id)), &body).await,
            None => self.gitea.client.post(WRITE, &self.route(&route), &body).await,
        };
        match answer {
            Ok(reply) if reply.is_success() => Ok(()),
            Ok(reply) => Err(write_error(&reply)),
            Err(ForgeError::Unauthorized { .. }) => self.ensure_review(number, comment).await,
            Err(error) => Err(error),
        }
    }

    /// A token without the scope `write:issue` can write the text as a review. It cannot change that text, so a new text is a new review.
    async fn ensure_review(&self, number: u64, comment: &Comment) -> ForgeResult<()> {
        let route = format!("pulls/{number}/reviews");
        let all: Vec<Written> = self.list("list reviews", &route, 1, identity).await?;
        if all.iter().any(|one| one.body == comment.text) {
            return Ok(());
        }
        let reply = self.gitea.client.post(WRITE, &self.route(&route), &json!({ "event": "COMMENT", "body": comment.text })).await?;
        if reply.is_success() { Ok(()) } else { Err(write_error(&reply)) }
    }
}
