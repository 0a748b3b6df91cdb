//! The comments of pull requests.

use serde_json::{Value, json};

use super::server::{StatusAndBody, text};
use super::world::{SOME_TIME, World};

impl World {
    fn comment(&self, at: usize) -> Value {
        let url = &self.url;
        json!({
            "id": at + 1, "node_id": "comment", "url": url, "html_url": url, "issue_url": url, "body": self.comments[at].1, "user": null,
            "created_at": SOME_TIME, "updated_at": SOME_TIME, "author_association": "MEMBER",
        })
    }

    pub(super) fn list_comments(&self, number: usize) -> StatusAndBody {
        (200, (0..self.comments.len()).filter(|at| self.comments[*at].0 == number).map(|at| self.comment(at)).collect())
    }

    pub(super) fn add_comment(&mut self, number: usize, body: &Value) -> StatusAndBody {
        self.comments.push((number, text(&body["body"]).to_owned()));
        (201, self.comment(self.comments.len() - 1))
    }

    pub(super) fn change_comment(&mut self, at: usize, body: &Value) -> StatusAndBody {
        text(&body["body"]).clone_into(&mut self.comments[at].1);
        (200, self.comment(at))
    }
}
