//! The doctor's check of `muster-services.yaml`. It says what `init` and Deploys say, and calls no forge.

use std::collections::BTreeSet;

use api::ops::checks::Check;
use model::paths::SERVICES_FILE;
use pipeline::service_layouts::ServiceLayouts;
use shared::StoreError;
use shared::store::Store;

pub(super) async fn examine(store: &Store) -> Result<Vec<Check>, StoreError> {
    let mut checks = Vec::new();
    let mut branches = BTreeSet::new();
    let layouts = ServiceLayouts::read(store).await?;
    for stored in layouts.iter() {
        if !branches.insert((&stored.project, &stored.target_branch)) {
            continue;
        }

        let mut warnings = Vec::from_iter(stored.warning());
        let table = stored.table(store).await?;
        warnings.extend(stored.slips(store, &table).await?);
        warnings.extend(table.warnings());
        if !warnings.is_empty() {
            let advice = format!("correct {SERVICES_FILE} or these files; `muster init` checks them in a checkout");
            checks.push(Check::warning(format!("services.{}", stored.partition_key), warnings.join(" ").trim_end_matches('.'), advice));
        }
    }
    Ok(checks)
}
