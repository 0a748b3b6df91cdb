//! Decides whether a caller can go on, or must wait for rows that are left.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use shared::read::moves::onwards;
use shared::read::sweep::unread::Unread;

use super::next::{Goal, OwnFiles, Run, is_unlisted, may_move};
use super::reader::Reader;
use crate::contents::at_paths;
use crate::forge::ForgeError;
use crate::relay::EffectError;

/// So long, a run waits for rows that it needs and that another process has taken.
const WAIT_MAX: Duration = Duration::from_secs(8);
const WAIT_STEP: Duration = Duration::from_millis(100);

/// What keeps a run from its goal.
enum Obstacle {
    None,
    /// Commits without a list have turned out to concern the own files.
    NewDoubt,
    /// Another process has taken a row that may be needed.
    Taken(Option<ForgeError>),
    Lasting(ForgeError),
}

impl Reader<'_> {
    /// A request can follow its file, so it also needs the rows of the new path.
    pub(super) async fn reach_with_new_paths(&mut self, goal: Goal<'_>) -> Result<(), EffectError> {
        self.reach(goal).await?;
        let Some(own) = goal.own_files() else { return Ok(()) };

        let mut paths = own.paths.clone();
        loop {
            let known: BTreeSet<&str> = paths.iter().map(String::as_str).collect();
            let chains = onwards(&self.relay.store, &self.project.path, &self.project.target_branch, &known).await?;
            let new_paths: BTreeSet<String> = chains.into_values().flatten().map(|moved| moved.to).collect();
            if new_paths.is_subset(&paths) {
                return Ok(());
            }
            paths.extend(new_paths);
            self.reach(Goal::Files(OwnFiles { paths: &paths, matches: own.matches })).await?;
        }
    }

    /// Does the rows that the goal needs, or says why the caller must wait.
    async fn reach(&mut self, goal: Goal<'_>) -> Result<(), EffectError> {
        let mut run = Run::new(goal);
        let mut harmless = BTreeSet::new();
        let mut wait_until = None;
        let rows = loop {
            let rows = Box::pin(self.work(&mut run)).await?;
            match self.obstacle(&mut run, &rows, &mut harmless).await? {
                Obstacle::None => break rows,
                Obstacle::NewDoubt => {}
                Obstacle::Taken(_) if Instant::now() < *wait_until.get_or_insert_with(|| Instant::now() + WAIT_MAX) => {
                    tokio::time::sleep(WAIT_STEP).await;
                }
                Obstacle::Taken(None) => break rows,
                Obstacle::Taken(Some(error)) | Obstacle::Lasting(error) => return Err(error.into()),
            }
        };

        if matches!(goal, Goal::Everything | Goal::DueTargets(_)) {
            Box::pin(self.compare_due_targets(&rows)).await?;
        }
        Ok(())
    }

    /// `harmless`: the rows without a list that do not concern the own files.
    async fn obstacle(&self, run: &mut Run<'_>, rows: &[Unread], harmless: &mut BTreeSet<u64>) -> Result<Obstacle, EffectError> {
        if matches!(run.goal, Goal::DueTargets(_)) {
            let is_underway = rows.iter().any(|row| row.taken_for_s.is_some() && (may_move(row) || run.goal.is_named_by(row)));
            return Ok(if is_underway { Obstacle::Taken(None) } else { Obstacle::None });
        }

        if let Some(own) = run.goal.own_files() {
            for row in rows.iter().filter(|row| is_unlisted(row)) {
                if harmless.contains(&row.id) || run.doubtful.contains(&row.id) {
                    continue;
                }
                let is_doubtful = match self.is_concerned(run.goal, row, own).await {
                    Err(EffectError::Forge(ForgeError::Unreachable { .. } | ForgeError::NotFound { .. })) => true,
                    answer => answer?,
                };
                if is_doubtful {
                    run.doubtful.insert(row.id);
                    return Ok(Obstacle::NewDoubt);
                }
                harmless.insert(row.id);
            }
        }

        let is_own = |row: &&Unread| run.goal.is_named_by(row) || run.doubtful.contains(&row.id);
        let own: Vec<&Unread> = rows.iter().filter(is_own).collect();
        let is_taken = |row: &Unread| row.taken_for_s.is_some();
        if let Some(row) = own.iter().find(|row| may_move(row)) {
            let why = match run.goal {
                Goal::History(_) => "may have added, changed or moved a file whose history is needed",
                _ => "may have moved a file, with its holds, secrets and accesses",
            };
            let error = self.must_wait(row, why);
            let is_underway = rows.iter().any(|row| may_move(row) && is_taken(row));
            return Ok(if is_underway { Obstacle::Taken(Some(error)) } else { Obstacle::Lasting(error) });
        }

        Ok(match (run.goal, own.first()) {
            (Goal::History(_), Some(row)) => {
                let error = self.must_wait(row, "has changed a file whose history is needed");
                if rows.iter().any(is_taken) { Obstacle::Taken(Some(error)) } else { Obstacle::Lasting(error) }
            }
            (Goal::Everything, _) if rows.iter().any(is_taken) => Obstacle::Taken(None),
            _ => Obstacle::None,
        })
    }

    /// Whether the goal needs these commits without a list. A history needs each edit of its files, and a request only their moves.
    async fn is_concerned(&self, goal: Goal<'_>, row: &Unread, own: OwnFiles<'_>) -> Result<bool, EffectError> {
        if matches!(goal, Goal::History(_)) {
            // Only the list tells whether the commits have added a file that matches.
            let paths = Vec::from_iter(own.paths);
            let at = |commit| self.project.at(&*self.relay.forge, commit);
            return Ok(own.matches.is_some()
                || at_paths(at(&row.work.before_sha), &paths).await? != at_paths(at(&row.work.after_sha), &paths).await?);
        }
        Ok(!self.possibly_moved(row, own.paths).await?.is_empty())
    }

    fn must_wait(&self, row: &Unread, why: &str) -> ForgeError {
        let own_error = self.error.as_ref().map(ToString::to_string);
        let cause = row.last_error.clone().or(own_error).map(|error| format!("; last error: {error}")).unwrap_or_default();
        ForgeError::Unread { commit: row.work.after_sha.clone(), why: format!("one of them {why}{cause}") }
    }
}
