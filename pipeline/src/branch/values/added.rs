//! Gives the first value of a key to the commit that has added the key, or its file. The later commits then count as changes.

use std::collections::BTreeSet;

use deploys::recording::in_base;
use edits::Edit;
use model::decide::values::Kept;
use shared::read::partitions::Partition;
use shared::transactions::values::record_commits::RecordCommitsOutcome;
use shared::transactions::values::record_found::FoundCommit;

use super::{ATTEMPTS, Recorder, outrun, steps};
use crate::branch::line::Line;
use crate::relay::EffectError;

impl Recorder<'_> {
    pub(super) async fn record_added_keys(&mut self, partition: &Partition, paths: &BTreeSet<&str>) -> Result<(), EffectError> {
        for _ in 0..ATTEMPTS {
            let Some(mut new) = self.first_values(partition, paths).await? else { return Ok(()) };
            new.commits = self.adding_commits(partition, &new.commits).await?;
            if new.commits.is_empty() {
                return Ok(());
            }

            match self.relay.store.run(&new).await? {
                RecordCommitsOutcome::Recorded => return Ok(()),
                RecordCommitsOutcome::PositionMoved => {
                    self.has_position_moved = true;
                    return Ok(());
                }
                RecordCommitsOutcome::Preempted => {}
            }
        }
        Err(outrun(self.moved.project))
    }

    /// `at_head` has the keys without a history. The result leaves out those that are older than the commits that are read.
    async fn adding_commits(&mut self, partition: &Partition, at_head: &[FoundCommit]) -> Result<Vec<FoundCommit>, EffectError> {
        let line = Line::of(self.moved);
        let paths = at_head.iter().map(|file| file.path.clone()).collect();
        let steps = steps::find(&mut self.contents, &line, line.ranges(|_| false), paths).await?;
        let places = partition.settings.places();

        let mut commits = Vec::new();
        for FoundCommit { path, keys, .. } in at_head {
            let mut open: Vec<&Edit> = keys.iter().map(|(key, ..)| key).collect();
            for step in steps.iter().filter(|step| step.path == *path) {
                let Some(author) = line.author(step) else { continue };
                let [before, after] = [step.before, step.after].map(|number| {
                    in_base(&places, &self.contents.as_base(line.id(number), path), path, &open, &partition.settings.secrets)
                });

                let mut keys = Vec::new();
                for ((key, old), new) in std::mem::take(&mut open).into_iter().zip(before).zip(after) {
                    if old == Kept::Missing && matches!(new, Kept::Value(_)) {
                        keys.push((key.clone(), new.clone(), new));
                    } else {
                        open.push(key);
                    }
                }
                let sha = line.id(step.after).to_owned();
                commits.push(FoundCommit {
                    path: path.clone(),
                    old_sha: sha.clone(),
                    sha,
                    author: Some(author),
                    keys,
                    ..FoundCommit::default()
                });
            }
        }
        commits.retain(|commit| !commit.keys.is_empty());
        Ok(commits)
    }
}
