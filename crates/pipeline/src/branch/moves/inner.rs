//! Finds the moves that only the single commits inside a comparison show.
//!
//! A comparison can span several commits: after a force-push, without a list of commits, or for a merged branch.
//! A rename and a later edit then look like one change.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::moves::Pair;
use model::state::MoveEvidence;

use super::texts::File;
use super::{Comparison, Search};
use crate::forge::{Commit, FileDifference, ForgeResult};
use crate::relay::EffectError;

/// For one comparison, Muster follows so many files, and searches so many commits.
const FILES_MAX: usize = 20;
const COMMITS_MAX: usize = 20;

/// What one commit has changed against its first parent.
struct Searched {
    parent: String,
    files: Vec<FileDifference>,
    /// A file leaves its path before the next one arrives.
    pairs: Vec<Pair>,
}

impl Searched {
    /// The path that a file has after the commit. `None`: it is deleted, or its move is doubtful.
    fn path_of<'p>(&'p self, mut path: &'p str) -> Option<&'p str> {
        for pair in &self.pairs {
            if pair.from == path {
                path = pair.evidence.is_sure().then_some(&pair.to)?;
            }
        }
        let is_deleted = self.files.iter().any(|file| file.path == path && file.after.is_none());
        (!is_deleted).then_some(path)
    }
}

impl Search<'_> {
    /// Pairs each deleted file that its own commits have surely moved to an added one.
    pub(super) async fn pair_by_inner_commits(&mut self) -> Result<(), EffectError> {
        let Some((mut deleted, _)) = self.files_to_compare() else { return Ok(()) };
        deleted.sort_by_key(|(path, _)| !self.is_owned(path));

        let mut searched = BTreeMap::new();
        for file in deleted.into_iter().take(FILES_MAX) {
            let Some(to) = self.follow(&file, &mut searched).await? else { continue };
            if self.left.added.remove(&to).is_some() {
                self.left.deleted.remove(&file.0);
                self.add(Pair { from: file.0, to, evidence: MoveEvidence::TwoCommits });
            }
        }
        Ok(())
    }

    /// The path at which a deleted file has ended. `searched`: by the id of the commit.
    async fn follow(&mut self, file: &File, searched: &mut BTreeMap<String, Searched>) -> Result<Option<String>, EffectError> {
        let mut path = file.0.clone();
        let mut open = self.new_commits(&path).await?;

        let mut passed = BTreeSet::new();
        while let Some(commit) = open.pop() {
            // Two merged branches can lead the search in a circle.
            if !passed.insert(commit.id.clone()) {
                return Ok(None);
            }
            if !searched.contains_key(&commit.id) {
                if searched.len() == COMMITS_MAX || commit.parents.is_empty() {
                    return Ok(None);
                }
                searched.insert(commit.id.clone(), self.search(&commit.parents[0], &commit.id).await?);
            }
            let found = &searched[&commit.id];
            let Some(new_path) = found.path_of(&path) else { return Ok(None) };
            if new_path == path {
                continue;
            }
            if path == file.0 && !self.is_same_file(file, found).await? {
                return Ok(None);
            }

            path = new_path.to_owned();
            open = self.commits(self.comparison.after, &path).await?;
            // Git lists no commits for a path that existed only inside a merged branch.
            let Some(arrival) = open.iter().position(|listed| listed.id == commit.id) else { return Ok(None) };
            open.truncate(arrival);
        }
        Ok(Some(path))
    }

    /// The newest first. One more than can be searched, so that a longer list ends as a doubt.
    async fn commits(&self, head: &str, path: &str) -> ForgeResult<Vec<Commit>> {
        self.relay.forge.commits_of_file(self.project, head, path, COMMITS_MAX + 1).await
    }

    /// The commits of a path that lie inside the comparison. Empty if there are too many.
    async fn new_commits(&self, path: &str) -> ForgeResult<Vec<Commit>> {
        let old = self.commits(self.comparison.before, path).await?;
        let mut new = self.commits(self.comparison.after, path).await?;
        new.retain(|commit| old.iter().all(|known| known.id != commit.id));
        Ok(if new.len() > COMMITS_MAX { Vec::new() } else { new })
    }

    /// The rules are those for a listed commit.
    async fn search(&self, parent: &str, commit: &str) -> Result<Searched, EffectError> {
        let files = self.relay.forge.changed_files(self.project, parent, commit).await?;
        let comparison = Comparison { before: parent, after: commit, files: &files, ..*self.comparison };
        let mut search = Search::new(self.relay, self.project, self.partitions, &comparison);
        search.pair_within_comparison().await?;

        let pairs = search.rows.into_iter().map(|row| row.pair).collect();
        Ok(Searched { parent: parent.to_owned(), files, pairs })
    }

    /// Whether the commit has moved this file. A force-push or an earlier commit may have put another one at its path.
    async fn is_same_file(&mut self, (path, id): &File, moving: &Searched) -> ForgeResult<bool> {
        let Some(moved_id) = moving.files.iter().find(|file| file.path == *path).and_then(|file| file.before.as_ref()) else {
            return Ok(false);
        };
        if moved_id == id {
            return Ok(true);
        }

        self.texts.read(self.comparison.before, vec![(path.clone(), id.clone())]).await?;
        self.texts.read(&moving.parent, vec![(path.clone(), moved_id.clone())]).await?;
        let outlines = self.texts.outlines.get(id).zip(self.texts.outlines.get(moved_id));
        Ok(outlines.is_some_and(|(old, new)| !old.is_other_than(new)))
    }
}
