//! Renames the targets of moved files. The places say which target a file had, and which one it has now.

use std::collections::{BTreeMap, BTreeSet};

use model::ids::{Principal, TargetKey};
use model::paths::is_excluded;
use model::request::{Rename, TargetFile};
use places::{Entry, Places};
use shared::StoreError;
use shared::read::moves::{self, FileMove};
use shared::read::partitions::Partition;
use shared::read::spellings;
use shared::transactions::access::by_hand::Committed;
use shared::transactions::access::rename_target::{RENAME, RenameOutcome, RenameTarget, Share};
use shared::transactions::command::Command;

use super::texts::moved_text;
use crate::branch::partitions_of;
use crate::forge::{ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};
use crate::survey::{Known, Part, Selection};

/// Muster follows a file through so many moves outside the places.
const DETOURS_MAX: usize = 10;

/// What a move has done to the accesses.
#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub enum Renaming {
    Nothing,
    Renamed,
    /// The new target has accesses of its own, so those of the old target stay there.
    NameTaken,
}

/// A partition with its places.
struct Home {
    partition: Partition,
    places: Places,
}

/// One target of a moved file.
struct Moved<'m> {
    /// The position of its move in the list.
    number: usize,
    old_home: &'m Home,
    new_home: &'m Home,
    rename: Rename,
}

/// Returns one result for each move. A second call for the same moves changes nothing.
///
/// # Errors
/// The database or the forge did not answer, or the accesses have changed at each attempt.
pub async fn rename_targets(relay: &Relay, project: &ProjectRef, moves: &[FileMove]) -> Result<Vec<Renaming>, EffectError> {
    let partitions = partitions_of(&relay.store, project).await?;
    let home = |partition: Partition| Home { places: partition.settings.places(), partition };
    let homes: Vec<Home> = partitions.into_iter().map(home).collect();

    let mut targets = Vec::new();
    for (number, file) in moves.iter().enumerate() {
        let Some(new_home) = home_of(&homes, &file.to) else { continue };
        let Some((old_home, old_path)) = origin(relay, project, &homes, file).await? else { continue };
        for rename in renames(relay, project, file, (old_home, old_path.as_str()), new_home).await? {
            targets.push(Moved { number, old_home, new_home, rename });
        }
    }

    let mut results = vec![Renaming::Nothing; moves.len()];
    let left = left_behind(relay, project, moves, &targets).await?;
    for moved in &targets {
        let file = &moves[moved.number];
        let rest = left.get(&(file.commit_sha.as_str(), moved.old_home.partition.key.as_str()));
        let share = share(relay, project, file, moved, rest).await?;
        let result = rename(relay, project, file, moved, share).await?;
        results[moved.number] = result.max(results[moved.number]);
    }
    Ok(results)
}

fn home_of<'h>(homes: &'h [Home], path: &str) -> Option<&'h Home> {
    homes.iter().find(|home| home.places.is_source(path, None) && !is_excluded(path, &home.partition.settings.allowed_prefixes))
}

/// The last path that the file had in the places. Its accesses have stayed there while it was outside.
async fn origin<'h>(
    relay: &Relay,
    project: &ProjectRef,
    homes: &'h [Home],
    file: &FileMove,
) -> Result<Option<(&'h Home, String)>, StoreError> {
    let mut step = file.clone();
    for _ in 0..DETOURS_MAX {
        if let Some(home) = home_of(homes, &step.from) {
            return Ok((step.from != file.to).then_some((home, step.from)));
        }

        let paths = BTreeSet::from([step.from.as_str()]);
        let arrivals = moves::to_paths(&relay.store, &project.path, &project.target_branch, &paths).await?;
        match arrivals.into_iter().rfind(|earlier| earlier.id < step.id) {
            Some(earlier) if earlier.is_sure() => step = earlier,
            Some(_) | None => break,
        }
    }
    Ok(None)
}

/// The text of the file after its move. It is empty if the places need none, or if the file is no text.
async fn text_of(relay: &Relay, project: &ProjectRef, file: &FileMove, places: &Places) -> Result<String, EffectError> {
    if !places.needs_texts() {
        return Ok(String::new());
    }
    let at = project.at(&*relay.forge, &file.commit_sha);
    Ok(moved_text(at, file).await?)
}

/// Each target of the file, with its name before and after the move.
async fn renames(
    relay: &Relay,
    project: &ProjectRef,
    file: &FileMove,
    (old_home, old_path): (&Home, &str),
    new_home: &Home,
) -> Result<Vec<Rename>, EffectError> {
    let by_paths = old_home.places.target_of_path(old_path).zip(new_home.places.target_of_path(&file.to));
    let names = match by_paths {
        // The name of an own file also says whose access it is. Another person gets nothing by a rename.
        Some(names) if new_home.places.needs_texts() => BTreeSet::from([names]),
        Some(_) | None => {
            let text = text_of(relay, project, file, &new_home.places).await?;
            paired_targets(&old_home.places.read(old_path, &text).entries, &new_home.places.read(&file.to, &text).entries)
        }
    };

    let mut all = Vec::new();
    for (old, new) in names {
        let (Ok(old), Ok(new)) = (TargetKey::parse(old), TargetKey::parse(new)) else { continue };
        let from = TargetFile { target: spellings::target(&relay.store, &old).await?, path: old_path.to_owned() };
        let to = TargetFile { target: spellings::target(&relay.store, &new).await?, path: file.to.clone() };
        all.push(Rename { from, to });
    }
    Ok(all)
}

