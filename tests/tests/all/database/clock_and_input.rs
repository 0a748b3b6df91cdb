//! Time, ids and input in the database: one clock in every time zone of the server, microseconds that are never
//! rounded up, ids that are equal only if their bytes are, and limits that cannot be zero.

use model::ids::{BatchId, OperationId, PartitionKey};
use muster_tests::codes::is_check_violation;
use muster_tests::rows::insert;
use muster_tests::*;
use shared::Store;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::claim::{Claim, ClaimOutcome};
use shared::transactions::deliveries::{LeaseDeliveries, LeaseToken, Scope};

const TOO_LONG: u16 = 1406;
const NOT_NULL: u16 = 1048;
const OUT_OF_RANGE: u16 = 1264;

/// A store that connects while the server has this time zone.
async fn store_while_the_server_is_at(world: &World, zone: &str) -> Store {
    store_at(world, zone, Vec::new()).await
}

async fn store_at(world: &World, zone: &str, session: Vec<String>) -> Store {
    // The time zone belongs to the whole server, so a lock protects the change.
    assert_eq!(world.scalar::<Option<i64>>("SELECT GET_LOCK('muster_test_time_zone', 60)", ()).await, Some(1));
    world.sql(&format!("SET GLOBAL time_zone = '{zone}'"), ()).await;
    let store = world.store_with(|options| options.session = session);
    // The store connects now, so that its session gets every setting of the server that the store does not set.
    let connected = store.first::<(String,)>("/* test.zone */ SELECT @@GLOBAL.time_zone", ()).await.expect("a look");
    assert_eq!(connected, Some((zone.to_owned(),)));
    world.sql("SET GLOBAL time_zone = 'SYSTEM'", ()).await;
    world.sql("DO RELEASE_LOCK('muster_test_time_zone')", ()).await;
    store
}

/// East, west, and both changes of summer time: every kind of difference in a server's time zone.
#[tokio::test]
async fn a_time_zone_change_of_the_server_does_not_delay_a_claim() {
    for (admitted_at, claimed_at) in [("+09:00", "-08:00"), ("-08:00", "+09:00"), ("+02:00", "+01:00"), ("+01:00", "+02:00")] {
        let world = World::new().await;
        let admitting = store_while_the_server_is_at(&world, admitted_at).await;
        let claiming = store_while_the_server_is_at(&world, claimed_at).await;
        let _ = admitting.run(&admit(grant("alice", "db"))).await.expect("an outcome");
        let off = "SELECT ABS(TIMESTAMPDIFF(SECOND, created_at, UTC_TIMESTAMP(6))) FROM merge_batch_request";
        assert!(world.scalar::<i64>(off, ()).await < 600, "the row is not of now");
        let outcome = claiming.run(&claim("round-1")).await.expect("an outcome");
        assert!(matches!(outcome, ClaimOutcome::Claimed { .. }), "{admitted_at} then {claimed_at}: {outcome:?}");
        let overdue = shared::read::settle::batch::active_batches(&claiming).await.expect("a look");
        let batch = shared::read::settle::batch::find(&admitting, overdue[0]).await.expect("a look").expect("the batch");
        assert_eq!(batch.state().overdue, None, "{admitted_at} then {claimed_at}");
    }
}

/// A named time zone: two hours ahead of UTC in the summer of 2030, and one hour otherwise.
const SUMMER_ZONE: &str = "Test/Summer";
/// Start of summer time and of winter time.
const CHANGES: [u32; 2] = [1_901_149_200, 1_919_293_200];

/// The server's tables of time zones may be empty, so this zone is inserted.
async fn let_know_of_the_summer_zone(world: &World) {
    let known: u64 = world.count(&format!("mysql.time_zone_name WHERE name = '{SUMMER_ZONE}'")).await;
    if known > 0 {
        return;
    }
    let [summer, winter] = CHANGES;
    for sql in [
        "INSERT INTO mysql.time_zone (use_leap_seconds) VALUES ('N')",
        "SET @zone = LAST_INSERT_ID()",
        "INSERT INTO mysql.time_zone_transition_type (time_zone_id, transition_type_id, `offset`, is_dst, abbreviation) \
         VALUES (@zone, 0, 3600, 0, 'WT'), (@zone, 1, 7200, 1, 'ST')",
        &format!(
            "INSERT INTO mysql.time_zone_transition (time_zone_id, transition_time, transition_type_id) \
             VALUES (@zone, 0, 0), (@zone, {summer}, 1), (@zone, {winter}, 0)"
        ),
        &format!("INSERT INTO mysql.time_zone_name (name, time_zone_id) VALUES ('{SUMMER_ZONE}', @zone)"),
    ] {
        world.sql(sql, ()).await;
    }
}

