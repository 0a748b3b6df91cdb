//! The upgrade rewrites the old forms of each kept dump, and nothing else.

use local::migrations::{self, old_forms};
use muster_tests::World;
use muster_tests::lease::{Lease, unmigrated};
use shared::read::{marks, partitions};

/// A person reads these tables as requests, accesses, history and audit. A repeated key needs them too.
const UNTOUCHED: &str = "CHECKSUM TABLE operation, operation_content, proposal, binding, binding_history, value_change, audit_record, \
    idempotency_record, merge_batch";

/// The dump of this schema, migrated up to the rewrite.
async fn before_rewrite(schema: u32) -> (Lease, World) {
    let dump = std::fs::read_to_string(format!("{}/releases/v{schema}.sql", env!("CARGO_MANIFEST_DIR"))).expect("a dump");
    let database = unmigrated("old_forms", &Vec::from_iter(dump.split(";\n").filter(|one| !one.trim().is_empty()))).await;
    migrations::apply_up_to(&database.url, old_forms::VERSION - 1).await.expect("the earlier migrations apply");
    let world = World::at(&database.url).await;
    (database, world)
}

async fn rewrite(database: &Lease) {
    migrations::apply_up_to(&database.url, old_forms::VERSION).await.expect("the old forms are rewritten");
}

async fn rewrites_only_the_old_forms(schema: u32) {
    let (database, world) = before_rewrite(schema).await;
    let untouched: Vec<(String, u64)> = world.rows(UNTOUCHED, ()).await;
    let files = world.count("request_path WHERE path NOT LIKE '/%'").await;
    let held = "SELECT operation_id FROM place_mark WHERE holds = 1 AND partition_key IS NOT NULL ORDER BY 1";
    let holds: Vec<String> = world.rows(held, ()).await;

    rewrite(&database).await;

    assert_eq!(world.rows::<(String, u64)>(UNTOUCHED, ()).await, untouched);
    assert_eq!(world.count("request_path").await, files);
    assert_eq!(world.rows::<String>(held, ()).await, holds);
    for old_form in [
        "merge_partition WHERE path_template LIKE '/%' OR pause_reason IS NOT NULL AND pause_cause IS NULL",
        "rule_set WHERE full_content IS NOT NULL OR content LIKE '%:/%'",
        "branch_position WHERE NOT skipped_at <=> covered_skip_at",
        "place_mark WHERE terms IS NULL",
        "place_mark JOIN operation USING (operation_id) WHERE status IN (1, 2, 5) AND JSON_EXTRACT(terms, '$.files') = 0",
        "place_mark JOIN proposal ON proposal_id = place_mark.operation_id WHERE status = 1 AND places = 'null'",
    ] {
        assert_eq!(world.count(old_form).await, 0, "{old_form}");
    }
}

macro_rules! for_each_dump {
    ($($name:ident: $schema:literal),+) => {$(
        #[tokio::test]
        async fn $name() {
            rewrites_only_the_old_forms($schema).await;
        }
    )+};
}

for_each_dump!(v3: 3, v14: 14, v19: 19, v29: 29, v39: 39, v45: 45, v52: 52, v57: 57, v62: 62, v64: 64);

#[tokio::test]
async fn a_rewrite_that_has_stopped_continues_with_the_same_result() {
    let all_marks =
        "SELECT CONCAT_WS(' ', operation_id, path, places, terms, asked_at, head_sha, is_of_place, holds) FROM place_mark ORDER BY 1";
    let (database, world) = before_rewrite(29).await;
    rewrite(&database).await;
    let expected: Vec<String> = world.rows(all_marks, ()).await;
    drop((world, database));

    let (database, world) = before_rewrite(29).await;
    let obstacle = "ALTER TABLE place_mark ADD CONSTRAINT obstacle CHECK (terms IS NULL OR path <> 'apps/reviewed.yaml')";
    world.load(&format!("{obstacle};\n")).await.expect("a constraint");
    assert!(migrations::apply(&database.url).await.is_err());
    assert!(world.count("place_mark WHERE terms IS NOT NULL").await > 0);

    world.load("ALTER TABLE place_mark DROP CONSTRAINT obstacle;\n").await.expect("no constraint");
    migrations::apply(&database.url).await.expect("the migrations continue");
    assert_eq!(world.rows::<String>(all_marks, ()).await, expected);
    let holds = marks::holds(&world.store()).await.expect("the holds");
    assert_eq!(Vec::from_iter(holds.iter().map(|hold| hold.path.as_str())), ["apps/held.yaml", "apps/holding.yaml"]);
}

#[tokio::test]
async fn a_pause_without_a_valid_cause_gets_the_one_that_its_reason_shows() {
    let (database, world) = before_rewrite(29).await;
    let pauses = [
        ("apps", "olga", "the audit found broken: I1", "fault"),
        ("archive", "muster", api::LOST_BATCHES_REASON, "lost_batches"),
        ("default", "muster", api::LOST_MERGES_REASON, "lost_merges"),
        ("deploy", "olga", api::LOST_MERGES_REASON, "operator"),
        ("ledger", "muster", "the removal has begun", "removal"),
    ];
    for (partition, by, reason, _) in pauses {
        let pause = "UPDATE merge_partition SET pause_by = ?, pause_reason = ?, pause_cause = 'removal' WHERE partition_key = ?";
        world.sql(pause, (by, reason, partition)).await;
    }
    let confirm = "UPDATE merge_partition SET pause_checksum = CRC32(CONCAT(pause_reason, ' ', pause_by)) WHERE partition_key = 'ledger'";
    world.sql(confirm, ()).await;

    migrations::apply(&database.url).await.expect("the migrations apply");

    for (key, _, _, cause) in pauses {
        let partition = partitions::partition(&world.store(), &muster_tests::partition_key(key)).await.expect("an answer");
        assert_eq!(partition.and_then(|partition| partition.pause).map(|pause| pause.cause.name()), Some(cause), "{key}");
    }
}

#[tokio::test]
async fn the_upgrade_marks_the_revokes_of_offboards() {
    let (database, world) = before_rewrite(64).await;

    migrations::apply_up_to(&database.url, 75).await.expect("the migrations apply");

    assert_eq!(world.rows::<String>("SELECT reason FROM operation WHERE is_offboard = 1", ()).await, ["muster offboard: left"]);
}

#[tokio::test]
async fn the_upgrade_removes_the_code_from_a_message() {
    let (database, world) = before_rewrite(62).await;
    let count = async |start: &str| {
        let like = format!("WHERE message LIKE '{start}http%' AND code = 'pipeline_failed'");
        [world.count(&format!("operation {like}")).await, world.count(&format!("merge_batch {like}")).await]
    };
    let failed = count("pipeline_failed: ").await;
    assert!(!failed.contains(&0), "the dump has the old form");

    migrations::apply_up_to(&database.url, 75).await.expect("the migrations apply");

    assert_eq!(count("").await, failed);
}
