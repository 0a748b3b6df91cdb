//! Each migration is applied once, even by several processes at the same time.

use std::collections::BTreeSet;

use model::state::FailCause;
use muster_tests::lease::{connect, connect_without_database, lease};
use muster_tests::{admit, begin_fail, claim, fail, grant, record_merge_request, record_render, succeed, withdraw};
use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use shared::Store;
use shared::transactions::admit::AdmitOutcome;
use shared::transactions::claim::ClaimOutcome;

/// Kind, table, name, definition, and whether it may refuse a row that was valid before.
type Part = (String, String, String, String, bool);

/// Changes of the schema with which the previous version cannot work. A text column may accept more characters than before.
/// `uk_project_branch` may gain a column that is 0 in all rows of the previous version, so it refuses the same rows of that version.
/// `uk_decision_account` and `ck_decision_account` have only columns that the previous version leaves NULL, so they refuse none of its rows.
/// `place_mark.partition_key` may be NULL, and the previous version reads no such row.
fn obstacles(before: &BTreeSet<Part>, after: &BTreeSet<Part>) -> Vec<String> {
    let known: BTreeSet<&str> = before.iter().map(|part| part.1.as_str()).collect();
    let widened = |part: &Part| {
        let added = if part.2 == "uk_project_branch" { ",branch_position" } else { "" };
        if (part.1.as_str(), part.2.as_str()) == ("place_mark", "partition_key") {
            return (part.0.clone(), part.1.clone(), part.2.clone(), part.3.clone(), false);
        }
        (part.0.clone(), part.1.clone(), part.2.clone(), part.3.replace(" ascii_bin", " utf8mb4_bin") + added, part.4)
    };
    let before: BTreeSet<Part> = before.iter().map(|part| if after.contains(part) { part.clone() } else { widened(part) }).collect();
    let gone = before.difference(after).map(|(kind, table, name, ..)| format!("the {kind} {table}.{name} is gone, or another"));
    let strict = after.difference(&before).filter(|(_, table, _, _, refuses)| *refuses && known.contains(table.as_str()));
    let strict = strict.filter(|part| !["uk_decision_account", "ck_decision_account"].contains(&part.2.as_str()));
    gone.chain(strict.map(|(kind, table, name, ..)| format!("the new {kind} {table}.{name} may refuse what was right"))).collect()
}

/// A database next to the leased one, protected by the same lease.
struct Beside {
    url: String,
    name: String,
    session: Conn,
    _lease: muster_tests::lease::Lease,
}

impl Beside {
    async fn new() -> Self {
        let lease = lease().await;
        let url = lease.url.replacen("/muster_test_", "/muster_beside_", 1);
        let name = url.rsplit('/').next().and_then(|rest| rest.split('?').next()).expect("a database").to_owned();
        let mut session = connect_without_database(&lease.url).await;
        session.query_drop(format!("DROP DATABASE IF EXISTS {name}")).await.expect("dropped");
        session.query_drop(format!("CREATE DATABASE {name} CHARACTER SET utf8mb4")).await.expect("created");
        Self { url, name, session, _lease: lease }
    }

    async fn history(&mut self) -> Vec<(i64, String)> {
        let sql = format!("SELECT version, name FROM {}.refinery_schema_history ORDER BY version", self.name);
        self.session.query(sql).await.expect("read")
    }

    /// The parts of the schema that matter to a version without the newest migration. MariaDB shows a missing default as the text NULL.
    /// When a table changes, MySQL gives a text in a generated column the character set of the column that it is compared with.
    async fn parts(&mut self) -> BTreeSet<Part> {
        const PARTS: &str = "
            SELECT 'column', CONCAT(table_name), CONCAT(column_name), CONCAT_WS(' ', column_type, collation_name, NULLIF(column_default, 'NULL'), extra,
                       REGEXP_REPLACE(generation_expression, '_(utf8mb4|ascii)', '')),
                   IF(is_nullable = 'NO' AND column_default IS NULL AND extra NOT LIKE '%auto_increment%' AND extra NOT LIKE '%GENERATED%', 1, 0)
            FROM information_schema.columns WHERE table_schema = ?
            UNION ALL
            SELECT 'key', CONCAT(table_name), CONCAT(index_name), GROUP_CONCAT(column_name ORDER BY seq_in_index), MAX(non_unique = 0)
            FROM information_schema.statistics WHERE table_schema = ? GROUP BY table_name, index_name
            UNION ALL
            SELECT 'constraint', CONCAT(table_name), CONCAT(constraint_name), CONCAT(constraint_type), 1
            FROM information_schema.table_constraints WHERE table_schema = ? AND constraint_type IN ('CHECK', 'FOREIGN KEY')";
        let rows: Vec<Part> = self.session.exec(PARTS, (&self.name, &self.name, &self.name)).await.expect("the schema can be read");
        rows.into_iter().collect()
    }

    async fn drop(mut self) {
        self.session.query_drop(format!("DROP DATABASE {}", self.name)).await.expect("dropped");
    }
}

#[tokio::test]
async fn a_second_run_of_the_migrations_changes_nothing() {
    let mut beside = Beside::new().await;
    let applied = local::migrations::apply(&beside.url).await.expect("applied");
    assert!(applied.first().is_some_and(|name| name.contains("the_guarded_tables")), "{applied:?}");
    let history = beside.history().await;
    assert_eq!(history.len(), applied.len());
    assert_eq!(local::migrations::apply(&beside.url).await.expect("nothing to do"), Vec::<String>::new());
    assert_eq!(beside.history().await, history);
    beside.drop().await;
}

