//! The reads of decisions: each proposal, its decisions, the rules of its partition, and the linked names of all these persons.
//!
//! The number of round trips does not grow with the number of proposals.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use model::ids::{OperationId, PartitionKey, Principal, RequestKey, SubjectId};
use model::moment::Moment;
use model::proposal::Content;
use model::rows::FromRow;
use model::rules::stored::RuleSet;
use model::rules::{Persons, Rule};
use model::state::OwnerVerdict;

use super::Decide;
use crate::error::StoreError;
use crate::read::persons::{AskedNames, by_subjects_account, person_of, persons_in, same_person};
use crate::read::rules::rule_set_columns;
use crate::read::standing::read_names_of_account;
use crate::transactions::admit::proposals::Heading;
use crate::transactions::admit::proposals::end::READ_HEADING;
use crate::tx::{Trip, Tx};

const READ_PROPOSAL: &str = "/* decide.read_proposal */ \
    SELECT proposal.rule_name, proposal.request_key, proposal.requester, proposal.folded_requester, proposal.content, proposal.content_hash, \
        proposal.needed, proposal.given, proposal.code, proposal.message, proposal.operation_id, proposal.version, proposal.created_at, \
        gate.version AS partition_version, request.created_at AS admitted_at, \
        CURRENT_TIMESTAMP(6) AS now \
    FROM proposal STRAIGHT_JOIN merge_partition gate FORCE INDEX (PRIMARY) ON gate.partition_key = proposal.partition_key \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = proposal.operation_id \
    WHERE proposal.proposal_id = ?";

const READ_VERDICTS: &str = concat!(
    "/* decide.read_verdicts */ SELECT decision.person, decision.verdict, decision.principal, decision.member_of, ",
    by_subjects_account!(),
    " AS is_by_subject FROM decision WHERE decision.proposal_id = ?"
);

const READ_RULES: &str = concat!(
    "/* decide.read_rules */ SELECT ",
    rule_set_columns!(),
    " FROM proposal STRAIGHT_JOIN rule_set FORCE INDEX (PRIMARY) ON rule_set.partition_key = proposal.partition_key WHERE proposal.proposal_id = ?"
);

#[derive(FromRow)]
pub(super) struct Proposal {
    pub rule_name: String,
    pub request_key: RequestKey,
    pub requester: Option<SubjectId>,
    pub folded_requester: String,
    content: String,
    pub content_hash: String,
    pub needed: u8,
    pub given: u8,
    pub code: Option<String>,
    pub message: Option<String>,
    pub operation_id: Option<OperationId>,
    pub version: u64,
    pub created_at: Moment,
    pub partition_version: u64,
    #[mysql(deserialize_with = "model::columns::optional_rfc3339")]
    pub admitted_at: Option<String>,
    now: Moment,
}

#[derive(FromRow)]
pub(super) struct Verdict {
    /// Folded.
    person: String,
    verdict: OwnerVerdict,
    /// The account that decided.
    principal: Option<Principal>,
    member_of: Option<String>,
    is_by_subject: bool,
}

pub(super) struct State {
    pub heading: Heading,
    pub proposal: Proposal,
    pub content: Content,
    pub verdicts: Vec<Verdict>,
    /// The folded names that the deciding account has or had, and its `sub`.
    pub account_names: Vec<String>,
    pub persons: Arc<Persons>,
    pub rules: Option<Arc<RuleSet>>,
    pub now: Moment,
}

pub(super) struct States {
    /// One for each decision. `None`: its proposal is unknown.
    pub each: Vec<Option<State>>,
    /// All names whose links the decisions depend on, and these links.
    pub names: AskedNames,
    pub persons: Arc<Persons>,
}

impl State {
    fn names(&self) -> impl Iterator<Item = &str> {
        let rule = self.rules.as_ref().and_then(|set| set.rules.named(&self.proposal.rule_name));
        let approvers = rule.into_iter().flat_map(|rule| &rule.approvers).map(SubjectId::as_str);
        let deciders = self.verdicts.iter().map(|one| &one.person).chain(&self.account_names).map(String::as_str);
        [self.heading.subject_id.as_str(), self.proposal.folded_requester.as_str()].into_iter().chain(approvers).chain(deciders)
    }

