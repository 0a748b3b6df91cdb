//! Chooses the commits of a target branch whose files Muster compares.

use std::collections::BTreeSet;

use model::moment::Moment;

use super::History;
use crate::forge::{ForgeError, ForgeResult};
use crate::past::{Commits, FILE_COMMITS_MAX};

/// So many of the newest commits of others are compared in any case. The list of a file omits a merge that has discarded a change.
const SINGLE_COMMITS_MAX: usize = 10;
/// Each forge gives at least so many commits of a path in one call. A shorter list is complete.
const PAGE_MIN: usize = 30;

pub(super) type Page = Vec<(String, Option<Moment>)>;

impl History<'_> {
    /// The commits from the head back to `since`. `None`: the listed commits do not lead there.
    pub(super) fn line_to(&mut self, since: &str) -> Option<Vec<String>> {
        let is_cut = self.is_cut_before(since);
        let branch = &self.project.target_branch;
        let line = self.lines.entry(since.to_owned()).or_insert_with(|| {
            let listed = Commits::of(self.commits.values());
            let line = listed.former_heads(branch, &self.known, self.head, since)?;
            // In a cut list, a merged branch can lead to `since`, while the commits of the line are missing.
            let may_be_side = is_cut && (line != listed.first_parents(self.head) || line.iter().any(|id| listed.merges(id, branch)));
            (!may_be_side).then(|| line.into_iter().map(str::to_owned).collect())
        });
        line.clone()
    }

    /// The positions in the line that are compared, after the head: its end, and both sides of some commits of others. These are the
    /// newest ones, those that the history of values has, and those that may have changed the file.
    pub(super) async fn compared(&mut self, line: &[String], path: &str) -> ForgeResult<BTreeSet<usize>> {
        let end = line.len() - 1;
        let of_others: Vec<usize> = (0..end).filter(|position| !self.ours.contains(&line[*position])).collect();
        // The list of a file costs a call too, so it helps only if there are more commits than files.
        let are_many = of_others.len() > SINGLE_COMMITS_MAX + self.edits.len();
        let of_file = if are_many { self.changes_in(line, path).await? } else { None };
        let changing = of_file.map(|of_file| bringing(line, &Commits::of(self.commits.values()), &of_file));

        let mut positions = BTreeSet::from([end]);
        for (number, position) in of_others.into_iter().enumerate() {
            let may_change = changing.as_ref().is_none_or(|changing| changing.contains(&position));
            if may_change || number < SINGLE_COMMITS_MAX || self.known.contains(&line[position]) {
                positions.extend([position, position + 1]);
            }
        }
        positions.remove(&0);
        Ok(positions)
    }

    /// The newest commits of the file. `None`: they may lack one of the line.
    pub(super) async fn changes_in(&mut self, line: &[String], path: &str) -> ForgeResult<Option<BTreeSet<String>>> {
        let oldest_of_line = line.iter().filter_map(|id| self.commits.get(id)).map(|commit| commit.committed_at).min().flatten();

        let mut of_file = BTreeSet::new();
        for listed_path in Vec::from_iter(self.paths_of(path).into_iter().map(str::to_owned)) {
            let Some(page) = self.newest_commits_of(&listed_path).await? else { return Ok(None) };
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

/// The positions of the commits that bring one of `of_file` to the line.
///
/// The list of a file can omit the commits between a merge and the start of its branch. So these count too.
fn bringing(line: &[String], commits: &Commits<'_>, of_file: &BTreeSet<String>) -> BTreeSet<usize> {
    let line: Vec<&str> = line.iter().map(String::as_str).collect();
    let mut found = BTreeSet::new();
    for (position, brought) in commits.brought_by(&line).into_iter().enumerate() {
        // A merge by `git pull` has the line as its second parent, and a list can omit that side.
        let first_parent = commits.get(line[position]).and_then(|commit| commit.parents.first());
        let is_pull = first_parent.map(String::as_str) != line.get(position + 1).copied();
        if is_pull || brought.ids.iter().any(|id| of_file.contains(*id)) {
            found.extend(position..brought.fork);
        }
    }
    found
}
