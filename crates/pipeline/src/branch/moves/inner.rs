//! Finds the moves that only the single commits inside a comparison show.
//!
//! A comparison can span several commits: after a force-push, without a list of commits, or for a merged branch.
//! A rename and a later edit then look like one change. So Muster follows files back to their *origin*: their path in the
//! commits that both ends of the comparison contain. Two files with one origin are the same file.

use std::collections::BTreeMap;

use model::decide::values::moves::Pair;
use model::state::MoveEvidence;

use super::texts::File;
use super::{COMPARED_TEXTS_MAX, Comparison, Search};
use crate::forge::{FileDifference, ForgeResult};
use crate::relay::EffectError;

/// For one comparison, Muster follows so many files of each end, and searches so many commits.
const FILES_MAX: usize = 20;
const COMMITS_MAX: usize = 30;
/// So many commits of a path are listed.
const LISTED_MAX: usize = 100;

/// What one commit has changed.
struct Searched {
    files: Vec<FileDifference>,
    /// A file leaves its path before the next one arrives.
    pairs: Vec<Pair>,
}

impl Searched {
    /// The path that a file had before the commit. `None`: it is new, or its move is doubtful.
    fn earlier_path<'p>(&'p self, mut path: &'p str) -> Option<&'p str> {
        for pair in self.pairs.iter().rev() {
            if pair.to == path && pair.evidence.is_sure() {
                path = &pair.from;
            } else if pair.to == path || pair.from == path {
                return None;
            }
        }
        let is_new = self.files.iter().any(|file| file.path == path && file.before.is_none());
        (!is_new).then_some(path)
    }
}

/// By the id of the commit.
type Commits = BTreeMap<String, Searched>;

impl Search<'_> {
    /// Pairs each added file with the file that had its origin before the comparison.
    pub(super) async fn pair_by_inner_commits(&mut self) -> Result<(), EffectError> {
        let Comparison { before, after, .. } = *self.comparison;
        let mut added: Vec<String> = self.comparable(&self.left.added).into_iter().map(|(path, _)| path).collect();
        if added.is_empty() {
            return Ok(());
        }
        let mut gone = self.gone_files().await?;
        if gone.is_empty() || !added.iter().chain(&gone).any(|path| self.is_owned(path)) {
            return Ok(());
        }
        added.sort_by_key(|path| !self.is_owned(path));
        gone.sort_by_key(|path| !self.is_owned(path));

        let mut commits = Commits::new();
        let mut new_paths = BTreeMap::new();
        for to in added.into_iter().take(FILES_MAX) {
            // One commit often adds many files. These need no more calls.
            let is_new = commits.values().any(|commit| commit.earlier_path(&to).is_none());
            if !is_new && let Some(origin) = self.origin(&to, after, before, &mut commits).await? {
                new_paths.insert(origin, to);
            }
        }

        gone.sort_by_key(|path| !new_paths.contains_key(path));
        for from in gone.into_iter().take(FILES_MAX) {
            if new_paths.is_empty() {
                break;
            }
            let Some(origin) = self.origin(&from, before, after, &mut commits).await? else { continue };
            let Some(to) = new_paths.remove(&origin) else { continue };
            self.left.deleted.remove(&from);
            self.left.added.remove(&to);
            self.add(Pair { from, to, evidence: MoveEvidence::TwoCommits });
        }
        Ok(())
    }

    /// The paths of the deleted files without a partner, and the paths that have got another file.
    async fn gone_files(&mut self) -> ForgeResult<Vec<String>> {
        let mut gone: Vec<String> = self.comparable(&self.left.deleted).into_iter().map(|(path, _)| path).collect();

        let is_open = |file: &&FileDifference| self.is_owned(&file.path) && self.rows.iter().all(|row| row.pair.from != file.path);
        let both_ends = |file: &FileDifference| Some(((file.path.clone(), file.before.clone()?), (file.path.clone(), file.after.clone()?)));
        let (old, new): (Vec<File>, Vec<File>) = self.comparison.files.iter().filter(is_open).filter_map(both_ends).unzip();
        if old.is_empty() || old.len() > COMPARED_TEXTS_MAX {
            return Ok(gone);
        }

        self.texts.read(self.comparison.before, old.clone()).await?;
        self.texts.read(self.comparison.after, new.clone()).await?;
        for ((path, old_id), (_, new_id)) in old.into_iter().zip(new) {
            let outlines = self.texts.outlines.get(&old_id).zip(self.texts.outlines.get(&new_id));
            if outlines.is_some_and(|(old, new)| old.is_other_than(new)) {
                gone.push(path);
            }
        }
        Ok(gone)
    }

    /// Follows the file that `head` has at this path back to a commit that `other` contains too. `None`: it is newer, or that is unclear.
    async fn origin(&self, path: &str, head: &str, other: &str, commits: &mut Commits) -> Result<Option<String>, EffectError> {
        let (mut path, mut head) = (path.to_owned(), head.to_owned());
        loop {
            let common = self.relay.forge.commits_of_file(self.project, other, &path, LISTED_MAX).await?;
            let listed = self.relay.forge.commits_of_file(self.project, &head, &path, LISTED_MAX).await?;

            let mut arrival = None;
            for commit in listed.iter().take_while(|commit| common.iter().all(|known| known.id != commit.id)) {
                let parent = match &commit.parents[..] {
                    [] => return Ok(None),
                    [parent] => parent,
                    // The list also has the commits that a merge brings.
                    _ => continue,
                };
                if !commits.contains_key(&commit.id) {
                    if commits.len() == COMMITS_MAX {
                        return Ok(None);
                    }
                    commits.insert(commit.id.clone(), self.search(parent, &commit.id).await?);
                }
                let Some(earlier) = commits[&commit.id].earlier_path(&path) else { return Ok(None) };
                if earlier != path {
                    arrival = Some((earlier.to_owned(), parent.clone()));
                    break;
                }
            }

            match arrival {
                Some(earlier) => (path, head) = earlier,
                // Without a common commit, a merge has made the file, or the list is too short.
                None => return Ok(listed.iter().any(|commit| common.iter().any(|known| known.id == commit.id)).then_some(path)),
            }
        }
    }

    /// The rules are those for a listed commit.
    async fn search(&self, parent: &str, commit: &str) -> Result<Searched, EffectError> {
        let files = self.relay.forge.changed_files(self.project, parent, commit).await?;
        let comparison = Comparison { before: parent, after: commit, files: &files, ..*self.comparison };
        let mut search = Search::new(self.relay, self.project, self.partitions, &comparison);
        search.pair_within_comparison().await?;

        let pairs = search.rows.into_iter().map(|row| row.pair).collect();
        Ok(Searched { files, pairs })
    }
}
