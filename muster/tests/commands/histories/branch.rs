//! Each state that the main branch has had, also those that a force-push has removed.

use std::collections::BTreeSet;

use super::files::{File, Files, Place};

/// Counts the commands of the team and the moves of the branch.
pub type Time = u64;

/// Muster looks for a value that went away and came back in so many commits of others.
const COMPARED_COMMITS: usize = 10;

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cause {
    Commit,
    ForcePush,
    Batch,
    /// The forge or a person has merged an outdated batch before Muster could close it. Git alone has decided its result.
    OutdatedBatch,
}

pub struct State {
    pub at: Time,
    pub cause: Cause,
    pub commit: String,
    pub files: Files,
    /// The differences from the state before.
    pub changed: BTreeSet<Place>,
    pub moved: BTreeSet<File>,
    pub is_removed: bool,
}

/// The oldest state comes first.
pub struct Branch(pub Vec<State>);

impl Branch {
    pub fn new(commit: String, files: Files) -> Self {
        Self(vec![State {
            at: 0,
            cause: Cause::Commit,
            commit,
            files,
            changed: BTreeSet::new(),
            moved: BTreeSet::new(),
            is_removed: false,
        }])
    }

    pub fn head(&self) -> &State {
        self.0.last().expect("the first state")
    }

    pub fn files(&self) -> &Files {
        &self.head().files
    }

    /// The newest state that has this file. So a deleted file keeps its last name.
    pub fn last_with(&self, file: File) -> &Files {
        &self.0.iter().rfind(|state| state.files.has(file)).expect("the first state").files
    }

    pub fn path(&self, file: File) -> String {
        self.last_with(file).path(file)
    }

    pub fn path_at(&self, file: File, time: Time) -> String {
        self.since(time)[0].files.path(file)
    }

    pub fn target(&self, file: File) -> String {
        self.last_with(file).stem(file)
    }

    /// The first parent of the head.
    pub fn parent(&self) -> Option<&State> {
        self.0.iter().rev().find(|state| !state.is_removed && state.commit != self.head().commit)
    }

    pub fn add(&mut self, at: Time, cause: Cause, commit: String, files: Files) {
        let changed = self.files().differences(&files);
        let moved = self.files().moves(&files);
        if cause == Cause::ForcePush {
            self.0.iter_mut().rev().take_while(|state| state.commit != commit).for_each(|state| state.is_removed = true);
        }
        self.0.push(State { at, cause, commit, files, changed, moved, is_removed: false });
    }

    pub fn state_of(&self, commit: &str) -> &State {
        self.0.iter().find(|state| state.commit == commit).unwrap_or_else(|| panic!("the branch has never been at {commit}"))
    }

    pub fn after(&self, time: Time) -> impl Iterator<Item = &State> {
        self.0.iter().filter(move |state| state.at > time)
    }

    /// The state at that time, and all later ones.
    fn since(&self, time: Time) -> &[State] {
        &self.0[self.0.iter().rposition(|state| state.at <= time).expect("the first state")..]
    }

    pub fn has_had(&self, place: Place, value: Option<&str>, since: Time) -> bool {
        let has = |files: &Files| value.map_or_else(|| files.value(place).is_none(), |value| files.values(place).contains(&value));
        self.since(since).iter().any(|state| has(&state.files))
    }

    /// The states in which the place has got another value. It keeps its value if its file is deleted and comes back.
    pub fn edits_of(&self, place: Place) -> Vec<&State> {
        let with_file: Vec<&State> = self.0.iter().filter(|state| state.files.has(place.file)).collect();
        with_file.windows(2).filter(|pair| pair[0].files.values(place) != pair[1].files.values(place)).map(|pair| pair[1]).collect()
    }

    pub fn was_edited_by_hand(&self, place: Place, after: Time) -> bool {
        self.edits_of(place).iter().any(|state| state.at > after && state.cause != Cause::Batch)
    }

    pub fn has_lacked(&self, file: File, since: Time) -> bool {
        self.since(since).iter().any(|state| !state.files.has(file))
    }

    pub fn has_moved(&self, file: File, after: Time) -> bool {
        self.after(after).any(|state| state.moved.contains(&file))
    }

    pub fn has_had_duplicate(&self, file: File, since: Time) -> bool {
        self.since(since).iter().any(|state| state.files.duplicates().iter().any(|place| place.file == file))
    }

    /// Whether a person has changed the place by a later commit that Muster must find. At `read`, it had read all commits.
    pub fn has_commit(&self, place: Place, after: Time, read: Time) -> bool {
        let is_commit = |state: &State| state.at > after && state.cause == Cause::Commit && !state.is_removed;
        let mut newest = self.0.windows(2).rev().filter(|pair| pair[1].cause != Cause::Batch).take(COMPARED_COMMITS);
        // A commit that deletes or restores a file does not change an item that this file lacks.
        let has_changed = |pair: &[State]| is_commit(&pair[1]) && pair[0].files.values(place) != pair[1].files.values(place);
        if !self.was_rewritten(read) && newest.any(has_changed) {
            return true;
        }
        // Beyond these limits, Muster compares only the old and the present value.
        let mut earlier = self.since(read).iter().filter(|state| state.at <= after);
        let is_new = earlier.all(|state| state.files.value(place) != self.files().value(place));
        is_new && self.0.iter().rfind(|state| state.changed.contains(&place)).is_some_and(is_commit)
    }

    /// Whether anything but an ordinary batch has changed the place later. Muster may know of it.
    pub fn was_touched(&self, place: Place, after: Time) -> bool {
        self.after(after).any(|state| state.cause != Cause::Batch && state.changed.contains(&place))
    }

    pub fn was_rewritten(&self, after: Time) -> bool {
        self.after(after).any(|state| state.cause == Cause::ForcePush)
    }
}
