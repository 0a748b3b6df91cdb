//! Which requests and proposals a new change replaces, and when a replaced value returns.

use std::collections::BTreeMap;

use edits::{Action, Edit, collide, is_single};
use serde_json::Value;

use super::places::PlaceTerms;
use super::{Mark, MarkIndex, Order, Others, Ruling, Stage};
use crate::ids::OperationId;
use crate::request::{Change, ChangedPlace};
use crate::state::OperationStatus;

/// The marks of one change, as far as they were read. It is never empty.
pub type Marked<'m> = Vec<&'m Mark>;

/// The marks by their changes, oldest change first.
pub fn by_change<'m>(marks: impl IntoIterator<Item = &'m Mark>) -> Vec<Marked<'m>> {
    let mut changes: BTreeMap<(_, &OperationId), Marked<'m>> = BTreeMap::new();
    for mark in marks {
        changes.entry((mark.created_at, &mark.operation_id)).or_default().push(mark);
    }
    changes.into_values().collect()
}

/// Whether the new change sets all places of the older one.
fn covers(new: &[&Mark], older: &[&Mark]) -> bool {
    older.len() == older[0].terms.files && older.iter().all(|old| new.iter().any(|mark| mark.covers(old)))
}

fn each_place<'m>(change: &[&'m Mark]) -> impl Iterator<Item = (&'m str, ChangedPlace<'m>, PlaceTerms)> {
    change.iter().flat_map(|mark| mark.places_with_terms().map(|(place, terms)| (mark.path.as_str(), place, terms)))
}

/// Whether the new change alone has the result that both would have. That is not so if the older change sets `v2`, and the new one
/// expects `v2`.
fn has_same_result(new: &[&Mark], older: &[&Mark]) -> bool {
    let is_set = |(path, place, old): (&str, ChangedPlace<'_>, PlaceTerms)| {
        each_place(new).any(|(own_path, own, terms)| {
            let has_same_edit = terms.list_edit.is_none() || terms.list_edit == old.list_edit;
            own_path == path && own.covers(place) && has_same_edit && (terms.creates || !old.creates)
        })
    };
    let expects_the_same = |(path, _, terms): (&str, ChangedPlace<'_>, PlaceTerms)| {
        terms.expects.is_none() || each_place(older).any(|(old_path, _, old)| old_path == path && old.expects == terms.expects)
    };
    covers(new, older) && each_place(older).all(is_set) && each_place(new).all(expects_the_same)
}

/// Whether the later change may have another result if the older one does not land before it.
fn may_need(later: &[&Mark], older: &[&Mark]) -> bool {
    each_place(later).any(|(path, _, own)| {
        each_place(older).any(|(old_path, _, old)| old_path == path && (own.expects.is_some() || old.expects.is_some() || old.creates))
    })
}

/// Whether the files end the same if the later change lands before the older one, which then skips the shared places. Marks have no
/// values, so [`may_expect_result`] judges the conditions of the later change.
pub fn may_go_before(later: &[&Mark], older: &[&Mark]) -> bool {
    let has_whole_file = later.iter().chain(older).any(|mark| mark.places.is_none());
    let needs_older =
        each_place(later).any(|(path, _, own)| each_place(older).any(|(old_path, _, old)| old_path == path && old.creates && !own.creates));
    // No part of the older change would land if it cannot skip a place.
    let cannot_skip = |(path, place, old): (&str, ChangedPlace<'_>, PlaceTerms)| {
        let mut touching = each_place(later).filter(|(own_path, own, _)| *own_path == path && own.touches(place));
        touching.any(|(_, own, _)| !own.covers(place) || old.expects.is_some())
    };
    let stops_older = !covers(later, older) && each_place(older).any(cannot_skip);

    !has_whole_file && !needs_older && !stops_older
}

/// Whether a condition of the later change may hold only after the older change. If the older one sets `v2`, that is so for `was: v2`.
/// It is not so for `was: v1`, which a person sends who has read the branch.
pub fn may_expect_result(later: &Change, older: &Change) -> bool {
    let mut conditions = later.edits().iter().filter(|own| own.edit.was.is_some());
    conditions.any(|own| {
        let mut touching = older.edits().iter().filter(|old| old.path == own.path && collide(&old.edit, &own.edit));
        touching.any(|old| older.is_rollback() || !sets_unexpected_value(&old.edit, &own.edit))
    })
}

/// A round can give a text the type of its key, so `"2"` and `2` count as equal.
fn sets_unexpected_value(older: &Edit, later: &Edit) -> bool {
    let text = |value: &Value| edits::written(value).or(value.as_str()).map_or_else(|| value.to_string(), str::to_owned);
    let Action::Set(value) = &older.action else { return false };
    let expected = later.was.as_ref().and_then(Option::as_ref);
    older.at == later.at && is_single(value) && expected.is_none_or(|expected| text(expected) != text(value))
}

