//! Decides to which access a file belongs: by the partition's layout, or because an access in force created it.
//!
//! Without this check, a request for one target could write the file of another target that is full or closed. A request for one person
//! could extend or delete the access of another person.

use std::collections::{BTreeMap, BTreeSet};

use percent_encoding::percent_decode_str;
use places::{Access, Places};

use crate::access_layout::{AccessLayout, folded};
use crate::ids::{SubjectId, TargetKey};
use crate::paths::{self, folders_above};
use crate::request::{Base, FileChange, Request, Writes};
use crate::state::Action;

/// Most parts of a path that are looked up as ids. No layout is deeper.
const DEPTH_MAX: usize = 8;
const SUBJECT: &str = "{subject_id}";
const TARGET: &str = "{target_key}";

/// Stored owners of the paths that requests name.
#[derive(Debug, Default)]
pub struct Neighbours {
    /// Accesses in force, by the file that their grant created.
    pub creators: BTreeMap<String, Vec<(SubjectId, TargetKey)>>,
    /// The ids of [`named_ids`] that are targets, or subjects with an access.
    pub targets: BTreeSet<String>,
    pub subjects: BTreeSet<String>,
}

/// Ids that the parts of these paths may contain, encoded or not.
pub fn named_ids<'p>(paths: impl IntoIterator<Item = &'p str>) -> BTreeSet<String> {
    let parts = paths.into_iter().flat_map(|path| path.split('/').take(DEPTH_MAX));
    let id = |part: &str| Some(SubjectId::parse(percent_decode_str(part).decode_utf8().ok()?.into_owned()).ok()?.to_string());
    parts.filter_map(id).collect()
}

/// How a change writes a file.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
enum Doing {
    Deleting,
    /// Writes a new file. The round refuses this if a file with other content exists.
    Making,
    /// Changes a file with known content: by an edit, or by a whole file with a `base`.
    Knowing,
}

impl Doing {
    fn of(file: &FileChange) -> Self {
        match (&file.content, &file.base) {
            (None, _) => Self::Deleting,
            (Some(_), Some(Base::Sha256(_))) => Self::Knowing,
            (Some(_), _) => Self::Making,
        }
    }
}

/// One sentence for each path in which a request with the action `change` may add, alter or remove an access of the layout.
pub fn access_paths(writes: &Writes, layout: &AccessLayout) -> Vec<String> {
    let places = layout.places();
    let whole = writes.files.iter().map(|file| (file.path.as_str(), None));
    let edited = writes.edits.iter().map(|file| (file.path.as_str(), Some(&file.edit)));
    let paths: BTreeSet<&str> =
        whole.chain(edited).filter(|(path, edit)| places.touches_access(path, *edit)).map(|(path, _)| path).collect();
    let problem =
        |path| format!("the change of {path:?} may alter an access in the layout of the partition; send a grant or a revoke for that");
    paths.into_iter().map(problem).collect()
}

/// One sentence for each path of the change that belongs to another access.
pub fn others_paths(request: &Request, writes: &Writes, layout: &AccessLayout, neighbours: &Neighbours) -> Vec<String> {
    let files = writes.files.iter().map(|file| (file.path.as_str(), Doing::of(file)));
    let edited = writes.edits_by_path().into_keys().map(|path| (path, Doing::Knowing));
    let mut problems: Vec<String> = files
        .chain(edited)
        .filter_map(|(path, doing)| {
            let why = match &layout.listing {
                None => by_layout(&layout.path_template, request, path, doing, neighbours),
                // `access_paths` checks these.
                Some(_) if request.action == Action::Change => None,
                Some(listing) => by_places(&listing.places, request, writes, path),
            };
            let why = why.or_else(|| by_creator(request, path, doing, neighbours))?;
            Some(format!("path {path:?} {why}; only an operator may change it with this request"))
        })
        .collect();
    problems.sort();
    problems
}

fn by_layout(template: &str, request: &Request, path: &str, doing: Doing, neighbours: &Neighbours) -> Option<&'static str> {
    let places = Places::of_path_template(template);
    let access_of = |path: &str| places.read(path, "").entries.into_iter().next().map(|entry| entry.access);
    if path == paths::from_template(template, &request.subject, &request.target) {
        return None;
    }
    if let Some(access) = access_of(path) {
        return (folded(&access) != folded(&request.access())).then_some("is reserved for another access by the layout of the partition");
    }
    if doing == Doing::Deleting {
        return None;
    }
    if folders_above(path).any(|folder| access_of(folder).is_some()) {
        return Some("lies below the file of an access");
    }
    // Refuses a file at a path where the accesses of a known target or person need a folder.
    let is_known = |folder: &str| {
        let below = paths::from_template(&template[folder.len()..], &request.subject, &request.target);
        access_of(&format!("{path}{below}")).is_some_and(|Access { subject, target }| {
            folder.contains(TARGET) && neighbours.targets.contains(&target)
                || folder.contains(SUBJECT) && neighbours.subjects.contains(&subject)
        })
    };
    folders_above(template).any(is_known).then_some("is a folder for other accesses in the layout of the partition")
}

fn by_places(places: &Places, request: &Request, writes: &Writes, path: &str) -> Option<&'static str> {
    let whole = writes.files.iter().filter(|file| file.path == path).map(|_| None);
    let edits = writes.edits.iter().filter(|file| file.path == path).map(|file| Some(&file.edit));
    whole.chain(edits).find_map(|edit| places.touches_others(&request.access(), path, edit))
}

