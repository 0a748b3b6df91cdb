//! Code that exists only for older releases: 858aef2 (schema V3), c0dbce3 (V14) and a482c83 (V19). Each item names its release.
//!
//! **The oldest release that may run beside this one is c0dbce3**, as long as nobody uses changes, places, freeze windows or rules.
//! Release a482c83 needs nothing from this module. The items for 858aef2 stay, because they are part of stored data and of released output.
//!
//! Other code also handles two facts about older releases. A name can have a second spelling (`spelling.twin`), because 858aef2
//! distinguished letter case. Each new waiting row has `cleared = 1`, so that the fence can refuse the rows of releases before a482c83.

use mysql_async::prelude::FromRow;
use serde::Serialize;
use serde_json::json;

use crate::error::StoreError;
use crate::hot_row::{Merging, Mode};
use crate::request::PathRow;
use crate::sql::sql;
use crate::tx::Tx;

/// For 858aef2, which knows no edits. To undo a grant, it deletes the file of each row in `request_path` without `deletes`. So the row of
/// an edited file has this value in `deletes`, although the file stays.
pub(crate) const SKIPPED_BY_OLD_UNDO: bool = true;

/// For 858aef2. It refuses to undo a grant with this path, because the path is absolute. Its refusal shows the path to the caller.
pub const EDITS_MARKER: &str = "/an entry of a file, which this version of Muster cannot undo; send the request again later";

/// For 858aef2: the additional row of each change with edits or entries.
pub(crate) fn edits_marker_row() -> PathRow {
    PathRow { path: EDITS_MARKER.to_owned(), deletes: false, places: Some("[]".into()), creates: false }
}

/// For 858aef2, which knows no entries and would write a file for each access. In a partition with entries, the stored `path_template`
/// begins with this prefix. That release then refuses each grant, because the path is absolute.
pub(crate) const UNUSED_TEMPLATE_PREFIX: &str = "/";

/// For c0dbce3, which knows no places. The column `entry_template` stores `places` as a template with this path. That release then refuses
/// each grant, because the path is absolute.
pub(crate) const PLACES_MARKER: &str = "/places, which this version of Muster cannot write";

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

/// For 858aef2, which hands operations to another process as intents. Only that release writes the tables `hot_intent`, `hot_verdict` and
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

const FIND_EXPIRED_INTENTS: &str = "/* purge.find_expired_intents */ \
    SELECT i.row_key, i.intent_id FROM hot_row r STRAIGHT_JOIN hot_intent i FORCE INDEX (PRIMARY) ON i.row_key = r.row_key \
    WHERE i.expires_at <= CURRENT_TIMESTAMP(6) LIMIT ?";

const DELETE_EXPIRED_INTENTS: &str = sql!(
    "/* purge.delete_expired_intents */ \
    DELETE i FROM JSON_TABLE(?, '$[*]' COLUMNS (row_key VARCHAR(191) CHARACTER SET utf8mb4 COLLATE utf8mb4_bin PATH '$.r', \
        intent_id {UUID} PATH '$.o')) AS j \
    STRAIGHT_JOIN hot_intent i FORCE INDEX (PRIMARY) ON i.row_key = j.row_key AND i.intent_id = j.intent_id \
    WHERE i.expires_at <= CURRENT_TIMESTAMP(6)"
);

/// Ids begin with their time of creation, so the oldest verdicts come first.
const FIND_OLD_VERDICTS: &str = "/* purge.find_old_verdicts */ \
    SELECT v.intent_id FROM (SELECT intent_id, at FROM hot_verdict WHERE intent_id > '' ORDER BY intent_id LIMIT ?) AS v \
    WHERE v.at < CURRENT_TIMESTAMP(6) - INTERVAL 1 HOUR";

const DELETE_OLD_VERDICTS: &str = sql!(
    "/* purge.delete_old_verdicts */ \
    DELETE v FROM JSON_TABLE(?, '$[*]' COLUMNS (intent_id {UUID} PATH '$')) AS j \
    STRAIGHT_JOIN hot_verdict v FORCE INDEX (PRIMARY) ON v.intent_id = j.intent_id \
    WHERE v.at < CURRENT_TIMESTAMP(6) - INTERVAL 1 HOUR"
);

/// For 858aef2: removes the intents and verdicts that it has left, and returns their number.
pub(crate) async fn purge_intents(tx: &mut Tx<'_>, rows_max: u32) -> Result<u64, StoreError> {
    let mut removed = 0;
    let mut expired = tx.rows::<(String, String)>(FIND_EXPIRED_INTENTS, (rows_max,)).await?;
    if !expired.is_empty() {
        expired.sort_unstable();
        let rows: Vec<_> = expired.into_iter().map(|(row, operation)| json!({ "r": row, "o": operation })).collect();
        removed += tx.write(DELETE_EXPIRED_INTENTS, (json!(rows).to_string(),)).await?;
    }
    let verdicts: Vec<String> = tx.rows::<(String,)>(FIND_OLD_VERDICTS, (rows_max,)).await?.into_iter().map(|(id,)| id).collect();
    if !verdicts.is_empty() {
        removed += tx.write(DELETE_OLD_VERDICTS, (json!(verdicts).to_string(),)).await?;
    }
    Ok(removed)
}
