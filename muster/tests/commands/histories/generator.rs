//! Chooses the steps of a history from its seed, and from what the callers have seen.

use std::collections::{BTreeSet, VecDeque};

use rand::rngs::StdRng;
use rand::seq::IndexedRandom;
use rand::{RngExt, SeedableRng};

use super::pairs::{KINDS, Kind};
use super::seen::{Run, Seen};
use super::steps::{Author, Change, FILES, FileIndex, Step};

/// The seeds below this number are steered: together they put each kind of step directly before each other kind.
pub const STEERED_SEEDS: u64 = KINDS.len() as u64;
/// From this number on, each seed plans only one pair of steps.
const PAIR_SEEDS: u64 = 1_000_000;
/// Planned steps in the history of another seed.
const PLANNED_STEPS: usize = 20;
/// A planned step is left out if this many steps have not given it an object.
const PREPARATIONS_MAX: u32 = 8;
/// Most steps concern this place, so that they meet.
const BUSY_PLACE: FileIndex = 0;

fn weight(kind: Kind) -> u32 {
    match kind {
        Kind::Job | Kind::RepeatedJob | Kind::Fail => 8,
        Kind::SeveralFiles | Kind::Set => 6,
        Kind::LateJob | Kind::Propose | Kind::Withdraw => 5,
        Kind::Approve | Kind::Hold | Kind::Release | Kind::Push => 3,
        Kind::Deny | Kind::Freeze | Kind::Pause | Kind::Split | Kind::Restart => 1,
    }
}

/// Walks through the kinds with this stride. Their number is a prime, so the walk visits each kind, and the strides give all pairs.
fn steered(stride: usize) -> Vec<Kind> {
    if stride == 0 {
        return KINDS.into_iter().flat_map(|kind| [kind, kind]).collect();
    }
    (0..=KINDS.len()).map(|at| KINDS[at * stride % KINDS.len()]).collect()
}

pub fn seed_of((first, second): (Kind, Kind)) -> u64 {
    PAIR_SEEDS + first as u64 * STEERED_SEEDS + second as u64
}

enum Choice {
    Planned(Step),
    /// The planned step has no object yet, such as a proposal to approve.
    Preparation(Step),
}

pub struct Generator {
    random: StdRng,
    plan: VecDeque<(Kind, FileIndex)>,
    preparations: u32,
    numbers: BTreeSet<u64>,
    values: u32,
}

impl Generator {
    pub fn new(seed: u64) -> Self {
        let mut random = StdRng::seed_from_u64(seed);
        let plan = if seed < STEERED_SEEDS {
            steered(seed as usize).into_iter().map(|kind| (kind, BUSY_PLACE)).collect()
        } else if let Some(pair) = seed.checked_sub(PAIR_SEEDS) {
            [pair / STEERED_SEEDS, pair].map(|at| (KINDS[at as usize % KINDS.len()], BUSY_PLACE)).into()
        } else {
            let mut any = || {
                let kind = *KINDS.choose_weighted(&mut random, |kind| weight(*kind)).expect("a kind");
                (kind, if random.random_bool(0.75) { BUSY_PLACE } else { random.random_range(0..FILES.len()) })
            };
            (0..PLANNED_STEPS).map(|_| any()).collect()
        };
        Self { random, plan, preparations: 0, numbers: BTreeSet::new(), values: 0 }
    }

    pub fn next_step(&mut self, seen: &Seen) -> Option<Step> {
        let (kind, place) = *self.plan.front()?;
        if self.preparations == 0
            && let Some(step) = self.progress(seen, place)
        {
            return Some(step);
        }
        match self.choose(seen, kind, place) {
            Choice::Preparation(step) if self.preparations < PREPARATIONS_MAX => {
                self.preparations += 1;
                Some(step)
            }
            Choice::Planned(step) | Choice::Preparation(step) => {
                self.preparations = 0;
                self.plan.pop_front();
                Some(step)
            }
        }
    }

