//! The real handlers and a database, on any forge.

use adapters::forge::AnyForge;
use adapters::forge::timely::Timely;
use adapters::relay::Relay;
use muster_tests::World;
use muster_tests::journey::Published;
use serde_json::{Value, json};

use super::forges::Tested;
use crate::site::{order, stop_at};

/// The partition `default` lands on the target branch of the tested repository.
pub struct Handlers<'t> {
    pub world: World,
    pub relay: Relay<Timely<'t, AnyForge>, Published>,
}

impl<'t> Handlers<'t> {
    pub async fn new(tested: &'t Tested) -> Self {
        let world = World::empty().await;
        let relay = Relay { store: world.store(), forge: Timely::new(&tested.forge, stop_at()), outbound: Published::default() };
        let handlers = Self { world, relay };
        let settings = json!({
            "partition": "default", "project": tested.project.path, "target_branch": tested.project.target_branch,
            "path_template": "access/{target_key}/{subject_id}.json", "allowed_prefixes": ["access/"],
        });
        let answer = handlers.order("set_partition", settings).await;
        assert_eq!(answer["outcome"], "done", "{answer}");
        handlers
    }

    pub async fn order(&self, action: &str, fields: Value) -> Value {
        Box::pin(ops::handle(&self.relay, order(action, fields), stop_at())).await.expect("the database answers")
    }

    /// The checks of all parts of a trial.
    pub async fn trial(&self) -> Vec<Value> {
        let (mut checks, mut part) = (Vec::new(), Value::Null);
        loop {
            let mut answer = self.order("trial", json!({ "partition": "default", "part": part })).await;
            assert!(answer["audit_id"].is_string(), "{answer}");
            checks.append(answer["checks"].as_array_mut().expect("checks"));
            part = answer["next"].take();
            if part.is_null() {
                return checks;
            }
        }
    }
}
