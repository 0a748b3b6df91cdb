//! Counts which ordered pairs of steps have met on one place.

use std::collections::BTreeMap;
use std::fmt::Write;

use super::steps::{FILES, FileIndex};

/// Two steps meet on a place if at most this many other counted steps concern the place between them.
const BETWEEN_MAX: usize = 2;

/// The steps whose pairs are counted. Rounds, sweeps, passing pipelines and the ends of pauses and freezes lie between them.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Kind {
    Job,
    LateJob,
    RepeatedJob,
    SeveralFiles,
    Set,
    Push,
    Hold,
    Release,
    Propose,
    Approve,
    Deny,
    Withdraw,
    Fail,
    Freeze,
    Pause,
    Split,
    Restart,
}

pub const KINDS: [Kind; 17] = [
    Kind::Job,
    Kind::LateJob,
    Kind::RepeatedJob,
    Kind::SeveralFiles,
    Kind::Set,
    Kind::Push,
    Kind::Hold,
    Kind::Release,
    Kind::Propose,
    Kind::Approve,
    Kind::Deny,
    Kind::Withdraw,
    Kind::Fail,
    Kind::Freeze,
    Kind::Pause,
    Kind::Split,
    Kind::Restart,
];

/// The steps of one history that concerned each place, in their order.
pub type KindsByPlace = [Vec<Kind>; FILES.len()];

pub fn note(kinds: &mut KindsByPlace, kind: Kind, places: &[FileIndex]) {
    for place in places {
        kinds[*place].push(kind);
    }
}

#[derive(Default)]
pub struct Pairs(BTreeMap<(Kind, Kind), u32>);

impl Pairs {
    pub fn add(&mut self, history: &KindsByPlace) {
        for kinds in history {
            for (at, first) in kinds.iter().enumerate() {
                for second in kinds[at + 1..].iter().take(BETWEEN_MAX + 1) {
                    *self.0.entry((*first, *second)).or_default() += 1;
                }
            }
        }
    }

    pub fn missing(&self) -> Vec<(Kind, Kind)> {
        let all = KINDS.into_iter().flat_map(|first| KINDS.map(|second| (first, second)));
        all.filter(|pair| !self.0.contains_key(pair)).collect()
    }

    pub fn table(&self) -> String {
        let mut text = format!("How often the step of a row came before the step of a column, on one place:\n{:16}", "");
        for column in 1..=KINDS.len() {
            let _ = write!(text, "{column:5}");
        }
        for (row, first) in KINDS.into_iter().enumerate() {
            let _ = write!(text, "\n{:2} {:13}", row + 1, format!("{first:?}"));
            for second in KINDS {
                let _ = write!(text, "{:5}", self.0.get(&(first, second)).unwrap_or(&0));
            }
        }
        text
    }
}
