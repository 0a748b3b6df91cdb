//! Leaves out the services whose charts have a copy of a dependency in another version.

use std::collections::BTreeMap;

use deploys::charts::{is_of_dependencies, new_versions};
use deploys::promotion::Plan;
use pipeline::charts::{ChartChange, without_effect};
use pipeline::contents::Text;
use pipeline::forge::{At, ForgeResult};

use super::reach::Reach;

pub(super) async fn refuse_without_effect(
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
        changes.push(ChartChange {
            path,
            new_versions: new_versions(before, &after),
            generated_paths: &partition.settings.generated_paths,
        });
    }

    let reasons = without_effect(at, &changes).await?;
    for (_, plan) in plans {
        if let Some(reason) = plan.edits.iter().find_map(|file| reasons.get(&file.path)) {
            plan.refuse(reason.clone());
        }
    }
    Ok(())
}