    /// What happens between the planned steps.
    fn progress(&mut self, seen: &Seen, place: FileIndex) -> Option<Step> {
        let is_testing = !seen.tested.is_empty();
        let is_waiting = seen.runs.iter().any(|run| run.waits() && !run.needs_approval() && !seen.is_tested(&run.change));
        match self.random.random_range(0..100) {
            0..20 if seen.is_paused(place) => Some(Step::Resume(place)),
            0..15 if seen.is_frozen(place) => Some(Step::Unfreeze(place)),
            20..42 if is_testing => Some(Step::Pass),
            42..46 if is_testing => Some(Step::PassUnnoticed),
            46..52 => Some(Step::Sweep),
            52..60 if is_waiting => Some(Step::Round),
            60..85 if is_waiting && !is_testing && !seen.is_paused(place) && !seen.is_frozen(place) => Some(Step::Round),
            85..92 if seen.unreleased_holds(place).any(|hold| !hold.waits()) => Some(Step::Release(place)),
            _ => None,
        }
    }

    fn choose(&mut self, seen: &Seen, kind: Kind, place: FileIndex) -> Choice {
        let step = match kind {
            Kind::Job => self.job(vec![place]),
            Kind::LateJob if !seen.accepted(place).any(|run| run.change.number.is_some()) && self.preparations == 0 => {
                return Choice::Preparation(self.job(vec![place]));
            }
            Kind::LateJob => {
                let number = self.late_number(seen, place);
                Step::Send(self.change(Author::Job, vec![place], Some(number)))
            }
            Kind::RepeatedJob => {
                let builds = seen.runs.iter().filter(|run| run.change.number.is_some() && run.change.places.contains(&place));
                let Some(change) = self.recent(builds) else { return Choice::Preparation(self.job(vec![place])) };
                Step::Send(change)
            }
            Kind::SeveralFiles => {
                let places = self.several_places(seen, place);
                let number = self.any_number(seen, place);
                Step::Send(self.change(Author::Job, places, Some(number)))
            }
            Kind::Set => {
                let places = self.any_places(seen, place);
                Step::Send(self.change(Author::Person, places, None))
            }
            Kind::Push => Step::Push(self.change(Author::Committer, vec![place], None)),
            Kind::Hold if seen.landed[place].iter().any(|change| change.author != Author::Committer) && self.random.random_bool(0.6) => {
                Step::RollBack(self.change(Author::OnCall, vec![place], None))
            }
            Kind::Hold => self.hold(place),
            Kind::Release if seen.unreleased_holds(place).next().is_none() => return Choice::Preparation(self.hold(place)),
            Kind::Release => Step::Release(place),
            Kind::Propose => self.proposal(seen, place),
            Kind::Approve | Kind::Deny => {
                // A proposal that has ended is a candidate too, because an owner may decide late.
                let undecided = seen.accepted(place).filter(|run| run.needs_approval() && !run.is_decided);
                match self.recent(undecided) {
                    Some(change) if kind == Kind::Approve => Step::Approve(change),
                    Some(change) => Step::Deny(change),
                    None if self.preparations > 0 && is_held(seen, place) => return Choice::Preparation(Step::Release(place)),
                    None => return Choice::Preparation(self.proposal(seen, place)),
                }
            }
            Kind::Withdraw => match self.recent(seen.accepted(place).filter(|run| run.waits())) {
                Some(change) => Step::Withdraw(change),
                None => return Choice::Preparation(self.accepted_change(seen, place)),
            },
            Kind::Fail if seen.tested.iter().any(|tested| tested.place == place) => Step::Fail(place),
            Kind::Fail => return Choice::Preparation(self.towards_pipeline(seen, place)),
            Kind::Freeze => Step::Freeze(place),
            Kind::Pause => Step::Pause(place),
            Kind::Split => Step::Split(place),
            Kind::Restart => Step::Restart,
        };
        Choice::Planned(step)
    }

