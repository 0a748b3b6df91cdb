//! The figures of the runs.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};

use super::PIPELINE_S;
use super::load::{Builds, Change, Kind, Load};

/// With a higher mean load for each core, the machine was too busy.
pub const BUSY_PER_CORE: f64 = 2.0;

/// The version in a row without Muster.
const NO_VERSION: &str = "—";

pub type Figure = fn(&Run) -> f64;

#[derive(Debug, Clone, Copy, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "snake_case")]
pub enum Way {
    ThreePartitions,
    SixPartitions,
    Muster,
    InTurn,
    InParallel,
    Ideal,
    InOrder,
    SixRunners,
}

impl Way {
    pub fn is_muster(self) -> bool {
        matches!(self, Self::ThreePartitions | Self::SixPartitions | Self::Muster)
    }

    pub fn name(self) -> &'static str {
        match self {
            Self::ThreePartitions => "Muster, three partitions",
            Self::SixPartitions => "Muster, six partitions",
            Self::Muster => "Muster",
            Self::InTurn => "(a) pull requests in turn",
            Self::InParallel => "(b) pull requests in parallel",
            Self::Ideal => "(c) ideal batcher, calculated",
            Self::InOrder => "(d) pull requests, any runners",
            Self::SixRunners => "(e) pull requests, six runners",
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
    pub fn time_of(&self, change: &Change) -> Option<f64> {
        self.0.get(&change.path())?.iter().find(|(build, _)| *build >= change.build).map(|(_, second)| *second)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Run {
    pub load: Kind,
    pub way: Way,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub seed: Option<u64>,
    /// Only for Muster: the version that was measured.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub version: Option<String>,
    /// Only for Muster: it was a release build.
    #[serde(default, skip_serializing_if = "std::ops::Not::not")]
    pub is_release: bool,
    pub changes: usize,
    pub files: usize,
    pub pipelines: usize,
    pub forge_calls: usize,
    pub median_s: f64,
    pub p95_s: f64,
    pub longest_s: f64,
    /// Files that do not have their newest good build at the end.
    pub old_values: usize,
    /// Old values whose job got no error. A job gets one if its pipeline fails twice by chance.
    #[serde(default)]
    pub lost_values: usize,
    pub refused: usize,
    #[serde(default)]
    pub good_failed: usize,
    #[serde(default)]
    pub bad_merged: usize,
    /// Only for Muster: the sum of the files of all its commits.
    #[serde(default)]
    pub committed_files: usize,
    /// Only for Muster: its calls by route.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub routes: BTreeMap<String, usize>,
    /// Real time.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub took_s: Option<u64>,
    /// The mean number of processes that wanted a core.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub machine_load: Option<f64>,
    /// Only for Muster: the largest resident memory of the server.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub peak_mb: Option<u64>,
    /// Only for the ideal batcher: the forge's time for each batch.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub forge_s: Option<f64>,
    /// Only for the reviewed day.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub reviews: Option<Reviews>,
}

#[derive(Debug, Clone, Copy, Serialize, Deserialize)]
pub struct Reviews {
    pub approvals: usize,
    /// Approvals of pull requests that did not merge.
    pub without_merge: usize,
    pub operator_actions: usize,
}

impl Run {
    /// `left` is the target branch at the end.
    pub fn new(load: &Load, way: Way, pipelines: usize, forge_calls: usize, merges: &Merges, left: &Builds) -> Self {
        let mut waits: Vec<f64> = load.good().filter_map(|change| Some(merges.time_of(change)? - change.second)).collect();
        assert!(!waits.is_empty(), "{} has merged nothing", way.name());
        waits.sort_by(f64::total_cmp);
        let percentile = |percent: usize| tenths(waits[(waits.len() * percent).div_ceil(100) - 1]);
        let old_values = load.missing_in(left).len();
        Self {
            load: load.kind,
            way,
            seed: load.seed,
            version: way.is_muster().then(|| env!("CARGO_PKG_VERSION").to_owned()),
            is_release: way.is_muster() && local::environment::variable("BENCH_MUSTER").is_some(),
            changes: load.changes.len(),
            files: load.changes.iter().map(Change::path).collect::<BTreeSet<_>>().len(),
            pipelines,
            forge_calls,
            median_s: percentile(50),
            p95_s: percentile(95),
            longest_s: percentile(100),
            old_values,
            lost_values: old_values,
            refused: 0,
            good_failed: 0,
            bad_merged: 0,
            committed_files: 0,
            routes: BTreeMap::new(),
            took_s: None,
            machine_load: None,
            peak_mb: None,
            forge_s: None,
            reviews: None,
        }
    }

    /// The version of Muster, with a mark for a debug build.
    pub fn build(&self) -> String {
        match &self.version {
            Some(version) if self.is_release => version.clone(),
            Some(version) => format!("{version}, debug"),
            None => NO_VERSION.to_owned(),
        }
    }

    pub fn key(&self) -> (Kind, Way, Option<u64>) {
        (self.load, self.way, self.seed)
    }
}

#[derive(Debug, Clone, Serialize, Deserialize)]
pub struct Results {
    pub gitea: String,
    pub cores: usize,
    pub pipeline_s: f64,
    pub runs: Vec<Run>,
}

impl Results {
    pub fn new(gitea: &str, runs: Vec<Run>) -> Self {
        let cores = std::thread::available_parallelism().map_or(1, usize::from);
        Self { gitea: gitea.to_owned(), cores, pipeline_s: PIPELINE_S, runs }
    }

    /// A newer run replaces the older one of the same load, way and seed.
    pub fn with(self, newer: Self) -> Self {
        let runs: BTreeMap<_, Run> = self.runs.into_iter().chain(newer.runs).map(|run| (run.key(), run)).collect();
        Self { runs: runs.into_values().collect(), ..newer }
    }

    pub fn runs_of(&self, load: Kind) -> impl Iterator<Item = &Run> {
        self.runs.iter().filter(move |run| run.load == load)
    }

    pub fn run(&self, load: Kind, way: Way) -> Option<&Run> {
        self.runs_of(load).find(|run| run.way == way)
    }

    pub fn ratio(&self, load: Kind, way: Way, baseline: Way, figure: Figure) -> Option<f64> {
        Some(figure(self.run(load, way)?) / figure(self.run(load, baseline)?))
    }

    pub fn is_too_busy(&self, run: &Run) -> bool {
        run.machine_load.is_some_and(|load| load > BUSY_PER_CORE * self.cores as f64)
    }

    /// For each way with parallel pull requests, a sentence that says where it is faster than Muster.
    pub fn comparisons(&self, load: Kind) -> Vec<String> {
        let sentence = |(way, who, own, of_own): (Way, &str, Way, &str)| {
            let ratio = |figure: Figure| self.ratio(load, way, own, figure);
            let speed = match (ratio(|run| run.median_s)? < 1.0, ratio(|run| run.p95_s)? < 1.0) {
                (true, true) => format!("faster than {of_own} at the median and at the P95"),
                (true, false) => format!("faster than {of_own} at the median, but not at the P95"),
                (false, true) => format!("faster than {of_own} at the P95, but not at the median"),
                (false, false) => format!("not faster than {of_own}"),
            };
            Some(format!("{who} are {speed}. They run {:.1} times as many pipelines.", ratio(|run| run.pipelines as f64)?))
        };
        let others = [
            (Way::InParallel, "Parallel pull requests", Way::Muster, "Muster"),
            (Way::InOrder, "Pull requests with any number of runners", Way::ThreePartitions, "three partitions"),
            (Way::SixRunners, "Pull requests with six runners", Way::SixPartitions, "six partitions"),
        ];
        others.into_iter().filter_map(sentence).collect()
    }
}

pub fn tenths(number: f64) -> f64 {
    (number * 10.0).round() / 10.0
}

/// Seconds as minutes or hours.
pub fn time(seconds: f64) -> String {
    if seconds < 5_400.0 { format!("{:.1} min", seconds / 60.0) } else { format!("{:.1} h", seconds / 3_600.0) }
}
