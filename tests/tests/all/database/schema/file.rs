//! `migrations/schema.sql` shows what the migrations make, and `doctor` reads all of it.

use std::collections::BTreeSet;

use local::migrations;
use muster_tests::World;
use muster_tests::lease::{connect, spare, unmigrated};
use muster_tests::reviewed::reviewed;
use mysql_async::Row;
use mysql_async::prelude::Queryable;
use shared::read::operate::doctor;

/// Each table, column, key and CHECK, named as `doctor` names it. MariaDB adds a CHECK without `ck_` to each JSON column.
const LIST_PARTS: &str = "
    SELECT CONCAT(part.name) FROM (
        SELECT table_name, CAST(table_name AS CHAR) AS name FROM information_schema.tables WHERE table_schema = DATABASE()
        UNION SELECT table_name, CONCAT(CAST(table_name AS CHAR), '.', CAST(column_name AS CHAR))
            FROM information_schema.columns WHERE table_schema = DATABASE()
        UNION SELECT table_name, CONCAT(CAST(table_name AS CHAR), '.', CAST(index_name AS CHAR))
            FROM information_schema.statistics WHERE table_schema = DATABASE()
        UNION SELECT table_name, CONCAT(CAST(table_name AS CHAR), '.', CAST(constraint_name AS CHAR))
            FROM information_schema.table_constraints WHERE table_schema = DATABASE() AND LEFT(constraint_name, 3) = 'ck_'
    ) AS part WHERE part.table_name NOT IN
        ('refinery_schema_history', 'hot_row_stats', 'change_pair', 'hot_intent', 'hot_verdict', 'hot_permit')";

/// The lines with which the server describes each table and view.
async fn definitions(url: &str) -> BTreeSet<String> {
    let mut session = connect(url).await;
    let tables: Vec<String> = session.query("SHOW TABLES").await.expect("the tables can be listed");

    let mut lines = BTreeSet::new();
    for table in tables.iter().filter(|table| *table != "refinery_schema_history") {
        let row: Option<Row> = session.query_first(format!("SHOW CREATE TABLE `{table}`")).await.expect("a table can be shown");
        let text: String = row.and_then(|row| row.get(1)).expect("its definition");
        lines.extend(text.lines().map(|line| format!("{table}: {}", comparable(line))));
    }
    lines
}

/// Removes what only tells how a table was made, and by whom. At an ALTER, MySQL notes the tablespace and the character sets.
fn comparable(line: &str) -> String {
    let line = without_comment(line.trim().trim_end_matches(','))
        .replace(" /*!50100 TABLESPACE `innodb_system` */", "")
        .replace("_ascii'", "_utf8mb4'")
        .replace("_utf8mb3'", "_utf8mb4'")
        .replace("convert(`hot_row`.`row_key` using utf8mb4)", "`hot_row`.`row_key`");

    let words: Vec<&str> = line.split(' ').filter(|word| !word.starts_with("DEFINER=")).collect();
    words.join(" ")
}

/// The file has its own comments, so that a better one needs no migration.
fn without_comment(line: &str) -> String {
    let Some((before, rest)) = line.split_once(" COMMENT '") else { return line.to_owned() };
    let (_, after) = rest.rsplit_once('\'').expect("the end of the comment");
    format!("{before}{after}")
}

#[tokio::test]
async fn the_file_makes_the_same_tables_as_the_migrations() {
    let file = reviewed("migrations/schema.sql");
    let statements: Vec<&str> = file.split_terminator(";\n").collect();
    let of_file = definitions(&unmigrated("file", &statements).await.url).await;
    let of_migrations = definitions(&spare("migrated").await.url).await;

    let missing: Vec<&String> = of_migrations.difference(&of_file).collect();
    let extra: Vec<&String> = of_file.difference(&of_migrations).collect();
    assert!(missing.is_empty() && extra.is_empty(), "migrations/schema.sql lacks {missing:#?}\nand no migration makes {extra:#?}");
    assert!(of_file.contains("merge_batch: UNIQUE KEY `uk_active_slot` (`partition_key`,`active_slot`)"), "{of_file:#?}");
}

async fn parts(world: &World) -> BTreeSet<String> {
    world.rows::<String>(LIST_PARTS, ()).await.into_iter().collect()
}

async fn schema_problems(world: &World) -> Vec<String> {
    let checks = doctor::examine(&world.store()).await.expect("the database answers");
    checks.into_iter().filter(|check| check.is_wrong() && check.name.starts_with("schema.")).filter_map(|check| check.problem).collect()
}

fn missing_parts(problems: &[String]) -> BTreeSet<String> {
    let beginnings = problems.iter().filter_map(|problem| problem.split_once(" is missing"));
    beginnings.filter_map(|(beginning, _)| beginning.rsplit(' ').next()).map(str::to_owned).collect()
}

#[tokio::test]
async fn the_doctor_names_exactly_what_a_database_of_any_age_lacks() {
    let database = unmigrated("ages", &[]).await;
    let world = World::at(&database.url).await;
    let newest = migrations::versions().pop().expect("a migration");
    let of_empty = schema_problems(&world).await;

    migrations::apply_up_to(&database.url, 52).await.expect("the older migrations apply");
    let of_older = schema_problems(&world).await;
    let older_parts = parts(&world).await;

    migrations::apply(&database.url).await.expect("the other migrations apply");
    let all_parts = parts(&world).await;
    assert_eq!(schema_problems(&world).await, Vec::<String>::new(), "migrations/schema.sql must show migration {newest}");

    assert_eq!(of_empty[0], format!("the database was never migrated, but this Muster needs schema version {newest}"));
    assert_eq!(missing_parts(&of_empty), all_parts);
    assert_eq!(of_older[0], format!("the schema has version 52, but this Muster needs version {newest}"));
    assert_eq!(missing_parts(&of_older), &all_parts - &older_parts);

    world.sql("ALTER TABLE target ADD COLUMN later INT NULL, ADD KEY idx_later (later)", ()).await;
    world.sql("INSERT INTO refinery_schema_history VALUES (999, 'later', '2030-01-01T00:00:00Z', '1')", ()).await;
    assert_eq!(schema_problems(&world).await, [format!("the schema has version 999, but this Muster needs version {newest}")]);
}
