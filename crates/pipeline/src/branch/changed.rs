//! Finds the files with a history that commits of others have changed. It compares the ids of their contents, and needs no diff.

use std::collections::BTreeSet;

use shared::read::admit::rewritten::{FOUND, is_recorded};
use shared::read::sweep::branches::RecentBatch;
use shared::read::values::current;

use super::{Moved, values};
use crate::forge::trailer::token_of;
use crate::forge::{Commit, Forge, ForgeResult, PathQuery};
use crate::relay::{EffectError, Relay};

/// If Muster's commits divide those of others into more ranges, all known files count as changed.
const RANGES_MAX: usize = 10;

pub(super) async fn record(relay: &Relay, moved: &Moved<'_>, recent: &[RecentBatch]) -> Result<(), EffectError> {
    // If a merge and the force-push that removes it lie between two reads, no commit shows that the values have changed.
    for batch in recent {
        let is_unseen = !batch.is_followed && batch.merge_sha.as_ref().is_some_and(|merge| !moved.contains(merge));
        if is_unseen && is_recorded(&relay.store, FOUND, batch.id).await? {
            let rewritten = Moved { commits: moved.commits.clone(), own: moved.own.clone(), is_complete: false, ..*moved };
            return record_changed(relay, &rewritten).await;
        }
    }
    record_changed(relay, moved).await
}

async fn record_changed(relay: &Relay, moved: &Moved<'_>) -> Result<(), EffectError> {
    let ranges = ranges_of_others(moved);
    if ranges.as_ref().is_some_and(Vec::is_empty) {
        return Ok(());
    }
    let mut files = values::known_files(relay, moved.project).await?;
    if let Some(ranges) = ranges
        && !files.is_empty()
    {
        let mut changed = differing(&*relay.forge, moved, &ranges, &files).await?;
        // A read may have recorded a commit without moving the position. If the next commit undoes it, the ends of the range are equal.
        if moved.commits.len() > 1 {
            let rows = current::of_files(&relay.store, &files.difference(&changed).map(String::as_str).collect()).await?;
            let new: BTreeSet<&String> = moved.commits.iter().map(|commit| &commit.id).collect();
            changed.extend(rows.into_iter().filter(|row| row.commit_sha.as_ref().is_some_and(|id| new.contains(id))).map(|row| row.path));
        }
        files = changed;
    }
    if files.is_empty() { Ok(()) } else { Box::pin(values::record(relay, moved, &files)).await }
}

/// The commits before and after each series of commits of others. A comparison of the two heads would miss a person who undoes
/// Muster's commit between two reads. `None`: they are unknown, or too many.
fn ranges_of_others<'m>(moved: &'m Moved<'_>) -> Option<Vec<(&'m str, &'m str)>> {
    if !moved.is_complete {
        return None;
    }
    let line = moved.line();
    // A person has merged the branch into an older commit, so the line does not pass the stored head.
    if line.last().is_some_and(|oldest| oldest.parents.first().map(String::as_str) != moved.from) {
        return None;
    }
    let mut ranges = Vec::new();
    let of_others = line.split(|commit| moved.own.contains(&commit.id));
    for series in of_others.flat_map(|series| series.chunk_by(|_, older| !may_be_own(moved, older))) {
        if let (Some(&newest), Some(&oldest)) = (series.first(), series.last()) {
            ranges.push((oldest.parents.first()?.as_str(), newest.id.as_str()));
        }
    }
    (ranges.len() <= RANGES_MAX).then_some(ranges)
}

/// Whether it may merge a batch that is not settled yet. Such a commit ends its series.
fn may_be_own(moved: &Moved<'_>, commit: &Commit) -> bool {
    token_of(&commit.message).is_some() || commit.parents.iter().skip(1).any(|parent| moved.own.contains(parent))
}

async fn differing(
    forge: &dyn Forge,
    moved: &Moved<'_>,
    ranges: &[(&str, &str)],
    known: &BTreeSet<String>,
) -> ForgeResult<BTreeSet<String>> {
    let queries: Vec<PathQuery> = known.iter().map(|path| PathQuery { path: path.clone(), hash: false }).collect();
    let mut differing = BTreeSet::new();
    for (before, after) in ranges {
        let before = forge.existing_paths(moved.project, before, &queries).await?;
        let after = forge.existing_paths(moved.project, after, &queries).await?;
        differing.extend(known.iter().filter(|path| before.get(*path) != after.get(*path)).cloned());
    }
    Ok(differing)
}
