//! The files of a branch that have moved, or may have moved.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::order::{Mark, Stage};
use model::moment::Moment;
use model::paths::Move;
use model::rows::FromRow;
use model::state::{MoveEvidence, MoveState};
use serde_json::json;

use crate::error::StoreError;
use crate::sql::sql;
use crate::store::Store;

/// Muster follows so many moves of one file in a row.
const STEPS_MAX: usize = 20;

/// A row of `file_move`.
#[derive(Debug, Clone, PartialEq, Eq, FromRow)]
pub struct FileMove {
    /// A later move has a higher one.
    pub id: u64,
    pub comparison: String,
    /// Empty for a half that has only added a file.
    #[mysql(rename = "old_path")]
    pub from: String,
    /// Empty for a half that has only deleted a file.
    #[mysql(rename = "new_path")]
    pub to: String,
    /// A commit that has the old file.
    pub before_sha: String,
    /// With an author: the commit that has completed the move. Otherwise that commit or a later one.
    pub commit_sha: String,
    pub author: Option<String>,
    /// Of the new file at `commit_sha`, or else of the deleted one.
    pub blob_id: String,
    pub evidence: MoveEvidence,
    pub state: MoveState,
    pub found_at: Moment,
}

impl FileMove {
    pub fn is_sure(&self) -> bool {
        matches!(self.state, MoveState::Sure | MoveState::Carried)
    }

    /// Whether this run was for the moved file, and has kept its old path. A run that was first sent later is for another file, or has missed it.
    pub fn has_left_behind(&self, run: &Mark) -> bool {
        run.path == self.from && run.asked_at <= self.found_at && run.stage() != Stage::Landed
    }

    /// `a.yaml has moved to b.yaml in commit 4f2a9c1e by ann`. `from`: its old path, or a still earlier one.
    pub fn in_words(&self, from: &str) -> String {
        format!("{from:.300} has moved to {:.300} in {}", self.to, self.commit_in_words())
    }

    /// `commit 4f2a9c1e by ann`
    pub fn commit_in_words(&self) -> String {
        let by = self.author.as_ref().map(|author| format!(" by {author}")).unwrap_or_default();
        format!("commit {:.8}{by}", self.commit_sha)
    }
}

/// `$rows` chooses rows of `file_move moved`.
macro_rules! select_moves {
    ($name:literal, $rows:literal, $filter:literal) => {
        sql!(
            "/* ",
            $name,
            " */ SELECT moved.id, moved.comparison, moved.old_path, moved.new_path, moved.before_sha, moved.commit_sha, moved.author, \
                moved.blob_id, moved.evidence, moved.state, moved.found_at FROM ",
            $rows,
            " WHERE moved.project = ? AND moved.target_branch = ? AND ",
            $filter
        )
    };
}

const LIST_IN_STATE: &str = select_moves!("moves.list_in_state", "file_move moved FORCE INDEX (idx_move_state)", "moved.state = ?");

const LIST_RECENT_DOUBTS: &str = select_moves!(
    "moves.list_recent_doubts",
    "file_move moved FORCE INDEX (idx_move_state)",
    "moved.state = {MoveState::Doubtful} AND moved.found_at > CURRENT_TIMESTAMP(6) - INTERVAL 7 DAY"
);

const LIST_OF_COMPARISON: &str =
    select_moves!("moves.list_of_comparison", "file_move moved FORCE INDEX (idx_move_comparison)", "moved.comparison = ?");

const LIST_FROM_PATHS: &str = select_moves!(
    "moves.list_from_paths",
    "JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN file_move moved FORCE INDEX (idx_move_from) ON moved.old_path = asked.path",
    "moved.state <> {MoveState::Half}"
);

const LIST_TO_PATHS: &str = select_moves!(
    "moves.list_to_paths",
    "JSON_TABLE(?, '$[*]' COLUMNS (path {FILE_PATH} PATH '$')) AS asked \
    STRAIGHT_JOIN file_move moved FORCE INDEX (idx_move_to) ON moved.new_path = asked.path",
    "moved.state <> {MoveState::Half}"
);

const LIST_PATHS: &str = sql!(
    "/* moves.list_paths */ SELECT old_path, new_path FROM file_move FORCE INDEX (idx_move_state) \
    WHERE project = ? AND target_branch = ? AND state <> {MoveState::Half}"
);

/// The old and the new path of each sure or doubtful move.
pub async fn all_paths(store: &Store, project: &str, branch: &str) -> Result<Vec<Move>, StoreError> {
    store.rows(LIST_PATHS, (project, branch)).await
}

fn oldest_first(mut moves: Vec<FileMove>) -> Vec<FileMove> {
    moves.sort_by_key(|moved| moved.id);
    moves
}

/// The sure moves that are not carried yet, the oldest first.
pub async fn to_carry(store: &Store, project: &str, branch: &str) -> Result<Vec<FileMove>, StoreError> {
    Ok(oldest_first(store.rows(LIST_IN_STATE, (project, branch, MoveState::Sure)).await?))
}

