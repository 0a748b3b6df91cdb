//! For the entries of moved files: the accesses that they gave at their earlier paths.

use std::collections::BTreeMap;

use model::request::Change;
use model::state::{Action, OperationStatus};
use shared::StoreError;
use shared::read::access::recorded::{self, Key, Recorded};
use shared::read::claim::changes::changes;
use shared::store::Store;

use super::compare::{Difference, Finding, folded};

/// By the folded names of the new access.
#[derive(Debug, Default)]
pub struct Origins(BTreeMap<(String, String), Origin>);

#[derive(Debug)]
pub(super) struct Origin {
    pub stored: Recorded,
    /// The access after the grant that is in a batch.
    pub in_batch: Option<Recorded>,
}

pub(super) fn can_continue(old: &Recorded) -> bool {
    old.row.in_force || old.is_absent()
}

async fn after_batch(store: &Store, old: &Recorded) -> Result<Option<Recorded>, StoreError> {
    if old.row.last_status != OperationStatus::InBatch {
        return Ok(None);
    }
    let Some((request, Change::Grant(granted))) = changes(store, &[&old.row.last_request]).await?.pop() else { return Ok(None) };
    let mut row = old.row.clone();
    row.in_force = true;
    row.is_adopted = false;
    row.is_restored = false;
    row.written = None;
    row.granted_by = Some(request);
    row.expires_at = row.requested_until;
    Ok(Some(Recorded { row, granted }))
}

impl Origins {
    /// `moves`: each new access with an earlier one. Of several, one that has not ended wins, and then the one that has changed last.
    pub(crate) async fn read(store: &Store, moves: &[(Key, Key)]) -> Result<Self, StoreError> {
        let earlier: Vec<Key> = moves.iter().map(|(_, old)| old.clone()).collect();
        let stored: BTreeMap<_, _> = recorded::of_names(store, &earlier).await?.into_iter().map(|old| (folded(&old.key()), old)).collect();
        let mut pairs: Vec<(&Key, &Recorded)> = moves.iter().filter_map(|(new, old)| Some((new, stored.get(&folded(old))?))).collect();
        pairs.sort_by_key(|(_, old)| (!old.row.status.is_reappliable(), old.row.updated_at));
        let mut all = BTreeMap::new();
        for (new, old) in pairs {
            all.insert(folded(new), Origin { stored: old.clone(), in_batch: after_batch(store, old).await? });
        }
        Ok(Self(all))
    }

    pub(super) fn of(&self, new: &Key) -> Option<&Origin> {
        self.0.get(&folded(new))
    }

    /// Whether the entry was recorded as a copy, before a later commit made the copy a move.
    pub(super) fn completes(&self, finding: &Finding) -> bool {
        let is_copy = |own: &Recorded| own.row.in_force && own.row.is_adopted && own.row.expires_at.is_none();
        let is_open = |origin: &Origin| can_continue(&origin.stored) && !origin.stored.row.is_carried;
        finding.recorded.as_ref().is_some_and(is_copy) && self.of(&finding.key).is_some_and(is_open)
    }

    /// Whether a revoke is underway for the entry at its earlier path.
    pub(crate) fn is_being_revoked(&self, new: &Key) -> bool {
        self.of(new).is_some_and(|origin| origin.stored.is_underway() && origin.stored.row.last_action == Action::Revoke)
    }

    /// Corrects the findings for the moved entries whose new access is in force already. A copy must be recorded again. If the new access
    /// has an end, as after the revert of a move, the earlier one loses none.
    pub(crate) fn correct(&self, findings: &mut [Finding]) {
        let has_end = |one: &&Finding| one.recorded.as_ref().is_some_and(|own| own.row.in_force && own.row.expires_at.is_some());
        let continued: Vec<Key> = findings.iter().filter(has_end).filter_map(|one| Some(self.of(&one.key)?.stored.key())).collect();
        for finding in findings {
            finding.lacks_list &= !continued.contains(&finding.key);
            if finding.difference == Difference::Same && finding.entry.is_some() && self.completes(finding) {
                finding.difference = Difference::Changed;
            }
        }
    }
}
