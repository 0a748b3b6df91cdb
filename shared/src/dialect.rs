//! The SQL that MySQL and MariaDB spell differently.
//!
//! Each spelling is in a comment that only its own server executes: `/*!80016 … */` is for MySQL from 8.0.16, and `/*M!100600 … */` for
//! MariaDB from 10.6. So one text works on both servers, and the code does not depend on the server.

use std::time::Duration;

/// Name of the session's isolation level in a SET.
#[macro_export]
macro_rules! isolation_variable {
    () => {
        "/*!80016 transaction_isolation *//*M!100600 tx_isolation */"
    };
}

/// An assignment for the session: the server ends a statement that takes longer. In MySQL it applies to SELECT only.
pub fn statement_limit(limit: Duration) -> String {
    format!("/*!80016 max_execution_time = {} *//*M!100600 max_statement_time = {:.3} */", limit.as_millis(), limit.as_secs_f64())
}

/// Name of the session's isolation level in a SELECT.
#[macro_export]
macro_rules! isolation_of_session {
    () => {
        "/*!80016 @@SESSION.transaction_isolation *//*M!100600 @@SESSION.tx_isolation */"
    };
}

/// For a row of `information_schema.statistics`: the key is invisible, and statements that name it fail.
#[macro_export]
macro_rules! key_is_invisible {
    () => {
        "/*!80016 is_visible = 'NO' *//*M!100600 ignored = 'YES' */"
    };
}

/// For a row of `information_schema.table_constraints`: the CHECK exists but refuses nothing. MySQL can disable a single CHECK. MariaDB
/// disables all CHECKs of a session.
#[macro_export]
macro_rules! check_is_not_enforced {
    () => {
        "/*!80016 enforced = 'NO' *//*M!100600 @@check_constraint_checks = 0 */"
    };
}
