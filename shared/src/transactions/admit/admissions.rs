//! Runs admissions to their outcome, alone or in groups for the same target.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Instant;

use model::ids::TargetKey;
use model::state::Action;

use super::{Admit, AdmitOutcome, MEMBERS_MAX, Member, Terms, topics_of, with_earlier_refusals};
use crate::error::StoreError;
use crate::hot_row::{Drawn, Groups, Limits, Rows, Unanswered, Work};
use crate::store::Store;
use crate::tx::Guarded;

/// Result of one member. Members of one transaction share its error.
pub type MemberAnswer = Result<AdmitOutcome, Arc<StoreError>>;

/// Admits a single request in its own transaction.
///
/// # Errors
/// As [`Store::run`].
pub async fn admit_one(store: &Store, member: Member, terms: Terms) -> Result<AdmitOutcome, StoreError> {
    let outcomes = store.run(&Admit { members: &[member], terms, has_seen_rules: store.has_seen_rules() }).await?;
    outcomes.into_iter().next().ok_or_else(|| StoreError::corrupt("an admission without an outcome"))
}

/// Admits the members in their order, in as few transactions as possible, and returns their results in the same order.
///
/// A fault (the database is unreachable) is the result of all members that are left. If the database refuses a row, or another transaction
/// wins a race, the cause may be one member: the group is halved until that member is alone. Corruption is also the result of all members
/// that are left, because each half would read the same corrupt data.
pub async fn admit_all(store: &Store, members: &[Member], terms: Terms) -> Vec<MemberAnswer> {
    admit_or_rehearse(store, members, terms, false).await
}

/// As [`admit_all`]. A dry run rolls each transaction back.
pub async fn admit_or_rehearse(store: &Store, members: &[Member], terms: Terms, dry_run: bool) -> Vec<MemberAnswer> {
    let mut answers: Vec<MemberAnswer> = members.iter().map(|_| Ok(AdmitOutcome::Preempted)).collect();
    // A stack: the earliest part lies last, so that it is admitted first.
    let mut parts = parts_of(members);
    parts.reverse();
    while let Some(part) = parts.pop() {
        let is_refused = |at: usize| terms.is_one_call && !answers[at].as_ref().is_ok_and(AdmitOutcome::is_recorded);
        let positions = with_earlier_refusals(&part, |at| topics_of(&members[at].request), is_refused);
        let transaction: Vec<Member> = positions.iter().map(|at| members[*at].clone()).collect();
        let admit = Admit { members: &transaction, terms, has_seen_rules: store.has_seen_rules() };

        let left: Vec<usize> = match store.run_or_rehearse(&admit, dry_run).await {
            Ok(outcomes) => {
                for (at, outcome) in positions.into_iter().zip(outcomes) {
                    if outcome != AdmitOutcome::Preempted {
                        answers[at] = Ok(outcome);
                    }
                }
                let is_alone = part.len() == 1;
                part.into_iter().filter(|at| !is_alone && matches!(answers[*at], Ok(AdmitOutcome::Preempted))).collect()
            }
            Err(StoreError::Refused { .. }) if part.len() > 1 => part,
            Err(error) => {
                let error = Arc::new(error);
                for at in positions {
                    answers[at] = Err(error.clone());
                }
                continue;
            }
        };
        let (first, second) = left.split_at(left.len().div_ceil(2));
        parts.extend([second, first].into_iter().filter(|half| !half.is_empty()).map(<[usize]>::to_vec));
    }
    answers
}

/// Most bytes that one transaction writes for its members, because they are in memory several times. A single member may write more.
const UNIT_BYTES_MAX: usize = 4 * 1024 * 1024;

