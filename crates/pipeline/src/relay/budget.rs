//! Starts fewer rounds while little is left of the forge's hourly rate limit. The requests wait, so the next batch is larger.

use model::state::Trigger;
use shared::StoreError;
use shared::read::forge::{BUDGET_AGE_MAX_S, LOW_BUDGET_PERCENT, forge};

use super::Relay;
use crate::forge::Budget;

/// This share is kept for the batches that are active: only people start rounds.
const RESERVE_PERCENT: u64 = 5;

impl Relay {
    /// Why a round with this trigger must not claim now; `None` if it may.
    ///
    /// # Errors
    /// Only if the database did not answer.
    pub async fn budget_forbids(&self, trigger: Trigger) -> Result<Option<String>, StoreError> {
        if !self.forge.features().has_hourly_budget || trigger == Trigger::Manual {
            return Ok(None);
        }
        let stored = forge(&self.store, self.forge.place()).await?.filter(|known| known.noted_age_s <= BUDGET_AGE_MAX_S);
        let percent = if trigger == Trigger::FollowUp { LOW_BUDGET_PERCENT } else { RESERVE_PERCENT };
        let mut budgets = self.forge.condition().budget.into_iter().chain(stored.and_then(|known| known.condition.budget));
        let low = budgets.find(|budget| u64::from(budget.left) * 100 < u64::from(budget.limit) * percent);
        let name = self.forge.words().name;
        Ok(low.map(|Budget { left, limit }| format!("{name}'s rate limit allows {left} more of {limit} calls, so a later round claims")))
    }
}
