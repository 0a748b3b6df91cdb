//! Keeps the stored layout of the services equal to `muster-services.yaml`, and the outlines equal to the files that it names.

use std::collections::{BTreeMap, BTreeSet};

use deploys::file::File;
use deploys::file_names::is_chart;
use deploys::layout::{ServiceLayout, Unusable};
use deploys::outline::Outline;
use model::paths::{SERVICES_FILE, is_allowed};
use serde_json::json;
use shared::StoreError;
use shared::read::partitions::Partition;
use shared::store::Store;
use shared::transactions::values::record_layout::{FoundLayout, RecordLayout};

use super::{Recorder, outrun};
use crate::charts::{read_preferred_settings, read_templates};
use crate::contents::{at_paths, texts};
use crate::forge::{At, ProjectRef};
use crate::overlays::read_overlays;
use crate::relay::EffectError;
use crate::service_layouts::{self, LayoutFile, ServiceLayouts, StoredLayout};

pub(in crate::branch) async fn stored(store: &Store, project: &ProjectRef) -> Result<Option<StoredLayout>, StoreError> {
    Ok(ServiceLayouts::read(store).await?.of_branch(&project.path, &project.target_branch).cloned())
}

/// `head` is the position. A broken file stops nothing: its problem is stored, and the last valid layout stays.
pub(in crate::branch) async fn refresh(store: &Store, head: At<'_>) -> Result<(), EffectError> {
    let earlier = stored(store, head.project).await?;
    let read_blob_id = earlier.as_ref().map(|earlier| earlier.blob_id.clone());
    let file = LayoutFile::take(&mut at_paths(head, &service_layouts::PATHS).await?);
    let blob_id = file.as_ref().map(|file| file.blob_id.clone());
    let stored_result = earlier.as_ref().map(|earlier| (earlier.layout.clone(), earlier.problem.clone()));

    // The same text can have another result: the file has got its right name, or an older release has read it.
    let is_same_text = blob_id == read_blob_id && file.as_ref().is_some_and(|file| file.unusable.is_none());
    let parsed = match file {
        None => Ok(None),
        Some(LayoutFile { unusable: Some(why), .. }) => Err(why.in_words()),
        Some(LayoutFile { blob_id, unusable: None }) => match texts(head, &[(SERVICES_FILE.to_owned(), blob_id)]).await?.pop() {
            Some(Ok(text)) => ServiceLayout::parse(&text).map(Some),
            Some(Err(_)) | None => Err(Unusable::NoText.in_words()),
        },
    };
    let (layout, problem) = match parsed {
        Ok(layout) => (layout, None),
        // An older release has accepted this text, so the stored layout has the same mistake.
        Err(problem) if is_same_text && earlier.as_ref().is_some_and(|earlier| earlier.problem.is_none()) => (None, Some(problem)),
        Err(problem) => (earlier.and_then(|earlier| earlier.layout), Some(problem)),
    };
    if blob_id == read_blob_id && stored_result.is_none_or(|stored| stored == (layout.clone(), problem.clone())) {
        return Ok(());
    }

    let found = FoundLayout::File { blob_id, layout: layout.map(|layout| json!(layout)), problem };
    record(store, head.project, head.commit, read_blob_id, found).await
}

async fn record(
    store: &Store,
    project: &ProjectRef,
    head: &str,
    read_blob_id: Option<String>,
    found: FoundLayout,
) -> Result<(), EffectError> {
    let read_head = Some(head.to_owned());
    let transaction = RecordLayout { project: project.path.clone(), branch: project.target_branch.clone(), read_head, read_blob_id, found };
    if store.run(&transaction).await? { Ok(()) } else { Err(outrun(project)) }
}

impl Recorder<'_> {
    pub(super) async fn record_outlines(&mut self, partition: &Partition, paths: &BTreeSet<&str>) -> Result<(), EffectError> {
        let store = &self.relay.store;
        let project = self.moved.project;
        let head = self.moved.head;
        let stored = stored(store, project).await?;
        let layout = stored.as_ref().and_then(|stored| stored.layout.as_ref());

        let own: Vec<&str> = paths.iter().copied().filter(|path| is_allowed(path, &partition.settings.allowed_prefixes)).collect();
        if own.is_empty() {
            return Ok(());
        }
        let declared: Vec<String> =
            own.iter().filter(|path| layout.is_some_and(|layout| layout.needs(path))).map(ToString::to_string).collect();
        self.contents.read_texts(head, &declared).await?;

        let accesses = partition.settings.access_layout();
        let places = accesses.places();
        let mut outlines: BTreeMap<String, Option<Outline>> = own.iter().map(|path| ((*path).to_owned(), None)).collect();
        for path in declared.into_iter().filter(|path| self.contents.has(head, path)) {
            let format = layout.and_then(|layout| layout.format_of(&path));
            let file = self.contents.text(head, &path).map(|text| File::new(&path, text, &places, &partition.settings.secrets, format));
            let outline = file.map_or_else(Outline::unknown, |file| Outline::of(&file, layout));
            outlines.insert(path, Some(outline));
        }

        let earlier = service_layouts::outlines(store, &project.path, &project.target_branch).await?;
        if layout.is_some() {
            for (path, outline) in earlier.iter().filter(|(_, outline)| own.iter().any(|path| outline.rests_on(path))) {
                outlines.entry(path.clone()).or_insert_with(|| Some(outline.clone()));
            }
        }
        let existing = outlines.iter_mut().filter_map(|(path, outline)| Some((path, outline.as_mut()?))).collect();
        Box::pin(read_overlays(project.at(&*self.relay.forge, head), &places, existing)).await?;

        let exists = |path: &str| outlines.get(path).map_or_else(|| earlier.contains_key(path), Option::is_some);
        // The copy of a dependency is no chart of a service, unless the layout has its values.
        let is_copy = |chart: &str| {
            let has_outer_chart = chart.rsplit_once("charts/").is_some_and(|(outer, _)| exists(&format!("{outer}Chart.yaml")));
            has_outer_chart && layout.is_some_and(|layout| layout.declared(&chart.replace("Chart.yaml", "values.yaml")).is_none())
        };
        let charts = outlines.keys().filter(|path| is_chart(path) && exists(path) && !is_copy(path)).cloned().collect();
        for (chart, templates) in Box::pin(read_templates(project.at(&*self.relay.forge, head), &charts, &earlier)).await? {
            if let Some(Some(outline)) = outlines.get_mut(&chart) {
                outline.set_templates(templates);
            }
        }

        if let Some(layout) = layout {
            let mut all = earlier.clone();
            all.retain(|path, _| !outlines.contains_key(path));
            all.extend(outlines.iter().filter_map(|(path, outline)| Some((path.clone(), outline.clone()?))));
            let is_new = |path: &String| outlines.contains_key(path);
            Box::pin(read_preferred_settings(project.at(&*self.relay.forge, head), layout, &mut all, &is_new)).await?;
            outlines.extend(all.into_iter().map(|(path, outline)| (path, Some(outline))));
        }

        outlines.retain(|path, outline| earlier.get(path) != outline.as_ref());
        if outlines.is_empty() {
            return Ok(());
        }
        let outlines = outlines.into_iter().map(|(path, outline)| (path, outline.map(|outline| json!(outline)))).collect();
        record(store, project, self.read_head, stored.map(|stored| stored.blob_id), FoundLayout::Outlines(outlines)).await
    }
}