/// The rulings about each change that the new one meets. If a place has a still later value, the new change may skip the place, so it
/// replaces no request there. It replaces a proposal only if that later value would make the proposal late too.
fn rulings<'m>(new: &[&Mark], all: impl Others<'m>) -> BTreeMap<&'m OperationId, Vec<Ruling>> {
    let mut rulings: BTreeMap<_, Vec<Ruling>> = BTreeMap::new();
    for meetings in new.iter().flat_map(|mark| mark.each_place().map(|place| mark.meetings_on(place, all))) {
        let later = meetings.iter().filter(|met| matches!(met.ruling, Ruling::Late | Ruling::Behind));
        let later: Vec<&Mark> = later.map(|met| met.other).collect();
        let may_skip = !later.is_empty();
        let is_outdated = |proposal: &Mark| later.iter().all(|mark| mark.sets(proposal) && proposal.order_of(mark) == Order::Later);
        for met in meetings {
            let ruling = match met.ruling {
                Ruling::Replaces | Ruling::Closes if may_skip => Ruling::NoEffect,
                Ruling::ReplacesProposal if !is_outdated(met.other) => Ruling::NoEffect,
                ruling => ruling,
            };
            rulings.entry(&met.other.operation_id).or_default().push(ruling);
        }
    }
    rulings
}

/// A request that a new change closes.
#[derive(Debug)]
pub struct Replaced<'m> {
    pub marks: Marked<'m>,
    /// Its value returns if the new change does not land. An equal change does not return, because it would fail too.
    pub may_return: bool,
}

/// The requests of the same subject and target that the new change closes. An older request stays open if a later open request
/// may depend on its result.
pub fn requests<'m>(new: &[&Mark], all: impl Others<'m>) -> Vec<Replaced<'m>> {
    let rulings = rulings(new, all);
    if !rulings.values().flatten().any(|ruling| matches!(ruling, Ruling::Replaces | Ruling::Closes)) {
        return Vec::new();
    }
    let is_open = |mark: &&Mark| matches!(mark.stage(), Stage::Waiting | Stage::InBatch | Stage::Failed);
    let is_beside = |mark: &&Mark| {
        mark.operation_id != new[0].operation_id && new.iter().any(|own| own.is_in_file_of(mark)) && new[0].has_pair_of(mark)
    };
    let mut replaced = Vec::new();
    let mut staying: Vec<Marked<'m>> = Vec::new();
    for older in by_change(all.all().iter().filter(is_open).filter(is_beside)).into_iter().rev() {
        let is_always = |wanted| rulings.get(&older[0].operation_id).is_some_and(|all| all.iter().all(|ruling| *ruling == wanted));
        let may_go = is_always(Ruling::Replaces) || is_always(Ruling::Closes);
        if may_go && has_same_result(new, &older) && !staying.iter().any(|later| may_need(later, &older)) {
            let may_return = is_always(Ruling::Replaces) && older[0].terms.digest != new[0].terms.digest;
            replaced.push(Replaced { marks: older, may_return });
        } else {
            staying.push(older);
        }
    }
    replaced
}

/// The waiting requests that other waiting requests replace, each with its successor. An admission leaves such a request, if it is in a
/// batch at that time.
pub fn waiting(all: &[Mark]) -> Vec<(Marked<'_>, Marked<'_>)> {
    let index = MarkIndex::of(all);
    let mut found: Vec<(Marked<'_>, Marked<'_>)> = Vec::new();
    for new in by_change(all.iter().filter(|mark| mark.stage() == Stage::Waiting)).into_iter().rev() {
        for Replaced { marks: old, .. } in requests(&new, index.over(all)) {
            let is_taken = |change: &[&Mark]| found.iter().any(|(known, _)| known[0].operation_id == change[0].operation_id);
            if old[0].stage() == Stage::Waiting && !is_taken(&old) && !is_taken(&new) {
                found.push((old, new.clone()));
            }
        }
    }
    found
}

/// The members of the active batch that [`waiting`] would find after the end of that batch.
pub fn members(all: &[Mark]) -> Vec<OperationId> {
    let mut after = all.to_vec();
    for mark in after.iter_mut().filter(|mark| mark.stage() == Stage::InBatch) {
        mark.status = Some(OperationStatus::Waiting);
    }
    let is_member = |id: &OperationId| all.iter().any(|mark| mark.operation_id == *id && mark.stage() == Stage::InBatch);
    waiting(&after).into_iter().map(|(old, _)| old[0].operation_id.clone()).filter(is_member).collect()
}

