//! Reads the templates of charts, with those of the libraries that lie in the repository.

use std::collections::{BTreeMap, BTreeSet};

use deploys::charts::Sources;
use deploys::outline::Outline;
use deploys::templates::Templates;
use futures_util::future::try_join_all;
use model::files::{BaseFiles, Kind};
use model::paths::file_name;

use crate::contents::{at_paths, file_ids, texts};
use crate::forge::{At, Depth, FolderEntry, ForgeResult};

/// Of a chart with more templates, Muster reads none.
const TEMPLATES_MAX: usize = 200;
const FOLDERS_AT_ONCE: usize = 4;

/// By the path of each `Chart.yaml` that the commit has. A chart whose sources are as `stored` has them costs no call of its own.
///
/// # Errors
/// The forge did not answer.
pub async fn read_templates(
    at: At<'_>,
    charts: &BTreeSet<String>,
    stored: &BTreeMap<String, Outline>,
) -> ForgeResult<BTreeMap<String, Templates>> {
    let charts = Vec::from_iter(file_ids(at, &Vec::from_iter(charts)).await?);
    let mut all_sources = Vec::new();
    for ((chart, _), text) in charts.iter().zip(texts(at, &charts).await?) {
        all_sources.push((chart, Sources::of(chart, &text.unwrap_or_default())));
    }
    let paths: BTreeSet<&String> = all_sources.iter().flat_map(|(_, sources)| sources.paths()).collect();
    let existing = at_paths(at, &Vec::from_iter(paths)).await?;

    let mut found = BTreeMap::new();
    let mut unread = Vec::new();
    for (chart, sources) in &all_sources {
        let id = |path: &String| existing.get(path).map(|file| file.blob_id.clone());
        let has_ids = sources.paths().into_iter().filter_map(id).all(|id| !id.is_empty());
        let ids = BTreeMap::from_iter(sources.paths().into_iter().map(|path| (path.clone(), id(path).unwrap_or_default())));
        match stored.get(*chart).and_then(|outline| outline.templates.as_ref()) {
            Some(templates) if has_ids && templates.sources == ids => drop(found.insert((*chart).clone(), templates.clone())),
            _ => unread.push((*chart, sources, ids)),
        }
    }

    let is_folder = |path: &&String| existing.get(*path).is_some_and(|file| file.kind == Kind::Folder);
    let folders: BTreeSet<&String> = unread
        .iter()
        .flat_map(|(_, sources, _)| library_folders(sources, &existing).iter().chain([&sources.templates]))
        .filter(is_folder)
        .collect();
    let folders = Vec::from_iter(folders);
    let mut listed = BTreeMap::new();
    for some in folders.chunks(FOLDERS_AT_ONCE) {
        let lists: Vec<_> = some.iter().map(|folder| at.forge.list_folder(at.project, at.commit, folder, Depth::All)).collect();
        listed.extend(some.iter().copied().zip(try_join_all(lists).await?));
    }
    let chosen: Vec<_> = unread.iter().map(|(_, sources, _)| files_of(sources, &existing, &listed)).collect();

    // Many charts have the same templates.
    let paths: BTreeMap<&String, &String> =
        chosen.iter().flatten().flatten().flatten().map(|entry| (&entry.blob_id, &entry.path)).collect();
    let files: Vec<(String, String)> = paths.iter().map(|(id, path)| ((*path).clone(), (*id).clone())).collect();
    let read = texts(at, &files).await?;
    let by_id: BTreeMap<&String, &str> = files.iter().zip(&read).filter_map(|((_, id), text)| Some((id, text.as_deref().ok()?))).collect();

    for ((chart, sources, ids), files) in unread.into_iter().zip(&chosen) {
        let texts_of =
            |entries: &[&FolderEntry]| entries.iter().map(|entry| by_id.get(&entry.blob_id).copied()).collect::<Option<Vec<_>>>();
        let read = files.as_ref().and_then(|[own, libraries]| texts_of(own).zip(texts_of(libraries)));
        let mut templates = read.map(|(own, libraries)| Templates::of(&own, &libraries)).unwrap_or_default();
        templates.has_other_charts = existing.contains_key(&sources.copies) || existing.contains_key(&sources.requirements);
        templates.sources = ids;
        found.insert(chart.clone(), templates);
    }
    Ok(found)
}

/// Helm prefers a copy in `charts/`, which may be an archive. A chart without templates includes no library.
fn library_folders<'s>(sources: &'s Sources, existing: &BaseFiles) -> &'s [String] {
    match (existing.contains_key(&sources.templates), existing.contains_key(&sources.copies)) {
        (false, _) => &[],
        (true, true) => std::slice::from_ref(&sources.copies),
        (true, false) => &sources.libraries,
    }
}

/// The chart's own templates, and the files with the named templates of its libraries. `None`: Muster cannot read all of its own.
fn files_of<'l>(
    sources: &Sources,
    existing: &BaseFiles,
    listed: &'l BTreeMap<&String, Vec<FolderEntry>>,
) -> Option<[Vec<&'l FolderEntry>; 2]> {
    let entries = |folder: &String| listed.get(folder).into_iter().flatten().filter(|entry| entry.kind != Kind::Folder);

    // Helm only prints `NOTES.txt`.
    let own: Vec<&FolderEntry> = entries(&sources.templates).filter(|entry| file_name(&entry.path) != "NOTES.txt").collect();
    let is_link = existing.get(&sources.templates).is_some_and(|folder| folder.kind != Kind::Folder);
    if is_link || own.len() > TEMPLATES_MAX || own.iter().any(|entry| entry.kind != Kind::File) {
        return None;
    }

    let is_helper = |entry: &&FolderEntry| entry.kind == Kind::File && file_name(&entry.path).starts_with('_');
    let libraries: Vec<&FolderEntry> = library_folders(sources, existing).iter().flat_map(entries).filter(is_helper).collect();
    Some([own, if libraries.len() > TEMPLATES_MAX { Vec::new() } else { libraries }])
}
