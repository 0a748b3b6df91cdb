//! The judge. It knows the manual, Git and the answers that users get, and nothing of Muster's code or tables.
//!
//! Where the manual allows several results of a race, each of them passes.

pub mod accesses;
pub mod batches;
pub mod by_hand;
pub mod lists;
pub mod moves;
pub mod values;

/// Exit codes.
pub const DONE: i32 = 0;
pub const FAILED: i32 = 1;
pub const AMBIGUOUS: i32 = 2;
pub const NOT_FOUND: i32 = 4;
pub const STILL_WAITS: i32 = 6;
pub const LATE: i32 = 7;
pub const HELD: i32 = 8;

pub const BEHIND: &str = "Muster stays behind the branch";

#[derive(Debug, Clone)]
pub struct Fault {
    /// The same words for each fault of one kind.
    pub rule: &'static str,
    pub details: String,
}

pub type Verdict<T = ()> = Result<T, Fault>;

pub fn fault<T>(rule: &'static str, details: impl ToString) -> Verdict<T> {
    Err(Fault { rule, details: details.to_string() })
}