/// A file that an access of the same target created may be changed by a request that names its present content.
fn by_creator(request: &Request, path: &str, doing: Doing, neighbours: &Neighbours) -> Option<&'static str> {
    let creators = neighbours.creators.get(path)?;
    let is_own = creators.iter().any(|(subject, target)| subject.folded() == request.subject.folded() && *target == request.target);
    let is_of_team = doing == Doing::Knowing && creators.iter().all(|(_, target)| *target == request.target);
    let may_change = request.action != Action::Change && (is_own || is_of_team);
    (doing != Doing::Making && !may_change).then_some("was created by another access, which still exists")
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use super::*;
    use serde_json::{Value, json};

    fn problems(layout: &AccessLayout, change: &Value, neighbours: &Neighbours) -> Vec<String> {
        let body = json!({ "subject_id": "ann", "target_key": "db", "action": "grant", "change": change });
        let request = Request::parse(body.to_string().as_bytes()).unwrap();
        others_paths(&request, request.change.as_ref().unwrap().writes(), layout, neighbours)
    }

    fn file(path: &str, content: Option<&str>) -> Value {
        match content {
            Some(content) => json!({ "files": [{ "path": path, "content": content }] }),
            None => json!({ "files": [{ "path": path, "delete": true }] }),
        }
    }

    #[test]
    fn the_layout_determines_which_access_owns_a_file() {
        let layout = AccessLayout { path_template: "access/{target_key}/{subject_id}.json".into(), listing: None };
        let known = Neighbours { targets: BTreeSet::from(["vic".to_owned()]), ..Neighbours::default() };
        for (path, content, said) in [
            ("access/db/ann.json", Some("x"), None),
            ("access/db/ann.json", None, None),
            ("access/db/ben.json", Some("x"), Some("reserved for another access")),
            ("access/db/ben%40x.json", None, Some("reserved for another access")),
            ("access/web/ann.json", Some("x"), Some("reserved for another access")),
            ("access/vic", Some("x"), Some("is a folder for other accesses")),
            ("access/vic", None, None),
            ("access/team", Some("x"), None),
            ("access/db/ben.json/x", Some("x"), Some("lies below the file")),
            ("access/db/notes.txt", Some("x"), None),
            ("access/db/größe.json", Some("x"), Some("reserved for another access")),
            ("access/db/hand@example.com.json", None, Some("reserved for another access")),
            ("access/db/deep/ann.json", Some("x"), None),
        ] {
            let found = problems(&layout, &file(path, content), &known);
            assert!(
                found.len() == usize::from(said.is_some()) && found.iter().all(|one| one.contains(said.unwrap_or_default())),
                "{path}: {found:?}"
            );
        }
    }

    #[test]
    fn a_request_cannot_change_the_entry_of_another_person() {
        let entry = json!({ "path": "teams/{target_key}.yaml", "at": ["members"], "value": { "user": "{subject_id}", "role": "{attributes.role}" } });
        let layout =
            AccessLayout { path_template: String::new(), listing: Some(crate::access_layout::Listing::of_entry_template(entry).unwrap()) };
        let edit = |path: &str, edit: Value| {
            let mut edit = edit;
            edit["path"] = path.into();
            problems(&layout, &json!({ "edits": [edit] }), &Neighbours::default()).len()
        };
        let add = |user: &str| json!({ "at": ["members"], "add": { "user": user, "role": "admin" }, "by": "user" });
        assert_eq!((edit("teams/db.yaml", add("ann")), edit("teams/db.yaml", add("ben")), edit("teams/web.yaml", add("ann"))), (0, 1, 1));
        let role = |user: &str| json!({ "at": ["members", { "user": user }, "role"], "set": "admin" });
        assert_eq!((edit("teams/db.yaml", role("ann")), edit("teams/db.yaml", role("ben"))), (0, 1));
        assert_eq!(edit("teams/db.yaml", json!({ "at": ["members"], "unset": true })), 1);
        assert_eq!(edit("teams/db.yaml", json!({ "at": ["contact"], "set": "ann" })), 0);
        assert_eq!(problems(&layout, &file("teams/db.yaml", None), &Neighbours::default()).len(), 1);
    }

    #[test]
    fn a_file_belongs_to_the_access_that_created_it() {
        let layout = AccessLayout { path_template: "access/{target_key}/{subject_id}.json".into(), listing: None };
        let made_by = |subject: &str, target: &str| Neighbours {
            creators: BTreeMap::from([(
                "access/team".to_owned(),
                vec![(SubjectId::parse(subject).unwrap(), TargetKey::parse(target).unwrap())],
            )]),
            ..Neighbours::default()
        };
        let aware = json!({ "files": [{ "path": "access/team", "content": "x", "base": "0".repeat(64) }] });
        let found = |change: &Value, neighbours: &Neighbours| problems(&layout, change, neighbours).len();
        assert_eq!(found(&file("access/team", None), &made_by("ann", "db")), 0);
        assert_eq!(found(&file("access/team", Some("x")), &made_by("ben", "web")), 0);
        assert_eq!((found(&file("access/team", None), &made_by("ben", "db")), found(&aware, &made_by("ben", "db"))), (1, 0));
        assert_eq!(found(&aware, &made_by("ben", "web")), 1);
    }
}
