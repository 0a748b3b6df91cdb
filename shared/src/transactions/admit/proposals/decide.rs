//! Counts an owner's decision about a proposal. One denial ends the proposal. The last approval admits its request, in the same transaction.
//!
//! Guards: the proposal is as read, has the content that the owner saw, and is not late; the person is a present owner, by name or by
//! a group, has not decided, and is neither requester nor subject, by any name or by account; none of the three is locked out; the rules,
//! the links and the other decisions are as read. Locks, in house order: the proposal, then those of an admission.

mod read;
mod together;

use std::collections::BTreeSet;

use model::ids::{OperationId, Principal, ProposalId, SubjectId};
use model::proposal::Ending;
use model::rules::stored::RuleSet;
use model::rules::{Group, JudgedRequest, Rule, member_of};
use model::state::{OperationStatus, OwnerVerdict, ProposalStatus};
use serde_json::json;

use self::read::{Proposal, State};
pub use self::together::DecideTogether;
use super::Closing;
use crate::packet::{Statement, guarded};
use crate::read::persons::{by_subjects_account, person_of, same_person};
use crate::read::standing::Party;
use crate::transactions::admit::{Admission, Approved, Member, NotAdmitted, Terms};
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse};

const TAKE_READ_PROPOSAL: &str = "/* decide.take_read_proposal */ \
    UPDATE proposal SET needed = ?, version = version + 1 \
    WHERE proposal_id = ? AND version = ? AND content_hash = ? AND deadline > CURRENT_TIMESTAMP(6)";

/// Inserts no row unless the person is an owner. The table refuses a second decision, and one by the requester or the subject, by name
/// and by account. If the subject has had several accounts, the CHECK gets the one that decides.
const INSERT_OWNERS_DECISION: &str = "/* decide.insert_owners_decision */ \
    INSERT INTO decision (proposal_id, person, member_of, verdict, comment, content_hash, commit_sha, folded_requester, folded_subject, \
        principal, requester_principal, subject_principal, passes_fence) \
    SELECT proposal.proposal_id, ?, ?, ?, ?, proposal.content_hash, ?, proposal.folded_requester, proposal.folded_subject, \
        ?, proposal.principal, (SELECT account.principal FROM sign_in_account account WHERE account.person = proposal.folded_subject \
            ORDER BY account.principal = ? DESC, account.bound_at DESC LIMIT 1), 1 \
    FROM proposal STRAIGHT_JOIN owner FORCE INDEX (PRIMARY) ON owner.partition_key = proposal.partition_key AND owner.rule_name = proposal.rule_name \
    WHERE proposal.proposal_id = ? AND owner.person = ?";

/// A link can be newer than an approval. So two approvals can be of one person, and one can be of the requester or the subject.
const COUNT_OWNERS_APPROVALS: &str = concat!(
    "/* decide.count_owners_approvals */ UPDATE proposal SET given = (SELECT COUNT(DISTINCT ",
    person_of!("decision.person"),
    ") FROM decision FORCE INDEX (PRIMARY) STRAIGHT_JOIN owner FORCE INDEX (PRIMARY) ON owner.partition_key = ? AND owner.rule_name = ? AND (",
    same_person!("owner.person", "decision.person"),
    " OR FIND_IN_SET(owner.person, decision.member_of) > 0) WHERE decision.proposal_id = ? AND decision.verdict = ? AND NOT ",
    same_person!("decision.person", "decision.folded_requester"),
    " AND NOT ",
    same_person!("decision.person", "decision.folded_subject"),
    " AND NOT ",
    by_subjects_account!(),
    ") WHERE proposal_id = ?"
);

const APPROVE_COUNTED_PROPOSAL: &str = "/* decide.approve_counted_proposal */ \
    UPDATE proposal SET status = ?, operation_id = ?, ended_at = CURRENT_TIMESTAMP(6) WHERE proposal_id = ? AND given >= needed";

