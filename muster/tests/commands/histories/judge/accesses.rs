//! Judges grants, revokes and ends by `docs/guides/ACCESS.md` and `docs/reference/API.md`.

use api::requests::RequestAnswer;
use model::state::{Action, OperationStatus};

use super::by_hand::EXPIRY;
use super::{DONE, FAILED, Verdict, fault};
use crate::histories::files::Place;
use crate::histories::seen::{Access, Batch, Run, Seen, Wish};

/// Whether the manual and the merged requests say exactly which end this access has, and what follows it.
///
/// They do not after Muster had to undo a grant that was merged against a withdrawal or a revoke, if a person has two entries,
/// or if people have edited the entry itself. A restored file changes nothing.
pub fn is_predictable(seen: &Seen, access: Place) -> bool {
    let is_undone = |run: &Run| {
        let is_merged = !run.landed.is_empty() || seen.request_of(run).is_some_and(|request| request.status == OperationStatus::Merged);
        let was_overtaken = run.lifted.is_some_and(|at| seen.had_setback(access, at));
        run.values.contains_key(&access) && (was_overtaken || (run.is_withdrawn && is_merged))
    };
    let names = seen.entries_of(access).into_iter().filter(|entry| seen.branch.0.iter().any(|state| state.files.value(*entry).is_some()));
    let is_edited = seen.entries_of(access).into_iter().any(|entry| seen.branch.was_edited_by_hand(entry, 0));
    !is_edited && !seen.runs.iter().any(is_undone) && names.count() < 2
}

/// Whether Muster knew that the entry was gone when its end came, and people have since added it with roles that it never had.
fn has_new_role_after_end(seen: &Seen, access: Place) -> bool {
    let Some(&ended) = seen.ended_at.get(&access) else { return false };
    let branch = &seen.branch;
    let rest = seen.rest_before(ended);
    let is_disturbed = seen.entries_of(access).len() > 1 || seen.had_setback(access, 0) || branch.was_rewritten(0);
    let was_asked = seen.accepted().any(|run| run.values.contains_key(&access) && (run.sent > rest || run.waits()));
    if is_disturbed || was_asked || !seen.due.contains(&access) || branch.has_lacked(access.file, 0) {
        return false;
    }

    let earlier: Vec<&str> = branch.0.iter().filter(|state| state.at <= ended).filter_map(|state| state.files.value(access)).collect();
    let later: Vec<&str> = branch.after(ended).filter_map(|state| state.files.value(access)).collect();
    let was_gone = branch.0.iter().rfind(|state| state.at <= ended).is_some_and(|state| state.files.value(access).is_none());
    let is_known = branch.after(rest).all(|state| state.at > ended || !state.changed.contains(&access));
    was_gone && is_known && !later.is_empty() && later.iter().all(|role| !earlier.contains(role))
}

/// Muster shows a grant or a revoke for the first time that no run has sent.
pub fn judge_own_request(seen: &Seen, request: &RequestAnswer) -> Verdict {
    let details = format!("{} {} {} by {}", request.action, request.subject_id, request.target_key, request.requested_by);
    let Some(access) = Place::of_access(&request.subject_id, &request.target_key) else {
        return fault("Muster changes an access that nobody asked for", details);
    };
    let rest = seen.rest_before(seen.now);
    let is_revoke = request.action == Action::Revoke;
    let entries = seen.entries_of(access);
    let is_offboarded = entries.iter().any(|entry| seen.offboarded.get(entry.key).is_some_and(|at| *at > rest));
    let is_revoked = seen
        .accepted()
        .any(|run| run.wish == Wish::Revoke && run.sent > rest && run.places().any(|own| own != access && entries.contains(&own)));
    if is_revoke && request.requested_by == EXPIRY && has_new_role_after_end(seen, access) {
        return fault("a past end removes a later entry with another role", details);
    }
    if (is_revoke && (is_offboarded || is_revoked)) || !is_predictable(seen, access) {
        return Ok(());
    }
    if !seen.due.contains(&access) {
        return fault("Muster changes an access that nobody asked for", details);
    }
    let returns = seen.accesses.get(&access).is_some_and(|known| known.earlier.is_some());
    match (is_revoke, returns) {
        (true, true) if !seen.had_setback(access, 0) => fault("the end of a temporary role takes the earlier role away", details),
        (false, false) => fault("an access stays after its end", details),
        _ => Ok(()),
    }
}

/// Notes what a MERGED grant or revoke means for its access.
pub fn note_merged(seen: &mut Seen, request: &RequestAnswer) {
    let Some(access) = Place::of_access(&request.subject_id, &request.target_key) else { return };
    let was_due = seen.due.remove(&access);
    let before = seen.accesses.remove(&access);
    let after = match seen.run_of(&request.operation_id) {
        _ if request.action == Action::Revoke => None,
        Some(Run { wish: Wish::Grant { end }, values, .. }) => {
            let role = values.values().flatten().next().expect("a role").clone();
            Some(match (*end, before) {
                ("for", Some(ended)) if was_due => Access { role, ..ended },
                ("for", before) => Access { role, has_end: true, earlier: before.map(Box::new) },
                ("keep", Some(before)) => Access { role, ..before },
                (end, _) => Access { role, has_end: end == "until", earlier: None },
            })
        }
        _ => before.and_then(|before| before.earlier).map(|earlier| *earlier),
    };
    seen.accesses.extend(after.map(|after| (access, after)));
}

