//! Finds the proposals of a list, newest first. [`super::proposal_view`] then reads them.

use mysql_async::prelude::FromRow;
use serde_json::json;

use crate::error::StoreError;
use crate::ids::{Principal, ProposalId, SubjectId, TargetKey};
use crate::read::view::{Listed, Page, SCAN_MAX, end_scan};
use crate::state::ProposalStatus;
use crate::store::Store;

/// Greater than every id.
const ABOVE_ALL: &str = "~";

/// One range of the index for each wanted status.
const LIST_OF_CALLER: &str = "/* proposal_list.of_caller */ \
    SELECT proposal.proposal_id FROM JSON_TABLE(?, '$[*]' COLUMNS (status INT PATH '$')) AS j \
    STRAIGHT_JOIN proposal FORCE INDEX (idx_proposal_caller) ON proposal.status = j.status \
    WHERE proposal.principal = ? AND proposal.proposal_id < ? ORDER BY proposal.proposal_id DESC LIMIT ?";

const LIST_OF_SUBJECT: &str = "/* proposal_list.of_subject */ \
    SELECT proposal_id FROM proposal FORCE INDEX (idx_proposal_subject) \
    WHERE folded_subject = ? AND (? IS NULL OR status = ?) AND proposal_id < ? ORDER BY proposal_id DESC LIMIT ?";

/// The proposals that an owner may still decide. Parameters: the person, the status OPEN, the person's principal.
macro_rules! to_decide {
    () => {
        concat!(
            " FROM owner FORCE INDEX (idx_owner_person) STRAIGHT_JOIN proposal FORCE INDEX (idx_proposal_rule)",
            " ON proposal.partition_key = owner.partition_key AND proposal.rule_name = owner.rule_name",
            " LEFT JOIN decision FORCE INDEX (PRIMARY) ON decision.proposal_id = proposal.proposal_id AND decision.person = owner.person",
            " WHERE owner.person = ? AND proposal.status = ? AND proposal.deadline > CURRENT_TIMESTAMP(6) AND decision.person IS NULL",
            " AND owner.person NOT IN (proposal.folded_requester, proposal.folded_subject) AND proposal.principal <> ?"
        )
    };
}

const LIST_TO_DECIDE: &str = concat!(
    "/* proposal_list.to_decide */ SELECT proposal.proposal_id",
    to_decide!(),
    " AND proposal.proposal_id < ? ORDER BY proposal.proposal_id DESC LIMIT ?"
);

const COUNT_TO_DECIDE: &str = concat!("/* proposal_list.count_to_decide */ SELECT COUNT(*)", to_decide!());

const SCAN_ALL: &str = "/* proposal_list.scan_all */ \
    SELECT proposal_id, partition_key, rule_name, principal, subject_id, target_key FROM proposal FORCE INDEX (PRIMARY) \
    WHERE proposal_id < ? ORDER BY proposal_id DESC LIMIT ?";

const SCAN_OF_STATUS: &str = "/* proposal_list.scan_of_status */ \
    SELECT proposal_id, partition_key, rule_name, principal, subject_id, target_key FROM proposal FORCE INDEX (idx_proposal_deadline) \
    WHERE status = ? AND proposal_id < ? ORDER BY proposal_id DESC LIMIT ?";

/// The columns that decide who may see a proposal.
#[derive(Debug, Clone, FromRow)]
pub struct Parties {
    pub proposal_id: ProposalId,
    pub partition_key: String,
    pub rule_name: String,
    pub principal: String,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
}

/// The proposals that this caller sent, and those whose subject is this person.
pub async fn own(
    store: &Store,
    caller: &Principal,
    person: Option<&SubjectId>,
    status: Option<ProposalStatus>,
    page: &Page<ProposalId>,
) -> Result<Listed<ProposalId>, StoreError> {
    let statuses: Vec<i64> =
        ProposalStatus::ALL.iter().filter(|one| status.is_none_or(|only| only == **one)).map(|one| one.code()).collect();
    let mut rows: Vec<ProposalId> = store.rows(LIST_OF_CALLER, (json!(statuses).to_string(), caller, before(page), page.limit + 1)).await?;
    if let Some(person) = person {
        rows.extend(store.rows::<ProposalId>(LIST_OF_SUBJECT, (person.folded(), status, status, before(page), page.limit + 1)).await?);
    }
    rows.sort_unstable_by(|a, b| b.cmp(a));
    rows.dedup();
    Ok(Listed::cut(rows, page.limit, ToString::to_string))
}

pub async fn to_decide(
    store: &Store,
    caller: &Principal,
    person: &SubjectId,
    page: &Page<ProposalId>,
) -> Result<Listed<ProposalId>, StoreError> {
    let rows = store.rows(LIST_TO_DECIDE, (person.folded(), ProposalStatus::Open, caller, before(page), page.limit + 1)).await?;
    Ok(Listed::cut(rows, page.limit, ProposalId::to_string))
}

pub async fn count_to_decide(store: &Store, caller: &Principal, person: &SubjectId) -> Result<u64, StoreError> {
    Ok(store.first::<(u64,)>(COUNT_TO_DECIDE, (person.folded(), ProposalStatus::Open, caller)).await?.map_or(0, |(count,)| count))
}

/// The wanted ones among the next [`SCAN_MAX`] proposals. Rules name targets by patterns, so no index finds the proposals of an owner.
pub async fn scan(
    store: &Store,
    status: Option<ProposalStatus>,
    page: &Page<ProposalId>,
    is_wanted: impl Fn(&Parties) -> bool,
) -> Result<Listed<ProposalId>, StoreError> {
    let mut rows: Vec<Parties> = match status {
        Some(status) => store.rows(SCAN_OF_STATUS, (status, before(page), SCAN_MAX)).await?,
        None => store.rows(SCAN_ALL, (before(page), SCAN_MAX)).await?,
    };
    let scanned_to = end_scan(&mut rows, |row| row.proposal_id.as_str());
    let wanted = rows.into_iter().filter(is_wanted).map(|one| one.proposal_id);
    Ok(Listed::of_scan(wanted, page.limit, scanned_to, ToString::to_string))
}

fn before(page: &Page<ProposalId>) -> &str {
    page.after.as_ref().map_or(ABOVE_ALL, ProposalId::as_str)
}
