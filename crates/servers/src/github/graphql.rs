//! Answers the adapter's GraphQL operations by their names. The check of the record shows that each answer fits its query.

use std::collections::BTreeMap;

use anyhow::{Result, bail};
use serde_json::{Map, Value, json};

use super::rest::index;
use super::server::{Call, text};
use super::world::{BOT, PROJECT, Pull, SOME_TIME, World};

/// Fewer than a call asks for, so that tests meet several pages.
const PAGE_SIZE: usize = 2;

fn error(kind: &str, path: &[&str], message: &str) -> Value {
    json!({ "type": kind, "path": path, "message": message })
}

fn page(all: &[Value], after: &Value) -> Value {
    let start = text(after).parse().unwrap_or(0);
    let nodes: Vec<&Value> = all.iter().skip(start).take(PAGE_SIZE).collect();
    let end = start + PAGE_SIZE;
    json!({ "pageInfo": { "hasNextPage": end < all.len(), "endCursor": end.to_string() }, "nodes": nodes })
}

impl World {
    pub(super) async fn graphql(&mut self, call: &Call) -> Result<Value> {
        let variables = &call.body["variables"];
        let mut errors = Vec::new();
        let name = format!("{}/{}", text(&variables["owner"]), text(&variables["name"]));
        let (field, data) = if call.operation().starts_with("mutation") {
            let field = text(&call.body["query"]).split(['{', '(']).nth(2).unwrap_or_default().trim();
            let done = self.mutate(field, &variables["input"]).await?;
            errors.extend(done.as_ref().err().map(|message| error("UNPROCESSABLE", &[field], message)));
            (field, done.unwrap_or_default())
        } else if self.is_hidden || ![self.name, PROJECT].contains(&name.as_str()) {
            errors.push(error("NOT_FOUND", &["repository"], &format!("Could not resolve to a Repository with the name '{name}'.")));
            ("repository", Value::Null)
        } else {
            ("repository", self.query(call, variables, &mut errors).await?)
        };
        Ok(if errors.is_empty() { json!({ "data": { field: data } }) } else { json!({ "data": { field: data }, "errors": errors }) })
    }

    async fn query(&self, call: &Call, variables: &Value, errors: &mut Vec<Value>) -> Result<Value> {
        Ok(match call.operation() {
            "query Settings" => {
                let mut settings = self.settings.clone();
                settings["id"] = json!("repository");
                settings["nameWithOwner"] = json!(self.name);
                settings["mergeQueue"] = json!(self.has_queue(text(&variables["branch"])).then(|| json!({ "id": "queue" })));
                settings
            }
            "query Files" => json!({ "object": self.files(variables, text(&call.body["query"]).contains("{ text }"), errors).await? }),
            operation @ ("query Checks" | "query Output") => {
                let view = if operation == "query Checks" { Self::check_view } else { Self::output_view };
                json!({ "object": { "statusCheckRollup": self.rollup(text(&variables["commit"]), &variables["after"], view) } })
            }
            "query Suites" => json!({ "object": self.suites(variables) }),
            "query Pulls" => {
                let is_asked = |pull: &Pull| {
                    (variables["states"].is_null() || pull.is_open()) && variables["head"].as_str().is_none_or(|head| head == pull.branch)
                };
                let nodes: Vec<Value> = (0..self.pulls.len()).filter(|at| is_asked(&self.pulls[*at])).map(|at| self.listed(at)).collect();
                json!({ "pullRequests": page(&nodes, &variables["after"]) })
            }
            "query Merged" => {
                let view = |pull: &Pull| {
                    Some(json!({ "headRefName": pull.branch, "updatedAt": SOME_TIME, "mergeCommit": { "oid": pull.merged_as.as_ref()? } }))
                };
                let nodes: Vec<Value> =
                    self.pulls.iter().rev().filter(|pull| pull.base == text(&variables["base"])).filter_map(view).collect();
                json!({ "pullRequests": page(&nodes, &variables["after"]) })
            }
            "query RecentHeads" => {
                let nodes: Vec<Value> = self.pulls.iter().rev().take(5).map(|pull| json!({ "headRefOid": pull.head })).collect();
                json!({ "pullRequests": { "nodes": nodes } })
            }
            "query Pull" => match index(&variables["number"].to_string()) {
                at if at < self.pulls.len() => {
                    let mut pull = self.pull_view(at).await?;
                    if variables["withChecks"] == true {
                        let head = &self.pulls[at].head;
                        let commit = json!({ "oid": head, "statusCheckRollup": self.rollup(head, &Value::Null, Self::check_view) });
                        pull["commits"] = json!({ "nodes": [{ "commit": commit }] });
                    }
                    json!({ "pullRequest": pull })
                }
                _ => {
                    errors.push(error("NOT_FOUND", &["repository", "pullRequest"], "Could not resolve to a PullRequest with this number."));
                    json!({ "pullRequest": null })
                }
            },
            other => bail!("the stand-in has no {other}"),
        })
    }

