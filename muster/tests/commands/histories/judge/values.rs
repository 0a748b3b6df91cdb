//! Judges changes, holds and rollbacks by the four promises of `docs/reference/ORDER.md`.

use model::state::OperationStatus;

use super::{AMBIGUOUS, DONE, FAILED, HELD, LATE, NOT_FOUND, Verdict, fault};
use crate::histories::branch::Time;
use crate::histories::files::Place;
use crate::histories::seen::{Batch, Run, Seen, Wish};

/// A change is as old as the first run of its job that Muster has accepted.
fn age(seen: &Seen, run: &Run) -> Time {
    seen.accepted().find(|other| other.is_same_job(run)).unwrap_or(run).sent
}

fn has_higher_number(one: &Run, other: &Run) -> bool {
    one.number().zip(other.number()).is_some_and(|(one, other)| one > other)
}

fn is_later(seen: &Seen, one: &Run, other: &Run) -> bool {
    if one.number().is_some() && other.number().is_some() {
        return has_higher_number(one, other);
    }
    age(seen, one) > age(seen, other)
}

fn runs_for(seen: &Seen, place: Place) -> impl Iterator<Item = &Run> {
    seen.accepted().filter(move |run| run.values.contains_key(&place))
}

/// A commit that Muster had not read at the admission may count as later. So may a commit after a higher build that has not landed.
fn may_have_met_commit(seen: &Seen, run: &Run, place: Place) -> bool {
    let higher = runs_for(seen, place).filter(|other| has_higher_number(other, run) && other.landed.is_empty());
    higher.chain([run]).any(|one| seen.branch.was_touched(place, seen.rest_before(age(seen, one))))
}

/// Whether the place has had the value of this run, or a later one.
fn has_arrived(seen: &Seen, run: &Run, place: Place) -> bool {
    runs_for(seen, place).any(|other| {
        let counts = other.is_same_job(run) || is_later(seen, other, run);
        counts && seen.branch.has_had(place, other.values[&place].as_deref(), other.sent)
    })
}

/// A value that is later than a higher number counts as later, even if that number has never landed.
fn is_served(seen: &Seen, run: &Run, place: Place) -> bool {
    has_arrived(seen, run, place) || runs_for(seen, place).any(|other| has_higher_number(other, run) && has_arrived(seen, other, place))
}

/// The batch puts this value on the branch. Returns the index of the run that has asked for it.
pub fn judge_landing(seen: &Seen, batch: &Batch, place: Place, value: Option<&str>) -> Verdict<usize> {
    let mut verdict = fault("a value has changed that nobody asked for", format!("{place} is now {value:?}"));
    for (index, run) in seen.runs.iter().enumerate().rev() {
        let has_asked = run.values.get(&place).is_some_and(|wanted| wanted.as_deref() == value);
        if has_asked && batch.members.iter().any(|member| seen.may_carry(member, run)) {
            verdict = verdict.or_else(|_| may_land(seen, run, place).map(|()| index));
        }
    }
    verdict
}

fn may_land(seen: &Seen, run: &Run, place: Place) -> Verdict {
    let details = format!("`{}` has set {place}", run.line);
    if !run.waits() {
        return fault("a change has landed after its job had ended", details);
    }
    if seen.branch.has_commit(place, age(seen, run), seen.rest_before(age(seen, run))) {
        return fault("an older change has replaced a commit", details);
    }
    let last_change = seen.branch.after(0).filter(|state| state.changed.contains(&place)).last().map(|state| state.at);
    if !run.is_hold()
        && let Some(hold) = runs_for(seen, place).find(|other| is_failed_hold(seen, other, place))
    {
        return fault("a change has passed a FAILED hold", format!("{details} after `{}`", hold.line));
    }
    for other in runs_for(seen, place) {
        let Some(landed) = other.landed.get(&place) else { continue };
        let details = format!("{details} after `{}`", other.line);
        // A force-push can remove a merge before Muster has seen it.
        if seen.branch.was_rewritten(*landed) && other.exit.is_none_or(|(code, _)| code != DONE) {
            continue;
        }
        if has_higher_number(other, run) || (Some(*landed) == last_change && is_later(seen, other, run)) {
            return fault("an older change has replaced a later one", details);
        }
        if other.is_hold() && other.lifted.is_none() && !run.is_hold() {
            return fault("a change has passed a hold", details);
        }
    }
    Ok(())
}

/// Whether the run is FAILED, and surely holds the place. A hold can fail at the old path of a file that has just moved.
fn is_failed_hold(seen: &Seen, run: &Run, place: Place) -> bool {
    let is_failed = seen.request_of(run).is_some_and(|request| request.status == OperationStatus::Failed);
    is_failed && run.is_hold() && run.lifted.is_none() && !run.is_withdrawn && !seen.branch.has_moved(place.file, run.sent)
}

