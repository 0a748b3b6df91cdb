//! Prints the figures that have a goal. A missed goal is a result, and does not fail the run.

use super::load::Kind::{Day, ReviewedDay, RoughDay};
use super::results::Way::{Ideal, InOrder, Muster, SixPartitions, SixRunners, ThreePartitions};
use super::results::{Figure, Results};

const PIPELINES: Figure = |run| run.pipelines as f64;
const P95: Figure = |run| run.p95_s;

pub fn report(results: &Results) {
    let ratio = |load, way, baseline, figure: Figure| results.ratio(load, way, baseline, figure);
    let reviewed = results.run(ReviewedDay, Muster).and_then(|run| Some((run.reviews?, run.changes as f64)));
    let figures: [(&str, Option<f64>, f64); 7] = [
        ("clean day: pipelines, against the ideal batcher", ratio(Day, Muster, Ideal, PIPELINES), 1.1),
        ("clean day: P95, against the ideal batcher", ratio(Day, Muster, Ideal, P95), 1.1),
        ("rough day, six partitions: P95, against (e)", ratio(RoughDay, SixPartitions, SixRunners, P95), 0.25),
        ("rough day, three partitions: pipelines, against (e)", ratio(RoughDay, ThreePartitions, SixRunners, PIPELINES), 0.55),
        ("rough day, three partitions: pipelines, against (d)", ratio(RoughDay, ThreePartitions, InOrder, PIPELINES), 0.55),
        ("reviewed day: approvals for a change", reviewed.map(|(reviews, changes)| reviews.approvals as f64 / changes), 1.0 / 6.0),
        ("reviewed day: approvals without a merge", reviewed.map(|(reviews, _)| reviews.without_merge as f64), 0.0),
    ];
    for (what, measured, goal) in figures {
        if let Some(measured) = measured {
            muster_tests::goals::report(what, &format!("{measured:.3}"), &format!("{goal:.2}"), measured <= goal);
        }
    }
}
