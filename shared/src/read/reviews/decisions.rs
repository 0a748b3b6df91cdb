//! The decisions of all reviews, the oldest first.

use mysql_async::prelude::FromRow;

use crate::answers::reviews::Decision;
use crate::error::StoreError;
use crate::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use crate::moment::Moment;
use crate::read::access_list::attributes_of;
use crate::read::spellings;
use crate::read::view::{Listed, Page};
use crate::sql::sql;
use crate::state::{OperationStatus, ReviewVerdict};
use crate::store::Store;

const ROWS_A_READ: usize = 500;

/// A removal has the id of its revoke. Only the batch that merged the revoke gives a commit. A target can move after its grant, and its
/// present partition decides who sees the decision.
macro_rules! list_decisions {
    ($name:literal, $index:literal, $where:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT review.review_id, granted.subject_id, review.target_key, review.granted_by, review.reviewer, \
                COALESCE(target.partition_key, granted.partition_key) AS partition_key, \
                review.is_owner, review.verdict, review.comment, review.due_at, review.decided_at, grant_role.role, \
                CASE WHEN LENGTH(operation_content.content) <= 16384 THEN operation_content.content END AS content, \
                removal.status AS revoke_status, merged.merge_sha, \
                CASE WHEN removal.status = {OperationStatus::Merged} THEN removal.settled_at END AS removed_at \
            FROM review FORCE INDEX (",
            $index,
            ") STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = review.granted_by \
            LEFT JOIN target FORCE INDEX (PRIMARY) ON target.target_key = review.target_key \
            LEFT JOIN operation_content FORCE INDEX (PRIMARY) ON operation_content.operation_id = review.granted_by \
            LEFT JOIN grant_role FORCE INDEX (PRIMARY) ON grant_role.operation_id = review.granted_by \
            LEFT JOIN operation removal FORCE INDEX (PRIMARY) ON removal.operation_id = review.review_id \
            LEFT JOIN merge_batch merged FORCE INDEX (PRIMARY) ON merged.id = removal.batch_id AND removal.status = {OperationStatus::Merged} \
            WHERE ",
            $where,
            " ORDER BY review.review_id LIMIT ?"
        )
    };
}

const LIST_ALL: &str = list_decisions!("reviews.list_decisions", "PRIMARY", "review.review_id > ?");
const LIST_OF_TARGET: &str =
    list_decisions!("reviews.list_decisions_of_target", "idx_review_target", "review.target_key = ? AND review.review_id > ?");

#[derive(FromRow)]
struct DecisionRow {
    review_id: OperationId,
    subject_id: SubjectId,
    target_key: TargetKey,
    partition_key: PartitionKey,
    granted_by: OperationId,
    reviewer: String,
    is_owner: bool,
    verdict: ReviewVerdict,
    comment: Option<String>,
    due_at: Moment,
    decided_at: Moment,
    role: Option<String>,
    content: Option<String>,
    revoke_status: Option<OperationStatus>,
    merge_sha: Option<String>,
    removed_at: Option<Moment>,
}

impl DecisionRow {
    fn shown(self) -> Result<Decision, StoreError> {
        Ok(Decision {
            attributes: attributes_of(&self.subject_id, &self.target_key, self.content, self.role)?,
            review_id: self.review_id.to_string(),
            subject_id: self.subject_id.to_string(),
            target_key: self.target_key.to_string(),
            partition: self.partition_key.to_string(),
            granted_by: self.granted_by.to_string(),
            reviewer: self.reviewer,
            reviewer_is: if self.is_owner { "owner" } else { "operator" }.to_owned(),
            verdict: self.verdict.into(),
            comment: self.comment,
            due_at: self.due_at.to_rfc3339(),
            decided_at: self.decided_at.to_rfc3339(),
            revoke_status: self.revoke_status.map(Into::into),
            removed_at: self.removed_at.map(Moment::to_rfc3339),
            merge_sha: self.merge_sha,
        })
    }
}

/// A page of the decisions about the targets that `is_seen` accepts.
pub async fn decisions(
    store: &Store,
    only: Option<&TargetKey>,
    page: &Page<OperationId>,
    is_seen: impl Fn(&PartitionKey, &TargetKey) -> bool,
) -> Result<Listed<Decision>, StoreError> {
    let only = match only {
        Some(target) => Some(spellings::target(store, target).await?),
        None => None,
    };
    let mut after = page.after.as_ref().map(ToString::to_string).unwrap_or_default();
    let mut found = Vec::new();
    loop {
        let rows: Vec<DecisionRow> = match &only {
            Some(target) => store.rows(LIST_OF_TARGET, (target, &after, ROWS_A_READ)).await?,
            None => store.rows(LIST_ALL, (&after, ROWS_A_READ)).await?,
        };
        let has_more = rows.len() == ROWS_A_READ;
        for row in rows {
            after = row.review_id.to_string();
            if is_seen(&row.partition_key, &row.target_key) {
                found.push(row.shown()?);
            }
        }
        if !has_more || found.len() > page.limit as usize {
            return Ok(Listed::cut(found, page.limit, |one| one.review_id.clone()));
        }
    }
}