#[derive(Debug, Clone)]
pub struct Decide {
    pub proposal: ProposalId,
    /// The principal of the person's token.
    pub actor: Principal,
    pub person: SubjectId,
    /// The groups in that token.
    pub groups: Vec<String>,
    pub verdict: OwnerVerdict,
    /// `content_hash` of the proposal that the person saw.
    pub hash: String,
    pub comment: String,
    /// The request's id, if this is the last approval.
    pub operation: OperationId,
    pub terms: Terms,
}

outcomes! {
    pub enum DecideOutcome {
        /// The proposal needs more approvals.
        Counted { given: u8, needed: u8 } = "counted",
        Approved(Admission) = "approved",
        Denied = "denied",
        /// This was the last approval, but the request cannot be admitted. The proposal is REFUSED.
        Refused { code: String, message: String } = "refused",
        /// An open proposal after its deadline counts as EXPIRED.
        Ended { status: ProposalStatus } = "ended",
        AlreadyDecided = "already_decided",
        OwnRequest = "own_request",
        NotAnOwner = "not_an_owner",
        /// The person is locked out. An approval also gets this if the requester or the subject is.
        LockedOut = "locked_out",
        OtherContent = "other_content",
        RulesStale = "rules_stale",
        Unknown = "unknown",
        /// Other transactions changed the state at each attempt.
        Preempted = "preempted",
    }
}

/// A decision that the person may make.
struct Checked<'s> {
    decide: &'s Decide,
    state: &'s State,
    allowed: Allowed<'s>,
    parties: Vec<Party>,
    needed: u8,
    /// Those whose approvals count, with this person.
    approvers: Vec<String>,
}

/// The writes of one decision. Those of an admission belong between its two parts.
struct Writes {
    of_proposal: Vec<Statement>,
    records: Vec<Statement>,
}

/// The present rule of a proposal, and why it lets the person decide.
struct Allowed<'s> {
    rules: &'s RuleSet,
    rule: &'s Rule,
    /// Folded: the name under which the rule lists the person, or else that of the token.
    name: String,
    /// `None`: the rule lists the person.
    group: Option<&'s Group>,
}

impl Guarded for Decide {
    const NAME: &'static str = "decide";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = DecideOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<DecideOutcome> {
        let (mut outcomes, rows) = together::prepare(tx, std::slice::from_ref(self)).await?;
        let outcome = outcomes.pop().unwrap_or(DecideOutcome::Unknown);
        if rows.is_empty() {
            return refuse(outcome);
        }
        tx.end(rows).await?.commit_or_rerun(outcome, DecideOutcome::Preempted)
    }
}

impl Decide {
    /// `locked` has those of its parties that are locked out.
    fn checked<'s>(&'s self, state: Option<&'s State>, locked: &BTreeSet<Party>, is_resumed: bool) -> Result<Checked<'s>, DecideOutcome> {
        let state = state.ok_or(DecideOutcome::Unknown)?;
        let allowed = self.check(state, is_resumed)?;
        let parties = self.parties(state);
        if parties.iter().any(|party| locked.contains(party)) {
            return Err(DecideOutcome::LockedOut);
        }

        // A rule that now needs more approvals also applies to open proposals.
        let needed = state.proposal.needed.max(allowed.rule.needed());
        let approvers = state.approvers_with(allowed.rule, &allowed.name);
        Ok(Checked { decide: self, state, allowed, parties, needed, approvers })
    }

    /// The parties whose lock-outs refuse this decision.
    fn parties(&self, State { heading, proposal, content, .. }: &State) -> Vec<Party> {
        let mut parties = Party::of_caller(&self.actor, Some(&self.person));
        if self.verdict == OwnerVerdict::Approve {
            parties.extend(Party::of_caller(&heading.principal, proposal.requester.as_ref()));
            if crate::transactions::admit::lockouts::counts_subject(content.request.action, content.is_operator) {
                parties.push(Party::named(heading.subject_id.as_str()));
            }
        }
        parties
    }

