//! Stores the state of a forge for all processes: it limits our calls, does not answer, or answers again.
//!
//! Guards: a hold is only lengthened, and an answer ends an existing hold. Refusal: `Unchanged`.
//! Lock: the forge's one row, which no other transaction touches.

use model::state::ForgeState;

pub use crate::read::forge::ForgeCondition;
use crate::sql::sql;
use crate::tx::{Guarded, Inserted, Tx, TxResult, commit, outcomes, refuse, rerun};
pub use api::Budget;

/// Characters of a detail that are kept.
const DETAIL_MAX: usize = 1_000;

#[derive(Debug, Clone)]
pub struct NoteForge {
    /// Its base URL, at most 191 ASCII characters.
    pub forge: String,
    pub condition: ForgeCondition,
}

outcomes! {
    #[derive(Copy)]
    pub enum NoteForgeOutcome {
        Noted = "noted",
        /// The stored hold is longer, or has not ended.
        Unchanged = "unchanged",
    }
}

const FIND_FORGE: &str = "/* note_forge.find */ SELECT 1 FROM forge_circuit WHERE forge_key = ?";

const INSERT_UNKNOWN_FORGE: &str = "/* note_forge.insert_unknown_forge */ \
    INSERT INTO forge_circuit (forge_key, state, until_at, detail, budget, budget_left) \
    VALUES (?, ?, CASE WHEN ? > 0 THEN CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND END, ?, ?, ?)";

const HOLD_FORGE_LONGER: &str = "/* note_forge.hold_forge_longer */ \
    UPDATE forge_circuit SET state = ?, detail = ?, budget = COALESCE(?, budget), budget_left = COALESCE(?, budget_left), \
        until_at = CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND, noted_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE forge_key = ? AND (until_at IS NULL OR until_at < CURRENT_TIMESTAMP(6) + INTERVAL ? SECOND)";

/// Does not end a hold that still runs. The process that set the hold ends it, because its calls find out when the forge answers.
const RELEASE_FORGE: &str = sql!(
    "/* note_forge.release_forge_that_is_asked_again */ \
    UPDATE forge_circuit SET state = {ForgeState::Closed}, until_at = NULL, detail = ?, budget = COALESCE(?, budget), \
        budget_left = COALESCE(?, budget_left), noted_at = CURRENT_TIMESTAMP(6), version = version + 1 \
    WHERE forge_key = ? AND (until_at IS NULL OR until_at <= CURRENT_TIMESTAMP(6))"
);

impl Guarded for NoteForge {
    const NAME: &'static str = "note_forge";
    type Outcome = NoteForgeOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<NoteForgeOutcome> {
        let ForgeCondition { state, hold_s, detail, budget } = &self.condition;
        let detail = detail.as_deref().map(|text| text.chars().take(DETAIL_MAX).collect::<String>());
        let limit = budget.map(|budget| budget.limit);
        let left = budget.map(|budget| budget.left);
        if !tx.exists(FIND_FORGE, (&self.forge,)).await? {
            let row = (&self.forge, *state, hold_s, hold_s, detail, limit, left);
            return match tx.insert_new(INSERT_UNKNOWN_FORGE, row).await? {
                Inserted::New(_) => commit(NoteForgeOutcome::Noted),
                Inserted::Duplicate(_) => rerun(NoteForgeOutcome::Unchanged),
            };
        }
        let changed = match state {
            ForgeState::Closed => tx.write(RELEASE_FORGE, (detail, limit, left, &self.forge)).await?,
            ForgeState::Limited | ForgeState::Down => {
                tx.write(HOLD_FORGE_LONGER, (*state, detail, limit, left, hold_s, &self.forge, hold_s)).await?
            }
        };
        if changed == 0 { refuse(NoteForgeOutcome::Unchanged) } else { commit(NoteForgeOutcome::Noted) }
    }
}
