//! Ends open proposals that cannot be approved any more.

use std::time::Instant;

use model::ids::{Principal, ProposalId};
use shared::StoreError;
use shared::read::sweep::obsolete_proposals::{Obsolete, obsolete_proposals};
use shared::store::Store;
use shared::transactions::admit::proposals::{EndOutcome, EndProposal};

/// Ends one proposal after another until `stop_at`, and returns those that this call has ended.
///
/// The command does not check the cause again. A proposal that was open at a closing or an offboard must end, even if that is undone.
///
/// # Errors
/// The database did not answer, or contradicts itself.
pub async fn end_obsolete(
    store: &Store,
    obsolete: Obsolete<'_>,
    actor: &Principal,
    stop_at: Instant,
) -> Result<Vec<ProposalId>, StoreError> {
    let mut ended = Vec::new();
    for proposal in obsolete_proposals(store, obsolete).await? {
        if Instant::now() >= stop_at {
            break;
        }
        let transaction = EndProposal { proposal: proposal.clone(), actor: actor.clone(), ending: obsolete.ending() };
        if matches!(store.run(&transaction).await?, EndOutcome::Ended) {
            ended.push(proposal);
        }
    }
    Ok(ended)
}
