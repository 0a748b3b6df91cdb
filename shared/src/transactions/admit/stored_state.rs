//! The stored state on which the decision about requests depends.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::{AtomicBool, Ordering};

use model::access_layout::AccessLayout;
use model::decide::access::belongs::Neighbours;
use model::decide::admit::route::{Reach, Sibling, route};
use model::ids::{OperationId, PartitionKey, Principal, ProposalId, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::{Change, GrantChange, Request};
use model::rules::Persons;
use model::rules::stored::RuleSet;
use model::secrets::Patterns;
use model::state::{AccessStatus, Action};

use super::marks::Marks;
use super::proposing::Proposals;
use super::revoke_keys::RevokeKeys;
use super::spelled::Spellings;
use super::{Admission, AdmitOutcome, Member};
use crate::read::standing::Party;

/// The rows that were read for the members of one transaction.
#[derive(Debug, Default)]
pub(super) struct StoredState {
    /// Time of the database: `created_at` of the admitted requests.
    pub now: Moment,
    /// By the member's position: the earlier call with the same idempotency key.
    pub known: BTreeMap<usize, KnownKey>,
    /// The targets that the members name.
    pub targets: BTreeMap<TargetKey, Target>,
    /// The partitions of these targets, if they exist.
    pub partitions: BTreeMap<PartitionKey, Partition>,
    /// For the targets of changes: all partitions on the branch.
    pub siblings: BTreeMap<TargetKey, Vec<Sibling>>,
    /// All partitions, if a change names no repository.
    pub reaches: Vec<Reach>,
    pub accesses: BTreeMap<(SubjectId, TargetKey), Access>,
    /// Accesses that changed between two statements of the read, so the facts of their grants are missing.
    pub changed_while_read: Vec<(SubjectId, TargetKey)>,
    /// Waiting requests of the callers that have any.
    pub backlogs: BTreeMap<(Principal, PartitionKey), Backlog>,
    /// Owners of the files that the members' own changes name.
    pub neighbours: Neighbours,
    pub spellings: Spellings,
    /// The callers and subjects that are locked out.
    pub locked: BTreeSet<Party>,
    /// The linked names of the callers, the subjects and some approvers.
    pub persons: Persons,
    /// By the member's request: why Muster cannot choose a name of its subject.
    pub unclear_names: BTreeMap<OperationId, String>,
    pub marks: Marks,
    /// `false`: `rules` and `proposals` were not read, because the store has not met a partition with rules.
    pub has_read_rules: bool,
    /// The rules of these partitions, if they have any.
    pub rules: BTreeMap<PartitionKey, RuleSet>,
    pub proposals: Proposals,
    pub revoke_keys: RevokeKeys,
}

impl StoredState {
    pub fn secrets(&self, partition: &PartitionKey) -> &Patterns {
        self.partitions.get(partition).map_or(Patterns::NONE, |found| &found.secrets)
    }

    pub fn before_read(has_seen_rules: &AtomicBool) -> Self {
        Self { has_read_rules: has_seen_rules.load(Ordering::Relaxed), ..Self::default() }
    }

    /// The partition of a request with this stored target. The error says why a change fits no single partition.
    pub fn route(&self, request: &Request, target: &TargetKey) -> Result<PartitionKey, String> {
        let home = self.targets.get(target).map_or_else(PartitionKey::default_partition, |target| target.partition.clone());
        match &request.change {
            Some(Change::Value(value)) => route(target, &home, self.siblings_of(target), &value.writes.paths()),
            Some(Change::Grant(_) | Change::Revoke(_)) | None => Ok(home),
        }
    }

    pub fn siblings_of(&self, target: &TargetKey) -> &[Sibling] {
        self.siblings.get(target).map_or(&[], Vec::as_slice)
    }

    /// Whether the access has changed since the member's sender read it. The write of the access guards the same version.
    pub fn has_changed_for(&self, member: &Member) -> bool {
        let Some(read_version) = member.read_version else { return false };
        let sent = member.request.asked.as_deref().unwrap_or(&member.request);
        let access = self.accesses.get(&(sent.subject.clone(), sent.target.clone()));
        access.is_none_or(|access| access.version != read_version)
    }

    /// The access in force that this grant changes, with its partition.
    pub fn in_force(&self, request: &Request) -> Option<(&Access, &Partition)> {
        let access = self.accesses.get(&(request.subject.clone(), request.target.clone()));
        let access = access.filter(|access| request.action == Action::Grant && access.is_changeable())?;
        Some((access, self.partitions.get(&self.targets.get(&request.target)?.partition)?))
    }
}

/// A caller's waiting requests in a partition.
#[derive(Debug, Clone, Copy, Default)]
pub(super) struct Backlog {
    pub last_turn: u64,
    pub waiting: u64,
}

#[derive(Debug)]
pub(super) struct KnownKey {
    pub payload_hash: [u8; 32],
    pub answer: FirstAnswer,
}

/// What the first call with an idempotency key has got.
#[derive(Debug, Clone)]
pub(super) enum FirstAnswer {
    /// Its own request, or the revoke that it has met.
    Request(Admission),
    /// The proposal that its revoke has ended.
    Proposal(ProposalId),
    Refusal(Box<AdmitOutcome>),
}

#[derive(Debug)]
pub(super) struct Target {
    /// No operator has set up this target, and no request has named it before.
    pub is_new: bool,
    /// Also accesses that have ended.
    pub has_accesses: bool,
    pub partition: PartitionKey,
    /// `None`: seats are not counted.
    pub seats: Option<Seats>,
    pub is_closed: bool,
}

#[derive(Debug, Clone, Copy)]
pub(super) struct Seats {
    pub capacity: u64,
    pub used: u64,
}

#[derive(Debug)]
pub(super) struct Partition {
    pub version: u64,
    pub is_closed: bool,
    /// Its slot is free, it is not paused, and no request has asked for a round yet.
    pub is_idle: bool,
    pub has_rules: bool,
    pub layout: AccessLayout,
    pub allowed_prefixes: Vec<String>,
    pub secrets: Patterns,
    /// Limit for callers who are not operators.
    pub priority_max: u64,
    pub waiting_max: u64,
}

/// The access of one subject to one target, as stored.
#[derive(Debug, Clone)]
pub(super) struct Access {
    pub status: AccessStatus,
    /// The last request for it.
    pub operation: OperationId,
    pub version: u64,
    /// The change of the grant that gave this access, or of the grant that failed. It is read for a revoke, for an access in force, and
    /// after a failed request. After a failed revoke it has no meaning, and the access takes no request.
    pub granted: GrantChange,
    pub expires_at: Option<Moment>,
    /// The grant that has not ended, if the access is APPLYING or CHANGING.
    pub underway: Option<Underway>,
    /// The audit found that the grant's change is missing on the target branch.
    pub is_gone: bool,
    /// The grant of an ACTIVE access, if an earlier revoke ended it before it was merged.
    pub unmerged_grant: Option<OperationId>,
    /// The last request, if it is a grant that failed: a new grant or a revoke ends it.
    pub failed_grant: Option<FailedGrant>,
}

/// A FAILED grant as it was read.
#[derive(Debug, Clone)]
pub(super) struct FailedGrant {
    pub version: u64,
    /// Its row in the waiting set, which is kept with its batch.
    pub row: u64,
    pub partition: PartitionKey,
}

/// A grant that waits or is in a batch.
#[derive(Debug, Clone)]
pub(super) struct Underway {
    pub version: u64,
    /// `None`: the request is in a batch.
    pub waiting_row: Option<u64>,
    /// The request prolongs an access that expired less than a day ago, or the return of its earlier state waits for it.
    pub is_prolonging: bool,
}

impl Underway {
    pub fn is_in_batch(&self) -> bool {
        self.waiting_row.is_none()
    }
}

impl Access {
    /// It is in force, and no request for it is in progress.
    pub fn is_changeable(&self) -> bool {
        self.status == AccessStatus::Active && !self.is_gone
    }

    /// Whether the end of the access has passed, and this grant cannot prolong it. The sweep must first revoke the access, or restore its
    /// earlier state. An access whose grant was never merged has no state to which it could return if the change fails.
    pub fn needs_sweep_before(&self, grant: &Request, now: Moment) -> bool {
        let keeps_past_end = grant.was_sent_without_end() && self.expires_at.is_some_and(|end| end <= now);
        self.is_changeable() && (self.unmerged_grant.is_some() || keeps_past_end)
    }

    /// It is in force, but the change of its grant is not stored. So a new grant cannot be compared with it, or replace it.
    pub fn has_unknown_content(&self) -> bool {
        self.is_changeable() && self.granted.is_empty()
    }

    pub fn takes_grant(&self) -> bool {
        self.is_free() || self.is_changeable()
    }

    /// Whether the grant that would give this access waits, is in a batch or has failed.
    pub fn has_unfinished_grant(&self) -> bool {
        self.status == AccessStatus::Applying || self.failed_grant.is_some()
    }

    /// Muster does not revoke an expired access while a request prolongs it.
    pub fn takes_revoke(&self, by: &Principal) -> bool {
        match &self.underway {
            Some(_) if self.status == AccessStatus::Applying => *by != Principal::expiry(),
            Some(underway) => !underway.is_prolonging || *by != Principal::expiry(),
            None => self.status == AccessStatus::Active || self.failed_grant.is_some() && *by != Principal::expiry(),
        }
    }

    /// Whether a new grant may take its place: it has ended, its file is gone, or its grant failed.
    fn is_free(&self) -> bool {
        let is_lost = self.status == AccessStatus::Active && self.is_gone;
        self.status.is_reappliable() || is_lost || self.failed_grant.is_some()
    }
}
