//! Completes the members' changes with what the round found on the branch. Later requests for the same access need it.

use std::collections::{BTreeMap, BTreeSet};

use places::{Outcome, Places, Wish};

use super::{Listed, Outcomes, by_hand};
use crate::decide::render::{BaseFiles, Members};
use crate::ids::{OperationId, TargetKey};
use crate::request::{Change, Earlier, Implied, PurposeKind};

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
    let mut of_edits: BTreeMap<OperationId, Change> = of_edits.into_iter().collect();
    let complete = |(operation, stored): &(OperationId, Change)| {
        let mut change = stored.clone();
        if let Some(Change { undo, .. }) = of_edits.remove(operation) {
            change.undo = undo;
        }
        if let Some(purpose) = stored.own_temporary() {
            by_hand::note(&mut change, purpose, idle.contains(operation), start, base);
        }
        let is_restore = stored.purpose.as_ref().is_some_and(|purpose| purpose.kind == PurposeKind::Restore);
        if let Some((wish, outcome)) = outcomes.get(operation) {
            change.implied = implied(places, outcome, end);
            if wish.attributes.is_some() {
                // An earlier batch of this request may have been merged late. Its entry is not the state before the request.
                let finds_own_entry = !stored.undo.is_empty() && outcome.edits.is_empty();
                if !is_restore && !finds_own_entry {
                    change.earlier = earlier(places, change.earlier, wish, start);
                }
                change.undo = end.removals(&wish.access);
            }
        }
        (change != *stored).then(|| (operation.clone(), change))
    };
    members.iter().filter_map(complete).collect()
}

/// The branch shows the earlier attributes, and the database the earlier end.
fn earlier(places: &Places, stored: Option<Box<Earlier>>, wish: &Wish, start: &Listed) -> Option<Box<Earlier>> {
    if stored.as_ref().is_some_and(|earlier| earlier.granted.entries.is_none()) {
        return stored;
    }
    let entries = start.of(&wish.access);
    let found = Change::listed(places.attributes(Some(&entries[..]).filter(|entries| !entries.is_empty())?));
    Some(Box::new(match stored {
        Some(earlier) => Earlier { granted: Change { entries: found.entries, ..earlier.granted }, ..*earlier },
        None => Earlier { granted: found, expires_at: None },
    }))
}

fn implied(places: &Places, outcome: &Outcome, end: &Listed) -> Vec<Implied> {
    let one = |wish: &Wish| {
        let granted = wish.attributes.as_ref().map(|_| Change::of_entries(places, &end.of(&wish.access)));
        Some(Implied { target: TargetKey::parse(wish.access.target.as_str()).ok()?, granted })
    };
    outcome.implied.iter().filter_map(one).collect()
}