    /// `None`: the commit has no check.
    fn rollup(&self, commit: &str, after: &Value, view: fn(&Self, usize) -> Value) -> Option<Value> {
        let of_commit = self.checks.iter().enumerate().filter(|(_, check)| check.commit == commit && check.event != "workflow_dispatch");
        let nodes: Vec<Value> = of_commit.map(|(at, _)| view(self, at)).collect();
        (!nodes.is_empty()).then(|| json!({ "contexts": page(&nodes, after) }))
    }

    /// The jobs of one event and branch are one suite.
    fn suites(&self, variables: &Value) -> Value {
        let mut contexts = Vec::new();
        let mut runs: BTreeMap<(&str, Option<&str>), Vec<Value>> = BTreeMap::new();
        for (at, check) in self.checks.iter().enumerate().filter(|(_, check)| variables["commit"] == check.commit) {
            if check.is_status {
                let state = check.result.unwrap_or("PENDING");
                let description = check.message.map(|(_, message)| message);
                contexts.push(json!({ "context": check.name, "state": state, "description": description, "targetUrl": null }));
            } else {
                let status = if check.result.is_some() { "COMPLETED" } else { "IN_PROGRESS" };
                let run = json!({
                    "databaseId": at + 1, "name": check.name, "status": status, "conclusion": check.result, "detailsUrl": self.url,
                });
                runs.entry((check.event, check.branch)).or_default().push(run);
            }
        }
        let start = text(&variables["after"]).parse().unwrap_or(0);
        let count = if variables["count"] == 1 { 1 } else { PAGE_SIZE };
        let mut edges = Vec::new();
        for (at, ((event, branch), runs)) in runs.iter().enumerate().skip(start).take(count) {
            let run = json!({ "event": event, "workflow": { "id": "ci", "name": "CI" } });
            let branch = branch.map(|name| json!({ "prefix": "refs/heads/", "name": name }));
            let suite = json!({ "branch": branch, "workflowRun": run, "checkRuns": page(runs, &variables["afterRun"]) });
            edges.push(json!({ "cursor": (at + 1).to_string(), "node": suite }));
        }
        let status = (!contexts.is_empty()).then(|| json!({ "contexts": contexts }));
        json!({ "status": status, "checkSuites": { "pageInfo": { "hasNextPage": start + count < runs.len() }, "edges": edges } })
    }

    fn check_view(&self, at: usize) -> Value {
        let check = &self.checks[at];
        if check.is_status {
            return json!({ "__typename": "StatusContext", "context": check.name, "state": check.result.unwrap_or("PENDING"), "targetUrl": null });
        }
        let status = if check.result.is_some() { "COMPLETED" } else { "IN_PROGRESS" };
        let first = self.checks.iter().position(|other| other.commit == check.commit).unwrap_or(at);
        let time = |second: usize| format!("2027-01-31T09:00:{second:02}Z");
        let started = time(at - first);
        let ended = check.result.map(|_| time(at - first + 1));
        json!({
            "startedAt": started, "completedAt": ended,
            "__typename": "CheckRun", "databaseId": at + 1, "name": check.name, "status": status, "conclusion": check.result, "detailsUrl": self.url,
            "checkSuite": {
                "conclusion": self.run_result(&check.commit),
                "workflowRun": { "databaseId": first + 1, "event": check.event, "workflow": { "id": "ci", "name": "CI" } },
            },
        })
    }

