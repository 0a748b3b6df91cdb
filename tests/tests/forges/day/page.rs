//! Writes `day.md` from the results.

use std::fmt::Write;

use super::load::{COPIES_WITHIN_S, Kind};
use super::results::{Results, Run, Way, time};

const LIMITS: &str = "\
## Limits

- It is one run. Every pipeline passes and takes the same time, and any number of them can run at once. With few runners, (b) is slower.
- Muster's timers do not run in the skipped time. Without skipping, Muster also looks at an open pull request four times in its first
  five minutes, and once a minute. It also deletes each branch six minutes after the merge. So Muster makes more forge calls than the
  tables show. The jobs of (a) and (b) neither poll nor delete their branches, and the calls of the CI count for nobody.
- The four runs of the day share the cores. This makes Gitea slower for all of them, and for (c), which takes its times from Muster's run.
- Ten times the day changes the same files as the day. Ten times as many files need a higher `max_requests`, and a forge that commits so
  many files in time ([GITEA.md](../guides/GITEA.md#limits)). This was not measured.
- A job of (b) could compare build numbers before it starts again. Then it would leave no old value.
- `muster serve` is a debug build. Gitea uses SQLite, and all programs run on one machine.
";

pub fn markdown(results: &Results) -> String {
    let [day, burst, tenfold] = [Kind::Day, Kind::Burst, Kind::TenfoldDay].map(|load| results.run(load, Way::Muster));
    let mut goals = "| figure | goal | result | |\n|---|--:|--:|---|\n".to_owned();
    for goal in &results.goals {
        let _ = writeln!(goals, "| {} | {} | {} | {} |", goal.name, goal.goal, goal.result, if goal.is_met { "met" } else { "**missed**" });
    }
    format!(
        "# A busy day of deploy jobs

`make bench-day` writes this page, [day.json](day.json) and the plot. Each change sets the image tag in one file of a protected branch on a real
Gitea {gitea}. A pipeline takes {pipeline}. The benchmark took {took} on {cores} cores.

![Pipelines, time to merge and old values, for Muster and for one pull request for each change](day.svg)

## The day: {} changes of {} files

{}
{}

## The burst: {} changes of different files at once

{}
{}

## Ten times the day: {} changes of {} files

{}
`muster serve` used at most {} MB of memory.

## Goals

{goals}
{}
{LIMITS}",
        day.changes,
        day.files,
        table(results, Kind::Day),
        against_parallel(day, results.run(Kind::Day, Way::InParallel)),
        burst.changes,
        table(results, Kind::Burst),
        against_parallel(burst, results.run(Kind::Burst, Way::InParallel)),
        tenfold.changes,
        tenfold.files,
        table(results, Kind::TenfoldDay),
        tenfold.peak_mb.expect("the memory was measured"),
        method(results),
        gitea = results.gitea,
        pipeline = time(results.pipeline_s),
        took = time(results.took_s as f64),
        cores = results.cores,
    )
}

fn table(results: &Results, load: Kind) -> String {
    let mut table = "| | pipelines | forge calls | median time to merge | P95 | longest | old values left | refused |\n".to_owned();
    table += "|---|--:|--:|--:|--:|--:|--:|--:|\n";
    for run in results.runs.iter().filter(|run| run.load == load) {
        let Run { pipelines, forge_calls, old_values, refused, .. } = run;
        let times = [run.median_s, run.p95_s, run.longest_s].map(time).join(" | ");
        let _ = writeln!(table, "| {} | {pipelines} | {forge_calls} | {times} | {old_values} | {refused} |", run.way.name());
    }
    table
}

fn against_parallel(muster: &Run, parallel: &Run) -> String {
    let compared = |figure: &str, own_s: f64, other_s: f64| {
        let verdict = if other_s < own_s { "**(b) is faster than Muster**" } else { "Muster is not slower than (b)" };
        format!("At the {figure}, {verdict}: (b) takes {other_s:.0} s, and Muster {own_s:.0} s.\n")
    };
    format!(
        "{}{}(b) runs {:.1} times as many pipelines, and leaves an old value in {} of {} files.\n\
         Muster makes {} forge calls for each pipeline, and (b) {}. A batch needs four writes; Muster's other calls read files and states.",
        compared("median", muster.median_s, parallel.median_s),
        compared("P95", muster.p95_s, parallel.p95_s),
        parallel.pipelines as f64 / muster.pipelines as f64,
        parallel.old_values,
        parallel.files,
        muster.forge_calls / muster.pipelines,
        parallel.forge_calls / parallel.pipelines,
    )
}

fn method(results: &Results) -> String {
    let forge_s = |load| results.run(load, Way::Ideal).forge_s.expect("the forge's time was measured");
    format!(
        "## Method

**Arrivals.** The day has the times of the image-tag commits on the busiest day of a year in `alphagov/govuk-helm-charts`
([busy-day.csv](../../tests/tests/forges/day/busy-day.csv); from the history of the Government Digital Service's repository, MIT licence). For ten
times the day, nine more builds for the same file follow each change within {COPIES_WITHIN_S} s.

**Time.** Each run has its own repository and its own clock. The clock skips the time in which all programs only wait, for a pipeline or
for the next change. All other time counts in full: every call of Gitea and of Muster, and every delay of Muster before and after a pipeline.
So the tables show the times of the real day. The time to merge ends when the target branch has the change's value, or a newer one.
Git shows the old values that are left at the end. Muster's burst runs alone, then the two other bursts, then the four runs of the day.

- **Muster** is `muster serve` with its default settings, MySQL and Gitea's webhooks. Each job sends one request with its build number as
  `sequence`, and does not repeat it. A request also counts as refused if it ends neither merged nor superseded. A change that arrives during a
  pipeline waits for its end and then for its own pipeline.
- **(a)** merges only branches that are up to date. A job makes its branch when its turn comes, so it needs no rebase and only one pipeline.
- **(b)** pushes a branch at once, and merges it without a test of the merged result. If another job has changed the same line in the meantime, the
  job starts again with its own value. It opens its pull request after the pipeline, because Gitea checks all open pull requests again after
  each merge. The jobs call Gitea one after another.
- **(c)** is calculated. Whenever it is free, it takes all changes that have arrived. A batch takes one pipeline, and Gitea's mean time for a branch, a
  commit, a pull request and a merge in Muster's run: {} s in the day, {} s in the burst, and {} s in ten times the day.
",
        forge_s(Kind::Day),
        forge_s(Kind::Burst),
        forge_s(Kind::TenfoldDay),
    )
}
