//! Decides which rows of `unread_work` a reader takes next.

use std::collections::{BTreeMap, BTreeSet};

use model::paths::folders_above;
use shared::read::sweep::unread::{Unread, WorkKind};

use crate::forge::ForgeError;

/// Only the texts of so many files are in memory.
pub(super) const PART_FILES: usize = 100;
/// After this time, the process that has taken a row counts as dead.
const LEASE_S: i64 = 60;
/// The same for a reader that a request waits for. Each step can be repeated, so a wrong guess only costs calls.
const SHORT_LEASE_S: i64 = 15;
const PAUSE_MAX_S: u32 = 60;
/// A refusal of the forge counts as final after so many attempts, and so many seconds. Requests can use up the attempts within seconds.
const REFUSALS_MAX: u32 = 10;
const REFUSED_MIN_S: i64 = 300;

/// The files of a request.
#[derive(Clone, Copy)]
pub(crate) struct OwnFiles<'f> {
    /// A folder stands for each file in it.
    pub paths: &'f BTreeSet<String>,
    /// More files, such as those that a place with a wildcard matches.
    pub matches: Option<&'f (dyn Fn(&str) -> bool + Sync)>,
}

#[derive(Clone, Copy)]
pub(super) enum Goal<'g> {
    /// The rows that are due, while the forge has calls to spare. Nobody waits for them.
    Due,
    /// All rows. The moves must be done.
    Everything,
    /// The rows of these files. Their moves must be done.
    Files(OwnFiles<'g>),
    /// The rows of these files. All of them must be done.
    History(OwnFiles<'g>),
    /// The comparisons of targets that are due. A request can wait for one. These are the files of the places, and their rows come first.
    DueTargets(OwnFiles<'g>),
}

impl<'g> Goal<'g> {
    pub fn own_files(self) -> Option<OwnFiles<'g>> {
        match self {
            Self::Due | Self::Everything => None,
            Self::Files(own) | Self::History(own) | Self::DueTargets(own) => Some(own),
        }
    }

    /// Whether the row names one of the files. Commits without a list name none.
    pub fn is_named_by(self, row: &Unread) -> bool {
        let Some(own) = self.own_files() else { return true };
        let is_own = |path: &String| own.paths.contains(path) || folders_above(path).any(|folder| own.paths.contains(folder));
        self.needs_all_files(row) || row.work.paths().any(|path| is_own(path) || own.matches.is_some_and(|matches| matches(path)))
    }

    /// While all files must be read again, any history may be out of date.
    fn needs_all_files(self, row: &Unread) -> bool {
        matches!(self, Self::History(_)) && row.work.kind == WorkKind::AllFiles
    }

    fn is_free(self, row: &Unread) -> bool {
        let lease_s = if matches!(self, Self::Due) { LEASE_S } else { SHORT_LEASE_S };
        row.taken_for_s.is_none_or(|seconds| seconds >= lease_s)
    }
}

/// Whether a file may have moved in the commits of this row, and its holds and accesses have not followed yet.
pub(super) fn may_move(row: &Unread) -> bool {
    matches!(row.work.kind, WorkKind::Commits | WorkKind::Comparison | WorkKind::Moves)
}

/// Whether the forge has not named the files of these commits yet.
pub(super) fn is_unlisted(row: &Unread) -> bool {
    may_move(row) && row.work.files.is_none()
}

/// Whether an attempt has failed, or has ended its process.
pub(super) fn has_failed(row: &Unread) -> bool {
    row.last_error.is_some() || row.attempts > 1
}

/// Whether the forge has refused the row for good. An outage may have used up the attempts, so the last error must be the same.
pub(super) fn is_final(row: &Unread, error: &ForgeError) -> bool {
    // The row has only the beginning of a long error.
    let is_repeated = row.last_error.as_ref().is_some_and(|last| error.to_string().starts_with(last));
    is_repeated && has_used_up_attempts(row)
}

pub(super) fn has_used_up_attempts(row: &Unread) -> bool {
    row.attempts >= REFUSALS_MAX && row.age_s >= REFUSED_MIN_S
}

/// The pause after so many attempts.
pub(super) fn pause_s(attempts: u32) -> u32 {
    if attempts < 2 { 0 } else { 2_u32.saturating_pow(attempts - 1).min(PAUSE_MAX_S) }
}

/// A part that has failed is divided, until one bad file stands alone.
fn part_files(attempts: u32) -> usize {
    match attempts {
        0 => PART_FILES,
        1 => PART_FILES / 10,
        _ => 1,
    }
}

/// One run of a reader.
pub(super) struct Run<'g> {
    pub goal: Goal<'g>,
    /// The rows that this run does not take again.
    pub given_up: BTreeSet<u64>,
    /// The rows without a list that may have moved one of the own files.
    pub doubtful: BTreeSet<u64>,
}

impl<'g> Run<'g> {
    pub fn new(goal: Goal<'g>) -> Self {
        Self { goal, given_up: BTreeSet::new(), doubtful: BTreeSet::new() }
    }

    pub fn may_take(&self, row: &Unread) -> bool {
        self.goal.is_free(row) && !self.given_up.contains(&row.id)
    }

