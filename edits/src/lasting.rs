//! The edits of a request whose results are still in the file after its last edit.

use crate::collide::collide;
use crate::exchange::{adds_again, again};
use crate::{Action, Edit};

/// The edits to apply again in order to check that a file has the result of `edits`. They have no `was`, which describes the file before.
pub fn lasting(edits: &[Edit]) -> Vec<Edit> {
    let kept = edits.iter().enumerate().filter(|(at, _)| !is_overwritten(edits, *at));
    kept.map(|(_, edit)| Edit { was: None, ..edit.clone() }).collect()
}

fn is_overwritten(edits: &[Edit], at: usize) -> bool {
    let edit = &edits[at];
    edits[at + 1..].iter().filter(|later| later.document == edit.document).any(|later| match later.action {
        Action::Set(_) | Action::Unset => edit.at.starts_with(&later.at),
        Action::Remove { .. } => edit.at.len() > later.at.len() && collide(edit, later),
        // A change in place stays, because it also checks that the old pairs are gone.
        Action::Add { .. } => adds_again(later, edit) && again(edits, at).is_none(),
    })
}
