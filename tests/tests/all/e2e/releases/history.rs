//! The history, numbers, holds and waiting requests of release 0.2.0 keep their meaning.

use model::rules::Identity;
use muster_tests::forge::PROJECT_ID;
use muster_tests::journey::Journey;
use muster_tests::rules::person;
use muster_tests::{World, principal};
use serde_json::{Value, json};

use super::{all_landed, import_branch, order};
use crate::http::{Api, HttpAnswer};

const V39: &str = include_str!("../../../../releases/v39.sql");
const MAIN_BRANCH: &str = concat!(env!("CARGO_MANIFEST_DIR"), "/releases/v39.fast-export");
const CART: &str = "apps/staging/cart.yaml";

/// Ann, with the account to which the release has bound her.
fn ann() -> Identity {
    let mut identity = person("ann@example.com");
    identity.principal = principal("ann@example.com");
    identity.claims.insert("iss".to_owned(), json!("demo"));
    identity
}

async fn read(api: &Api, address: &str) -> Value {
    let answer = api.call(&ann(), "GET", address, None).await;
    assert_eq!(answer.status, 200, "{address}: {answer:?}");
    answer.body
}

/// The values that the file's keys got, newest first.
async fn values_of(api: &Api, path: &str) -> Vec<Value> {
    let history = read(api, &format!("/values/history?path={path}")).await;
    history["changes"].as_array().expect("changes").iter().map(|change| change["new"].clone()).collect()
}

async fn deploy(api: &Api, path: &str, sequence: u64) -> HttpAnswer {
    let body = json!({
        "subject_id": format!("{path}:image.tag"), "target_key": "default", "action": "change",
        "sequence": sequence, "sequence_of_place": true,
        "change": { "edits": [{ "path": path, "at": ["image", "tag"], "set": format!("v{sequence}") }] },
    });
    api.call(&ann(), "POST", "/requests", Some(&body)).await
}

#[tokio::test]
async fn history_numbers_holds_and_waiting_requests_continue_after_the_upgrade() {
    let on_this_forge = format!("{V39}UPDATE merge_partition SET project_id = {PROJECT_ID};\n");
    let journey = Journey::with_world(World::released(&on_this_forge).await).await;
    import_branch(&journey, MAIN_BRANCH);
    journey.world.sql("UPDATE merge_batch SET mr_iid = mr_iid + 1000", ()).await;
    journey.world.assert_invariants().await;
    let api = Api::of(&journey.world);

    assert_eq!(values_of(&api, CART).await, ["v13", "v12"]);
    assert_eq!(read(&api, "/values/rollback?path=apps/production/cart.yaml").await["values"][0]["new"], "v11");
    assert_eq!(deploy(&api, "apps/production/cart.yaml", 3).await.problem(), (409, "stale-sequence".to_owned()));
    assert_eq!(deploy(&api, "apps/search.yaml", 99).await.problem(), (409, "place-held".to_owned()));
    // That release stored both passwords in the history.
    for address in ["/values", "/values/history?path=apps/vault.yaml"] {
        let shown = read(&api, address).await.to_string();
        assert!(!shown.contains("marked-value"), "{shown}");
    }

    for partition in ["apps", "default"] {
        order(&journey, "resume", json!({ "partition": partition })).await;
        all_landed(&journey, partition).await;
    }
    assert_eq!(values_of(&api, CART).await, ["v14", "v13", "v12"]);
    assert!(journey.file_on_main(CART).expect("the file").contains("tag: v14"));
    assert!(!journey.file_on_main("teams/wiki.yaml").expect("the file").contains("greta"));
    journey.world.assert_invariants().await;
}