#[tokio::test]
async fn a_daylight_saving_change_does_not_delay_a_claim() {
    for change in CHANGES {
        let world = World::new().await;
        let_know_of_the_summer_zone(&world).await;
        let clocks = [f64::from(change) - 0.5, f64::from(change) + 0.5].map(|at| format!("timestamp = {at:.1}"));
        let [before, after] = clocks.clone();
        let before = store_at(&world, SUMMER_ZONE, vec![before]).await;
        let after = store_at(&world, SUMMER_ZONE, vec![after]).await;
        let _ = before.run(&admit(grant("alice", "db"))).await.expect("an outcome");
        let outcome = after.run(&claim("round-1")).await.expect("an outcome");
        assert!(matches!(outcome, ClaimOutcome::Claimed { .. }), "a second later: {outcome:?}");
        // A session in the server's time zone would write the hour before winter time twice, and so times in the future.
        let _ = world.run(&succeed(BatchId(world.scalar("SELECT id FROM merge_batch", ()).await), "settler")).await;
        let [before, after] = clocks.map(|clock| {
            let session = vec![clock, format!("time_zone = '{SUMMER_ZONE}'")];
            world.store_with(|options| options.session = session)
        });
        let _ = before.run(&admit(grant("bob", "db"))).await.expect("an outcome");
        let outcome = after.run(&claim("round-2")).await.expect("an outcome");
        assert_eq!(outcome == ClaimOutcome::NothingToClaim, change == CHANGES[1], "{outcome:?}");
    }
}

/// Shows why sessions have a fixed time zone: without it they write rows with a time that is hours off.
#[tokio::test]
async fn rows_from_a_session_with_another_time_zone_are_claimed_late() {
    let world = World::new().await;
    let astray = world.store_with(|options| options.session = vec!["time_zone = '+09:00'".to_owned()]);
    let _ = astray.run(&admit(grant("alice", "db"))).await.expect("an outcome");
    assert_eq!(world.run(&claim("round-1")).await, ClaimOutcome::NothingToClaim);
    let later = world.store_in(9 * 3600 + 1).await;
    assert!(matches!(later.run(&claim("round-2")).await.expect("an outcome"), ClaimOutcome::Claimed { .. }));
}

/// A store with a stopped clock.
fn at(world: &World, timestamp: &str) -> Store {
    let session = vec![format!("timestamp = {timestamp}")];
    world.store_with(|options| options.session = session)
}

#[tokio::test]
async fn a_request_can_be_claimed_one_microsecond_after_its_admission() {
    let world = World::new().await;
    let _ = at(&world, "1900000000.500000").run(&admit(grant("alice", "db"))).await.expect("an outcome");
    let same_instant = at(&world, "1900000000.500000").run(&claim("round-1")).await.expect("an outcome");
    assert_eq!(same_instant, ClaimOutcome::NothingToClaim);
    let next = at(&world, "1900000000.500001").run(&claim("round-2")).await.expect("an outcome");
    assert!(matches!(next, ClaimOutcome::Claimed { .. }), "{next:?}");
}

#[tokio::test]
async fn no_timestamp_is_rounded_into_the_future() {
    let world = World::new().await;
    let store = at(&world, "1900000000.999999");
    let _ = store.run(&admit(grant("alice", "db"))).await.expect("an outcome");
    assert!(matches!(at(&world, "1900000001.999999").run(&claim("round-1")).await.expect("an outcome"), ClaimOutcome::Claimed { .. }));
    let times = "SELECT created_at FROM operation UNION ALL SELECT created_at FROM merge_batch_request UNION ALL SELECT created_at FROM binding \
                 UNION ALL SELECT rank_at FROM merge_batch_request";
    let all: Vec<String> = world.rows(&format!("SELECT DATE_FORMAT(created_at, '%H:%i:%s.%f') FROM ({times}) AS t"), ()).await;
    assert_eq!(all, vec!["17:46:40.999999"; 4]);
    let claimed = "SELECT DATE_FORMAT(created_at, '%H:%i:%s.%f') FROM merge_batch";
    assert_eq!(world.scalar::<String>(claimed, ()).await, "17:46:41.999999");
}

/// The only time from a client is truncated to microseconds before it is bound: if it were rounded, it would be in the next year.
#[tokio::test]
async fn an_expiry_with_too_many_digits_is_truncated() {
    let world = World::new().await;
    let files = serde_json::json!([{ "path": "access/alice.json", "content": "{}", "base": "absent" }]);
    let body = serde_json::json!({
        "subject_id": "alice", "target_key": "db", "action": "grant", "expires_at": "2099-12-31T23:59:59.9999999Z", "change": { "files": files },
    });
    world.admitted(request(&body)).await;
    for table in ["operation", "binding", "merge_batch_request"] {
        let text: String = world.scalar(&format!("SELECT DATE_FORMAT(expires_at, '%Y-%m-%d %H:%i:%s.%f') FROM {table}"), ()).await;
        assert_eq!(text, "2099-12-31 23:59:59.999999", "{table}");
    }
}

