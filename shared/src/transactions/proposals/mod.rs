//! Requests that wait for approval. An admission opens a proposal, [`Decide`] counts a decision, and [`EndProposal`] ends it without one.
//!
//! A proposal has no seat, no access and no row in the waiting set, so no round can take it. Its last approval admits its request.

mod decide;
mod end;
mod stored;

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::ids::{OperationId, pair_key};
use crate::moment::Moment;
use crate::request::Request;
use crate::state::Action;
pub use decide::{Decide, DecideOutcome};
pub(crate) use end::Closing;
pub use end::{EndOutcome, EndProposal, Ending};
pub(crate) use stored::{Heading, proposal_heading_columns};

/// The column `proposal.content`: all that an approver decides about. It never changes.
#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Content {
    /// With the stored spellings of its names, and with the attributes and the end that the access keeps.
    pub request: Request,
    /// The change in words.
    pub asked: Vec<String>,
    /// The access in force that the request changes.
    pub current: Option<Current>,
    /// The last request for the access. After another one, the proposal does not describe its result any more.
    pub follows: Option<OperationId>,
    /// The requester is an operator.
    pub is_operator: bool,
}

impl Content {
    /// Whether the access ends earlier than it does now, if the request is approved at this time.
    pub fn shortens(&self, now: Moment) -> bool {
        if self.request.is_temporary {
            return false;
        }
        let end = self.request.end(now);
        self.current.as_ref().zip(end).is_some_and(|(current, end)| current.expires_at.is_none_or(|present| end < present))
    }
}

#[derive(Debug, Clone, PartialEq, Serialize, Deserialize)]
pub struct Current {
    pub attributes: Map<String, Value>,
    pub expires_at: Option<Moment>,
}

/// The column `proposal.access_key`. A change has nothing to do with an access of the same subject and target.
pub fn access_key(action: Action, subject: &str, target: &str) -> String {
    let pair = pair_key(subject, target);
    if action == Action::Change { pair_key(&pair, action.name()) } else { pair }
}
