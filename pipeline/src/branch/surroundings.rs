//! The database says which files a doubt needs. So before a change is judged, the reader records the commits of its [`Surroundings`].

use std::collections::BTreeSet;

use model::decide::claim::render::Members;
use model::ids::OperationId;
use shared::read::sweep::unread::{self, Unread, WorkKind};

use super::next::{Goal, OwnFiles, has_failed, is_unlisted};
use super::values::layout;
use super::{Occasion, Reader};
use crate::forge::{ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};
use crate::surroundings::{Surroundings, checked_files};

/// Moves the position to the head, and returns it. It does the work of these edited files, and of their surroundings.
///
/// # Errors
/// As [`follow_history`](super::follow_history).
pub async fn follow_surroundings(relay: &Relay, project: &ProjectRef, edited: &BTreeSet<&str>) -> Result<String, EffectError> {
    let paths = edited.iter().map(ToString::to_string).collect();
    let mut reader = Reader::at_head(relay, project, Occasion::Other).await?;
    Box::pin(reader.reach_with_new_paths(Goal::Files(OwnFiles { paths: &paths, matches: None }))).await?;
    Box::pin(reader.reach_surroundings(edited)).await?;
    Ok(reader.head)
}

fn history_of(paths: &BTreeSet<String>) -> Goal<'_> {
    Goal::History(OwnFiles { paths, matches: None })
}

impl Reader<'_> {
    /// Returns the members that must wait, each with a row that has failed. Without such a row, the batch waits as a whole.
    pub(super) async fn await_surroundings(&mut self, members: &Members) -> Result<Vec<(OperationId, u64)>, EffectError> {
        let edited = checked_files(members.iter().map(|(_, change)| change));
        let error = match self.reach_surroundings(&edited).await {
            Err(error @ EffectError::Forge(ForgeError::Unread { .. })) if !matches!(self.error, Some(ForgeError::RateLimited { .. })) => {
                error
            }
            reached => return reached.map(|()| Vec::new()),
        };

        let store = &self.relay.store;
        let rows = unread::of_branch(store, &self.project.path, &self.project.target_branch).await?;
        let surroundings = Surroundings::read(store, self.project, &edited).await?;
        let mut awaited = Vec::new();
        for (operation, change) in members {
            let paths = surroundings.of(&checked_files([change]));
            let is_needed = |row: &&Unread| !paths.is_empty() && (is_unlisted(row) || history_of(&paths).is_named_by(row));
            awaited.extend(rows.iter().filter(|row| has_failed(row)).find(is_needed).map(|row| (operation.clone(), row.id)));
        }
        if awaited.is_empty() { Err(error) } else { Ok(awaited) }
    }

    async fn reach_surroundings(&mut self, edited: &BTreeSet<&str>) -> Result<(), EffectError> {
        let store = &self.relay.store;
        let mut reached = BTreeSet::new();
        // A new layout or a new kustomization can name more files.
        while !edited.is_empty() {
            let rows = unread::of_branch(store, &self.project.path, &self.project.target_branch).await?;
            if rows.is_empty() {
                break;
            }
            // The stored layout may lack the edited files.
            if reached.is_empty() && rows.iter().any(|row| row.work.kind == WorkKind::AllFiles) {
                Box::pin(layout::refresh(store, self.project.at(&*self.relay.forge, &self.head))).await?;
            }

            let paths = Surroundings::read(store, self.project, edited).await?.of(edited);
            if paths.is_subset(&reached) {
                break;
            }
            self.reach_with_new_paths(history_of(&paths)).await?;
            reached.extend(paths);
        }
        Ok(())
    }
}
