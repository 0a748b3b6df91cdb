//! Chooses the commits of a target branch whose files Muster compares.

use std::collections::BTreeSet;

use model::moment::Moment;

use super::History;
use crate::forge::{ForgeError, ForgeResult};
use crate::past::{Commits, FILE_COMMITS_MAX};

/// So many commits of others are compared without the list of their file.
const SINGLE_COMMITS_MAX: usize = 10;
/// So many commits can be compared in one invocation.
const SHORT_SEARCH_MAX: usize = 50;
/// Each forge gives at least so many commits of a path in one call. A shorter list is complete.
const PAGE_MIN: usize = 30;

pub(super) type Page = Vec<(String, Option<Moment>)>;

impl History<'_> {
    /// The commits from the head back to `since`. `None`: the listed commits do not lead there.
    pub(super) fn line_to(&mut self, since: &str) -> Option<Vec<String>> {
        let line = self.lines.entry(since.to_owned()).or_insert_with(|| {
            let line = Commits::of(self.commits.values()).former_heads(&self.project.target_branch, &self.known, self.head, since)?;
            Some(line.into_iter().map(str::to_owned).collect())
        });
        line.clone()
    }

    /// The positions in the line that are compared, after the head: its end, and both sides of each commit of others that may have
    /// changed the file. `None`: they are too many, and the search is given up.
    pub(super) async fn compared(&mut self, line: &[String], path: &str) -> ForgeResult<Option<BTreeSet<usize>>> {
        let end = line.len() - 1;
        let mut of_others: Vec<usize> = (0..end).filter(|position| !self.ours.contains(&line[*position])).collect();
        // The list of a file costs a call too, so it helps only if there are more commits than files.
        if of_others.len() > SINGLE_COMMITS_MAX + self.edits.len()
            && let Some(of_file) = self.changes_in(line, path).await?
        {
            let Some(hiding) = self.hiding_merges(line, &of_others, path).await? else { return Ok(None) };
            let changing = self.may_change(line, &of_file, &hiding);
            of_others.retain(|position| changing.contains(position));
        }

        let mut positions = BTreeSet::from([end]);
        positions.extend(of_others.into_iter().flat_map(|position| [position, position + 1]));
        positions.remove(&0);
        self.find_while_away(line, &mut positions, path).await?;
        Ok(self.may_compare(positions.len()).then_some(positions))
    }

    pub(super) fn may_compare(&self, commits: usize) -> bool {
        !self.gives_up || commits <= SHORT_SEARCH_MAX
    }

    /// The merges among these positions at which the list of the file can leave the line. `None`: the search is given up.
    ///
    /// If a merge has the file of its first parent, Git's list goes on there.
    async fn hiding_merges(&mut self, line: &[String], positions: &[usize], path: &str) -> ForgeResult<Option<BTreeSet<usize>>> {
        let first_parent_of_merge = |position: &usize| match self.commits.get(&line[*position])?.parents.as_slice() {
            [first, _, ..] => Some((*position, first.clone())),
            _ => None,
        };
        let merges: Vec<(usize, String)> = positions.iter().filter_map(first_parent_of_merge).collect();
        if !self.may_compare(merges.len()) {
            return Ok(None);
        }

        let mut hiding = BTreeSet::new();
        for (position, first) in merges {
            if first != line[position + 1] || self.blob(&line[position], path).await? != self.blob(&first, path).await? {
                hiding.insert(position);
            }
        }
        Ok(Some(hiding))
    }

    /// The positions of the commits that may have changed a file with these commits.
    ///
    /// The list of a file can omit a `hiding` merge, and the commits between that merge and the start of its branch. So these count too.
    fn may_change(&self, line: &[String], of_file: &BTreeSet<String>, hiding: &BTreeSet<usize>) -> BTreeSet<usize> {
        let commits = Commits::of(self.commits.values());
        let line: Vec<&str> = line.iter().map(String::as_str).collect();
        let mut found = BTreeSet::new();
        for (position, brought) in commits.brought_by(&line).into_iter().enumerate() {
            if hiding.contains(&position) || brought.ids.iter().any(|id| of_file.contains(*id)) {
                found.extend(position..brought.fork);
            }
        }
        found
    }

    /// The newest commits of the file. `None`: they may lack one of the line.
    async fn changes_in(&mut self, line: &[String], path: &str) -> ForgeResult<Option<BTreeSet<String>>> {
        let oldest_of_line = line.iter().filter_map(|id| self.commits.get(id)).map(|commit| commit.committed_at).min().flatten();

        let mut of_file = BTreeSet::new();
        for listed_path in Vec::from_iter(self.paths_of(path).into_iter().map(str::to_owned)) {
            let Some(page) = self.newest_commits_of(&listed_path).await? else { return Ok(None) };
            // A replica of the forge that lacks the head lists nothing.
            if page.is_empty() && listed_path == path && self.blob(self.head, path).await?.is_some() {
                return Ok(None);
            }
            // Git lists by date, so a commit with an old date delays all commits behind it. The page can end before them, and GitLab
            // can follow the file to another path before them.
            let is_out_of_order = page.iter().any(|(id, date)| *date > oldest_of_line && !self.commits.contains_key(id));
            let is_complete = page.len() < PAGE_MIN || page.iter().any(|(_, date)| date.is_some() && *date < oldest_of_line);
            if is_out_of_order || !is_complete {
                return Ok(None);
            }
            of_file.extend(page.into_iter().map(|(id, _)| id));
        }
        Ok(Some(of_file))
    }

    /// `None`: the forge does not list them.
    async fn newest_commits_of(&mut self, path: &str) -> ForgeResult<Option<Page>> {
        if !self.newest_of_path.contains_key(path) && !self.has_failed_path {
            match self.forge.commits_of_file(self.project, self.head, path, FILE_COMMITS_MAX).await {
                Ok(listed) => {
                    let page = listed.into_iter().map(|commit| (commit.id, commit.committed_at)).collect();
                    self.newest_of_path.insert(path.to_owned(), page);
                }
                Err(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. }) => self.has_failed_path = true,
                Err(error) => return Err(error),
            }
        }
        Ok(self.newest_of_path.get(path).cloned())
    }
}
