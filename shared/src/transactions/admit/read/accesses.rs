//! The stored accesses of the members, with their last requests and their grants.

use std::collections::BTreeMap;

use model::ids::{OperationId, PartitionKey, Principal, SubjectId, TargetKey};
use model::moment::Moment;
use model::request::GrantChange;
use model::rows::FromRow;
use model::state::{AccessStatus, Action, OperationStatus};
use serde_json::json;

use super::names::Names;
use super::read_list;
use super::statements::{READ_BINDINGS, READ_GRANTS};
use crate::access::{Facts, State};
use crate::error::StoreError;
use crate::transactions::admit::Member;
use crate::transactions::admit::stored_state::{Access, FailedGrant, StoredState, Underway};
use crate::tx::{Answers, RowsOf, Trip};

/// A request that prolongs an expired access prevents its revoke for this time at most.
const PROLONGING_US: i64 = 24 * 3_600 * 1_000_000;

type Key<'n> = (&'n SubjectId, &'n TargetKey);

/// The accesses to read.
pub(super) struct AccessesToRead<'n> {
    /// In the order of the names that the members give, each followed by its other spellings.
    keys: Vec<Key<'n>>,
    /// The accesses of grants and revokes, and whether a member revokes them. A change has no access, and needs only the spelling of one.
    is_revoked: BTreeMap<Key<'n>, bool>,
}

/// An access, its last request, and the row of that request in the waiting set.
#[derive(FromRow)]
struct AccessRow {
    subject_id: SubjectId,
    target_key: TargetKey,
    status: AccessStatus,
    operation_id: OperationId,
    version: u64,
    expires_at: Option<Moment>,
    action: Option<Action>,
    request_status: Option<OperationStatus>,
    request_version: Option<u64>,
    partition_key: Option<PartitionKey>,
    requested_by: Option<String>,
    requested_at: Option<Moment>,
    requested_until: Option<Moment>,
    row_id: Option<u64>,
    is_claimed: bool,
    granted_by_operation_id: Option<OperationId>,
    in_force: bool,
}

#[derive(FromRow)]
struct GrantRow {
    /// The version of the access.
    version: u64,
    content: Option<String>,
    is_gone: bool,
    subject_id: String,
    target_key: String,
}

pub(super) struct AccessReads {
    accesses: RowsOf<AccessRow>,
    grants: Option<RowsOf<GrantRow>>,
}

impl<'n> AccessesToRead<'n> {
    pub fn by(members: &[Member], names: &'n [Names]) -> Self {
        let mut asked = Self { keys: Vec::new(), is_revoked: BTreeMap::new() };
        let mut sorted: Vec<_> = members.iter().map(|member| &member.request).zip(names).collect();
        sorted.sort_by_key(|(request, _)| (&request.subject, &request.target));
        for (request, Names { target, subjects, .. }) in sorted {
            for subject in subjects {
                asked.keys.push((subject, target));
                if request.action != Action::Change {
                    *asked.is_revoked.entry((subject, target)).or_default() |= request.action == Action::Revoke;
                }
            }
        }
        asked
    }

    pub fn reads(&self, trip: &mut Trip) -> AccessReads {
        let row = |(subject, target): &Key<'_>| json!({ "subject": subject, "target": target });
        let accesses = read_list(trip, READ_BINDINGS, &self.keys.iter().map(row).collect());
        let grants =
            if self.is_revoked.is_empty() { None } else { Some(read_list(trip, READ_GRANTS, &self.is_revoked.keys().map(row).collect())) };
        AccessReads { accesses, grants }
    }

    pub fn add(&self, reads: AccessReads, answers: &mut Answers, state: &mut StoredState) -> Result<(), StoreError> {
        let accesses = answers.take(reads.accesses)?;
        let grants = answers.take_if_asked(reads.grants)?;
        let grants: BTreeMap<(&str, &str), &GrantRow> = grants.iter().map(|row| ((&*row.subject_id, &*row.target_key), row)).collect();
        for row in accesses {
            let mut access = row.access();
            if let Some(is_revoked) = self.is_revoked.get(&(&row.subject_id, &row.target_key)) {
                let grant = grants.get(&(row.subject_id.as_str(), row.target_key.as_str()));
                match grant.filter(|grant| grant.version == row.version) {
                    Some(grant) => grant.complete(&mut access, row.status, *is_revoked)?,
                    None => state.changed_while_read.push((row.subject_id.clone(), row.target_key.clone())),
                }
            }
            if let Some(underway) = &mut access.underway {
                underway.is_prolonging = row.is_prolonging(&access.granted, state.now);
            }
            if !access.status.is_reappliable() {
                state.spellings.add_live(&row.subject_id, &row.target_key);
            }
            state.accesses.insert((row.subject_id, row.target_key), access);
        }
        Ok(())
    }
}

impl AccessRow {
    /// The access without the facts of its grant.
    fn access(&self) -> Access {
        // The version of the last request, if that is a grant.
        let grant = if self.action == Some(Action::Grant) { self.request_version } else { None };
        let is_open = matches!(self.request_status, Some(OperationStatus::Waiting | OperationStatus::InBatch));
        let waiting_row = if self.is_claimed { None } else { self.row_id };
        let underway = if is_open { grant.map(|version| Underway { version, waiting_row, is_prolonging: false }) } else { None };
        let failed_grant = match (self.status, grant, self.row_id, self.partition_key.clone()) {
            (AccessStatus::Failed, Some(version), Some(row), Some(partition)) => Some(FailedGrant { version, row, partition }),
            _ => None,
        };
        let state = State::from(Facts { stored: self.status, in_force: self.in_force, has_open_grant: underway.is_some() });
        Access {
            status: state.recorded(),
            operation: self.operation_id.clone(),
            version: self.version,
            expires_at: self.expires_at,
            underway,
            failed_grant,
            granted: GrantChange::default(),
            is_gone: false,
            unmerged_grant: if state.must_go { self.granted_by_operation_id.clone() } else { None },
        }
    }

    /// If Muster itself restores an earlier state, the time counts from that request, and otherwise from the end of the access.
    fn is_prolonging(&self, granted: &GrantChange, now: Moment) -> bool {
        let is_restore = self.requested_by.as_deref() == Some(Principal::expiry().as_str());
        let since = if is_restore { self.requested_at } else { self.expires_at };
        let Some(since) = since else { return false };
        let is_recent = since.plus_us(PROLONGING_US) > now;
        // The earlier state can return only after this request has ended, and a revoke would remove that state, too.
        let delays_return = granted.is_temporary && granted.earlier_at(now).is_some();
        is_recent && (delays_return || self.requested_until.is_none_or(|until| until > now))
    }
}

impl GrantRow {
    /// `stored`: the status in the row of the access. A grant after an ended access does not depend on the old content.
    fn complete(&self, access: &mut Access, stored: AccessStatus, is_revoked: bool) -> Result<(), StoreError> {
        let needs_content = is_revoked || matches!(stored, AccessStatus::Applying | AccessStatus::Active | AccessStatus::Failed);
        if needs_content && let Some(content) = self.content.as_deref() {
            access.granted = serde_json::from_str(content).map_err(|why| StoreError::corrupt(format!("the content of a grant: {why}")))?;
        }
        access.is_gone = self.is_gone;
        Ok(())
    }
}
