//! The oracle: judges what the callers have seen by the four promises, and knows nothing else about Muster.
//!
//! 1. An older change never replaces a later value: that of a higher number, of a person's `muster set`, or of a commit. A change is as
//!    old as the first run of its job, or as its proposal.
//! 2. The newest good value lands. If its replacement fails or is withdrawn, the replaced value lands after all, and its waiting job
//!    exits 0. A newer build replaces the proposal of an older one.
//! 3. What a caller was told stays true. With `--wait`, exit 0 or 7 means that each of its places has its value or a later one. After
//!    exit 1, the change never lands by itself.
//! 4. An incident's hold gets through. It ends the proposals of its place, and does not wait for a running batch, whose members wait
//!    again without blame. With a reason, it also passes a freeze. Only a pause or a BLOCKED batch stops it. A rollback is such
//!    a hold. It goes back to a value that the place has had, and fails if the place no longer has the value that it showed.

use super::installation::FIRST_VALUE;
use super::seen::{Run, Seen, Time};
use super::steps::{Author, Change, FILES, FileIndex};

const DONE: i32 = 0;
const FAILED: i32 = 1;
const LATE: i32 = 7;
const HELD: i32 = 8;

#[derive(Debug, Clone)]
pub struct Broken {
    pub promise: u8,
    /// The same words for each violation of one kind.
    pub rule: &'static str,
    pub details: String,
}

pub type Verdict = Result<(), Broken>;

fn broken(promise: u8, rule: &'static str, details: String) -> Verdict {
    Err(Broken { promise, rule, details })
}

fn has_higher_number(one: &Change, other: &Change) -> bool {
    one.number.zip(other.number).is_some_and(|(one, other)| one > other)
}

/// Two builds are ordered by their numbers, and all other changes by their age. A run that Muster has refused gives its change no age.
fn is_later(seen: &Seen, one: &Change, other: &Change) -> bool {
    if one.number.is_some() && other.number.is_some() {
        return has_higher_number(one, other);
    }
    let born = |change: &Change| seen.born.get(&change.value).copied().unwrap_or(Time::MAX);
    born(one) > born(other)
}

/// Whether the place has had the value of this change, or a later one.
fn has_arrived(seen: &Seen, change: &Change, place: FileIndex) -> bool {
    seen.landed[place].iter().any(|value| value == change || is_later(seen, value, change))
}

/// A value that is later than a higher number may count as later, even if that number has never landed.
fn may_be_late(seen: &Seen, change: &Change, place: FileIndex) -> bool {
    seen.accepted(place).any(|run| has_higher_number(&run.change, change) && has_arrived(seen, &run.change, place))
}

/// Muster has merged the value of this change into this place.
pub fn judge_landing(seen: &Seen, change: &Change, place: FileIndex) -> Verdict {
    let value = &change.value;
    let file = FILES[place];
    let before = &seen.landed[place];
    if let Some(present) = before.last().filter(|present| is_later(seen, present, change)) {
        let rule = match (present.author, has_higher_number(present, change)) {
            (_, true) => "an older change replaced a higher number",
            (Author::Committer, false) => "an older change replaced a commit",
            (_, false) => "an older change replaced a later `muster set`",
        };
        return broken(1, rule, format!("{value} replaced {} in {file}", present.value));
    }
    if let Some(higher) = before.iter().find(|other| has_higher_number(other, change)) {
        return broken(1, "a build landed after a higher number", format!("{value} landed in {file}, which has had {}", higher.value));
    }
    let may_land = |run: &Run| run.change == *change && run.waits() && !run.is_withdrawn && !run.needs_approval();
    if !seen.accepted(place).any(may_land) {
        let details = format!("{value} landed in {file}, but each of its runs has exited, is withdrawn or lacks an approval");
        return broken(3, "a change landed by itself", details);
    }
    match seen.unreleased_holds(place).find(|hold| before.contains(&hold.change)) {
        Some(hold) if !change.is_hold() => broken(4, "a change passed a hold", format!("{value} landed over {}", hold.change.value)),
        _ => Ok(()),
    }
}

/// `muster rollback` has shown this value.
pub fn judge_rollback(seen: &Seen, place: FileIndex, to: &str) -> Verdict {
    let landed = &seen.landed[place];
    if to != FIRST_VALUE && landed.iter().all(|change| change.value != to) {
        return broken(4, "a rollback went to a value that never landed", format!("{} has never had {to}", FILES[place]));
    }
    match landed.iter().find(|change| change.rollback.as_ref().is_some_and(|rollback| rollback.from == to)) {
        Some(earlier) => broken(4, "a rollback went forward", format!("{} has rolled {to} back", earlier.value)),
        None => Ok(()),
    }
}

