//! Writes Muster's comment on a merge request.

use serde::Deserialize;
use serde_json::json;

use super::repository::Repository;
use crate::forge::{Comment, ForgeResult};

#[derive(Deserialize)]
struct Note {
    id: u64,
    body: String,
}

impl Repository<'_> {
    /// It searches the hundred newest notes.
    pub async fn ensure_comment(&self, iid: u64, comment: &Comment) -> ForgeResult<()> {
        let route = format!("merge_requests/{iid}/notes");
        let what = format!("merge request !{iid}");
        let body = json!({ "body": comment.text });
        let notes: Vec<Note> = self.required(&self.get("list comments", &format!("{route}?per_page=100")).await?, &what)?;
        let reply = match notes.iter().find(|note| note.body.contains(&comment.mark)) {
            Some(known) if known.body == comment.text => return Ok(()),
            Some(known) => self.put("write the comment", &format!("{route}/{}", known.id), &body).await?,
            None => self.post("write the comment", &route, &body).await?,
        };
        if reply.is_success() { Ok(()) } else { Err(self.write_error(&reply, &what)) }
    }
}
