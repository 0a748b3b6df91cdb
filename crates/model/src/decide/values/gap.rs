//! A key that its file lacks before or after a change. Its environment may then get a value from an earlier file.

use edits::{Action, Edit};

use super::Kept;
use super::changed::Landed;
use crate::moment::Moment;

#[derive(Debug, Clone)]
pub struct Gap {
    pub partition: String,
    pub path: String,
    pub key: String,
    pub place: Edit,
    pub side: Side,
    /// `None`: now.
    pub when: Option<When>,
}

/// On which side of the change the file lacks the key.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Side {
    Before,
    /// The key has no history. Muster reads each version of a file, so the file lacks the key if it is one.
    PerhapsBefore,
    After,
}

/// A state of the branch, in the terms that the history of each file can be compared with.
#[derive(Debug, Clone)]
pub struct When {
    pub commit: Option<String>,
    /// The merge of the change in question.
    pub merge_sha: Option<String>,
    pub at: Moment,
}

/// The commits around a change that was rendered.
pub struct Around {
    pub old_sha: Option<String>,
    pub merge_sha: Option<String>,
    pub at: Moment,
}

impl Gap {
    /// `around` is `None` for a change that no round has rendered yet.
    pub fn of(partition: &str, (path, key): (&str, &str), place: &Edit, [old, new]: [&Kept; 2], around: Option<Around>) -> Option<Self> {
        if place.action != Action::Unset {
            return None;
        }
        let side = match (old, new) {
            (Kept::Missing, Kept::Value(_)) => Side::Before,
            (Kept::Unknown, Kept::Value(_)) if around.is_none() => Side::PerhapsBefore,
            (Kept::Value(_), Kept::Missing) => Side::After,
            _ => return None,
        };

        let when = around.map(|Around { old_sha, merge_sha, at }| {
            let commit = if side == Side::After { merge_sha.clone().or(old_sha) } else { old_sha.or(merge_sha.clone()) };
            When { commit, merge_sha, at }
        });
        Some(Self { partition: partition.to_owned(), path: path.to_owned(), key: key.to_owned(), place: place.clone(), side, when })
    }

    pub fn of_landed(change: &Landed) -> Option<Self> {
        let around = Around { old_sha: change.old_sha.clone(), merge_sha: change.merge_sha.clone(), at: change.merged_at };
        let place = change.place.as_ref()?;
        Self::of(change.partition_key.as_str(), (&change.path, &change.key), place, [&change.old, &change.new], Some(around))
    }
}
