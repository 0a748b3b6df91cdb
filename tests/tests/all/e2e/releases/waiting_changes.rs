//! The requests that wait under release 0.7.0 continue. tests/releases/README.md lists them.

use model::rules::{Identity, Kind};
use muster_tests::journey::Journey;
use muster_tests::{World, principal};
use serde_json::json;

use super::{all_landed, import_branch, order};
use crate::http::Api;

const V64: &str = include_str!("../../../../releases/v64.sql");
const BRANCH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v64.fast-export");

async fn resumed() -> Journey {
    let journey = Journey::with_world(World::released(V64).await).await;
    import_branch(&journey, BRANCH);
    // This forge counts its merge requests from 1 again.
    journey.world.sql("UPDATE merge_batch SET mr_iid = mr_iid + 1000", ()).await;
    journey.world.assert_invariants().await;
    order(&journey, "resume", json!({ "partition": "default" })).await;
    all_landed(&journey, "default").await;
    journey
}

#[tokio::test]
async fn the_waiting_changes_of_0_7_0_land_unless_they_are_unsafe() {
    let journey = resumed().await;

    for (path, text) in [
        ("apps/cart.yaml", "tag: v2\nreplicas: 4\n"),
        ("apps/disk.yaml", "diskImage: b.qcow2,format=raw"),
        ("apps/pay.yaml", "tag: v1\n"),
        ("sites/blog/values-production.yaml", "tag: v2"),
    ] {
        let file = journey.file_on_main(path).expect("the file");
        assert!(file.contains(text), "{path}: {file}");
    }
    let rejected = "SELECT subject_id FROM operation WHERE status = 4 ORDER BY subject_id";
    assert_eq!(journey.world.rows::<String>(rejected, ()).await, ["apps/mail.yaml:enabled", "zoe@example.com"]);
    journey.world.assert_invariants().await;
}

#[tokio::test]
async fn the_rules_and_the_hold_of_0_7_0_stay_in_force() {
    let journey = resumed().await;
    let api = Api::of(&journey.world);
    let job = Identity { kind: Kind::Token, ..Identity::named(principal("deploy-jobs")) };

    for (path, status) in [("apps/cart.yaml", 201), ("apps/rbac.yaml", 403), ("apps/shop.yaml", 409)] {
        let body = json!({ "action": "change", "change": { "edits": [{ "path": path, "at": ["image", "tag"], "set": "v9" }] } });
        let answer = api.call(&job, "POST", "/requests", Some(&body)).await;
        assert_eq!(answer.status, status, "{path}: {answer:?}");
    }
}
