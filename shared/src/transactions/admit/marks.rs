//! Applies the rules of order to a change or a proposal, and adds its marks.
//!
//! Guard: no other change of the same files was admitted since the read. Each new mark takes the next position of its file. The marks of a
//! proposal take no position: its last approval is an admission, which judges it again.

pub(super) mod write;

use std::collections::{BTreeMap, BTreeSet};

use model::decide::admit::route::Sibling;
use model::decide::values;
use model::decide::values::order::replacing::{self, Replaced};
use model::decide::values::order::verdict::{Split, Verdict, held_by, held_in_words, landed_run};
use model::decide::values::order::{Indexed, Mark, MarkIndex, Others, Ruling, Stage, Terms};
use model::ids::{OperationId, ProposalId};
use model::moment::Moment;
use model::request::blob_id;
use model::rules::rights::{About, Act, Rights};
use model::secrets::Patterns;
use model::state::{Action, OperationStatus};
use serde_json::json;

use super::decide::Admitted;
use super::numbers::Numbers;
use super::{AdmitOutcome, Member};
use crate::read::marks::READ_MARKS_OF_PATHS;
use crate::tx::{RowsOf, Trip};

const MINUTE_US: i64 = 60_000_000;

/// The marks in the files of the members: first the stored ones, then those that this transaction adds.
#[derive(Debug, Default)]
pub(super) struct Marks {
    all: Vec<Mark>,
    index: MarkIndex,
    stored: usize,
    numbers: Numbers,
    /// By the id of the member. Either all members continue something, or none does.
    continued: BTreeMap<OperationId, Continued>,
    /// The requests that this transaction replaces, and whose values may return.
    returning: BTreeSet<OperationId>,
}

/// The proposal or the replaced request from which a member comes. The member takes its age and its head.
#[derive(Debug)]
pub(super) enum Continued {
    Proposal { id: OperationId, opened_at: Moment },
    Replaced { id: OperationId },
}

/// The position of an admitted change.
#[derive(Debug)]
pub(super) struct Position {
    /// Later than that of each earlier change of its files.
    pub admitted_at: Moment,
    /// These two are taken over from the waiting changes that it replaces.
    pub waits_since: Moment,
    pub rank_at: Moment,
    /// One mark of each request that it replaces, as it was before.
    pub superseded: Vec<Mark>,
}

/// No statement if no member is a change.
pub(super) fn read(trip: &mut Trip, members: &[Member]) -> Option<RowsOf<Mark>> {
    let changes = members.iter().filter(|one| one.request.action == Action::Change).filter_map(|one| one.request.change.as_ref());
    let paths: BTreeSet<&str> = changes.flat_map(|change| change.writes().paths()).collect();
    if paths.is_empty() { None } else { Some(trip.read(READ_MARKS_OF_PATHS, (json!(paths).to_string(),))) }
}

impl Marks {
    pub fn of(all: Vec<Mark>, numbers: Numbers) -> Self {
        Self { stored: all.len(), index: MarkIndex::of(&all), all, numbers, ..Self::default() }
    }

    fn indexed(&self) -> Indexed<'_, '_> {
        self.index.over(&self.all)
    }

    /// Ends that proposal or replaced request in the marks that were read, because the member continues it.
    pub fn continue_from(&mut self, member: &OperationId, continued: Continued) {
        let (Continued::Proposal { id, .. } | Continued::Replaced { id }) = &continued;
        for mark in self.all.iter_mut().filter(|mark| mark.operation_id == *id) {
            mark.is_open_proposal = false;
            mark.may_return = false;
        }
        self.continued.insert(member.clone(), continued);
    }

    /// A proposal stays in its partition if its folder moves. So the marks of proposals join the partition that has their files now.
    pub fn follow_folders(&mut self, Admitted { partition, change, .. }: &Admitted<'_>, siblings: &[Sibling]) {
        let paths = change.writes().paths();
        for mark in self.all.iter_mut().filter(|mark| mark.status.is_none() && paths.contains(&mark.path.as_str())) {
            if siblings.iter().any(|sibling| sibling.key == mark.partition_key) {
                mark.partition_key = partition.clone();
            }
        }
    }

