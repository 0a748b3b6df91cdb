//! Finds the doubtful moves, and the moved files that have come back, which concern a hold, an expiry or a build number.

use std::collections::BTreeSet;

use api::ops::checks::Check;
use model::decide::values::order::{Mark, Stage};
use model::ids::TargetKey;
use model::state::{MoveEvidence, MoveState};
use pipeline::branch::moves::has_returned;
use pipeline::branch::places_of;
use pipeline::forge::At;
use pipeline::relay::EffectError;
use shared::StoreError;
use shared::read::access::recorded::{self, Recorded};
use shared::read::marks;
use shared::read::moves::{self, FileMove};
use shared::read::partitions::{Partition, partitions};
use shared::read::siblings;
use shared::store::Store;

use super::persons::first_of;

/// What the stored moves say about the file of a hold.
pub(super) enum Doubt {
    /// The hold has stayed at the old path. There is one move for each possible new path.
    MayHaveMoved(Vec<FileMove>),
    /// The hold has followed this move, and the old path has the file again.
    Returned(FileMove),
}

/// One answer for each hold of `own`. `all`: the holds of all partitions. A move from before a hold does not concern it.
pub(super) async fn of_holds(store: &Store, head: At<'_>, own: &[Mark], all: &[Mark]) -> Result<Vec<Option<Doubt>>, EffectError> {
    let (project, branch) = (&head.project.path, &head.project.target_branch);
    let paths: BTreeSet<&str> = own.iter().map(|hold| hold.path.as_str()).collect();
    let left = moves::from_paths(store, project, branch, &paths).await?;
    let arrived = moves::backwards(store, project, branch, &paths).await?;
    let places = if arrived.is_empty() { Vec::new() } else { places_of(store, head.project).await? };

    let mut doubts = Vec::new();
    for hold in own {
        let concerns_hold = |moved: &&FileMove| moved.found_at > hold.created_at;
        let doubtful = left.iter().filter(concerns_hold).find(|moved| moved.from == hold.path && is_doubtful(moved));
        let mut doubt = doubtful.map(|moved| Doubt::MayHaveMoved(alternatives(moved, &left)));

        let is_held = |path: &str| all.iter().any(|other| other.path == path && hold.each_place().all(|place| other.covers_place(place)));
        for moved in arrived.get(&hold.path).map(Vec::as_slice).unwrap_or_default() {
            if doubt.is_none() && concerns_hold(&moved) && !is_held(&moved.from) && has_returned(head, &places, moved).await? {
                doubt = Some(Doubt::Returned(moved.clone()));
            }
        }
        doubts.push(doubt);
    }
    Ok(doubts)
}

/// A file for another image is another file.
fn is_doubtful(moved: &FileMove) -> bool {
    moved.state == MoveState::Doubtful && moved.evidence != MoveEvidence::OtherImage
}

/// This doubtful move, and the other ones of its file in the same commit.
fn alternatives(moved: &FileMove, all: &[FileMove]) -> Vec<FileMove> {
    all.iter().filter(|other| other.from == moved.from && other.comparison == moved.comparison && is_doubtful(other)).cloned().collect()
}

/// The path for a command. If several files fit, the person must choose.
pub(super) fn new_path(alternatives: &[FileMove]) -> &str {
    if let [only] = alternatives { &only.to } else { "NEW_FILE" }
}

pub(super) fn doubt_in_words(alternatives: &[FileMove]) -> String {
    let Some(moved) = alternatives.first() else { return String::new() };
    let why = match moved.evidence {
        MoveEvidence::SeveralFiles if alternatives.len() > 1 => "several files fit",
        MoveEvidence::SeveralFiles => "another file fits as well",
        MoveEvidence::PathReused => "the old path still has a file",
        MoveEvidence::NameTaken => "the target of the new path exists already",
        _ => "the two files are only similar",
    };
    let paths: Vec<&str> = alternatives.iter().map(|one| one.to.as_str()).collect();
    format!("{} may have moved the file {} to {} ({why})", moved.commit_in_words(), moved.from, paths.join(" or "))
}

