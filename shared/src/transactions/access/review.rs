//! Stores a reviewer's decision about accesses that are due: keep them, or remove them. A removal admits its revoke in the same transaction.
//!
//! Guards: each access has the version that the reviewer saw; the rules and the names of the persons are as read; the reviewer is not
//! locked out. A decision raises the version, so an access gets one decision. Refusals: each access has an outcome of its own.
//! Locks, in house order: new reviews, then the accesses or the locks of an admission, the lock-out gate (shared).

mod read;

use model::ids::{OperationId, Principal, RequestKey, SubjectId, TargetKey};
use model::request::Request;
use model::state::{OperationStatus, ReviewVerdict};
use serde_json::{Value, json};

use self::read::{Allowed, State};
use crate::error::StoreError;
use crate::packet::{Statement, guarded_list, insert};
use crate::read::access::reviews::persons::{Authority, Reviewer};
use crate::read::standing::{Party, expect_none_locked, is_any_locked};
use crate::sql::sql;
use crate::transactions::admit::{Admission, EXPECT_READ_PARTITION, Member, Revokes, Terms, reviewed_revokes};
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse, rerun};

/// The reason of a revoke whose reviewer gave no comment.
const REMOVED: &str = "removed in a review";

const INSERT_REVIEWS: &str = "/* review.insert_reviews */ \
    INSERT INTO review (review_id, began_by, granted_by, target_key, folded_subject, reviewer, is_owner, verdict, comment, commit_sha, due_at) \
    VALUES (?, ?, ?, ?, ?, ?, ?, ?, ?, ?, ?)";

const KEEP_SEEN_BINDINGS: &str = sql!(
    "/* review.keep_seen_bindings */ \
    UPDATE JSON_TABLE(?, '$[*]' COLUMNS (subject_id {NAME} PATH '$.subject', target_key {NAME} PATH '$.target', \
        version BIGINT UNSIGNED PATH '$.version')) AS seen \
    STRAIGHT_JOIN binding FORCE INDEX (PRIMARY) ON binding.subject_id = seen.subject_id AND binding.target_key = seen.target_key \
    SET binding.confirmed_at = CURRENT_TIMESTAMP(6), binding.version = binding.version + 1 WHERE binding.version = seen.version"
);

/// A removal has the record of its admission.
const INSERT_AUDITS: &str = "/* review.insert_audits */ \
    INSERT INTO audit_record (dedup_key, action, actor, person, reason, partition_key, operation_id) VALUES (?, 'keep', ?, ?, ?, ?, ?)";

/// An access as the reviewer saw it.
#[derive(Debug, Clone)]
pub struct Seen {
    pub subject: SubjectId,
    pub target: TargetKey,
    pub version: u64,
    /// The id of the decision, and of its revoke. It is chosen before BEGIN, so that the transaction recognises its own rows.
    pub id: OperationId,
}

#[derive(Debug, Clone)]
pub struct Review {
    /// Each access once.
    pub accesses: Vec<Seen>,
    pub verdict: ReviewVerdict,
    pub reviewer: Reviewer,
    /// The principal of the reviewer's token.
    pub actor: Principal,
    pub comment: Option<String>,
    pub terms: Terms,
}

outcomes! {
    pub enum ReviewOutcome {
        Kept = "kept",
        Removed(Admission) = "removed",
        /// The access is due, but has changed since the reviewer saw it.
        Changed = "changed",
        /// It was decided, has ended or has a request underway, or no rule asks for its review.
        NotDue = "not_due",
        OwnAccess = "own_access",
        NotAReviewer = "not_a_reviewer",
        LockedOut = "locked_out",
        /// The rules were not confirmed for too long. Only a removal is possible.
        RulesStale = "rules_stale",
        /// The admission refuses the revoke.
        NotRemoved { reason: String } = "not_removed",
        /// Other transactions changed the state at each attempt.
        Preempted = "preempted",
    }
}