    /// `None` while a job of the commit runs.
    fn run_result(&self, commit: &str) -> Option<&'static str> {
        let mut result = "SUCCESS";
        for job in self.checks.iter().filter(|check| check.commit == commit && !check.is_status) {
            match job.result? {
                "SUCCESS" | "SKIPPED" | "NEUTRAL" => {}
                "FAILURE" if job.may_fail => {}
                bad => result = bad,
            }
        }
        Some(result)
    }

    fn output_view(&self, at: usize) -> Value {
        let check = &self.checks[at];
        if check.is_status {
            let description = check.message.map(|(path, message)| format!("{path}: {message}"));
            return json!({ "__typename": "StatusContext", "context": check.name, "description": description });
        }
        let annotation = check.message.map(|(path, message)| json!({ "annotationLevel": "FAILURE", "path": path, "message": message }));
        json!({
            "__typename": "CheckRun", "databaseId": at + 1, "name": check.name, "conclusion": check.result, "title": null, "summary": null,
            "annotations": { "nodes": annotation.as_slice() },
        })
    }

    /// The variables `p0`, `p1`, … are the paths.
    async fn files(&self, variables: &Value, as_text: bool, errors: &mut Vec<Value>) -> Result<Value> {
        let asked: Vec<(&String, &Value)> = variables.as_object().into_iter().flatten().filter(|(name, _)| name.starts_with('p')).collect();
        let paths: Vec<&str> = asked.iter().map(|(_, path)| text(path)).collect();
        let Ok(entries) = self.repo.entries_at(text(&variables["commit"]), &paths).await else { return Ok(Value::Null) };
        let ids: Vec<String> = entries.iter().filter(|entry| entry.kind == "blob").map(|entry| entry.id.clone()).collect();
        let blobs = self.repo.blobs(&ids).await?;
        let mut found = Map::new();
        for (alias, path) in asked {
            let file = match entries.iter().find(|entry| entry.path == text(path)) {
                // GitHub cuts only much longer texts.
                Some(entry) if as_text => {
                    let start = blobs.get(&entry.id).map(|blob| String::from_utf8_lossy(&blob[..blob.len().min(1_000)]));
                    json!({ "object": { "text": start } })
                }
                Some(entry) => {
                    json!({ "oid": entry.id, "mode": u32::from_str_radix(&entry.mode, 8)?, "size": blobs.get(&entry.id).map_or(0, Vec::len) })
                }
                None => {
                    errors.push(error("NOT_FOUND", &["repository", "object", alias], "Could not resolve file for this path."));
                    Value::Null
                }
            };
            found.insert(alias.clone(), file);
        }
        Ok(found.into())
    }

    /// The inner error is GitHub's refusal.
    async fn mutate(&mut self, field: &str, input: &Value) -> Result<Result<Value, &'static str>> {
        if field == "createPullRequest" {
            let branch = text(&input["headRefName"]).to_owned();
            let base = text(&input["baseRefName"]).to_owned();
            let Some(head) = self.repo.branch(&branch).await? else { return Ok(Err("Head sha can't be blank")) };
            if text(&input["body"]).chars().count() > 65_536 {
                return Ok(Err("Body is too long (maximum is 65536 characters)"));
            }
            if self.pulls.iter().any(|pull| pull.is_open() && !pull.is_from_fork && pull.branch == branch) {
                return Ok(Err("A pull request already exists for this branch."));
            }
            self.pulls.push(Pull { branch, base, head, ..Pull::default() });
            self.unseen.pull_misses = self.lag_calls;
            return Ok(Ok(json!({ "pullRequest": self.listed(self.pulls.len() - 1) })));
        }
        let at = index(input["pullRequestId"].as_str().unwrap_or(text(&input["id"])));
        let Some(before) = self.pulls.get(at).filter(|pull| pull.is_open()) else { return Ok(Err("The pull request is not open")) };
        let is_clean = self.merge_state(before).await? == "CLEAN";
        let pull = &mut self.pulls[at];
        match field {
            "closePullRequest" => pull.closed_by = Some(BOT.to_owned()),
            "disablePullRequestAutoMerge" => pull.is_armed = false,
            "dequeuePullRequest" => {
                pull.is_queued = false;
                pull.removal = Some((BOT, "manual"));
            }
            "enqueuePullRequest" if input["expectedHeadOid"] != pull.head => return Ok(Err("The expected head is not the head")),
            "enqueuePullRequest" if !is_clean => return Ok(Err("Required status checks have not passed")),
            "enqueuePullRequest" => pull.is_queued = true,
            other => bail!("the stand-in has no {other}"),
        }
        Ok(Ok(json!({ "clientMutationId": null })))
    }
}
