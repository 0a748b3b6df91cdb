//! Writes Muster's comment on a pull request.

use std::convert::identity;

use reqwest::Method;
use serde::Deserialize;
use serde_json::json;

use super::repository::Repository;
use crate::forge::{Comment, ForgeResult};

#[derive(Deserialize)]
struct Written {
    id: u64,
    #[serde(default)]
    body: String,
}

impl Repository<'_> {
    pub async fn ensure_comment(&self, number: u64, comment: &Comment) -> ForgeResult<()> {
        let route = format!("issues/{number}/comments");
        let all: Vec<Written> = self.all("list comments", &route, identity).await?;
        let (method, route) = match all.iter().find(|one| one.body.contains(&comment.mark)) {
            Some(known) if known.body == comment.text => return Ok(()),
            Some(known) => (Method::PATCH, format!("issues/comments/{}", known.id)),
            None => (Method::POST, route),
        };
        let reply = self.call("write the comment", method, &route, Some(&json!({ "body": comment.text }))).await?;
        if reply.is_success() { Ok(()) } else { Err(reply.unexpected()) }
    }
}
