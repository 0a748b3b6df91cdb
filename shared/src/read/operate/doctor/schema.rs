//! Compares the live tables with those of `migrations/schema.sql`.

use std::collections::BTreeMap;

use api::ops::checks::Check;

use super::blueprint::{Blueprint, Column, Key};
use crate::error::StoreError;
use crate::store::Store;

const READ_TABLES: &str = "/* doctor.read_tables */ \
    SELECT CAST(table_name AS CHAR), CAST(COALESCE(engine, '') AS CHAR) FROM information_schema.tables WHERE table_schema = DATABASE()";

const READ_COLUMNS: &str = "/* doctor.read_columns */ \
    SELECT CAST(table_name AS CHAR), CAST(column_name AS CHAR), LOWER(CAST(column_type AS CHAR)), CAST(collation_name AS CHAR), \
           CAST(COALESCE(generation_expression, '') AS CHAR), CAST(extra AS CHAR) \
    FROM information_schema.columns WHERE table_schema = DATABASE()";

const READ_KEYS: &str = "/* doctor.read_keys */ \
    SELECT CAST(table_name AS CHAR), CAST(index_name AS CHAR), CAST(MIN(non_unique) AS SIGNED), \
           CAST(GROUP_CONCAT(column_name, IF(sub_part IS NULL, '', ' prefix') ORDER BY seq_in_index SEPARATOR ',') AS CHAR) \
    FROM information_schema.statistics WHERE table_schema = DATABASE() GROUP BY table_name, index_name";

const READ_INVISIBLE_KEYS: &str = concat!(
    "/* doctor.read_invisible_keys */ \
    SELECT DISTINCT CAST(table_name AS CHAR), CAST(index_name AS CHAR) FROM information_schema.statistics \
    WHERE table_schema = DATABASE() AND ",
    crate::key_is_invisible!()
);

/// Reads only the names of the CHECKs, which are unique. MariaDB shows the names of their tables only to administrators.
const READ_CHECKS: &str = "/* doctor.read_checks */ \
    SELECT CAST(constraint_name AS CHAR) FROM information_schema.check_constraints WHERE constraint_schema = DATABASE()";

const READ_UNENFORCED_CHECKS: &str = concat!(
    "/* doctor.read_unenforced_checks */ \
    SELECT CAST(table_name AS CHAR), CAST(constraint_name AS CHAR) FROM information_schema.table_constraints \
    WHERE constraint_schema = DATABASE() AND constraint_type = 'CHECK' AND ",
    crate::check_is_not_enforced!()
);

const COUNT_FOREIGN_KEYS: &str = "/* doctor.list_foreign_keys */ \
    SELECT CAST(table_name AS CHAR), CAST(constraint_name AS CHAR) FROM information_schema.table_constraints \
    WHERE constraint_schema = DATABASE() AND constraint_type = 'FOREIGN KEY'";

const LIST_TRIGGERS: &str = "/* doctor.list_triggers */ \
    SELECT CAST(event_object_table AS CHAR), CAST(trigger_name AS CHAR) FROM information_schema.triggers WHERE trigger_schema = DATABASE()";

/// Whether this user may see triggers: without the right to create them it sees none.
const COUNT_TRIGGER_RIGHTS: &str = "/* doctor.count_trigger_rights */ \
    SELECT COUNT(*) FROM ( \
        SELECT grantee FROM information_schema.user_privileges WHERE privilege_type = 'TRIGGER' \
        UNION ALL SELECT grantee FROM information_schema.schema_privileges WHERE privilege_type = 'TRIGGER' AND DATABASE() LIKE table_schema \
    ) given WHERE grantee = CONCAT('''', REPLACE(CURRENT_USER(), '@', '''@'''), '''')";

const READ_SCHEMA_VERSION: &str = "/* doctor.read_schema_version */ SELECT CAST(MAX(version) AS SIGNED) FROM refinery_schema_history";

const HISTORY_TABLE: &str = "refinery_schema_history";

/// The expression of the slot's column, without blanks, quotes and brackets, which each server writes differently.
const SLOT: &str = "casewhenstatusin1,4then1end";

const MIGRATE: &str = "restore the schema as Muster's migrations/schema.sql shows it, before the rounds continue";