/// The added and the deleted files that have no partner, the oldest first.
pub async fn halves(store: &Store, project: &str, branch: &str) -> Result<Vec<FileMove>, StoreError> {
    Ok(oldest_first(store.rows(LIST_IN_STATE, (project, branch, MoveState::Half)).await?))
}

/// The doubtful moves of the last seven days, the oldest first.
pub async fn recent_doubts(store: &Store, project: &str, branch: &str) -> Result<Vec<FileMove>, StoreError> {
    Ok(oldest_first(store.rows(LIST_RECENT_DOUBTS, (project, branch)).await?))
}

/// Also its halves.
pub async fn of_comparison(store: &Store, project: &str, branch: &str, comparison: &str) -> Result<Vec<FileMove>, StoreError> {
    Ok(oldest_first(store.rows(LIST_OF_COMPARISON, (project, branch, comparison)).await?))
}

/// The sure and the doubtful moves that have left these paths, the oldest first.
pub async fn from_paths(store: &Store, project: &str, branch: &str, paths: &BTreeSet<&str>) -> Result<Vec<FileMove>, StoreError> {
    of_paths(store, LIST_FROM_PATHS, project, branch, paths).await
}

/// As [`from_paths`], by the new paths.
pub async fn to_paths(store: &Store, project: &str, branch: &str, paths: &BTreeSet<&str>) -> Result<Vec<FileMove>, StoreError> {
    of_paths(store, LIST_TO_PATHS, project, branch, paths).await
}

async fn of_paths(
    store: &Store,
    sql: &'static str,
    project: &str,
    branch: &str,
    paths: &BTreeSet<&str>,
) -> Result<Vec<FileMove>, StoreError> {
    if paths.is_empty() {
        return Ok(Vec::new());
    }
    Ok(oldest_first(store.rows(sql, (json!(paths).to_string(), project, branch)).await?))
}

/// For each path that a file has left: the last sure move from there, and then each later move of the same file.
pub async fn onwards(
    store: &Store,
    project: &str,
    branch: &str,
    paths: &BTreeSet<&str>,
) -> Result<BTreeMap<String, Vec<FileMove>>, StoreError> {
    let first = from_paths(store, project, branch, paths).await?.into_iter().filter(FileMove::is_sure);
    let mut chains: BTreeMap<String, Vec<FileMove>> = first.map(|moved| (moved.from.clone(), vec![moved])).collect();

    for _ in 0..STEPS_MAX {
        let ends = chains.values().filter_map(|chain| Some(chain.last()?.to.as_str())).collect();
        let later = from_paths(store, project, branch, &ends).await?;
        if !extend(&mut chains, |last| later.iter().find(|next| next.is_sure() && next.from == last.to && next.id > last.id)) {
            break;
        }
    }
    Ok(chains)
}

/// The last move of the file that has left this path. `None` also if that file has come back.
pub async fn away_from(store: &Store, project: &str, branch: &str, path: &str) -> Result<Option<FileMove>, StoreError> {
    let chain = onwards(store, project, branch, &BTreeSet::from([path])).await?.remove(path);
    Ok(chain.unwrap_or_default().pop().filter(|last| last.to != path))
}

/// For each path at which a file has arrived: its sure moves, the newest first.
pub async fn backwards(
    store: &Store,
    project: &str,
    branch: &str,
    paths: &BTreeSet<&str>,
) -> Result<BTreeMap<String, Vec<FileMove>>, StoreError> {
    let last = to_paths(store, project, branch, paths).await?.into_iter().filter(FileMove::is_sure);
    let mut chains: BTreeMap<String, Vec<FileMove>> = last.map(|moved| (moved.to.clone(), vec![moved])).collect();

    // The file that has arrived may have left again.
    let reached: BTreeSet<&str> = chains.keys().map(String::as_str).collect();
    let departures = from_paths(store, project, branch, &reached).await?;
    for left in departures {
        if left.is_sure() && chains.get(&left.from).is_some_and(|chain| chain[0].id < left.id) {
            chains.remove(&left.from);
        }
    }

    for _ in 0..STEPS_MAX {
        let starts = chains.values().filter_map(|chain| Some(chain.last()?.from.as_str())).collect();
        let earlier = to_paths(store, project, branch, &starts).await?;
        if !extend(&mut chains, |first| earlier.iter().rfind(|before| before.is_sure() && before.to == first.from && before.id < first.id))
        {
            break;
        }
    }
    Ok(chains)
}

/// Returns whether a chain has grown.
fn extend<'m>(chains: &mut BTreeMap<String, Vec<FileMove>>, next: impl Fn(&FileMove) -> Option<&'m FileMove>) -> bool {
    let mut has_grown = false;
    for chain in chains.values_mut() {
        if let Some(moved) = chain.last().and_then(&next) {
            chain.push(moved.clone());
            has_grown = true;
        }
    }
    has_grown
}