/// The command of this run has ended.
pub fn judge_exit(seen: &Seen, run: &Run, code: i32) -> Verdict {
    let change = &run.change;
    let is_served =
        |place: FileIndex| has_arrived(seen, change, place) || (matches!(code, DONE | LATE) && may_be_late(seen, change, place));
    let missing = change.places.iter().find(|place| !is_served(**place));
    let details = format!("the run of {} exited {code}", change.value);
    // One request cannot write to two partitions.
    let is_impossible = seen.spans_partitions(change) && (run.id.is_none() || run.needs_approval());
    match (code, missing) {
        (DONE | LATE | FAILED | HELD, None) => Ok(()),
        (DONE | LATE, Some(place)) => {
            broken(3, "a job was told that its places have their values", format!("{details}, but {} has an older value", FILES[*place]))
        }
        _ if is_impossible => Ok(()),
        (FAILED, Some(_)) if may_fail(seen, run) => Ok(()),
        (FAILED | HELD, Some(_)) if met_hold(seen, run) && !(change.is_hold() && run.id.is_none()) => Ok(()),
        (FAILED | HELD, Some(_)) if change.is_hold() => broken(4, "a hold did not get through", details),
        (FAILED, Some(_)) => broken(2, "a good value was given up", details),
        (HELD, Some(_)) => broken(3, "a job was stopped by a hold that had ended", details),
        _ => broken(3, "a job got no result", details),
    }
}

/// Whether something has happened to this very change that lets its run exit 1.
fn may_fail(seen: &Seen, run: &Run) -> bool {
    let change = &run.change;
    let had_setback = seen.setbacks.iter().any(|(at, value)| *value == change.value && *at > run.started);
    let mut values = change.places.iter().flat_map(|place| &seen.landed[*place]);
    let met_hotfix = values.any(|value| value.author == Author::Committer && is_later(seen, value, change));
    let replaces = |other: &Run| {
        let is_other_run = other.change == *change && other.started != run.started && (other.waits() || other.started > run.started);
        other.id.is_some() && other.change.meets(change) && (is_later(seen, &other.change, change) || is_other_run)
    };
    let is_outdated = change.rollback.as_ref().is_some_and(|rollback| rollback.from != seen.present(change.places[0]));
    had_setback || met_hotfix || is_outdated || (run.needs_approval() && seen.runs.iter().any(replaces))
}

/// Whether another hold of one of its places was in force at some time since this run began.
fn met_hold(seen: &Seen, run: &Run) -> bool {
    let holds = run.change.places.iter().flat_map(|place| seen.accepted(*place));
    holds.filter(|hold| hold.change.is_hold() && hold.change != run.change).any(|hold| {
        let failed_before = hold.exit.is_some_and(|exit| exit.code != DONE && exit.at < run.started);
        let released_before = seen.release_of(hold).is_some_and(|at| at < run.started);
        !failed_before && !released_before
    })
}

/// Muster has accepted this run, and has done what follows from that without a pipeline.
pub fn judge_acceptance(seen: &Seen, run: &Run) -> Verdict {
    let change = &run.change;
    if !run.waits() {
        return Ok(());
    }
    for proposal in seen.runs.iter().filter(|other| other.id.is_some() && other.waits() && other.needs_approval()) {
        let details = format!("the proposal of {} is still open after {}", proposal.change.value, change.value);
        if change.is_hold() && proposal.change.meets(change) {
            return broken(4, "a hold did not end a proposal", details);
        }
        if proposal.change.places == change.places && has_higher_number(change, &proposal.change) && is_first_run(seen, run) {
            return broken(2, "a newer build did not replace a proposal", details);
        }
    }
    if change.is_hold() && !seen.is_paused(change.places[0]) && !seen.is_tested(change) {
        return broken(4, "a new hold waits", format!("no merge request has {}", change.value));
    }
    Ok(())
}

fn is_first_run(seen: &Seen, run: &Run) -> bool {
    !seen.runs.iter().any(|other| other.change == run.change && other.started < run.started)
}

/// A round has run. Only a pause or another hold may keep a hold from its merge request.
pub fn judge_round(seen: &Seen) -> Verdict {
    for place in (0..FILES.len()).filter(|place| !seen.is_paused(*place)) {
        let mut holds = seen.neighbours(place).into_iter().flat_map(|other| seen.accepted(other)).filter(|run| run.change.is_hold());
        if holds.any(|hold| seen.is_tested(&hold.change)) {
            continue;
        }
        let is_due = |hold: &&Run| hold.waits() && !hold.is_withdrawn && !has_arrived(seen, &hold.change, place);
        let newest = seen.accepted(place).filter(|run| run.change.is_hold()).filter(is_due).last();
        if let Some(hold) = newest.filter(|hold| seen.release_of(hold).is_none()) {
            return broken(4, "a hold still waits after a round", format!("no merge request has {}", hold.change.value));
        }
    }
    Ok(())
}

/// Nothing is paused, frozen or undecided, and many rounds have passed their pipelines.
pub fn judge_end(seen: &Seen) -> Verdict {
    match seen.runs.iter().find(|run| run.waits()) {
        Some(run) => broken(2, "a job waits for ever", format!("the run of {} has not exited", run.change.value)),
        None => Ok(()),
    }
}
