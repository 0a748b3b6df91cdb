//! The rules of order for the places of a file: numbers, holds, and jobs that run again. Admission and rendering apply the same rules.

use edits::{Edit, collide};
use mysql_async::prelude::FromRow;

use crate::ids::{OperationId, PartitionKey};
use crate::state::OperationStatus;

/// Code of a change whose place is held, and of a batch that is withdrawn because of such a member.
pub const HELD: &str = "held";
/// Code of a change if a change with a higher number has landed since its admission.
pub const LATE_SEQUENCE: &str = "late_sequence";
/// Code of a change whose number has landed before, if its place has changed since.
pub const LANDED_BEFORE: &str = "landed_before";
/// Code of a change whose place got a commit of somebody else after its admission.
pub const CHANGED_BY_OTHERS: &str = "changed_by_others";

/// What one change does in one file: a row of `place_mark`, with the present state of its request.
#[allow(clippy::struct_excessive_bools)]
#[derive(Debug, Clone, FromRow)]
pub struct Mark {
    pub operation_id: OperationId,
    pub path: String,
    pub partition_key: PartitionKey,
    pub position: u64,
    /// `None`: the whole file.
    #[mysql(json)]
    pub places: Option<Vec<Edit>>,
    pub sequence: Option<u64>,
    pub is_inherited: bool,
    pub is_of_place: bool,
    pub holds: bool,
    pub overwrites: bool,
    pub base: Option<String>,
    pub blob_id: Option<String>,
    pub head_sha: Option<String>,
    pub status: OperationStatus,
    pub code: Option<String>,
    pub subject_id: String,
    pub target_key: String,
    /// The person who asked, or else the caller.
    pub asked_by: String,
    pub reason: Option<String>,
    pub created_at: String,
    /// If the request is merged: a commit that has its values. After `recover`, it is the commit of the failed batch.
    pub landed_sha: Option<String>,
    /// The request has not changed for so long that it cannot wait again.
    pub is_old: bool,
}

impl Mark {
    /// A request that has failed or was given up has no number and no hold.
    pub fn counts(&self) -> bool {
        matches!(self.status, OperationStatus::Waiting | OperationStatus::InBatch | OperationStatus::Merged)
    }

    pub fn is_merged(&self) -> bool {
        self.status == OperationStatus::Merged
    }

    pub fn is_in_file_of(&self, other: &Self) -> bool {
        self.path == other.path && self.partition_key == other.partition_key
    }

    fn has_pair_of(&self, other: &Self) -> bool {
        self.subject_id == other.subject_id && self.target_key == other.target_key
    }

    fn own_sequence(&self) -> Option<u64> {
        self.sequence.filter(|_| !self.is_inherited)
    }

    /// The lowest number that may follow. The job of an inherited number must not undo the change that replaced it.
    pub fn floor(&self) -> Option<u64> {
        self.sequence.map(|sequence| sequence + u64::from(self.is_inherited))
    }

    /// The marks of other requests that count, and touch one of the same places.
    fn rivals<'m>(&'m self, all: &'m [Self]) -> impl Iterator<Item = &'m Self> {
        let touches = |other: &Self| match (&self.places, &other.places) {
            (Some(own), Some(others)) => own.iter().any(|own| others.iter().any(|other| collide(own, other))),
            _ => true,
        };
        all.iter()
            .filter(move |other| other.operation_id != self.operation_id && other.counts() && self.is_in_file_of(other) && touches(other))
    }

    fn numbered_rivals<'m>(&'m self, all: &'m [Self]) -> impl Iterator<Item = &'m Self> {
        self.rivals(all).filter(|other| self.own_sequence().is_some() && (self.is_of_place && other.is_of_place || self.has_pair_of(other)))
    }

    /// The hold that stops this change. Only a change that holds its places passes a hold.
    pub fn held_by<'m>(&'m self, all: &'m [Self]) -> Option<&'m Self> {
        self.rivals(all).filter(|other| other.holds && !self.holds).max_by_key(|other| other.position)
    }

    /// A change with a higher number; a merged one if there is one.
    pub fn late_for<'m>(&'m self, all: &'m [Self]) -> Option<&'m Self> {
        self.numbered_rivals(all).filter(|other| self.sequence < other.floor()).max_by_key(|other| (other.is_merged(), other.floor()))
    }

