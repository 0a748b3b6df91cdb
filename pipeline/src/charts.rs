//! Reads the folders of a chart: the copies of dependencies in `charts/`, and `templates/`.

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{Doubt, Doubts};
use deploys::charts::{self, Dependency};
use deploys::doubts::FollowedChart;
use deploys::inheritance::Texts;
use futures_util::future::try_join_all;
use model::files::Kind;
use model::paths::{file_name, is_generated};

use crate::contents::{at_paths, file_ids, texts};
use crate::forge::{At, Depth, FolderEntry, ForgeResult};

/// Of a chart with more templates, Muster reads none.
const TEMPLATES_MAX: usize = 200;
const FOLDERS_AT_ONCE: usize = 4;

/// A `Chart.yaml` whose dependencies get new versions.
pub struct ChartChange<'c> {
    pub path: &'c str,
    pub before: &'c str,
    pub after: String,
    /// The setting of its partition.
    pub generated_paths: &'c [String],
}

/// Why Helm would use another version, by the path of the chart. A chart without such a folder costs no call of its own.
/// `edited` has the texts after the change, which may also edit an unpacked copy.
///
/// # Errors
/// The forge did not answer.
pub async fn other_copies(at: At<'_>, changes: &[ChartChange<'_>], edited: &Texts) -> ForgeResult<BTreeMap<String, Doubts>> {
    let folders: Vec<String> = changes.iter().map(|change| charts::folder_of_copies(change.path)).collect();
    let existing = at_paths(at, &folders).await?;

    let mut doubts = BTreeMap::<String, Doubts>::new();
    for (change, folder) in changes.iter().zip(&folders) {
        if existing.get(folder).is_none_or(|found| found.kind != Kind::Folder) {
            continue;
        }
        let mut entries = at.forge.list_folder(at.project, at.commit, folder, Depth::One).await?;
        entries.retain(|entry| !is_generated(&entry.path, change.generated_paths));

        let all = charts::dependencies(&change.after);
        for dependency in charts::new_versions(change.before, &change.after) {
            let copies = versions_among(at, &entries, &dependency, edited).await?;
            doubts.entry(change.path.to_owned()).or_default().extend(dependency.other_copy(change.path, &all, &copies));
        }
    }
    Ok(doubts)
}

/// A copy is an archive, or an unpacked folder.
async fn versions_among(at: At<'_>, entries: &[FolderEntry], dependency: &Dependency, edited: &Texts) -> ForgeResult<Vec<String>> {
    let archived = entries.iter().filter_map(|entry| dependency.version_of_archive(file_name(&entry.path)));
    let mut versions: Vec<String> = archived.map(str::to_owned).collect();

    let folders = entries.iter().filter(|entry| entry.kind == Kind::Folder && file_name(&entry.path) == dependency.name);
    let charts: Vec<String> = folders.map(|entry| format!("{}/Chart.yaml", entry.path)).collect();
    let unpacked = Vec::from_iter(file_ids(at, &charts).await?);
    for ((path, _), text) in unpacked.iter().zip(texts(at, &unpacked).await?) {
        versions.extend(edited.get(path).unwrap_or(&text).as_deref().ok().map(charts::version_of_chart));
    }
    Ok(versions)
}

/// A doubt for each of these empty tags that the templates of its chart do not replace by `appVersion`.
///
/// # Errors
/// The forge did not answer.
pub async fn other_defaults(at: At<'_>, tags: &BTreeSet<FollowedChart>) -> ForgeResult<BTreeMap<FollowedChart, Doubt>> {
    let folders = Vec::from_iter(tags.iter().map(FollowedChart::folder).collect::<BTreeSet<_>>());
    let mut listed = BTreeMap::new();
    for some in folders.chunks(FOLDERS_AT_ONCE) {
        let lists: Vec<_> = some.iter().map(|folder| templates_in(at, folder)).collect();
        listed.extend(some.iter().zip(try_join_all(lists).await?));
    }

    // Many charts have the same templates.
    let paths: BTreeMap<&String, &String> = listed.values().flatten().map(|entry| (&entry.blob_id, &entry.path)).collect();
    let files: Vec<(String, String)> = paths.iter().map(|(id, path)| ((*path).clone(), (*id).clone())).collect();
    let read = texts(at, &files).await?;
    let by_id: BTreeMap<&String, &str> = files.iter().zip(&read).filter_map(|((_, id), text)| Some((id, text.as_deref().ok()?))).collect();

    let mut doubts = BTreeMap::new();
    for tag in tags {
        let templates: Vec<&str> = listed[&tag.folder()].iter().filter_map(|entry| by_id.get(&entry.blob_id).copied()).collect();
        doubts.extend(tag.doubt(&templates).map(|doubt| (tag.clone(), doubt)));
    }
    Ok(doubts)
}

/// Helm only prints `NOTES.txt`.
async fn templates_in(at: At<'_>, folder: &str) -> ForgeResult<Vec<FolderEntry>> {
    let mut entries = at.forge.list_folder(at.project, at.commit, folder, Depth::All).await?;
    entries.retain(|entry| entry.kind == Kind::File && file_name(&entry.path) != "NOTES.txt");
    Ok(if entries.len() > TEMPLATES_MAX { Vec::new() } else { entries })
}
