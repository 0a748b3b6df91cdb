//! (c) A batcher that loses no time, by calculation: whenever it is free, it takes all changes that have arrived.

use super::PIPELINE_S;
use super::load::Load;
use super::results::{Merges, Run, Way, tenths};

/// Branch, commit, pull request and merge.
const CALLS_OF_A_BATCH: usize = 4;

/// The forge needs `opening_s` before each pipeline, and `merging_s` after it.
pub fn run(load: &Load, opening_s: f64, merging_s: f64) -> Run {
    let mut coming = load.changes.as_slice();
    let mut merges = Merges::default();
    let mut batches = 0;
    let mut free_at = 0.0;
    while let Some(first) = coming.first() {
        let start = first.second.max(free_at);
        let (batch, later) = coming.split_at(coming.partition_point(|change| change.second <= start));
        free_at = start + opening_s + PIPELINE_S + merging_s;
        batch.iter().for_each(|change| merges.add(change.path(), change.build, free_at));
        coming = later;
        batches += 1;
    }
    let run = Run::new(load, Way::Ideal, batches, batches * CALLS_OF_A_BATCH, &merges, &load.newest());
    Run { forge_s: Some(tenths(opening_s + merging_s)), ..run }
}

#[test]
fn without_the_forge_the_day_needs_77_pipelines() {
    let ideal = run(&Load::day(usize::MAX), 0.0, 0.0);
    assert_eq!((ideal.changes, ideal.pipelines, (ideal.median_s / 60.0).round()), (294, 77, 7.0));
}
