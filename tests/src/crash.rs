//! Functions as real processes that are killed or frozen at a boundary of their course.
//!
//! A boundary is a moment before or after a transaction, its COMMIT, a call of the forge or a call of the queue. The
//! boundaries are found by running the process to its end and counting, so none can be forgotten.

pub mod answers;
pub mod cell;
pub mod child;
pub mod events;
pub mod hints;
pub mod journal;
pub mod matrix;
pub mod parent;
pub mod plan;
pub mod report;
pub mod spool;
pub mod stop_points;
pub mod story;
pub mod verdict;
pub mod whole;

pub use answers::ForgeBehaviour;
pub use cell::Cell;
pub use plan::{Function, Halt, Plan};
pub use story::Story;
