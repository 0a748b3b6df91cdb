//! Checks on the live database what the guarded transactions depend on: constraints, session, server.

mod blueprint;
pub mod disk;
mod schema;
mod server;

use api::ops::checks::Check;

use crate::error::StoreError;
use crate::packet::COUNT_CHANGED;
use crate::sql::sql;
use crate::store::Store;
use crate::tx::{Begin, Decision, Guarded, Outcome, Trip, Tx, refuse};
pub use server::{ServerFacts, judge as judge_server};

/// All checks that need only the database.
pub async fn examine(store: &Store) -> Result<Vec<Check>, StoreError> {
    let mut checks = schema::examine(store).await?;
    checks.extend(server::examine(store).await?);
    let probe = ProbeAffectedRows { key: format!("doctor:{:032x}", rand::random::<u128>()) };
    checks.push(match store.run(&probe).await {
        Ok(check) => check,
        // The server accepts no writes, which a check above reports, or it has just become unavailable.
        Err(error) if error.is_fault() => Check::unseen(
            "session.affected_rows",
            format!("the test write failed: {error}"),
            "repair the other problems, then run doctor again",
        ),
        // The table itself is wrong, which a check above reports.
        Err(error) => {
            Check::failed("session.affected_rows", format!("the test write failed: {error}"), "repair the schema, then run doctor again")
        }
    });
    Ok(checks)
}

/// An UPDATE that changes nothing must return 0: guards count changed rows, not matched ones.
pub fn judge_affected_rows(changed: u64) -> Check {
    if changed == 0 {
        return Check::passed("session.affected_rows");
    }
    Check::failed(
        "session.affected_rows",
        "the server counts matched rows instead of changed rows (found-rows mode), so a guard may accept a write that changed nothing",
        "remove client_found_rows, or the proxy between Muster and the database that sets CLIENT_FOUND_ROWS",
    )
}

/// Writes a row, updates it without a change, and rolls both back. It uses a table that the user of `ops` may change;
/// other tables, such as the audit, are closed to it.
///
/// Guard: none. Refusal: always. Locks: the row it wrote.
struct ProbeAffectedRows {
    key: String,
}

const INSERT_PROBE: &str = "/* doctor.insert_probe */ INSERT INTO forge_circuit (forge_key) VALUES (?)";

const CHANGE_NOTHING: &str = sql!("/* doctor.change_nothing */ UPDATE forge_circuit SET state = {ForgeState::Closed} WHERE forge_key = ?");

impl Outcome for Check {}

impl Guarded for ProbeAffectedRows {
    const NAME: &'static str = "doctor";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = Check;

    async fn apply(&self, tx: &mut Tx<'_>) -> Result<Decision<Check>, StoreError> {
        // As in a guarded write, one packet has BEGIN, the write, and the read of its count.
        let mut trip = Trip::default();
        trip.write((INSERT_PROBE, (&self.key,).into()));
        let changed = trip.read::<i64>(COUNT_CHANGED, ());
        if tx.together(trip).await?.take(changed)? != [1] {
            return refuse(Check::failed(
                "session.affected_rows",
                "ROW_COUNT() is wrong in a query of several statements, so the guards of Muster's writes fail, and requests do not land",
                "connect Muster to the database itself, without a proxy such as RDS Proxy",
            ));
        }

        let changed = tx.write(CHANGE_NOTHING, (&self.key,)).await?;
        refuse(judge_affected_rows(changed))
    }

    fn outcome_name(_: &Check) -> &'static str {
        "probed"
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_server_that_counts_matched_rows_is_reported() {
        assert_eq!(judge_affected_rows(0).ok, Some(true));
        assert!(judge_affected_rows(1).problem.is_some_and(|problem| problem.contains("found-rows")));
    }
}
