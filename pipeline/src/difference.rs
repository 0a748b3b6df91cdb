//! Compares two commits by their trees. A forge's own comparison may leave out files without saying so.

use std::collections::{BTreeMap, BTreeSet};

use crate::forge::{At, Depth, FolderEntry, ForgeResult, Kind};

/// If more subfolders of a folder differ, the folder is listed with all its subfolders.
const SUBFOLDERS_MAX: usize = 4;

/// The entries of a path in two commits. `None`: there is nothing, or a folder.
#[derive(Debug, PartialEq)]
pub struct Differing {
    pub before: Option<FolderEntry>,
    pub after: Option<FolderEntry>,
}

type Entries = BTreeMap<String, FolderEntry>;

async fn entries(at: At<'_>, folder: &str, depth: Depth) -> ForgeResult<Entries> {
    let listed = at.forge.list_folder(at.project, at.commit, folder, depth).await?;
    Ok(listed.into_iter().map(|entry| (entry.path.clone(), entry)).collect())
}

/// The files, links and submodules that differ in content, kind or mode.
pub async fn between(before: At<'_>, after: At<'_>) -> ForgeResult<BTreeMap<String, Differing>> {
    let mut differing = BTreeMap::new();
    let mut unread = vec![(String::new(), Depth::One)];
    while let Some((folder, depth)) = unread.pop() {
        let old = entries(before, &folder, depth).await?;
        let new = entries(after, &folder, depth).await?;
        let paths: BTreeSet<&String> = old.keys().chain(new.keys()).filter(|path| old.get(*path) != new.get(*path)).collect();

        let mut subfolders = Vec::new();
        for path in paths {
            let old_entry = old.get(path);
            let new_entry = new.get(path);
            if depth == Depth::One && (is_folder(old_entry) || is_folder(new_entry)) {
                subfolders.push((path.clone(), Depth::One));
            }

            let files = Differing { before: unless_folder(old_entry), after: unless_folder(new_entry) };
            if files.before != files.after {
                differing.insert(path.clone(), files);
            }
        }

        if subfolders.len() > SUBFOLDERS_MAX && !folder.is_empty() {
            unread.push((folder, Depth::All));
        } else {
            unread.extend(subfolders);
        }
    }
    Ok(differing)
}

fn is_folder(entry: Option<&FolderEntry>) -> bool {
    entry.is_some_and(|entry| entry.kind == Kind::Folder)
}

fn unless_folder(entry: Option<&FolderEntry>) -> Option<FolderEntry> {
    if is_folder(entry) { None } else { entry.cloned() }
}
