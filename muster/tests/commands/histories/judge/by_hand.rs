//! Judges what Muster says about the entries that people have written, by `docs/guides/ACCESS.md`.

use api::accesses::Access;
use api::requests::RequestAnswer;
use model::state::{Action, OperationStatus};
use serde_json::json;

use super::{DONE, FAILED, Verdict, fault, lists};
use crate::histories::branch::{Cause, State};
use crate::histories::files::Place;
use crate::histories::installation::{Caller, Installation};
use crate::histories::seen::Seen;

/// The caller of the requests that an expiry causes.
pub const EXPIRY: &str = "muster:expiry";

/// Whether the request only records what is on the branch. It changes no file.
pub fn is_record(request: &RequestAnswer) -> bool {
    matches!(request.code.as_deref(), Some("adopted" | "absent"))
}

fn entries_in_git(seen: &Seen) -> impl Iterator<Item = Place> {
    Place::all().filter(|entry| !entry.file.is_app() && seen.branch.files().value(*entry).is_some())
}

/// The commit that has written the present role, if no request has ever asked for that role.
fn unapproved_commit(seen: &Seen, entry: Place) -> Option<&State> {
    let role = seen.branch.files().value(entry);
    let entries = seen.entries_of(entry);
    let was_asked = seen.accepted().any(|run| run.values.iter().any(|(own, wanted)| entries.contains(own) && wanted.as_deref() == role));
    let mut adopted = seen.branch.0.iter().filter(|state| state.at <= seen.adopted);
    if was_asked || adopted.any(|state| entries.iter().any(|own| state.files.value(*own) == role)) {
        return None;
    }
    seen.branch.edits_of(entry).pop().filter(|state| state.cause == Cause::Commit && !state.is_removed)
}

/// An entry by hand has its mark, and `drift` fails for it. No other entry has a mark.
pub async fn judge_marks(seen: &Seen, muster: &Installation, listed: &[Access]) -> Verdict {
    let mut unapproved = None;
    for entry in entries_in_git(seen) {
        let Some(access) = lists::find(listed, entry) else { continue };
        let details = format!("{entry} has the mark {:?}", access.by_hand);
        let was_touched = seen.entries_of(entry).into_iter().any(|own| seen.branch.was_touched(own, 0));
        if access.by_hand.is_some() && !was_touched {
            return fault("an entry of Muster is marked as by hand", details);
        }
        if unapproved_commit(seen, entry).is_some() {
            if access.by_hand.as_ref().is_none_or(|mark| mark.confirmed) {
                return fault("an entry by hand looks approved", details);
            }
            unapproved = Some(entry);
        }
    }
    match unapproved {
        Some(entry) if muster.command(Caller::Operator, "drift").await.code != Some(FAILED) => {
            fault("`drift` passes with an entry by hand", entry)
        }
        _ => Ok(()),
    }
}

/// Whether a request waits for the entry, and Muster cannot take this new role for its own work.
pub fn must_show_beside_request(seen: &Seen, entry: Place, role: &str) -> bool {
    let waiting: Vec<_> = seen.accepted().filter(|run| run.waits()).filter_map(|run| run.values.get(&entry)).collect();
    !waiting.is_empty()
        && waiting.iter().all(|wanted| wanted.as_deref() != Some(role))
        && seen.branch.files().value(entry).is_some_and(|present| present != role)
        && seen.entries_of(entry).len() == 1
        && !seen.due.contains(&entry)
        && !seen.branch.was_rewritten(seen.rest_before(seen.now))
}

/// `adopt` cannot confirm such an edit.
fn has_edit_beside_failure(seen: &Seen) -> bool {
    let has_failed = |entry: Place| seen.requests_for(entry).any(|request| request.status == OperationStatus::Failed);
    Place::all().any(|entry| !entry.file.is_app() && seen.branch.was_touched(entry, 0) && has_failed(entry))
}

/// An entry that people have written after `offboard`, for a person who is still locked out and has got no grant since.
fn returned_entry(seen: &Seen) -> Option<Place> {
    entries_in_git(seen).filter(|entry| seen.locked_out.contains(entry.key)).find(|entry| {
        let left = seen.offboarded[entry.key];
        let names = seen.names_of(entry.key);
        let is_granted = seen.accepted().any(|run| run.is_grant() && run.sent > left && run.places().any(|own| names.contains(&own.key)));
        !is_granted && !seen.had_setback(*entry, left) && seen.branch.was_edited_by_hand(*entry, left)
    })
}

/// Whether the entry may count as an ended access that has come back. After an expiry, an ordinary commit does not count.
fn may_have_returned(seen: &Seen, entry: Place) -> bool {
    let may_be_revert = seen.has_reverted || seen.branch.was_rewritten(0);
    let mut revokes = seen.requests_for(entry).filter(|request| request.action == Action::Revoke && !is_record(request));
    let has_ended = revokes.any(|revoke| revoke.requested_by != EXPIRY || may_be_revert);
    let has_left = seen.names_of(entry.key).iter().any(|name| seen.offboarded.contains_key(name));
    seen.branch.was_touched(entry, 0) && (has_ended || has_left)
}

pub async fn judge_returns(seen: &Seen, muster: &Installation) -> Verdict {
    let Some(entry) = returned_entry(seen) else { return Ok(()) };
    let answer = muster.order("doctor", json!({})).await;
    let mut checks = answer["doctor"]["checks"].as_array().into_iter().flatten().map(|check| check.to_string().to_lowercase());
    if checks.any(|check| check.contains("returned_entries") && seen.names_of(entry.key).iter().any(|name| check.contains(name))) {
        Ok(())
    } else {
        fault("`doctor` does not name the returned entry of a leaver", entry)
    }
}

/// `adopt` and then `drift` have ended with these codes, while nothing waited.
pub fn judge_adoption(seen: &Seen, adopt: i32, drift: i32) -> Verdict {
    let details = format!("`adopt` exits {adopt}, and `drift` exits {drift}");
    match (adopt, drift) {
        (DONE, _) if returned_entry(seen).is_some() => fault("`adopt` takes the entry of a leaver without a question", details),
        (DONE, DONE) => Ok(()),
        (FAILED, FAILED) if has_edit_beside_failure(seen) => Ok(()),
        (FAILED, FAILED) if entries_in_git(seen).any(|entry| may_have_returned(seen, entry)) => Ok(()),
        _ => fault("`drift` has the wrong result after `adopt`", details),
    }
}
