//! Ends the proposals that cannot be approved any more.

use std::time::Instant;

use model::ids::Principal;
use pipeline::proposals::end_obsolete;
use pipeline::relay::Relay;
use shared::StoreError;
use shared::read::sweep::obsolete_proposals::Obsolete;

use super::{SweepReport, noted};

/// Ends late proposals. It also ends those that `set_target` or `set_rules` has left, because that action was interrupted.
pub(super) async fn end_proposals(relay: &Relay, report: &mut SweepReport, stop_at: Instant) -> Result<usize, StoreError> {
    let mut count = 0;
    for obsolete in [Obsolete::Late, Obsolete::TargetClosed, Obsolete::RulesOff] {
        let ended = end_obsolete(&relay.store, obsolete, &Principal::muster(), stop_at).await;
        count += noted(ended, report)?.len();
    }
    noted(Box::pin(pipeline::promotions::end_all_rolled_back(&relay.store)).await, report)?;
    Ok(count)
}
