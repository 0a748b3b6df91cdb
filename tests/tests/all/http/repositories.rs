//! A change without a target, on a server with two repositories.

use muster_tests::World;
use serde_json::json;

use crate::http::{ALICE, Api};

#[tokio::test]
async fn a_change_that_fits_two_repositories_must_name_one() {
    let world = World::new().await;
    let api = Api::of(&world);
    world.sql(r#"UPDATE merge_partition SET allowed_prefixes = '["access/", "apps/"]' WHERE partition_key = 'default'"#, ()).await;
    let change =
        |tag: &str| json!({ "action": "change", "change": { "edits": [{ "path": "apps/shop.yaml", "at": ["tag"], "set": tag }] } });
    assert_eq!(api.post(ALICE, "one", &change("v1")).await.status, 201);

    let second = r#"INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes)
        VALUES ('infra', 'acme/infra', 'main', 'access/{target_key}/{subject_id}.json', '["apps/"]')"#;
    world.sql(second, ()).await;
    let refused = api.post(ALICE, "two", &change("v2")).await;
    assert!(refused.status == 400 && refused.body.to_string().contains("for main of acme/infra"), "{refused:?}");
    assert_eq!(api.post(ALICE, "one", &change("v1")).await.status, 200, "a repetition gets its first answer");

    world.sql("UPDATE merge_partition SET closed_at = CURRENT_TIMESTAMP(6) WHERE partition_key = 'infra'", ()).await;
    assert_eq!(api.post(ALICE, "two", &change("v2")).await.status, 201);
}
