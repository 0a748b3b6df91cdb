//! Finds the doubts that only other files show: a copy of a dependency, templates, a component, and an undeclared `appVersion`.

use std::collections::BTreeMap;

use deploys::charts::{is_of_dependencies, other_app_version};
use deploys::doubts::UnreadTags;
use deploys::promotion::Plan;
use deploys::table::Table;
use pipeline::charts::{ChartChange, other_copies, other_defaults, read_templates};
use pipeline::contents::{self, Text, file_ids};
use pipeline::forge::{At, ForgeResult};
use pipeline::overlays::useless_entries;

use super::reach::Reach;

pub(super) async fn add_doubts(
    at: At<'_>,
    reach: &Reach<'_>,
    texts: &BTreeMap<String, Text>,
    mut table: Box<Table>,
    plans: &mut [(String, Plan)],
) -> ForgeResult<()> {
    let mut charts = BTreeMap::<&str, Vec<edits::Edit>>::new();
    for file in plans.iter().flat_map(|(_, plan)| &plan.edits).filter(|file| is_of_dependencies(file)) {
        charts.entry(&file.path).or_default().push(file.edit.clone());
    }

    let mut changes = Vec::new();
    for (path, own) in charts {
        let (Some(Ok(before)), Some(partition)) = (texts.get(path), reach.partition_of(path)) else { continue };
        let after = edits::apply(path, Some(before), &[own]).text.unwrap_or_default();
        changes.push(ChartChange { path, before, after, generated_paths: &partition.settings.generated_paths });
    }

    let of_copies = other_copies(at, &changes, &BTreeMap::new()).await?;
    let doubts: BTreeMap<String, _> = changes.iter().map(|change| change.path.to_owned()).zip(of_copies).collect();
    let followed = plans.iter().flat_map(|(_, plan)| plan.followed_charts.clone()).collect();
    let of_templates = other_defaults(at, &followed, &table.known.outlines).await?;

    // A commit may have changed the templates since Muster has stored them.
    let unread_tags = UnreadTags::of(&table);
    let ignoring = plans.iter().flat_map(|(_, plan)| &plan.edits).flat_map(|file| unread_tags.charts(file)).collect();
    let present = read_templates(at, &ignoring, &table.known.outlines).await?;
    table.known.set_templates(present);

    let unread_tags = UnreadTags::of(&table);
    for (_, plan) in plans.iter_mut() {
        plan.doubts.extend(plan.edits.iter().filter_map(|file| unread_tags.doubt(file)));
        plan.doubts.extend(plan.followed_charts.iter().filter_map(|chart| of_templates.get(chart)).cloned());
        plan.doubts.extend(plan.edits.iter().filter_map(|file| doubts.get(&file.path)).flatten().cloned());
    }

    let mut edits = Vec::new();
    for (number, (_, plan)) in plans.iter().enumerate() {
        edits.extend(plan.edits.iter().filter_map(|file| Some((number, file, texts.get(&file.path)?.as_deref().ok()?))));
    }
    let of_overlays = useless_entries(at, &reach.home.settings.places(), edits, &BTreeMap::new()).await?;
    for (number, doubt) in of_overlays {
        plans[number].1.doubts.insert(doubt);
    }
    compare_app_versions(at, reach, plans).await
}

async fn compare_app_versions(at: At<'_>, reach: &Reach<'_>, plans: &mut [(String, Plan)]) -> ForgeResult<()> {
    let mut paths: Vec<String> = plans.iter().flat_map(|(_, plan)| &plan.undeclared_charts).flatten().cloned().collect();
    paths.retain(|path| reach.partition_of(path).is_some());
    if paths.is_empty() {
        return Ok(());
    }
    let ids = Vec::from_iter(file_ids(at, &paths).await?);
    let read = contents::texts(at, &ids).await?;
    let texts: BTreeMap<&String, Text> = ids.iter().map(|(path, _)| path).zip(read).collect();

    for (_, plan) in plans {
        for charts in &plan.undeclared_charts {
            let [Some(Ok(source)), Some(Ok(destination))] = charts.each_ref().map(|path| texts.get(path)) else { continue };
            // If a job has set it, the promotion copies it.
            let is_copied = plan.edits.iter().any(|file| file.path == charts[1] && edits::place(&file.edit.at) == "appVersion");
            if !is_copied {
                plan.doubts.extend(other_app_version(charts, [source.as_str(), destination.as_str()]));
            }
        }
    }
    Ok(())
}
