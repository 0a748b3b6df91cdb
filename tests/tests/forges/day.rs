//! `make bench-day`: a rough day of deploy jobs, a reviewed day, a clean day and a burst, through Muster and through one pull request for each change.
//!
//! `page.rs` states the method, and `local/make/benchmarks.mk` the options.

mod batched;
mod ci;
mod clock;
mod goals;
mod ideal;
mod load;
pub mod meter;
mod page;
mod parts;
mod plot;
mod results;
mod reviewed;
mod single;
mod waits;

use std::path::{Path, PathBuf};

use local::gitea::Gitea;

use load::Kind;
use parts::Part;
use results::Results;

/// Duration of every pipeline.
const PIPELINE_S: f64 = 300.0;

fn read(file: &Path) -> Option<Results> {
    let text = std::fs::read_to_string(file).ok()?;
    Some(serde_json::from_str(&text).unwrap_or_else(|error| panic!("{} has no results, so delete it: {error}", file.display())))
}

/// Another process never reads half a file.
fn write(file: &Path, text: &str) {
    let unfinished = file.with_extension("unfinished");
    std::fs::write(&unfinished, text).and_then(|()| std::fs::rename(&unfinished, file)).expect("the result can be written");
}

fn json(results: &Results) -> String {
    serde_json::to_string_pretty(results).expect("JSON") + "\n"
}

/// Writes the page and the plot. A kept part replaces its run in the last report. Runs of no part are dropped.
fn report(folder: &Path, parts: &[Part], file_of: impl Fn(&Part) -> PathBuf) {
    let (measured, missing): (Vec<PathBuf>, Vec<PathBuf>) =
        parts.iter().filter(|part| part.load.kind == Kind::RoughDay).map(&file_of).partition(|file| file.exists());
    assert!(measured.is_empty() || missing.is_empty(), "the rows of the rough day are replaced together, so also measure {missing:?}");
    let found = read(&folder.join("day.json")).into_iter().chain(parts.iter().filter_map(|part| read(&file_of(part))));
    let mut results = found.reduce(Results::with).expect("no part was measured yet");
    results.runs.retain(|run| parts.iter().any(|part| part.gives(run)));
    let page = page::markdown(&results);
    write(&folder.join("day.json"), &json(&results));
    write(&folder.join("day.md"), &page);
    write(&folder.join("day.svg"), &plot::svg(&results));
    println!("{page}");
    goals::report(&results);
    // A slow run is a result. A refused request, a bad value on the branch, or a lost value, is a defect.
    for run in results.runs.iter().filter(|run| run.way.is_muster()) {
        assert_eq!(run.refused + run.bad_merged + run.lost_values, 0, "Muster has a defect: {run:?}");
    }
}

#[tokio::test(flavor = "multi_thread")]
#[ignore = "a benchmark: make bench-day"]
async fn the_busy_day_and_a_burst() {
    let words = local::environment::variable("DAY").unwrap_or_default();
    let (options, names): (Vec<&str>, Vec<&str>) = words.split_whitespace().partition(|word| word.starts_with('-'));
    assert!(options.iter().all(|option| ["--quick", "--report"].contains(option)), "the options are --quick and --report, not {options:?}");
    let is_quick = options.contains(&"--quick");
    let is_report = options.contains(&"--report");
    let parts = parts::all(is_quick);
    let known: Vec<&str> = parts.iter().map(|part| part.name.as_str()).collect();
    assert!(names.iter().all(|name| known.iter().any(|one| one.starts_with(name))), "the parts are {known:?}, not {names:?}");
    let kept = local::places::muster().expect("a folder").join(if is_quick { "day-quick" } else { "day" });
    std::fs::create_dir_all(&kept).expect("a folder for the parts");
    let file_of = |part: &Part| kept.join(format!("{}.json", part.name));
    let is_whole = names.is_empty() && !is_report;
    for part in &parts {
        if names.iter().any(|name| part.name.starts_with(name)) || (is_whole && !file_of(part).exists()) {
            let results = part.measure(&Gitea::from_environment().expect("a Gitea")).await;
            write(&file_of(part), &json(&results));
            println!("{}: {}", part.name, serde_json::to_string(&results.runs[0]).expect("JSON"));
            if results.is_too_busy(&results.runs[0]) {
                println!("{}: the machine was overloaded, which has made this run slower", part.name);
            }
        }
    }
    if is_whole || is_report {
        report(&if is_quick { kept.clone() } else { local::places::checkout().join("docs/benchmarks") }, &parts, file_of);
    }
    if is_whole {
        parts.iter().for_each(|part| std::fs::remove_file(file_of(part)).expect("the report contains the part now"));
    }
}

#[test]
fn the_page_and_the_plot_show_the_stored_runs() {
    let folder = local::places::checkout().join("docs/benchmarks");
    let results = read(&folder.join("day.json")).expect("the stored runs");
    assert!(results.runs.iter().all(|run| run.version.is_some() == run.way.is_muster()), "each run of Muster names its version");
    for (name, text) in [("day.md", page::markdown(&results)), ("day.svg", plot::svg(&results))] {
        assert_eq!(std::fs::read_to_string(folder.join(name)).expect("a file"), text, "run `make bench-day ARGS=--report`");
    }
}
