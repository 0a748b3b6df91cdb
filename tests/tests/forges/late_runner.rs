//! A runner that was thought dead wakes up after another one has landed its batch.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use adapters::forge::{CommitPlan, ForgeKind};
use axum::body::{Body, to_bytes};
use axum::extract::Request;
use muster_tests::deadline::{until, within};
use muster_tests::forge::{Proposal, TOKEN, TestForge, client};
use muster_tests::journey::stop_at;
use pipeline::relay::Relay;
use serde_json::json;
use shared::read::settle::batch::Batch;
use tokio::sync::Notify;

use crate::gateway::pass_on;
use crate::handlers::Handlers;
use crate::site::UNCERTAIN_S;

/// The state of the batch when the runner wakes up.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Meanwhile {
    /// The forge has merged it, and Muster does not know that yet.
    Merged,
    /// It has ended, and its branch is still there, or a person has restored it.
    EndedWithBranch,
    EndedWithoutBranch,
}

#[derive(Default)]
struct Freeze {
    has_begun: AtomicBool,
    reached: Notify,
    ended: Notify,
}

/// Starts a gateway that holds the first call whose path, a space and body contain `call`. Returns its address.
async fn gateway(tested: &TestForge, call: &'static str, freeze: Arc<Freeze>) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.expect("a free port");
    let url = format!("http://{}", listener.local_addr().expect("an address"));
    let upstream = reqwest::Url::parse(tested.forge.place()).expect("an address").origin().ascii_serialization();
    let http = reqwest::Client::builder().no_proxy().build().expect("a client");
    let forward = move |request: Request| async move {
        let (head, body) = request.into_parts();
        let body = to_bytes(body, usize::MAX).await.expect("a body");
        let text = format!("{} {}", head.uri.path(), String::from_utf8_lossy(&body));
        if text.contains(call) && !freeze.has_begun.swap(true, Ordering::SeqCst) {
            freeze.reached.notify_one();
            freeze.ended.notified().await;
        }
        let request = http.request(head.method, format!("{upstream}{}", head.uri)).headers(head.headers).body(body);
        pass_on(request).await.map(Body::from)
    };
    tokio::spawn(axum::serve(listener, axum::Router::new().fallback(forward)).into_future());
    url
}

impl Handlers {
    pub async fn sweep_until(&self, what: &str, is_reached: impl AsyncFn() -> bool) {
        until(what, async || {
            self.world.age_seconds(5).await;
            self.sweep().await;
            is_reached().await.then_some(())
        })
        .await;
    }

    pub async fn sweep_until_open(&self) -> Batch {
        self.sweep_until("a merge request", async || self.active().await.is_some_and(|batch| batch.mr_iid.is_some())).await;
        self.active().await.expect("a batch")
    }

    pub async fn sweep_until_ended(&self) {
        self.sweep_until("the end of the batch", async || self.active().await.is_none()).await;
    }

    pub async fn sweep_until_branch_is_gone(&self, tested: &TestForge) {
        self.world.age_seconds(3_600).await;
        let pending = "outbox WHERE kind = 'delete_branch' AND delivered_at IS NULL";
        self.sweep_until("the deletion of the branch", async || self.world.count(pending).await == 0).await;
        assert_eq!(branches(tested).await, "");
    }
}

async fn branches(tested: &TestForge) -> String {
    tested.git(&["branch", "--list", "muster/*"]).await
}

/// Another runner takes the batch over, and it merges. Returns the head of the target branch.
async fn land(handlers: &Handlers, tested: &TestForge, meanwhile: Meanwhile) -> String {
    handlers.world.age_seconds(UNCERTAIN_S).await;
    let batch = handlers.sweep_until_open().await;
    let plan = CommitPlan { branch: batch.branch(), message: "Merge".into(), ..tested.plan(1, Vec::new()).await };
    let proposal = Proposal { plan, head: batch.head_sha.expect("a commit"), iid: batch.mr_iid.expect("a number") };
    tested.land(&proposal).await;

    match meanwhile {
        Meanwhile::Merged => {}
        Meanwhile::EndedWithBranch => {
            handlers.sweep_until_ended().await;
            tested.git(&["update-ref", &format!("refs/heads/{}", proposal.plan.branch), &proposal.head]).await;
        }
        Meanwhile::EndedWithoutBranch => {
            handlers.sweep_until_ended().await;
            handlers.sweep_until_branch_is_gone(tested).await;
        }
    }
    tested.head().await
}

/// Freezes a round directly before `call`. Checks that the request lands once and nothing is left. Returns whether the round has opened a
/// second merge request.
pub async fn wakes_up(tested: &TestForge, kind: ForgeKind, call: &'static str, meanwhile: Meanwhile) -> bool {
    let handlers = Handlers::new(tested).await;
    let request = handlers.grant("ann").await;
    let freeze = Arc::new(Freeze::default());
    let token = if kind == ForgeKind::GitHub { local::github::TOKEN } else { TOKEN };
    let forge = client(kind, &gateway(tested, call, freeze.clone()).await, token);
    let late = Relay { store: handlers.world.store(), forge, outbound: handlers.published.clone() };

    let others = async {
        within(call, freeze.reached.notified()).await;
        let landed = land(&handlers, tested, meanwhile).await;
        freeze.ended.notify_one();
        landed
    };
    let (round, landed) = tokio::join!(Box::pin(claim_round::handle(&late, json!({}), stop_at())), Box::pin(others));
    round.expect("a round always answers");

    let story = format!("{call} {meanwhile:?}");
    assert_eq!(tested.forge.open_with_prefix(&tested.project, "").await, Ok(vec![]), "{story}: before any sweep");
    handlers.sweep_until_ended().await;
    handlers.sweep_until_branch_is_gone(tested).await;
    assert_eq!((handlers.status_of(&request).await, tested.head().await), ("MERGED", landed), "{story}");
    handlers.world.assert_invariants().await;
    tested.forge.observe(&tested.project, "", Some(2)).await.expect("an answer").is_some()
}
