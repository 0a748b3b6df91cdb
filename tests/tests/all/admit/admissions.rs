//! Requests for one target in one process are admitted together if they come at the same time. Other processes wait
//! at the target's row. Each `Admissions` here represents a process.

use std::collections::BTreeMap;
use std::time::{Duration, Instant};

use adapters::config::AdmitConfig;
use adapters::runner::store_of_admit;
use model::ids::OperationId;
use muster_tests::probes::{At, Pause};
use muster_tests::proxy::{Cut, Harm, Moment};
use muster_tests::*;
use mysql_async::prelude::Queryable;
use shared::hot_row::{Limits, Unanswered};
use shared::transactions::admit::{Admissions, AdmitOutcome, Member, Terms};
use shared::{Store, StoreError};
use tokio::task::JoinSet;

/// Longer than any test.
const PATIENCE: Duration = Duration::from_secs(120);

type Answer = Result<AdmitOutcome, Unanswered<StoreError>>;

fn process(store: Store) -> Admissions {
    Admissions::new(store, Terms::default(), Some(Limits::default()))
}

async fn submit(process: &Admissions, member: Member) -> Answer {
    process.admit(member, Instant::now() + PATIENCE).await
}

/// Counts each answer.
async fn tally(mut tasks: JoinSet<Answer>) -> BTreeMap<&'static str, usize> {
    let mut tally = BTreeMap::new();
    while let Some(done) = tasks.join_next().await {
        *tally.entry(done.expect("no panic").expect("an outcome").name()).or_default() += 1;
    }
    tally
}

#[tokio::test]
async fn an_admission_of_1_or_128_requests_takes_two_round_trips() {
    let world = World::new().await.with_target("db", "default", Some(1_000)).await;
    let (store, network) = world.store_harmed(Moment::Commit, Harm::Reset, 0, |_| {}).await;
    let grants = |count: usize, name: &str| admit_group((0..count).map(|number| grant(&format!("{name}-{number}"), "db")));
    assert!(matches!(store.run(&grants(1, "connects")).await.expect("an outcome")[..], [AdmitOutcome::Admitted(_)]));
    for (count, name) in [(1, "alone"), (128, "together")] {
        let before = network.trips();
        let outcomes = store.run(&grants(count, name)).await.expect("an outcome");
        assert!(outcomes.iter().all(|one| matches!(one, AdmitOutcome::Admitted(_))));
        assert_eq!(network.trips() - before, 2, "{count} grants");
    }
    // The refusal without a free seat takes one trip.
    world.sql("UPDATE target SET capacity = used, version = version + 1", ()).await;
    let before = network.trips();
    assert!(matches!(store.run(&grants(1, "late")).await.expect("an outcome")[..], [AdmitOutcome::SeatsExhausted { .. }]));
    assert_eq!(network.trips() - before, 1);
}

