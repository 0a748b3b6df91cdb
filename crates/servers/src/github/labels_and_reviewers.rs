//! Labels and requested reviewers of pull requests.

use serde_json::{Value, json};

use super::server::{StatusAndBody, refused, text};
use super::world::{PERSON, TEAM, World};

fn names(list: &Value) -> Vec<String> {
    list.as_array().into_iter().flatten().map(|name| text(name).to_owned()).collect()
}

fn add(list: &mut Vec<String>, more: Vec<String>) {
    for name in more {
        if !list.contains(&name) {
            list.push(name);
        }
    }
}

impl World {
    /// GitHub creates a label that the repository does not have.
    pub(super) fn add_labels(&mut self, at: usize, body: &Value) -> StatusAndBody {
        add(&mut self.pulls[at].labels, names(&body["labels"]));
        (200, self.pulls[at].labels.iter().map(|name| json!({ "name": name })).collect())
    }

    /// One name without access refuses the whole call.
    pub(super) fn request_reviewers(&mut self, at: usize, body: &Value) -> StatusAndBody {
        let accounts = names(&body["reviewers"]);
        let teams = names(&body["team_reviewers"]);
        if accounts.iter().any(|name| name != PERSON) || teams.iter().any(|name| name != TEAM) {
            return refused(422, "Reviews may only be requested from collaborators.");
        }
        add(&mut self.pulls[at].reviewers, [accounts, teams].concat());
        (201, json!({ "number": at + 1 }))
    }
}
