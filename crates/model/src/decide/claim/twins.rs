//! Refuses paths that differ from an existing one only by letter case or Unicode form. On Windows and macOS
//! `Team.yaml` and `team.yaml` are one file, so a checkout there cannot contain both.

use std::collections::{BTreeMap, BTreeSet};

use crate::decide::claim::render::Expelled;
use crate::decide::claim::render::Members;
use crate::files::BaseFiles;
use crate::paths::folders_above;
use crate::portable::folded;
use crate::request::{Base, Change};

/// Code of a member if its path differs from another path only by letter case or Unicode form.
pub const TWIN: &str = "path_differs_in_case";

/// Paths at the start commit, in the folders of [`folders_of_new_names`].
pub type Names = Vec<String>;

/// Folders in which the members create new names, those with few new names first. The root is the empty text.
pub fn folders_of_new_names(members: &Members, base: &BaseFiles) -> Vec<String> {
    let mut folders: BTreeMap<&str, BTreeSet<&str>> = BTreeMap::new();
    for path in members.iter().flat_map(|(_, change)| made(change)) {
        // A new folder is empty, so names in it cannot collide.
        if let Some(new) = new_parts(path, base).next() {
            folders.entry(new.rsplit_once('/').map_or("", |(folder, _)| folder)).or_default().insert(new);
        }
    }
    let mut folders: Vec<(usize, &str)> = folders.into_iter().map(|(folder, new)| (new.len(), folder)).collect();
    folders.sort_unstable();
    folders.into_iter().map(|(_, folder)| folder.to_owned()).collect()
}

/// The members that would create a twin of an existing path, or of a path that an earlier member creates.
pub fn twins(members: &Members, base: &BaseFiles, names: &Names) -> Vec<Expelled> {
    let mut known: BTreeMap<String, String> = names.iter().map(|path| (folded(path), path.clone())).collect();
    let mut expelled = Vec::new();
    for (operation, change) in members {
        let gone: BTreeSet<&str> = change.all_files().filter(|file| file.content.is_none()).map(|file| file.path.as_str()).collect();
        let new: BTreeSet<&str> = made(change).flat_map(|path| new_parts(path, base)).collect();
        let twin = new.iter().find_map(|path| {
            let other = known.get(&folded(path)).filter(|other| *other != path && !gone.contains(other.as_str()))?;
            Some(format!(
                "{path:?} differs from the existing {other:?} only by letter case or accents; on Windows and macOS both are one file. \
                 Send the existing path"
            ))
        });
        match twin {
            Some(reason) => expelled.push(Expelled { operation: operation.clone(), code: TWIN, reason }),
            None => known.extend(new.into_iter().map(|path| (folded(path), path.to_owned()))),
        }
    }
    expelled
}

/// Paths that a change may create. Files with a `base` exist already.
fn made(change: &Change) -> impl Iterator<Item = &str> {
    let files = change.files().iter().filter(|file| file.content.is_some() && !matches!(file.base, Some(Base::Sha256(_))));
    let edits = change.edits().iter().filter(|file| file.edit.create);
    files.map(|file| file.path.as_str()).chain(edits.map(|file| file.path.as_str()))
}

/// The path and its parent folders, the outermost first, without those that exist.
fn new_parts<'p>(path: &'p str, base: &'p BaseFiles) -> impl Iterator<Item = &'p str> {
    folders_above(path).chain([path]).filter(|part| !base.contains_key(*part))
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use crate::files::{BaseFile, Kind};
    use crate::ids::OperationId;
    use serde_json::{Value, json};

    fn base() -> BaseFiles {
        let entry = |path: &str, kind| (path.to_owned(), BaseFile { kind, blob_id: "0".into(), sha256: None, text: None });
        BaseFiles::from([entry("teams", Kind::Folder), entry("teams/core.yaml", Kind::File)])
    }

    fn members(changes: &[Value]) -> Members {
        changes.iter().map(|change| (OperationId::new(), Change::Grant(serde_json::from_value(change.clone()).unwrap()))).collect()
    }

    fn written(path: &str) -> Value {
        json!([{ "path": path, "content": "x" }])
    }

    /// Which of the members are refused.
    fn refused(changes: &[Value]) -> Vec<usize> {
        let members = members(changes);
        let names = ["teams", "teams/core.yaml", "teams/Größe"].map(str::to_owned).to_vec();
        let expelled = twins(&members, &base(), &names);
        (0..members.len()).filter(|at| expelled.iter().any(|one| one.operation == members[*at].0)).collect()
    }

    #[test]
    fn a_path_that_differs_by_case_or_unicode_form_is_refused() {
        assert_eq!(refused(&[written("teams/Core.yaml"), written("teams/new.yaml")]), [0]);
        assert_eq!(refused(&[written("teams/gro\u{308}ße/x")]), [0]);
        assert_eq!(refused(&[written("Teams/x.yaml")]), [0], "a folder");
        assert_eq!(refused(&[written("teams/new.yaml"), written("teams/New.yaml"), written("teams/other")]), [1], "of another member");
        assert_eq!(refused(&[json!({ "edits": [{ "path": "teams/CORE.yaml", "add": "ann", "create": true }] })]), [0]);
    }

    #[test]
    fn an_existing_path_can_be_changed_deleted_and_renamed() {
        let delete = json!([{ "path": "teams/Core.yaml", "content": null }]);
        let rename = json!([{ "path": "teams/Core.yaml", "content": "x" }, { "path": "teams/core.yaml", "content": null }]);
        let edit = json!({ "edits": [{ "path": "teams/core.yaml", "add": "ann", "create": true }] });
        assert_eq!(refused(&[delete, rename, edit, written("teams/core.yaml")]), [] as [usize; 0]);
    }

    #[test]
    fn folders_are_listed_only_for_new_names() {
        let folders = |paths: &[&str]| folders_of_new_names(&members(&paths.iter().map(|path| written(path)).collect::<Vec<_>>()), &base());
        assert_eq!(folders(&["teams/core.yaml"]), [] as [&str; 0]);
        assert_eq!(folders(&["teams/a", "teams/b", "new/x/y"]), ["", "teams"]);
    }
}
