//! Completes the members' changes with what the round found on the branch. Later requests for the same access need it.

use std::collections::{BTreeMap, BTreeSet};

use places::{Outcome, Places, Wish};

use super::{Listed, Outcomes, by_hand};
use crate::decide::claim::render::Members;
use crate::files::BaseFiles;
use crate::ids::{OperationId, SubjectId, TargetKey};
use crate::request::{Change, Earlier, GrantChange, Implied, RevokeChange};

/// The changes that differ from the stored ones. `of_edits`: the changes with the inverses of their own edits.
pub(super) fn learnt(
    places: &Places,
    members: &Members,
    of_edits: Members,
    outcomes: &Outcomes<'_>,
    (start, end): (&Listed, &Listed),
    base: &BaseFiles,
    idle: &BTreeSet<OperationId>,
) -> Members {
    let of_edits: BTreeMap<OperationId, Change> = of_edits.into_iter().collect();
    let complete = |(operation, stored): &(OperationId, Change)| {
        let undo = of_edits.get(operation).unwrap_or(stored).undo().to_vec();
        let outcome = outcomes.get(operation);
        let implied = outcome.map_or_else(|| stored.implied().to_vec(), |(_, outcome)| implied(places, stored, outcome, end));
        let change = match stored {
            Change::Value(_) => of_edits.get(operation).unwrap_or(stored).clone(),
            Change::Revoke(stored) => Change::Revoke(RevokeChange { undo, implied, ..stored.clone() }),
            Change::Grant(stored) => {
                let mut grant = GrantChange { undo, implied, ..stored.clone() };
                if let Some(purpose) = stored.own_temporary() {
                    by_hand::note(&mut grant, purpose, idle.contains(operation), start, base);
                }
                if let Some((wish, outcome)) = outcome {
                    // An earlier batch of this request may have been merged late. Its entry is not the state before the request.
                    let may_have_landed = stored.purpose.as_ref().is_some_and(|purpose| purpose.may_have_landed);
                    let finds_own_entry = may_have_landed && !stored.undo.is_empty() && outcome.edits.is_empty();
                    if !stored.is_restore && !finds_own_entry {
                        grant.earlier = earlier(places, grant.earlier, wish, start);
                    }
                    grant.undo = end.removals(&wish.access);
                }
                Change::Grant(grant)
            }
        };
        (change != *stored).then(|| (operation.clone(), change))
    };
    members.iter().filter_map(complete).collect()
}

/// The branch shows the earlier attributes, and the database the earlier end.
fn earlier(places: &Places, stored: Option<Box<Earlier>>, wish: &Wish, start: &Listed) -> Option<Box<Earlier>> {
    if stored.as_ref().is_some_and(|earlier| earlier.granted.listed.is_none()) {
        return stored;
    }
    let entries = start.of(&wish.access);
    let found = GrantChange::listed(places.attributes(Some(&entries[..]).filter(|entries| !entries.is_empty())?));
    Some(Box::new(match stored {
        Some(earlier) => Earlier { granted: GrantChange { listed: found.listed, ..earlier.granted }, ..*earlier },
        None => Earlier { granted: found, expires_at: None },
    }))
}

fn implied(places: &Places, change: &Change, outcome: &Outcome, end: &Listed) -> Vec<Implied> {
    let one = |wish: &Wish| {
        let granted = wish.attributes.as_ref().map(|_| GrantChange::of_entries(places, &end.of(&wish.access)));
        Some(Implied { target: TargetKey::parse(wish.access.target.as_str()).ok()?, granted, name: None })
    };
    let linked = |name: &SubjectId| {
        let target = TargetKey::parse(change.purpose()?.access.target.as_str()).ok()?;
        Some(Implied { target, granted: None, name: Some(name.clone()) })
    };
    outcome.implied.iter().filter_map(one).chain(change.other_names().iter().filter_map(linked)).collect()
}
