//! What Gitea 28 and 29 do differently. A proxy in front of the tested version answers as their source says.

use std::sync::{Arc, Mutex, MutexGuard};
use std::time::Duration;

use axum::Json;
use axum::body::to_bytes;
use axum::extract::Request;
use axum::http::StatusCode;
use axum::response::{IntoResponse, Response};
use local::gitea::{TARGET_BRANCH, User};
use model::batch_step::BatchStep;
use model::state::BatchStatus;
use pipeline::forge::Depth;
use pipeline::relay::project_of;
use serde_json::{Value, json};
use shared::read::settle::batch::Batch;

use crate::gateway::pass_on;
use crate::site::{Site, adapter, route, until};

#[derive(Default)]
struct Rules {
    /// Each merge gets 405 with this text.
    refusal: Option<&'static str>,
    has_queue: bool,
    /// What the queue adds to the timeline: the route of the pull request, the type, the reason, and whether a person has acted.
    events: Vec<(String, &'static str, &'static str, bool)>,
    /// A list of all levels ends after so many entries, and Git over HTTP is off.
    entries_max: Option<usize>,
}

#[derive(Clone, Default)]
struct Proxy(Arc<Mutex<Rules>>);

impl Proxy {
    async fn install(site: &mut Site, rules: Rules) -> Self {
        let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
        let url = format!("http://{}", listener.local_addr().expect("an address"));
        let gitea = site.repository.gitea().clone();
        site.relay.forge = Arc::new(adapter(&gitea, &url).with_close_delay(Duration::ZERO));

        let proxy = Self(Arc::new(Mutex::new(rules)));
        let serving = proxy.clone();
        let client = reqwest::Client::builder().no_proxy().build().expect("a client");
        let upstream = gitea.url().to_owned();
        let app = axum::Router::new().fallback(move |request| async move { serving.answer(&client, &upstream, request).await });
        tokio::spawn(axum::serve(listener, app).into_future());
        proxy
    }

    fn rules(&self) -> MutexGuard<'_, Rules> {
        self.0.lock().expect("no panic")
    }

    async fn answer(&self, client: &reqwest::Client, upstream: &str, request: Request) -> Response {
        let (head, body) = request.into_parts();
        let uri = head.uri.to_string();
        if let Some(own) = self.own_answer(head.method.as_str(), head.uri.path()) {
            return own;
        }

        let body = to_bytes(body, usize::MAX).await.expect("a body");
        let answer = pass_on(client.request(head.method, format!("{upstream}{uri}")).headers(head.headers).body(body)).await;
        match serde_json::from_slice(answer.body()).ok().and_then(|body| self.changed(&uri, body)) {
            Some(body) => Json(body).into_response(),
            None => answer.map(Into::into),
        }
    }

    fn own_answer(&self, method: &str, path: &str) -> Option<Response> {
        let mut rules = self.rules();
        let (rest, last) = path.rsplit_once('/')?;
        let pull = format!("/pulls/{}", rest.rsplit('/').next()?);
        match (method, last) {
            ("POST", "merge") if rules.has_queue => {
                rules.events.push((pull, "added_to_merge_queue", "", false));
                Some(StatusCode::CREATED.into_response())
            }
            ("POST", "merge") => Some((StatusCode::METHOD_NOT_ALLOWED, Json(json!({ "message": rules.refusal? }))).into_response()),
            ("DELETE", "merge-queue") => {
                rules.events.push((pull, "removed_from_merge_queue", "dequeued", false));
                Some(StatusCode::NO_CONTENT.into_response())
            }
            ("POST", "git-upload-pack") if rules.entries_max.is_some() => Some(StatusCode::NOT_FOUND.into_response()),
            _ => None,
        }
    }

    fn changed(&self, uri: &str, mut body: Value) -> Option<Value> {
        let rules = self.rules();
        if uri.contains("/timeline?") && uri.ends_with("&page=1") {
            // The first event is Muster's push.
            let muster = body[0]["user"].clone();
            let events = rules.events.iter().filter(|(pull, ..)| uri.replace("/issues/", "/pulls/").contains(&format!("{pull}/")));
            for (_, kind, reason, is_by_person) in events {
                let user = if *is_by_person { json!({ "login": "a-person" }) } else { muster.clone() };
                body.as_array_mut()?.push(json!({ "type": kind, "body": reason, "user": user }));
            }
            return Some(body);
        }

        let most = rules.entries_max?;
        let entries = body["tree"].as_array()?;
        let is_cut = uri.contains("recursive=true") && entries.len() > most;
        is_cut.then(|| json!({ "tree": entries[..most], "total_count": most, "truncated": true }))
    }

    fn remove(&self, batch: &Batch, reason: &'static str, is_by_person: bool) {
        self.rules().events.push((route(batch), "removed_from_merge_queue", reason, is_by_person));
    }

    fn events_of(&self, batch: &Batch) -> usize {
        self.rules().events.iter().filter(|(pull, ..)| *pull == route(batch)).count()
    }

    async fn queued(&self, site: &Site) -> Batch {
        let batch = site.opened().await;
        site.check().await;
        site.settle_until(&batch, "the queue", |now| now.wait_note.as_deref() == Some("it is in the merge queue")).await;
        batch
    }
}

