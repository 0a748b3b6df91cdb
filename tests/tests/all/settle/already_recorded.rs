//! An existing audit record stays unchanged, and the command that would write it again does the rest of its work.

use muster_tests::catalog::Command;
use muster_tests::prepared::Prepared;
use muster_tests::{OPERATOR, World, principal};
use serde_json::json;
use shared::transactions::command::{Change, Command as Order, Concerns};
use shared::transactions::operate::record_command::RecordCommand;

/// One command for each transaction that writes an audit record; every operator's command does it as `Pause` does. An
/// admission writes it with a new id.
const SIGNED: [Command; 5] = [Command::BeginFail, Command::WithdrawWaiting, Command::CloseFailed, Command::LateMerge, Command::Pause];

async fn records(world: &World) -> Vec<(String, String)> {
    world.rows("SELECT dedup_key, COALESCE(reason, '-') FROM audit_record ORDER BY dedup_key", ()).await
}

#[tokio::test]
async fn a_rerun_command_writes_no_second_audit_record() {
    for command in SIGNED {
        let prepared = Prepared::new(command).await;
        let world = &prepared.state.world;
        world.sql("CREATE TEMPORARY TABLE signed SELECT * FROM audit_record", ()).await;
        prepared.restore().await;
        let before = records(world).await.len();
        // The state before the command, with only the audit record of the command.
        let columns = "dedup_key, action, actor, person, partition_key, operation_id, batch_id, before_state, after_state, at";
        world.sql(&format!("INSERT IGNORE INTO audit_record ({columns}) SELECT {columns} FROM signed"), ()).await;
        world.sql("UPDATE audit_record SET reason = 'the first'", ()).await;
        let signed = records(world).await;
        assert!(signed.len() > before, "{command:?} signs nothing");
        prepared.again().await;
        assert_eq!(records(world).await, signed, "{command:?}");
        let done = world.shape().await;
        let others = |shape: &str| shape.lines().filter(|line| !line.starts_with("audit_record ")).map(str::to_owned).collect::<Vec<_>>();
        assert_eq!(others(&done), others(&prepared.done), "{command:?}");
    }
}

#[tokio::test]
async fn a_command_is_recorded_once() {
    let world = World::new().await;
    let command = Order::new("purge", principal(OPERATOR), "a test");
    let change = Change { before: json!(1), after: json!(2) };
    let transaction = RecordCommand { command, concerns: Concerns::default(), change };
    for _ in 0..2 {
        let _ = world.run(&transaction).await;
        assert_eq!(world.count("audit_record WHERE action = 'purge'").await, 1);
    }
}