type ColumnRow = (String, String, String, Option<String>, String, String);

pub async fn examine(store: &Store) -> Result<Vec<Check>, StoreError> {
    let expected = Blueprint::read();
    let tables: BTreeMap<String, String> = store.rows::<(String, String)>(READ_TABLES, ()).await?.into_iter().collect();
    let columns: Vec<ColumnRow> = store.rows(READ_COLUMNS, ()).await?;
    let keys: Vec<(String, String, i64, String)> = store.rows(READ_KEYS, ()).await?;
    let checks: Vec<(String,)> = store.rows(READ_CHECKS, ()).await?;
    let invisible: Vec<(String, String)> = store.rows(READ_INVISIBLE_KEYS, ()).await?;
    let unenforced: Vec<(String, String)> = store.rows(READ_UNENFORCED_CHECKS, ()).await?;
    let version = match tables.contains_key(HISTORY_TABLE) {
        true => store.first::<Option<i64>>(READ_SCHEMA_VERSION, ()).await?.flatten(),
        false => None,
    };
    let mut all = vec![judge_version(expected.version, version)];
    all.extend(Check::all("schema.tables", wrong_tables(&expected, &tables), MIGRATE));
    all.extend(Check::all("schema.columns", wrong_columns(&expected, &columns), MIGRATE));
    all.push(judge_slot(&columns));
    all.extend(Check::all("schema.keys", wrong_keys(&expected, &keys, &invisible), MIGRATE));
    all.extend(Check::all("schema.checks", wrong_checks(&expected, &checks, &unenforced), MIGRATE));
    let strange = |kind: &str, rows: Vec<(String, String)>, means: &str| -> Vec<String> {
        rows.into_iter().map(|(table, name)| format!("{table} has the {kind} {name}, {means}")).collect()
    };
    let foreign = strange(
        "foreign key",
        store.rows(COUNT_FOREIGN_KEYS, ()).await?,
        "which locks parent rows and causes deadlocks between rounds and admissions",
    );
    all.extend(Check::all("schema.foreign_keys", foreign, "drop the foreign key: the audit finds orphaned rows instead"));
    let triggers = strange("trigger", store.rows(LIST_TRIGGERS, ()).await?, "which changes rows without Muster's guards");
    all.extend(match store.first::<(u64,)>(COUNT_TRIGGER_RIGHTS, ()).await? {
        Some((rights,)) if rights > 0 || !triggers.is_empty() => {
            Check::all("schema.triggers", triggers, "drop the trigger, and read the events queue instead")
        }
        _ => vec![Check::unseen(
            "schema.triggers",
            "this database user cannot see triggers, so there may be triggers that change rows without Muster's guards",
            "run SHOW TRIGGERS as an administrator: it must return no rows",
        )],
    });
    Ok(all)
}

fn judge_version(expected: i64, found: Option<i64>) -> Check {
    let problem = match found {
        Some(version) if version == expected => return Check::passed("schema.version"),
        Some(version) => format!("the schema has version {version}, but this Muster needs version {expected}"),
        None => format!("the database was never migrated, but this Muster needs schema version {expected}"),
    };
    Check::failed("schema.version", problem, "run the migrations of the deployed Muster, or deploy the Muster version that fits the schema")
}

fn wrong_tables(expected: &Blueprint, found: &BTreeMap<String, String>) -> Vec<String> {
    let problem = |table: &&'static str| match found.get(*table).map(String::as_str) {
        None => Some(format!("the table {table} is missing")),
        Some("InnoDB") => None,
        Some(engine) => {
            Some(format!("the table {table} uses the engine {engine} instead of InnoDB, but Muster needs transactions and row locks"))
        }
    };
    expected.tables.iter().filter_map(problem).collect()
}

fn wrong_columns(expected: &Blueprint, found: &[ColumnRow]) -> Vec<String> {
    let problem = |want: &Column| {
        let at = format!("{}.{}", want.table, want.name);
        let Some((.., kind, collation, _, _)) = found.iter().find(|(table, name, ..)| table == want.table && name == want.name) else {
            return Some(format!("the column {at} is missing"));
        };
        if !is_kind(kind, &want.kind) {
            return Some(format!(
                "the column {at} has the type {kind} instead of {}, so it may truncate or round values",
                want.kind.to_lowercase()
            ));
        }
        let collation = collation.as_deref();
        (want.collation.is_some() && collation != want.collation).then(|| {
            let has = collation.unwrap_or("none");
            let wants = want.collation.unwrap_or_default();
            format!("the column {at} has the collation {has} instead of {wants}, so two different ids may count as equal")
        })
    };
    expected.columns.iter().filter_map(problem).collect()
}

