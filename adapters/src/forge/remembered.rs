//! The settings of repositories that were read last.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use super::{ForgeResult, MrFacts, MrState, ProjectRef};

/// How long the name and settings of a repository are used without a new read.
const REMEMBERED_FOR: Duration = Duration::from_secs(600);
/// Another repository may have got the name. So a write, a list of new commits and the end of a pull request use no older settings.
const RECENT_FOR: Duration = Duration::from_secs(10);
/// How long the name alone is used, to read the head of a branch.
const NAME_KEPT_FOR: Duration = Duration::from_secs(3_600);

/// Muster does not follow the number alone, because another server may have the same one.
pub(super) const NAME_IS_TAKEN: &str = "another repository has this name now; give the new name with `muster partition set --project`";

/// A pull request that is missing, has ended or has another branch may be that of another repository, which has got the name.
pub(super) fn may_be_of_other_repository(facts: Option<&MrFacts>, branch: &str) -> bool {
    facts.is_none_or(|facts| facts.state != MrState::Opened || facts.source_branch != branch)
}

type Key = (String, Option<u64>, String);
type ByProject<T> = BTreeMap<Key, (Instant, Arc<T>)>;

fn key_of(project: &ProjectRef) -> Key {
    (project.path.clone(), project.id, project.target_branch.clone())
}

pub(super) struct Remembered<T> {
    settings: Mutex<ByProject<T>>,
    recent_for: Duration,
}

impl<T> Default for Remembered<T> {
    fn default() -> Self {
        Self::new(RECENT_FOR)
    }
}

impl<T> Remembered<T> {
    pub fn new(recent_for: Duration) -> Self {
        Self { settings: Mutex::default(), recent_for }
    }

    fn all(&self) -> MutexGuard<'_, ByProject<T>> {
        self.settings.lock().unwrap_or_else(PoisonError::into_inner)
    }

    pub fn forget(&self) {
        self.all().clear();
    }

    /// Lets the next call read the settings again, unless they are recent.
    pub fn forget_unless_recent(&self, project: &ProjectRef) {
        let own = key_of(project);
        self.all().retain(|key, (read_at, _)| *key != own || read_at.elapsed() < self.recent_for);
    }

    /// Settings that `get_or_read` would read again. A branch at rest needs only the name; if it has moved, the list of commits checks that.
    pub fn outdated(&self, project: &ProjectRef) -> Option<Arc<T>> {
        let all = self.all();
        let (read_at, settings) = all.get(&key_of(project))?;
        (REMEMBERED_FOR..NAME_KEPT_FOR).contains(&read_at.elapsed()).then(|| settings.clone())
    }

    pub async fn get_or_read(&self, project: &ProjectRef, read: impl Future<Output = ForgeResult<T>>) -> ForgeResult<Arc<T>> {
        let key = key_of(project);
        self.all().retain(|_, (read_at, _)| read_at.elapsed() < NAME_KEPT_FOR);
        let known = self.all().get(&key).filter(|(read_at, _)| read_at.elapsed() < REMEMBERED_FOR).map(|(_, settings)| settings.clone());
        if let Some(settings) = known {
            return Ok(settings);
        }
        let settings = Arc::new(read.await?);
        self.all().insert(key, (Instant::now(), settings.clone()));
        Ok(settings)
    }
}