async fn with_queue() -> (Site, Proxy) {
    let mut site = Site::new().await;
    let proxy = Proxy::install(&mut site, Rules { has_queue: true, ..Rules::default() }).await;
    site.grant("ann").await;
    (site, proxy)
}

/// Lets the pause before the next attempt pass, and settles.
async fn look_again(site: &Site, batch: &Batch) {
    site.world.sql("UPDATE outbox SET due_at = created_at WHERE kind = 'arm_merge'", ()).await;
    site.settle(batch).await;
}

#[tokio::test]
async fn a_batch_merges_by_itself_when_the_cause_of_a_refusal_has_gone() {
    for (refusal, is_known) in [("There are missing code owner reviews", true), ("A rule of the next version", false)] {
        let mut site = Site::new().await;
        let proxy = Proxy::install(&mut site, Rules { refusal: Some(refusal), ..Rules::default() }).await;
        site.grant("ann").await;
        let batch = site.opened().await;
        site.check().await;
        let step = if is_known { BatchStep::WaitsForPeople } else { BatchStep::MergeRefused };
        site.settle_until(&batch, "the refusal", |now| now.step == step).await;

        site.world.sql("UPDATE outbox SET attempts = 20 WHERE kind = 'arm_merge'", ()).await;
        site.world.sql("UPDATE merge_batch SET runs_since = runs_since - INTERVAL 1 DAY", ()).await;
        look_again(&site, &batch).await;
        assert!(site.batch(batch.id).await.may_proceed(), "{refusal}");
        let why = site.order("why", json!({ "batch_id": batch.id })).await;
        assert_eq!(why.to_string().contains(refusal), !is_known, "{why}");
        assert_eq!(why.to_string().contains("waits for people"), is_known, "{why}");
        assert_eq!(site.batch(batch.id).await.wait_note.as_deref() == Some(refusal), !is_known);

        proxy.rules().refusal = None;
        until("the merge", async || {
            look_again(&site, &batch).await;
            site.active().await.is_none()
        })
        .await;
        site.assert_landed(&["ann"]).await;
    }
}

#[tokio::test]
async fn a_batch_joins_the_merge_queue_once_and_not_again_after_a_person_removes_it() {
    let (site, proxy) = with_queue().await;
    let batch = proxy.queued(&site).await;
    look_again(&site, &batch).await;
    assert_eq!((proxy.events_of(&batch), site.batch(batch.id).await.merge_attempt_age_s), (1, None));

    proxy.remove(&batch, "dequeued", true);
    site.settle_until(&batch, "the wait for people", |now| now.step == BatchStep::WaitsForPeople).await;
    look_again(&site, &batch).await;
    assert_eq!(proxy.events_of(&batch), 2);

    until("the merge", async || {
        site.merge_by_hand(&batch).await;
        site.pull_request(&batch).await["merged"] == true
    })
    .await;
    site.end(&batch).await;
    site.assert_landed(&["ann"]).await;
}

#[tokio::test]
async fn a_request_that_fails_only_in_the_merge_queue_is_blamed_the_second_time() {
    let (site, proxy) = with_queue().await;

    for _ in 0..2 {
        let batch = proxy.queued(&site).await;
        proxy.remove(&batch, "checks_failed", false);
        site.settle_until(&batch, "a failure", |now| now.status == BatchStatus::Failed).await;
    }

    assert_eq!(site.codes().await, ["dropped_from_train", "pipeline_failed"]);
}

#[tokio::test]
async fn an_objection_takes_the_batch_out_of_the_merge_queue() {
    let (site, proxy) = with_queue().await;
    let batch = proxy.queued(&site).await;

    site.call(User::Person, "POST", &format!("{}/reviews", route(&batch)), json!({ "event": "REQUEST_CHANGES", "body": "No." })).await;
    site.settle_until(&batch, "the wait for people", |now| now.step == BatchStep::WaitsForPeople).await;
    assert_eq!(proxy.events_of(&batch), 2);

    site.call(User::Person, "POST", &format!("{}/reviews", route(&batch)), json!({ "event": "APPROVED" })).await;
    site.settle_until(&batch, "the queue", |_| proxy.events_of(&batch) == 3).await;
}

#[tokio::test]
async fn a_list_that_gitea_cuts_is_read_folder_by_folder() {
    let paths = ["teams/a/1", "teams/a/2", "teams/b/1", "teams/b/c/1", "teams/z"];
    let mut site = Site::with_files(&paths.map(|path| (path, "x"))).await;
    site.grant("ann").await;
    let project = project_of(&site.opened().await);
    Proxy::install(&mut site, Rules { entries_max: Some(3), ..Rules::default() }).await;
    let head = site.repository.git(&["rev-parse", TARGET_BRANCH]).await.expect("a commit");

    let listed = site.relay.forge.list_folder(&project, &head, "", Depth::All).await.expect("a list");

    for path in paths {
        assert_eq!(listed.iter().filter(|entry| entry.path == path).count(), 1, "{path}: {listed:?}");
    }
}
