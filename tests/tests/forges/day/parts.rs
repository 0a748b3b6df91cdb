//! The parts of the benchmark. Each is one run, whose results are kept in a file of their own.

use std::time::{Duration, Instant};

use local::gitea::{Gitea, User};
use serde_json::Value;

use super::load::{Kind, Load};
use super::results::{Results, Run, Way};
use super::{batched, reviewed, single};

pub const SEEDS: [u64; 3] = [1, 2, 3];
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
    for seed in &SEEDS[..if is_quick { 1 } else { SEEDS.len() }] {
        let ways = [("three", Way::ThreePartitions), ("one", Way::Muster), ("pulls", Way::InOrder), ("runners", Way::SixRunners)];
        parts.extend(ways.map(|(name, way)| part(format!("rough-{name}-{seed}"), &day.rough(*seed), way)));
    }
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
            Way::InOrder | Way::SixRunners => vec![single::in_order(Some(gitea), &self.load, self.way).await],
            Way::Muster if self.load.kind == Kind::ReviewedDay => vec![reviewed::run(gitea, &self.load).await],
            Way::Muster | Way::ThreePartitions | Way::Ideal => {
                let [muster, ideal] = batched::run(gitea, &self.load, self.way).await;
                if self.load.kind == Kind::RoughDay { vec![muster] } else { vec![muster, ideal] }
            }
        }
    }

    /// The pull requests of a rough day with a forge that takes no time. The report uses this until the part is measured.
    pub async fn calculate(&self) -> Option<Run> {
        if matches!(self.way, Way::InOrder | Way::SixRunners) { Some(single::in_order(None, &self.load, self.way).await) } else { None }
    }
}

/// The processes that wanted a core, as an average of the last minute. Only Linux shows it.
fn machine_load() -> Option<f64> {
    std::fs::read_to_string("/proc/loadavg").ok()?.split_whitespace().next()?.parse().ok()
}

#[tokio::test]
async fn pull_requests_on_a_rough_day_repeat_failed_pipelines_and_wait_for_few_runners() {
    for seed in SEEDS {
        let day = Load::day(usize::MAX).rough(seed);
        assert_eq!(day.changes.iter().filter(|change| change.is_bad).count(), 6);
        let any = single::in_order(None, &day, Way::InOrder).await;
        let six = single::in_order(None, &day, Way::SixRunners).await;
        assert!((301..320).contains(&any.pipelines), "{any:?}");
        assert!(any.median_s < 310.0 && six.median_s > 2.0 * any.median_s, "{any:?} {six:?}");
    }
}
