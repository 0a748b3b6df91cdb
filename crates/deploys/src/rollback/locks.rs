//! Returns `Chart.lock` with the dependencies of `Chart.yaml`. The round checks that both fit each other.

use std::collections::BTreeSet;

use model::decide::values::changed::Landed;

use super::stack::Point;
use super::{Step, by_key};
use crate::charts::is_dependency;
use crate::file_names::lock_of;

/// `None`: the step changes no dependency of a chart.
fn lock_for(step: &Step<'_>) -> Option<String> {
    let Landed { path, place, .. } = step.present;
    if step.stays() || !is_dependency(path, place.as_ref()?) {
        return None;
    }
    lock_of(path)
}

/// The locks that must return with these steps, and that have no step yet.
pub fn locks_of(steps: &[Step<'_>]) -> BTreeSet<String> {
    steps.iter().filter_map(lock_for).filter(|lock| steps.iter().all(|step| step.present.path != *lock)).collect()
}

/// `history` has the changes from which the steps were planned. `locks` has the history of each file of [`locks_of`].
pub fn with_locks<'h>(mut steps: Vec<Step<'h>>, history: &[Landed], locks: &'h [Vec<Landed>]) -> Vec<Step<'h>> {
    for lock in locks {
        let of_chart = steps.iter().filter(|step| lock_for(step).is_some_and(|path| lock.first().is_some_and(|first| first.path == path)));
        let undone: BTreeSet<&String> = of_chart.flat_map(|step| undone_commits(step, history, lock)).collect();

        let mut more = Vec::new();
        for changes in by_key(lock).into_values() {
            let present = changes[0];
            let is_undone = |change: &&Landed| !change.changes_nothing() && change.merge_sha.as_ref().is_some_and(|id| undone.contains(id));
            if let Some(oldest) = changes.into_iter().rfind(is_undone)
                && !oldest.old.is_same(&present.new)
            {
                more.push(Step::new(present, Point::Before(oldest)));
            }
        }
        steps.append(&mut more);
    }
    steps
}

fn undone_commits<'c>(step: &Step<'_>, history: &'c [Landed], lock: &'c [Landed]) -> Vec<&'c String> {
    let Landed { path, key, .. } = step.present;
    let is_undone = |change: &&Landed| change.path == *path && change.key == *key && Point::After(change).time() > step.seen.time();

    // A bot can update the lock in a later commit. The version of a dependency has the same key in both files.
    let in_lock = || lock.iter().filter(|change| change.key == *key);
    let has_left_it = in_lock().next().is_some_and(|present| !present.new.is_same(step.to));
    let later_commit = in_lock().find(|change| has_left_it && change.old.is_same(step.to));

    history.iter().filter(is_undone).chain(later_commit).filter_map(|change| change.merge_sha.as_ref()).collect()
}
