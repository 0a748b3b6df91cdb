//! Finds the names of a link that look like two persons. A wrong link gives one of them the rights of the other.

use std::collections::BTreeSet;

use model::decide::access::likeness::Likeness;
use model::ids::SubjectId;
use shared::StoreError;
use shared::read::access::accesses::unended;
use shared::read::access::logins::likeness;
use shared::read::standing::principal_of;
use shared::store::Store;

use crate::settings::rules;

/// A person as Muster knows them before the link.
struct Side<'n> {
    names: &'n [SubjectId],
    likeness: Likeness,
    account: Option<String>,
    /// How the person is in use, in words.
    usage: Option<&'static str>,
}

/// The first reason for a doubt. `present`: the names that the person has, at least one.
pub async fn of(store: &Store, present: &[SubjectId], new: &[SubjectId]) -> Result<Option<String>, StoreError> {
    let mut sides = vec![Side::read(store, present).await?];
    for name in new {
        let side = Side::read(store, std::slice::from_ref(name)).await?;
        for earlier in &sides {
            if let Some(why) = earlier.difference(&side) {
                return Ok(Some(format!("{} and {name} look like two persons: {why}", earlier.names[0])));
            }
        }
        sides.push(side);
    }
    Ok(None)
}

impl<'n> Side<'n> {
    async fn read(store: &Store, names: &'n [SubjectId]) -> Result<Self, StoreError> {
        let account = principal_of(store, &names[0]).await?;
        let usage = if !rules::naming(store, &names[0]).await?.is_empty() {
            Some("is named in the rules")
        } else if !unended(store, &names[0]).await?.is_empty() {
            Some("has accesses")
        } else {
            account.is_some().then_some("has an account")
        };
        Ok(Self { names, likeness: likeness(store, names).await?, account, usage })
    }

    fn difference(&self, other: &Side<'_>) -> Option<String> {
        if self.account.is_some() && other.account.is_some() {
            return Some("each has its own account".to_owned());
        }
        let [own, others] = [self.mailboxes(), other.mailboxes()];
        if !own.is_empty() && !others.is_empty() && own.is_disjoint(&others) {
            return Some("each has its own address".to_owned());
        }
        if self.resembles(other) || other.resembles(self) {
            return None;
        }
        Some(format!("the first {}, and the second {}", self.usage?, other.usage?))
    }

    /// The parts of the addresses before the `@`.
    fn mailboxes(&self) -> BTreeSet<String> {
        self.names.iter().filter_map(|name| Some(name.folded().trim_start_matches('@').split_once('@')?.0.to_owned())).collect()
    }

    fn resembles(&self, other: &Side<'_>) -> bool {
        other.names.iter().any(|name| self.likeness.fits(name.as_str()))
    }
}
