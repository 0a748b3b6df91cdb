//! Completes the members' changes with what the round found on the branch. Later requests for the same access need it.

use std::collections::{BTreeMap, BTreeSet};

use places::{Outcome, Places, Wish};

use super::{Listed, Outcomes};
use crate::decide::render::Members;
use crate::ids::{OperationId, TargetKey};
use crate::request::{Change, Earlier, Implied, PurposeKind};

/// The changes that differ from the stored ones. `of_edits`: the changes with the inverses of their own edits. `idle`: the members whose
/// own files and edits changed nothing.
pub(super) fn learnt(
    places: &Places,
    members: &Members,
    of_edits: Members,
    outcomes: &Outcomes<'_>,
    idle: &BTreeSet<OperationId>,
    start: &Listed,
    end: &Listed,
) -> Members {
    let mut of_edits: BTreeMap<OperationId, Change> = of_edits.into_iter().collect();
    let complete = |(operation, stored): &(OperationId, Change)| {
        let mut change = stored.clone();
        if let Some(Change { undo, .. }) = of_edits.remove(operation) {
            change.undo = undo;
        }
        let is_restore = stored.purpose.as_ref().is_some_and(|purpose| purpose.kind == PurposeKind::Restore);
        match outcomes.get(operation) {
            Some((wish, outcome)) => {
                change.implied = implied(places, outcome, end);
                if wish.attributes.is_some() {
                    change.undo = end.removals(&wish.access);
                    change.earlier = if is_restore { change.earlier } else { earlier(places, change.earlier, wish, start) };
                }
            }
            // A person has given this access by hand.
            None if change.is_temporary && change.earlier.is_none() && idle.contains(operation) => {
                change.earlier = Some(Box::new(Earlier::of(stored, None)));
            }
            None => {}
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