impl Guarded for Review {
    const NAME: &'static str = "review";
    const BEGIN: Begin = Begin::WithFirst;
    /// One for each access, in their order.
    type Outcome = Vec<ReviewOutcome>;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<Vec<ReviewOutcome>> {
        let state = read::state(tx, self).await?;
        let mut outcomes = Vec::new();
        let mut allowed = Vec::new();
        for (position, seen) in self.accesses.iter().enumerate() {
            // An allowed access gets its outcome with its writes.
            outcomes.push(match state.check(self, position, seen) {
                Ok(one) => {
                    allowed.push(one);
                    ReviewOutcome::Preempted
                }
                Err(outcome) => outcome,
            });
        }
        if allowed.is_empty() {
            return refuse(outcomes);
        }
        let parties = Party::of_caller(&self.actor, Some(&self.reviewer.person));
        if is_any_locked(tx, &parties).await? {
            return refuse(vec![ReviewOutcome::LockedOut; outcomes.len()]);
        }
        let preempted = outcomes.clone();
        let writes = match self.verdict {
            ReviewVerdict::Keep => {
                allowed.iter().for_each(|one| outcomes[one.position] = ReviewOutcome::Kept);
                self.keep(&allowed)
            }
            ReviewVerdict::Remove => {
                let Some(Revokes { answers, rows }) = self.revokes(tx, &allowed).await? else { return rerun(preempted) };
                for (one, answer) in allowed.iter().zip(answers) {
                    outcomes[one.position] = answer.map_or_else(|reason| ReviewOutcome::NotRemoved { reason }, ReviewOutcome::Removed);
                }
                allowed.retain(|one| matches!(outcomes[one.position], ReviewOutcome::Removed(_)));
                rows
            }
        };
        if allowed.is_empty() {
            return refuse(outcomes);
        }
        let mut rows = self.reviews(&allowed);
        rows.extend(writes);
        rows.extend(expect_none_locked(&parties));
        rows.extend(guards(&state));
        tx.end(rows).await?.commit_or_rerun(outcomes, preempted)
    }

    fn outcome_name(outcomes: &Vec<ReviewOutcome>) -> &'static str {
        let done = outcomes.iter().find(|one| matches!(one, ReviewOutcome::Kept | ReviewOutcome::Removed(_)));
        done.or(outcomes.first()).map_or("not_due", ReviewOutcome::name)
    }
}

impl Review {
    /// The outcome of a decision that a COMMIT without an answer has stored.
    fn recorded(&self, seen: &Seen, decided_at: &str) -> ReviewOutcome {
        match self.verdict {
            ReviewVerdict::Keep => ReviewOutcome::Kept,
            ReviewVerdict::Remove => {
                ReviewOutcome::Removed(Admission::new(seen.id.clone(), OperationStatus::Waiting, decided_at.to_owned()))
            }
        }
    }

    fn reviews(&self, allowed: &[Allowed<'_>]) -> Vec<Statement> {
        let reviewer = self.reviewer.person.folded();
        let row = |Allowed { seen, row, of, authority, commit_sha, .. }: &Allowed<'_>| {
            let is_owner = *authority == Authority::Owner;
            let due_at = row.due_at(of.every).to_sql();
            let subject = seen.subject.folded();
            (
                &seen.id,
                &row.began_by,
                &row.granted_by,
                &seen.target,
                subject,
                &reviewer,
                is_owner,
                self.verdict,
                &self.comment,
                *commit_sha,
                due_at,
            )
                .into()
        };
        insert(INSERT_REVIEWS, allowed.iter().map(row))
    }

    fn keep(&self, allowed: &[Allowed<'_>]) -> Vec<Statement> {
        let mut sorted: Vec<&Seen> = allowed.iter().map(|one| one.seen).collect();
        sorted.sort_by_key(|seen| (&seen.subject, &seen.target));
        let listed: Vec<Value> =
            sorted.iter().map(|seen| json!({ "subject": seen.subject, "target": seen.target, "version": seen.version })).collect();
        let record = |Allowed { seen, row, of, .. }: &Allowed<'_>| {
            (format!("keep:{}", seen.id), &self.actor, &self.reviewer.person, &self.comment, &of.partition, &row.granted_by).into()
        };
        let mut rows = guarded_list(KEEP_SEEN_BINDINGS, &listed);
        rows.extend(insert(INSERT_AUDITS, allowed.iter().map(record)));
        rows
    }

    /// Like the revokes of an offboard, they need no rule.
    async fn revokes(&self, tx: &mut Tx<'_>, allowed: &[Allowed<'_>]) -> Result<Option<Revokes>, StoreError> {
        let mut members = Vec::new();
        for Allowed { seen, .. } in allowed {
            let mut request = Request::expiry_revoke(seen.subject.clone(), seen.target.clone());
            request.reason = Some(self.comment.clone().map_or_else(|| REMOVED.to_owned(), Request::callers_reason));
            request.ordered_by = Some(self.reviewer.person.clone());
            let key = RequestKey::parse(format!("review:{}", seen.id))?;
            members.push(Member {
                principal: self.actor.clone(),
                key,
                operation: seen.id.clone(),
                request,
                is_operator: true,
                caller: None,
                read_version: Some(seen.version),
                forbidden_file: None,
            });
        }
        reviewed_revokes(tx, &members, self.terms).await
    }
}

/// New rules raise the version of their partition.
fn guards(state: &State) -> Vec<Statement> {
    let mut guards: Vec<Statement> = state.partitions.iter().map(|(key, version)| (EXPECT_READ_PARTITION, (key, version).into())).collect();
    guards.extend(state.persons.guards());
    guards
}
