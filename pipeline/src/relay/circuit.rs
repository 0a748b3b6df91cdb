//! Shares the state of the forge between processes, through the database.

use std::future::Future;

use model::state::{ForgeState, Trigger};
use shared::StoreError;
use shared::read::forge::{KnownForge, forge};
use shared::transactions::sweep::note_forge::{NoteForge, NoteForgeOutcome};

use super::Relay;

/// The rest of a rate limit is stored at most once in this time, in seconds, because it changes with every call.
const BUDGET_AGE_S: u64 = 60;

impl Relay {
    /// Applies the state of the forge that other processes have stored, runs `work`, and stores the state that this process has found. If
    /// the database does not answer, the state is not shared, and `work` reports the failure itself.
    pub async fn under_one_circuit<T>(&self, work: impl Future<Output = T>) -> T {
        let known = forge(&self.store, self.forge.place()).await.unwrap_or_else(|error| {
            tracing::warn!(event = "forge_circuit_unread", %error);
            None
        });
        if let Some(known) = &known {
            self.forge.heed(&known.condition);
        }
        let answer = work.await;
        if let Err(error) = self.tell(known).await {
            tracing::warn!(event = "forge_circuit_untold", %error);
        }
        answer
    }

    async fn tell(&self, known: Option<KnownForge>) -> Result<(), StoreError> {
        let mut condition = self.forge.condition();
        if condition.state == ForgeState::Closed {
            // `admit` tells this to waiting requests. It has no forge, and the numbers do not show the period of the limit.
            condition.detail = condition.budget.and_then(|budget| self.why_too_low(budget, Trigger::FollowUp));
        }

        let is_news = match (condition.state, &known) {
            (ForgeState::Closed, Some(known)) => {
                let has_become_low = condition.detail.is_some() && known.condition.detail.is_none();
                has_become_low || (condition.budget.is_some() && known.noted_age_s >= BUDGET_AGE_S)
            }
            (ForgeState::Closed, None) => condition.budget.is_some(),
            // A hold is not stored again, and not after its end.
            (_, Some(known)) => {
                condition.hold_s > 0 && (known.condition.state != condition.state || known.condition.hold_s < condition.hold_s)
            }
            (_, None) => condition.hold_s > 0,
        };
        if is_news {
            let transaction = NoteForge { forge: self.forge.place().to_owned(), condition };
            let (NoteForgeOutcome::Noted | NoteForgeOutcome::Unchanged) = self.store.run(&transaction).await?;
        }
        Ok(())
    }
}
