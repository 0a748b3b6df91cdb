//! Finds the open batches whose changes would have no effect, because a commit has changed a file of their environments.

use std::collections::BTreeSet;

use model::decide::claim::render::Members;
use model::request::Change;
use shared::StoreError;
use shared::read::settle::batch::Batch;
use shared::store::Store;

use crate::contents::{at_paths, first_rendering};
use crate::relay::{DraftScope, EffectError, Relay, project_of};
use crate::service_layouts::surroundings;
use crate::{branch, rollback};

/// The changes that a doubt would stop.
fn checked(members: &Members) -> Vec<&Change> {
    let changes = members.iter().map(|(_, change)| change);
    changes.filter(|change| change.sets_values() && !change.edits().is_empty() && !change.accepts_doubts()).collect()
}

/// The files and folders whose commits can give a member a doubt, without the files that the members edit.
pub(crate) async fn other_paths(store: &Store, batch: &Batch, members: &Members) -> Result<BTreeSet<String>, StoreError> {
    surroundings(store, &project_of(batch), &checked(members)).await
}

impl Relay {
    /// Whether a new batch at `head` would reject a member for a doubt.
    ///
    /// `unedited_since`: a commit at which the batch had none, and which has the files of the members as `head` has them.
    pub(crate) async fn has_new_doubt(
        &self,
        batch: &Batch,
        members: &mut Members,
        unedited_since: Option<&str>,
        head: &str,
    ) -> Result<bool, EffectError> {
        if checked(members).is_empty() {
            return Ok(false);
        }
        let project = project_of(batch);
        let at = |commit| project.at(&*self.forge, commit);
        let others = other_paths(&self.store, batch, members).await?;
        let paths = Vec::from_iter(&others);
        if let Some(since) = unedited_since
            && at_paths(at(since), &paths).await? == at_paths(at(head), &paths).await?
        {
            return Ok(false);
        }

        if !others.is_empty() {
            Box::pin(branch::follow_changes(self, &project, &checked(members))).await?;
        }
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
