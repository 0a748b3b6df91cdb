//! The reads of a review, and the check of each access.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{OperationId, PartitionKey, SubjectId, TargetKey};
use model::moment::Moment;
use model::rules::stored::RuleSet;
use model::state::ReviewVerdict;
use serde_json::{Value, json};

use super::{Review, ReviewOutcome, Seen};
use crate::error::StoreError;
use crate::read::access::reviews::due::READ_DUE_OF_KEYS;
use crate::read::access::reviews::persons::{Authority, Reviewers};
use crate::read::access::reviews::{DueRow, Reviewed};
use crate::read::rules::READ_RULE_SETS;
use crate::sql::sql;
use crate::tx::{Trip, Tx};

const READ_TARGETS: &str = sql!(
    "/* review.read_targets */ SELECT target.target_key, gate.partition_key, gate.version \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (target_key {NAME} PATH '$')) AS asked \
    STRAIGHT_JOIN target FORCE INDEX (PRIMARY) ON target.target_key = asked.target_key \
    STRAIGHT_JOIN merge_partition gate FORCE INDEX (PRIMARY) ON gate.partition_key = target.partition_key"
);

const READ_OWN_REVIEWS: &str = sql!(
    "/* review.read_own_reviews */ SELECT review.review_id, review.decided_at \
    FROM JSON_TABLE(?, '$[*]' COLUMNS (review_id {UUID} PATH '$')) AS asked \
    STRAIGHT_JOIN review FORCE INDEX (PRIMARY) ON review.review_id = asked.review_id"
);

pub(super) struct State {
    /// The partitions of the targets, with their versions.
    pub partitions: BTreeMap<PartitionKey, u64>,
    pub persons: Reviewers,
    sets: Vec<RuleSet>,
    targets: Vec<Reviewed>,
    due: Vec<DueRow>,
    /// The decisions that an earlier attempt has stored, with their times.
    stored: BTreeMap<OperationId, Moment>,
}

/// An access about which the reviewer may decide now.
pub(super) struct Allowed<'s> {
    /// Among the accesses of the transaction.
    pub position: usize,
    pub seen: &'s Seen,
    pub row: &'s DueRow,
    pub of: &'s Reviewed,
    pub authority: Authority,
    pub commit_sha: &'s str,
}

/// The versions of the partitions are read first, so their guards also cover the rules. The own reviews are read last, so an access that
/// an earlier attempt has decided does not count as decided by another person.
pub(super) async fn state(tx: &mut Tx<'_>, review: &Review) -> Result<State, StoreError> {
    let named: BTreeSet<&TargetKey> = review.accesses.iter().map(|seen| &seen.target).collect();
    let mut trip = Trip::default();
    let known_targets = trip.read::<(TargetKey, PartitionKey, u64)>(READ_TARGETS, (json!(named).to_string(),));
    let sets = trip.read::<RuleSet>(READ_RULE_SETS, ());
    let mut answers = tx.look(trip).await?;

    let sets = answers.take(sets)?;
    let mut partitions = BTreeMap::new();
    let mut targets = Vec::new();
    for (target, partition, version) in answers.take(known_targets)? {
        targets.extend(sets.iter().find(|set| set.partition == partition).and_then(|set| Reviewed::of(set, &target)));
        partitions.insert(partition, version);
    }

    let key = |seen: &Seen| {
        let of = targets.iter().find(|of| of.target == seen.target)?;
        Some(json!({ "subject": seen.subject, "target": seen.target, "every_s": of.every.0 }))
    };
    let keys: Value = review.accesses.iter().filter_map(key).collect();
    let ids: Value = review.accesses.iter().map(|seen| json!(seen.id)).collect();
    let subjects: Vec<&SubjectId> = review.accesses.iter().map(|seen| &seen.subject).collect();
    let persons = Reviewers::of(&review.reviewer, &targets, &subjects);

    let mut trip = Trip::default();
    let of_persons = persons.reads(&mut trip);
    let due = trip.read(READ_DUE_OF_KEYS, (keys.to_string(),));
    let own_reviews = trip.read(READ_OWN_REVIEWS, (ids.to_string(),));
    let mut answers = tx.look(trip).await?;

    let persons = persons.with(of_persons, &mut answers)?;
    let stored = answers.take(own_reviews)?.into_iter().collect();
    Ok(State { partitions, persons, sets, targets, due: answers.take(due)?, stored })
}

impl State {
    /// The authority comes first, so that other persons learn nothing about the access.
    pub fn check<'s>(&'s self, review: &Review, position: usize, seen: &'s Seen) -> Result<Allowed<'s>, ReviewOutcome> {
        if let Some(decided_at) = self.stored.get(&seen.id) {
            return Err(review.recorded(seen, &decided_at.to_rfc3339()));
        }
        let of = self.targets.iter().find(|of| of.target == seen.target).ok_or(ReviewOutcome::NotDue)?;
        let set = self.sets.iter().find(|set| set.partition == of.partition).ok_or(ReviewOutcome::NotDue)?;
        let authority = self.persons.authority(&review.reviewer, of, &seen.subject);
        match authority {
            Authority::OwnAccess => return Err(ReviewOutcome::OwnAccess),
            Authority::None => return Err(ReviewOutcome::NotAReviewer),
            Authority::Owner | Authority::Operator => {}
        }
        let row =
            self.due.iter().find(|row| row.subject_id == seen.subject && row.target_key == seen.target).ok_or(ReviewOutcome::NotDue)?;
        if row.version != seen.version {
            return Err(ReviewOutcome::Changed);
        }
        if set.is_stale && review.verdict == ReviewVerdict::Keep {
            return Err(ReviewOutcome::RulesStale);
        }
        Ok(Allowed { position, seen, row, of, authority, commit_sha: &set.commit_sha })
    }
}
