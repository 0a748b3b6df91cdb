//! The stored record of a change in one file, and the facts that it gives to the rules of order.

use std::cmp::Ordering;

use edits::{Edit, folded};
use mysql_common::prelude::FromValue;
use mysql_common::{Deserialized, FromValueError, Value};

use super::places::PlaceTerms;
use super::{Facts, Kind, Order, Others, Ruling, Stage, Terms, judge};
use crate::decide::values::Kept;
use crate::decide::values::changed::Landed;
use crate::ids::{BatchId, OperationId, PartitionKey, Principal, SubjectId, TargetKey};
use crate::moment::Moment;
use crate::request::{ChangedPlace, place_of};
use crate::rows::FromRow;
use crate::state::OperationStatus;

/// A row of `place_mark`, with the present state of its request or proposal.
#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Clone, FromRow)]
pub struct Mark {
    /// The id of the request, or of the proposal.
    pub operation_id: OperationId,
    pub path: String,
    pub partition_key: PartitionKey,
    pub position: u64,
    /// `None`: the whole file.
    #[mysql(deserialize_with = "read_places")]
    pub places: Option<Vec<Edit>>,
    #[mysql(json)]
    pub terms: Terms,
    /// Only for a proposal: the value of each place on the target branch at `head_sha`. Empty if they are not stored.
    #[mysql(json)]
    pub old_values: Vec<Kept>,
    /// The value that the change gives to each place. Empty if they are not stored.
    #[mysql(json)]
    pub new_values: Vec<Kept>,
    pub sequence: Option<u64>,
    /// The change was sent without a number. If it has replaced the waiting build 5, its `sequence` is 5.
    pub is_inherited: bool,
    pub is_of_place: bool,
    /// It was sent as a hold, and is not released. [`Self::is_hold_in_force`] says whether it stops other changes.
    pub holds: bool,
    pub began_as_hold: bool,
    pub passes_freeze: bool,
    pub overwrites: bool,
    pub may_return: bool,
    pub base: Option<String>,
    pub blob_id: Option<String>,
    /// The age of the change: when it was first sent. A retried job keeps the time of its first run, and an approved change that of its
    /// proposal.
    pub asked_at: Moment,
    /// The head of the target branch at that time. If a later commit that Muster did not make changes a place, the round rejects
    /// the change.
    pub head_sha: Option<String>,
    pub created_at: Moment,
    /// `None`: it is a proposal.
    pub status: Option<OperationStatus>,
    pub is_open_proposal: bool,
    /// Its requester has asked to withdraw it.
    pub is_withdrawn: bool,
    pub version: u64,
    pub code: Option<String>,
    pub principal: Principal,
    pub subject_id: SubjectId,
    pub target_key: TargetKey,
    /// The person who asked, or else the caller.
    pub asked_by: String,
    pub reason: Option<String>,
    /// Its present batch, or its last one.
    pub batch_id: Option<BatchId>,
    /// If the request is merged: a commit that has its values. After `recover`, it is the commit of the failed batch.
    pub landed_sha: Option<String>,
    /// The request has not changed for so long that it cannot wait again.
    pub is_old: bool,
    /// Its row in the waiting set, with the times that decide its turn.
    pub waiting_row: Option<u64>,
    pub waits_since: Option<Moment>,
    pub rank_at: Option<Moment>,
}

/// The place of a list entry lacks its secrets. Muster may know more kinds of secrets now than when it stored the place.
fn read_places(stored: Value) -> Result<Option<Vec<Edit>>, FromValueError> {
    let Deserialized(places) = Deserialized::<Option<Vec<Edit>>>::from_value_opt(stored)?;
    Ok(places.map(|places| places.into_iter().map(place_of).collect()))
}

/// Another change on one place of a change, and what follows from it.
#[derive(Debug, Clone, Copy)]
pub struct Meeting<'m> {
    pub other: &'m Mark,
    pub order: Order,
    pub ruling: Ruling,
}

