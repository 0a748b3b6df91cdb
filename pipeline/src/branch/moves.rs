//! Finds the files that have moved, and stores each move. The same rules hold on each forge, so no forge is asked for its renames.

mod carry;
mod equal;
mod halves;
mod inner;
mod left_holds;
mod passed;
mod rename;
mod replaced;
mod reused;
mod texts;

use std::collections::BTreeMap;

use edits::Format;
use model::decide::values::moves::{Pair, Unpaired};
use model::paths::Move;
use model::paths::is_allowed;
use model::request::blob_id;
use model::state::MoveEvidence;
use shared::read::moves::{self as stored, FileMove};
use shared::read::partitions::Partition;
use shared::read::sweep::branches::RecentBatch;
use shared::transactions::values::record_moves::{NewMove, RecordMoves, RecordMovesOutcome};

use self::texts::{File, Texts};
use super::{partitions_of, secrets};
use crate::forge::{FileDifference, ForgeError, ForgeResult, ProjectRef};
use crate::relay::{EffectError, Relay};
pub(super) use carry::carry;
pub(crate) use carry::carry_batch;
pub(crate) use left_holds::{LeftHold, Needed, carry_left_holds};
pub(super) use replaced::with_moved_contents;
pub use texts::has_returned;
pub(crate) use texts::{has_changed_more_than_entries, is_other_file};

/// If more files of a commit are deleted or added without an equal one, their texts are not compared.
const COMPARED_TEXTS_MAX: usize = 300;
/// So many possible new paths of a file are stored.
const DOUBTFUL_ROWS_MAX: usize = 3;
/// The columns for a path have this size.
pub(super) const PATH_BYTES_MAX: usize = 1_024;

/// The files that differ between two commits.
pub(super) struct Comparison<'c> {
    /// The id of its row of work. Force-pushes can lead from `before` to `after` a second time.
    pub number: u64,
    pub before: &'c str,
    pub after: &'c str,
    pub author: Option<&'c str>,
    pub files: &'c [FileDifference],
    /// The batch whose merge is `before`, if the head has left that merge behind.
    pub passed: Option<&'c RecentBatch>,
    /// Single commits between `before` and `after` may show more, and the forge is asked for them.
    pub has_inner_commits: bool,
}

impl Comparison<'_> {
    /// It stays the same if the repository or the branch gets a new name.
    fn key(&self) -> String {
        blob_id(&format!("{} {} {}", self.number, self.before, self.after))
    }

    fn may_have_moves(&self) -> bool {
        let unpaired = self.unpaired();
        !unpaired.added.is_empty() || !unpaired.deleted.is_empty() || !with_moved_contents(self.files).is_empty()
    }

    fn unpaired(&self) -> Unpaired {
        let mut unpaired = Unpaired::default();
        for file in self.files.iter().filter(|file| file.path.len() <= PATH_BYTES_MAX) {
            match (&file.before, &file.after) {
                (Some(id), None) => unpaired.deleted.insert(file.path.clone(), id.clone()),
                (None, Some(id)) => unpaired.added.insert(file.path.clone(), id.clone()),
                _ => continue,
            };
        }
        unpaired
    }
}

/// One search for moves, and what it has found.
struct Search<'s> {
    relay: &'s Relay,
    project: &'s ProjectRef,
    partitions: &'s [Partition],
    comparison: &'s Comparison<'s>,
    texts: Texts<'s>,
    /// The added and deleted files without a sure partner.
    left: Unpaired,
    /// The ids of all added files.
    added: BTreeMap<String, String>,
    rows: Vec<NewMove>,
    /// Each pair of paths that may be one file. A secret must not depend on a doubt.
    possible: Vec<Move>,
}

/// Extends the secret patterns, and then stores the moves. Returns the sure ones, also if an earlier call has stored them.
pub(super) async fn find(relay: &Relay, project: &ProjectRef, comparison: &Comparison<'_>) -> Result<Vec<FileMove>, EffectError> {
    if !comparison.may_have_moves() {
        return Ok(Vec::new());
    }

    let key = comparison.key();
    let read = || stored::of_comparison(&relay.store, &project.path, &project.target_branch, &key);
    let mut moves = read().await?;
    if moves.is_empty() {
        let files = match comparison.passed {
            Some(batch) => &passed::unsearched_files(relay, project, batch, comparison.files).await?,
            None => comparison.files,
        };
        Box::pin(search_and_store(relay, project, &Comparison { files, ..*comparison })).await?;
        moves = read().await?;
    }

    moves.retain(FileMove::is_sure);
    Ok(moves)
}

