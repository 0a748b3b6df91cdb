//! The edits of a request whose results are still in the file after its last edit.

use serde_json::Value;

use crate::exchange::{adds_again, again};
use crate::names::same_name;
use crate::{Action, Edit, Step};

/// The edits to apply again in order to check that a file has the result of `edits`. They have no `was`, which describes the file before.
pub fn lasting(edits: &[Edit]) -> Vec<Edit> {
    let kept = edits.iter().enumerate().filter(|(at, _)| !is_overwritten(edits, *at));
    kept.map(|(_, edit)| Edit { was: None, ..edit.clone() }).collect()
}

fn is_overwritten(edits: &[Edit], at: usize) -> bool {
    let edit = &edits[at];
    edits[at + 1..].iter().filter(|later| later.document == edit.document && later.named == edit.named).any(|later| match &later.action {
        Action::Set(_) | Action::Unset => edit.at.starts_with(&later.at),
        // Only an edit that selects its entry by pairs of the removed one. Any other selector may mean an entry that stays.
        Action::Remove { value, .. } => match edit.at.strip_prefix(&later.at[..]) {
            Some([Step::Item(pairs), ..]) => {
                pairs.iter().all(|(key, selected)| value.get(key).is_some_and(|removed| same_name(selected, removed, later.any_case)))
            }
            _ => false,
        },
        // A change in place stays, because it also checks that the old pairs are gone.
        Action::Add { .. } => adds_again(later, edit) && again(edits, at).is_none() || adds_match(later, edit),
    })
}

/// Whether `later` adds an item that a removal without `by` would remove again, such as the old item with one more pair.
fn adds_match(later: &Edit, removal: &Edit) -> bool {
    let (Action::Add { value, .. }, Action::Remove { value: removed, by: None }) = (&later.action, &removal.action) else { return false };
    later.at == removal.at && contains(value, removed)
}

fn contains(whole: &Value, part: &Value) -> bool {
    match (whole, part) {
        (Value::Object(all), Value::Object(pairs)) => pairs.iter().all(|(key, part)| all.get(key).is_some_and(|own| contains(own, part))),
        _ => whole == part,
    }
}
