//! The proposals in an admission: it opens one for a request that needs approval, and ends one that another request makes obsolete.
//!
//! Guards: the idempotency key of a new proposal is new, and its access has no open proposal; an ended proposal was still open.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::words;
use model::decide::claim::words::recorded;
use model::decide::values::order::{Mark, Ruling};
use model::ids::{OperationId, PartitionKey, Principal, ProposalId, RequestKey};
use model::moment::Moment;
use model::proposal::{Content, Current, Ending};
use model::request::subject::naming_keys;
use model::request::{Change, Purpose, Request};
use model::rows::FromRow;
use model::rules::{Pattern, Persons, Rule};
use model::state::{Action, OperationStatus, ProposalStatus};
use mysql_async::{Params, Value as Parameter};
use serde_json::json;
use sha2::{Digest, Sha256};

use super::decide::Admitted;
use super::stored_state::StoredState;
use super::{Admission, AdmitOutcome, Member, Proposed};
use crate::error::StoreError;
use crate::packet::{Statement, insert};
use crate::transactions::admit::proposals::{Closing, Heading, access_key};

/// Most open proposals of one person. Other callers may ask for many persons, and a promotion may have many services. So `waiting_max`
/// of the partition limits these.
const OPEN_OF_PERSON_MAX: u64 = 100;

const INSERT_NEW_PROPOSALS: &str = "/* admit.insert_new_proposals */ \
    INSERT INTO proposal (proposal_id, partition_key, rule_name, principal, request_key, payload_hash, requester, subject_id, target_key, action, \
        folded_requester, folded_subject, access_key, content, content_hash, needed, deadline, passes_fence) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?, 1)";

/// A proposal with the idempotency key of a member.
#[derive(Debug, Clone, FromRow)]
pub(super) struct Keyed {
    pub principal: Principal,
    pub request_key: RequestKey,
    payload_hash: Vec<u8>,
    proposal_id: ProposalId,
    status: ProposalStatus,
    rule_name: String,
    needed: u8,
    #[mysql(deserialize_with = "model::columns::rfc3339")]
    deadline: String,
    operation_id: Option<OperationId>,
    operation_status: Option<OperationStatus>,
    #[mysql(deserialize_with = "model::columns::optional_rfc3339")]
    admitted_at: Option<String>,
}

#[derive(Debug, Default)]
pub(super) struct Proposals {
    pub by_key: BTreeMap<(Principal, RequestKey), Keyed>,
    /// By their access keys.
    pub open: BTreeMap<String, Heading>,
    /// The numbers of open proposals.
    pub of_caller: BTreeMap<Principal, u64>,
    /// By their access keys: the proposals that this transaction opens, with their rows and records.
    opened: BTreeMap<String, (Heading, Params, Vec<Statement>)>,
    closed: BTreeMap<(String, ProposalId), Closing>,
    /// The proposals that this transaction opens, and ends for a later member.
    passed: Vec<(Params, Vec<Statement>, Closing)>,
}

/// The keys `http_proxy` and `HTTP_PROXY` give one stored subject, but each can have an open proposal.
pub(super) fn key_of(request: &Request) -> String {
    let key = access_key(request.action, request.subject.as_str(), request.target.as_str());
    match naming_keys(request) {
        Some(subject) if subject.as_str() != subject.folded() => hex::encode(Sha256::digest(format!("{key}{subject}"))),
        _ => key,
    }
}

impl Proposals {
    pub fn clear(&mut self) {
        *self = Self::default();
    }

    pub fn has_writes(&self) -> bool {
        !self.opened.is_empty() || !self.closed.is_empty()
    }

    /// The partitions whose rules the new proposals follow.
    pub fn partitions(&self) -> BTreeSet<&PartitionKey> {
        let passed = self.passed.iter().map(|(.., closing)| &closing.proposal);
        self.opened.values().map(|(heading, ..)| heading).chain(passed).map(|heading| &heading.partition_key).collect()
    }

