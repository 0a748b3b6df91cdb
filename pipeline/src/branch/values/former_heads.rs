//! Records the values that a file had at the heads that Muster has seen, if no list of commits leads through them.
//!
//! The forge may list no commits, or a force-push may have removed their start. A comparison with the head alone would then miss a value that
//! came and went, and an older change could replace the commit that brought the first value back.

use std::collections::BTreeMap;

use model::decide::values::changed::Landed;
use shared::read::moves;
use shared::read::partitions::Partition;
use shared::read::sweep::unread::Work;

use super::{Pass, Recorder};
use crate::branch::Moved;
use crate::branch::next::{FileRows, has_used_up_attempts};
use crate::forge::{ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};

/// Of one file. Each head costs up to three calls of the forge.
const HEADS_MAX: usize = 10;

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) struct FormerHead<'f> {
    row: &'f Work,
    /// A later read has begun at this commit. Otherwise, a batch of its own read may be newer.
    ends_read: bool,
}

impl FormerHead<'_> {
    /// Whether this change is surely older.
    pub fn follows(self, change: &Landed) -> bool {
        let until = if change.operation_id.is_none() || self.ends_read { self.row.found_at } else { self.row.since_at };
        change.merged_at < until || change.merge_sha.as_ref() == Some(&self.row.since_sha)
    }
}

/// `head` is the position. The caller records the values there afterwards.
pub(in crate::branch) async fn record(
    relay: &Relay,
    project: &ProjectRef,
    head: &str,
    partitions: &[Partition],
    part: &[FileRows<'_>],
) -> Result<(), EffectError> {
    for rows in rows_by_head(relay, project, part).await?.into_values() {
        let first = rows[0];
        let moved = Moved::new(project, Some(&first.before_sha), &first.after_sha);
        let mut recorder = Recorder::new(relay, &moved, head, first.found_at).await?;
        let ends_read = part.iter().flat_map(|file| &file.rows).any(|row| row.work.since_sha == first.after_sha);

        let paths = rows.iter().flat_map(|row| row.paths()).map(String::as_str).collect();
        for partition in partitions {
            match recorder.record(Pass::FormerHead(FormerHead { row: first, ends_read }), partition, &paths).await {
                // The forge has lost a commit that a force-push has removed.
                Ok(()) | Err(EffectError::Forge(ForgeError::NotFound { .. })) => {}
                Err(error) => return Err(error),
            }
        }
    }
    Ok(())
}

/// All rows of each file but its last one, by the order and the id of their commit.
async fn rows_by_head<'u>(
    relay: &Relay,
    project: &ProjectRef,
    part: &[FileRows<'u>],
) -> Result<BTreeMap<(u64, u32, &'u str), Vec<&'u Work>>, EffectError> {
    let mut by_head = BTreeMap::<_, Vec<&Work>>::new();
    // The forge may refuse a removed commit for good.
    let files: Vec<&FileRows<'u>> = part.iter().filter(|file| file.rows.len() > 1 && !has_used_up_attempts(file.oldest())).collect();
    if files.is_empty() {
        return Ok(by_head);
    }

    let paths = files.iter().map(|file| file.path.as_str()).collect();
    let arrivals = moves::backwards(&relay.store, &project.path, &project.target_branch, &paths).await?;
    for file in files {
        let mut rows: Vec<&Work> = file.rows.iter().map(|row| &row.work).collect();
        // Before its last move, the path had another file or none.
        let arrival = arrivals.get(file.path).and_then(|chain| rows.iter().rposition(|row| row.after_sha == chain[0].commit_sha));
        rows.drain(..arrival.unwrap_or(0));

        let last = &file.newest().work.after_sha;
        for row in rows.into_iter().rev().filter(|row| row.after_sha != *last).take(HEADS_MAX) {
            by_head.entry((row.number, row.step, row.after_sha.as_str())).or_default().push(row);
        }
    }
    Ok(by_head)
}
