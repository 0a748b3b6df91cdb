//! The routes below a repository.

use anyhow::Result;
use serde_json::{Value, json};

use super::git_data::Listing;
use super::server::{Call, StatusAndBody, not_found, refused, text};
use super::world::{BOT, SOME_TIME, World};

impl World {
    pub(super) async fn rest(&mut self, call: &Call, route: &str) -> Result<StatusAndBody> {
        let parts: Vec<&str> = route.split('/').collect();
        let body = &call.body;
        Ok(match (call.method.as_str(), parts.as_slice()) {
            ("GET", ["git", "ref", "heads", branch @ ..]) => self.reference(200, &branch.join("/")).await?,
            ("POST", ["git", "refs"]) => self.make_reference(text(&body["ref"]), text(&body["sha"])).await?,
            ("DELETE", ["git", "refs", "heads", branch @ ..]) => match self.repo.branch(&branch.join("/")).await? {
                Some(_) => self.delete_branch(&branch.join("/"), BOT).await.map(|()| (204, Value::Null))?,
                None => refused(422, "Reference does not exist"),
            },
            ("GET", ["git", "blobs", id]) => self.blob(id).await?,
            ("POST", ["git", "blobs"]) => {
                let ids = self.repo.write_blobs(&[text(&body["content"]).into()]).await?;
                (201, json!({ "sha": ids[0], "url": self.url }))
            }
            ("GET", ["git", "trees", id]) => {
                let listing = if call.query.contains_key("recursive") { Listing::Recursive } else { Listing::Flat };
                self.tree(200, id, listing).await?
            }
            ("POST", ["git", "trees"]) => self.make_tree(body).await?,
            ("GET", ["git", "commits", id]) => self.git_commit(200, id).await?,
            ("POST", ["git", "commits"]) => {
                let parents: Vec<&str> = body["parents"].as_array().into_iter().flatten().map(text).collect();
                self.git_commit(201, &self.commit(BOT, text(&body["tree"]), &parents, text(&body["message"])).await?).await?
            }
            ("GET", ["commits"]) => self.ancestors(call).await,
            ("GET", ["compare", range]) => self.compare(range, call).await?,
            ("GET", ["branches", "main", "protection", "required_status_checks"]) => match self.protection_is_strict {
                Some(strict) => {
                    let url = &self.url;
                    let contexts = &self.protected_checks;
                    (200, json!({ "url": url, "strict": strict, "contexts": contexts, "checks": [], "contexts_url": url }))
                }
                None => refused(403, "Resource not accessible by integration"),
            },
            ("GET", ["branches", branch @ ..]) => self.branch(&branch.join("/")).await?,
            ("GET", ["rules", ..]) if self.is_on_free_plan => {
                refused(403, "Upgrade to GitHub Pro or make this repository public to enable this feature.")
            }
            ("GET", ["rules", "branches", branch @ ..]) => (200, json!(self.rules_of(&branch.join("/")))),
            ("GET", ["rulesets", "1"]) => {
                let bypass = if self.can_bypass { "always" } else { "never" };
                (200, json!({ "id": 1, "name": "main", "source": self.name, "enforcement": "active", "current_user_can_bypass": bypass }))
            }
            ("GET", ["pulls", number]) => match self.pulls.get_mut(index(number)) {
                Some(pull) => {
                    pull.is_checked = true;
                    (200, json!({ "number": index(number) + 1 }))
                }
                None => not_found(),
            },
            ("PUT", ["pulls", number, "merge"]) if index(number) < self.pulls.len() => self.merge(index(number), body).await?,
            ("PUT", ["pulls", number, "update-branch"]) if index(number) < self.pulls.len() => {
                self.update_branch(index(number), body).await?
            }
            ("GET", ["issues", number, "comments"]) if index(number) < self.pulls.len() => self.list_comments(index(number) + 1),
            ("POST", ["issues", number, "comments"]) if index(number) < self.pulls.len() => self.add_comment(index(number) + 1, body),
            ("PATCH", ["issues", "comments", id]) if index(id) < self.comments.len() => self.change_comment(index(id), body),
            ("POST", ["issues", number, "labels"]) if index(number) < self.pulls.len() => self.add_labels(index(number), body),
            ("POST", ["pulls", number, "requested_reviewers"]) if index(number) < self.pulls.len() => {
                self.request_reviewers(index(number), body)
            }
            ("GET", ["actions", "jobs", job, "logs"]) if index(job) < self.checks.len() => (302, Value::Null),
            (method, ["actions", "runs", run, action]) if index(run) < self.checks.len() => self.run(index(run), method, action),
            _ => not_found(),
        })
    }

