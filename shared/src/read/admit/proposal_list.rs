//! Finds the proposals of a list, newest first. [`super::proposal_view`] then reads them.

use api::lists::Listed;
use model::ids::{ProposalId, SubjectId, TargetKey};
use model::rows::FromRow;
use model::rules::rights::About;
use model::rules::{Identity, group_key};
use model::state::ProposalStatus;
use serde_json::json;

use crate::error::StoreError;
use crate::read::persons::{person_of, same_person};
use crate::read::view::{Page, SCAN_MAX, end_scan};
use crate::sql::sql;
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

/// The proposals that an owner may still decide. Parameters: [`owner_keys`], the status OPEN, and the person's principal three
/// times. With NOT EXISTS instead of the count, MySQL reads all decisions.
macro_rules! to_decide {
    () => {
        concat!(
            " FROM JSON_TABLE(?, '$[*]' COLUMNS (name {FOLDED_NAME} PATH '$.name', person {FOLDED_NAME} PATH '$.person',",
            " account_sub {FOLDED_NAME} PATH '$.sub')) AS own",
            " STRAIGHT_JOIN owner FORCE INDEX (idx_owner_person) ON owner.person = own.name",
            " STRAIGHT_JOIN proposal FORCE INDEX (idx_proposal_rule)",
            " ON proposal.partition_key = owner.partition_key AND proposal.rule_name = owner.rule_name",
            " WHERE proposal.status = ? AND proposal.deadline > CURRENT_TIMESTAMP(6) AND proposal.principal <> ?",
            " AND NOT ",
            same_person!("own.account_sub", "proposal.folded_subject"),
            " AND 0 = (SELECT COUNT(*) FROM sign_in_account account FORCE INDEX (uk_account_principal) WHERE account.principal = ? AND ",
            same_person!("account.person", "proposal.folded_subject"),
            ") AND NOT ",
            same_person!("own.person", "proposal.folded_requester"),
            " AND NOT ",
            same_person!("own.person", "proposal.folded_subject"),
            " AND 0 = (SELECT COUNT(*) FROM decision FORCE INDEX (PRIMARY) WHERE decision.proposal_id = proposal.proposal_id AND ",
            "(decision.principal = ? OR ",
            same_person!("own.person", "decision.person"),
            "))"
        )
    };
}

const LIST_TO_DECIDE: &str = sql!(
    "/* proposal_list.to_decide */ SELECT DISTINCT proposal.proposal_id",
    to_decide!(),
    " AND proposal.proposal_id < ? ORDER BY proposal.proposal_id DESC LIMIT ?"
);

const COUNT_TO_DECIDE: &str = sql!(
    "/* proposal_list.count_to_decide */ SELECT COUNT(DISTINCT proposal.proposal_id), COUNT(DISTINCT COALESCE( \
        (SELECT part.promotion_id FROM promotion_part part FORCE INDEX (PRIMARY) WHERE part.id = proposal.proposal_id), proposal.proposal_id))",
    to_decide!()
);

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

impl Parties {
    pub fn about(&self) -> About<'_> {
        About { rule: Some(&self.rule_name), ..About::sent(&self.partition_key, &self.target_key, &self.subject_id, &self.principal) }
    }
}

/// The proposals that this caller sent, and those whose subject is this person.
pub async fn own(
    store: &Store,
    caller: &Identity,
    status: Option<ProposalStatus>,
    page: &Page<ProposalId>,
) -> Result<Listed<ProposalId>, StoreError> {
    let statuses: Vec<i64> =
        ProposalStatus::ALL.iter().filter(|one| status.is_none_or(|only| only == **one)).map(|one| one.code()).collect();
    let mut rows: Vec<ProposalId> =
        store.rows(LIST_OF_CALLER, (json!(statuses).to_string(), &caller.principal, before(page), page.limit + 1)).await?;
    for person in caller.names() {
        rows.extend(store.rows::<ProposalId>(LIST_OF_SUBJECT, (person.folded(), status, status, before(page), page.limit + 1)).await?);
    }
    rows.sort_unstable_by(|a, b| b.cmp(a));
    rows.dedup();
    Ok(Listed::cut(rows, page.limit, ToString::to_string))
}

pub async fn to_decide(store: &Store, caller: &Identity, page: &Page<ProposalId>) -> Result<Listed<ProposalId>, StoreError> {
    let principal = &caller.principal;
    let parameters = (owner_keys(caller), ProposalStatus::Open, principal, principal, principal, before(page), page.limit + 1);
    let rows = store.rows(LIST_TO_DECIDE, parameters).await?;
    Ok(Listed::cut(rows, page.limit, ProposalId::to_string))
}

/// The number of the proposals, and that of the decisions: one decision covers the proposals of a promotion.
pub async fn count_to_decide(store: &Store, caller: &Identity) -> Result<(u64, u64), StoreError> {
    let principal = &caller.principal;
    let parameters = (owner_keys(caller), ProposalStatus::Open, principal, principal, principal);
    Ok(store.first::<(u64, u64)>(COUNT_TO_DECIDE, parameters).await?.unwrap_or_default())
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

/// Each folded name and each group of the person, with the folded name and `sub` of the token.
fn owner_keys(caller: &Identity) -> String {
    let sub = edits::folded(caller.principal.as_str());
    let person = edits::folded(caller.name());
    let keys = caller.names().map(SubjectId::folded).chain(caller.groups.iter().map(|name| group_key(name)));
    let names: Vec<_> = keys.map(|key| json!({ "name": key, "person": person, "sub": sub })).collect();
    json!(names).to_string()
}

fn before(page: &Page<ProposalId>) -> &str {
    page.after.as_ref().map_or(ABOVE_ALL, ProposalId::as_str)
}
