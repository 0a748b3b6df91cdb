//! The parts of the benchmark. Each is one run, whose results are kept in a file of their own.

use std::time::{Duration, Instant};

use local::gitea::{Gitea, User};
use serde_json::Value;

use super::load::{Kind, Load};
use super::results::{Results, Run, Way};
use super::{batched, reviewed, single};

/// It chooses the bad changes and the random failures of the rough day.
pub const SEED: u64 = 1;
const BURST: usize = 100;
const QUICK_BURST: usize = 3;
const QUICK_DAY: usize = 5;

pub struct Part {
    pub name: String,
    pub load: Load,
    pub way: Way,
}

pub fn all(is_quick: bool) -> Vec<Part> {
    let burst = Load::burst(if is_quick { QUICK_BURST } else { BURST });
    let day = Load::day(if is_quick { QUICK_DAY } else { usize::MAX });
    let part = |name: String, load: &Load, way| Part { name, load: load.clone(), way };
    let mut parts = vec![part("tenfold".to_owned(), &day.tenfold(), Way::Muster)];
    parts.push(part("reviewed".to_owned(), &Load { kind: Kind::ReviewedDay, ..day.clone() }, Way::Muster));
    for (way_name, way) in [("muster", Way::Muster), ("in-turn", Way::InTurn), ("parallel", Way::InParallel)] {
        parts.extend([("burst", &burst), ("clean", &day)].map(|(name, load)| part(format!("{name}-{way_name}"), load, way)));
    }
    let ways = [("three", Way::ThreePartitions), ("six", Way::SixPartitions), ("pulls", Way::InOrder), ("runners", Way::SixRunners)];
    parts.extend(ways.map(|(name, way)| part(format!("rough-{name}"), &day.rough(SEED), way)));
    parts
}

impl Part {
    pub async fn measure(&self, gitea: &Gitea) -> Results {
        let started = Instant::now();
        let mut loads = Vec::new();
        let watch = async {
            loop {
                loads.extend(machine_load());
                tokio::time::sleep(Duration::from_secs(5)).await;
            }
        };
        let mut runs = tokio::select! {
            runs = Box::pin(self.runs(gitea)) => runs,
            () = watch => unreachable!("the loop has no end"),
        };
        runs[0].took_s = Some(started.elapsed().as_secs());
        runs[0].machine_load = (!loads.is_empty()).then(|| super::results::tenths(loads.iter().sum::<f64>() / loads.len() as f64));
        let about = gitea.call(User::Admin, "GET", "/version", Value::Null).await.expect("Gitea answers").body;
        Results::new(about["version"].as_str().expect("a version"), runs)
    }

    async fn runs(&self, gitea: &Gitea) -> Vec<Run> {
        match self.way {
            Way::InTurn => vec![single::in_turn(gitea, &self.load).await],
            Way::InParallel => vec![single::in_parallel(gitea, &self.load).await],
            Way::InOrder | Way::SixRunners => vec![single::in_order(gitea, &self.load, self.way).await],
            Way::Muster if self.load.kind == Kind::ReviewedDay => vec![reviewed::run(gitea, &self.load).await],
            Way::Muster | Way::ThreePartitions | Way::SixPartitions | Way::Ideal => {
                let [muster, ideal] = batched::run(gitea, &self.load, self.way).await;
                if self.load.kind == Kind::RoughDay { vec![muster] } else { vec![muster, ideal] }
            }
        }
    }

    /// Whether this part measures the run. The ideal batcher is calculated from Muster's run.
    pub fn gives(&self, run: &Run) -> bool {
        let way = if run.way == Way::Ideal { Way::Muster } else { run.way };
        (run.load, way, run.seed) == (self.load.kind, self.way, self.load.seed)
    }
}

/// The processes that wanted a core, as an average of the last minute. Only Linux shows it.
fn machine_load() -> Option<f64> {
    std::fs::read_to_string("/proc/loadavg").ok()?.split_whitespace().next()?.parse().ok()
}
