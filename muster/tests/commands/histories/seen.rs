//! What the team has asked for, and what Muster and Git have shown to it.

use std::collections::{BTreeMap, BTreeSet};

use api::batches::Member;
use api::requests::RequestAnswer;

use super::branch::{Branch, Time};
use super::files::{File, Files, Place};
use super::installation::Caller;

#[derive(Debug, Clone, PartialEq, Eq)]
pub enum Wish {
    /// No two jobs have the same number, so the runs with one number are retries.
    Change {
        number: Option<u64>,
    },
    Hold,
    Rollback,
    /// `end` is the word of the step.
    Grant {
        end: &'static str,
    },
    Revoke,
}

/// One command that sends a request.
#[derive(Debug, Clone)]
pub struct Run {
    pub line: String,
    pub caller: Caller,
    pub wish: Wish,
    /// `None`: no entry, item or key.
    pub values: BTreeMap<Place, Option<String>>,
    pub sent: Time,
    pub proposal: Option<String>,
    pub request: Option<String>,
    /// The exit code of `--wait`, and when the team has seen it.
    pub exit: Option<(i32, Time)>,
    pub landed: BTreeMap<Place, Time>,
    /// The team has done something that may end it: a red pipeline, a close, a denial or a withdrawal.
    pub had_setback: bool,
    pub is_withdrawn: bool,
    /// When a hold was released, or a grant was revoked.
    pub lifted: Option<Time>,
}

impl Run {
    pub fn new(caller: Caller, line: String, wish: Wish, values: BTreeMap<Place, Option<String>>) -> Self {
        let landed = BTreeMap::new();
        Self {
            line,
            caller,
            wish,
            values,
            sent: 0,
            proposal: None,
            request: None,
            exit: None,
            landed,
            had_setback: false,
            is_withdrawn: false,
            lifted: None,
        }
    }

    /// `None`: Muster has refused it.
    pub fn id(&self) -> Option<&String> {
        self.request.as_ref().or(self.proposal.as_ref())
    }

    pub fn waits(&self) -> bool {
        self.exit.is_none()
    }

    pub fn lacks_approval(&self) -> bool {
        self.caller == Caller::Proposer && self.request.is_none()
    }

    pub fn number(&self) -> Option<u64> {
        if let Wish::Change { number } = self.wish { number } else { None }
    }

    pub fn is_hold(&self) -> bool {
        matches!(self.wish, Wish::Hold | Wish::Rollback)
    }

    pub fn is_grant(&self) -> bool {
        matches!(self.wish, Wish::Grant { .. })
    }

    pub fn places(&self) -> impl Iterator<Item = Place> {
        self.values.keys().copied()
    }

    /// A job that runs again names the paths of its first run.
    pub fn is_job_without(&self, path: &str) -> bool {
        self.number().is_some() && !self.line.split(' ').any(|word| word == path)
    }

    /// Whether it lands only on the value that its command has shown.
    pub fn has_condition(&self) -> bool {
        self.wish == Wish::Rollback || self.line.starts_with("promote")
    }

    pub fn meets(&self, other: &Self) -> bool {
        self.places().any(|place| other.values.contains_key(&place))
    }

    pub fn is_same_job(&self, other: &Self) -> bool {
        self.sent == other.sent || (self.number().is_some() && self.number() == other.number())
    }
}

/// A batch with its merge request.
#[derive(Clone)]
pub struct Batch {
    pub id: String,
    pub partition: String,
    pub merge_request: u64,
    pub start: String,
    pub head: String,
    /// At its head.
    pub files: Files,
    pub members: Vec<Member>,
}

/// An access as the manual describes it after the merged requests.
#[derive(Debug, Clone)]
pub struct Access {
    pub role: String,
    pub has_end: bool,
    /// What returns at the end.
    pub earlier: Option<Box<Access>>,
}

