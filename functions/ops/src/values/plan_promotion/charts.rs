//! Gives a doubt to the services whose charts have a copy of a dependency in another version.

use std::collections::BTreeMap;

use deploys::charts::is_of_dependencies;
use deploys::promotion::Plan;
use pipeline::charts::{ChartChange, other_copies};
use pipeline::contents::Text;
use pipeline::forge::{At, ForgeResult};

use super::reach::Reach;

pub(super) async fn add_doubts(
    at: At<'_>,
    reach: &Reach<'_>,
    texts: &BTreeMap<String, Text>,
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

    let doubts = other_copies(at, &changes).await?;
    for (_, plan) in plans {
        plan.doubts.extend(plan.edits.iter().filter_map(|file| doubts.get(&file.path)).flatten().cloned());
    }
    Ok(())
}
