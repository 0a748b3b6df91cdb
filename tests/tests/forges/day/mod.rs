//! `make bench-day`: a busy day of deploy jobs and a burst, through Muster and through one pull request for each change.
//!
//! `page.rs` states the method.

mod batched;
mod clock;
mod ideal;
mod load;
pub mod meter;
mod page;
mod plot;
mod results;
mod single;

use std::path::Path;
use std::time::Instant;

use local::gitea::{Gitea, User};
use serde_json::Value;

use load::Load;
use results::{Results, Run, Way};

/// Duration of every pipeline.
const PIPELINE_S: f64 = 300.0;
const BURST: usize = 100;
const QUICK_BURST: usize = 3;
const QUICK_DAY: usize = 5;

async fn measure(is_quick: bool) -> Results {
    let started = Instant::now();
    let gitea = Gitea::from_environment().expect("a Gitea");
    let burst = Load::burst(if is_quick { QUICK_BURST } else { BURST });
    let day = Load::day(if is_quick { QUICK_DAY } else { usize::MAX });
    let tenfold = day.tenfold();
    // In a burst the forge's speed matters, so no run shares a core with another one.
    let mut runs = Vec::from(batched::run(&gitea, &burst).await);
    runs.extend(<[Run; 2]>::from(tokio::join!(single::in_turn(&gitea, &burst), single::in_parallel(&gitea, &burst))));
    let (muster, in_turn, in_parallel, more) = tokio::join!(
        Box::pin(batched::run(&gitea, &day)),
        Box::pin(single::in_turn(&gitea, &day)),
        Box::pin(single::in_parallel(&gitea, &day)),
        Box::pin(batched::run(&gitea, &tenfold)),
    );
    runs.extend(muster.into_iter().chain([in_turn, in_parallel]).chain(more));
    runs.sort_by_key(|run| (run.load, run.way));
    let about = gitea.call(User::Admin, "GET", "/version", Value::Null).await.expect("Gitea answers").body;
    Results::new(about["version"].as_str().expect("a version"), started.elapsed(), runs)
}

fn write(folder: &Path, name: &str, text: &str) {
    std::fs::write(folder.join(name), text).expect("the result can be written");
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark: make bench-day"]
async fn the_busy_day_and_a_burst() {
    let options = local::environment::variable("DAY").unwrap_or_default();
    let options: Vec<&str> = options.split_whitespace().collect();
    assert!(options.iter().all(|option| ["--quick", "--report"].contains(option)), "the options are --quick and --report, not {options:?}");
    let is_quick = options.contains(&"--quick");
    let folder = if is_quick { local::places::muster().expect("a folder") } else { local::places::checkout().join("docs/benchmarks") };
    let results = if options.contains(&"--report") {
        serde_json::from_str(&std::fs::read_to_string(folder.join("day.json")).expect("an earlier run")).expect("its results")
    } else {
        Box::pin(measure(is_quick)).await
    };
    write(&folder, "day.json", &(serde_json::to_string_pretty(&results).expect("JSON") + "\n"));
    let page = page::markdown(&results);
    write(&folder, "day.md", &page);
    write(&folder, "day.svg", &plot::svg(&results));
    println!("{page}");
    // A missed time is a result. A lost or overwritten value is a defect.
    assert!(results.runs.iter().all(|run| run.way != Way::Muster || run.refused + run.old_values == 0), "Muster has lost a value");
}
