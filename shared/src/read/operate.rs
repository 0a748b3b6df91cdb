//! The status, the log, and the facts for `doctor`, `audit` and `why`.

pub mod audit_log;
pub mod behind;
pub mod breaches;
pub mod doctor;
pub mod history;
pub mod hot_rows;
pub mod landed;
pub mod ops_show;
pub mod queue;
pub mod removal;
pub mod status;
pub mod waits;
pub mod why;
