//! Tells a file that has moved unchanged from two files that are equal by chance, such as two teams without members.

use std::collections::{BTreeMap, BTreeSet};

use model::decide::values::Kept;
use model::state::MoveEvidence;
use shared::read::moves::{FileMove, to_carry};
use shared::read::sweep::branches;
use shared::read::values::current::{self, CurrentRow};

use super::Search;
use crate::branch::next::PART_FILES;
use crate::relay::EffectError;

impl Search<'_> {
    /// The rows from `first` on have kept their content. A row becomes doubtful unless its text or a recorded value proves the move.
    /// `halves`: the earlier commits that these moves may complete.
    pub(super) async fn doubt_equal_by_chance(&mut self, first: usize, halves: &[&FileMove]) -> Result<(), EffectError> {
        let mut unproven = self.texts.unproven(self.comparison.after, &mut self.rows[first..]).await?;
        if unproven.is_empty() {
            return Ok(());
        }

        let store = &self.relay.store;
        let unsettled = branches::unsettled_batches(store, &self.project.path, &self.project.target_branch).await?;
        // Another process may carry these meanwhile, so they are read before the values.
        let uncarried = to_carry(store, &self.project.path, &self.project.target_branch).await?;
        let is_on_branch = |row: &CurrentRow| {
            let is_own = row.left_on.is_none() && self.partitions.iter().any(|partition| partition.key == row.partition_key);
            is_own && (row.counts || unsettled.contains(&row.batch_id))
        };

        for part in unproven.chunks_mut(PART_FILES) {
            let ends = part.iter().flat_map(|row| [&row.pair.from, &row.pair.to]);
            let paths: BTreeSet<&str> = ends.flat_map(|path| paths_of_records(path, &uncarried)).collect();
            let rows = current::of_files(store, &paths).await?;
            let recorded = newest_of_each_key(rows.iter().filter(|row| is_on_branch(row)).collect());

            for row in part {
                let old_paths = paths_of_records(&row.pair.from, &uncarried);
                let mut of_old_file = recorded.iter().filter(|value| old_paths.contains(&value.path.as_str()));
                let had_value = of_old_file.any(|value| has_value(value) || was_deleted_by(value, halves));

                // A new file with its own values was written by its own requests, as each preview is.
                let are_of_other_file = uncarried.iter().any(|moved| moved.from == row.pair.to);
                let has_own_value = !are_of_other_file && recorded.iter().any(|value| value.path == row.pair.to && has_value(value));

                if !had_value || has_own_value {
                    row.pair.evidence = MoveEvidence::SimilarLines;
                }
            }
        }
        Ok(())
    }
}

fn newest_of_each_key(mut rows: Vec<&CurrentRow>) -> Vec<&CurrentRow> {
    rows.sort_by_key(|row| row.id());
    let by_key: BTreeMap<_, _> = rows.into_iter().map(|row| ((&row.path, &row.key_name), row)).collect();
    by_key.into_values().collect()
}

/// The records of a file stay at an earlier path until its moves are carried. `uncarried`: the oldest first.
fn paths_of_records<'p>(path: &'p str, uncarried: &'p [FileMove]) -> Vec<&'p str> {
    let mut paths = vec![path];
    for moved in uncarried.iter().rev() {
        if paths.last() == Some(&moved.to.as_str()) {
            paths.push(&moved.from);
        }
    }
    paths
}

/// A whole file and a secret count too, although Muster does not keep their content.
fn has_value(row: &CurrentRow) -> bool {
    row.new_value != Kept::Missing
}

/// Whether the key has only lost its value because the first commit of a move has deleted the file.
fn was_deleted_by(row: &CurrentRow, halves: &[&FileMove]) -> bool {
    halves.iter().any(|half| half.from == row.path && row.commit_sha.as_ref() == Some(&half.commit_sha))
}
