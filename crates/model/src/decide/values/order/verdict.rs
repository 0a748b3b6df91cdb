//! Whether a whole change may land, from the rulings on each of its places. Admission, rendering and `recover` ask this.

use super::{Mark, Meeting, Order, Others, Ruling, Stage};
use crate::request::ChangedPlace;

/// A place of a change that has a later value, or will have one.
#[derive(Debug, Clone, Copy)]
pub struct Overtaken<'m> {
    pub own: &'m Mark,
    pub place: ChangedPlace<'m>,
    /// The later change. For a retried job: its earlier run that has landed.
    pub by: &'m Mark,
    pub ruling: Ruling,
    /// The later value is for the whole place. Otherwise the place has neither value.
    is_covered: bool,
    /// The change expects a content at the place.
    has_condition: bool,
}

/// The places of a change that have a later value, and the others.
#[derive(Debug, Default)]
pub struct Split<'m> {
    pub overtaken: Vec<Overtaken<'m>>,
    pub free: Vec<(&'m Mark, ChangedPlace<'m>)>,
}

/// What becomes of a change.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Verdict {
    /// It lands on its free places.
    Lands,
    /// Each place has a later value.
    Late,
    /// It would damage a later value, or lose a condition, so no part of it lands.
    PartlyLate,
}

impl<'m> Split<'m> {
    /// `is_later` chooses the meetings that count. `all` has the marks of the change's files.
    pub fn of(own: &[&'m Mark], all: impl Others<'m>, is_later: impl Fn(&Mark, ChangedPlace<'_>, &Meeting<'_>) -> bool) -> Self {
        let mut split = Self::default();
        for &mark in own {
            for (place, terms) in mark.places_with_terms() {
                let later = mark.meetings_on(place, all).into_iter().filter(|met| is_later(mark, place, met));
                let overtaken = later.map(|Meeting { other, ruling, .. }| Overtaken {
                    own: mark,
                    place,
                    by: other,
                    ruling,
                    is_covered: other.covers_place(place),
                    has_condition: terms.expects.is_some(),
                });
                match overtaken.max_by_key(|one| (one.is_covered, one.ruling == Ruling::Late, one.by.sequence, one.by.created_at)) {
                    Some(overtaken) => split.overtaken.push(overtaken),
                    None => split.free.push((mark, place)),
                }
            }
        }
        split
    }

    /// Counts the meetings with one of these rulings.
    pub fn by_rulings(own: &[&'m Mark], all: impl Others<'m>, rulings: &[Ruling]) -> Self {
        Self::of(own, all, |_, _, met| rulings.contains(&met.ruling))
    }

    pub fn are_all_covered(&self) -> bool {
        self.overtaken.iter().all(|one| one.is_covered)
    }

    pub fn verdict(&self) -> Verdict {
        if !self.are_all_covered() {
            Verdict::PartlyLate
        } else if self.free.is_empty() && !self.overtaken.is_empty() {
            Verdict::Late
        } else if self.overtaken.iter().any(|one| one.has_condition) {
            Verdict::PartlyLate
        } else {
            Verdict::Lands
        }
    }

    /// The cure, if a later value may be that of another item or document.
    pub fn doubt(&self) -> Option<String> {
        let doubt = self.overtaken.iter().find_map(|one| one.by.doubt_in_words(&[one.own]))?;
        Some(format!(
            "{doubt}; if they differ, select both in the same way, or give this job its own numbers with \"subject_id\" (command line: --subject NAME)"
        ))
    }

    /// The places that would have neither their value nor a later one if the change does not land, in words.
    pub fn without_value(&self) -> Vec<String> {
        let uncovered = self.overtaken.iter().filter(|one| !one.is_covered).map(|one| (one.own, one.place));
        uncovered.chain(self.free.iter().copied()).map(|(mark, place)| place.in_words(&mark.path)).collect()
    }
}

/// The newest hold that stops the change.
pub fn held_by<'m>(own: &[&Mark], all: impl Others<'m>) -> Option<&'m Mark> {
    let meetings = own.iter().flat_map(|mark| mark.meetings(all));
    meetings.filter(|met| met.ruling == Ruling::Held).map(|met| met.other).max_by_key(|hold| hold.created_at)
}

/// Who holds the place. With the cure, if the hold may be that of another item or document.
pub fn held_in_words(own: &[&Mark], hold: &Mark) -> String {
    match hold.doubt_in_words(own) {
        Some(doubt) => format!("{}; {doubt}; if they differ, select both in the same way", hold.hold_in_words()),
        None => hold.hold_in_words(),
    }
}

/// For a retry of build 5: the last run of build 5 that has landed on this place. `None` if the retry uses `overwrite`.
pub fn landed_run<'m>(own: &Mark, place: ChangedPlace<'_>, all: impl Others<'m>) -> Option<&'m Mark> {
    if own.overwrites {
        return None;
    }
    let runs = own.meetings_on(place, all).into_iter().filter(|met| met.ruling == Ruling::RunsAgain);
    runs.map(|met| met.other).max_by_key(|run| run.created_at)
}

/// Whether this run has left the place as it was, because the place had a later value.
pub fn has_skipped(run: &Mark, place: ChangedPlace<'_>) -> bool {
    run.places_with_terms().any(|(own, terms)| terms.is_skipped && own.touches(place))
}

/// The later change that keeps an ended request from waiting again: one that has landed, or else one in a batch. A later change that
/// waits is no obstacle, because a round takes the changes of a place in the order of their admission.
pub fn obstacle<'m>(own: &[&Mark], all: &'m [Mark]) -> Option<&'m Mark> {
    let later = own.iter().flat_map(|mark| mark.meetings(all)).filter(|met| matches!(met.order, Order::Later | Order::AfterLanding));
    let underway = later.map(|met| met.other).filter(|other| matches!(other.stage(), Stage::Landed | Stage::InBatch));
    underway.max_by_key(|other| (other.stage() == Stage::Landed, other.created_at))
}
