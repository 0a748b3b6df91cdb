//! Partitions with rules, callers who are persons, and decisions.

use std::sync::Arc;

use adapters::config::OperatorRule;
use admit::AdmitState;
use model::ids::{OperationId, ProposalId};
use model::proposal::Ending;
use model::request::{Request, blob_id};
use model::rules::{Identity, Kind, Rules};
use model::state::OwnerVerdict;
use serde_json::{Value, json};
use shared::Store;
use shared::transactions::admit::proposals::{Decide, DecideOutcome, EndProposal};
use shared::transactions::admit::{AdmitOutcome, Member, Terms, admit_one};
use shared::transactions::command::{Command, CommandOutcome};
use shared::transactions::operate::store_rules::{ReadIsOld, Snapshot, StoreRules};

use crate::commands::{OPERATOR, admit, partition_key, principal, subject};
use crate::world::World;

/// A signed-in person. The principal is opaque, as with most providers.
pub fn person(name: &str) -> Identity {
    let opaque = principal(&format!("00u{}", &blob_id(&name.to_lowercase())[..12]));
    Identity { kind: Kind::SignedIn, person: Some(subject(name)), ..Identity::named(opaque) }
}

pub fn operator(name: &str) -> Identity {
    Identity { is_operator: true, ..person(name) }
}

/// The API, for which each call without an authorizer comes from this operator.
pub fn api_of_operator(store: Store, name: &str) -> AdmitState {
    let operators = Some(OperatorRule { claim: "sub".into(), value: name.into() });
    AdmitState { dev_principal: Some(principal(name)), operators, ..AdmitState::on(store) }
}

/// A call that API Gateway has verified by its signature for AWS. It has a new idempotency key.
pub fn signed_call(arn: &str, method: &str, path: &str, body: &Value) -> adapters::Request {
    let (path, query) = path.split_once('?').unwrap_or((path, ""));
    let event = json!({
        "version": "2.0", "routeKey": "$default", "rawPath": path, "rawQueryString": query,
        "headers": { "content-type": "application/json", "idempotency-key": OperationId::new() },
        "requestContext": {
            "stage": "$default",
            "http": { "method": method, "path": path, "protocol": "HTTP/1.1", "sourceIp": "192.0.2.7", "userAgent": "test" },
            "authorizer": { "iam": { "userArn": arn, "accountId": "123456789012" } },
        },
        "body": body.to_string(), "isBase64Encoded": false,
    });
    admit::plain_request(lambda_http::request::from_str(&event.to_string()).expect("an event of API Gateway"))
}

/// This caller's request, with a new key.
pub fn asking(caller: &Identity, request: Request) -> Member {
    let principal = caller.principal.clone();
    let is_operator = caller.is_operator;
    Member { principal, is_operator, caller: Some(Arc::new(caller.clone())), ..admit(request).member() }
}

pub fn deciding(proposal: &ProposalId, hash: &str, name: &str, verdict: OwnerVerdict) -> Decide {
    Decide {
        proposal: proposal.clone(),
        actor: person(name).principal,
        person: subject(name),
        groups: Vec::new(),
        verdict,
        hash: hash.to_owned(),
        comment: String::new(),
        operation: OperationId::new(),
        terms: Terms::default(),
    }
}

pub fn ending(proposal: &ProposalId, ending: Ending) -> EndProposal {
    EndProposal { proposal: proposal.clone(), actor: principal(OPERATOR), ending }
}

/// Stores these rules for `default`, if its row and its rules have these versions.
pub fn storing(yaml: &str, partition_version: u64, read_version: Option<u64>) -> StoreRules {
    let rules = Rules::parse(yaml).unwrap_or_else(|problems| panic!("{problems:#?}"));
    let snapshot = Some(Snapshot { commit_sha: "c".repeat(40), blob_id: blob_id(yaml), rules });
    let command = Command::new("set_rules", principal(OPERATOR), "a test");
    StoreRules { partition: partition_key("default"), partition_version, read_version, snapshot, command }
}

impl World {
    /// Gives the partition `default` these rules. The sweep of a running server may store them first, or raise the versions.
    pub async fn set_rules(&self, yaml: &str) {
        let versions = "SELECT gate.version, rule_set.version FROM merge_partition gate LEFT JOIN rule_set USING (partition_key) \
                        WHERE partition_key = 'default'";
        loop {
            let (partition_version, read_version) = self.rows(versions, ()).await[0];
            match self.run(&storing(yaml, partition_version, read_version)).await {
                CommandOutcome::Done { .. } | CommandOutcome::Already { .. } => return,
                CommandOutcome::Refused(ReadIsOld) => {}
                other => panic!("{other:?}"),
            }
        }
    }

    pub async fn ask(&self, caller: &Identity, request: Request) -> AdmitOutcome {
        self.ask_as(asking(caller, request)).await
    }

    /// A refusal that the key keeps from now on is returned as the refusal itself.
    pub async fn ask_as(&self, member: Member) -> AdmitOutcome {
        match admit_one(&self.store(), member, Terms::default()).await.expect("an outcome") {
            AdmitOutcome::Kept { refusal, is_duplicate: false } => *refusal,
            outcome => outcome,
        }
    }

    /// Sends a request that must need approval.
    pub async fn proposed(&self, caller: &Identity, request: Request) -> ProposalId {
        match self.ask(caller, request).await {
            AdmitOutcome::Proposed(proposed) => proposed.proposal,
            other => panic!("not proposed: {other:?}"),
        }
    }

    pub async fn hash_of(&self, proposal: &ProposalId) -> String {
        self.scalar("SELECT content_hash FROM proposal WHERE proposal_id = ?", (proposal,)).await
    }

    /// This person's decision about the content that the proposal has.
    pub async fn decision(&self, proposal: &ProposalId, name: &str, verdict: OwnerVerdict) -> Decide {
        deciding(proposal, &self.hash_of(proposal).await, name, verdict)
    }

    pub async fn approve(&self, proposal: &ProposalId, name: &str) -> DecideOutcome {
        self.run(&self.decision(proposal, name, OwnerVerdict::Approve).await).await
    }
}
