//! What operators do and check.

mod audit_sql;
pub mod ops;

mod costly {
    mod restores;
}