pub struct Seen {
    pub now: Time,
    pub branch: Branch,
    pub runs: Vec<Run>,
    /// By id, which is also by age. It includes the requests that Muster has made by itself.
    pub requests: BTreeMap<String, RequestAnswer>,
    pub accesses: BTreeMap<Place, Access>,
    /// The accesses whose end has come, until a request for them is merged.
    pub due: BTreeSet<Place>,
    /// When the end of each access last came.
    pub ended_at: BTreeMap<Place, Time>,
    /// When the team last made a request of this access fail.
    pub setbacks: BTreeMap<Place, Time>,
    /// When each name was last offboarded.
    pub offboarded: BTreeMap<&'static str, Time>,
    pub locked_out: BTreeSet<&'static str>,
    /// The targets that are closed.
    pub closed: BTreeSet<File>,
    /// When each target was last opened again.
    pub opened: BTreeMap<File, Time>,
    /// At these times, Muster had read all commits and had nothing left to do.
    pub rests: Vec<Time>,
    /// When a batch was last merged although people had touched a place of its members.
    pub disturbed_merge: Option<Time>,
    /// When `adopt` last ran.
    pub adopted: Time,
    /// A commit has called itself a revert.
    pub has_reverted: bool,
    pub is_linked: bool,
    pub is_split: bool,
}

impl Seen {
    pub fn new(branch: Branch) -> Self {
        let adopted = |place| Some((place, Access { role: branch.files().value(place)?.to_owned(), has_end: false, earlier: None }));
        Self {
            now: 0,
            accesses: Place::all().filter(|place| !place.file.is_app()).filter_map(adopted).collect(),
            branch,
            runs: Vec::new(),
            requests: BTreeMap::new(),
            due: BTreeSet::new(),
            ended_at: BTreeMap::new(),
            setbacks: BTreeMap::new(),
            offboarded: BTreeMap::new(),
            locked_out: BTreeSet::new(),
            closed: BTreeSet::new(),
            opened: BTreeMap::new(),
            rests: Vec::new(),
            disturbed_merge: None,
            adopted: 0,
            has_reverted: false,
            is_linked: false,
            is_split: false,
        }
    }

    /// The time of a new event.
    pub fn tick(&mut self) -> Time {
        self.now += 1;
        self.now
    }

    pub fn rest_before(&self, time: Time) -> Time {
        self.rests.iter().copied().rfind(|rest| *rest <= time).unwrap_or(0)
    }

    pub fn accepted(&self) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(|run| run.id().is_some())
    }

    pub fn run_of(&self, request: &str) -> Option<&Run> {
        self.runs.iter().find(|run| run.request.as_deref() == Some(request))
    }

    pub fn request_of(&self, run: &Run) -> Option<&RequestAnswer> {
        self.requests.get(run.request.as_ref()?)
    }

    pub fn requests_for(&self, access: Place) -> impl Iterator<Item = &RequestAnswer> {
        let entries = self.entries_of(access);
        self.requests
            .values()
            .filter(move |one| Place::of_access(&one.subject_id, &one.target_key).is_some_and(|own| entries.contains(&own)))
    }

    /// Whether the member is the request of this run, or may be one by which Muster sends its value again.
    pub fn may_carry(&self, member: &Member, run: &Run) -> bool {
        match self.run_of(&member.operation_id) {
            Some(own) => own.sent == run.sent,
            None => self.request_of(run).is_some_and(|own| own.superseded_by.is_some() && own.subject_id == member.subject_id),
        }
    }

    pub fn names_of(&self, name: &'static str) -> Vec<&'static str> {
        let of_ben = vec!["ben", "owl"];
        if self.is_linked && of_ben.contains(&name) { of_ben } else { vec![name] }
    }

    /// The place under each name of its person.
    pub fn entries_of(&self, access: Place) -> Vec<Place> {
        self.names_of(access.key).into_iter().map(|key| Place { key, ..access }).collect()
    }

    pub fn places_of(&self, member: &Member) -> Vec<Place> {
        match Place::of_access(&member.subject_id, &member.target_key) {
            Some(access) => self.entries_of(access),
            None => self.runs.iter().filter(|run| self.may_carry(member, run)).flat_map(Run::places).collect(),
        }
    }

    pub fn was_closed(&self, team: File, since: Time) -> bool {
        self.closed.contains(&team) || self.opened.get(&team).is_some_and(|at| *at > since)
    }

    pub fn note_setback(&mut self, members: &[Member]) {
        let now = self.tick();
        for member in members {
            self.setbacks.extend(self.places_of(member).into_iter().map(|place| (place, now)));
            for index in 0..self.runs.len() {
                self.runs[index].had_setback |= self.may_carry(member, &self.runs[index]);
            }
        }
    }

    pub fn had_setback(&self, access: Place, after: Time) -> bool {
        self.setbacks.get(&access).is_some_and(|at| *at > after)
    }
}
