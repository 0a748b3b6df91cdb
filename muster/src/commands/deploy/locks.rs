//! Warns the user of `muster set` if a new dependency of a chart does not fit its `Chart.lock`.

use std::collections::BTreeSet;

use api::values::FoundValue;
use deploys::charts::{is_exact, is_of_dependencies, place_in_lock};
use deploys::file_names::lock_of;
use edits::{Action, Edit, Format};
use model::request::{Change, FileEdit};
use tokio::time::{Instant, timeout_at};

use super::present::{self, CHECK_LIMIT, CHECKED_KEYS};
use crate::client::{Answer, Client};

/// It passes over a lock that the server does not show in time.
pub async fn warnings(client: &Client, target: &str, change: &Change) -> BTreeSet<String> {
    let deadline = Instant::now() + CHECK_LIMIT;
    let get = async |path: &str, edit: Edit| {
        let order = present::order(target, FileEdit { path: path.to_owned(), edit });
        let answer = timeout_at(deadline, client.order_by_api(&order)).await.ok()?;
        answer.and_then(Answer::<FoundValue>::of).ok().map(|found| found.typed)
    };

    let written = change.writes().paths();
    let mut warnings = BTreeSet::new();
    for FileEdit { path, edit } in change.edits().iter().filter(|file| is_of_dependencies(file)).take(CHECKED_KEYS) {
        let Some(lock) = lock_of(path).filter(|lock| !written.contains(&lock.as_str())) else { continue };
        if get(&lock, place_in_lock("digest")).await.is_none_or(|digest| digest.is_generated) {
            continue;
        }

        let present = get(path, edit.clone()).await.map(|found| found.value);
        if present.clone().is_some_and(|value| edit.action == Action::Set(value)) {
            continue;
        }

        // An outdated lock fits again if the chart returns to its version. The lock of a range has another digest.
        let locked = get(&lock, Edit { format: Some(Format::Yaml), ..edit.clone() }).await;
        let was_exact = present.is_some_and(|value| value.as_str().is_some_and(is_exact));
        if !was_exact || locked.is_none_or(|locked| edit.action != Action::Set(locked.value)) {
            warnings.insert(format!(
                "Warning: {lock} will not fit the new dependencies, so `helm dependency build` will fail. \
                 Run `helm dependency update`, and commit the lock."
            ));
        }
    }
    warnings
}
