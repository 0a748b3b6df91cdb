//! Reads what the files of a rollback inherit, and says what stays of that after its hold.

use std::collections::BTreeSet;

use api::holds::KeptOverride;
use deploys::rollback::Inheritance;
use deploys::table::{Known, Table};
use model::decide::values::Kept;
use model::decide::values::changed::Landed;
use model::decide::values::order::{Mark, Stage};
use pipeline::service_layouts::ServiceLayouts;
use shared::StoreError;
use shared::read::claim::changes::changes;
use shared::read::sweep::branches::commits_after;
use shared::read::values::{Present, read_files, rollbacks};
use shared::store::Store;

use super::view::View;
use crate::caller::sight::Sight;

/// `changes` are those from which the rollback is planned.
pub(super) async fn read(store: &Store, changes: &[Landed]) -> Result<Inheritance, StoreError> {
    let mut inheritance = Inheritance { table: Table::new(Known::default()), history: Vec::new(), commits: [].into() };
    let layouts = ServiceLayouts::read(store).await?;
    let Some(layout) = changes.first().and_then(|change| layouts.stored(change.partition_key.as_str())) else { return Ok(inheritance) };
    let paths: BTreeSet<&str> = changes.iter().map(|change| change.path.as_str()).collect();
    let Some(readers) = layout.readers(store, &paths).await? else { return Ok(inheritance) };

    inheritance.table = Table::new(readers.known);
    let history = rollbacks::history(store, &layout.partition_key, &inheritance.layered_keys(&paths)).await?;
    inheritance.history = history;
    if !inheritance.history.is_empty() {
        let commits = commits_after(store, &layout.project, &layout.target_branch, "").await?;
        inheritance.commits = commits.into_iter().map(|(id, _)| id).zip(0..).collect();
    }
    Ok(inheritance)
}

/// Whether the caller may read each inherited value, and each file that gives one.
pub(super) fn is_readable(view: &View<'_>, inheritance: &Inheritance) -> bool {
    if view.changes(&inheritance.history) != inheritance.history {
        return false;
    }
    let sight = view.sight;
    let all: BTreeSet<_> = inheritance.history.iter().map(|change| (&change.path, &change.partition_key, &change.target_key)).collect();
    let readable: BTreeSet<_> =
        all.iter().filter(|(path, partition, target)| sight.reads_values(partition, target, path)).map(|way| way.0).collect();
    all.iter().all(|(path, ..)| readable.contains(path))
}

/// The keys into which the rollback of this hold has written an inherited value, and that its file still has.
pub(super) async fn kept_overrides(store: &Store, sight: &Sight<'_>, hold: &Mark) -> Result<Vec<KeptOverride>, StoreError> {
    if hold.stage() != Stage::Landed {
        return Ok(Vec::new());
    }
    let Some((_, change)) = changes(store, &[&hold.operation_id]).await?.pop() else { return Ok(Vec::new()) };
    let own = change.written_in().iter().filter(|one| one.path == hold.path);
    let mut kept: Vec<KeptOverride> =
        own.filter_map(|one| Some(KeptOverride { key: one.key.clone(), shared_path: Some(one.inherited_from()?.to_owned()) })).collect();

    if !kept.is_empty() {
        let present = Present::in_files(store, &hold.partition_key, &[hold.path.as_str()].into()).await?;
        kept.retain(|one| present.iter().any(|newest| newest.key == one.key && newest.new != Kept::Missing));

        if read_files::first_forbidden(store, sight, &[(&hold.target_key, &change)]).await?.iter().any(Option::is_some) {
            kept.iter_mut().for_each(|one| one.shared_path = None);
        }
    }
    Ok(kept)
}
