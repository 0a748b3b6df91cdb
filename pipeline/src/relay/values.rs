//! Reads the old values of changes from the target branch, so that the API needs no call of the forge.

use std::collections::BTreeSet;

use deploys::recording::in_base;
use model::decide::claim::render::Rendered;
use model::decide::values::changed::Landed;
use model::decide::values::changed::ValueChange;
use model::decide::values::order::{Mark, Stage};
use model::decide::values::{Kept, asked_over, found};
use model::files::BaseFiles;
use model::ids::{OperationId, PartitionKey, ProposalId};
use model::request::ChangedPlace;
use model::request::{Change, FileEdit, Writes};
use model::secrets::Patterns;
use model::state::Action;
use places::Places;
use shared::StoreError;
use shared::read::admit::proposal_view;
use shared::read::values::{Branches, Present};
use shared::read::{marks, partitions};

use super::Relay;
use crate::contents::base;
use crate::forge::At;

impl Relay {
    /// The marks of the proposals among these changes, with the values at this commit. An approver must know what a change replaces. If
    /// the forge does not answer, the approver reads the value that Muster has merged last.
    pub(crate) async fn proposed_over(&self, at: At<'_>, key: &PartitionKey, ids: &[OperationId]) -> Result<Vec<Mark>, StoreError> {
        let mut proposed = marks::of_ids(&self.store, &ids.iter().map(OperationId::as_str).collect::<Vec<_>>()).await?;
        proposed.retain(|mark| mark.stage() == Stage::Proposed && mark.places.is_some());
        if proposed.is_empty() {
            return Ok(proposed);
        }
        let Some(partition) = partitions::partition(&self.store, key).await? else { return Ok(Vec::new()) };
        let places = partition.settings.places();
        let patterns = &partition.settings.secrets;
        let edits = proposed
            .iter()
            .flat_map(|mark| mark.places.iter().flatten().map(|edit| FileEdit { path: mark.path.clone(), edit: edit.clone() }));
        let members = vec![(OperationId::new(), Change::of(Action::Change, Writes::of_edits(edits.collect())))];
        let files = match base(at, &places, &members).await {
            Ok(files) => files,
            Err(error) => {
                tracing::warn!(event = "old_values_not_read", partition = %key, %error);
                return Ok(Vec::new());
            }
        };
        for mark in &mut proposed {
            mark.old_values = in_base(&places, &files, &mark.path, &mark.places.iter().flatten().collect::<Vec<_>>(), patterns);
            self.add_hidden_values(mark, &files, patterns).await?;
        }
        Ok(proposed)
    }

    /// The admission has not read the file. So it has left out each new value that might have been the data of a Secret.
    async fn add_hidden_values(&self, mark: &mut Mark, files: &BaseFiles, patterns: &Patterns) -> Result<(), StoreError> {
        let places = mark.places.as_deref().unwrap_or_default();
        if mark.new_values.iter().all(Kept::is_known) {
            return Ok(());
        }
        let text = match files.get(&mark.path).map(|file| &file.text) {
            None => None,
            Some(Some(Ok(text))) => Some(text.as_str()),
            Some(None | Some(Err(_))) => return Ok(()),
        };
        let proposal = proposal_view::proposal(&self.store, &ProposalId::from(&mark.operation_id)).await?;
        if let Some(change) = proposal.and_then(|proposal| proposal.content.request.change) {
            mark.new_values = asked_over(change.writes(), &mark.path, places, text, patterns);
        }
        Ok(())
    }

    /// Adds the keys with a history that overlap a changed place, such as a file or a map, and get another value by that change.
    pub(crate) async fn with_inner_keys(
        &self,
        key: &PartitionKey,
        places: &Places,
        rendered: &Rendered,
        mut changes: Vec<ValueChange>,
        patterns: &Patterns,
    ) -> Result<Vec<ValueChange>, StoreError> {
        let outer: Vec<ValueChange> = changes.iter().filter(|change| !change.changes_nothing()).cloned().collect();
        let paths = outer.iter().map(|change| change.path.as_str()).collect();
        let present = Present::in_files(&self.store, key, &paths).await?;
        let present = crate::branch::values::first::without_renamed(&self.store, present, &outer).await?;
        for file in &rendered.files {
            let is_listed = |known: &Landed| changes.iter().any(|change| change.path == known.path && change.key == known.key);
            let inner: Vec<&Landed> =
                present.iter().filter(|known| known.path == file.path && known.place.is_some() && !is_listed(known)).collect();
            if inner.is_empty() {
                continue;
            }
            let edits: Vec<_> = inner.iter().filter_map(|known| known.place.as_ref()).collect();
            for (known, new) in inner.iter().zip(found(places, &file.path, file.content.as_deref(), &edits, patterns)) {
                let place = ChangedPlace(known.place.as_ref());
                if let Some(cause) = outer.iter().find(|one| one.path == file.path && ChangedPlace(one.place.as_ref()).touches(place))
                    && known.new != Kept::Unknown
                    // A map gets no row for each change of a key inside it.
                    && (known.new.is_known() || new.is_known() || ChangedPlace(cause.place.as_ref()).covers(place))
                    && new != known.new
                {
                    changes.push(ValueChange {
                        key: known.key.clone(),
                        place: known.place.clone(),
                        old: known.new.clone(),
                        new,
                        ..cause.clone()
                    });
                }
            }
        }
        Ok(changes)
    }

    /// Leaves out the changes that only repeat the newest value of the history. So a value keeps its age and its author.
    pub(crate) async fn without_repeats(&self, key: &PartitionKey, mut changes: Vec<ValueChange>) -> Result<Vec<ValueChange>, StoreError> {
        let idle: BTreeSet<(&str, &str)> =
            changes.iter().filter(|change| change.changes_nothing()).map(|change| (change.path.as_str(), change.key.as_str())).collect();
        if idle.is_empty() {
            return Ok(changes);
        }
        let branches = Branches::read(&self.store).await?;
        let present = Present::of_keys(&self.store, &branches, &idle).await?;
        let is_known =
            |change: &ValueChange| present.get(branches.of(key), &change.path, &change.key).is_some_and(|one| one.new == change.new);
        changes.retain(|change| !(change.changes_nothing() && is_known(change)));
        Ok(changes)
    }
}
