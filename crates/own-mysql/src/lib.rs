//! Finds or fetches a MySQL server, and runs it as a child process. `muster serve` keeps its data with it, if it is given no database.
//!
//! The demo and the tests start their servers with the same code. Errors are `anyhow`, because a person reads them on the terminal.

pub mod apt;
pub mod conda;
pub mod datadir;
pub mod environment;
pub mod kept;
pub mod places;
pub mod program;
mod progress;
pub mod sources;
pub mod supervised;

use std::time::Duration;

/// Time limit from the start to the first answer. A loaded machine with a cold disk needs much of it.
pub const START_LIMIT: Duration = Duration::from_secs(60);
/// The database of Muster's tables.
pub const DATABASE: &str = "muster";
/// In the folder of a running server.
pub const PID_FILE: &str = "pid";
