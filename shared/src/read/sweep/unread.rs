//! What is left to read of the commits up to the position of each branch.

use model::moment::Moment;
use model::rows::FromRow;
use serde::{Deserialize, Serialize};

use crate::error::StoreError;
use crate::store::Store;

/// The step of the rows that come after all new commits. A `Commits` row with it compares a passed merge with the head.
pub const BEHIND_LINE: u32 = u32::MAX;
/// The step of an `AllFiles` row that stands for no commit, but for the new folders of a partition.
pub const NEW_FOLDERS: u32 = BEHIND_LINE - 1;

/// The next step of a row.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum WorkKind {
    /// List the files that a series of commits has changed.
    Commits,
    /// Find the moves between two commits. The series is not divided any more.
    Comparison,
    /// Carry these moves.
    Moves,
    /// Any file may have changed, so list them all.
    AllFiles,
    /// Look for merges that a force-push has removed. The read could not do that.
    LostMerges,
    /// Record the values and the entries of one file.
    File,
}

#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct UnreadFile {
    pub path: String,
    /// The ids of its contents at `before_sha` and `after_sha`, if a comparison has given them. A commit without the file has no id.
    /// A part of a divided series has the ids of the whole series.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub ids: Option<[Option<String>; 2]>,
    /// The forge did not give it to a round. Its requests wait until the reader has got it.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_awaited: bool,
}

impl UnreadFile {
    pub fn at(path: String) -> Self {
        Self { path, ids: None, is_awaited: false }
    }
}

/// What a row asks for.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Work {
    pub kind: WorkKind,
    /// With `step`, the order of the commits.
    pub number: u64,
    pub step: u32,
    /// The position before these commits, and when it was read.
    pub since_sha: String,
    pub since_at: Moment,
    pub before_sha: String,
    pub after_sha: String,
    /// `None`: not known yet.
    pub files: Option<Vec<UnreadFile>>,
    pub found_at: Moment,
}

impl Work {
    pub fn paths(&self) -> impl Iterator<Item = &String> {
        self.files.iter().flatten().map(|file| &file.path)
    }
}

/// A row of `unread_work`.
#[derive(Debug, Clone)]
pub struct Unread {
    pub id: u64,
    pub version: u64,
    pub work: Work,
    /// The pause after its last failure is over.
    pub is_due: bool,
    /// `None`: no process works on it.
    pub taken_for_s: Option<i64>,
    pub attempts: u32,
    /// Seconds since its commits were found.
    pub age_s: i64,
    pub last_error: Option<String>,
}

#[derive(FromRow)]
struct WorkRow {
    id: u64,
    version: u64,
    #[mysql(json)]
    kind: WorkKind,
    number: u64,
    step: u32,
    since_sha: String,
    since_at: Moment,
    before_sha: String,
    after_sha: String,
    #[mysql(json)]
    files: Option<Vec<UnreadFile>>,
    found_at: Moment,
    is_due: bool,
    taken_for_s: Option<i64>,
    attempts: u32,
    age_s: i64,
    last_error: Option<String>,
}

const LIST_OF_BRANCH: &str = "/* unread.list_of_branch */ \
    SELECT id, version, JSON_QUOTE(kind) AS kind, number, step, since_sha, since_at, before_sha, after_sha, files, found_at, \
        due_at <= CURRENT_TIMESTAMP(6) AS is_due, TIMESTAMPDIFF(SECOND, taken_at, CURRENT_TIMESTAMP(6)) AS taken_for_s, attempts, last_error, \
        TIMESTAMPDIFF(SECOND, found_at, CURRENT_TIMESTAMP(6)) AS age_s \
    FROM unread_work FORCE INDEX (idx_unread_branch) WHERE project = ? AND target_branch = ?";

/// In the order of the commits.
pub async fn of_branch(store: &Store, project: &str, branch: &str) -> Result<Vec<Unread>, StoreError> {
    let mut rows: Vec<WorkRow> = store.rows(LIST_OF_BRANCH, (project, branch)).await?;
    rows.sort_by_key(|row| (row.number, row.step, row.id));

    let unread = |row: WorkRow| {
        let WorkRow { kind, number, step, since_sha, since_at, before_sha, after_sha, files, found_at, .. } = row;
        let work = Work { kind, number, step, since_sha, since_at, before_sha, after_sha, files, found_at };
        let WorkRow { id, version, is_due, taken_for_s, attempts, age_s, last_error, .. } = row;
        Unread { id, version, work, is_due, taken_for_s, attempts, age_s, last_error }
    };
    Ok(rows.into_iter().map(unread).collect())
}