    /// The new marks of a change, one for each file. `has_rules`: a rule has allowed it.
    pub fn draft(&self, admitted: &Admitted<'_>, is_proposal: bool, has_rules: bool, now: Moment, patterns: &Patterns) -> Vec<Mark> {
        let Admitted { member, partition, change, paths, .. } = admitted;
        let request = &member.request;
        let named = change.writes().paths();
        let is_before =
            |(at, mark): &(usize, &Mark)| *at >= self.stored || mark.partition_key == *partition && named.contains(&&*mark.path);
        let created_at = self.all.iter().enumerate().filter(is_before).map(|(_, mark)| mark.created_at.plus_us(1)).fold(now, Moment::max);
        let draft = |(path, terms): (&&str, Terms)| {
            let whole = change.files().iter().find(|file| file.path == *path);
            let places = paths.iter().find(|row| row.path == *path).and_then(|row| row.places.as_deref());
            let places: Option<Vec<edits::Edit>> = places.and_then(|places| serde_json::from_str(places).ok());
            let mut mark = Mark {
                operation_id: member.operation.clone(),
                path: (*path).to_owned(),
                partition_key: partition.clone(),
                position: 0,
                old_values: Vec::new(),
                new_values: values::asked(change.writes(), path, places.as_deref().unwrap_or_default(), patterns),
                places,
                terms,
                sequence: request.sequence,
                is_inherited: false,
                is_of_place: request.order.sequence_of_place,
                holds: request.order.hold,
                began_as_hold: request.order.hold,
                passes_freeze: request.order.hold && request.reason.is_some() && (member.is_operator || has_rules),
                overwrites: request.order.overwrite,
                may_return: false,
                base: whole.and_then(|file| file.base.as_ref()).map(|base| json!(base).to_string()),
                blob_id: whole.and_then(|file| file.content.as_deref()).map(blob_id),
                asked_at: created_at,
                head_sha: None,
                created_at,
                status: (!is_proposal).then_some(OperationStatus::Waiting),
                is_open_proposal: is_proposal,
                is_withdrawn: false,
                version: 1,
                code: None,
                principal: member.principal.clone(),
                subject_id: request.subject.clone(),
                target_key: request.target.clone(),
                asked_by: member.caller.as_ref().map_or(member.principal.as_str(), |caller| caller.name()).to_owned(),
                reason: request.reason.clone(),
                batch_id: None,
                landed_sha: None,
                is_old: false,
                waiting_row: None,
                waits_since: Some(now),
                rank_at: Some(now.plus_us(-5 * MINUTE_US * i64::from(request.priority))),
            };
            self.take_age(&mut mark);
            mark
        };
        named.iter().zip(Terms::of(change.writes())).map(draft).collect()
    }

    /// A retry of a job is as old as the first run. An approved change is as old as its proposal. A value that is sent again is as old as
    /// the replaced request.
    fn take_age(&self, mark: &mut Mark) {
        let earlier = |id: &OperationId| self.all.iter().find(|earlier| earlier.operation_id == *id && earlier.path == mark.path);
        let earlier = match self.continued.get(&mark.operation_id) {
            None => None,
            Some(Continued::Proposal { id, opened_at }) => {
                let earlier = earlier(id);
                mark.asked_at = *opened_at;
                earlier
            }
            Some(Continued::Replaced { id }) => earlier(id).inspect(|earlier| {
                mark.sequence = earlier.sequence;
                mark.is_inherited = earlier.is_inherited;
                mark.passes_freeze = earlier.passes_freeze;
            }),
        };
        (mark.asked_at, mark.head_sha) = match earlier {
            Some(earlier) => earlier.first_run(&self.all),
            None => mark.first_run(self.indexed()),
        };
    }

    fn is_sent_again(&self) -> bool {
        matches!(self.continued.values().next(), Some(Continued::Replaced { .. }))
    }

    /// Refuses a change that cannot land. A replaced value is always admitted: its round judges it, so that its job learns the result.
    pub fn check(&self, drafts: &[Mark], member: &Member) -> Result<(), AdmitOutcome> {
        if self.is_sent_again() {
            return Ok(());
        }
        let own: Vec<&Mark> = drafts.iter().collect();
        if let Some(hold) = held_by(&own, self.indexed()) {
            return Err(AdmitOutcome::PlaceHeld { operation: hold.operation_id.clone(), hold: held_in_words(&own, hold) });
        }
        let landed = Split::by_rulings(&own, self.indexed(), &[Ruling::Late]);
        if landed.verdict() != Verdict::Lands {
            return Err(late(&landed, LaterValues::Merged));
        }
        let proposed = Split::by_rulings(&own, self.indexed(), &[Ruling::BehindProposal]);
        let has_same_pair = proposed.overtaken.iter().any(|one| one.by.has_pair_of(one.own));
        if let Some(newer) = proposed.overtaken.first()
            && (has_same_pair || proposed.verdict() == Verdict::Late)
        {
            return Err(AdmitOutcome::ProposalOpen { proposal: Some(ProposalId::from(&newer.by.operation_id)) });
        }
        let underway = Split::by_rulings(&own, self.indexed(), &[Ruling::Late, Ruling::Behind]);
        let waits_in_turn = member.request.order.wait_in_turn || !self.continued.is_empty();
        if underway.verdict() == Verdict::Late {
            return if waits_in_turn { Ok(()) } else { Err(late(&underway, LaterValues::Underway)) };
        }
        // A retry of a job that has landed on all these places is admitted. The round decides, because it can read the present values.
        if underway.are_all_covered() && underway.free.iter().all(|(mark, place)| landed_run(mark, *place, self.indexed()).is_some()) {
            return Ok(());
        }
        let met: Vec<&Mark> = drafts.iter().flat_map(|draft| self.indexed().touching(draft)).collect();
        self.numbers.check(&member.request, waits_in_turn, underway.without_value(), &met)
    }

