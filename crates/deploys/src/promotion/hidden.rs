//! Keeps the values that a caller may not read out of its plan.

use api::promotions::State;
use edits::Action;
use model::decide::values::Kept;
use model::request::{ChangedPlace, FileEdit};
use model::secrets::NOT_SHOWN;
use serde_json::Value;

use super::Plan;
use crate::file::Files;

/// A value of this place for a sentence of the plan.
pub(super) fn quoted(value: &Kept, place: &FileEdit, files: &Files<'_>) -> String {
    match value {
        Kept::Value(value) if is_hidden(value, place, files) => NOT_SHOWN.to_owned(),
        _ => value.in_words().unwrap_or_default(),
    }
}

fn is_hidden(value: &Value, place: &FileEdit, files: &Files<'_>) -> bool {
    matches!(files.get(place.path.as_str()), Some(Ok(file)) if !file.may_quote(&place.edit.at, value))
}

/// The request of a promotion has its values. So a caller can only promote what it may read.
pub(super) fn withhold(plan: &mut Plan, files: &Files<'_>) {
    let Some(place) = first_hidden(plan, files) else { return };
    let named = ChangedPlace(Some(&place.edit)).in_words(&place.path);

    plan.notes.clear();
    plan.values.clear();
    if plan.state == State::Ready {
        plan.refuse(format!(
            "Muster does not know that the value of {named} is harmless, so you may not read it; ask an approver to promote it, \
             or an operator to declare the key with `muster partition set --plain`"
        ));
    }
}

fn first_hidden<'p>(plan: &'p Plan, files: &Files<'_>) -> Option<&'p FileEdit> {
    for copied in &plan.values {
        let sides = [(&copied.pair.from, &copied.new), (&copied.pair.to, &copied.old), (&copied.pair.to, copied.replaced())];
        for (place, kept) in sides {
            if matches!(kept, Kept::Value(value) if is_hidden(value, place, files)) {
                return Some(place);
            }
        }
    }
    plan.expects.iter().find(|place| matches!(&place.edit.action, Action::Set(value) if is_hidden(value, place, files)))
}