#[tokio::test]
async fn requests_that_arrive_during_an_admission_form_the_next_group() {
    let world = World::new().await.with_target("db", "default", Some(100)).await;
    let pause = Pause::new("admit", At::BeforeCommit);
    let process = process(world.store_probed(pause.clone()));
    let mut tasks = JoinSet::new();
    let mut come = |name: &str| {
        let process = process.clone();
        let member = admit(grant(name, "db")).member();
        tasks.spawn(async move { submit(&process, member).await });
    };
    come("first");
    pause.reached().await;
    (0..9).for_each(|number| come(&format!("subject-{number}")));
    // All nine wait for the leader before it continues.
    tokio::task::yield_now().await;
    pause.release();
    assert_eq!(tally(tasks).await, BTreeMap::from([("admitted", 10)]));
    assert_eq!(world.scalar::<u64>("SELECT version FROM target", ()).await, 3, "two groups took seats");
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn parallel_processes_assign_exactly_the_free_seats() {
    let world = World::new().await.with_target("db", "default", Some(10)).await;
    let mut tasks = JoinSet::new();
    for number in 0..30 {
        let member = admit(grant(&format!("subject-{number}"), "db")).member();
        // Three in each process.
        let process = process(world.store_patient(1));
        tasks.spawn(async move { submit(&process, member).await });
    }
    assert_eq!(tally(tasks).await, BTreeMap::from([("admitted", 10), ("seats_exhausted", 20)]));
    assert_eq!(world.count("merge_batch_request").await, 10);
    world.assert_invariants().await;
}

#[tokio::test(flavor = "multi_thread", worker_threads = 2)]
async fn one_key_sent_to_many_processes_admits_exactly_one_request() {
    let world = World::new().await.with_target("db", "default", Some(10)).await;
    let mut tasks = JoinSet::new();
    for number in 0..12 {
        let subject = if number % 3 == 0 { "mallory" } else { "alice" };
        let process = process(world.store_patient(1));
        let member = Admit { key: key("k"), ..admit(grant(subject, "db")) }.member();
        tasks.spawn(async move { submit(&process, member).await });
    }
    let tally = tally(tasks).await;
    // Either of the two requests may come first.
    let of_alice = BTreeMap::from([("admitted", 1), ("replayed", 7), ("key_reused", 4)]);
    let of_mallory = BTreeMap::from([("admitted", 1), ("replayed", 3), ("key_reused", 8)]);
    assert!(tally == of_alice || tally == of_mallory, "{tally:?}");
    assert_eq!(world.count("operation").await, 1);
    world.assert_invariants().await;
}

#[tokio::test]
async fn requests_for_an_uncounted_target_do_not_block_each_other() {
    let world = World::new().await.with_target("db", "default", None).await;
    let mut another = world.session().await;
    another.query_drop("START TRANSACTION").await.expect("begun");
    another.query_drop("SELECT used FROM target WHERE target_key = 'db' LOCK IN SHARE MODE").await.expect("locked");
    let answer = submit(&process(world.store()), admit(grant("alice", "db")).member()).await;
    assert!(matches!(answer, Ok(AdmitOutcome::Admitted(_))), "{answer:?}");
    world.assert_invariants().await;
}

/// In each run, the network faults another statement. The last run faults the packet with COMMIT.
#[tokio::test]
async fn a_fault_at_any_statement_never_admits_a_request_twice() {
    let harms = [Harm::Refused(1213), Harm::Refused(1205), Harm::Refused(1290), Harm::Cut(Cut::BeforeServer), Harm::Cut(Cut::AfterServer)];
    let world = World::new().await.with_target("db", "default", Some(1_000)).await;
    let mut number = 0;
    let mut met = 0;
    for harm in harms {
        for moment in [Moment::Commit].into_iter().chain((1..).map(Moment::Statement)) {
            number += 1;
            let here = format!("{harm:?} at {moment:?}");
            let (store, proxy) = world.store_harmed(moment, harm, 1, |_| {}).await;
            let member = admit(grant(&format!("subject-{number}"), "db")).member();
            let answer = submit(&process(store), member.clone()).await;
            let is_met = proxy.left() == 0;
            let expected = match &answer {
                Ok(AdmitOutcome::Admitted(_)) => "replayed",
                Err(Unanswered::Failed(why)) if is_met && harm == Harm::Refused(1205) && matches!(**why, StoreError::LockWait) => {
                    "admitted"
                }
                other => panic!("{here}: {other:?}"),
            };
            // A caller without an answer sends the request again.
            let again = submit(&process(world.store()), Member { operation: OperationId::new(), ..member }).await.expect("an outcome");
            assert_eq!(again.name(), expected, "{here}");
            assert_eq!(world.count("operation").await, number, "{here}");
            if !is_met {
                break;
            }
            met += 1;
        }
    }
    assert!(met >= 5 * 12, "{met} faults were met");
    world.assert_invariants().await;
}

fn config(database: &str) -> AdmitConfig {
    let required = [("DATABASE_URL", database), ("STAGE", "local")];
    let lookup = |name: &str| required.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned());
    AdmitConfig::from(&lookup).expect("the settings are accepted")
}

/// All sandboxes share the server's `max_prepared_stmt_count`.
#[tokio::test]
async fn the_store_of_admit_keeps_at_most_8_prepared_statements() {
    const COUNT_PREPARED: &str = "SELECT COUNT(*) FROM performance_schema.prepared_statements_instances s \
        JOIN performance_schema.threads t ON t.thread_id = s.owner_thread_id WHERE t.processlist_id = CONNECTION_ID()";
    let world = World::empty().await;
    let store = store_of_admit(&config(world.url()).database, 1).expect("a store");
    for number in 0..20 {
        let sql: &'static str = format!("SELECT {number}").leak();
        store.rows::<(u64,)>(sql, ()).await.expect("an answer");
    }
    let (kept,) = store.first::<(u64,)>(COUNT_PREPARED, ()).await.expect("an answer").expect("a row");
    assert!((1..=8).contains(&kept), "{kept} statements are prepared");
}
