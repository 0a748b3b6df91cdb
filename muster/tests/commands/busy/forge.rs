//! The stand-ins for GitHub and GitLab, with the webhooks that they do not send by themselves.

use std::collections::BTreeMap;

use hmac::{Hmac, KeyInit, Mac};
use local::github;
use local::gitlab::{PipelinePlan, PipelineStatus, Webhook};
use muster_tests::forge::{GitLabServer, PROJECT, PROJECT_ID, PipelineEnd, TOKEN};
use reqwest::Client;
use serde_json::{Value, json};
use sha2::Sha256;

pub const SECRET: &str = "secret-of-the-webhook";
const GITHUB_CALLS_AN_HOUR: u32 = 5_000;
/// A part of a path with this length contains the id of a commit or the token of a batch.
const ID_LENGTH: usize = 32;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Kind {
    GitHub,
    GitLab,
}

pub struct MergeRequest {
    pub number: u64,
    pub head: String,
}

pub struct Calls {
    /// The number of calls of each route, such as `GET pulls/ID` or `query Pull`.
    pub routes: BTreeMap<String, usize>,
    /// GitHub does not count the answer 304 for its rate limit.
    pub counted: usize,
}

enum Host {
    GitHub(github::StandIn),
    GitLab(GitLabServer),
}

pub struct Forge {
    host: Host,
    /// The address of the server that gets the webhooks.
    listener: Option<(String, Client)>,
}

impl Calls {
    fn of(calls: &[String], counted: usize) -> Self {
        let mut routes = BTreeMap::new();
        for call in calls {
            *routes.entry(route_of(call)).or_default() += 1;
        }
        Self { routes, counted }
    }

    pub fn all(&self) -> usize {
        self.routes.values().sum()
    }

    /// Those of GitHub.
    pub fn graphql(&self) -> usize {
        let is_graphql = |route: &str| route.starts_with("query ") || route.starts_with("mutation ");
        self.routes.iter().filter(|(route, _)| is_graphql(route)).map(|(_, count)| count).sum()
    }
}

/// The call without the names and numbers in it.
fn route_of(call: &str) -> String {
    if let Some((route, _)) = call.split_once("/muster/") {
        return format!("{route}/BRANCH");
    }
    let is_id = |part: &str| !part.contains(' ') && part.len() >= ID_LENGTH || part.parse::<u64>().is_ok();
    let parts: Vec<&str> = call.split('/').map(|part| if is_id(part) { "ID" } else { part }).collect();
    parts.join("/")
}

impl Forge {
    pub async fn start(kind: Kind, files: &[(&str, Option<&str>)]) -> Self {
        let host = match kind {
            Kind::GitHub => {
                let stand_in = github::StandIn::start().await.expect("the stand-in starts");
                stand_in.world().await.push("main", files).await.expect("a push");
                Host::GitHub(stand_in)
            }
            Kind::GitLab => {
                let stand_in = GitLabServer::start(PipelinePlan::Hang).await;
                stand_in.push_as("dora", "main", files, "Add the services").await.expect("a push");
                Host::GitLab(stand_in)
            }
        };
        Self { host, listener: None }
    }