    /// The present rule of the proposal, if this person may decide now. The guards refuse the same cases, but cannot name the cause.
    fn check<'s>(&self, state: &'s State, is_resumed: bool) -> Result<Allowed<'s>, DecideOutcome> {
        let State { heading, proposal, persons, .. } = state;
        let earlier = state.verdict_of(&self.person);
        if is_resumed && earlier == Some(self.verdict) {
            return Err(self.recorded(heading.status, proposal));
        }
        if heading.status != ProposalStatus::Open {
            return Err(DecideOutcome::Ended { status: heading.status });
        }
        if heading.is_late {
            return Err(DecideOutcome::Ended { status: ProposalStatus::Expired });
        }
        let is_decider = |name: &str| persons.are_one(name, self.person.as_str());
        if is_decider(&proposal.folded_requester)
            || is_decider(heading.subject_id.as_str())
            || self.actor == heading.principal
            || state.account_names.iter().any(|name| persons.are_one(name, heading.subject_id.as_str()))
        {
            return Err(DecideOutcome::OwnRequest);
        }
        let found = state.rules.as_deref().and_then(|rules| {
            let rule = rules.rules.named(&proposal.rule_name)?;
            let own_names = || rule.approvers.iter().filter(|owner| is_decider(owner.as_str()));
            if let Some(listed) = own_names().find(|name| name.folded() == self.person.folded()).or_else(|| own_names().next()) {
                return Some(Allowed { rules, rule, name: listed.folded(), group: None });
            }
            let group = rule.approver_groups.iter().find(|group| group.is_among(&self.groups))?;
            Some(Allowed { rules, rule, name: self.person.folded(), group: Some(group) })
        });
        match found {
            None => Err(DecideOutcome::NotAnOwner),
            Some(_) if earlier.is_some() || state.has_decided(&self.actor) => Err(DecideOutcome::AlreadyDecided),
            Some(_) if self.hash != proposal.content_hash => Err(DecideOutcome::OtherContent),
            Some(Allowed { rules, .. }) if rules.is_stale && self.verdict == OwnerVerdict::Approve => Err(DecideOutcome::RulesStale),
            Some(found) => Ok(found),
        }
    }

    /// The outcome of this decision, after a COMMIT without an answer took effect.
    fn recorded(&self, status: ProposalStatus, proposal: &Proposal) -> DecideOutcome {
        match (status, self.verdict) {
            (ProposalStatus::Approved, _) if proposal.operation_id.as_ref() == Some(&self.operation) => {
                let created_at = proposal.admitted_at.clone().unwrap_or_default();
                DecideOutcome::Approved(Admission::new(self.operation.clone(), OperationStatus::Waiting, created_at))
            }
            (_, OwnerVerdict::Deny) => DecideOutcome::Denied,
            (ProposalStatus::Refused, _) if proposal.given >= proposal.needed => DecideOutcome::Refused {
                code: proposal.code.clone().unwrap_or_default(),
                message: proposal.message.clone().unwrap_or_default(),
            },
            _ => DecideOutcome::Counted { given: proposal.given, needed: proposal.needed },
        }
    }
}

impl<'s> Checked<'s> {
    fn is_last_approval(&self) -> bool {
        self.decide.verdict == OwnerVerdict::Approve && self.approvers.len() >= usize::from(self.needed)
    }

