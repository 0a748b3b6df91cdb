//! What operators do and check.

mod audit_sql;
pub mod ops;
mod status;

pub mod costly {
    pub mod restores;
}
