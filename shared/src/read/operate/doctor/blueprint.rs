//! The tables as the migrations create them, read from the text of the migrations.

/// Every migration, in order; a test compares their number with the folder.
pub const MIGRATIONS: &[&str] = &[
    include_str!("../../../../../migrations/V1__the_guarded_tables.sql"),
    include_str!("../../../../../migrations/V2__the_forge_circuit.sql"),
    include_str!("../../../../../migrations/V3__hot_rows.sql"),
    include_str!("../../../../../migrations/V4__accesses_that_must_go.sql"),
    include_str!("../../../../../migrations/V5__rounds_that_follow_at_once.sql"),
    include_str!("../../../../../migrations/V6__entries_of_files.sql"),
    include_str!("../../../../../migrations/V7__verdicts_of_the_pipeline.sql"),
    include_str!("../../../../../migrations/V9__turns_and_whose_files.sql"),
    include_str!("../../../../../migrations/V10__who_made_a_file.sql"),
    include_str!("../../../../../migrations/V11__ids_as_directories_hold_them.sql"),
    include_str!("../../../../../migrations/V12__changes_in_place.sql"),
    include_str!("../../../../../migrations/V13__lists_of_accesses.sql"),
    include_str!("../../../../../migrations/V14__persons_who_are_forgotten.sql"),
    include_str!("../../../../../migrations/V15__merges_by_muster.sql"),
    include_str!("../../../../../migrations/V16__changes_of_values.sql"),
    include_str!("../../../../../migrations/V17__freeze_windows.sql"),
    include_str!("../../../../../migrations/V18__checks_without_a_backslash.sql"),
    include_str!("../../../../../migrations/V19__rules_and_approvals.sql"),
    include_str!("../../../../../migrations/V20__required_checks.sql"),
    include_str!("../../../../../migrations/V21__partitions_that_share_a_branch.sql"),
    include_str!("../../../../../migrations/V22__what_the_pipeline_said.sql"),
    include_str!("../../../../../migrations/V24__numbers_and_holds_of_places.sql"),
    include_str!("../../../../../migrations/V26__lockouts_and_accounts.sql"),
    include_str!("../../../../../migrations/V28__persons_in_the_audit.sql"),
    include_str!("../../../../../migrations/V29__a_fence_for_older_releases.sql"),
    include_str!("../../../../../migrations/V30__one_record_of_each_change.sql"),
    include_str!("../../../../../migrations/V31__marks_of_stored_changes.sql"),
    include_str!("../../../../../migrations/V32__labels_reviewers_and_generated_paths.sql"),
    include_str!("../../../../../migrations/V33__the_checked_head_of_a_branch.sql"),
    include_str!("../../../../../migrations/V34__the_history_of_values.sql"),
    include_str!("../../../../../migrations/V35__checks_that_apply.sql"),
    include_str!("../../../../../migrations/V36__names_of_a_person.sql"),
    include_str!("../../../../../migrations/V37__the_roles_of_ended_grants.sql"),
    include_str!("../../../../../migrations/V38__reviews_of_accesses.sql"),
    include_str!("../../../../../migrations/V39__paths_that_give_no_access.sql"),
    include_str!("../../../../../migrations/V40__the_position_of_a_branch.sql"),
    include_str!("../../../../../migrations/V41__commits_in_the_history_of_values.sql"),
    include_str!("../../../../../migrations/V42__reads_that_do_not_grow.sql"),
    include_str!("../../../../../migrations/V43__looks_at_reviews_and_checks.sql"),
    include_str!("../../../../../migrations/V44__the_login_of_an_account.sql"),
    include_str!("../../../../../migrations/V45__groups_that_approve.sql"),
    include_str!("../../../../../migrations/V46__the_head_that_a_batch_fits.sql"),
    include_str!("../../../../../migrations/V47__entries_by_hand.sql"),
    include_str!("../../../../../migrations/V48__files_that_move.sql"),
    include_str!("../../../../../migrations/V49__removed_and_renamed_repositories.sql"),
    include_str!("../../../../../migrations/V50__what_is_secret.sql"),
    include_str!("../../../../../migrations/V51__edits_beside_a_request.sql"),
    include_str!("../../../../../migrations/V52__the_cause_of_a_pause.sql"),
    include_str!("../../../../../migrations/V53__unread_work.sql"),
    include_str!("../../../../../migrations/V54__the_moves_of_files.sql"),
    include_str!("../../../../../migrations/V55__targets_with_a_new_name.sql"),
    include_str!("../../../../../migrations/V56__the_time_of_a_lockout.sql"),
    include_str!("../../../../../migrations/V57__the_last_look_at_a_batch.sql"),
];

