//! The members that events about proposals have in addition to their stored payload.

use std::collections::{BTreeMap, BTreeSet};

use model::codes;
use model::ids::{OperationId, ProposalId};
use model::moment::Moment;
use model::rules::stored::RuleSet;
use model::rules::{Clearance, Persons};
use serde_json::{Value, json};
use shared::StoreError;
use shared::read::persons::{AskedNames, with_lockouts};
use shared::read::rules::{clearances, rule_sets};
use shared::read::settle::events::{self, ProposalNow};
use shared::store::Store;
use shared::transactions::deliveries::Delivery;

const OPENED: &str = "proposal.opened";

/// The stored state that these members are made from. Nothing is read for events about other things.
pub(super) struct Approvals {
    proposals: BTreeMap<ProposalId, ProposalNow>,
    clearances: BTreeMap<OperationId, Clearance>,
    rules: Vec<RuleSet>,
    /// The linked names of the approvers.
    persons: Persons,
}

fn proposal_of(event: &Delivery) -> Option<ProposalId> {
    ProposalId::parse(event.payload["proposal_id"].as_str()?).ok()
}

/// The request that an approved proposal became.
fn request_of(event: &Delivery) -> Option<OperationId> {
    if event.payload["type"] != "proposal.approved" {
        return None;
    }
    OperationId::parse(event.payload["operation_id"].as_str()?).ok()
}

impl Approvals {
    pub async fn read(store: &Store, events: &[Delivery]) -> Result<Self, StoreError> {
        let proposals: BTreeSet<ProposalId> = events.iter().filter_map(proposal_of).collect();
        let requests: Vec<OperationId> = events.iter().filter_map(request_of).collect();
        let clearances = if requests.is_empty() { Vec::new() } else { clearances(store, &requests.iter().collect::<Vec<_>>()).await? };
        let rules = if events.iter().any(|event| event.payload["type"] == OPENED) { rule_sets(store).await? } else { Vec::new() };
        Ok(Self {
            persons: with_lockouts(store, &AskedNames::of(rules.iter().flat_map(|set| set.rules.approvers()))).await?,
            proposals: events::proposals(store, &Vec::from_iter(proposals)).await?,
            clearances: clearances.into_iter().collect(),
            rules,
        })
    }

    /// The name of the rule that asks for the approval.
    pub fn rule_of(&self, event: &Delivery) -> Option<&str> {
        Some(self.proposals.get(&proposal_of(event)?)?.rule_name.as_str())
    }

    /// Names and values; a value may be null. Empty for an event that is not about a proposal.
    pub fn members(&self, event: &Delivery) -> Vec<(&'static str, Value)> {
        let Some(proposal) = proposal_of(event).and_then(|id| self.proposals.get(&id)) else { return Vec::new() };
        let mut members = vec![
            ("requested_by", json!(proposal.principal)),
            ("requester", json!(proposal.requester)),
            ("rule", json!(proposal.rule_name)),
        ];
        let content = proposal.content();
        if let Some(content) = &content {
            let request = &content.request;
            members.extend([("role", json!(request.attributes.get("role"))), ("request_reason", json!(request.reason))]);
            members.extend([("expires_at", json!(request.expires_at)), ("duration_s", json!(request.duration_s))]);
        }
        match event.payload["type"].as_str() {
            Some(OPENED) => {
                let rule =
                    self.rules.iter().find(|set| set.partition == event.partition).and_then(|set| set.rules.named(&proposal.rule_name));
                let requester = proposal.requester.as_ref().unwrap_or(&proposal.principal);
                let owners =
                    rule.zip(content.as_ref()).map(|(rule, content)| rule.approvers_of(requester, &content.request.subject, &self.persons));
                let shortens =
                    content.as_ref().zip(Moment::parse(&event.created_at).ok()).is_some_and(|(content, at)| content.shortens(at));
                members.extend(shortens.then_some(("shortens", true.into())));
                members.extend([("owners", json!(owners)), ("needed", json!(proposal.needed)), ("deadline", json!(proposal.deadline))]);
            }
            Some("proposal.approved") => {
                let clearance = request_of(event).and_then(|id| self.clearances.get(&id));
                members.push(("approved_by", json!(clearance.map(|clearance| &clearance.approvers))));
            }
            Some("proposal.denied") => {
                let comment = proposal.denial_comment.as_ref().filter(|comment| !comment.is_empty());
                members.extend([("denied_by", json!(proposal.denied_by)), ("reason", json!(comment))]);
            }
            _ => members.push(("reason", json!(codes::with_code(proposal.code.as_deref(), proposal.message.as_deref())))),
        }
        members
    }
}
