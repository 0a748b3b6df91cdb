//! Performs one leased effect, and decides what an error means for it: another attempt, or a blocked or failed batch.

use model::state::FailCause;
use shared::StoreError;
use shared::outbox::kind;
use shared::read::settle::batch::{self, Batch};
use shared::transactions::deliveries::{Delivery, LeaseToken, clip};
use shared::transactions::settle::block::Block;

use super::{EffectError, Effected, Performed, Relay, begin_fail};
use crate::forge::{ForgeError, MrFacts};

/// After this many attempts, a permanent refusal is left to a person. Some of these attempts may have met a forge that was not ready yet.
const HOPELESS_ATTEMPTS: u32 = 8;

impl Relay {
    /// The result of one effect. An error of the forge is a result, too. Only an unavailable database stops the other effects.
    pub(super) async fn performed(&self, delivery: &Delivery, token: LeaseToken, seen: Option<&MrFacts>) -> Result<Performed, StoreError> {
        match self.perform(delivery, token, seen).await {
            Ok(performed) => Ok(performed),
            Err(EffectError::Forge(error)) => self.after_forge_error(delivery, error).await,
            Err(EffectError::Store(error)) if error.is_outage() => Err(error),
            Err(EffectError::Store(error)) if error.is_fault() => Ok(Performed::Later { delay_s: None, why: error.to_string() }),
            Err(EffectError::Store(error)) => {
                tracing::error!(event = "alarm", alarm = "corruption", effect = %delivery.key, %error);
                Ok(Performed::Later { delay_s: None, why: error.to_string() })
            }
        }
    }

    async fn perform(&self, delivery: &Delivery, token: LeaseToken, seen: Option<&MrFacts>) -> Effected {
        if delivery.kind == kind::START_ROUND {
            let started = self.outbound.start_round(&delivery.partition).await;
            return Ok(started.map_or_else(|why| Performed::Later { delay_s: None, why }, |()| Performed::Done));
        }
        let Some(id) = delivery.batch else {
            return Ok(Performed::GiveUp { why: format!("the effect {} names no batch", delivery.key) });
        };
        let Some(batch) = batch::find(&self.store, id).await? else {
            return Ok(Performed::GiveUp { why: format!("the batch {id} of the effect {} does not exist", delivery.key) });
        };
        match delivery.kind.as_str() {
            kind::OPEN_MERGE_REQUEST => {
                let project_id = batch.project_id;
                let branch = batch.branch();
                let opened = self.open_unless_deadly(batch, delivery, token).await?;
                if matches!(opened, Performed::Recorded) {
                    self.outbound.remind(project_id, &branch).await;
                    self.name_successor(id).await?;
                }
                Ok(opened)
            }
            kind::ARM_MERGE => self.arm(batch, seen).await,
            kind::DISARM_MERGE => self.disarm(batch, delivery).await,
            kind::WITHDRAW_MERGE_REQUEST => self.withdraw(batch, delivery).await,
            kind::DELETE_BRANCH => self.delete_branch(batch).await,
            other => Ok(Performed::GiveUp { why: format!("this version does not know effects of the kind {other}") }),
        }
    }

    async fn after_forge_error(&self, delivery: &Delivery, error: ForgeError) -> Result<Performed, StoreError> {
        let why = error.to_string();
        if let ForgeError::RateLimited { retry_after_s } = error {
            return Ok(Performed::Later { delay_s: Some(retry_after_s.min(u64::from(u32::MAX)) as u32), why });
        }
        if error.is_transient() || delivery.attempts < HOPELESS_ATTEMPTS {
            return Ok(Performed::Later { delay_s: None, why });
        }
        if must_happen(&delivery.kind) {
            tracing::error!(event = "alarm", alarm = "forge_refused", effect = %delivery.key, attempts = delivery.attempts, why);
            return Ok(Performed::Later { delay_s: None, why });
        }
        // Waiting does not help: the batch is blocked for a person, who reads what the forge said.
        if let Some(batch) = delivery.batch {
            let held = self.store.run(&Block { batch, code: "forge_refused".into(), message: clip(&why) }).await?;
            tracing::error!(event = "alarm", alarm = "forge_refused", %batch, effect = %delivery.key, held = held.name(), why);
        }
        Ok(Performed::GiveUp { why })
    }

    /// Blocks a batch whose branch has a commit that Muster did not make.
    pub(super) async fn block_foreign_head(&self, batch: &Batch, head_sha: &str, message: &str) -> Effected {
        let held = self.store.run(&Block { batch: batch.id, code: "foreign_head".into(), message: clip(message) }).await?;
        tracing::error!(event = "alarm", alarm = "foreign_head", batch = %batch.id, head_sha, held = held.name());
        Ok(Performed::Done)
    }

    /// The forge rejects this content permanently: the batch fails because of its content, and is halved or convicted.
    pub(super) async fn blame_content(&self, batch: &Batch, code: &'static str, why: &str) -> Result<(), StoreError> {
        let outcome = self.store.run(&begin_fail(batch.id, FailCause::Content, code, clip(why))).await?;
        tracing::warn!(event = "content_refused", batch = %batch.id, code, outcome = outcome.name());
        Ok(())
    }
}

/// If the relay gave up withdrawing or disarming a merge request, its batch would never end.
pub(super) fn must_happen(kind_of_effect: &str) -> bool {
    matches!(kind_of_effect, kind::WITHDRAW_MERGE_REQUEST | kind::DISARM_MERGE)
}
