//! Makes the change that `muster set` means. The server does the same for a change without `subject_id`, so both get one verdict.

mod ordered;

use edits::{Action, Edit, Format, Order, Step, TextMistake};
use serde_json::Value;

use self::ordered::is_ordered;
use super::{FileEdit, ValueChange, value_checks};

/// An edit that `muster set` refuses.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct WrongEdit {
    pub position: usize,
    pub cause: WrongBecause,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum WrongBecause {
    Text(TextMistake),
    SetTwice,
}

impl WrongEdit {
    /// `edits`: those of its change.
    pub fn in_words(&self, edits: &[FileEdit]) -> String {
        let FileEdit { path, edit } = &edits[self.position];
        match &self.cause {
            WrongBecause::Text(mistake) => mistake.in_words(&edit.at),
            WrongBecause::SetTwice => format!("{} of {path} is set twice; set it once", edits::place(&edit.at)),
        }
    }
}

/// Completes the edits, and returns the wrong ones. `insisted` has the positions of the values that stay as they are, as with `:=`.
#[must_use]
pub fn complete(change: &mut ValueChange, insisted: &[usize]) -> Vec<WrongEdit> {
    let mut wrong = Vec::new();
    for (position, FileEdit { path, edit }) in change.writes.edits.iter_mut().enumerate() {
        if matches!(edit.action, Action::Set(_) | Action::Unset) {
            edit.format = edit.format.or_else(|| Format::guessed(path, &edit.at));
        }
        if insisted.contains(&position) {
            continue;
        }

        trim(edit);
        if edits::may_keep_type(edit) && !change.keep_type.contains(&position) {
            change.keep_type.push(position);
        }
        wrong.extend(value_checks::judge(edit, position, &mut change.keep_form));
    }

    let edits = &mut change.writes.edits;
    let repeated = (0..edits.len()).filter(|position| repeats(&edits[*position], &edits[..*position]));
    wrong.extend(repeated.map(|position| WrongEdit { position, cause: WrongBecause::SetTwice }));

    append_to_ordered_lists(edits);
    wrong
}

/// The output of a command ends with a line end, which is not part of the value.
fn trim(edit: &mut Edit) {
    if let Action::Set(value) | Action::Add { value, .. } | Action::Remove { value, .. } = &mut edit.action
        && let Value::String(text) = value
    {
        *text = text.trim().to_owned();
    }
}

fn repeats(FileEdit { path, edit }: &FileEdit, earlier: &[FileEdit]) -> bool {
    let is_same = |other: &Edit| (&other.at, other.document, &other.named) == (&edit.at, edit.document, &edit.named);
    earlier.iter().any(|other| other.path == *path && is_same(&other.edit) && edits::collide(&other.edit, edit))
}

/// One item can show that the order of its list matters. Then all new items of that list go to its end.
fn append_to_ordered_lists(edits: &mut [FileEdit]) {
    let shows_order = |edit: &&Edit| matches!(&edit.action, Action::Add { value, .. } if is_ordered(&edit.at, value));
    let lists: Vec<Vec<Step>> = edits.iter().map(|file| &file.edit).filter(shows_order).map(|edit| edit.at.clone()).collect();
    for file in edits.iter_mut().filter(|file| matches!(file.edit.action, Action::Add { .. }) && lists.contains(&file.edit.at)) {
        file.edit.order.get_or_insert(Order::Append);
    }
}