    /// The next step on the way to a running pipeline that tests this place.
    fn towards_pipeline(&mut self, seen: &Seen, place: FileIndex) -> Step {
        if seen.is_paused(place) {
            Step::Resume(place)
        } else if seen.is_frozen(place) {
            Step::Unfreeze(place)
        } else if !seen.tested.is_empty() {
            Step::Pass
        } else if !seen.accepted(place).any(|run| run.waits() && !run.needs_approval()) {
            self.accepted_change(seen, place)
        } else if self.preparations % 3 == 2 {
            Step::Sweep
        } else {
            Step::Round
        }
    }

    /// A change that Muster has no reason to refuse.
    fn accepted_change(&mut self, seen: &Seen, place: FileIndex) -> Step {
        if is_held(seen, place) { self.hold(place) } else { self.job(vec![place]) }
    }

    /// The change of one of the three newest runs.
    fn recent<'s>(&mut self, runs: impl Iterator<Item = &'s Run>) -> Option<Change> {
        let runs: Vec<&Run> = runs.collect();
        runs[runs.len().saturating_sub(3)..].choose(&mut self.random).map(|run| run.change.clone())
    }

    fn job(&mut self, places: Vec<FileIndex>) -> Step {
        let number = self.next_number();
        Step::Send(self.change(Author::Job, places, Some(number)))
    }

    fn hold(&mut self, place: FileIndex) -> Step {
        Step::Send(self.change(Author::OnCall, vec![place], None))
    }

    fn proposal(&mut self, seen: &Seen, place: FileIndex) -> Step {
        let places = self.any_places(seen, place);
        let number = if self.random.random_bool(0.8) { Some(self.any_number(seen, place)) } else { None };
        Step::Send(self.change(Author::Proposer, places, number))
    }

    fn change(&mut self, author: Author, places: Vec<FileIndex>, number: Option<u64>) -> Change {
        self.values += 1;
        let value = match (number, author) {
            (Some(number), _) => format!("v{number}"),
            (None, Author::OnCall) => format!("hold-{}", self.values),
            (None, Author::Committer) => format!("hotfix-{}", self.values),
            (None, Author::Job | Author::Person | Author::Proposer) => format!("fix-{}", self.values),
        };
        Change { value, places, number, author, rollback: None }
    }

    fn any_places(&mut self, seen: &Seen, place: FileIndex) -> Vec<FileIndex> {
        if seen.neighbours(place).len() > 1 && self.random.random_bool(0.2) { self.several_places(seen, place) } else { vec![place] }
    }

    /// Two places, in one partition if that is possible.
    fn several_places(&mut self, seen: &Seen, place: FileIndex) -> Vec<FileIndex> {
        let mut others = seen.neighbours(place);
        others.retain(|other| *other != place);
        let other = others.choose(&mut self.random).copied().unwrap_or((place + 1) % FILES.len());
        vec![place.min(other), place.max(other)]
    }

    fn any_number(&mut self, seen: &Seen, place: FileIndex) -> u64 {
        if self.random.random_bool(0.3) { self.late_number(seen, place) } else { self.next_number() }
    }

    /// It leaves room for late numbers.
    fn next_number(&mut self) -> u64 {
        let number = self.numbers.last().map_or(100, |highest| highest + 10);
        self.numbers.insert(number);
        number
    }

    /// An unused number below the highest one of the place.
    fn late_number(&mut self, seen: &Seen, place: FileIndex) -> u64 {
        let of_place = seen.runs.iter().filter(|run| run.change.places.contains(&place));
        let Some(highest) = of_place.filter_map(|run| run.change.number).max() else { return self.next_number() };
        let mut number = highest - self.random.random_range(1..15);
        while !self.numbers.insert(number) {
            number -= 1;
        }
        number
    }
}

fn is_held(seen: &Seen, place: FileIndex) -> bool {
    seen.unreleased_holds(place).any(|hold| hold.exit.is_none_or(|exit| exit.code == 0))
}