    /// The guarded writes, in the order of the access keys.
    pub fn rows(&self) -> Vec<Statement> {
        let opened = insert(INSERT_NEW_PROPOSALS, self.opened.values().map(|(_, row, _)| row.clone()));
        let passed =
            self.passed.iter().flat_map(|(row, _, closing)| [(INSERT_NEW_PROPOSALS, row.clone())].into_iter().chain(closing.guarded()));
        self.closed.values().flat_map(Closing::guarded).chain(passed).chain(opened).collect()
    }

    pub fn records(&self) -> Vec<Statement> {
        let passed = self.passed.iter().flat_map(|(_, records, closing)| [records.clone(), closing.records()].concat());
        let opened = self.opened.values().flat_map(|(.., records)| records.clone());
        self.closed.values().flat_map(Closing::records).chain(passed).chain(opened).collect()
    }

    /// An access has one open proposal, and a request that needs no approval does not pass it. A revoke and an emergency do.
    pub fn check_slot(&self, member: &Member) -> Result<(), AdmitOutcome> {
        if self.open.is_empty() && self.opened.is_empty() {
            return Ok(());
        }
        let request = &member.request;
        let key = key_of(&member.request);
        let passes = member.caller.is_none() || request.action == Action::Revoke || request.is_break_glass;
        let stored = self.open.get(&key).filter(|open| !open.is_late && !passes);
        let Some(open) = stored.or_else(|| self.opened.get(&key).map(|(heading, ..)| heading)) else { return Ok(()) };
        let is_own = open.principal == member.principal || member.caller.as_ref().is_some_and(|caller| caller.is(open.subject_id.as_str()));
        Err(AdmitOutcome::ProposalOpen { proposal: is_own.then(|| open.proposal_id.clone()) })
    }

    /// A subject and target have one open proposal of a change. It replaces the earlier one, unless that has a higher number.
    pub fn check_number(&self, member: &Member) -> Result<(), AdmitOutcome> {
        match (self.in_slot(&key_of(&member.request)), member.request.sequence) {
            (Some(open), Some(own)) if !open.is_late && open.sequence > Some(own) => {
                Err(AdmitOutcome::ProposalOpen { proposal: Some(open.proposal_id.clone()) })
            }
            _ => Ok(()),
        }
    }

    fn in_slot(&self, key: &str) -> Option<&Heading> {
        self.opened.get(key).map(|(heading, ..)| heading).or_else(|| self.open.get(key))
    }

    /// Ends the open proposal of the member's access or pair, if there is one.
    pub fn end_open(&mut self, member: &Member) -> Option<ProposalId> {
        if self.open.is_empty() && self.opened.is_empty() {
            return None;
        }
        let open = self.in_slot(&key_of(&member.request))?.clone();
        let (ending, message) = match member.request.action {
            _ if open.is_late => (Ending::Expired, None),
            Action::Revoke => (Ending::Revoked, None),
            Action::Grant => (Ending::AccessChanged, None),
            Action::Change => (Ending::Superseded, Some(replaced_by(member))),
        };
        let id = open.proposal_id.clone();
        self.end(Closing { message, ..Closing::new(open, &member.principal, ending) });
        (ending != Ending::Expired).then_some(id)
    }

    fn end(&mut self, closing: Closing) {
        let Heading { proposal_id, action, subject_id, target_key, .. } = &closing.proposal;
        let opened = self.opened.extract_if(.., |_, (heading, ..)| heading.proposal_id == *proposal_id).next();
        if let Some((_, (_, row, records))) = opened {
            self.passed.push((row, records, closing));
            return;
        }

        self.open.retain(|_, heading| heading.proposal_id != *proposal_id);
        let rank = (access_key(*action, subject_id.as_str(), target_key.as_str()), proposal_id.clone());
        self.closed.insert(rank, closing);
    }
}

fn replaced_by(member: &Member) -> String {
    format!("{} replaces it", member.operation)
}