    /// After the last approval, the request must still meet its rule. It then passes the same admission as any other.
    fn approved(&self) -> Result<Approved<'s>, NotAdmitted> {
        let State { heading, proposal, content, now, persons, .. } = self.state;
        let Allowed { rules, rule, .. } = self.allowed;
        if let Some(mismatch) = rule.mismatch(proposal.requester.as_ref(), &JudgedRequest { request: &content.request, now: *now, persons })
        {
            return Err((Ending::RuleChanged, format!("the rule {} now {mismatch}", rule.name)));
        }
        if !rule.knows_sender(&heading.principal, proposal.requester.as_ref(), content.is_operator) {
            let message = format!(
                "{} is no person, and the rule {} does not name it, so an approver may have asked; sign in, and ask again",
                heading.principal, rule.name
            );
            return Err((Ending::RuleChanged, message));
        }
        Ok(Approved {
            member: Member {
                principal: heading.principal.clone(),
                key: proposal.request_key.clone(),
                operation: self.decide.operation.clone(),
                request: content.request.clone(),
                is_operator: content.is_operator,
                caller: None,
                read_version: None,
                forbidden_file: None,
            },
            proposal: &self.decide.proposal,
            opened_at: proposal.created_at,
            partition: &heading.partition_key,
            follows: content.follows.as_ref(),
            requester: proposal.requester.clone(),
            clearance: rule.clearance(&rules.commit_sha, self.approvers.clone()),
        })
    }

    /// `admission` is `None` unless this is the last approval.
    fn decided(&self, admission: Option<Result<Admission, NotAdmitted>>) -> (DecideOutcome, Writes) {
        let Decide { proposal: id, actor, operation, verdict, .. } = self.decide;
        let heading = &self.state.heading;
        match admission {
            None if *verdict == OwnerVerdict::Deny => {
                let closing = Closing { status: ProposalStatus::Denied, ..Closing::new(heading.clone(), actor, Ending::Withdrawn) };
                (DecideOutcome::Denied, self.writes(closing.guarded().into(), closing.records()))
            }
            None => {
                let given = u8::try_from(self.approvers.len()).unwrap_or(u8::MAX);
                (DecideOutcome::Counted { given, needed: self.needed }, self.writes(Vec::new(), Vec::new()))
            }
            Some(Ok(admission)) => {
                let approve = guarded(APPROVE_COUNTED_PROPOSAL, (ProposalStatus::Approved, operation, id));
                let event = heading.event(ProposalStatus::Approved, json!({ "operation_id": operation }));
                (DecideOutcome::Approved(admission), self.writes(approve.into(), event))
            }
            Some(Err((ending, message))) => {
                let closing = Closing { message: Some(message.clone()), ..Closing::new(heading.clone(), actor, ending) };
                let outcome = DecideOutcome::Refused { code: closing.code.unwrap_or_default().to_owned(), message };
                (outcome, self.writes(closing.guarded().into(), closing.records()))
            }
        }
    }

    fn writes(&self, ending: Vec<Statement>, mut records: Vec<Statement>) -> Writes {
        let Decide { proposal: id, actor, person, groups, verdict, hash, comment, .. } = self.decide;
        let State { heading, proposal, .. } = self.state;
        let Allowed { rules, rule, name, group } = &self.allowed;

        let owner = group.map_or_else(|| name.clone(), Group::key);
        let decision = (name, member_of(groups), *verdict, comment, &rules.commit_sha, actor, actor, id, owner);
        let mut of_proposal = Vec::from(guarded(TAKE_READ_PROPOSAL, (self.needed, id, proposal.version, hash)));
        of_proposal.extend(guarded(INSERT_OWNERS_DECISION, decision));
        of_proposal.push((COUNT_OWNERS_APPROVALS, (&heading.partition_key, &rule.name, id, OwnerVerdict::Approve, id).into()));
        of_proposal.extend(ending);

        let comment = Some(comment.as_str()).filter(|comment| !comment.is_empty());
        let mut more = json!({ "person": person, "rule": rule.name, "commit": rules.commit_sha, "hash": hash });
        if let Some(group) = group {
            more["group"] = group.name().into();
        }
        records.push(heading.audit((verdict.name(), proposal.version), actor, comment, ProposalStatus::Open, more));
        Writes { of_proposal, records }
    }
}
