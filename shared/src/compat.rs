//! What releases before 0.3.0 have stored, printed or taken as settings. Each item names its release.
//!
//! **No release before 0.5.0 may run beside this one.** So this release writes nothing for them, but reads all that they wrote.
//! A name can also have a second spelling (`spelling.twin`), because 858aef2 distinguished letter case.

use model::rows::FromRow;
use serde::Serialize;

use crate::hot_row::{Merging, Mode};

/// Releases up to 2a794981 store a row of `request_path` with this path for each change with edits or entries. It names no file.
pub const EDITS_MARKER: &str = "/an entry of a file, which this version of Muster cannot undo; send the request again later";

/// For configurations of 858aef2: the names of the settings that differ from their defaults, and have no effect.
pub fn settings_without_effect(merging: &Merging) -> impl Iterator<Item = &'static str> + use<> {
    let usual = Merging::default();
    let settings = [
        ("HOT_ROW_MODE=on", merging.mode == Mode::On),
        ("HOT_ROW_PERMITS", merging.permits != usual.permits),
        ("HOT_ROW_PATIENCE_MS", merging.patience != usual.patience),
    ];
    settings.into_iter().filter_map(|(name, is_set)| is_set.then_some(name))
}

/// Release 858aef2 handed operations to another process as intents. Only that release wrote the tables `hot_intent`, `hot_verdict` and
/// `hot_permit`. The action `status` shows these members for each popular row.
#[derive(Debug, Clone, PartialEq, Serialize, FromRow)]
pub struct IntentStatistics {
    /// Operations that a process applied for another one.
    pub intents: u64,
    /// How long an intent waited for its verdict.
    pub wait_ms: f64,
    /// Intents that wait now, and the age of the oldest.
    pub waiting: u64,
    pub oldest_waiting_ms: Option<f64>,
}