/// Ends the proposals that the rules of order end for a change with these marks.
pub(super) fn end_met(member: &Member, marks: &[Mark], state: &mut StoredState) {
    for (mark, ruling) in state.marks.end_proposals(marks) {
        let (ending, message) = match marks.iter().find(|own| own.is_in_file_of(&mark)).or(marks.first()) {
            Some(hold) if ruling == Ruling::EndsProposal => (Ending::Held, hold.hold_in_words()),
            _ => (Ending::Superseded, replaced_by(member)),
        };
        let heading = Heading {
            proposal_id: ProposalId::from(&mark.operation_id),
            partition_key: mark.partition_key,
            principal: mark.principal,
            subject_id: mark.subject_id,
            target_key: mark.target_key,
            action: Action::Change,
            status: ProposalStatus::Open,
            access_key: None,
            is_late: false,
            sequence: mark.sequence,
        };
        state.proposals.end(Closing { message: Some(message), ..Closing::new(heading, &member.principal, ending) });
    }
}

/// The outcome for an idempotency key that a proposal has.
pub(super) fn repeated(member: &Member, state: &StoredState) -> Option<AdmitOutcome> {
    let known = state.proposals.by_key.get(&(member.principal.clone(), member.key.clone()))?.clone();
    let Keyed { proposal_id: proposal, rule_name: rule, needed, deadline, status, .. } = known;
    if known.payload_hash != member.request.payload_hash() {
        return Some(AdmitOutcome::KeyOfProposal { proposal });
    }
    if let (Some(operation), Some(status), Some(created_at)) = (known.operation_id, known.operation_status, known.admitted_at) {
        return Some(AdmitOutcome::Replayed(Admission::new(operation, status, created_at)));
    }
    if status != ProposalStatus::Open {
        return Some(AdmitOutcome::ProposalEnded { proposal, status });
    }
    let rules = state.route(&member.request, &member.request.target).ok().and_then(|key| state.rules.get(&key));
    let approvers = rules.and_then(|set| set.rules.named(&rule)).map(|rule| approvers(rule, member, &state.persons)).unwrap_or_default();
    // With our own id, the COMMIT without an answer took effect.
    let is_duplicate = proposal != ProposalId::from(&member.operation);
    Some(AdmitOutcome::Proposed(Proposed {
        proposal,
        is_duplicate,
        rule: rule.into(),
        approvers,
        needed,
        deadline: deadline.into(),
        asks_round: None,
        afterwards: Box::default(),
    }))
}

fn requester(member: &Member) -> &str {
    member.caller.as_ref().map_or(member.principal.as_str(), |caller| caller.name())
}

fn approvers(rule: &Rule, member: &Member, persons: &Persons) -> Box<[String]> {
    rule.approvers_of(requester(member), &member.request.subject, persons).into_iter().map(ToString::to_string).collect()
}

