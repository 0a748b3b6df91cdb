//! Finds the open batches whose changes would have no effect, because a commit has changed a file of their environments.

use model::decide::claim::render::Members;
use shared::read::settle::batch::Batch;

use crate::contents::{at_paths, first_rendering};
use crate::relay::{DraftScope, EffectError, Relay, project_of};
use crate::surroundings::{Surroundings, checked_files};
use crate::{branch, rollback};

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
        let edited = checked_files(members.iter().map(|(_, change)| change));
        if edited.is_empty() {
            return Ok(false);
        }
        let project = project_of(batch);
        let at = |commit| project.at(&*self.forge, commit);
        let others = Surroundings::read(&self.store, &project, &edited).await?.of(&edited);
        let paths = Vec::from_iter(&others);
        if let Some(since) = unedited_since
            && at_paths(at(since), &paths).await? == at_paths(at(head), &paths).await?
        {
            return Ok(false);
        }

        if !others.is_empty() {
            Box::pin(branch::follow_surroundings(self, &project, &edited)).await?;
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