    /// A new hold passes other holds. In a partition without rules, it passes only those that its caller may also end.
    pub fn check_holds_of_others(&self, drafts: &[Mark], rights: &Rights<'_>) -> Result<(), AdmitOutcome> {
        let own: Vec<&Mark> = drafts.iter().filter(|draft| draft.holds).collect();
        let met = own.iter().flat_map(|draft| self.indexed().touching(draft)).filter(|other| other.is_hold_in_force(&self.all));
        match met.filter(|hold| !rights.may(Act::EndHold, &About::hold(hold))).max_by_key(|hold| hold.created_at) {
            Some(hold) => Err(AdmitOutcome::PlaceHeld { operation: hold.operation_id.clone(), hold: held_in_words(&own, hold) }),
            None => Ok(()),
        }
    }

    /// Ends the proposals that the change replaces or holds, and returns one mark of each with the ruling.
    pub fn end_proposals(&mut self, drafts: &[Mark]) -> Vec<(Mark, Ruling)> {
        let ended = replacing::proposals(&Vec::from_iter(drafts), self.indexed());
        let ended: Vec<(Mark, Ruling)> = ended.into_iter().map(|(mark, ruling)| (mark.clone(), ruling)).collect();
        for (proposal, _) in &ended {
            self.end_proposal(&ProposalId::from(&proposal.operation_id));
        }
        ended
    }

    pub fn end_proposal(&mut self, id: &ProposalId) {
        for mark in self.all.iter_mut().filter(|mark| mark.operation_id.as_str() == id.as_str()) {
            mark.is_open_proposal = false;
        }
    }

    pub fn add_proposal(&mut self, drafts: Vec<Mark>) {
        self.all.extend(drafts);
        self.index.add_new(&self.all);
    }

    /// Adds the marks of an admitted change, and closes the requests that it replaces. If a change without a number replaces build 5,
    /// it inherits the number 5.
    pub fn add_request(&mut self, mut drafts: Vec<Mark>, member: &Member) -> Option<Position> {
        let others = self.index.over(&self.all);
        let replaced = if self.is_sent_again() { Vec::new() } else { replacing::requests(&Vec::from_iter(&drafts), others) };
        let waiting = || replaced.iter().flat_map(|one| &one.marks).filter(|old| old.stage() == Stage::Waiting);
        let first = drafts.first()?;
        let position = Position {
            admitted_at: first.created_at,
            waits_since: waiting().filter_map(|old| old.waits_since).chain(first.waits_since).min()?,
            rank_at: waiting().filter_map(|old| old.rank_at).chain(first.rank_at).min()?,
            superseded: replaced.iter().map(|one| one.marks[0].clone()).collect(),
        };
        for mark in &mut drafts {
            let is_before = |other: &&Mark| other.is_in_file_of(mark) && other.status.is_some();
            mark.position = self.all.iter().filter(is_before).map(|other| other.position + 1).max().unwrap_or(0);
            mark.waits_since = Some(position.waits_since);
            mark.rank_at = Some(position.rank_at);
            if mark.sequence.is_none() {
                mark.sequence = waiting().filter(|old| old.is_in_file_of(mark)).filter_map(|old| old.sequence).max();
                mark.is_inherited = mark.sequence.is_some();
            }
        }
        let returning = replaced.iter().filter(|one| one.may_return).map(|Replaced { marks, .. }| marks[0].operation_id.clone());
        self.returning.extend(returning);
        for old in self.all.iter_mut().filter(|old| position.superseded.iter().any(|one| one.operation_id == old.operation_id)) {
            old.status = Some(OperationStatus::Closed);
            old.may_return = self.returning.contains(&old.operation_id);
        }
        self.numbers.add(member);
        self.all.extend(drafts);
        self.index.add_new(&self.all);
        Some(position)
    }

    /// Whether this is the first change or proposal that the transaction stores in its partition.
    pub fn is_first(&self, Admitted { member, partition, .. }: &Admitted<'_>) -> bool {
        let first = self.all[self.stored..].iter().find(|mark| mark.partition_key == *partition);
        first.is_some_and(|mark| mark.operation_id == member.operation)
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum LaterValues {
    Merged,
    Underway,
}

/// The refusal of a change whose places have later values, or will have them.
fn late(split: &Split<'_>, later: LaterValues) -> AdmitOutcome {
    let is_merged = later == LaterValues::Merged;
    let Some(newest) = split.overtaken.iter().max_by_key(|one| (one.ruling == Ruling::Behind, one.by.sequence)) else {
        return AdmitOutcome::Preempted;
    };
    let sequence = newest.by.sequence.max(newest.own.sequence).unwrap_or_default();
    let operation = newest.by.operation_id.clone();
    match split.verdict() {
        Verdict::PartlyLate => {
            AdmitOutcome::PartlyLate { sequence, operation, is_merged, without_value: split.without_value(), doubt: split.doubt() }
        }
        Verdict::Late | Verdict::Lands => AdmitOutcome::StaleSequence { sequence, operation, is_merged },
    }
}