/// Opens a proposal for a request that could be admitted now if it had its approvals.
pub(super) fn open(
    one: &Admitted<'_>,
    marks: Vec<Mark>,
    rule: &Rule,
    state: &mut StoredState,
    now: Moment,
) -> Result<AdmitOutcome, StoreError> {
    let member = one.member;
    let request = &one.member.request;
    let person = member.caller.as_ref().and_then(|caller| caller.person.as_ref());
    let waiting_max = state.partitions.get(&one.partition).map_or(0, |partition| partition.waiting_max);
    let open_max = if person.is_some() && request.promotion.is_none() { OPEN_OF_PERSON_MAX.min(waiting_max) } else { waiting_max };
    let count = state.proposals.of_caller.entry(member.principal.clone()).or_default();
    if !member.is_operator && *count >= open_max {
        return Ok(AdmitOutcome::TooManyProposals { open_max });
    }
    *count += 1;
    let content = content_of(one, rule, state);
    let within = now.plus(rule.decide_within());
    // Only an end that the caller has sent counts, because the caller may not be allowed to read the end that the access keeps.
    let deadline = request.asked.as_deref().unwrap_or(request).expires_at.map_or(within, |end| end.min(within));
    let content = serde_json::to_string(&content)?;
    let heading = Heading {
        proposal_id: ProposalId::from(&member.operation),
        partition_key: one.partition.clone(),
        principal: member.principal.clone(),
        subject_id: request.subject.clone(),
        target_key: request.target.clone(),
        action: request.action,
        status: ProposalStatus::Open,
        access_key: None,
        is_late: false,
        sequence: request.sequence,
    };
    let payload_hash = request.payload_hash().to_vec();
    let content_hash = hex::encode(Sha256::digest(&content));
    let names: Params = (&heading.proposal_id, &one.partition, &rule.name, &member.principal, &member.key, &payload_hash, person).into();
    let access: Params =
        (&request.subject, &request.target, request.action, edits::folded(requester(member)), request.subject.folded()).into();
    let terms: Params = (key_of(request), content, &content_hash, rule.needed(), deadline.to_sql()).into();
    let row = Params::Positional([names, access, terms].into_iter().flat_map(values).collect());
    let mut more = json!(recorded(request, state.secrets(&one.partition)));
    more["requester"] = json!(person);
    more["rule"] = json!(rule.name);
    more["hash"] = json!(content_hash);
    let mut records = vec![heading.audit(("propose", 1), &member.principal, request.reason.as_deref(), ProposalStatus::Open, more)];
    records.extend(super::write::promotion_parts([member]));
    records.extend(heading.event(ProposalStatus::Open, json!({})));
    let keyed = Keyed {
        principal: member.principal.clone(),
        request_key: member.key.clone(),
        payload_hash,
        proposal_id: heading.proposal_id.clone(),
        status: ProposalStatus::Open,
        rule_name: rule.name.clone(),
        needed: rule.needed(),
        deadline: deadline.to_rfc3339(),
        operation_id: None,
        operation_status: None,
        admitted_at: None,
    };
    end_met(member, &marks, state);
    if let Some(earlier) = state.proposals.end_open(member) {
        state.marks.end_proposal(&earlier);
    }
    state.marks.add_proposal(marks);
    state.proposals.by_key.insert((member.principal.clone(), member.key.clone()), keyed);
    state.proposals.opened.insert(key_of(request), (heading, row, records));
    repeated(member, state).ok_or_else(|| StoreError::corrupt("a new proposal without its key"))
}

fn values(params: Params) -> Vec<Parameter> {
    if let Params::Positional(values) = params { values } else { Vec::new() }
}

fn content_of(one: &Admitted<'_>, rule: &Rule, state: &StoredState) -> Content {
    let request = &one.member.request;
    let current = state.in_force(request).map(|(access, partition)| Current {
        attributes: partition.layout.attributes_of(&access.granted, request),
        expires_at: access.expires_at,
    });
    let mut change = one.change.clone();
    if let Change::Grant(grant) = &mut change {
        grant.purpose = Some(Purpose::of(request.access()));
    }
    let mut asked = words::asked([&change], state.secrets(&one.partition));
    asked.extend(older_return(request, state));
    if request.order.hold {
        asked.push("and a hold of these keys, which stops other changes until it is released".to_owned());
    }
    if request.order.overwrite {
        asked.push("also over a later commit of somebody else".to_owned());
    }
    let has_requirements = state.partitions.get(&one.partition).is_some_and(|partition| partition.layout.places().has_requirements());
    if has_requirements && change.has_entries() && !rule.requires.is_empty() {
        let targets = rule.requires.iter().map(Pattern::as_str).collect::<Vec<_>>().join(", ");
        asked.push(format!("and, without an end, each access that this target requires; the rule allows the targets {targets}"));
    }
    // A duration starts at the last approval.
    let expires_at = if request.duration_s.is_some() { None } else { request.expires_at };
    Content {
        request: Request { expires_at, ..request.clone() },
        asked,
        current,
        follows: one.from.as_ref().map(|access| access.operation.clone()),
        is_operator: one.member.is_operator,
    }
}

/// An approver sees the present access. If that ends first, an older state returns after the request, and it may have a higher role.
fn older_return(request: &Request, state: &StoredState) -> Option<String> {
    let (access, partition) = state.in_force(request)?;
    let end = request.end(state.now)?;
    if !request.is_temporary || !access.granted.is_temporary || access.expires_at? > end {
        return None;
    }
    let older = partition.layout.attributes_of(&access.granted.earlier_at(end)?.granted, request);
    let role = older.get("role").filter(|role| !role.is_null()).map(|role| format!(", with the role {role}")).unwrap_or_default();
    Some(format!("and at the end, the access from before the present temporary one returns{role}"))
}
