//! The paths that show, without a list of any folder, that two commits give a batch the same [files](crate::contents::base_ids).

use std::collections::BTreeSet;

use model::decide::claim::render::Members;
use model::files::{BaseFiles, Kind};
use model::paths::folders_above;
use places::Places;

use crate::contents::wishes_of;
use crate::sources::is_possible;

pub(super) struct BasePaths {
    /// With the folders above them, because a file or a link can take the place of a folder.
    files: BTreeSet<String>,
    /// The folders in which a wildcard matches. The id of a folder changes with each file in it.
    searched: BTreeSet<String>,
    /// More files and folders that must stay as they are.
    others: BTreeSet<String>,
}

impl BasePaths {
    /// `None`: a wildcard matches at the root of the repository, which each commit changes.
    pub fn of(places: &Places, members: &Members, others: BTreeSet<String>) -> Option<Self> {
        let mut files = others.clone();
        for (_, change) in members {
            files.extend(change.all_files().map(|file| file.path.clone()));
            files.extend(change.all_edits().chain(change.expects()).map(|file| file.path.clone()));
        }

        let mut searched: BTreeSet<String> = BTreeSet::new();
        for wish in wishes_of(places, members) {
            let sources = places.sources(Some(&wish));
            files.extend(sources.paths.into_iter().filter(|path| is_possible(path)));
            searched.extend(sources.folders.into_keys());
        }
        if !searched.iter().all(|folder| is_possible(folder)) {
            return None;
        }

        let above: Vec<String> = files.iter().flat_map(|path| folders_above(path)).map(str::to_owned).collect();
        files.extend(above);
        Some(Self { files, searched, others })
    }

    pub fn all(&self) -> impl Iterator<Item = &String> {
        self.files.union(&self.searched)
    }

    pub fn are_same(&self, one: &BaseFiles, other: &BaseFiles) -> bool {
        // A missing folder proves nothing, because a forge may leave folders out of its answer.
        let has_folders = self.searched.iter().all(|folder| one.contains_key(folder));
        has_folders && self.all().all(|path| self.entry(one, path) == self.entry(other, path))
    }

    fn entry<'f>(&self, files: &'f BaseFiles, path: &str) -> Option<(&'f Kind, &'f String)> {
        let found =
            files.get(path).filter(|found| found.kind != Kind::Folder || self.searched.contains(path) || self.others.contains(path))?;
        Some((&found.kind, &found.blob_id))
    }
}
