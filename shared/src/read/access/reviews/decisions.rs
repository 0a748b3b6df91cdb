//! The decisions of all reviews, the oldest first.

use api::lists::Listed;
use api::reviews::Decision;
use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::rows::FromRow;
use model::state::{OperationStatus, ReviewVerdict};

use crate::error::StoreError;
use crate::read::access::access_list::attributes_of;
use crate::read::spellings;
use crate::read::view::{Page, SCAN_MAX};
use crate::sql::sql;
use crate::store::Store;

const ROWS_A_READ: usize = 500;
/// A caller who sees at most this many targets reads each by its index.
const FEW_TARGETS: usize = 20;

const LIST_DECIDED_TARGETS: &str = "/* reviews.list_decided_targets */ SELECT target.partition_key, target.target_key FROM target \
    WHERE (SELECT 1 FROM review FORCE INDEX (idx_review_target) WHERE review.target_key = target.target_key LIMIT 1) IS NOT NULL";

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

/// Those of the newest decisions about a target that have kept an access which is still as it was.
const LIST_KEPT: &str = sql!(
    "/* reviews.list_kept */ SELECT granted.partition_key, review.folded_subject, review.reviewer \
    FROM (SELECT review_id, granted_by, folded_subject, reviewer, verdict FROM review FORCE INDEX (idx_review_target) \
        WHERE target_key = ? ORDER BY review_id DESC LIMIT 500) review \
    STRAIGHT_JOIN operation granted FORCE INDEX (PRIMARY) ON granted.operation_id = review.granted_by \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = granted.subject_id AND binding.target_key = granted.target_key \
        AND binding.operation_id = review.granted_by \
    WHERE review.verdict = ? ORDER BY review.review_id DESC"
);

#[derive(FromRow)]
pub struct KeptAccess {
    pub partition_key: PartitionKey,
    pub folded_subject: String,
    pub reviewer: String,
}

/// The newest first.
pub async fn kept(store: &Store, target: &TargetKey) -> Result<Vec<KeptAccess>, StoreError> {
    store.rows(LIST_KEPT, (target, ReviewVerdict::Keep)).await
}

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

/// A page of the decisions about the targets that `is_seen` accepts. It can be short although another one follows.
pub async fn decisions(
    store: &Store,
    only: Option<&TargetKey>,
    page: &Page<OperationId>,
    is_seen: impl Fn(&PartitionKey, &TargetKey) -> bool,
) -> Result<Listed<Decision>, StoreError> {
    let mut after = page.after.as_ref().map(ToString::to_string).unwrap_or_default();
    let wanted = page.limit as usize + 1;
    let targets = if let Some(target) = only {
        vec![spellings::target(store, target).await?]
    } else {
        let decided = store.rows::<(PartitionKey, TargetKey)>(LIST_DECIDED_TARGETS, ()).await?;
        if decided.iter().all(|(partition, target)| is_seen(partition, target)) {
            let rows: Vec<DecisionRow> = store.rows(LIST_ALL, (&after, wanted)).await?;
            // Another target may have got its first decision in between.
            if rows.iter().all(|row| is_seen(&row.partition_key, &row.target_key)) {
                return page_of(rows, page.limit, None);
            }
        }
        decided.into_iter().filter(|(partition, target)| is_seen(partition, target)).map(|(_, target)| target).collect()
    };
    let mut found: Vec<DecisionRow> = Vec::new();
    if targets.len() <= FEW_TARGETS {
        for target in &targets {
            found.extend(store.rows::<DecisionRow>(LIST_OF_TARGET, (target, &after, wanted)).await?);
        }
        found.retain(|row| is_seen(&row.partition_key, &row.target_key));
        found.sort_by(|one, other| one.review_id.cmp(&other.review_id));
        return page_of(found, page.limit, None);
    }
    for _ in 0..SCAN_MAX / ROWS_A_READ {
        let mut rows: Vec<DecisionRow> = store.rows(LIST_ALL, (&after, ROWS_A_READ + 1)).await?;
        let last = rows.get(ROWS_A_READ).map(|next| between(rows[ROWS_A_READ - 1].review_id.as_str(), next.review_id.as_str()));
        rows.truncate(ROWS_A_READ);
        found.extend(rows.into_iter().filter(|row| is_seen(&row.partition_key, &row.target_key)));
        match last {
            Some(last) if found.len() < wanted => after = last,
            _ => return page_of(found, page.limit, None),
        }
    }
    page_of(found, page.limit, Some(after))
}

fn page_of(rows: Vec<DecisionRow>, limit: u32, scanned_to: Option<String>) -> Result<Listed<Decision>, StoreError> {
    let Listed { items, next_cursor } = Listed::of_scan(rows.into_iter(), limit, scanned_to, |row| row.review_id.to_string());
    Ok(Listed { items: items.into_iter().map(DecisionRow::shown).collect::<Result<_, _>>()?, next_cursor })
}

/// A cursor from `last` on, and before `next`. The caller may not see these decisions, so it has only the beginning that tells them apart.
fn between(last: &str, next: &str) -> String {
    const HIGHEST_ID: &str = "ffffffff-ffff-7fff-bfff-ffffffffffff";
    let kept = last.chars().zip(next.chars()).take_while(|(one, other)| one == other).count() + 1;
    last.chars().take(kept).chain(HIGHEST_ID.chars().skip(kept)).collect()
}