/// Number of the newest migration.
pub const VERSION: i64 = 57;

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
        for line in MIGRATIONS.iter().flat_map(|text| text.lines()).map(str::trim) {
            if let Some(rest) = line.strip_prefix("CREATE TABLE ") {
                let name = rest.trim_end_matches('(').trim();
                all.tables.push(name);
                table = Some(name);
            } else if let Some(name) = line.strip_prefix("ALTER TABLE ") {
                table = Some(name);
            } else if line.starts_with(')') {
                table = None;
            } else if let Some(table) = table
                && !line.starts_with("--")
                && !line.starts_with("/*")
            {
                all.add(table, line.strip_prefix("ADD COLUMN ").or_else(|| line.strip_prefix("ADD ")).unwrap_or(line));
            }
            if line.ends_with(';') {
                table = None;
            }
        }
        all
    }

    fn add(&mut self, table: &'static str, line: &'static str) {
        let changed = line.strip_prefix("MODIFY ");
        let line = changed.unwrap_or(line);
        let mut words = line.split_whitespace();
        match (words.next(), words.next()) {
            (Some("PRIMARY"), Some("KEY")) => self.add_key(table, "PRIMARY", line),
            (Some("UNIQUE"), Some("KEY")) => self.add_key(table, words.next().unwrap_or_default(), line),
            (Some("DROP"), Some("KEY")) => self.keys.retain(|key| key.table != table || !line.contains(&format!(" {},", key.name))),
            (Some("KEY"), Some(name)) => self.add_key(table, name, line),
            // If a migration replaces a CHECK under the same name, the CHECK is listed only once.
            (Some("CONSTRAINT"), Some(name)) if self.checks.contains(&(table, name)) => {}
            (Some("CONSTRAINT"), Some(name)) => self.checks.push((table, name)),
            (Some(name), Some(kind)) => {
                let unsigned = words.next() == Some("UNSIGNED");
                let kind = if unsigned { format!("{kind} UNSIGNED") } else { kind.to_owned() };
                let collation = line.split_once("COLLATE ").and_then(|(_, rest)| rest.split_whitespace().next());
                self.columns.retain(|column| changed.is_none() || (column.table, column.name) != (table, name));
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

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;

    #[test]
    fn the_doctor_knows_every_migration() {
        let folder = concat!(env!("CARGO_MANIFEST_DIR"), "/../migrations");
        let files =
            std::fs::read_dir(folder).unwrap().filter(|entry| entry.as_ref().unwrap().path().extension().is_some_and(|is| is == "sql"));
        let number =
            |path: std::path::PathBuf| -> Option<i64> { path.file_name()?.to_str()?.strip_prefix('V')?.split_once("__")?.0.parse().ok() };
        let numbers: Vec<i64> = files.filter_map(|entry| number(entry.unwrap().path())).collect();
        assert_eq!(numbers.len(), MIGRATIONS.len(), "add the new migration to MIGRATIONS");
        assert_eq!(numbers.into_iter().max(), Some(VERSION), "VERSION is the number of the newest migration");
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
        assert_eq!(all.tables.len(), 44);
        let of_each = |table: &&str| all.keys.iter().any(|key| key.table == *table && key.name == "PRIMARY");
        assert!(all.tables.iter().all(of_each));
    }
}
