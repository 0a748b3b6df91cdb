//! Reads which transactions wait for a lock now, on either server.

use mysql_async::prelude::Queryable;
use mysql_async::{Conn, Row};

use crate::deadline::until;
use crate::world::World;

/// MySQL shows lock waits in a table. `innodb_trx` is a cache, which is updated only after 100 ms without a read.
const WAITS: &str = "SELECT CAST(l.object_name AS CHAR) FROM performance_schema.data_lock_waits w \
                     JOIN performance_schema.data_locks l ON l.engine_lock_id = w.requesting_engine_lock_id \
                     WHERE l.object_schema = DATABASE()";

/// MariaDB has only `innodb_trx` and the report of its monitor.
const MONITOR: &str = "SHOW ENGINE INNODB STATUS";

impl World {
    /// Whether the server is a MariaDB.
    pub async fn is_mariadb(&self) -> bool {
        self.scalar::<String>("SELECT VERSION()", ()).await.contains("MariaDB")
    }

    /// Returns when a transaction on this database waits for a row lock. The call may be dropped while it waits.
    pub async fn until_a_lock_is_awaited(&self) {
        self.until_waits("a wait for a lock", |_| true).await;
    }

    /// As [`Self::until_a_lock_is_awaited`], for a lock on a row of this table.
    pub async fn until_a_lock_is_awaited_in(&self, table: &str) {
        self.until_waits(&format!("a wait for a lock on a row of {table}"), |waited| waited == table).await;
    }

    async fn until_waits(&self, what: &str, is_it: impl Fn(&str) -> bool) {
        // A new session, because a session with an unread answer cannot be used again.
        let mut session = self.session().await;
        let named: Option<(String, String)> = session.query_first("SELECT VERSION(), DATABASE()").await.expect("a server has a name");
        let (version, database) = named.expect("one row");
        let is_mariadb = version.contains("MariaDB");
        until(what, async || {
            let tables = if is_mariadb {
                reported(&mut session, &database).await
            } else {
                session.query(WAITS).await.expect("the waits can be read")
            };
            tables.iter().any(|table: &String| is_it(table)).then_some(())
        })
        .await;
    }
}

/// Tables of this database for whose rows a transaction waits, by the monitor's report.
async fn reported(session: &mut Conn, database: &str) -> Vec<String> {
    let row: Option<Row> = session.query_first(MONITOR).await.expect("the monitor can be read");
    // The report contains statements, whose parameters may be binary.
    let report: Vec<u8> = row.and_then(|mut row| row.take("Status")).expect("a report");
    let report = String::from_utf8_lossy(&report).into_owned();
    waited_for(&report, database)
}

/// In the report, the lock follows each waiting transaction and names its table.
pub fn waited_for(report: &str, database: &str) -> Vec<String> {
    let waits = report.split("TRX HAS BEEN WAITING").skip(1);
    let of_table = format!("table `{database}`.`");
    waits
        .filter_map(|wait| {
            let lock = wait.lines().nth(1)?;
            let (_, rest) = lock.split_once(&of_table)?;
            Some(rest.split_once('`')?.0.to_owned())
        })
        .collect()
}
