//! What Muster has not read yet of the target branch of a partition.

use std::fmt;

use model::moment::Moment;
use serde::{Deserialize, Serialize};

/// Commits whose effect on the lists of values and accesses is not recorded yet.
#[derive(Debug, Clone, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(default)]
pub struct Behind {
    pub partition: String,
    /// When Muster found the oldest of these commits, or first failed to read the head.
    pub since: String,
    pub age_s: u64,
    pub file_count: usize,
    /// The first ones by path. Empty for a caller who may not read them.
    pub files: Vec<String>,
    /// More files may have changed.
    pub has_unlisted: bool,
    /// Why the last attempt failed. `None`: none has failed, or the caller may not read it.
    pub error: Option<String>,
    /// All this in sentences. The server makes them last, from what the caller may read.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub warning: String,
}

impl Behind {
    /// Most entries of `files`.
    pub const FILES_MAX: usize = 20;
    /// From this age on, `doctor` fails. The alarm `branch-behind` has the same limit.
    pub const LATE_S: u64 = 600;

    fn files_in_words(&self) -> String {
        let counted = match (self.file_count, self.has_unlisted) {
            (0, _) => return "any file".to_owned(),
            (1, false) => "1 file".to_owned(),
            (count, false) => format!("{count} files"),
            (count, true) => format!("{count} or more files"),
        };
        if self.files.is_empty() {
            return counted;
        }
        let more = if self.files.len() < self.file_count { ", and more" } else { "" };
        format!("{counted}: {}{more}", self.files.join(", "))
    }
}

impl fmt::Display for Behind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let since = Moment::parse(&self.since).map_or_else(|_| self.since.clone(), |since| format!("{} UTC", since.to_minute()));
        write!(f, "Muster has not read all commits of the partition {} since {since}. ", self.partition)?;
        write!(f, "Its lists may be out of date for {}.", self.files_in_words())?;
        match &self.error {
            Some(error) => write!(f, " The last attempt failed: {error}"),
            None => Ok(()),
        }
    }
}
