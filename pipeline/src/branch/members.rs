//! Does the rows that the members of a batch need, and finds the members that must wait for a failing row.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::claim::render::Members;
use model::ids::OperationId;
use model::request::Change;
use places::{Places, Wish};
use shared::BoxFuture;
use shared::read::moves::onwards;
use shared::read::sweep::unread::{self, Unread};

use super::next::{Goal, OwnFiles, has_failed, is_unlisted, may_move};
use super::read::Occasion;
use super::reader::Reader;
use crate::forge::{ForgeError, ProjectRef};
use crate::relay::{EffectError, Relay};
use crate::sources::{matched_files_of_targets, paths_of};

pub(crate) enum Followed {
    /// No unread commit up to this one has moved a file of a member.
    Head(String),
    /// These members must wait, each for the row of `unread_work` with this id. The others need not.
    Awaited(Vec<(OperationId, u64)>),
}

/// The files that some requests may change.
pub(super) struct Files<'p> {
    places: &'p Places,
    pub paths: BTreeSet<String>,
    wishes: Vec<Wish>,
}

impl<'p> Files<'p> {
    pub fn of(places: &'p Places, changes: &[&Change]) -> Self {
        let wishes = changes.iter().flat_map(|change| change.wishes(places)).collect();
        Self { places, paths: paths_of(places, changes), wishes }
    }

    /// Whether a place with a wildcard may have an entry of one of the requests in this file.
    pub fn matches(&self, path: &str) -> bool {
        self.places.is_source(path, None) && self.wishes.iter().any(|wish| self.places.is_source(path, Some(wish)))
    }
}

/// Moves the position to the head, and does the work of the files that these requests may change.
pub(crate) fn follow_members<'a>(
    relay: &'a Relay,
    project: &'a ProjectRef,
    places: &'a Places,
    members: &'a Members,
) -> BoxFuture<'a, Result<Followed, EffectError>> {
    Box::pin(async move {
        let changes: Vec<&Change> = members.iter().map(|(_, change)| change).collect();
        let mut files = Files::of(places, &changes);

        let mut reader = Reader::at_head(relay, project, Occasion::Other).await?;
        let mut reached = Box::pin(reader.reach_files(&files)).await;
        if reached.is_ok() {
            let matched = Box::pin(reader.matches_in_doubt(&files)).await?;
            if !matched.is_empty() {
                files.paths.extend(matched);
                reached = Box::pin(reader.reach_files(&files)).await;
            }
        }

        match reached {
            Ok(()) => {
                let awaited = Box::pin(reader.await_surroundings(members)).await?;
                Ok(if awaited.is_empty() { Followed::Head(reader.head) } else { Followed::Awaited(awaited) })
            }
            Err(error @ EffectError::Forge(ForgeError::Unread { .. })) => {
                let awaited = Box::pin(reader.awaited_work(&files, members)).await?;
                if awaited.is_empty() { Err(error) } else { Ok(Followed::Awaited(awaited)) }
            }
            Err(error) => Err(error),
        }
    })
}

impl Reader<'_> {
    async fn reach_files(&mut self, files: &Files<'_>) -> Result<(), EffectError> {
        let matches = |path: &str| files.matches(path);
        self.reach_with_new_paths(Goal::Files(OwnFiles { paths: &files.paths, matches: Some(&matches) })).await
    }

    /// Commits without a list of files can only be asked for whole paths. If there are such commits, this finds the paths of a wildcard.
    async fn matches_in_doubt(&self, files: &Files<'_>) -> Result<BTreeSet<String>, EffectError> {
        if files.wishes.iter().all(|wish| files.places.sources(Some(wish)).folders.is_empty()) {
            return Ok(BTreeSet::new());
        }
        let rows = unread::of_branch(&self.relay.store, &self.project.path, &self.project.target_branch).await?;
        if !rows.iter().any(is_unlisted) {
            return Ok(BTreeSet::new());
        }

        let head = self.project.at(&*self.relay.forge, &self.head);
        Ok(matched_files_of_targets(head, files.places, &files.wishes).await?)
    }

    /// Empty if the batch should wait as a whole: a rate limit stops all members, and a first attempt of another process ends soon.
    async fn awaited_work(&self, all: &Files<'_>, members: &Members) -> Result<Vec<(OperationId, u64)>, EffectError> {
        let ProjectRef { path, target_branch, .. } = self.project;
        let mut rows: Vec<Unread> = unread::of_branch(&self.relay.store, path, target_branch).await?;
        rows.retain(may_move);
        if matches!(self.error, Some(ForgeError::RateLimited { .. })) || !rows.iter().any(has_failed) {
            return Ok(Vec::new());
        }

        let first_paths: BTreeSet<&str> = all.paths.iter().map(String::as_str).collect();
        let chains = onwards(&self.relay.store, path, target_branch, &first_paths).await?;
        let mut all_paths = all.paths.clone();
        all_paths.extend(chains.values().flatten().map(|moved| moved.to.clone()));

        let mut doubtful = BTreeMap::new();
        for row in &rows {
            if is_unlisted(row) {
                doubtful.insert(row.id, self.possibly_moved(row, &all_paths).await?);
            }
        }

        let mut awaited = Vec::new();
        for (operation, change) in members {
            let files = Files::of(all.places, &[change]);
            let mut paths = files.paths.clone();
            paths.extend(files.paths.iter().filter_map(|path| chains.get(path)).flatten().map(|moved| moved.to.clone()));

            let is_own = |path: &String| paths.contains(path) || files.matches(path);
            let concerns_member = |row: &&Unread| match doubtful.get(&row.id) {
                Some(moved) => moved.iter().any(is_own),
                None => row.work.paths().any(is_own),
            };
            if let Some(row) = rows.iter().find(concerns_member) {
                awaited.push((operation.clone(), row.id));
            }
        }
        Ok(awaited)
    }
}
