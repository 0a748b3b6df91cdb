//! The first trip of a decision: the proposal, its decisions and the rules of its partition.

use mysql_async::prelude::FromRow;

use crate::error::StoreError;
use crate::ids::{OperationId, Principal, ProposalId, RequestKey, SubjectId};
use crate::moment::Moment;
use crate::read::rules::{RuleSet, rule_set_columns};
use crate::state::OwnerVerdict;
use crate::transactions::proposals::end::READ_HEADING;
use crate::transactions::proposals::{Content, Heading};
use crate::tx::{Tx, typed};

const READ_PROPOSAL: &str = "/* decide.read_proposal */ \
    SELECT proposal.rule_name, proposal.request_key, proposal.requester, proposal.folded_requester, proposal.content, proposal.content_hash, \
        proposal.needed, proposal.given, proposal.code, proposal.message, proposal.operation_id, proposal.version, proposal.created_at, \
        gate.version AS partition_version, DATE_FORMAT(request.created_at, '%Y-%m-%dT%H:%i:%s.%fZ') AS admitted_at, \
        DATE_FORMAT(CURRENT_TIMESTAMP(6), '%Y-%m-%d %H:%i:%s.%f') AS now \
    FROM proposal STRAIGHT_JOIN merge_partition gate FORCE INDEX (PRIMARY) ON gate.partition_key = proposal.partition_key \
    LEFT JOIN operation request FORCE INDEX (PRIMARY) ON request.operation_id = proposal.operation_id \
    WHERE proposal.proposal_id = ?";

const READ_VERDICTS: &str = "/* decide.read_verdicts */ SELECT person, verdict, principal FROM decision WHERE proposal_id = ?";

const READ_SUBJECT_ACCOUNTS: &str = "/* decide.read_subject_accounts */ SELECT account.principal \
    FROM proposal STRAIGHT_JOIN sign_in_account account FORCE INDEX (PRIMARY) ON account.person = proposal.folded_subject \
    WHERE proposal.proposal_id = ?";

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
    pub admitted_at: Option<String>,
    now: String,
}

pub(super) struct State {
    pub heading: Heading,
    pub proposal: Proposal,
    pub content: Content,
    /// By the folded person, with the account that decided.
    pub verdicts: Vec<(String, OwnerVerdict, Option<Principal>)>,
    /// The present account of the subject, and the earlier ones.
    pub subject_accounts: Vec<Principal>,
    pub rules: Option<RuleSet>,
    pub now: Moment,
}

impl State {
    pub fn verdict_of(&self, person: &SubjectId) -> Option<OwnerVerdict> {
        self.verdicts.iter().find(|(known, ..)| *known == person.folded()).map(|(_, verdict, _)| *verdict)
    }

    pub fn has_decided(&self, account: &Principal) -> bool {
        self.verdicts.iter().any(|(.., known)| known.as_ref() == Some(account))
    }
}

/// The versions are read first, so their guards also cover the later reads.
pub(super) async fn state(tx: &mut Tx<'_>, id: &ProposalId) -> Result<Option<State>, StoreError> {
    let reads = [READ_PROPOSAL, READ_HEADING, READ_VERDICTS, READ_SUBJECT_ACCOUNTS, READ_RULES].map(|sql| (sql, (id,).into()));
    let mut answers = tx.look(reads.into()).await?.into_iter();
    let mut next = || answers.next().unwrap_or_default();
    let (proposal, heading) = (typed::<Proposal>(READ_PROPOSAL, next())?.pop(), typed::<Heading>(READ_HEADING, next())?.pop());
    let Some((proposal, heading)) = proposal.zip(heading) else { return Ok(None) };
    let verdicts = typed(READ_VERDICTS, next())?;
    let subject_accounts = typed::<(Principal,)>(READ_SUBJECT_ACCOUNTS, next())?.into_iter().map(|(principal,)| principal).collect();
    let rules = typed::<RuleSet>(READ_RULES, next())?.pop();
    let content =
        serde_json::from_str(&proposal.content).map_err(|why| StoreError::corrupt(format!("the content of proposal {id}: {why}")))?;
    let now = Moment::from_sql(&proposal.now).ok_or_else(|| StoreError::corrupt(format!("the server's time reads {:?}", proposal.now)))?;
    Ok(Some(State { heading, proposal, content, verdicts, subject_accounts, rules, now }))
}