    async fn branch(&self, name: &str) -> Result<StatusAndBody> {
        let Some(head) = self.repo.branch(name).await? else { return Ok(not_found()) };
        let url = &self.url;
        let contexts = if name == "main" { self.protected_checks.clone() } else { Vec::new() };
        let checks: Vec<Value> = contexts.iter().map(|name| json!({ "context": name, "app_id": null })).collect();
        let level = if contexts.is_empty() { "off" } else { "non_admins" };
        let required = json!({ "enforcement_level": level, "contexts": contexts, "checks": checks });
        let branch = json!({
            "name": name, "commit": self.commits(&["-1", &head]).await?.pop(), "_links": { "html": url, "self": url },
            "protected": name == "main", "protection": { "enabled": !contexts.is_empty(), "required_status_checks": required },
            "protection_url": url,
        });
        Ok((200, branch))
    }

    /// A run has the number of its first job.
    fn run(&mut self, first: usize, method: &str, action: &str) -> StatusAndBody {
        let url = &self.url;
        let commit = self.checks[first].commit.clone();
        let mut jobs: Vec<_> = self.checks.iter_mut().enumerate().filter(|(_, check)| check.commit == commit).collect();
        let is_running = jobs.iter().any(|(_, check)| check.result.is_none());
        match (method, action) {
            ("GET", "jobs") => {
                let view = |(at, check): &(usize, &mut super::Check)| {
                    let status = if check.result.is_some() { "completed" } else { "in_progress" };
                    let conclusion = check.result.map(str::to_lowercase);
                    let step = json!({ "name": "Run the tests", "number": 2, "status": status, "conclusion": conclusion });
                    let steps = if check.has_steps { vec![step] } else { Vec::new() };
                    json!({
                        "id": at + 1, "run_id": first + 1, "run_url": url, "run_attempt": check.attempt, "node_id": "job", "head_sha": commit,
                        "url": url, "html_url": url, "status": status, "conclusion": conclusion, "created_at": SOME_TIME, "started_at": SOME_TIME,
                        "completed_at": null, "name": check.name, "steps": steps, "check_run_url": url, "labels": [], "runner_id": null,
                        "runner_name": null, "runner_group_id": null, "runner_group_name": null, "workflow_name": "CI", "head_branch": null,
                    })
                };
                (200, json!({ "total_count": jobs.len(), "jobs": jobs.iter().map(view).collect::<Vec<_>>() }))
            }
            ("POST", "rerun-failed-jobs") if is_running => refused(403, "This workflow is already running"),
            ("POST", "rerun-failed-jobs") => {
                // A skipped job keeps its result until the jobs that it needs have ended.
                for (_, check) in jobs.iter_mut().filter(|(_, check)| check.result != Some("SKIPPED")) {
                    check.result = None;
                    check.attempt += 1;
                }
                (201, json!({}))
            }
            ("POST", "cancel") if is_running => {
                for (_, check) in &mut jobs {
                    check.result.get_or_insert("CANCELLED");
                }
                (202, json!({}))
            }
            ("POST", "cancel") => refused(409, "Cannot cancel a workflow run that is completed."),
            _ => not_found(),
        }
    }
}

/// The place in a list of the object with this number. A wrong number gives a place that no list has.
pub(super) fn index(number: &str) -> usize {
    number.parse::<usize>().unwrap_or(0).wrapping_sub(1)
}