/// Warns of the build numbers that a doubtful move has left behind, until a build has landed at the new path.
pub(super) async fn of_numbers(store: &Store, partition: &Partition) -> Result<Option<Check>, StoreError> {
    let (project, branch) = (&partition.settings.project, &partition.settings.target_branch);
    let mut doubts = moves::recent_doubts(store, project, branch).await?;
    // If the old path still has a file, its numbers are in use there.
    doubts.retain(|moved| is_doubtful(moved) && moved.evidence != MoveEvidence::PathReused);
    if doubts.is_empty() {
        return Ok(None);
    }

    let paths = doubts.iter().flat_map(|moved| [moved.from.as_str(), moved.to.as_str()]).collect();
    let keys = siblings::keys(store, &partition.key).await?;
    let mut builds = marks::of_paths(store, &paths).await?;
    builds.retain(|mark| keys.contains(&mark.partition_key) && mark.stage() == Stage::Landed && mark.sequence.is_some());
    let departures = moves::from_paths(store, project, branch, &paths).await?;
    let lacks_number = |moved: &&FileMove| {
        let has_moved_on = departures.iter().any(|next| next.is_sure() && next.from == moved.to && next.id > moved.id);
        !has_moved_on && builds.iter().all(|build| build.path != moved.to)
    };

    let mut found = Vec::new();
    for moved in doubts.iter().filter(lacks_number) {
        let own = builds.iter().filter(|build| build.path == moved.from && build.partition_key == partition.key);
        let Some(number) = own.filter_map(|build| build.sequence).max() else { continue };
        let doubt = format!("build {number}: {}", doubt_in_words(&alternatives(moved, &doubts)));
        if !found.contains(&doubt) {
            found.push(doubt);
        }
    }

    if found.is_empty() {
        return Ok(None);
    }
    Ok(Some(Check::warning(
        format!("build_numbers.{}", partition.key),
        format!("these numbers have stayed at their old paths, so an older build can land at the new ones: {}", first_of(&found)),
        "if a file has moved, send its newest build again with `muster set NEW_FILE KEY=VALUE --sequence NUMBER`",
    )))
}

fn of_partition<'a>(accesses: &'a [Recorded], partition: &Partition) -> Vec<&'a Recorded> {
    accesses.iter().filter(|access| access.row.partition_key == partition.key).collect()
}

fn paths_of<'a>(accesses: &[&'a Recorded]) -> BTreeSet<&'a str> {
    accesses.iter().flat_map(|access| access.granted.paths()).collect()
}

/// Where the files of these accesses may be now.
pub(super) async fn of_lost_files(store: &Store, lost: &[Recorded]) -> Result<Option<String>, StoreError> {
    let mut doubts = Vec::new();
    for partition in partitions(store).await? {
        let paths = paths_of(&of_partition(lost, &partition));
        let left = moves::from_paths(store, &partition.settings.project, &partition.settings.target_branch, &paths).await?;
        for path in paths {
            if let Some(last) = left.iter().rfind(|moved| moved.from == path).filter(|moved| is_doubtful(moved)) {
                doubts.push(doubt_in_words(&alternatives(last, &left)));
            }
        }
    }
    Ok((!doubts.is_empty()).then(|| first_of(&doubts)))
}

/// Names the entries without an expiry in a file that has come back, if the expiry has followed the move of that file.
pub(super) async fn of_expiries(store: &Store, expiring: &[Recorded]) -> Result<Option<Check>, StoreError> {
    let all = partitions(store).await?;
    let mut found = Vec::new();
    for partition in &all {
        let accesses = of_partition(expiring, partition);
        let arrived = moves::backwards(store, &partition.settings.project, &partition.settings.target_branch, &paths_of(&accesses)).await?;

        for access in accesses {
            let own_moves: Vec<&FileMove> = access.granted.paths().into_iter().filter_map(|path| arrived.get(path)).flatten().collect();
            for moved in own_moves {
                let name = all.iter().find_map(|partition| partition.settings.places().target_of_path(&moved.from));
                let Some(old_target) = name.and_then(|name| TargetKey::parse(name).ok()) else { continue };

                let twins = recorded::of_names(store, &[(access.row.subject_id.clone(), old_target.clone())]).await?;
                if twins.iter().any(|twin| twin.row.in_force && twin.row.expires_at.is_none() && twin.unconfirmed().is_some()) {
                    found.push(format!("{} on {old_target} ({} had moved to {})", access.row.subject_id, moved.from, moved.to));
                }
            }
        }
    }

    if found.is_empty() {
        return Ok(None);
    }
    Ok(Some(Check::failed(
        "ends_of_returned_files",
        format!("these entries have no end, because it has followed a moved file, and the old file is back: {}", first_of(&found)),
        "set an end with `muster grant PERSON TARGET --until TIME`, or remove the entry with `muster revoke`. Then run `muster adopt`",
    )))
}