    /// For `muster serve`.
    pub fn settings(&self) -> [(&'static str, String); 3] {
        let (kind, url, token) = match &self.host {
            Host::GitHub(stand_in) => ("github", stand_in.url().to_owned(), github::TOKEN),
            Host::GitLab(stand_in) => ("gitlab", stand_in.url(), TOKEN),
        };
        [("FORGE", kind.to_owned()), ("FORGE_URL", url), ("FORGE_TOKEN", token.to_owned())]
    }

    pub fn send_webhooks_to(&mut self, server: &str, http: Client) {
        if let Host::GitLab(stand_in) = &self.host {
            stand_in.set_webhook(Some(Webhook { url: format!("{server}/webhooks/gitlab"), secret: SECRET.into() }));
        }
        self.listener = Some((server.to_owned(), http));
    }

    /// The calls since this function was last called.
    pub async fn take_calls(&self) -> Calls {
        match &self.host {
            Host::GitHub(stand_in) => {
                let mut world = stand_in.world().await;
                let counted = GITHUB_CALLS_AN_HOUR - world.calls_left;
                world.calls_left = GITHUB_CALLS_AN_HOUR;
                Calls::of(&std::mem::take(&mut world.calls), counted as usize)
            }
            Host::GitLab(stand_in) => {
                let calls: Vec<String> = stand_in.calls().into_iter().map(|(method, path, _)| format!("{method} {path}")).collect();
                stand_in.clear_calls();
                Calls::of(&calls, calls.len())
            }
        }
    }

    /// The stand-in for GitLab does this by itself.
    pub async fn start_pipeline(&self, merge_request: &MergeRequest) {
        let Host::GitHub(stand_in) = &self.host else { return };
        stand_in.world().await.report(&merge_request.head, None);
        self.deliver("pull_request", pull_request_event(stand_in, merge_request, "opened").await).await;
    }

    pub async fn end_pipeline(&self, merge_request: &MergeRequest, end: PipelineEnd) {
        let (on_github, on_gitlab) = match end {
            PipelineEnd::Passed => ("SUCCESS", PipelineStatus::Success),
            PipelineEnd::Failed => ("FAILURE", PipelineStatus::Failed),
        };
        match &self.host {
            Host::GitHub(stand_in) => {
                let mut world = stand_in.world().await;
                world.report(&merge_request.head, Some(on_github));
                let message = world.git(&["log", "-1", "--format=%B", &merge_request.head]).await.expect("a commit");
                drop(world);
                for event in ["check_suite", "workflow_run"] {
                    self.deliver(event, json!({ "action": "completed", event: { "head_commit": { "message": message } } })).await;
                }
            }
            Host::GitLab(stand_in) => {
                let found = stand_in.merge_requests().into_iter().find(|found| found.iid == merge_request.number);
                stand_in.end_pipeline(found.and_then(|found| found.pipeline).expect("a pipeline").id, on_gitlab);
            }
        }
    }

    pub async fn report_merge(&self, merge_request: &MergeRequest) {
        let push = json!({ "object_kind": "push", "ref": "refs/heads/main" });
        match &self.host {
            Host::GitHub(stand_in) => {
                self.deliver("pull_request", pull_request_event(stand_in, merge_request, "closed").await).await;
                self.deliver("push", push).await;
            }
            Host::GitLab(_) => self.deliver("Push Hook", push).await,
        }
    }

    async fn deliver(&self, event: &str, mut body: Value) {
        let Some((server, http)) = &self.listener else { return };
        let request = match &self.host {
            Host::GitHub(_) => {
                body["repository"] = json!({ "id": github::PROJECT_ID });
                let mac = Hmac::<Sha256>::new_from_slice(SECRET.as_bytes()).expect("a key").chain_update(body.to_string());
                let signature = format!("sha256={}", hex::encode(mac.finalize().into_bytes()));
                http.post(format!("{server}/webhooks/github")).header("x-github-event", event).header("x-hub-signature-256", signature)
            }
            Host::GitLab(_) => {
                body["project"] = json!({ "id": PROJECT_ID, "path_with_namespace": PROJECT });
                http.post(format!("{server}/webhooks/gitlab")).header("x-gitlab-event", event).header("x-gitlab-token", SECRET)
            }
        };
        let answer = request.json(&body).send().await.expect("Muster answers");
        assert!(answer.status().is_success(), "{event}: {answer:?}");
    }
}

async fn pull_request_event(stand_in: &github::StandIn, merge_request: &MergeRequest, action: &str) -> Value {
    let branch = stand_in.world().await.pulls[merge_request.number as usize - 1].branch.clone();
    let head = json!({ "ref": branch, "repo": { "id": github::PROJECT_ID } });
    json!({ "action": action, "pull_request": { "number": merge_request.number, "head": head } })
}
