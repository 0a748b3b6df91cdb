//! Follows each target branch, and keeps the stored rules equal to its rules file. A branch at rest costs one call.

use std::time::{Duration, Instant};

use model::moment::Span;
use model::state::Trigger;
use pipeline::branch::{self, Occasion, Reader, rewrites};
use pipeline::forge::ProjectRef;
use pipeline::relay::{EffectError, Relay};
use pipeline::rules_file::{self, Refreshed};
use pipeline::side_by_side::{FutureExt, side_by_side};
use shared::StoreError;
use shared::read::admit::rewritten::{merged_requests, unaccepted};
use shared::read::partitions::partitions;
use shared::read::sweep::branches::Position;
use shared::read::sweep::rules_files::{RulesFile, rules_files};
use shared::store::Store;

use super::{SweepReport, noted};

/// While little is left of the forge's hourly rate limit.
const PAUSE_AT_LOW_BUDGET: Duration = Duration::from_secs(10 * 60);
/// Questions whose answers rarely change are asked once in this time, in seconds.
const RARE_PERIOD_S: i64 = 15 * 60;

/// A target branch at the beginning of a sweep.
pub(super) struct Branch {
    pub project: ProjectRef,
    pub position: Position,
    is_due: bool,
}

impl Branch {
    /// Whether this is its first read in a quarter of an hour.
    pub fn begins_period(&self) -> bool {
        let Position { swept_at, now, .. } = self.position;
        self.is_due && swept_at.is_none_or(|last| last.unix_s() / RARE_PERIOD_S != now.unix_s() / RARE_PERIOD_S)
    }
}

/// If the time is not enough for all branches, the next sweep begins with those that this one has left.
pub(super) async fn list(relay: &Relay, pause: Duration) -> Result<Vec<Branch>, StoreError> {
    let pause = if relay.budget_forbids(Trigger::FollowUp).await?.is_some() { PAUSE_AT_LOW_BUDGET } else { pause };
    let mut all = Vec::new();
    for project in branch::followed(&relay.store).await? {
        let position = branch::position(&relay.store, &project).await?;
        let is_paused = position.swept_at.is_some_and(|last| (last..last.plus(Span(pause.as_secs()))).contains(&position.now));
        all.push(Branch { project, position, is_due: !is_paused });
    }
    all.sort_by_key(|branch| branch.position.swept_at);
    Ok(all)
}

/// Reads the branches side by side. Returns how many rules have changed.
pub(super) async fn read_all(relay: &Relay, branches: &[Branch], report: &mut SweepReport, until: Instant) -> Result<u32, StoreError> {
    let files = &rules_files(&relay.store).await?;
    let reads = side_by_side(branches.iter().collect(), until, |branch, share| {
        async move { read(&relay.within(share), branch, files).await }.boxed()
    });
    let mut changed = 0;
    for (read, Branch { project, .. }) in reads.await.into_iter().zip(branches) {
        match read {
            // The end of the sweep raises the alarm for a file that is not used.
            Ok(refreshed) => changed += refreshed.iter().map(|one| u32::from(matches!(one, Refreshed::Replaced))).sum::<u32>(),
            Err(EffectError::Store(error)) => noted(Err(error), report)?,
            Err(EffectError::Forge(error)) => {
                report.problems.push(format!("the branch {} of {} could not be read: {error}", project.target_branch, project.path));
            }
        }
    }
    Ok(changed)
}

async fn read(relay: &Relay, Branch { project, is_due, .. }: &Branch, files: &[RulesFile]) -> Result<Vec<Refreshed>, EffectError> {
    if !is_due {
        branch::note_heads(relay, project).await?;
        branch::catch_up_if_behind(relay, project).await?;
        return Ok(Vec::new());
    }

    let mut reader = Reader::at_head(relay, project, Occasion::Sweep).await?;
    let refreshed = rules_file::refresh(&relay.store, project.at(&*relay.forge, reader.head()), files).await;
    reader.catch_up().await?;
    refreshed
}

/// Repeats the alarm for the revokes that a force-push has removed, until an operator resumes their partition.
pub(super) async fn tell_of_lost_revokes(store: &Store) -> Result<(), StoreError> {
    for partition in partitions(store).await? {
        if partition.closed_at.is_none() && rewrites::has_paused(&partition) {
            for batch in unaccepted(store, &partition.key).await? {
                rewrites::tell_of_revokes(&partition.key, &merged_requests(store, batch).await?);
            }
        }
    }
    Ok(())
}