#[tokio::test]
async fn three_processes_apply_each_migration_once() {
    let mut beside = Beside::new().await;
    let (one, two, three) =
        tokio::join!(local::migrations::apply(&beside.url), local::migrations::apply(&beside.url), local::migrations::apply(&beside.url));
    let mut counts = [one.expect("applied").len(), two.expect("applied").len(), three.expect("applied").len()];
    counts.sort_unstable();
    assert_eq!(counts, [0, 0, beside.history().await.len()]);
    beside.drop().await;
}

#[tokio::test]
async fn a_migration_changed_after_its_use_is_refused() {
    let mut beside = Beside::new().await;
    local::migrations::apply(&beside.url).await.expect("applied");
    let sql = format!("UPDATE {}.refinery_schema_history SET checksum = '1' WHERE version = 1", beside.name);
    beside.session.query_drop(sql).await.expect("changed");
    let error: anyhow::Error = local::migrations::apply(&beside.url).await.expect_err("another text than was applied").into();
    assert!(format!("{error:#}").contains("V1__the_guarded_tables"), "{error:#}");
    beside.drop().await;
}

#[tokio::test]
async fn the_previous_version_works_after_each_migration() {
    let mut beside = Beside::new().await;
    let versions = local::migrations::versions();
    local::migrations::apply_up_to(&beside.url, versions[0]).await.expect("applied");
    let mut before = beside.parts().await;
    assert!(before.len() > 100, "the search finds nothing: {before:?}");
    for version in &versions[1..] {
        assert_eq!(local::migrations::apply_up_to(&beside.url, *version).await.expect("applied").len(), 1);
        let after = beside.parts().await;
        assert_eq!(obstacles(&before, &after), Vec::<String>::new(), "migration {version} must only add (docs/guides/INSTALL.md, Upgrade)");
        before = after;
    }
    for (change, obstacle) in [
        ("ADD COLUMN news INT NOT NULL DEFAULT 0, ADD COLUMN more INT NULL, ADD KEY idx_news (news)", None),
        ("ADD COLUMN must INT NOT NULL", Some("new column target.must")),
        ("ADD UNIQUE KEY uk_news (news, target_key)", Some("new key target.uk_news")),
        ("ADD CONSTRAINT ck_news CHECK (used < 10)", Some("new constraint target.ck_news")),
        ("MODIFY capacity INT UNSIGNED NULL", Some("column target.capacity is gone, or another")),
    ] {
        beside.session.query_drop(format!("ALTER TABLE {}.target {change}", beside.name)).await.expect("changed");
        let after = beside.parts().await;
        let found = obstacles(&before, &after);
        assert!(
            found.iter().any(|one| obstacle.is_some_and(|word| one.contains(word))) || (obstacle.is_none() && found.is_empty()),
            "{change}: {found:?}"
        );
        before = after;
    }
    beside.drop().await;
}

/// Each read of an active batch uses a key of this migration.
const NEEDED: i32 = 66;

#[tokio::test]
async fn requests_land_without_the_last_migration() {
    let beside = Beside::new().await;
    let versions = local::migrations::versions();
    local::migrations::apply_up_to(&beside.url, versions[versions.len() - 2].max(NEEDED)).await.expect("applied");
    let store = Store::new(muster_tests::world::patient(&beside.url)).expect("an address");
    let mut session = connect(&beside.url).await;
    let partition = "INSERT INTO merge_partition (partition_key, project, target_branch, path_template, allowed_prefixes) \
                     VALUES ('default', 'acme/access', 'main', 'access/{target_key}/{subject_id}.json', '[\"access/\"]')";
    session.query_drop(partition).await.expect("a partition");
    let admitted = async |subject: &str| match store.run(&admit(grant(subject, "db"))).await.expect("an outcome") {
        AdmitOutcome::Admitted(admission) => admission.operation,
        other => panic!("not admitted: {other:?}"),
    };
    let claimed = async |token: &str| match store.run(&claim(token)).await.expect("an outcome") {
        ClaimOutcome::Claimed { batch, .. } => batch,
        other => panic!("not claimed: {other:?}"),
    };
    admitted("alice").await;
    let merged = claimed("token-1").await;
    let _ = store.run(&record_render(merged)).await.expect("an outcome");
    let _ = store.run(&record_merge_request(merged, 1)).await.expect("an outcome");
    let _ = store.run(&succeed(merged, "settler")).await.expect("an outcome");
    let again = admitted("bob").await;
    let failed = claimed("token-2").await;
    let _ = store.run(&begin_fail(failed, FailCause::Infrastructure)).await.expect("an outcome");
    let _ = store.run(&fail(failed, "settler")).await.expect("an outcome");
    let _ = store.run(&withdraw(&again)).await.expect("an outcome");
    let states: Vec<(String, u8)> =
        session.query("SELECT CONCAT(subject_id), status FROM operation ORDER BY subject_id").await.expect("read");
    assert_eq!(states, [("alice".to_owned(), 3), ("bob".to_owned(), 6)]);
    beside.drop().await;
}
