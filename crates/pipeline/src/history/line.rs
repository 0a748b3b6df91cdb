//! Chooses the commits of a target branch whose files Muster compares.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use super::History;
use crate::forge::{Commit, ForgeError, ForgeResult};
use crate::past::FILE_COMMITS_MAX;

/// So many of the newest commits of others are compared in any case. Each costs a call or more.
const SINGLE_COMMITS_MAX: usize = 10;
/// For the older commits of all files. A round must end within its function's time, and begins again if it does not.
const SEARCH_TIME: Duration = Duration::from_secs(15);
/// Each forge gives at least so many commits of a path in one call. A shorter list is complete.
const PAGE_MIN: usize = 30;

/// The search among the commits that are older than the newest ten.
#[derive(Default)]
pub(super) struct OlderSearch {
    until: Option<Instant>,
    is_cut: bool,
    /// By a path: the ids of its newest commits.
    lists: BTreeMap<String, Vec<String>>,
    /// The forge has failed to list a path. That can take long in a large repository, so no other path is tried.
    has_failed_list: bool,
}

impl OlderSearch {
    /// The first call starts the time.
    fn end(&mut self) -> Instant {
        *self.until.get_or_insert_with(|| Instant::now() + SEARCH_TIME)
    }

    pub fn has_time(&mut self) -> bool {
        if !self.is_cut && Instant::now() >= self.end() {
            self.is_cut = true;
            tracing::warn!(event = "older_commits_not_compared", seconds = SEARCH_TIME.as_secs());
        }
        !self.is_cut
    }
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Compare {
    Always,
    IfInTime,
}

impl History<'_> {
    /// The positions in the line that are compared, after the head: its end, and both sides of some commits of others. These are the
    /// newest ones, those that the history of values has, and those that may have changed the file.
    pub(super) async fn compared(&mut self, line: &[String], path: &str) -> ForgeResult<BTreeMap<usize, Compare>> {
        let end = line.len() - 1;
        let of_others: Vec<usize> = (0..end).filter(|position| !self.ours.contains(&line[*position])).collect();
        // The list of a file costs a call too, so it helps only if there are more commits than files.
        let are_many = of_others.len() > SINGLE_COMMITS_MAX + self.edits.len();
        let changing = if are_many { self.changing_positions(line, path).await? } else { None };

        let mut positions = BTreeMap::from([(end, Compare::Always)]);
        for (number, position) in of_others.into_iter().enumerate() {
            for side in [position, position + 1] {
                if number < SINGLE_COMMITS_MAX || self.known.contains(&line[position]) {
                    positions.insert(side, Compare::Always);
                } else if changing.as_ref().is_none_or(|changing| changing.contains(&position)) {
                    positions.entry(side).or_insert(Compare::IfInTime);
                }
            }
        }
        positions.remove(&0);
        Ok(positions)
    }

    /// `None`: each commit may have changed the file.
    async fn changing_positions(&mut self, line: &[String], path: &str) -> ForgeResult<Option<BTreeSet<usize>>> {
        let mut of_file = BTreeSet::new();
        for listed_path in Vec::from_iter(self.paths_of(path).into_iter().map(str::to_owned)) {
            let Some(listed) = self.newest_commits_of(&listed_path).await? else { return Ok(None) };
            // The page has ended before the start of the line.
            if listed.len() >= PAGE_MIN && listed.iter().all(|id| self.commits.contains_key(id)) {
                return Ok(None);
            }
            of_file.extend(listed);
        }
        Ok(Some(bringing(line, &self.commits, &of_file)))
    }

    /// `None`: the forge does not list them, or not in time.
    async fn newest_commits_of(&mut self, path: &str) -> ForgeResult<Option<Vec<String>>> {
        let search = &mut self.older;
        if !search.lists.contains_key(path) && !search.has_failed_list && search.has_time() {
            let call = self.forge.commits_of_file(self.project, self.head, path, FILE_COMMITS_MAX);
            match tokio::time::timeout_at(search.end().into(), call).await {
                Ok(Ok(listed)) => drop(search.lists.insert(path.to_owned(), listed.into_iter().map(|commit| commit.id).collect())),
                Ok(Err(ForgeError::Unreachable { .. } | ForgeError::Unexpected { .. })) | Err(_) => search.has_failed_list = true,
                Ok(Err(error)) => return Err(error),
            }
        }
        Ok(search.lists.get(path).cloned())
    }
}

/// The positions of the commits that bring one of `of_file` to the line.
///
/// The list of a file can omit the commits between a merge and the start of its branch. So these count too.
fn bringing(line: &[String], commits: &BTreeMap<String, Commit>, of_file: &BTreeSet<String>) -> BTreeSet<usize> {
    let end = line.len() - 1;
    let positions: BTreeMap<&String, usize> = line.iter().zip(0..).collect();
    let mut seen = BTreeSet::new();
    let mut found = BTreeSet::new();
    for position in (0..end).rev() {
        // A merge by `git pull` has the line as its second parent, and a list can omit that side.
        let mut has_change = commits.get(&line[position]).is_some_and(|commit| commit.parents.first() != Some(&line[position + 1]));
        let mut start = position + 1;
        let mut open = vec![&line[position]];
        while let Some(id) = open.pop() {
            match (positions.get(id), commits.get(id)) {
                (Some(&older), _) if older != position => start = start.max(older),
                (_, None) => start = end,
                (_, Some(commit)) if seen.insert(id) => {
                    has_change |= of_file.contains(id);
                    open.extend(&commit.parents);
                }
                (_, Some(_)) => {}
            }
        }
        if has_change {
            found.extend(position..start);
        }
    }
    found
}
