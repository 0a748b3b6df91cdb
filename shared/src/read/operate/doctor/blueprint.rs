//! The tables that `doctor` expects, read from `migrations/schema.sql`.

const SCHEMA: &str = include_str!("../../../../../migrations/schema.sql");
/// `doctor` expects no table below this line, so that it also works on the schema of the next release.
const UNUSED_TABLES: &str = "-- 8. Tables that the next release drops";

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Key {
    pub table: &'static str,
    /// `PRIMARY` for the primary key.
    pub name: &'static str,
    pub columns: Vec<&'static str>,
    pub unique: bool,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Column {
    pub table: &'static str,
    pub name: &'static str,
    /// As written: `VARCHAR(64)`, `BIGINT UNSIGNED`.
    pub kind: String,
    pub collation: Option<&'static str>,
}

#[derive(Debug, Default)]
pub struct Blueprint {
    /// Number of the newest migration.
    pub version: i64,
    pub tables: Vec<&'static str>,
    pub keys: Vec<Key>,
    pub columns: Vec<Column>,
    /// Table and name.
    pub checks: Vec<(&'static str, &'static str)>,
}

impl Blueprint {
    pub fn read() -> Self {
        let mut all = Self::default();
        let mut table = None;

        for line in SCHEMA.lines().take_while(|line| *line != UNUSED_TABLES) {
            if let Some(number) = line.strip_prefix("-- Newest migration: ") {
                all.version = number.parse().unwrap_or_default();
            } else if let Some(rest) = line.strip_prefix("CREATE TABLE ") {
                let name = rest.trim_end_matches('(').trim();
                all.tables.push(name);
                table = Some(name);
            } else if line.starts_with(')') {
                table = None;
            } else if let Some(table) = table
                && let Some(definition) = definition(line)
            {
                all.add(table, definition);
            }
        }

        all
    }

    fn add(&mut self, table: &'static str, line: &'static str) {
        let mut words = line.split_whitespace();
        match (words.next(), words.next()) {
            (Some("PRIMARY"), Some("KEY")) => self.add_key(table, "PRIMARY", line),
            (Some("UNIQUE"), Some("KEY")) => self.add_key(table, words.next().unwrap_or_default(), line),
            (Some("KEY"), Some(name)) => self.add_key(table, name, line),
            (Some("CONSTRAINT"), Some(name)) => self.checks.push((table, name)),
            (Some(name), Some(kind)) => {
                let unsigned = words.next() == Some("UNSIGNED");
                let kind = if unsigned { format!("{kind} UNSIGNED") } else { kind.to_owned() };
                let collation = line.split_once("COLLATE ").and_then(|(_, rest)| rest.split_whitespace().next());
                self.columns.push(Column { table, name, kind, collation });
            }
            _ => {}
        }
    }

    fn add_key(&mut self, table: &'static str, name: &'static str, line: &'static str) {
        let unique = line.starts_with("PRIMARY") || line.starts_with("UNIQUE");
        let inside = line.split_once('(').and_then(|(_, rest)| rest.split_once(')')).map_or("", |(inside, _)| inside);
        self.keys.push(Key {
            table,
            name,
            columns: inside.split(',').map(|column| column.trim().trim_end_matches(" DESC")).collect(),
            unique,
        });
    }
}

/// A line of a table without its comment and its comma. `None` if it only continues the line before it.
fn definition(line: &str) -> Option<&str> {
    if line.starts_with("   ") {
        return None;
    }

    let code = line.split_once("--").map_or(line, |(code, _)| code);
    Some(code.trim().trim_end_matches(','))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn each_table_and_unique_key_has_a_sentence() {
        for (above, line) in SCHEMA.lines().zip(SCHEMA.lines().skip(1)) {
            if line.starts_with("CREATE ") || line.starts_with("  UNIQUE KEY ") {
                assert!(above.trim_start().starts_with("-- "), "explain this line of schema.sql in a comment above it: {line}");
            }
        }
    }

    #[test]
    fn the_blueprint_lists_the_keys_and_columns_of_the_schema() {
        let all = Blueprint::read();
        let slot = all.keys.iter().find(|key| key.name == "uk_active_slot").unwrap();
        assert_eq!((slot.table, &slot.columns[..], slot.unique), ("merge_batch", &["partition_key", "active_slot"][..], true));
        assert!(all.checks.contains(&("merge_batch", "ck_batch_status")));
        let token = all.columns.iter().find(|column| column.name == "claim_token").unwrap();
        assert_eq!((token.table, token.kind.as_str(), token.collation), ("merge_batch", "BINARY(16)", None));
        let target = all.columns.iter().find(|column| column.table == "target" && column.name == "target_key").unwrap();
        assert_eq!((target.kind.as_str(), target.collation), ("VARCHAR(128)", Some("utf8mb4_bin")));
        let of_each = |table: &&str| all.keys.iter().any(|key| key.table == *table && key.name == "PRIMARY");
        assert!(all.tables.iter().all(of_each));
    }
}
