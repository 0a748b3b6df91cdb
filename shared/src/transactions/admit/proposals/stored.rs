//! A proposal as its transactions read it, and its events and audit records.

use model::ids::{PartitionKey, Principal, ProposalId, SubjectId, TargetKey};
use model::rows::FromRow;
use model::secrets::{self, Patterns};
use model::state::{Action, ProposalStatus};
use serde_json::{Value, json};

use crate::outbox::{self, Effect};
use crate::packet::Statement;

/// The columns of a [`Heading`], from the table `proposal`.
macro_rules! proposal_heading_columns {
    () => {
        concat!(
            "proposal.proposal_id, proposal.partition_key, proposal.principal, proposal.subject_id, proposal.target_key, proposal.action, \
         proposal.status, proposal.access_key, proposal.deadline <= CURRENT_TIMESTAMP(6) AS is_late, \
         CAST(NULLIF(JSON_UNQUOTE(JSON_EXTRACT(proposal.content, '$.request.sequence')), 'null') AS UNSIGNED) AS sequence"
        )
    };
}
pub(crate) use proposal_heading_columns;

const INSERT_AUDIT: &str = "/* proposals.insert_audit */ \
    INSERT INTO audit_record (dedup_key, action, actor, reason, partition_key, after_state) VALUES (?, ?, ?, ?, ?, ?)";

/// The facts that each event of a proposal has.
#[derive(Debug, Clone, FromRow)]
pub(crate) struct Heading {
    pub proposal_id: ProposalId,
    pub partition_key: PartitionKey,
    pub principal: Principal,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    pub action: Action,
    pub status: ProposalStatus,
    /// `None`: the row was not read.
    pub access_key: Option<String>,
    pub is_late: bool,
    /// The number of a change.
    pub sequence: Option<u64>,
}

impl Heading {
    fn facts(&self, status: ProposalStatus, more: Value) -> Value {
        let mut facts = json!({
            "proposal_id": self.proposal_id, "subject_id": self.subject_id, "target_key": self.target_key, "action": self.action, "status": status,
        });
        for (name, value) in more.as_object().into_iter().flatten().filter(|(_, value)| !value.is_null()) {
            facts[name] = value.clone();
        }
        facts
    }

    /// `step` makes the record's key unique among those of this proposal and action.
    pub fn audit(
        &self,
        (action, step): (&str, u64),
        actor: &Principal,
        reason: Option<&str>,
        status: ProposalStatus,
        more: Value,
    ) -> Statement {
        let key = format!("{action}:{}:{step}", self.proposal_id);
        let mut facts = self.facts(status, more);
        facts["subject_id"] = secrets::stored::subject(self.subject_id.as_str(), Patterns::NONE).into();
        (INSERT_AUDIT, (key, action, actor, reason, &self.partition_key, facts.to_string()).into())
    }

    /// The event of the proposal's new state.
    pub fn event(&self, status: ProposalStatus, more: Value) -> Vec<Statement> {
        let event = match status {
            ProposalStatus::Open => "proposal.opened",
            ProposalStatus::Approved => "proposal.approved",
            ProposalStatus::Denied => "proposal.denied",
            ProposalStatus::Withdrawn => "proposal.withdrawn",
            ProposalStatus::Expired => "proposal.expired",
            ProposalStatus::Refused => "proposal.refused",
        };
        outbox::insert(&[Effect::publish_proposal(event, &self.proposal_id, &self.partition_key, self.facts(status, more))])
    }
}