impl Mark {
    pub fn stage(&self) -> Stage {
        match self.status {
            None if self.is_open_proposal => Stage::Proposed,
            Some(OperationStatus::Waiting) => Stage::Waiting,
            Some(OperationStatus::InBatch) => Stage::InBatch,
            Some(OperationStatus::Merged) => Stage::Landed,
            Some(OperationStatus::Failed) => Stage::Failed,
            Some(OperationStatus::Closed) if self.may_return && !self.is_withdrawn => Stage::Replaced,
            None | Some(OperationStatus::Closed | OperationStatus::Rejected | OperationStatus::Withdrawn) => Stage::Ended,
        }
    }

    fn kind(&self) -> Kind {
        match self.status {
            None => Kind::Proposal,
            Some(_) if self.holds => Kind::Hold,
            Some(_) => Kind::Change,
        }
    }

    pub fn each_place(&self) -> impl Iterator<Item = ChangedPlace<'_>> {
        let whole = self.places.is_none().then_some(ChangedPlace(None));
        self.places.iter().flatten().map(|edit| ChangedPlace(Some(edit))).chain(whole)
    }

    pub(super) fn places_with_terms(&self) -> impl Iterator<Item = (ChangedPlace<'_>, PlaceTerms)> {
        self.each_place().enumerate().map(|(at, place)| (place, self.terms.places.get(at).copied().unwrap_or_default()))
    }

    pub fn is_in_file_of(&self, other: &Self) -> bool {
        self.path == other.path && self.partition_key == other.partition_key
    }

    pub fn touches(&self, other: &Self) -> bool {
        self.is_in_file_of(other) && self.each_place().any(|own| other.each_place().any(|place| own.touches(place)))
    }

    pub fn touches_value(&self, value: &Landed) -> bool {
        self.path == value.path && self.each_place().any(|own| own.touches(ChangedPlace(value.place.as_ref())))
    }

    pub fn covers_place(&self, place: ChangedPlace<'_>) -> bool {
        self.each_place().any(|own| own.covers(place))
    }

    /// Whether it sets all places that the other mark has.
    pub(super) fn covers(&self, other: &Self) -> bool {
        self.is_in_file_of(other) && other.each_place().all(|place| self.covers_place(place))
    }

    /// As [`Self::covers`], but a place does not count if this change has skipped it.
    pub(super) fn sets(&self, other: &Self) -> bool {
        let is_set = |place| self.places_with_terms().any(|(own, terms)| !terms.is_skipped && own.covers(place));
        self.is_in_file_of(other) && other.each_place().all(is_set)
    }

    pub fn has_pair_of(&self, other: &Self) -> bool {
        let is_same = |a: &str, b: &str| a == b || folded(a) == folded(b);
        is_same(self.subject_id.as_str(), other.subject_id.as_str()) && is_same(self.target_key.as_str(), other.target_key.as_str())
    }

    pub(super) fn shares_numbers_with(&self, other: &Self) -> bool {
        self.is_of_place && other.is_of_place || self.has_pair_of(other)
    }

    pub fn own_sequence(&self) -> Option<u64> {
        if self.is_inherited { None } else { self.sequence }
    }

    pub(super) fn is_same_job(&self, other: &Self) -> bool {
        self.own_sequence().is_some() && self.own_sequence() == other.own_sequence() && self.shares_numbers_with(other)
    }

    /// Whether the numbers alone show that the other change is later. If a manual change replaced build 5, the next build must be 6 or
    /// higher, or build 5 must use `overwrite`.
    pub(super) fn has_lower_number_than(&self, other: &Self) -> bool {
        let Some((own, theirs)) = self.own_sequence().zip(other.sequence) else { return false };
        let is_lower = match own.cmp(&theirs) {
            Ordering::Less => true,
            Ordering::Equal => other.is_inherited && !self.overwrites,
            Ordering::Greater => false,
        };
        is_lower && self.shares_numbers_with(other)
    }

    /// Whether the other change is earlier or later than this one, by the numbers and then by the ages.
    pub(super) fn order_of(&self, other: &Self) -> Order {
        if self.has_lower_number_than(other) {
            Order::Later
        } else if other.has_lower_number_than(self) {
            Order::Earlier
        } else if self.is_same_job(other) {
            if other.created_at > self.created_at { Order::Later } else { Order::SameJob }
        } else if (other.asked_at, other.created_at) < (self.asked_at, self.created_at) {
            Order::Earlier
        } else {
            Order::Later
        }
    }

    /// As [`Self::order_of`], for a retry of a job that has landed on the place.
    fn order_after_landing(&self, other: &Self) -> Order {
        let is_by_age = !self.has_lower_number_than(other) && !self.is_same_job(other);
        match self.order_of(other) {
            Order::Later if is_by_age => Order::AfterLanding,
            order => order,
        }
    }

    /// Judges this change against each other change of one of its places.
    pub fn meetings_on<'m>(&self, place: ChangedPlace<'_>, all: impl Others<'m>) -> Vec<Meeting<'m>> {
        let is_there = |other: &&Self| {
            if !self.is_in_file_of(other) || other.operation_id == self.operation_id {
                return false;
            }
            // If build 6 has skipped this place, it still refuses build 5 here. It has no effect on a change without a number.
            let is_numbered = self.own_sequence().is_some() && other.sequence.is_some() && self.shares_numbers_with(other);
            other.places_with_terms().any(|(theirs, terms)| theirs.touches(place) && (is_numbered || !terms.is_skipped))
        };
        let others: Vec<&Self> = all.near(&self.path, [place]).into_iter().filter(is_there).collect();
        let has_landed = others.iter().any(|run| run.stage() == Stage::Landed && self.is_same_job(run));
        let meet = |other: &'m Self| {
            let order = if has_landed { self.order_after_landing(other) } else { self.order_of(other) };
            let is_held = other.is_hold_in_force(all.all()) && !self.holds;
            let repeats_hold = self.holds && other.began_as_hold && self.terms.digest == other.terms.digest;
            Meeting { other, order, ruling: judge(Facts { kind: self.kind(), stage: other.stage(), order, is_held, repeats_hold }) }
        };
        others.into_iter().map(meet).collect()
    }

    /// As [`Self::meetings_on`], for all its places.
    pub fn meetings<'m>(&self, all: impl Others<'m>) -> Vec<Meeting<'m>> {
        self.each_place().flat_map(|place| self.meetings_on(place, all)).collect()
    }

    /// The earlier changes of these places with the same number. With `overwrite`, the change counts as a first run, so there are none.
    fn earlier_runs<'m>(&self, all: impl Others<'m>) -> Vec<&'m Self> {
        if self.overwrites || self.own_sequence().is_none() {
            return Vec::new();
        }
        let near = all.near(&self.path, self.each_place()).into_iter();
        near.filter(|run| run.created_at < self.created_at && self.is_same_job(run) && self.touches(run)).collect()
    }

    /// Whether the change did not fit its file. A person may repair the file and retry the job, so that commit must not reject the
    /// retry.
    fn is_misfit(&self) -> bool {
        self.status == Some(OperationStatus::Rejected) && matches!(self.code.as_deref(), Some("edit_refused" | "doubtful"))
    }

    /// The age and the head of this change. A retry of build 5 is as old as the first run of build 5.
    ///
    /// The head is that of the first run after build 5 last landed. So a manual commit between two runs rejects the second one. A change of
    /// a whole file keeps its own head, because its `base` detects such a commit.
    pub fn first_run<'m>(&self, all: impl Others<'m>) -> (Moment, Option<String>) {
        let runs = self.earlier_runs(all);
        let asked_at = runs.iter().map(|run| run.asked_at).fold(self.asked_at, Moment::min);
        let landed_at = runs.iter().filter(|run| run.stage() == Stage::Landed).map(|run| run.created_at).max();
        let counts = |run: &&Self| Some(run.created_at) > landed_at && run.head_sha.is_some() && !run.is_misfit() && self.places.is_some();
        let first = runs.into_iter().filter(counts).min_by_key(|run| run.created_at);
        (asked_at, first.unwrap_or(self).head_sha.clone())
    }

    /// The age and the head of this build, if other runs make it older than its own fields say.
    ///
    /// Build 4 is older than build 5, also if it arrives later. So a commit that wins against build 5 also wins against build 4.
    pub fn older_age(&self, all: &[Self]) -> Option<(Moment, Option<String>)> {
        let mut age = self.first_run(all);
        if let Some(higher) = self.first_higher_run(all).filter(|higher| higher.asked_at < age.0) {
            age = (higher.asked_at, higher.head_sha.clone());
        }
        (age.0 < self.asked_at).then_some(age)
    }

    /// The oldest run with a higher number that has not landed. Its number may be wrong, so it does not count if it is withdrawn, or on a
    /// place where a build that was sent after it has landed.
    fn first_higher_run<'m>(&self, all: &'m [Self]) -> Option<&'m Self> {
        if self.overwrites || self.places.is_none() {
            return None;
        }

        let is_passed = |run: &Self, place: ChangedPlace<'_>| {
            let mut builds = all.iter().filter(|other| other.stage() == Stage::Landed && other.sequence.is_some());
            builds.any(|build| build.created_at >= run.created_at && build.is_in_file_of(self) && build.covers_place(place))
        };
        let counts = |run: &&Self| {
            let is_withdrawn = run.is_withdrawn || run.status == Some(OperationStatus::Withdrawn);
            let is_higher = run.status.is_some() && !run.is_inherited && self.is_in_file_of(run) && self.has_lower_number_than(run);
            let has_place = self.each_place().any(|own| run.each_place().any(|place| place.touches(own)) && !is_passed(run, own));
            is_higher && has_place && run.head_sha.is_some() && !is_withdrawn && !run.is_misfit()
        };
        all.iter().filter(counts).min_by_key(|run| run.asked_at)
    }

    /// For a whole file: the last landed change of the same subject and target with the same `base`, and with this or a lower number.
    /// If builds 5 and 6 both started from one content and build 5 has landed, this is build 5.
    pub fn older_build<'m>(&self, all: &'m [Self]) -> Option<&'m Self> {
        let is_older_build = |other: &&Self| {
            let has_older_number = other.own_sequence().is_some() && other.own_sequence() <= self.own_sequence();
            let has_same_base = self.base.is_some() && other.base == self.base;
            other.stage() == Stage::Landed && has_older_number && has_same_base && self.is_in_file_of(other) && self.has_pair_of(other)
        };
        all.iter().filter(is_older_build).max_by_key(|other| other.created_at)
    }

    /// Notes that the change leaves these places as they are.
    pub fn skip(&mut self, is_skipped: impl Fn(ChangedPlace<'_>) -> bool) {
        let skipped: Vec<bool> = self.each_place().map(is_skipped).collect();
        for (terms, is_skipped) in self.terms.places.iter_mut().zip(skipped) {
            terms.is_skipped |= is_skipped;
        }
    }

    /// The file with its keys, for a person.
    pub fn place(&self) -> String {
        format!("{} {}", self.path, self.keys().join(", ")).trim_end().to_owned()
    }

    pub fn keys(&self) -> Vec<String> {
        self.each_place().map(ChangedPlace::key).filter(|key| !key.is_empty()).collect()
    }

    /// Names two places if these marks meet only because their selectors may mean the same item or document.
    pub fn doubt_in_words(&self, others: &[&Self]) -> Option<String> {
        let others = others.iter().filter(|other| other.path == self.path).flat_map(|other| other.each_place());
        let pairs: Vec<_> =
            others.flat_map(|other| self.each_place().map(move |own| (own, other))).filter(|(a, b)| a.touches(*b)).collect();
        if pairs.iter().any(|(a, b)| a.covers(*b) || b.covers(*a)) {
            return None;
        }
        let (own, other) = pairs.first()?;
        Some(format!("Muster cannot tell whether {} and {} are the same place", other.key(), own.key()))
    }

    /// Who holds the place, and why.
    pub fn hold_in_words(&self) -> String {
        let reason = self.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
        format!("{} is held by {}{reason}", self.place(), self.asked_by)
    }
}
