//! Starts fewer rounds while little is left of the forge's hourly rate limit. The requests wait, so the next batch is larger.

use model::state::Trigger;
use shared::StoreError;
use shared::read::forge::{BUDGET_AGE_MAX_S, forge};

use super::Relay;
use crate::forge::Budget;

/// Below this share of the limit, only the schedule and people start rounds.
const LOW_PERCENT: u64 = 25;
/// This share is kept for the batches that are active: only people start rounds.
const RESERVE_PERCENT: u64 = 5;

impl Relay {
    /// Why a round with this trigger must not claim now; `None` if it may.
    ///
    /// # Errors
    /// Only if the database did not answer.
    pub async fn budget_forbids(&self, trigger: Trigger) -> Result<Option<String>, StoreError> {
        if !self.obeys_budget(trigger) {
            return Ok(None);
        }
        let stored = forge(&self.store, self.forge.place()).await?.filter(|known| known.noted_age_s <= BUDGET_AGE_MAX_S);
        let mut budgets = self.forge.condition().budget.into_iter().chain(stored.and_then(|known| known.condition.budget));
        Ok(budgets.find_map(|budget| self.why_too_low(budget, trigger)))
    }

    /// Why this budget allows no round with this trigger; `None` if it allows one.
    pub(super) fn why_too_low(&self, Budget { left, limit }: Budget, trigger: Trigger) -> Option<String> {
        let percent = if trigger == Trigger::FollowUp { LOW_PERCENT } else { RESERVE_PERCENT };
        if !self.obeys_budget(trigger) || u64::from(left) * 100 >= u64::from(limit) * percent {
            return None;
        }

        let name = self.forge.words().name;
        Some(format!("{name}'s rate limit allows {left} more of {limit} calls, so a later round claims"))
    }

    fn obeys_budget(&self, trigger: Trigger) -> bool {
        self.forge.features().has_hourly_budget && trigger != Trigger::Manual
    }
}
