//! Finds the moves that only the single commits inside a comparison show.
//!
//! A comparison can span several commits: after a force-push, without a list of commits, or for a merged branch.
//! A rename and a later edit then look like one change. So Muster follows files back to their path in the commits
//! that both ends of the comparison contain.

use std::collections::BTreeMap;

use model::decide::values::moves::Pair;
use model::state::MoveEvidence;

use super::texts::File;
use super::{COMPARED_TEXTS_MAX, Comparison, Search};
use crate::forge::{FileDifference, ForgeResult};
use crate::past::{NewCommits, new_commits_of_file};
use crate::relay::EffectError;

/// For one comparison, Muster follows so many files of each end, and searches so many commits.
const FILES_MAX: usize = 20;
const COMMITS_MAX: usize = 30;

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

    fn file_before(&self, path: &str) -> Option<File> {
        let id = self.files.iter().find(|file| file.path == path)?.before.clone()?;
        Some((path.to_owned(), id))
    }
}

/// By the id of the commit.
type Commits = BTreeMap<String, Searched>;

/// A file just before its first move, or as it is if it has not moved.
struct Origin {
    commit: String,
    file: File,
}

impl Search<'_> {
    /// Pairs each added file with the file that had its origin before the comparison.
    pub(super) async fn pair_by_inner_commits(&mut self) -> Result<(), EffectError> {
        let Comparison { before, after, .. } = *self.comparison;
        let mut added = self.comparable(&self.left.added);
        if added.is_empty() {
            return Ok(());
        }
        let mut gone = self.gone_files().await?;
        if gone.is_empty() || !added.iter().chain(&gone).any(|(path, _)| self.is_owned(path)) {
            return Ok(());
        }
        added.sort_by_key(|(path, _)| !self.is_owned(path));
        gone.sort_by_key(|(path, _)| !self.is_owned(path));

        let mut commits = Commits::new();
        // By the path of the origin.
        let mut arrived = BTreeMap::<String, Vec<(String, Origin)>>::new();
        for file in added.into_iter().take(FILES_MAX) {
            // One commit often adds many files. These need no more calls.
            let is_new = commits.values().any(|commit| commit.earlier_path(&file.0).is_none());
            if !is_new && let Some(origin) = self.origin(&file, after, before, &mut commits).await? {
                arrived.entry(origin.file.0.clone()).or_default().push((file.0, origin));
            }
        }

        gone.sort_by_key(|(path, _)| !arrived.contains_key(path));
        for file in gone.into_iter().take(FILES_MAX) {
            if arrived.is_empty() {
                break;
            }
            let Some(origin) = self.origin(&file, before, after, &mut commits).await? else { continue };
            let candidates = arrived.remove(&origin.file.0).unwrap_or_default();
            if let [(to, its_origin)] = &candidates[..]
                && self.is_same_file(&origin, its_origin).await?
            {
                self.left.deleted.remove(&file.0);
                self.left.added.remove(to);
                self.add(Pair { from: file.0, to: to.clone(), evidence: MoveEvidence::TwoCommits });
            }
        }
        Ok(())
    }

    /// The deleted files without a partner, and the files whose path has got another file.
    async fn gone_files(&mut self) -> ForgeResult<Vec<File>> {
        let mut gone = self.comparable(&self.left.deleted);

        let is_open = |file: &&FileDifference| self.is_owned(&file.path) && self.rows.iter().all(|row| row.pair.from != file.path);
        let both_ends = |file: &FileDifference| Some(((file.path.clone(), file.before.clone()?), (file.path.clone(), file.after.clone()?)));
        let (old, new): (Vec<File>, Vec<File>) = self.comparison.files.iter().filter(is_open).filter_map(both_ends).unzip();
        if old.is_empty() || old.len() > COMPARED_TEXTS_MAX {
            return Ok(gone);
        }

        self.texts.read(self.comparison.before, old.clone()).await?;
        self.texts.read(self.comparison.after, new.clone()).await?;
        for (file, (_, new_id)) in old.into_iter().zip(new) {
            if self.texts.are_other_files(&file.1, &new_id) == Some(true) {
                gone.push(file);
            }
        }
        Ok(gone)
    }

    /// Two files can have had one path at different times.
    async fn is_same_file(&mut self, old: &Origin, new: &Origin) -> ForgeResult<bool> {
        if old.file == new.file {
            return Ok(true);
        }
        for origin in [old, new] {
            self.texts.read(&origin.commit, vec![origin.file.clone()]).await?;
        }
        Ok(self.texts.are_other_files(&old.file.1, &new.file.1) == Some(false))
    }

    /// Follows a file of `head` back to a commit that `other` contains too. `None`: the file is newer, or that is unclear.
    async fn origin(&self, file: &File, head: &str, other: &str, commits: &mut Commits) -> Result<Option<Origin>, EffectError> {
        let mut origin = Origin { commit: head.to_owned(), file: file.clone() };
        'paths: loop {
            let path = origin.file.0.clone();
            let NewCommits { commits: own, has_common } =
                new_commits_of_file(self.project.at(&*self.relay.forge, &origin.commit), other, &path).await?;
            for commit in own {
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

                let searched = &commits[&commit.id];
                let Some(earlier) = searched.earlier_path(&path) else { return Ok(None) };
                if earlier != path {
                    let Some(file) = searched.file_before(earlier) else { return Ok(None) };
                    origin = Origin { commit: parent.clone(), file };
                    continue 'paths;
                }
            }
            // Without a common commit, a merge has made the file, or the list is too short.
            return Ok(has_common.then_some(origin));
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