/// The command of this run has ended.
pub fn judge_exit(seen: &Seen, run: &Run, code: i32) -> Verdict {
    let details = format!("`{}` exits {code}", run.line);
    let is_complete = run.places().all(|place| is_served(seen, run, place));
    // One request cannot write to two partitions.
    let is_impossible = seen.is_split && run.request.is_none() && run.places().any(|one| run.places().any(|other| one.file != other.file));
    match code {
        FAILED | AMBIGUOUS | NOT_FOUND if run.wish == Wish::Rollback && run.id().is_none() => Ok(()),
        DONE | LATE if is_complete => Ok(()),
        LATE if run.places().all(|place| is_served(seen, run, place) || seen.branch.was_touched(place, age(seen, run))) => Ok(()),
        DONE | LATE => fault("a job was told of a value that never was on the branch", details),
        _ if is_impossible => Ok(()),
        FAILED | HELD if !run.landed.is_empty() && !run.had_setback && !seen.branch.was_rewritten(run.sent) => {
            fault("a request has landed, but is not MERGED", details)
        }
        FAILED if is_complete || may_fail(seen, run) => Ok(()),
        FAILED | HELD if has_met_hold(seen, run) && !(run.is_hold() && run.id().is_none()) => Ok(()),
        FAILED | HELD if run.is_hold() => fault("a hold did not get through", details),
        FAILED => fault("a good value was given up", details),
        HELD => fault("a job was stopped by a hold that had ended", details),
        _ => fault("a job got no result", details),
    }
}

/// Whether the run names an old path, or a new one that Muster may not have known. A change that is older than the move follows its file.
fn came_after_move(seen: &Seen, run: &Run) -> bool {
    let rest = seen.rest_before(age(seen, run));
    let is_just_moved = |place: Place| seen.branch.after(rest).any(|state| state.at < run.sent && state.moved.contains(&place.file));
    run.places().any(|place| run.is_job_without(&seen.branch.path_at(place.file, run.sent)) || is_just_moved(place))
}

/// Whether something has happened that lets this run exit 1.
fn may_fail(seen: &Seen, run: &Run) -> bool {
    let rest = seen.rest_before(age(seen, run));
    // A change has the result of an equal one that has replaced it.
    let is_replaced = seen.request_of(run).is_some_and(|request| request.superseded_by.is_some());
    let is_equal = |other: &Run| is_replaced && other.values == run.values;
    let had_setback = seen
        .runs
        .iter()
        .any(|other| (other.is_same_job(run) || is_equal(other)) && other.had_setback && other.exit.is_none_or(|(_, at)| at >= run.sent));
    let has_met_person = run.places().any(|place| may_have_met_commit(seen, run, place) || seen.branch.has_lacked(place.file, run.sent));
    let has_changed = seen.branch.after(rest).any(|state| run.places().any(|place| state.changed.contains(&place)));
    // After a force-push, Muster cannot tell who has changed a value.
    let is_outdated = has_changed && (run.has_condition() || seen.branch.was_rewritten(rest));
    let replaces = |other: &Run| other.sent != run.sent && other.meets(run) && (other.is_same_job(run) || is_later(seen, other, run));
    had_setback || came_after_move(seen, run) || has_met_person || is_outdated || (run.lacks_approval() && seen.accepted().any(replaces))
}

/// Whether another hold of one of its places may have been in force since this run began.
fn has_met_hold(seen: &Seen, run: &Run) -> bool {
    run.places().flat_map(|place| runs_for(seen, place)).any(|hold| {
        let was_given_up = hold.exit.is_some_and(|(code, at)| code != DONE && at < run.sent) && !seen.branch.was_rewritten(hold.sent);
        let is_rejected = seen.request_of(hold).is_none_or(|request| request.status == OperationStatus::Rejected);
        let has_ended = was_given_up && (is_rejected || hold.is_withdrawn);
        hold.is_hold() && hold.sent != run.sent && !has_ended && hold.lifted.is_none_or(|at| at > run.sent)
    })
}

/// Muster has accepted this run, and the team has looked at the proposals since.
pub fn judge_acceptance(seen: &Seen, run: &Run) -> Verdict {
    let is_newest = seen.runs.iter().all(|other| other.sent == run.sent || other.number() < run.number());
    for proposal in seen.accepted().filter(|other| other.sent != run.sent && other.waits() && other.lacks_approval()) {
        let is_replaced = is_newest && proposal.places().eq(run.places());
        let has_same_paths = proposal.places().all(|place| {
            let path = seen.branch.path(place.file);
            !proposal.is_job_without(&path) && !run.is_job_without(&path)
        });
        if has_same_paths && (is_replaced || (run.is_hold() && proposal.meets(run))) {
            return fault("a replaced proposal stays open", format!("`{}` after `{}`", proposal.line, run.line));
        }
    }
    if run.wish == Wish::Rollback { judge_rollback(seen, run) } else { Ok(()) }
}

fn judge_rollback(seen: &Seen, run: &Run) -> Verdict {
    for (place, value) in &run.values {
        let details = format!("{place} returns to {value:?}");
        if !seen.branch.has_had(*place, value.as_deref(), 0) {
            return fault("a rollback goes to a value that never was on the branch", details);
        }
        let Some([before, last]) = seen.branch.0.windows(2).rfind(|pair| pair[1].changed.contains(place)) else { continue };
        let was_rollback = seen.runs.iter().any(|other| other.wish == Wish::Rollback && other.landed.get(place) == Some(&last.at));
        if was_rollback && !run.line.contains("--to") && before.files.value(*place) == value.as_deref() {
            return fault("a rollback goes forward", details);
        }
    }
    Ok(())
}
