//! Reads the folders of a chart: the copies of dependencies in `charts/`, and `templates/`.

mod templates;

use std::collections::{BTreeMap, BTreeSet};

use api::doubts::{Doubt, Doubts};
use deploys::charts::{self, Dependency};
use deploys::doubts::FollowedChart;
use deploys::inheritance::Texts;
use deploys::layout::ServiceLayout;
use deploys::outline::Outline;
use deploys::preferred;
use model::files::Kind;
use model::paths::{file_name, is_generated};

use crate::contents::{at_paths, file_ids, texts, texts_at};
use crate::forge::{At, Depth, FolderEntry, ForgeResult};
pub use templates::read_templates;

/// A `Chart.yaml` whose dependencies get new versions.
pub struct ChartChange<'c> {
    pub path: &'c str,
    pub before: &'c str,
    pub after: String,
    /// The setting of its partition.
    pub generated_paths: &'c [String],
}

/// Why Helm would use another version, for each change. A chart without such a folder costs no call of its own.
/// `edited` has the texts after the change, which may also edit an unpacked copy.
///
/// # Errors
/// The forge did not answer.
pub async fn other_copies(at: At<'_>, changes: &[ChartChange<'_>], edited: &Texts) -> ForgeResult<Vec<Doubts>> {
    let folders: Vec<String> = changes.iter().map(|change| charts::folder_of_copies(change.path)).collect();
    let existing = at_paths(at, &folders).await?;

    let mut listed = BTreeMap::new();
    for (folder, _) in existing.iter().filter(|(_, found)| found.kind == Kind::Folder) {
        listed.insert(folder, at.forge.list_folder(at.project, at.commit, folder, Depth::One).await?);
    }

    let mut doubts = vec![Doubts::new(); changes.len()];
    for ((change, folder), own) in changes.iter().zip(&folders).zip(&mut doubts) {
        let Some(mut entries) = listed.get(folder).cloned() else { continue };
        entries.retain(|entry| !is_generated(&entry.path, change.generated_paths));

        let all = charts::dependencies(&change.after);
        for dependency in charts::new_versions(change.before, &change.after) {
            let copies = versions_among(at, &entries, &dependency, edited).await?;
            own.extend(dependency.other_copy(change.path, &all, &copies));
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
pub async fn other_defaults(
    at: At<'_>,
    tags: &BTreeSet<FollowedChart>,
    stored: &BTreeMap<String, Outline>,
) -> ForgeResult<BTreeMap<FollowedChart, Doubt>> {
    let charts = tags.iter().map(|tag| tag.chart.clone()).collect();
    let templates = read_templates(at, &charts, stored).await?;
    Ok(tags.iter().filter_map(|tag| Some((tag.clone(), tag.doubt(templates.get(&tag.chart))?))).collect())
}

/// Notes the values of the settings that charts prefer to a version. It reads only the files that are new, or not noted yet.
///
/// # Errors
/// The forge did not answer.
pub async fn read_preferred_settings(
    at: At<'_>,
    layout: &ServiceLayout,
    outlines: &mut BTreeMap<String, Outline>,
    is_new: &(dyn Fn(&String) -> bool + Sync),
) -> ForgeResult<()> {
    let mut charts = preferred::files_with_settings(layout, outlines);
    for (chart, outline) in outlines.iter_mut() {
        outline.settings.retain(|path, _| charts.get(chart).is_some_and(|files| files.contains(path)));
        if let Some(files) = charts.get_mut(chart) {
            files.retain(|path| is_new(path) || !outline.settings.contains_key(path));
        }
    }

    let texts = texts_at(at, &charts.values().flatten().cloned().collect()).await?;
    for (chart, outline) in outlines {
        for path in charts.get(chart).into_iter().flatten() {
            preferred::note_settings(outline, path, layout, &texts);
        }
    }
    Ok(())
}