    /// The earlier runs of the same job.
    pub fn repeats<'m>(&'m self, all: &'m [Self]) -> impl Iterator<Item = &'m Self> {
        self.numbered_rivals(all).filter(|other| !self.overwrites && other.own_sequence() == self.sequence)
    }

    /// Whether both are runs of one job: they have the same number, and edit the same places. A whole file has its base instead.
    fn is_same_job(&self, other: &Self) -> bool {
        let has_same_number = self.own_sequence().is_some() && self.own_sequence() == other.own_sequence();
        has_same_number && self.is_in_file_of(other) && self.has_pair_of(other) && self.places.is_some() && self.places == other.places
    }

    /// Whether the next run of its job continues this run. After another rejection, a person's commit may be the repair that the job needs.
    fn is_unfinished(&self) -> bool {
        match self.status {
            OperationStatus::Waiting | OperationStatus::InBatch | OperationStatus::Failed | OperationStatus::Closed => true,
            OperationStatus::Rejected => self.code.as_deref() == Some(CHANGED_BY_OTHERS),
            OperationStatus::Merged | OperationStatus::Withdrawn => false,
        }
    }

    /// The first run of its job since the job last landed. Commits count from its admission, so a repeated job replaces no hotfix.
    pub fn first_run<'m>(&'m self, all: &'m [Self]) -> &'m Self {
        let earlier: Vec<&Self> = all.iter().filter(|run| run.position < self.position && self.is_same_job(run)).collect();
        let landed = earlier.iter().filter(|run| run.is_merged()).map(|run| run.position).max();
        let open = earlier.into_iter().filter(|run| run.is_unfinished() && run.head_sha.is_some() && Some(run.position) > landed);
        open.min_by_key(|run| run.position).unwrap_or(self)
    }

    /// For a whole file: the last merged build of the same subject that started from the same content.
    pub fn older_build<'m>(&'m self, all: &'m [Self]) -> Option<&'m Self> {
        let is_older = |other: &&Self| other.is_merged() && other.own_sequence().is_some() && other.sequence <= self.sequence;
        let builds = self.numbered_rivals(all).filter(|other| self.base.is_some() && other.base == self.base && self.has_pair_of(other));
        builds.filter(is_older).max_by_key(|other| other.position)
    }

    /// Whether no rule can need this mark again.
    pub fn is_obsolete(&self, all: &[Self]) -> bool {
        let replaces = |later: &Self| {
            let has_numbers = if self.is_of_place { later.is_of_place } else { self.has_pair_of(later) };
            let covers =
                || later.places.as_ref().is_none_or(|set| self.places.as_ref().is_some_and(|own| own.iter().all(|one| set.contains(one))));
            later.is_merged()
                && later.position > self.position
                && self.is_in_file_of(later)
                && has_numbers
                && later.floor() >= self.floor()
                && covers()
        };
        let continues = |later: &Self| later.position > self.position && later.is_unfinished() && self.is_same_job(later);
        match self.status {
            OperationStatus::Waiting | OperationStatus::InBatch => false,
            OperationStatus::Merged => !self.holds && (self.sequence.is_none() || all.iter().any(replaces)),
            OperationStatus::Failed | OperationStatus::Rejected => self.is_old,
            OperationStatus::Closed => !all.iter().any(|later| later.status != OperationStatus::Closed && continues(later)),
            OperationStatus::Withdrawn => true,
        }
    }

    /// The file with its keys, for a person.
    pub fn place(&self) -> String {
        format!("{} {}", self.path, self.keys().join(", ")).trim_end().to_owned()
    }

    /// Empty for a whole file, and for a file with one value. A key of one document begins with it: `#Deployment/shop image.tag`.
    pub fn keys(&self) -> Vec<String> {
        let key = |edit: &Edit| match edit.named.clone().or(edit.document.map(|number| number.to_string())) {
            Some(document) => format!("#{document} {}", edits::place(&edit.at)),
            None => edits::place(&edit.at),
        };
        self.places.iter().flatten().map(key).filter(|key| !key.is_empty()).collect()
    }

    /// Who holds the place, and why.
    pub fn hold_in_words(&self) -> String {
        let reason = self.reason.as_ref().map(|reason| format!(" ({reason})")).unwrap_or_default();
        format!("{} is held by {}{reason}", self.place(), self.asked_by)
    }
}
