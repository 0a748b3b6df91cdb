//! What a proposal asks for, and why it can end without a decision.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value};

use crate::decide::values::order::{HELD, SUPERSEDED};
use crate::ids::OperationId;
use crate::moment::Moment;
use crate::request::Request;
use crate::state::ProposalStatus;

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

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Ending {
    Withdrawn,
    /// Only after the deadline.
    Expired,
    TargetClosed,
    Offboarded,
    Forgotten,
    RulesOff,
    PartitionRemoved,
    Revoked,
    /// Another request for the same access was admitted.
    AccessChanged,
    /// A newer change or proposal sets the same places.
    Superseded,
    /// One of its places is held now.
    Held,
    /// It promotes a version that its source has rolled back.
    SourceRolledBack,
    RuleChanged,
    /// The admission refused the request at its last approval.
    NotAdmitted,
}

impl Ending {
    pub fn status(self) -> ProposalStatus {
        match self {
            Self::Withdrawn => ProposalStatus::Withdrawn,
            Self::Expired => ProposalStatus::Expired,
            _ => ProposalStatus::Refused,
        }
    }

    /// Only a REFUSED proposal has a code.
    pub fn code(self) -> Option<&'static str> {
        match self {
            Self::Withdrawn | Self::Expired => None,
            Self::TargetClosed => Some("target_closed"),
            Self::Offboarded => Some("offboarded"),
            Self::Forgotten => Some("forgotten"),
            Self::PartitionRemoved => Some(crate::codes::PARTITION_REMOVED),
            Self::RulesOff => Some("rules_off"),
            Self::Revoked => Some("revoked"),
            Self::AccessChanged => Some("access_changed"),
            Self::Superseded => Some(SUPERSEDED),
            Self::Held => Some(HELD),
            Self::SourceRolledBack => Some(crate::codes::SOURCE_ROLLED_BACK),
            Self::RuleChanged => Some("rule_changed"),
            Self::NotAdmitted => Some("not_admitted"),
        }
    }
}