    /// The oldest row that is not about one file, and that this run should do now. `rows` are in the order of their commits.
    pub fn commits<'u>(&self, rows: &'u [Unread]) -> Option<&'u Unread> {
        let open: Vec<&Unread> = rows.iter().filter(|row| row.work.kind != WorkKind::File).collect();
        // A move can continue an earlier one, so a request needs the earlier commits, too.
        let needed = open.iter().rposition(|row| self.goal.is_named_by(row)).map_or(0, |last| last + 1);

        let is_wanted = |index: usize, row: &Unread| match self.goal {
            Goal::Due => row.is_due,
            Goal::Everything => true,
            _ if self.goal.needs_all_files(row) => true,
            _ if is_unlisted(row) => row.is_due || self.doubtful.contains(&row.id),
            Goal::Files(_) | Goal::History(_) | Goal::DueTargets(_) => may_move(row) && index < needed,
        };
        let is_next = |&index: &usize| self.may_take(open[index]) && is_wanted(index, open[index]) && has_turn(open[index], &open[..index]);
        (0..open.len()).find(is_next).map(|index| open[index])
    }

    /// The files that no open move names, and that this run should do now. Each has all its rows, the oldest first.
    pub fn files<'u>(&self, rows: &'u [Unread]) -> Vec<FileRows<'u>> {
        let moving: BTreeSet<&String> = rows.iter().filter(|row| may_move(row)).flat_map(|row| row.work.paths()).collect();
        let mut by_path = BTreeMap::<&String, Vec<&Unread>>::new();
        for row in rows.iter().filter(|row| row.work.kind == WorkKind::File && self.goal.is_named_by(row)) {
            for path in row.work.paths().filter(|path| !moving.contains(path)) {
                by_path.entry(path).or_default().push(row);
            }
        }

        let skips_pause = matches!(self.goal, Goal::Everything | Goal::History(_));
        by_path.retain(|_, rows| rows.iter().all(|row| self.may_take(row)) && rows.iter().any(|row| row.is_due || skips_pause));
        by_path.into_iter().map(|(path, rows)| FileRows { path, rows }).collect()
    }
}

/// Moves are found and carried in the order of their commits. A failing row holds up only the searches that may depend on it.
fn has_turn(row: &Unread, earlier: &[&Unread]) -> bool {
    match row.work.kind {
        WorkKind::Comparison => {
            let unsearched: Vec<&Unread> =
                earlier.iter().copied().filter(|other| matches!(other.work.kind, WorkKind::Commits | WorkKind::Comparison)).collect();
            let is_held_up = unsearched.iter().copied().any(has_failed);
            // If the forge does not list earlier commits, the reader asks it for the files of this row.
            unsearched
                .into_iter()
                .all(|other| if is_unlisted(other) { has_failed(other) } else { is_held_up && are_independent(other, row) })
        }
        WorkKind::Moves => {
            let paths: BTreeSet<&String> = row.work.paths().collect();
            !earlier.iter().flat_map(|earlier| earlier.work.paths()).any(|path| paths.contains(path))
        }
        WorkKind::Commits | WorkKind::AllFiles | WorkKind::LostMerges | WorkKind::File => true,
    }
}

/// A move continues an earlier one at its path. The two halves of a move, a copy and a deletion, have the same content.
fn are_independent(one: &Unread, other: &Unread) -> bool {
    let paths: BTreeSet<&String> = one.work.paths().collect();
    let shares_path = other.work.paths().any(|path| paths.contains(path));
    !shares_path && added_or_deleted_contents(one).is_disjoint(&added_or_deleted_contents(other))
}

fn added_or_deleted_contents(row: &Unread) -> BTreeSet<&String> {
    let mut contents = BTreeSet::new();
    for file in row.work.files.iter().flatten() {
        if let Some([Some(id), None] | [None, Some(id)]) = &file.ids {
            contents.insert(id);
        }
    }
    contents
}

/// The rows of one file, the oldest first. There is at least one.
pub(super) struct FileRows<'u> {
    pub path: &'u String,
    pub rows: Vec<&'u Unread>,
}

impl<'u> FileRows<'u> {
    pub fn oldest(&self) -> &'u Unread {
        self.rows[0]
    }

    pub fn newest(&self) -> &'u Unread {
        self.rows[self.rows.len() - 1]
    }

    /// The ids of the file before and after the commits of its newest row.
    pub fn ids(&self) -> Option<&'u [Option<String>; 2]> {
        self.newest().work.files.as_ref()?.first()?.ids.as_ref()
    }
}

/// The files of a part are unread since the same commit. Files that have failed come last, and so do deleted ones among the others.
pub(super) fn parts(mut files: Vec<FileRows<'_>>) -> Vec<Vec<FileRows<'_>>> {
    let is_deleted = |file: &FileRows<'_>| matches!(file.ids(), Some([_, None]));
    files.sort_by_key(|file| (file.oldest().attempts, file.oldest().work.number, is_deleted(file)));

    let mut parts: Vec<Vec<FileRows<'_>>> = Vec::new();
    for file in files {
        let own = file.oldest();
        let fits = parts.last().is_some_and(|part| {
            let first = part[0].oldest();
            first.attempts == own.attempts && first.work.since_sha == own.work.since_sha && part.len() < part_files(own.attempts)
        });
        match parts.last_mut() {
            Some(part) if fits => part.push(file),
            _ => parts.push(vec![file]),
        }
    }
    parts
}
