//! Says where the slowest changes of a run of Muster waited.

use std::fmt::Write;
use std::ops::Range;

use local::gitea::Repository;

use super::batched::group_of;
use super::load::{Change, Load, changes_in};
use super::results::{Merges, Way};

const SHOWN: usize = 20;

pub struct Pipeline {
    pub head: String,
    pub time: Range<f64>,
    pub is_green: bool,
}

/// `pipelines` are in the order of their start.
pub async fn slowest(repository: &Repository, load: &Load, way: Way, merges: &Merges, pipelines: &[Pipeline]) -> String {
    let mut tested = Vec::new();
    for pipeline in pipelines {
        tested.push((pipeline, changes_in(repository, &pipeline.head, load).await));
    }
    let mut waits: Vec<(&Change, f64)> = load.good().filter_map(|change| Some((change, merges.time_of(change)? - change.second))).collect();
    waits.sort_by(|one, other| other.1.total_cmp(&one.1));
    let running_at = |second: f64| pipelines.iter().filter(|pipeline| pipeline.time.contains(&second)).count();
    let runners = pipelines.iter().map(|pipeline| running_at(pipeline.time.start)).max().unwrap_or(0);
    let mut text = format!("{}, {}: at most {runners} pipelines ran at once. The slowest changes:\n", load.kind.name(), way.name());
    for (change, wait_s) in waits.into_iter().take(SHOWN) {
        let group = group_of(change, way);
        let _ = writeln!(text, "{wait_s:.0} s: {} {}, sent at {:.0} s to {group}", change.path(), change.tag(), change.second);
        let mut explained_until = change.second;
        let mut rest_s = wait_s;
        for (number, (pipeline, changes)) in tested.iter().enumerate() {
            let end = pipeline.time.end.min(change.second + wait_s);
            let seconds = end - pipeline.time.start.max(explained_until);
            if seconds > 0.0 && changes.iter().any(|other| group_of(other, way) == group) {
                explained_until = end;
                rest_s -= seconds;
                let has_it = changes.iter().any(|other| other.path() == change.path() && other.build >= change.build);
                let place = if has_it { "in" } else { "behind" };
                let colour = if pipeline.is_green { "green" } else { "red" };
                let bad = changes.iter().filter(|other| other.is_bad).count();
                let _ = writeln!(text, "  {seconds:4.0} s {place} pipeline {}: {colour}, {bad} of {} tags bad", number + 1, changes.len());
            }
        }
        let _ = writeln!(text, "  {rest_s:4.0} s for Muster and its calls of Gitea");
    }
    text
}
