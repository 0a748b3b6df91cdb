//! Finds the holds that have lost their files or their keys. Such a hold stops no job.

use std::collections::BTreeSet;
use std::time::Instant;

use api::ops::checks::Check;
use model::decide::values::Kept;
use model::decide::values::order::{Mark, Stage};
use model::paths::is_allowed;
use pipeline::forge::{PathQuery, ProjectRef};
use pipeline::relay::{EffectError, Relay};
use shared::StoreError;
use shared::read::marks;
use shared::read::moves::FileMove;
use shared::read::partitions::Partition;
use shared::read::values::Present;

use super::moves::{self, Doubt, doubt_in_words, new_path};

pub(super) async fn examine(relay: &Relay, partition: &Partition, stop_at: Instant) -> Result<Vec<Check>, StoreError> {
    let name = format!("holds.{}", partition.key);
    let all = marks::holds(&relay.store).await?;
    let mut holds = all.clone();
    holds
        .retain(|hold| hold.partition_key == partition.key && matches!(hold.stage(), Stage::Landed | Stage::Failed) && !only_removes(hold));
    if holds.is_empty() {
        return Ok(Vec::new());
    }
    let project = ProjectRef::of(&partition.settings);
    let forge = relay.until(stop_at).forge;
    let queries: Vec<PathQuery> = holds.iter().map(|hold| PathQuery { path: hold.path.clone(), hash: false }).collect();
    let read = async {
        let head = forge.target_head(&project).await?;
        let files = forge.existing_paths(&project, &head, &queries).await?;
        Ok::<_, EffectError>((files, moves::of_holds(&relay.store, project.at(&*forge, &head), &holds, &all).await?))
    };
    let (files, doubts) = match Box::pin(read).await {
        Ok(found) => found,
        Err(EffectError::Store(error)) => return Err(error),
        Err(EffectError::Forge(error)) => {
            return Ok(vec![Check::unseen(name, format!("the held files could not be read: {error}"), "run `muster doctor` again")]);
        }
    };
    let paths: BTreeSet<&str> = holds.iter().map(|hold| hold.path.as_str()).collect();
    let mut removed = Present::in_files(&relay.store, &partition.key, &paths).await?;
    removed.retain(|value| value.operation_id.is_none() && value.new == Kept::Missing);
    let mut checks = Vec::new();
    for (hold, doubt) in holds.iter().zip(&doubts) {
        let held = hold.hold_in_words();
        let release = format!("end this hold with `muster release {}`", hold.path);
        if let Some(Doubt::MayHaveMoved(moved)) = doubt {
            let mut todo = format!("{release}. If the file has moved, first run `muster set {} KEY=VALUE --hold`", new_path(moved));
            if files.contains_key(&hold.path) {
                todo += &format!(". If it was only copied, hold it again with `muster set {} KEY=VALUE --hold`", hold.path);
            }
            checks.push(Check::failed(&name, format!("{held}, but {}", doubt_in_words(moved)), todo));
        } else if !files.contains_key(&hold.path) {
            let todo = format!(
                "if it has moved, and `muster holds` lacks the new path after a minute, run `muster set NEW_FILE KEY=VALUE --hold`; then {release}"
            );
            checks.push(Check::failed(&name, format!("{held}, but the branch has no such file"), todo));
        } else if let Some(Doubt::Returned(FileMove { from, .. })) = doubt {
            let todo = format!(
                "hold it there too with `muster set {from} KEY=VALUE --hold`. If that file needs no hold, {release}, and hold {} again",
                hold.path
            );
            checks.push(Check::failed(
                &name,
                format!("{held}, but the file has moved here from {from}, and is back there without a hold"),
                todo,
            ));
        } else if let Some(value) = removed.iter().find(|value| value.path == hold.path && hold.keys().contains(&value.key)) {
            let todo = format!("{release}; if the value has another key now, then run `muster set FILE NEW_KEY=VALUE --hold`");
            checks.push(Check::failed(&name, format!("{held}, but {} has removed {}", value.origin(), value.key), todo));
        } else if !is_allowed(&hold.path, &partition.settings.allowed_prefixes) {
            let todo = format!("add its folder with `muster partition set {}`, or {release}", partition.key);
            checks.push(Check::warning(&name, format!("{held}, but the file is outside the folders of the partition"), todo));
        }
    }
    Ok(checks)
}

/// A hold can keep a file deleted.
fn only_removes(hold: &Mark) -> bool {
    match hold.places {
        None => hold.blob_id.is_none(),
        Some(_) => !hold.new_values.is_empty() && hold.new_values.iter().all(|value| *value == Kept::Missing),
    }
}
