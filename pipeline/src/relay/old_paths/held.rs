//! Rejects the changes of a moved file whose hold still has the old path.

use std::collections::BTreeSet;

use model::decide::claim::render::{Expelled, Members};
use model::decide::values::order::verdict::{held_by, held_in_words};
use model::decide::values::order::{HELD, Mark};
use shared::read::marks;

use crate::branch::moves::{LeftHold, Needed, carry_left_holds};
use crate::forge::ProjectRef;
use crate::relay::{EffectError, Relay};

/// A FAILED hold gets the new path here, and the rules of order then apply it like any other.
pub(super) async fn refused(relay: &Relay, project: &ProjectRef, members: &Members) -> Result<Vec<Expelled>, EffectError> {
    let mut refused: Vec<Expelled> = Vec::new();
    let changes = members.iter().map(|(_, change)| change).filter(|change| change.sets_values());
    let paths: BTreeSet<&str> = changes.flat_map(|change| change.writes().paths()).collect();
    if paths.is_empty() {
        return Ok(refused);
    }

    for LeftHold { hold, last_move } in carry_left_holds(relay, project, Needed::Paths(&paths)).await? {
        for own in marks::of_paths(&relay.store, &BTreeSet::from([last_move.to.as_str()])).await? {
            let is_member = members.iter().any(|(operation, _)| *operation == own.operation_id);
            if !is_member || refused.iter().any(|gone| gone.operation == own.operation_id) {
                continue;
            }

            let there = Mark { path: own.path.clone(), partition_key: own.partition_key.clone(), ..hold.clone() };
            if held_by(&[&own], std::slice::from_ref(&there)).is_some() {
                let reason = format!("{}, and {}", last_move.in_words(&hold.path), held_in_words(&[&own], &there));
                refused.push(Expelled { operation: own.operation_id, code: HELD, reason });
            }
        }
    }
    Ok(refused)
}
