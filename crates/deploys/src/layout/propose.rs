//! Writes today's guess as a layout file, so that a person can correct it.

use std::collections::BTreeSet;

use model::decide::values::environments::rows;
use model::decide::values::stages::stage;

use super::pattern::{ENVIRONMENT, SERVICE};
use super::{ServiceLayout, folder_of, with_stars};
use crate::file_names::is_kustomization;
use crate::table::{Table, name_of_file};

const HEADING: &str = "\
# The services of this repository, for `muster deploys` and `muster promote`. Muster has guessed them, so check each line.
# The environments are in the order of promotion. A later file overrides an earlier one, and the last is the environment's own.
";

/// The files of one entry.
#[derive(Default)]
struct Files {
    inherited: BTreeSet<String>,
    own: BTreeSet<String>,
}

impl Files {
    /// The files in one folder render together if it has a kustomization, or if they inherit the same file.
    fn render_with(&self, other: &Self) -> bool {
        let folders = [self, other].map(|files| files.own.first().map(|path| folder_of(path)));
        let has_kustomization = self.own.iter().chain(&other.own).any(|path| is_kustomization(path));
        let is_linked = has_kustomization || !self.inherited.is_disjoint(&other.inherited) || !self.own.is_disjoint(&other.own);
        folders[0] == folders[1] && is_linked
    }
}

/// `table` is that of the guess, with an outline for each file. `None`: no path names an environment.
pub fn propose(table: &Table) -> Option<String> {
    let with_versions: BTreeSet<&str> =
        table.lines.iter().map(|line| line.row.path.as_str()).filter(|path| path.contains('*') && !path.contains(['{', '}'])).collect();
    let folders: BTreeSet<&str> = with_versions.iter().map(|path| folder_of(path)).collect();

    // An environment that only inherits has a file, but no version.
    let names: Vec<(&str, &str)> = table.known.outlines.keys().map(|path| (path.as_str(), "")).collect();
    let mut environments = BTreeSet::new();
    let mut own_files: BTreeSet<String> = with_versions.iter().map(|path| (*path).to_owned()).collect();
    for (row, environment) in rows(&names) {
        if environment.is_some()
            && (with_versions.contains(row.path.as_str()) || is_kustomization(&row.path) && folders.contains(folder_of(&row.path)))
        {
            environments.extend(environment);
            own_files.insert(row.path);
        }
    }
    let mut environments = Vec::from_iter(environments);
    environments.sort_by_key(|name| stage(name));

    let shared = table.shared_files();
    let mut entries = Vec::<Files>::new();
    for path in &own_files {
        let name = name_of_file(path);
        let service = name.as_deref().and_then(|name| name.rsplit('/').next());
        let inherited = name.as_ref().and_then(|name| shared.get(name)).into_iter().flatten();
        let mut files =
            Files { inherited: inherited.map(|path| pattern_of(path, service)).collect(), own: [pattern_of(path, service)].into() };

        // A missing file counts as empty, so one list also describes a service without one of its files.
        while let Some(position) = entries.iter().position(|other| other.render_with(&files)) {
            let other = entries.remove(position);
            files.inherited.extend(other.inherited);
            files.own.extend(other.own);
        }
        entries.push(files);
    }

    let mut text = format!("{HEADING}environments: [{}]\nservices:\n", environments.join(", "));
    for Files { inherited, own } in entries {
        text += "  - files:\n";
        for mut files in [inherited, own].map(Vec::from_iter) {
            files.sort_by_key(|path| is_kustomization(path));
            text.extend(files.iter().map(|file| format!("      - {file:?}\n")));
        }
    }
    ServiceLayout::parse(&text).is_ok().then_some(text)
}

/// `path` has `*` for the environment.
fn pattern_of(path: &str, service: Option<&str>) -> String {
    let path = path.replace('*', "\0");
    with_stars(&path, &Vec::from_iter(service)).replace('*', SERVICE).replace('\0', ENVIRONMENT)
}
