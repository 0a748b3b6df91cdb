//! Rolls back one service in one environment. Its keys can lie in several files, and a file can have the keys of other services.

use model::decide::values::changed::Landed;

use super::{Obstacle, Step, align, completed, of_newest, to_value};

/// The entry of a commit that the reader of the branch has followed begins so.
const OUTSIDE: &str = "outside";

#[derive(Debug, Default)]
pub struct ServiceHistory {
    /// The changes of the service's keys, file by file.
    pub own: Vec<Landed>,
    /// For each file, the changes of all its keys.
    files: Vec<Vec<Landed>>,
}

impl ServiceHistory {
    /// `files` has the history of each file, the newest change first.
    pub fn new(mut files: Vec<Vec<Landed>>, is_own: impl Fn(&Landed) -> bool) -> Self {
        for file in &mut files {
            let stored = file.clone();
            align(file, &stored);
        }

        if files.len() > 1 {
            order_commits(&mut files);
        }

        // One commit has another position in each of its files. It must count as one change.
        let stored = files.concat();
        for change in files.iter_mut().flatten().filter(|change| is_commit(change)) {
            let same = stored.iter().filter(|other| is_commit(other) && other.merge_sha == change.merge_sha);
            if let Some(last) = same.max_by(|a, b| a.position().cmp(&b.position())) {
                change.batch_id = last.batch_id;
                change.entry.clone_from(&last.entry);
            }
        }
        Self { own: files.iter().flatten().filter(|change| is_own(change)).cloned().collect(), files }
    }

    /// Undoes the newest change of the service. With `to`, each file returns to that value or commit, if it had one.
    pub fn steps(&self, to: Option<&str>) -> Result<Vec<Step<'_>>, Obstacle<'_>> {
        let steps = match to {
            None => of_newest(&self.own)?,
            Some(to) => self.to_value(to)?,
        };

        let mut all = Vec::new();
        for file in &self.files {
            let own = steps.iter().filter(|step| file.first().is_some_and(|change| change.path == step.present.path));
            all.extend(completed(own.cloned().collect(), file)?);
        }
        Ok(all)
    }

    /// The keys that these steps leave, although one change has set them together with a key that returns.
    pub fn staying(&self, steps: &[Step<'_>]) -> Vec<&Landed> {
        let is_same_key = |one: &Landed, other: &Landed| one.path == other.path && one.key == other.key;
        let is_newest = |change: &&Landed| self.own.iter().find(|other| is_same_key(other, change)) == Some(*change);
        let stays = |change: &&Landed| {
            steps.iter().any(|step| !step.stays() && step.present.position() == change.position())
                && !steps.iter().any(|step| is_same_key(step.present, change))
        };
        self.own.iter().filter(stays).filter(is_newest).filter(|change| !change.changes_nothing()).collect()
    }

    fn to_value(&self, to: &str) -> Result<Vec<Step<'_>>, Obstacle<'_>> {
        let mut steps = Vec::new();
        for file in self.own.chunk_by(|a, b| a.path == b.path) {
            match to_value(file, to) {
                Ok(own) => steps.extend(own),
                Err(Obstacle::NeverHad) => {}
                Err(obstacle) => return Err(obstacle),
            }
        }
        if steps.is_empty() { Err(Obstacle::NeverHad) } else { Ok(steps) }
    }
}

/// The position of a commit only orders it in its own file. This puts it behind the changes that Muster has seen earlier in the others.
fn order_commits(files: &mut [Vec<Landed>]) {
    let stored = files.concat();
    for file in files {
        let mut next_request = None;
        for change in file {
            if change.operation_id.is_some() {
                next_request = Some(change.batch_id);
            } else if is_commit(change) && change.entry.starts_with(OUTSIDE) {
                let earlier = || stored.iter().filter(|other| other.merged_at < change.merged_at);
                let batches = earlier().filter(|other| other.operation_id.is_some()).map(|other| other.batch_id);
                let batch = batches.filter(|batch| next_request.is_none_or(|next| *batch < next)).fold(change.batch_id, Ord::max);
                let entry = format!("{OUTSIDE}-seen-{:06}-{}", earlier().count(), change.entry);

                change.batch_id = batch;
                change.entry = entry;
            }
        }
    }
}

fn is_commit(change: &Landed) -> bool {
    change.operation_id.is_none() && change.merge_sha.is_some() && !change.changes_nothing()
}
