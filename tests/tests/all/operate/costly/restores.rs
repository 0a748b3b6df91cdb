//! Muster runs on an old copy of its database, or beside another installation.

mod accesses;
mod quick;
mod values;

use muster_tests::journey::Journey;
use muster_tests::*;
use pipeline::relay::Relay;
use serde_json::{Value, json};

use crate::places::{end_of, file, finish, order, push};
use crate::values::costly::incidents::{shop, text};
use crate::values::{SHOP, job};

/// Another database with the same rows.
pub async fn backup(world: &World) -> World {
    let copy = World::empty().await;
    let source = world.scalar::<String>("SELECT DATABASE()", ()).await;
    let listed = "SELECT table_name, column_name FROM information_schema.columns \
        WHERE table_schema = DATABASE() AND COALESCE(generation_expression, '') = '' AND table_name NOT IN ('refinery_schema_history', 'hot_row_stats')";
    let mut tables = std::collections::BTreeMap::<String, Vec<String>>::new();
    for (table, column) in world.rows::<(String, String)>(listed, ()).await {
        tables.entry(table).or_default().push(format!("`{column}`"));
    }
    for (table, columns) in tables {
        let columns = columns.join(", ");
        copy.sql(&format!("REPLACE INTO `{table}` ({columns}) SELECT {columns} FROM `{source}`.`{table}`"), ()).await;
    }
    copy
}

/// The same repository with another database. Returns the former database too, so that no other test takes it.
pub fn with_database(journey: Journey, world: World) -> (Journey, World) {
    let relay = Relay { store: world.store(), ..journey.relay.clone() };
    (Journey { world, relay, forge: journey.forge, published: journey.published }, journey.world)
}

async fn deploy(journey: &Journey, number: u64) {
    let operation = journey.world.admitted(job(number, &[("tag", &format!("v{number}"))])).await;
    finish(journey).await;
    assert_eq!(end_of(journey, &operation).await, "MERGED");
}

async fn lost(journey: &Journey) -> Vec<String> {
    let answer = order(journey, "doctor", json!({})).await;
    let checks = answer["doctor"]["checks"].as_array().expect("checks").iter().filter(|check| check["name"] == "restore.default");
    checks.map(|check| check["problem"].as_str().expect("a text").to_owned()).collect()
}

/// Returns what Muster could not record.
async fn resume(journey: &Journey) -> Vec<String> {
    let answer = order(journey, "resume", json!({ "partition": "default" })).await;
    assert_eq!(answer["outcome"], "done", "{answer}");
    serde_json::from_value(answer["unrestored"].clone()).unwrap_or_default()
}

/// Muster starts on the copy, and sweeps once.
async fn restore(journey: Journey, copy: World) -> Journey {
    let journey = with_database(journey, copy).0;
    journey.sweep().await;
    assert_eq!(pauses(&journey).await, 1);
    journey
}

pub async fn land(journey: &Journey, request: model::request::Request) -> model::ids::OperationId {
    let operation = journey.world.admitted(request).await;
    finish(journey).await;
    assert_eq!(journey.status_of(&operation).await, "MERGED");
    operation
}

/// Of the commit that Muster has made last.
fn last_message(journey: &Journey) -> String {
    journey.forge.git(&["log", "-1", "--no-merges", "--format=%B", "main"]).expect("a commit")
}

async fn pauses(journey: &Journey) -> u64 {
    journey.world.count("audit_record WHERE action = 'pause'").await
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum BackupOf {
    ThisRelease,
    LastRelease,
}

/// The copy knows build 41. It has lost build 60 and a grant.
async fn restored(backup_of: BackupOf) -> Journey {
    let journey = shop().await;
    deploy(&journey, 41).await;
    let copy = backup(&journey.world).await;
    if backup_of == BackupOf::LastRelease {
        copy.sql("DELETE FROM branch_position", ()).await;
        copy.sql("DELETE FROM branch_commit", ()).await;
    }
    deploy(&journey, 60).await;
    push(&journey, &[("notes.txt", "by hand")]).await;
    journey.world.admitted(grant("zed", "wiki")).await;
    finish(&journey).await;
    with_database(journey, copy).0
}

#[tokio::test]
async fn the_audit_finds_lost_batches_in_a_copy_without_a_checked_head() {
    let journey = restored(BackupOf::LastRelease).await;
    order(&journey, "audit", json!({ "dry_run": true })).await;
    assert_eq!(pauses(&journey).await, 0);
    order(&journey, "audit", json!({})).await;
    assert_eq!((pauses(&journey).await, lost(&journey).await.len()), (1, 2));
}

#[tokio::test]
async fn two_installations_share_a_branch_without_an_alarm() {
    let first = shop().await;
    deploy(&first, 41).await;
    first.world.admitted(grant("ann", "db")).await;
    first.forge.set_pipeline(local::gitlab::PipelinePlan::pass(std::time::Duration::from_secs(3_600)));
    first.claimed().await;
    first.forge.set_pipeline(local::gitlab::PipelinePlan::pass(std::time::Duration::from_millis(50)));

    let (second, first_world) = with_database(first, World::new().await);
    deploy(&second, 42).await;
    assert_eq!(second.sweep().await["orphans_withdrawn"], Value::from(0), "the other installation's merge request stays open");
    assert_eq!((pauses(&second).await, lost(&second).await), (0, Vec::new()));
    let (first, _) = with_database(second, first_world);
    order(&first, "audit", json!({})).await;
    assert_eq!((pauses(&first).await, lost(&first).await), (0, Vec::new()));
}
