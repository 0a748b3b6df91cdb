//! What the database knows about the persons of some entries.

use std::collections::BTreeMap;

use model::rules::Persons;
use model::state::OperationStatus;
use serde_json::Value;
use shared::StoreError;
use shared::read::access::recorded::{self, Key, Recorded};
use shared::read::persons::{AskedNames, with_lockouts};
use shared::store::Store;

use super::carry::interrupted;
use super::compare::Finding;

pub(super) struct Past {
    pub persons: Persons,
    /// The accesses that these persons have or had under linked names.
    linked: Vec<Recorded>,
    /// The temporary roles that Muster has taken away last.
    pub expired_roles: BTreeMap<Key, Value>,
}

impl Past {
    pub async fn read(store: &Store, findings: &[&Finding]) -> Result<Self, StoreError> {
        let names = AskedNames::of(findings.iter().map(|finding| finding.key.0.as_str()));
        let persons = with_lockouts(store, &names).await?;

        let mut other_names = Vec::new();
        let mut expired_roles = BTreeMap::new();
        for Finding { key, recorded, .. } in findings {
            other_names.extend(persons.other_names(&key.0).into_iter().map(|name| (name, key.1.clone())));
            if let Some(own) = recorded
                && own.row.is_restored
                && let Some(role) = recorded::attributes_before(store, &own.row).await?.and_then(|mut before| before.remove("role"))
            {
                expired_roles.insert(key.clone(), role);
            }
        }

        let linked = recorded::of_names(store, &other_names).await?;
        Ok(Self { persons, linked, expired_roles })
    }

    /// The access of a linked name whose expiry is still to happen. Of several, the one that expires first.
    /// A temporary role that a person has replaced counts last: it has its end again if it comes back.
    pub fn under_linked_name(&self, key: &Key) -> Option<&Recorded> {
        let mut all = self.of_linked_names(key);
        // A person can rename only an entry that the branch has had.
        all.retain(|old| old.row.in_force || old.row.removed.is_some());

        let expiring = all.iter().filter(|old| old.row.expires_at.is_some()).min_by_key(|old| old.row.expires_at);
        expiring.or_else(|| all.iter().find(|old| interrupted(old).is_some())).copied()
    }

    /// Whether a grant with an end is in a batch for a linked name.
    pub fn has_open_grant_with_end(&self, key: &Key) -> bool {
        let is_open = |old: &&Recorded| old.row.last_status == OperationStatus::InBatch && old.row.requested_until.is_some();
        self.of_linked_names(key).iter().any(is_open)
    }

    /// The files that the accesses of linked names have written.
    pub fn linked_paths(&self) -> Vec<&str> {
        self.linked.iter().flat_map(|old| &old.granted.writes.files).map(|file| file.path.as_str()).collect()
    }

    pub fn of_linked_names(&self, (subject, target): &Key) -> Vec<&Recorded> {
        let is_same =
            |old: &&Recorded| old.row.target_key == *target && self.persons.are_one(old.row.subject_id.as_str(), subject.as_str());
        self.linked.iter().filter(is_same).collect()
    }
}