#[tokio::test]
async fn keys_that_differ_in_letter_case_are_different_requests() {
    let world = World::new().await;
    for (twin, subject) in [("key", "alice"), ("Key", "bob"), ("KEY", "carol")] {
        let transaction = Admit { key: key(twin), ..admit(grant(subject, "db")) };
        assert!(matches!(world.run(&transaction).await, AdmitOutcome::Admitted(_)), "{twin}");
    }
    // A text that is not ASCII, or could be padded, is not a valid id.
    for text in ["", "alicé", "alice ", " alice", "ali\u{200b}ce", "alice\n"] {
        assert!(PartitionKey::parse(text).is_err(), "{text:?}");
    }
}

#[tokio::test]
async fn an_operation_id_has_36_characters_everywhere() {
    let right = OperationId::new();
    for text in [String::new(), right.as_str()[..35].to_owned(), format!("{}0", right.as_str()), right.as_str().to_uppercase()] {
        assert!(OperationId::parse(text.clone()).is_err(), "{text:?}");
    }
    let world = World::empty().await;
    let too_long = format!("'{}0'", right.as_str());
    let named = "SELECT CONCAT(table_name) FROM information_schema.columns \
                 WHERE table_schema = DATABASE() AND column_name = 'operation_id' AND table_name <> 'binding_history' ORDER BY 1";
    let tables: Vec<String> = world.rows(named, ()).await;
    assert!(tables.len() >= 9, "{tables:?}");
    for table in tables.iter().filter(|table| *table != "operation_content") {
        let (code, _) = world.sql_refused(&insert(table, &[("operation_id", &too_long)]), ()).await;
        assert_eq!(code, TOO_LONG, "{table}");
    }
    for table in ["operation", "merge_batch_request", "binding"] {
        let (code, _) = world.sql_refused(&insert(table, &[("operation_id", "''")]), ()).await;
        assert!(is_check_violation(code), "{table}: {code}");
    }
}

/// With a limit of NULL, `INTERVAL NULL SECOND` would find nothing and report no error. A negative limit would find everything. The columns
/// accept neither.
#[tokio::test]
async fn no_limit_of_a_partition_can_be_null_or_negative() {
    let world = World::new().await;
    let limits = [
        "max_requests",
        "max_bytes",
        "min_requests",
        "max_wait_s",
        "not_started_s",
        "no_progress_s",
        "total_s",
        "content_attempts",
        "infra_attempts",
        "gather_ms",
        "priority_max",
        "waiting_max",
    ];
    for limit in limits {
        let (code, _) = world.sql_refused(&format!("UPDATE merge_partition SET {limit} = NULL"), ()).await;
        assert_eq!(code, NOT_NULL, "{limit}");
        let (code, _) = world.sql_refused(&format!("UPDATE merge_partition SET {limit} = -1"), ()).await;
        assert_eq!(code, OUT_OF_RANGE, "{limit}");
    }
}

/// A round with a limit of zero takes no slot, and a pass with a limit of zero leases nothing.
#[tokio::test]
async fn a_limit_of_zero_takes_no_rows_and_changes_nothing() {
    let world = World::with_waiting(2).await;
    let before = world.snapshot().await;
    assert_eq!(world.run(&Claim { max_requests: Some(0), ..claim("round-1") }).await, ClaimOutcome::NothingToClaim);
    assert_eq!(world.run(&LeaseDeliveries { scope: Scope::Events, most: 0, token: LeaseToken::random() }).await, []);
    assert_eq!(world.snapshot().await, before);
}

/// The columns and indexes that the design's next steps ask for.
#[tokio::test]
async fn the_schema_has_the_indexes_for_reads_by_state() {
    let world = World::empty().await;
    let kind: String = world
        .scalar(
            "SELECT CONCAT(column_type) FROM information_schema.columns WHERE table_schema = DATABASE() AND table_name = 'merge_batch' AND column_name = 'mr_iid'",
            (),
        )
        .await;
    assert!(kind.starts_with("bigint") && kind.ends_with("unsigned"), "{kind}");
    let composite = [
        ("merge_batch", "status,updated_at"),
        ("merge_batch", "partition_key,created_at"),
        ("merge_batch_request", "partition_key,batch_id,rank_at,id"),
        ("operation", "status,updated_at"),
        ("binding", "status,expires_at"),
        ("idempotency_record", "expires_at"),
        ("outbox", "delivered_at,given_up_at,due_at"),
    ];
    for (table, columns) in composite {
        let indexes = "SELECT GROUP_CONCAT(column_name ORDER BY seq_in_index) FROM information_schema.statistics \
                       WHERE table_schema = DATABASE() AND table_name = ? GROUP BY index_name";
        let all: Vec<String> = world.rows(indexes, (table,)).await;
        assert!(all.iter().any(|one| one == columns), "{table} ({columns}): {all:?}");
    }
}
