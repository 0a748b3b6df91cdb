//! The real handlers and a database, on any forge.

use std::sync::Arc;

use model::ids::{BatchId, OperationId};
use model::state::OperationStatus;
use muster_tests::forge::TestForge;
use muster_tests::journey::{Published, order, stop_at};
use muster_tests::{World, grant};
use pipeline::relay::Relay;
use serde_json::{Value, json};
use shared::read::settle::batch::{self, Batch};

/// The partition `default` lands on the target branch of the tested repository.
pub struct Handlers {
    pub world: World,
    pub relay: Relay,
    /// What `relay` has published.
    pub published: Arc<Published>,
}

impl Handlers {
    pub async fn new(tested: &TestForge) -> Self {
        let world = World::empty().await.with_lockout_gate().await;
        let published = Arc::new(Published::default());
        let relay = Relay { store: world.store(), forge: tested.forge.clone(), outbound: published.clone() };
        let handlers = Self { world, relay, published };
        let settings = json!({
            "project": tested.project.path, "target_branch": tested.project.target_branch,
            "path_template": "access/{target_key}/{subject_id}.json", "allowed_prefixes": ["access/", "teams/"],
        });
        handlers.set_partition(settings).await;
        handlers
    }

    pub async fn set_partition(&self, mut settings: Value) {
        settings["partition"] = json!("default");
        self.order("set_partition", settings).await;
    }

    /// Admits a grant of the target `db`.
    pub async fn grant(&self, subject: &str) -> OperationId {
        self.world.admitted(grant(subject, "db")).await
    }

    /// Invokes `ops`, which may refuse.
    pub async fn try_order(&self, action: &str, fields: Value) -> Value {
        ops::handle(&self.relay, order(action, fields), stop_at()).await.expect("the database answers")
    }

    pub async fn order(&self, action: &str, fields: Value) -> Value {
        let answer = self.try_order(action, fields).await;
        assert_eq!(answer["outcome"], "done", "{answer}");
        answer
    }

    /// Invokes `claim-round`, and returns its only round.
    pub async fn round(&self) -> Value {
        self.round_of(json!({})).await
    }

    pub async fn round_of(&self, event: Value) -> Value {
        let answer = claim_round::handle(&self.relay, event, stop_at()).await.expect("a round always answers");
        json!(answer)["rounds"][0].take()
    }

    pub async fn sweep(&self) {
        sweep::handle(&self.relay, json!({}), stop_at()).await.expect("a sweep always answers");
    }

    /// The batch that holds the slot.
    pub async fn active(&self) -> Option<Batch> {
        let id = batch::active_batches(&self.relay.store).await.expect("the database answers").pop()?;
        Some(self.batch(id).await)
    }

    pub async fn batch(&self, id: BatchId) -> Batch {
        batch::find(&self.relay.store, id).await.expect("the database answers").expect("a batch")
    }

    pub async fn status_of(&self, request: &OperationId) -> &'static str {
        let code = self.world.scalar("SELECT status FROM operation WHERE operation_id = ?", (request,)).await;
        OperationStatus::from_code(code).expect("a known state").name()
    }

    /// Why batches have failed or are blocked, oldest first.
    pub async fn codes(&self) -> Vec<String> {
        self.world.rows("SELECT code FROM merge_batch WHERE status IN (3, 4) ORDER BY id", ()).await
    }

    /// The checks of all parts of a trial.
    pub async fn trial(&self) -> Vec<Value> {
        let mut checks = Vec::new();
        let mut part = Value::Null;
        loop {
            let mut answer = self.try_order("trial", json!({ "partition": "default", "part": part })).await;
            assert!(answer["audit_id"].is_string(), "{answer}");
            checks.append(answer["checks"].as_array_mut().expect("checks"));
            part = answer["next"].take();
            if part.is_null() {
                return checks;
            }
        }
    }
}
