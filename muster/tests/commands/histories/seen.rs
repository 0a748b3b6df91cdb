//! What the callers have done and seen: their commands, the exit codes, the branch and the pipelines.

use std::collections::{BTreeMap, BTreeSet};

use super::installation::FIRST_VALUE;
use super::steps::{Author, Change, FILES, FileIndex};

/// Counts the events of a history.
pub type Time = u32;

/// One `muster set --wait`.
#[derive(Debug, Clone)]
pub struct Run {
    pub change: Change,
    pub started: Time,
    /// The id of its request or proposal. `None`: Muster has not accepted it.
    pub id: Option<String>,
    /// `None`: the command still waits.
    pub exit: Option<Exit>,
    /// The owner has tried to approve or to deny it.
    pub is_decided: bool,
    pub is_approved: bool,
    /// Muster has accepted its withdrawal while no merge request had its value.
    pub is_withdrawn: bool,
}

#[derive(Debug, Clone, Copy)]
pub struct Exit {
    pub at: Time,
    pub code: i32,
}

impl Run {
    pub fn waits(&self) -> bool {
        self.exit.is_none()
    }

    pub fn needs_approval(&self) -> bool {
        self.change.author == Author::Proposer && !self.is_approved
    }
}

/// A value in an open merge request.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Tested {
    pub place: FileIndex,
    pub value: String,
    pub pipeline: u64,
}

pub struct Seen {
    now: Time,
    pub runs: Vec<Run>,
    /// When each value was first accepted by Muster, or pushed.
    pub born: BTreeMap<String, Time>,
    /// The changes whose values each place has had, the present one last.
    pub landed: [Vec<Change>; FILES.len()],
    pub tested: Vec<Tested>,
    /// When a value was in a pipeline that failed, was withdrawn, or was denied.
    pub setbacks: Vec<(Time, String)>,
    pub releases: Vec<(Time, FileIndex)>,
    pub partitions: [String; FILES.len()],
    pub paused: BTreeSet<String>,
    pub frozen: BTreeSet<String>,
}

impl Seen {
    pub fn new() -> Self {
        Self {
            now: 0,
            runs: Vec::new(),
            born: BTreeMap::new(),
            landed: Default::default(),
            tested: Vec::new(),
            setbacks: Vec::new(),
            releases: Vec::new(),
            partitions: FILES.map(|_| "default".to_owned()),
            paused: BTreeSet::new(),
            frozen: BTreeSet::new(),
        }
    }

    /// The time of a new event.
    pub fn tick(&mut self) -> Time {
        self.now += 1;
        self.now
    }

    pub fn note_birth(&mut self, change: &Change) {
        let now = self.tick();
        self.born.entry(change.value.clone()).or_insert(now);
    }

    pub fn note_setback(&mut self, value: &str) {
        let now = self.tick();
        self.setbacks.push((now, value.to_owned()));
    }

    /// The runs that Muster has accepted for this place, the oldest first.
    pub fn accepted(&self, place: FileIndex) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(move |run| run.id.is_some() && run.change.places.contains(&place))
    }

    /// The name of the change that writes this value now.
    pub fn writer_of(&self, place: FileIndex, value: &str) -> String {
        let rollbacks = self.accepted(place).filter(|run| run.waits() && run.change.rollback.is_some() && run.change.written() == value);
        let is_tested = |run: &&Run| self.is_tested(&run.change);
        let rollbacks: Vec<&Run> = rollbacks.collect();
        rollbacks.iter().copied().find(is_tested).or(rollbacks.last().copied()).map_or(value, |run| &run.change.value).to_owned()
    }

    pub fn present(&self, place: FileIndex) -> &str {
        self.landed[place].last().map_or(FIRST_VALUE, Change::written)
    }

    pub fn is_tested(&self, change: &Change) -> bool {
        self.tested.iter().any(|tested| tested.value == change.value)
    }

    pub fn is_paused(&self, place: FileIndex) -> bool {
        self.paused.contains(&self.partitions[place])
    }

    pub fn is_frozen(&self, place: FileIndex) -> bool {
        self.frozen.contains(&self.partitions[place])
    }

    /// The places that share a partition with this one, and the place itself.
    pub fn neighbours(&self, place: FileIndex) -> Vec<FileIndex> {
        (0..FILES.len()).filter(|other| self.partitions[*other] == self.partitions[place]).collect()
    }

    pub fn spans_partitions(&self, change: &Change) -> bool {
        change.places.iter().any(|place| self.partitions[*place] != self.partitions[change.places[0]])
    }

    /// The first release after the start of this hold.
    pub fn release_of(&self, hold: &Run) -> Option<Time> {
        self.releases.iter().find(|(at, place)| *at > hold.started && hold.change.places.contains(place)).map(|(at, _)| *at)
    }

    /// The accepted holds of this place that nobody has released. They may have failed.
    pub fn unreleased_holds(&self, place: FileIndex) -> impl Iterator<Item = &Run> {
        self.accepted(place).filter(|run| run.change.is_hold() && self.release_of(run).is_none())
    }
}
