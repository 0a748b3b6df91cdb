//! Requests that wait for approval. An admission opens a proposal, [`Decide`] counts a decision, and [`EndProposal`] ends it without one.
//!
//! A proposal has no seat, no access and no row in the waiting set, so no round can take it. Its last approval admits its request.

mod decide;
mod end;
mod stored;

use model::ids::pair_key;
use model::state::Action;

pub use decide::{Decide, DecideOutcome, DecideTogether};
pub(crate) use end::Closing;
pub use end::{EndOutcome, EndProposal};
pub(crate) use stored::{Heading, proposal_heading_columns};

/// The column `proposal.access_key`. A change has nothing to do with an access of the same subject and target.
pub fn access_key(action: Action, subject: &str, target: &str) -> String {
    let pair = pair_key(subject, target);
    if action == Action::Change { pair_key(&pair, action.name()) } else { pair }
}
