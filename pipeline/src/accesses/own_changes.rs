//! Decides about the accesses whose entries do not show whether their grant holds. It renders these grants again.

use model::decide::claim::render::{Members, render};
use model::decide::operate::forgotten::Forgotten;
use model::decide::settle::landed::unheld_wishes;
use model::files::BaseFiles;
use model::request::{Change, GrantChange, Purpose};
use places::Places;
use shared::read::access::recorded::Recorded;

use super::compare::{Difference, Finding, named};
use crate::contents::base;
use crate::forge::{At, ForgeResult};

/// Grants that are rendered at once.
const AT_ONCE: usize = 500;

/// Replaces each [`Difference::Undecided`].
///
/// # Errors
/// The forge did not answer.
pub async fn compare_own_changes(at: At<'_>, places: &Places, findings: &mut [Finding]) -> ForgeResult<()> {
    let mut undecided: Vec<&mut Finding> = findings.iter_mut().filter(|one| one.difference == Difference::Undecided).collect();
    for some in undecided.chunks_mut(AT_ONCE) {
        let mut members = Members::new();
        for recorded in some.iter().filter_map(|one| one.recorded.as_ref()) {
            let again = GrantChange { purpose: Some(Purpose::of(named(&recorded.key()))), ..recorded.granted.lasting() };
            members.push((recorded.row.last_request.clone(), Change::Grant(again)));
        }
        let files = base(at, places, &members).await?;
        let rendered = render(&members, &files, &[String::new()]);
        let unheld = unheld_wishes(places, &members, &files);
        for finding in some {
            let Some(recorded) = &finding.recorded else { continue };
            let member = &recorded.row.last_request;
            let granted = &recorded.granted;
            let misfit = unheld.iter().chain(&rendered.expelled).find(|one| one.operation == *member);
            let is_single = granted.writes.files.len() + granted.writes.edits.len() <= 1;
            let is_in_places = granted.paths().iter().all(|path| places.is_source(path, None));
            finding.lacks_list &= is_in_places;
            finding.difference = match (misfit, &finding.entry) {
                (None, _) if rendered.idle.iter().any(|idle| idle.operation == *member) => Difference::Same,
                (_, Some(_)) if is_single && is_in_places => Difference::Changed,
                (Some(_), None) if is_single && is_in_places && finding.lacks_list => Difference::Absent,
                (Some(misfit), _) => Difference::Misfit { reason: misfit.reason.clone() },
                (None, None) if is_single && !is_rewritten(recorded, &files) => Difference::Absent,
                (None, _) => Difference::Incomplete,
            };
        }
    }
    Ok(())
}

/// Whether the person may still have an entry where an own edit of the grant wrote one.
fn is_rewritten(access: &Recorded, files: &BaseFiles) -> bool {
    access.granted.writes.edits.iter().any(|file| {
        let Some(Ok(text)) = files.get(&file.path).and_then(|found| found.text.as_ref()) else { return false };
        let Ok(value) = edits::value_at(&file.path, text, &file.edit) else { return true };
        let Some(value) = value else { return false };
        match file.edit.action {
            edits::Action::Set(_) => true,
            edits::Action::Add { .. } => Forgotten::new(&access.row.subject_id, "", &[], &[]).is_in(&value.to_string()),
            edits::Action::Remove { .. } | edits::Action::Unset => false,
        }
    })
}