/// The batch gives an entry this role, or removes it. Returns the index of the run that has asked for it, if Muster itself has not.
pub fn judge_landing(seen: &Seen, batch: &Batch, entry: Place, role: Option<&str>) -> Verdict<Option<usize>> {
    for member in batch.members.iter().filter(|member| seen.places_of(member).contains(&entry)) {
        let index = seen.runs.iter().position(|run| run.request.as_ref() == Some(&member.operation_id));
        let earlier = seen.accesses.get(&entry).and_then(|access| access.earlier.as_ref());
        let has_asked = match index {
            Some(index) => seen.runs[index].values.values().any(|wanted| wanted.as_deref() == role),
            None if member.action == Action::Revoke => role.is_none(),
            None if is_predictable(seen, entry) => earlier.is_some_and(|earlier| Some(earlier.role.as_str()) == role),
            None => role.is_some(),
        };
        if has_asked {
            return Ok(index);
        }
    }
    fault("an entry has changed that nobody asked for", format!("{entry} is now {role:?}"))
}

/// The command of this grant or revoke has ended.
pub fn judge_exit(seen: &Seen, run: &Run, code: i32) -> Verdict {
    let details = format!("`{}` exits {code}", run.line);
    let (access, role) = run.values.first_key_value().expect("an access");
    match code {
        _ if run.id().is_none() => judge_refusal(seen, run, *access, details),
        DONE if seen.branch.has_had(*access, role.as_deref(), run.sent) => Ok(()),
        DONE if role.is_none() => fault("a revoke is MERGED, but its entry stays", details),
        DONE => fault("a request is MERGED, but never was on the branch", details),
        FAILED if may_fail(seen, run, *access) => Ok(()),
        _ => fault("a good grant or revoke was given up", details),
    }
}

fn judge_refusal(seen: &Seen, run: &Run, access: Place, details: String) -> Verdict {
    let rest = seen.rest_before(run.sent);
    let entries = seen.entries_of(access);
    let has_entry = entries.iter().any(|entry| seen.branch.files().value(*entry).is_some());
    let is_unfinished = |request: &RequestAnswer| !request.has_ended() || request.status == OperationStatus::Failed;
    let has_reason = if run.is_grant() {
        // An access takes one request at a time, and no grant that changes nothing.
        // After `reopen`, a request from before the rest waits again.
        let is_recent = |other: &Run| other.sent > rest || other.waits();
        let was_asked = seen.accepted().any(|other| is_recent(other) && other.places().any(|own| entries.contains(&own)));
        let was_changed = seen.branch.after(rest).any(|state| entries.iter().any(|entry| state.changed.contains(entry)));
        let has_left = seen.offboarded.keys().any(|name| seen.names_of(name).contains(&access.key));
        has_entry || was_asked || was_changed || has_left || seen.closed.contains(&access.file)
    } else {
        let is_revoking = seen.requests_for(access).any(|request| request.action == Action::Revoke && is_unfinished(request));
        !has_entry || is_revoking || seen.had_setback(access, rest)
    };
    if has_reason || !seen.branch.files().has(access.file) { Ok(()) } else { fault("a good grant or revoke was refused", details) }
}

fn may_fail(seen: &Seen, run: &Run, access: Place) -> bool {
    let branch = &seen.branch;
    let is_unreadable = branch.has_lacked(access.file, run.sent) || branch.has_had_duplicate(access.file, run.sent);
    // Ids grow with time. A proposal does not outlive another request for its access, and a grant does not outlive a revoke.
    let is_replaced = seen.requests_for(access).any(|other| {
        run.lacks_approval()
            || (run.is_grant() && other.action == Action::Revoke && Some(&other.operation_id) > run.proposal.as_ref().or(run.id()))
    });
    // A grant does not overwrite what a person may have written after it.
    let is_edited =
        run.is_grant() && seen.entries_of(access).into_iter().any(|entry| branch.was_touched(entry, seen.rest_before(run.sent)));
    let was_closed = run.is_grant() && seen.was_closed(access.file, run.sent);
    run.had_setback || was_closed || is_edited || run.lifted.is_some() || is_unreadable || is_replaced || branch.was_rewritten(run.sent)
}

/// Nothing waits any more.
pub fn judge_rest(seen: &Seen) -> Verdict {
    if let Some(access) = seen.due.iter().find(|access| is_predictable(seen, **access) && !seen.had_setback(**access, 0)) {
        return fault("an access stays after its end", access);
    }
    for entry in Place::all().filter(|entry| seen.branch.files().value(*entry).is_some()) {
        let Some(&at) = seen.offboarded.get(entry.key) else { continue };
        let is_granted =
            seen.accepted().any(|run| run.is_grant() && run.sent > at && run.places().any(|own| seen.entries_of(entry).contains(&own)));
        let has_returned =
            seen.branch.was_edited_by_hand(entry, at) || (seen.branch.was_touched(entry, at) && seen.branch.has_had(entry, None, at));
        if !is_granted && !has_returned && !seen.had_setback(entry, at) {
            return fault("an entry stays after `offboard`", entry);
        }
    }
    Ok(())
}