/// The members' positions, one list for each transaction. A revoke ends only a grant that is stored, so it does not share a transaction
/// with an earlier grant of its access.
fn parts_of(members: &[Member]) -> Vec<Vec<usize>> {
    let mut parts: Vec<Vec<usize>> = Vec::new();
    let mut bytes: usize = 0;
    let has_revokes = members.iter().any(|member| member.request.action == Action::Revoke);
    let mut granted = BTreeSet::new();
    for (at, member @ Member { request, .. }) in members.iter().enumerate() {
        bytes += request.bytes;
        let access = has_revokes.then(|| (request.subject.folded(), request.target.folded()));
        let follows_grant = request.action == Action::Revoke && access.as_ref().is_some_and(|access| granted.contains(access));
        match parts.last_mut().filter(|part| part.len() < MEMBERS_MAX && bytes <= UNIT_BYTES_MAX && !follows_grant) {
            Some(part) => part.push(at),
            None => {
                parts.push(vec![at]);
                bytes = member.request.bytes;
                granted.clear();
            }
        }
        if request.action == Action::Grant {
            granted.extend(access);
        }
    }
    parts
}

/// Admits the requests that reach one process. Simultaneous requests for the same target share a transaction.
#[derive(Clone)]
pub struct Admissions {
    store: Store,
    terms: Terms,
    /// `None`: each request has its own transaction.
    targets: Option<Rows<TargetAdmissions>>,
}

/// Admits the groups of one target.
struct TargetAdmissions {
    store: Store,
    terms: Terms,
}

impl Work for TargetAdmissions {
    type Operation = Member;
    type Verdict = MemberAnswer;
    type Error = StoreError;

    async fn apply(&self, group: &Drawn<Self>) -> Result<Vec<MemberAnswer>, StoreError> {
        let members = group.operations();
        if members.len() > 1 {
            tracing::info!(event = "group_merged", unit = Admit::NAME, operations = members.len(), others = 0);
        }
        Ok(admit_all(&self.store, members, self.terms).await)
    }
}

impl Admissions {
    /// `limits`: limits of the groups; `None`: no groups are made.
    pub fn new(store: Store, terms: Terms, limits: Option<Limits>) -> Self {
        Self { store, terms, targets: limits.map(Rows::new) }
    }

    pub fn terms(&self) -> Terms {
        self.terms
    }

    /// Admits one request, with the next group of its target.
    ///
    /// # Errors
    /// Why the request has no outcome. After [`Unanswered::Unknown`], or a store error that says so, the request may have been admitted:
    /// send the same key again to find out. After any other error it was not admitted.
    pub async fn admit(&self, member: Member, deadline: Instant) -> Result<AdmitOutcome, Unanswered<StoreError>> {
        match self.groups(&member.request.target) {
            Some(groups) => groups.submit(member, deadline).await?.map_err(Unanswered::Failed),
            None => admit_one(&self.store, member, self.terms).await.map_err(|error| Unanswered::Failed(Arc::new(error))),
        }
    }

    /// Waits until no group of the target is open, because a frozen sandbox must not hold a row lock.
    pub async fn rest(&self, target: &TargetKey) {
        if let Some(groups) = self.groups(target) {
            groups.rest().await;
        }
    }

    fn groups(&self, target: &TargetKey) -> Option<Groups<TargetAdmissions>> {
        let work = || TargetAdmissions { store: self.store.clone(), terms: self.terms };
        self.targets.as_ref().map(|targets| targets.of(target.to_string(), work))
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use model::ids::{OperationId, Principal, RequestKey};
    use model::request::Request;

    #[test]
    fn a_transaction_has_at_most_1000_requests_and_four_megabytes() {
        let body = br#"{"subject_id":"a","target_key":"t","action":"grant"}"#;
        let member = |bytes| Member {
            principal: Principal::parse("p").unwrap(),
            key: RequestKey::parse("k").unwrap(),
            operation: OperationId::new(),
            is_operator: false,
            caller: None,
            read_version: None,
            forbidden_file: None,
            request: Request { bytes, ..Request::parse(body).unwrap() },
        };
        let lengths =
            |bytes: Vec<usize>| parts_of(&bytes.into_iter().map(member).collect::<Vec<_>>()).iter().map(Vec::len).collect::<Vec<_>>();
        assert_eq!(lengths(vec![100; 2_001]), [1_000, 1_000, 1]);
        assert_eq!(lengths(vec![UNIT_BYTES_MAX / 2, UNIT_BYTES_MAX / 2, 1, UNIT_BYTES_MAX, UNIT_BYTES_MAX + 1, 5]), [2, 1, 1, 1, 1]);
        assert_eq!(lengths(Vec::new()), Vec::<usize>::new());
    }
}
