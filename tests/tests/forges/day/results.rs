//! The figures of the runs, and the goals.

use std::collections::BTreeMap;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::PIPELINE_S;
use super::load::{Builds, Change, Kind, Load};

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Way {
    Muster,
    InTurn,
    InParallel,
    Ideal,
}

impl Way {
    pub fn name(self) -> &'static str {
        match self {
            Self::Muster => "Muster",
            Self::InTurn => "(a) pull requests in turn",
            Self::InParallel => "(b) pull requests in parallel",
            Self::Ideal => "(c) ideal batcher, calculated",
        }
    }
}

/// For each file: its builds on the target branch with their times, oldest first.
#[derive(Default)]
pub struct Merges(BTreeMap<String, Vec<(usize, f64)>>);

impl Merges {
    pub fn add(&mut self, path: String, build: usize, second: f64) {
        self.0.entry(path).or_default().push((build, second));
    }

    /// The first time at which the branch had this build or a newer one.
    fn time_of(&self, change: &Change) -> Option<f64> {
        self.0.get(&change.path())?.iter().find(|(build, _)| *build >= change.build).map(|(_, second)| *second)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Run {
    pub load: Kind,
    pub way: Way,
    pub changes: usize,
    pub files: usize,
    pub pipelines: usize,
    pub forge_calls: usize,
    pub median_s: f64,
    pub p95_s: f64,
    pub longest_s: f64,
    /// Files that do not have their newest build at the end.
    pub old_values: usize,
    pub refused: usize,
    /// Only for Muster: the largest resident memory of the server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peak_mb: Option<u64>,
    /// Only for the ideal batcher: the forge's time for each batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub forge_s: Option<f64>,
}

impl Run {
    /// `left` is the target branch at the end.
    pub fn new(load: &Load, way: Way, pipelines: usize, forge_calls: usize, merges: &Merges, left: &Builds) -> Self {
        let mut waits: Vec<f64> = load.changes.iter().filter_map(|change| Some(merges.time_of(change)? - change.second)).collect();
        assert!(!waits.is_empty(), "{} has merged nothing", way.name());
        waits.sort_by(f64::total_cmp);
        let percentile = |percent: usize| tenths(waits[(waits.len() * percent).div_ceil(100) - 1]);
        let newest = load.newest();
        Self {
            load: load.kind,
            way,
            changes: load.changes.len(),
            files: newest.len(),
            pipelines,
            forge_calls,
            median_s: percentile(50),
            p95_s: percentile(95),
            longest_s: percentile(100),
            old_values: newest.iter().filter(|(path, build)| left.get(*path) != Some(build)).count(),
            refused: 0,
            peak_mb: None,
            forge_s: None,
        }
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Goal {
    pub name: String,
    pub goal: String,
    pub result: f64,
    pub is_met: bool,
}

impl Goal {
    fn new(name: &str, result: f64, relation: &str, limit: f64, holds: fn(&f64, &f64) -> bool) -> Self {
        let (goal, is_met) = (format!("{relation} {limit}"), holds(&result, &limit));
        Self { name: name.to_owned(), goal, result: (result * 100.0).round() / 100.0, is_met }
    }

    fn at_most(name: &str, result: f64, limit: f64) -> Self {
        Self::new(name, result, "≤", limit, f64::le)
    }
}

#[derive(Debug, Serialize, Deserialize)]
pub struct Results {
    pub gitea: String,
    pub cores: usize,
    pub pipeline_s: f64,
    /// Real time of the whole benchmark.
    pub took_s: u64,
    pub goals: Vec<Goal>,
    pub runs: Vec<Run>,
}

impl Results {
    pub fn new(gitea: &str, took: Duration, runs: Vec<Run>) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        let results = Self { gitea: gitea.to_owned(), cores, pipeline_s: PIPELINE_S, took_s: took.as_secs(), goals: Vec::new(), runs };
        Self { goals: results.judged(), ..results }
    }

    pub fn run(&self, load: Kind, way: Way) -> &Run {
        self.runs.iter().find(|run| (run.load, run.way) == (load, way)).expect("the benchmark has this run")
    }

    fn judged(&self) -> Vec<Goal> {
        let [day, burst, tenfold] = [Kind::Day, Kind::Burst, Kind::TenfoldDay].map(|load| self.run(load, Way::Muster));
        let (ideal, in_turn) = (self.run(Kind::Day, Way::Ideal), self.run(Kind::Burst, Way::InTurn));
        let peak_mb = tenfold.peak_mb.expect("the memory was measured") as f64;
        vec![
            Goal::at_most("refused requests, in all of Muster's runs", (day.refused + burst.refused + tenfold.refused) as f64, 0.0),
            Goal::at_most(
                "files with an old value, in all of Muster's runs",
                (day.old_values + burst.old_values + tenfold.old_values) as f64,
                0.0,
            ),
            Goal::at_most("the day: Muster's pipelines, divided by those of (c)", day.pipelines as f64 / ideal.pipelines as f64, 1.1),
            Goal::at_most("the day: Muster's P95, divided by that of (c)", day.p95_s / ideal.p95_s, 1.1),
            Goal::new(
                "the burst: time to the last merge of (a), divided by Muster's",
                in_turn.longest_s / burst.longest_s,
                "≥",
                30.0,
                f64::ge,
            ),
            Goal::at_most("the burst: Muster's pipelines", burst.pipelines as f64, 2.0),
            Goal::at_most("ten times the day: Muster's P95, divided by that of the day", tenfold.p95_s / day.p95_s, 1.5),
            Goal::new("ten times the day: peak memory of `muster serve`, MB", peak_mb, "<", 150.0, f64::lt),
        ]
    }
}

pub fn tenths(number: f64) -> f64 {
    (number * 10.0).round() / 10.0
}

/// Seconds as minutes or hours.
pub fn time(seconds: f64) -> String {
    if seconds < 5_400.0 { format!("{:.1} min", seconds / 60.0) } else { format!("{:.1} h", seconds / 3_600.0) }
}
