//! A reverse proxy between Muster and Gitea that counts the calls, and times the writes that every batcher needs.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use axum::body::to_bytes;
use axum::extract::Request;
use axum::response::Response;
use serde_json::Value;

use crate::gateway::pass_on;

/// Muster only waits if it has made no call for this time.
const QUIET: Duration = Duration::from_millis(300);

#[derive(Default)]
pub struct Calls {
    /// The number of calls of each route, such as `GET pulls/ID`.
    pub routes: BTreeMap<String, usize>,
    /// The head commit of each pull request that was opened.
    pub heads: Vec<String>,
    pub merges: usize,
    /// The sum of the files of all commits.
    pub files: usize,
    /// Gitea's time for all commits and pull requests.
    pub opening: Duration,
    /// Gitea's time for all merges.
    pub merging: Duration,
    running: usize,
    last_ended: Option<Instant>,
}

impl Calls {
    pub fn count(&self) -> usize {
        self.routes.values().sum()
    }

    pub fn is_quiet(&self) -> bool {
        self.running == 0 && self.last_ended.is_none_or(|ended| ended.elapsed() > QUIET)
    }
}

#[derive(Clone)]
pub struct Meter {
    pub url: String,
    calls: Arc<Mutex<Calls>>,
}

impl Meter {
    pub async fn before(gitea: &str) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let meter = Self { url: format!("http://{}", listener.local_addr().expect("an address")), calls: Arc::default() };
        let own = meter.clone();
        let gitea = gitea.to_owned();
        let client = reqwest::Client::builder().no_proxy().build().expect("a client");
        // The task completes the call and its record, also if Muster hangs up.
        let app = axum::Router::new().fallback(move |request| async move {
            tokio::spawn(async move { own.forward(&client, &gitea, request).await }).await.expect("the call is passed on")
        });
        tokio::spawn(axum::serve(listener, app).into_future());
        meter
    }

    pub fn calls(&self) -> MutexGuard<'_, Calls> {
        self.calls.lock().expect("no task panics while it holds this")
    }

    async fn forward(&self, client: &reqwest::Client, gitea: &str, request: Request) -> Response {
        let (head, body) = request.into_parts();
        let is_post = head.method == "POST";
        let resource = head.uri.path().rsplit('/').next().unwrap_or_default().to_owned();
        let route = format!("{} {}", head.method, route_of(head.uri.path()));
        let body = to_bytes(body, usize::MAX).await.expect("a body");
        let files = serde_json::from_slice::<Value>(&body).ok().and_then(|body| Some(body["files"].as_array()?.len())).unwrap_or(0);
        self.calls().running += 1;
        let started = Instant::now();
        let answer = pass_on(client.request(head.method, format!("{gitea}{}", head.uri)).headers(head.headers).body(body)).await;
        let mut calls = self.calls();
        *calls.routes.entry(route).or_default() += 1;
        calls.running -= 1;
        calls.last_ended = Some(Instant::now());
        if is_post && answer.status().is_success() {
            match resource.as_str() {
                "contents" => {
                    calls.files += files;
                    calls.opening += started.elapsed();
                }
                "pulls" => {
                    calls.opening += started.elapsed();
                    let pull: Value = serde_json::from_slice(answer.body()).expect("a pull request");
                    calls.heads.push(pull["head"]["sha"].as_str().expect("its head").to_owned());
                }
                "merge" => {
                    calls.merges += 1;
                    calls.merging += started.elapsed();
                }
                _ => {}
            }
        }
        answer.map(Into::into)
    }
}

/// The path without the names and numbers in it.
fn route_of(path: &str) -> String {
    let parts: Vec<&str> = path.split('/').skip(3).collect();
    match parts[..] {
        ["repos", _, _] => "repository".to_owned(),
        ["repos", _, _, "git", kind, _] => format!("git/{kind}/ID"),
        ["repos", _, _, "issues", "comments", _] => "issues/comments/ID".to_owned(),
        ["repos", _, _, "branches", _, ..] => "branches/NAME".to_owned(),
        ["repos", _, _, "pulls", _, "muster", ..] => "pulls/BASE/HEAD".to_owned(),
        ["repos", _, _, kind, _, ref rest @ ..] => [&[kind, "ID"], rest].concat().join("/"),
        ["repos", _, _, kind] => kind.to_owned(),
        _ => parts.join("/"),
    }
}