/// Whether the new change sets all places of this member of a batch, and is later. Their subjects may differ.
pub fn would_replace(new: &[&Mark], member: &[&Mark], all: &[Mark]) -> bool {
    let meetings = new.iter().flat_map(|mark| mark.meetings(all));
    let mut with_member = meetings.filter(|met| met.other.operation_id == member[0].operation_id);
    has_same_result(new, member) && with_member.all(|met| matches!(met.order, Order::Earlier | Order::SameJob))
}

/// The open proposals that the new change ends, each with the ruling.
pub fn proposals<'m>(new: &[&Mark], all: impl Others<'m>) -> Vec<(&'m Mark, Ruling)> {
    // Most changes meet no proposal. Each of many changes must not sort all proposals.
    if !new.iter().flat_map(|mark| all.near(&mark.path, mark.each_place())).any(|other| other.stage() == Stage::Proposed) {
        return Vec::new();
    }
    let rulings = rulings(new, all);
    let open = by_change(all.all().iter().filter(|mark| mark.stage() == Stage::Proposed && rulings.contains_key(&mark.operation_id)));
    let end = |proposal: Marked<'m>| {
        let found = rulings.get(&proposal[0].operation_id)?;
        if found.contains(&Ruling::EndsProposal) {
            return Some((proposal[0], Ruling::EndsProposal));
        }
        let is_replaced = found.iter().all(|ruling| *ruling == Ruling::ReplacesProposal) && covers(new, &proposal);
        is_replaced.then_some((proposal[0], Ruling::ReplacesProposal))
    };
    open.into_iter().filter_map(end).collect()
}

/// What becomes of the replaced requests of a partition.
#[derive(Debug, Default)]
pub struct Returns<'m> {
    /// These cannot return any more. Each comes with the later change that has landed, if there is one.
    pub ended: Vec<(&'m Mark, Option<&'m Mark>)>,
    /// The newest value that no later change replaces any more.
    pub next: Option<Marked<'m>>,
}

/// The replaced requests whose values Muster sends again if this open request is withdrawn. `all`: the marks of its files.
pub fn returning_without(withdrawn: &OperationId, all: &[Mark]) -> Vec<OperationId> {
    let is_open = |mark: &&Mark| mark.operation_id == *withdrawn && matches!(mark.stage(), Stage::Waiting | Stage::InBatch);
    let own: Vec<&Mark> = all.iter().filter(is_open).collect();
    let is_below = |mark: &&Mark| mark.stage() == Stage::Replaced && own.iter().any(|own| own.touches(mark));
    let replaced: Vec<OperationId> = all.iter().filter(is_below).map(|mark| mark.operation_id.clone()).collect();

    let mut after = all.to_vec();
    after.retain(|mark| mark.operation_id != *withdrawn);
    let mut returning = Vec::new();
    while let Some(next) = returns(&replaced, &after).next.map(|marks| marks[0].operation_id.clone()) {
        for mark in after.iter_mut().filter(|mark| mark.operation_id == next) {
            mark.status = Some(OperationStatus::Waiting);
            mark.may_return = false;
        }
        returning.push(next);
    }
    returning
}

/// `all`: the marks of the files of the requests in `replaced`.
pub fn returns<'m>(replaced: &[OperationId], all: &'m [Mark]) -> Returns<'m> {
    let changes = by_change(all);
    let is_later = |later: &[&Mark], own: &[&Mark]| {
        let is_later_there = |own: &&Mark| later.iter().any(|mark| mark.sets(own) && own.order_of(mark) == Order::Later);
        // A hold is no successor of a build, because the build would then report success. The value returns, and the round rejects it.
        (own[0].holds || !later[0].holds) && own.iter().all(is_later_there) && later[0].has_pair_of(own[0])
    };
    let mut returns = Returns::default();
    let mut due: Vec<&Marked<'_>> = Vec::new();
    for own in changes.iter().filter(|change| change[0].may_return && replaced.contains(&change[0].operation_id)) {
        let successor = |stage| changes.iter().rfind(|later| later[0].stage() == stage && is_later(later, own));
        if let Some(landed) = successor(Stage::Landed) {
            returns.ended.push((own[0], Some(landed[0])));
        } else if own[0].stage() != Stage::Replaced || own.len() != own[0].terms.files {
            returns.ended.push((own[0], None));
        } else if successor(Stage::Waiting).is_none() && successor(Stage::InBatch).is_none() {
            due.push(own);
        }
    }
    returns.next = due.iter().min_by_key(|own| due.iter().filter(|later| is_later(later, own)).count()).map(|own| (*own).clone());
    returns
}
