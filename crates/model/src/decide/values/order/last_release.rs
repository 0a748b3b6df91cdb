//! Completes the marks of the changes that release 2a794981 has stored. That release stored no [`Terms`]. It also gave a
//! retried job a new age and head, although a retry keeps those of the first run.

use super::{Mark, Terms};
use crate::columns::Corrupt;
use crate::proposal::Content;
use crate::request::{Writes, place_of};

/// Every reader of marks passes them through this function.
pub fn complete_marks(mut marks: Vec<Mark>) -> Result<Vec<Mark>, Corrupt> {
    for mark in &mut marks {
        // Release 0.2.0 has stored the entry of a list with its secrets.
        mark.places = mark.places.take().map(|places| places.into_iter().map(place_of).collect());
        let Some(content) = &mark.content else { continue };
        let corrupt = |why| Corrupt(format!("the content of {}: {why}", mark.operation_id));
        let writes: Writes = if mark.status.is_some() {
            serde_json::from_str(content).map_err(corrupt)?
        } else {
            let Content { request, .. } = serde_json::from_str(content).map_err(corrupt)?;
            let writes = request.change.map(|change| change.writes().clone()).unwrap_or_default();
            mark.is_of_place = request.order.sequence_of_place;
            mark.holds = request.order.hold;
            mark.places = writes.edits_by_path().remove(mark.path.as_str()).map(|edits| edits.into_iter().map(place_of).collect());
            writes
        };
        let mut terms = writes.paths().into_iter().zip(Terms::of(&writes));
        mark.terms = terms.find(|(path, _)| *path == mark.path).map(|(_, terms)| terms).unwrap_or_default();
    }
    for at in 0..marks.len() {
        if marks[at].content.is_some() {
            (marks[at].asked_at, marks[at].head_sha) = marks[at].first_run(&marks);
        }
    }
    Ok(marks)
}
