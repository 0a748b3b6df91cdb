//! Finds the files in which a layout may keep the entries of some accesses.

use std::collections::{BTreeMap, BTreeSet};

use model::files::{BaseFile, BaseFiles};
use model::paths::{check_names, folders_above};
use model::request::Change;
use places::{Places, Wish};

use crate::forge::{At, Depth, FolderEntry, ForgeError, ForgeResult, Kind};

/// Most files whose path does not show their target. Each round and each part of a survey reads all of them, in one invocation.
pub const SEARCHED_FILES_MAX: usize = 1_000;

#[derive(Debug, Default)]
pub(crate) struct Sources {
    /// Paths that follow from the names of the accesses. They may not exist.
    pub paths: BTreeSet<String>,
    /// Files that a wildcard matches.
    pub listed: Vec<FolderEntry>,
}

pub(crate) async fn of_wishes(at: At<'_>, places: &Places, wishes: &[Wish]) -> ForgeResult<Sources> {
    let mut paths = BTreeSet::new();
    let mut folders = BTreeMap::new();
    for wish in wishes {
        let sources = places.sources(Some(wish));
        paths.extend(sources.paths.into_iter().filter(|path| is_possible(path)));
        for (folder, is_deep) in sources.folders {
            *folders.entry(folder).or_default() |= is_deep;
        }
    }
    let mut listed = list(at, &folders).await?;
    listed.retain(|file| places.is_source(&file.path, None) && wishes.iter().any(|wish| places.is_source(&file.path, Some(wish))));
    refuse_too_many(listed.iter().filter(|file| places.target_of_path(&file.path).is_none()).count())?;
    Ok(Sources { paths, listed })
}

/// The files that a wildcard matches, and whose path shows the target of one of the wishes.
pub(crate) async fn matched_files_of_targets(at: At<'_>, places: &Places, wishes: &[Wish]) -> ForgeResult<BTreeSet<String>> {
    let targets: BTreeSet<String> = wishes.iter().map(|wish| edits::folded(&wish.access.target)).collect();
    let listed = of_wishes(at, places, wishes).await?.listed;

    let mut paths: BTreeSet<String> = listed.into_iter().map(|file| file.path).collect();
    paths.retain(|path| places.target_of_path(path).is_some_and(|target| targets.contains(&edits::folded(&target))));
    Ok(paths)
}

/// Whether Git can have a file at this path. The forge refuses questions for other paths.
pub(crate) fn is_possible(path: &str) -> bool {
    check_names(path).is_ok() && path.split('/').all(|part| !matches!(part, "" | "." | ".."))
}

/// The entries of these folders, without the folders among them. `true`: also the entries of all subfolders.
pub(crate) async fn list(at: At<'_>, folders: &BTreeMap<String, bool>) -> ForgeResult<Vec<FolderEntry>> {
    let is_covered = |folder: &str| {
        !folder.is_empty() && std::iter::once("").chain(folders_above(folder)).any(|above| folders.get(above) == Some(&true))
    };
    let mut all = Vec::new();
    for (folder, is_deep) in folders.iter().filter(|(folder, _)| !is_covered(folder) && (folder.is_empty() || is_possible(folder))) {
        let entries = at.forge.list_folder(at.project, at.commit, folder, if *is_deep { Depth::All } else { Depth::One }).await?;
        all.extend(entries.into_iter().filter(|entry| entry.kind != Kind::Folder));
    }
    Ok(all)
}

pub(crate) fn refuse_too_many(files: usize) -> ForgeResult<()> {
    if files <= SEARCHED_FILES_MAX {
        return Ok(());
    }
    let detail = format!(
        "the places match {files} files whose path does not show their target, and the limit is {SEARCHED_FILES_MAX}; capture the target \
         in the path of a place, or use narrower paths"
    );
    Err(ForgeError::Refused { detail })
}

impl Sources {
    /// Completes the files that were found at [`Self::paths`] and their folders. Returns all paths.
    pub fn add_to(self, found: &mut BaseFiles) -> BTreeSet<String> {
        let Self { mut paths, listed } = self;
        for path in &paths {
            // The file may exist behind the link, so it does not count as absent.
            let link =
                folders_above(path).filter_map(|folder| found.get(folder)).find(|above| matches!(above.kind, Kind::Link | Kind::Submodule));
            found.extend(link.cloned().map(|link| (path.clone(), link)));
        }
        for FolderEntry { path, kind, blob_id, .. } in listed {
            found.entry(path.clone()).or_insert(BaseFile { kind, blob_id, sha256: None, text: None });
            paths.insert(path);
        }
        paths
    }
}

/// The paths that these requests may change, without those that only a wildcard matches.
pub(crate) fn paths_of(places: &Places, changes: &[&Change]) -> BTreeSet<String> {
    let mut paths = BTreeSet::new();
    for change in changes {
        paths.extend(change.all_files().map(|file| file.path.clone()));
        paths.extend(change.all_edits().chain(change.undo()).map(|file| file.path.clone()));
        paths.extend(change.wishes(places).iter().flat_map(|wish| places.sources(Some(wish)).paths));
    }
    paths.retain(|path| is_possible(path));
    paths
}