    pub fn verdict_of(&self, person: &SubjectId) -> Option<OwnerVerdict> {
        self.verdicts.iter().find(|one| self.persons.are_one(&one.person, person.as_str())).map(|one| one.verdict)
    }

    /// The persons whose approvals count by the present rule and links, if `decider` approves, too. An approval by an account of the
    /// subject does not count.
    pub fn approvers_with(&self, rule: &Rule, decider: &str) -> Vec<String> {
        let Self { heading, proposal, persons, .. } = self;
        let approvals = || self.verdicts.iter().filter(|one| one.verdict == OwnerVerdict::Approve && !one.is_by_subject);
        let has_approved = |name: &&str| persons.are_one(name, decider) || approvals().any(|one| persons.are_one(&one.person, name));
        let named = rule.approvers.iter().map(SubjectId::as_str).filter(has_approved);
        let members = approvals().filter(|one| rule.has_group_of(one.member_of.as_deref())).map(|one| one.person.as_str());
        let mut seen = BTreeSet::from([persons.main_name(&proposal.folded_requester), persons.main_name(heading.subject_id.as_str())]);
        named.chain(members).chain([decider]).filter(|name| seen.insert(persons.main_name(name))).map(str::to_owned).collect()
    }

    pub fn has_decided(&self, account: &Principal) -> bool {
        self.verdicts.iter().any(|one| one.principal.as_ref() == Some(account))
    }
}

/// The versions are read first, so their guards also cover the later reads.
pub(super) async fn states(tx: &mut Tx<'_>, all: &[Decide]) -> Result<States, StoreError> {
    let mut each = proposals(tx, all).await?;

    let mut rules: BTreeMap<PartitionKey, Option<Arc<RuleSet>>> = BTreeMap::new();
    for state in each.iter_mut().flatten() {
        let partition = &state.heading.partition_key;
        if !rules.contains_key(partition) {
            let set = tx.look_one::<RuleSet>(READ_RULES, (&state.heading.proposal_id,)).await?.pop();
            rules.insert(partition.clone(), set.map(Arc::new));
        }
        state.rules.clone_from(&rules[partition]);
    }

    let deciders = all.iter().map(|decide| decide.person.as_str());
    let names = AskedNames::of(each.iter().flatten().flat_map(State::names).chain(deciders));
    let persons = Arc::new(persons_in(tx, &names).await?);
    for state in each.iter_mut().flatten() {
        state.persons = Arc::clone(&persons);
    }
    Ok(States { each, names, persons })
}

/// The states without their rules and links.
async fn proposals(tx: &mut Tx<'_>, all: &[Decide]) -> Result<Vec<Option<State>>, StoreError> {
    let Some(Decide { actor, .. }) = all.first() else { return Ok(Vec::new()) };
    let mut trip = Trip::default();
    let mut reads = Vec::new();
    for Decide { proposal: id, .. } in all {
        let proposal = trip.read::<Proposal>(READ_PROPOSAL, (id,));
        let heading = trip.read::<Heading>(READ_HEADING, (id,));
        let verdicts = trip.read::<Verdict>(READ_VERDICTS, (id,));
        reads.push((proposal, heading, verdicts));
    }
    let account_names = read_names_of_account(&mut trip, actor);
    let mut answers = tx.look(trip).await?;

    let mut account_names = answers.take(account_names)?;
    account_names.push(edits::folded(actor.as_str()));
    let mut states = Vec::new();
    for (proposal, heading, verdicts) in reads {
        let (Some(proposal), Some(heading)) = (answers.take(proposal)?.pop(), answers.take(heading)?.pop()) else {
            states.push(None);
            continue;
        };
        states.push(Some(State {
            content: content_of(&proposal, &heading)?,
            verdicts: answers.take(verdicts)?,
            account_names: account_names.clone(),
            persons: Arc::default(),
            rules: None,
            now: proposal.now,
            heading,
            proposal,
        }));
    }
    Ok(states)
}

fn content_of(proposal: &Proposal, heading: &Heading) -> Result<Content, StoreError> {
    let id = &heading.proposal_id;
    let mut content: Content =
        serde_json::from_str(&proposal.content).map_err(|why| StoreError::corrupt(format!("the content of proposal {id}: {why}")))?;
    // A rename of the target leaves the content as it is.
    if content.request.target != heading.target_key {
        content.request = content.request.spelled(content.request.subject.clone(), heading.target_key.clone());
    }
    Ok(content)
}
