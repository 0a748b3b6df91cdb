//! What operators do and check.

mod audit_sql;
pub mod ops;

pub mod costly {
    pub mod restores;
}