/// Both lists are read from one text. An entry is the same one if it has the same person and the same position.
fn paired_targets(before: &[Entry], now: &[Entry]) -> BTreeSet<(String, String)> {
    let position = |entry: &Entry| entry.removal().map(|edit| (edit.document, edit.at));
    let mut by_person: BTreeMap<String, Vec<&Entry>> = BTreeMap::new();
    for entry in before {
        by_person.entry(edits::folded(&entry.access.subject)).or_default().push(entry);
    }

    let mut pairs = BTreeSet::new();
    for new in now {
        let of_person = by_person.get(&edits::folded(&new.access.subject)).into_iter().flatten();
        let old_targets: BTreeSet<&String> = of_person.filter(|old| position(old) == position(new)).map(|old| &old.access.target).collect();
        if let [old_target] = Vec::from_iter(old_targets)[..] {
            pairs.insert((old_target.clone(), new.access.target.clone()));
        }
    }
    pairs
}

impl Moved<'_> {
    fn changes_only_path(&self) -> bool {
        self.rename.from.target == self.rename.to.target && self.old_home.partition.key == self.new_home.partition.key
    }
}

/// What the old targets still have after their moves, by commit and old partition.
async fn left_behind<'m>(
    relay: &Relay,
    project: &ProjectRef,
    moves: &'m [FileMove],
    targets: &[Moved<'m>],
) -> Result<BTreeMap<(&'m str, &'m str), Part>, EffectError> {
    let mut groups = BTreeMap::new();
    for moved in targets.iter().filter(|moved| !moved.changes_only_path()) {
        let home = moved.old_home;
        let key = (moves[moved.number].commit_sha.as_str(), home.partition.key.as_str());
        let (_, selected) = groups.entry(key).or_insert_with(|| (home, BTreeSet::new()));
        selected.insert((moved.rename.from.target.clone(), None));
    }

    // Another file may have an old path now. Its entries are not those of the old target.
    let gone: Known = targets.iter().map(|moved| (moved.rename.from.path.clone(), None)).collect();
    let mut parts = BTreeMap::new();
    for (key, (home, selected)) in groups {
        let prefixes = &home.partition.settings.allowed_prefixes;
        let selection = Selection { places: &home.places, prefixes, selected: &selected, recorded: &[] };
        parts.insert(key, selection.read(project.at(&*relay.forge, key.0), &gone).await?);
    }
    Ok(parts)
}

async fn share(relay: &Relay, project: &ProjectRef, file: &FileMove, moved: &Moved<'_>, rest: Option<&Part>) -> Result<Share, EffectError> {
    let nobody = Share::Persons { names: BTreeSet::new(), is_last: false, is_own_file: false };
    if moved.changes_only_path() {
        return Ok(nobody);
    }
    let Some(rest) = rest else { return Ok(nobody) };

    let Rename { from, to } = &moved.rename;
    let old_target = from.target.folded();

    let is_of_old_target =
        |path: &String| moved.old_home.places.target_of_path(path).is_some_and(|name| edits::folded(&name) == old_target);
    let has_file = rest.targets.iter().any(|target| target.folded() == old_target) || rest.unreadable_paths.iter().any(is_of_old_target);
    if !has_file && moved.old_home.places.needs_texts() {
        return Ok(Share::Whole);
    }

    let places = &moved.new_home.places;
    let text = text_of(relay, project, file, places).await?;
    let mut names = BTreeSet::new();
    for entry in places.read(&to.path, &text).entries {
        if edits::folded(&entry.access.target) == to.target.folded() {
            names.insert(edits::folded(&entry.access.subject));
        }
    }
    // A person with an entry in another file of the old target keeps that access.
    for (person, _) in rest.accesses.keys().filter(|(_, target)| target.folded() == old_target) {
        names.remove(&person.folded());
    }
    Ok(Share::Persons { names, is_last: !has_file, is_own_file: !places.needs_texts() })
}

async fn rename(relay: &Relay, project: &ProjectRef, file: &FileMove, moved: &Moved<'_>, share: Share) -> Result<Renaming, EffectError> {
    let Rename { from, to } = &moved.rename;
    // All files of a renamed folder make one rename. A force-push can bring the same commit again, at another time.
    let occasion = match share {
        Share::Whole => format!("{} at {}", file.commit_sha, file.found_at.unix_s()),
        Share::Persons { .. } => format!("move {}", file.id),
    };
    let subject = format!("{occasion}\n{}\n{}", from.target, to.target);

    let transaction = RenameTarget {
        rename: moved.rename.clone(),
        partition: moved.new_home.partition.key.clone(),
        share,
        by: Committed { commit: file.commit_sha.clone(), author: file.author.clone() },
        token: Command::new(RENAME, Principal::branch(), "").once_for(&subject).token,
    };
    match relay.store.run(&transaction).await? {
        RenameOutcome::Renamed => Ok(Renaming::Renamed),
        RenameOutcome::NothingToRename => Ok(Renaming::Nothing),
        RenameOutcome::NameTaken => Ok(Renaming::NameTaken),
        RenameOutcome::Preempted => {
            let detail = format!("the accesses of a renamed file of {} have changed at each attempt", project.target_branch);
            Err(ForgeError::Busy { detail }.into())
        }
    }
}