/// Whether a column has the wanted type. The display width of an integer does not matter, and MariaDB stores JSON as a long text.
fn is_kind(found: &str, wanted: &str) -> bool {
    let wanted = wanted.to_lowercase();
    if wanted == "json" {
        return matches!(found, "json" | "longtext");
    }
    if wanted.contains("int") {
        let mut words = found.split_whitespace();
        let base = words.next().and_then(|word| word.split('(').next()).unwrap_or_default();
        let unsigned = if words.next() == Some("unsigned") { " unsigned" } else { "" };
        return format!("{base}{unsigned}") == wanted;
    }
    found == wanted
}

fn judge_slot(columns: &[ColumnRow]) -> Check {
    let slot = columns.iter().find(|(table, name, ..)| table == "merge_batch" && name == "active_slot");
    let bare = |text: &str| text.to_lowercase().chars().filter(|c| !c.is_whitespace() && !matches!(c, '`' | '(' | ')')).collect::<String>();
    let problem = match slot {
        None => "the column merge_batch.active_slot is missing".to_owned(),
        Some((.., text, _)) if bare(text) != SLOT => {
            format!("merge_batch.active_slot is generated by {text:?}, which does not mark exactly the RUNNING and BLOCKED batches")
        }
        Some((.., extra)) if !extra.to_uppercase().contains("STORED") => "merge_batch.active_slot is not stored".to_owned(),
        Some(_) => return Check::passed("schema.slot"),
    };
    Check::failed("schema.slot", format!("{problem}: two batches of one partition may be active at once"), MIGRATE)
}

fn wrong_keys(expected: &Blueprint, found: &[(String, String, i64, String)], invisible: &[(String, String)]) -> Vec<String> {
    let problem = |want: &Key| {
        let at = format!("{}.{}", want.table, want.name);
        let what = if want.unique { "unique key" } else { "key" };
        let Some((.., non_unique, columns)) = found.iter().find(|(table, name, ..)| table == want.table && name == want.name) else {
            let means = if want.unique { "the database accepts duplicates that it must refuse" } else { "statements that name it fail" };
            return Some(format!("the {what} {at} is missing: {means}"));
        };
        if want.unique && *non_unique != 0 {
            return Some(format!("the key {at} is not unique: the database accepts duplicates that it must refuse"));
        }
        let wanted = want.columns.join(",");
        if *columns != wanted {
            return Some(format!("the {what} {at} has the columns ({columns}) instead of ({wanted})"));
        }
        let is_invisible = invisible.iter().any(|(table, name)| table == want.table && name == want.name);
        is_invisible.then(|| format!("the {what} {at} is invisible, so statements that name it fail"))
    };
    let mut problems: Vec<String> = expected.keys.iter().filter_map(problem).collect();

    for (table, name, non_unique, _) in found {
        let is_ours = expected.tables.iter().any(|ours| table == ours);
        let is_wanted = expected.keys.iter().any(|want| want.unique && table == want.table && name == want.name);
        if is_ours && *non_unique == 0 && !is_wanted {
            problems.push(format!("the key {table}.{name} must not be unique: the database refuses rows that it must accept"));
        }
    }
    problems
}

fn wrong_checks(expected: &Blueprint, found: &[(String,)], unenforced: &[(String, String)]) -> Vec<String> {
    let problem = |(table, name): &(&'static str, &'static str)| {
        if !found.iter().any(|(there,)| there == name) {
            return Some(format!("the CHECK {table}.{name} is missing, so a row may contain values that the code does not expect"));
        }
        let is_unenforced = unenforced.iter().any(|(of, one)| of == table && one == name);
        is_unenforced
            .then(|| format!("the CHECK {table}.{name} is not enforced, so a row may contain values that the code does not expect"))
    };
    expected.checks.iter().filter_map(problem).collect()
}
