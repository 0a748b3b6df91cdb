//! The ways to request access to one popular target.

use serde::{Deserialize, Serialize};

#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
pub enum Mode {
    /// Each caller has its own process, like a sandbox that serves one request at a time.
    Each,
    One,
    Four,
    /// All callers' requests in one call of `POST /requests/batch`.
    Batch,
    Plain,
    Insert,
}

impl Mode {
    pub const ALL: [Self; 6] = [Self::Each, Self::One, Self::Four, Self::Batch, Self::Plain, Self::Insert];

    pub fn name(self) -> &'static str {
        match self {
            Self::Each => "one request a process",
            Self::One => "one process",
            Self::Four => "four processes",
            Self::Batch => "one call with all",
            Self::Plain => "plain transaction",
            Self::Insert => "one-row INSERT",
        }
    }

    /// Real processes of the operating system.
    pub fn processes(self, callers: usize) -> usize {
        match self {
            Self::Each => callers,
            Self::Four => callers.min(4),
            _ => 1,
        }
    }
}
