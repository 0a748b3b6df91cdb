//! The source's processor time for each statement, from `performance_schema`.

use anyhow::Result;
use mysql_async::Conn;
use mysql_async::prelude::Queryable;
use serde_json::{Value, json};

use crate::numbers::{rounded, short};
use crate::report::Table;

const READ_CONSUMER: &str = "SELECT ENABLED FROM performance_schema.setup_consumers WHERE NAME = 'events_statements_cpu'";
const SET_CONSUMER: &str = "UPDATE performance_schema.setup_consumers SET ENABLED = ? WHERE NAME = 'events_statements_cpu'";

/// Only statements with a name, and those that begin or end a transaction. A name is the comment with which a statement begins.
const READ_TIMES: &str = "SELECT name, CAST(SUM(COUNT_STAR) AS UNSIGNED), SUM(SUM_CPU_TIME) / 1e6 / SUM(COUNT_STAR) AS each_us \
    FROM (SELECT COUNT_STAR, SUM_CPU_TIME, COALESCE(REGEXP_SUBSTR(QUERY_SAMPLE_TEXT, '(?<=/[*] )[a-z_]+[.][a-z_]+'), \
            IF(DIGEST_TEXT IN ('START TRANSACTION', 'COMMIT'), DIGEST_TEXT, NULL)) AS name \
        FROM performance_schema.events_statements_summary_by_digest) AS named \
    WHERE name IS NOT NULL GROUP BY name ORDER BY each_us DESC";

/// A running measurement. It costs processor time itself, so no other figure is taken meanwhile.
pub struct Profiling {
    was_enabled: Option<String>,
}

/// The mean time of each statement in µs, longest first.
pub struct Profile(Vec<(String, f64)>);

impl Profiling {
    /// # Errors
    /// If the server has no processor times of statements, as before MySQL 8.0.28.
    pub async fn start(source: &mut Conn) -> Result<Self> {
        let was_enabled = source.query_first(READ_CONSUMER).await?;
        source.exec_drop(SET_CONSUMER, ("YES",)).await?;
        source.query_drop("TRUNCATE performance_schema.events_statements_summary_by_digest").await?;
        Ok(Self { was_enabled })
    }

    /// Leaves out statements that ran in fewer than half of the transactions, such as those of the start.
    ///
    /// # Errors
    /// If the source does not answer.
    pub async fn end(self, source: &mut Conn) -> Result<Profile> {
        let times: Vec<(String, u64, f64)> = source.query(READ_TIMES).await?;
        source.exec_drop(SET_CONSUMER, (self.was_enabled,)).await?;
        let commits = times.iter().find(|(name, ..)| name == "COMMIT").map_or(0, |(_, runs, _)| *runs);
        Ok(Profile(times.into_iter().filter(|(_, runs, _)| 2 * runs > commits).map(|(name, _, each_us)| (name, each_us)).collect()))
    }
}

/// For each profile, the µs of each statement.
#[must_use]
pub fn json(profiles: &[(String, Profile)]) -> Value {
    let times = |Profile(times): &Profile| times.iter().map(|(name, time)| (name.as_str(), json!(rounded(*time)))).collect::<Value>();
    profiles.iter().map(|(head, profile)| (head.as_str(), times(profile))).collect()
}

/// One column for each profile, and one row for each statement.
#[must_use]
pub fn table(profiles: &[(String, Profile)]) -> Table {
    let mut table = Table::new(std::iter::once("statement").chain(profiles.iter().map(|(head, _)| head.as_str())));
    let mut names: Vec<&String> = Vec::new();
    for (name, _) in profiles.iter().flat_map(|(_, profile)| &profile.0) {
        if !names.contains(&name) {
            names.push(name);
        }
    }
    for name in names {
        let time = |Profile(times): &Profile| times.iter().find(|(one, _)| one == name).map_or("—".to_owned(), |(_, time)| short(*time));
        table.row(std::iter::once(format!("`{name}`")).chain(profiles.iter().map(|(_, profile)| time(profile))));
    }
    let sum = |Profile(times): &Profile| short(times.iter().map(|(_, time)| time).sum());
    table.row(std::iter::once("all".to_owned()).chain(profiles.iter().map(|(_, profile)| sum(profile))));
    table
}
