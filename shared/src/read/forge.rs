//! The known state of each forge, which all processes share.

use api::Budget;
use model::moment::Moment;
use model::rows::FromRow;
use model::state::ForgeState;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;
pub use api::ForgeView;

/// An older stored budget does not count, in seconds. Otherwise a low one could stop the calls that would replace it.
pub const BUDGET_AGE_MAX_S: u64 = 120;

/// Stored state of a forge.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct ForgeCondition {
    pub state: ForgeState,
    /// Seconds without calls to it; 0 while CLOSED.
    pub hold_s: u64,
    /// The cause of the hold. While CLOSED: why fewer rounds start, if they do.
    pub detail: Option<String>,
    /// Calls that its rate limit still allows, if it reports them.
    pub budget: Option<Budget>,
}

impl Default for ForgeCondition {
    fn default() -> Self {
        Self { state: ForgeState::Closed, hold_s: 0, detail: None, budget: None }
    }
}

/// The state that a process applies before its first call, and its age in seconds.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct KnownForge {
    pub condition: ForgeCondition,
    pub noted_age_s: u64,
}

/// Here and below, an expired hold is shown as CLOSED: the next caller may call the forge.
const LIST_FORGES: &str = sql!(
    "/* forge.list */ SELECT forge_key, CASE WHEN until_at > CURRENT_TIMESTAMP(6) THEN state ELSE {ForgeState::Closed} END AS state, \
        CASE WHEN until_at > CURRENT_TIMESTAMP(6) THEN until_at END AS until_at, detail, noted_at, budget, budget_left \
    FROM forge_circuit ORDER BY forge_key"
);

const READ_FORGE: &str = sql!(
    "/* forge.read */ SELECT CASE WHEN until_at > CURRENT_TIMESTAMP(6) THEN state ELSE {ForgeState::Closed} END AS state, \
        CEILING(GREATEST(0, COALESCE(TIMESTAMPDIFF(MICROSECOND, CURRENT_TIMESTAMP(6), until_at), 0)) / 1000000) AS hold_s, detail, \
        budget, budget_left, GREATEST(0, TIMESTAMPDIFF(SECOND, noted_at, CURRENT_TIMESTAMP(6))) AS noted_age_s \
    FROM forge_circuit WHERE forge_key = ?"
);

#[derive(FromRow)]
struct ForgeRow {
    forge_key: String,
    state: ForgeState,
    until_at: Option<Moment>,
    detail: Option<String>,
    noted_at: Moment,
    budget: Option<u32>,
    budget_left: Option<u32>,
}

pub async fn forges(store: &Store) -> Result<Vec<ForgeView>, StoreError> {
    let view = |row: ForgeRow| ForgeView {
        forge: row.forge_key,
        state: row.state.name().to_owned(),
        until: row.until_at.map(Moment::to_rfc3339),
        detail: row.detail,
        budget: budget(row.budget, row.budget_left),
        noted_at: row.noted_at.to_rfc3339(),
    };
    Ok(store.rows::<ForgeRow>(LIST_FORGES, ()).await?.into_iter().map(view).collect())
}

/// `None` until a process has stored something about it.
pub async fn forge(store: &Store, key: &str) -> Result<Option<KnownForge>, StoreError> {
    let Some((state, hold_s, detail, limit, left, noted_age_s)) = store.first(READ_FORGE, (key,)).await? else { return Ok(None) };
    Ok(Some(KnownForge { condition: ForgeCondition { state, hold_s, detail, budget: budget(limit, left) }, noted_age_s }))
}

fn budget(limit: Option<u32>, left: Option<u32>) -> Option<Budget> {
    Some(Budget { limit: limit?, left: left? })
}
