//! When Muster saw which head of a branch, and when it did not watch.

use model::moment::Moment;

use crate::error::StoreError;
use crate::read::partitions::Partition;
use crate::store::Store;

/// Most unwatched periods of one branch in an answer.
const UNWATCHED_MAX: u32 = 1_000;

/// This commit was the head at this time.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord)]
pub struct Sighting {
    pub at: Moment,
    pub commit: String,
}

/// The sightings that are nearest to a time.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Around {
    /// `None`: the time lies before the records.
    pub before: Option<Sighting>,
    /// `None`: Muster has not read the branch since.
    pub after: Option<Sighting>,
}

const READ_LAST_MOVE: &str = "/* heads.read_last_move */ SELECT head_sha, at FROM branch_head FORCE INDEX (idx_head_at) \
    WHERE project = ? AND target_branch = ? AND at <= ? ORDER BY at DESC LIMIT 1";

const READ_NEXT_MOVE: &str = "/* heads.read_next_move */ \
    SELECT head_sha, at, earlier_sha, earlier_at, is_unwatched FROM branch_head FORCE INDEX (idx_head_at) \
    WHERE project = ? AND target_branch = ? AND at > ? ORDER BY at LIMIT 1";

const READ_POSITION: &str = "/* heads.read_position */ SELECT head_sha, read_at FROM branch_position \
    WHERE project = ? AND target_branch = ? AND head_sha IS NOT NULL";

const LIST_UNWATCHED: &str = "/* heads.list_unwatched */ SELECT earlier_at, at FROM branch_head FORCE INDEX (idx_head_at) \
    WHERE project = ? AND target_branch = ? AND at > ? AND at <= ? AND is_unwatched = 1 ORDER BY at LIMIT ?";

type NextMove = (String, Moment, Option<String>, Option<Moment>, bool);

/// The records of a renamed repository keep its earlier path.
fn project_paths(partition: &Partition) -> Vec<&String> {
    partition.former_projects.iter().chain([&partition.settings.project]).collect()
}

/// On the branch of this partition.
pub async fn around(store: &Store, partition: &Partition, time: Moment) -> Result<Around, StoreError> {
    let branch = &partition.settings.target_branch;
    let mut seen: Vec<(String, Moment)> = Vec::new();
    for project in project_paths(partition) {
        // This comes first, so a move between the reads is among the next ones.
        seen.extend(store.first::<(String, Moment)>(READ_POSITION, (project, branch)).await?);
        seen.extend(store.first::<(String, Moment)>(READ_LAST_MOVE, (project, branch, time)).await?);
        if let Some((head, at, earlier_head, earlier_at, _)) = store.first::<NextMove>(READ_NEXT_MOVE, (project, branch, time)).await? {
            seen.push((head, at));
            seen.extend(earlier_head.zip(earlier_at));
        }
    }

    let (before, after): (Vec<_>, Vec<_>) = seen.into_iter().map(|(commit, at)| Sighting { at, commit }).partition(|seen| seen.at <= time);
    Ok(Around { before: before.into_iter().max(), after: after.into_iter().min() })
}

/// The periods in which the branch of this partition has moved while Muster did not watch it, if they overlap this one.
pub async fn unwatched(store: &Store, partition: &Partition, since: Moment, until: Moment) -> Result<Vec<(Moment, Moment)>, StoreError> {
    let branch = &partition.settings.target_branch;
    let mut periods: Vec<(Moment, Moment)> = Vec::new();
    for project in project_paths(partition) {
        periods.extend(store.rows::<(Moment, Moment)>(LIST_UNWATCHED, (project, branch, since, until, UNWATCHED_MAX)).await?);
        if let Some((_, end, _, Some(start), true)) = store.first::<NextMove>(READ_NEXT_MOVE, (project, branch, until)).await?
            && start < until
        {
            periods.push((start, end));
        }
    }
    Ok(periods)
}
