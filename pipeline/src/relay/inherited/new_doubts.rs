//! Finds the open batches whose changes would have no effect, because a commit has changed another file of their environments.

use std::collections::BTreeSet;

use model::decide::claim::render::Members;
use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::store::Store;

use crate::contents::{file_ids, first_rendering};
use crate::relay::{DraftScope, EffectError, Relay, project_of};
use crate::service_layouts::ServiceLayouts;
use crate::{branch, rollback};

/// The files that the declared environments of these members read, without those that the members edit.
pub(crate) async fn other_files(store: &Store, batch: &Batch, members: &Members) -> Result<BTreeSet<String>, StoreError> {
    let checked = members.iter().map(|(_, change)| change).filter(|change| change.sets_values() && !change.accepts_doubts());
    let edited: BTreeSet<&str> = checked.flat_map(|change| change.edits()).map(|file| file.path.as_str()).collect();
    if edited.is_empty() {
        return Ok(BTreeSet::new());
    }
    let layouts = ServiceLayouts::read(store).await?;
    let Some(layout) = layouts.of(batch.partition.as_str()) else { return Ok(BTreeSet::new()) };

    let parts = layout.parts(&edited);
    let chains = parts.iter().flat_map(|part| &part.chains).filter(|chain| chain.files.iter().any(|path| edited.contains(path.as_str())));
    Ok(chains.flat_map(|chain| &chain.files).filter(|path| !edited.contains(path.as_str())).cloned().collect())
}

impl Relay {
    /// Whether a new batch at `head` would reject a member for a doubt. The batch had none at the commit `compared`.
    pub(crate) async fn has_new_doubt(
        &self,
        batch: &Batch,
        members: &mut Members,
        compared: &str,
        head: &str,
    ) -> Result<bool, EffectError> {
        let project = project_of(batch);
        let at = |commit| project.at(&*self.forge, commit);
        let others = other_files(&self.store, batch, members).await?;
        let paths = Vec::from_iter(&others);
        if paths.is_empty() || file_ids(at(compared), &paths).await? == file_ids(at(head), &paths).await? {
            return Ok(false);
        }

        // The database says which files a doubt needs.
        Box::pin(branch::follow_files(self, &project, &others)).await?;
        rollback::prepare_again(self, &batch.partition, &project, members).await?;
        let places = batch.layout.places();
        let scope = DraftScope {
            batch: Some(batch.id),
            partition: &batch.partition,
            project: &project,
            places: &places,
            allowed_prefixes: &batch.allowed_prefixes,
            secrets: &batch.secrets,
            gives_up: false,
        };
        let (base, rendered) = first_rendering(at(head), &places, members, scope.allowed_prefixes, scope.secrets).await?;
        Ok(!Box::pin(self.doubtful(&scope, head, members, (&base, &rendered))).await?.is_empty())
    }
}