async fn search_and_store(relay: &Relay, project: &ProjectRef, comparison: &Comparison<'_>) -> Result<(), EffectError> {
    let partitions = &partitions_of(&relay.store, project).await?;
    let mut search = Search::new(relay, project, partitions, comparison);

    search.pair_within_comparison().await?;
    if comparison.has_inner_commits {
        Box::pin(search.pair_by_inner_commits()).await?;
    }
    search.add_doubtful_pairs();
    search.find_reused_paths().await?;
    let ended_halves = search.complete_halves().await?;

    secrets::follow(relay, partitions, search.possible, comparison.after).await?;
    if search.rows.is_empty() && ended_halves.is_empty() {
        return Ok(());
    }

    let transaction = RecordMoves {
        project: project.path.clone(),
        branch: project.target_branch.clone(),
        comparison: comparison.key(),
        commit_sha: comparison.after.to_owned(),
        author: comparison.author.map(str::to_owned),
        moves: search.rows,
        ended_halves,
    };
    match relay.store.run(&transaction).await? {
        RecordMovesOutcome::Recorded | RecordMovesOutcome::AlreadyRecorded => Ok(()),
        RecordMovesOutcome::Preempted => Err(outrun(project)),
    }
}

fn outrun(project: &ProjectRef) -> EffectError {
    ForgeError::Busy { detail: format!("another process has changed the moved files of the branch {}", project.target_branch) }.into()
}

impl<'s> Search<'s> {
    fn new(relay: &'s Relay, project: &'s ProjectRef, partitions: &'s [Partition], comparison: &'s Comparison<'s>) -> Self {
        let left = comparison.unpaired();
        let texts = Texts::new(relay, project, partitions);
        let added = left.added.clone();
        Self { relay, project, partitions, comparison, texts, left, added, rows: Vec::new(), possible: Vec::new() }
    }

    fn is_owned(&self, path: &str) -> bool {
        self.partitions.iter().any(|partition| is_allowed(path, &partition.settings.allowed_prefixes))
    }

    /// Those that a partition has, or that Muster could edit in another folder.
    fn comparable(&self, files: &BTreeMap<String, String>) -> Vec<File> {
        files.clone().into_iter().filter(|(path, _)| self.is_owned(path) || Format::of(path).is_some()).collect()
    }

    /// Notes a move that this comparison shows by itself.
    fn add(&mut self, pair: Pair) {
        let blob_id = self.added[&pair.to].clone();
        self.add_row(NewMove { pair, before_sha: self.comparison.before.to_owned(), blob_id });
    }

    fn add_row(&mut self, row: NewMove) {
        self.possible.push((row.pair.from.clone(), row.pair.to.clone()));
        if self.is_owned(&row.pair.from) || self.is_owned(&row.pair.to) {
            self.rows.push(row);
        }
    }

    /// Pairs the files by their contents before and after the comparison.
    async fn pair_within_comparison(&mut self) -> Result<(), EffectError> {
        Box::pin(self.pair_replaced_files()).await?;
        self.pair_equal_files().await?;
        Ok(self.pair_edited_files().await?)
    }

    async fn pair_equal_files(&mut self) -> Result<(), EffectError> {
        let first = self.rows.len();
        for (from, to) in self.left.take_equal() {
            self.add(Pair { from, to, evidence: MoveEvidence::SameContent });
        }
        self.doubt_equal_by_chance(first, &[]).await
    }

    /// The deleted and the added files that are left to compare. `None`: no pair of them would concern a partition.
    fn files_to_compare(&self) -> Option<(Vec<File>, Vec<File>)> {
        let deleted = self.comparable(&self.left.deleted);
        let added = self.comparable(&self.left.added);
        let concerns_partition = deleted.iter().chain(&added).any(|(path, _)| self.is_owned(path));
        (!deleted.is_empty() && !added.is_empty() && concerns_partition).then_some((deleted, added))
    }

    async fn pair_edited_files(&mut self) -> ForgeResult<()> {
        let Some((deleted, added)) = self.files_to_compare() else { return Ok(()) };
        if deleted.len() <= COMPARED_TEXTS_MAX && added.len() <= COMPARED_TEXTS_MAX {
            self.texts.read(self.comparison.before, deleted).await?;
            self.texts.read(self.comparison.after, added).await?;
            for pair in self.left.take_edited(&self.texts.outlines) {
                self.add(pair);
            }
        }
        Ok(())
    }

    fn add_doubtful_pairs(&mut self) {
        let Some((deleted, _)) = self.files_to_compare() else { return };
        for (path, _) in &deleted {
            let candidates = self.left.doubtful(path, &self.texts.outlines);
            self.possible.extend(candidates.iter().skip(DOUBTFUL_ROWS_MAX).map(|pair| (pair.from.clone(), pair.to.clone())));
            candidates.into_iter().take(DOUBTFUL_ROWS_MAX).for_each(|pair| self.add(pair));
        }
    }
}
