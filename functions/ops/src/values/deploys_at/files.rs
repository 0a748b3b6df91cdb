//! Makes the table of the services from the layout and the files of one commit.

use std::collections::BTreeSet;

use deploys::deployed::may_have_keys;
use deploys::layout::{ServiceLayout, Unusable};
use deploys::table::{Known, Table};
use model::decide::values::Kept;
use model::files::Kind;
use model::paths::{SERVICES_FILE, included, is_allowed};
use pipeline::charts::{read_preferred_settings, read_templates};
use pipeline::contents::{at_paths, texts};
use pipeline::forge::{At, Depth, ForgeError, ForgeResult};
use pipeline::overlays::read_overlays;
use pipeline::service_layouts::{self, LayoutFile};
use places::Places;
use shared::store::Store;

use crate::answer::Answered;
use crate::values::plan_promotion::reach::Reach;
use crate::values::plan_promotion::{read_files, unread, with_files};

/// It has only the files that the caller may read today. Also says why the layout of the commit is not used.
pub(super) async fn table(store: &Store, at: At<'_>, reach: &Reach<'_>) -> Answered<(Table, Option<String>)> {
    let unanswered = |error: ForgeError| unread(error.into());
    let (layout, problem) = match read_layout(at).await.map_err(unanswered)? {
        Ok(layout) => (layout, None),
        Err(problem) => (None, Some(format!("{problem}. So Muster guesses the services of that commit from the paths."))),
    };

    // The history names the keys that requests have set. Their values come from the files.
    let mut keys = reach.recorded(store).await?.known.keys;
    let with_history: BTreeSet<&str> = keys.iter().map(|key| key.path.as_str()).collect();
    let all = deploy_files(at, reach, layout.as_ref(), &with_history).await.map_err(unanswered)?;
    let (readable, hidden): (BTreeSet<String>, BTreeSet<String>) = all.into_iter().partition(|path| reach.partition_of(path).is_some());
    keys.retain(|key| readable.contains(&key.path));

    let read = read_files(at, &readable).await.map_err(unanswered)?;
    let known = Known { layout, keys, hidden, ..Known::default() };
    let table = with_files(reach, reach, known, &readable, &read.texts, |mut known, _| {
        known.keys.retain(|key| key.value != Kept::Missing);
        Table::new(known)
    });
    Ok((table, problem))
}

/// The templates, components and resources of that commit say what a tag has meant.
pub(super) async fn hide_unsure(store: &Store, at: At<'_>, places: &Places, table: &mut Table) -> Answered<()> {
    let charts = table.charts();
    if !charts.is_empty() {
        let stored = service_layouts::outlines(store, &at.project.path, &at.project.target_branch).await?;
        table.known.set_templates(read_templates(at, &charts, &stored).await.map_err(|error| unread(error.into()))?);
    }
    if let Some(layout) = &table.known.layout {
        read_preferred_settings(at, layout, &mut table.known.outlines, &|_| true).await.map_err(|error| unread(error.into()))?;
    }
    read_overlays(at, places, table.known.outlines.iter_mut().collect()).await.map_err(|error| unread(error.into()))?;
    table.hide_unsure();
    Ok(())
}

async fn read_layout(at: At<'_>) -> ForgeResult<Result<Option<ServiceLayout>, String>> {
    let file = LayoutFile::take(&mut at_paths(at, &service_layouts::PATHS).await?);
    Ok(match file {
        None => Ok(None),
        Some(LayoutFile { unusable: Some(why), .. }) => Err(why.in_words()),
        Some(LayoutFile { blob_id, unusable: None }) => match texts(at, &[(SERVICES_FILE.to_owned(), blob_id)]).await?.pop() {
            Some(Ok(text)) => ServiceLayout::parse(&text).map(Some),
            Some(Err(_)) | None => Err(Unusable::NoText.in_words()),
        },
    })
}

/// The files in Muster's folders that may have a value to show.
async fn deploy_files(
    at: At<'_>,
    reach: &Reach<'_>,
    layout: Option<&ServiceLayout>,
    with_history: &BTreeSet<&str>,
) -> ForgeResult<BTreeSet<String>> {
    let mut files = BTreeSet::new();
    for partition in &reach.partitions {
        let prefixes = &partition.settings.allowed_prefixes;
        let own: Vec<&str> = included(prefixes).collect();
        let mut paths = Vec::new();
        for prefix in own {
            if prefix.is_empty() || prefix.ends_with('/') {
                let entries = at.forge.list_folder(at.project, at.commit, prefix.trim_end_matches('/'), Depth::All).await?;
                paths.extend(entries.into_iter().filter(|entry| matches!(entry.kind, Kind::File | Kind::Link)).map(|entry| entry.path));
            } else {
                paths.push(prefix.to_owned());
            }
        }

        let places = partition.settings.places();
        paths.retain(|path| is_allowed(path, prefixes) && (with_history.contains(path.as_str()) || may_have_keys(&places, layout, path)));
        files.extend(paths);
    }
    Ok(files)
}
