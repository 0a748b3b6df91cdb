//! Writes `day.md` from the results.

use std::fmt::Write;

use super::ci::{FLAKY_SHARE, NAMING_SHARE};
use super::load::{BAD_PERCENT, COPIES_WITHIN_S, Kind};
use super::parts::SEED;
use super::results::{BUSY_PER_CORE, Figure, Results, Reviews, Run, Way, time};
use super::reviewed::{FIRST_PUSH_S, REVIEW_EVERY_S};

/// Only a rough day has the last two.
const COUNTS: [(&str, Figure); 4] = [
    ("old values left", |run| run.old_values as f64),
    ("refused", |run| run.refused as f64),
    ("good changes failed", |run| run.good_failed as f64),
    ("bad values merged", |run| run.bad_merged as f64),
];

const LIMITS: &str = "\
## Limits

- Every pipeline takes the same time. The CI posts one status at its end, and does not check the target branch.
- Batches of different partitions are not tested together. Nor are parallel pull requests.
- Muster's timers do not run in the skipped time. Without skipping, Muster also looks at an open pull request four times in its first
  five minutes, and once or twice a minute. It also looks after each further status of the CI. A look costs six or seven calls. Deleting the branch costs one.
  So Muster makes more forge calls than the tables show. The jobs neither poll nor delete their branches, and no table counts the calls of the CI.
- The repository has fewer than 1,000 files and folders. In a larger one, a batch also lists each folder on the way to its files.
- Each run was made once. The P95 of the rough day depends on when its bad changes arrive, so another seed gives another P95.
- The jobs of (d) and (e) test every build. Jobs that skip a build when a newer one waits would need fewer pipelines, and would wait less.
- Gitea uses SQLite, and all programs run on one machine.
";

pub fn markdown(results: &Results) -> String {
    let mut page = format!(
        "# A busy day of deploy jobs

`make bench-day` writes this page, [day.json](day.json) and the plot. The JSON also has the calls by route. Each change sets the image tag in one file of a protected branch on a real
Gitea {}. A pipeline takes {}.

Each row of Muster names the version that it shows. It is a release build, unless the row says *debug*. The rows with a dash do not use Muster.

![Pipelines, time to merge and old values, for Muster and for one pull request for each change](day.svg)
",
        results.gitea,
        time(results.pipeline_s),
    );
    for load in [Kind::RoughDay, Kind::ReviewedDay, Kind::Day, Kind::Burst, Kind::TenfoldDay] {
        if let Some(run) = results.runs.iter().find(|run| run.load == load) {
            let _ = writeln!(page, "\n## {}: {} changes of {} files\n\n{}", load.name(), run.changes, run.files, table(results, load));
            page.extend(results.comparisons(load).iter().map(|sentence| format!("{sentence}\n")));
            page += &notes(results, load);
        }
    }
    format!("{page}\n{}\n{LIMITS}", method(results))
}

fn table(results: &Results, load: Kind) -> String {
    let counts = if load == Kind::RoughDay { &COUNTS[..] } else { &COUNTS[..2] };
    let headings: Vec<&str> = counts.iter().map(|(heading, _)| *heading).collect();
    let mut table = format!("| | version | pipelines | forge calls | median time to merge | P95 | longest | {} |\n", headings.join(" | "));
    let _ = writeln!(table, "|---|---|{}", "--:|".repeat(5 + counts.len()));
    for run in results.runs_of(load) {
        let times = [run.median_s, run.p95_s, run.longest_s].map(time).join(" | ");
        let cells = counts.iter().map(|(_, figure)| figure(run).to_string()).collect::<Vec<_>>().join(" | ");
        let _ = writeln!(table, "| {} | {} | {} | {} | {times} | {cells} |", run.way.name(), run.build(), run.pipelines, run.forge_calls);
    }
    table
}

fn notes(results: &Results, load: Kind) -> String {
    let mut text = String::new();
    if load == Kind::RoughDay {
        let _ = writeln!(text, "\nAll rows were measured on Gitea with one seed, {SEED}. So they have the same bad changes.");
        text += "On both sides, a good change fails if its own pipeline fails twice by chance. Its job gets the error. \
                 The file keeps its old value until the next build.\n";
    }
    if let Some(run) = results.run(load, Way::Muster)
        && let Some(Reviews { approvals, without_merge, operator_actions }) = run.reviews
    {
        let changes_per_approval = run.changes as f64 / approvals as f64;
        let _ = writeln!(
            text,
            "The reviewer gave {approvals} approvals, one for {changes_per_approval:.1} changes. With one pull request for each change, each change needs one.\n\
             {without_merge} approvals led to no merge, and an operator had to act {operator_actions} times."
        );
    }
    if load == Kind::TenfoldDay
        && let Some(peak_mb) = results.run(load, Way::Muster).and_then(|run| run.peak_mb)
    {
        let _ = writeln!(text, "`muster serve` used at most {peak_mb} MB of memory.");
    }
    text
}

fn machine(results: &Results) -> String {
    let mut text = format!("**Machine.** It has {} cores.", results.cores);
    text += " Runs can share the machine, so `day.json` has the load average during each.";
    let overloaded: Vec<&Run> = results.runs.iter().filter(|run| results.is_too_busy(run)).collect();
    if !overloaded.is_empty() {
        let _ = write!(
            text,
            " In the following runs, more than {BUSY_PER_CORE} processes\n\
             wanted each core on average. **Their times to merge include the delays of an overloaded machine.**\n"
        );
    }
    for run in overloaded {
        let _ = write!(text, "\n- {}: {}", run.load.name(), run.way.name());
    }
    text
}

/// The method of the clean day, the burst and ten times the day, if the page shows one of them.
fn other_loads(results: &Results) -> String {
    if results.runs.iter().all(|run| matches!(run.load, Kind::RoughDay | Kind::ReviewedDay)) {
        return String::new();
    }

    let forge_s = results.run(Kind::Day, Way::Ideal).and_then(|run| run.forge_s);
    let forge_s = forge_s.map(|seconds| format!(": {seconds} s on the clean day")).unwrap_or_default();
    format!(
        "\
- **(a)** merges only branches that are up to date. A job makes its branch when its turn comes, so it needs no rebase and only one pipeline.
- **(b)** pushes a branch at once, and merges it without a test of the merged result. If another job has changed the same line in the meantime, the
  job starts again with its own value. It opens its pull request after the pipeline, because Gitea checks all open pull requests again after
  each merge. The jobs call Gitea one after another.
- **(c)** is calculated. Whenever it is free, it takes all changes that have arrived. A batch takes one pipeline, and Gitea's mean time for a
  commit, a pull request and a merge in Muster's run{forge_s}.

In the burst, all changes arrive at once. For ten times the day, nine more builds for the same file follow each change within {COPIES_WITHIN_S} s.
Ten times as many files were not measured. They need a higher `max_requests`, and a forge that [commits so many files in time](../reference/FORGES.md#limits-on-gitea).
"
    )
}

/// The method of the reviewed day, if the page shows it.
fn reviewed_day(results: &Results) -> String {
    if results.runs.iter().all(|run| run.load != Kind::ReviewedDay) {
        return String::new();
    }

    format!(
        "\
**The reviewed day** has the same arrivals. The branch requires one approval, and merges only what is up to date. Every {review} a reviewer approves
the open pull request. A person pushes another file to the branch each hour, first after {push}.
After Muster has replaced a value, it leaves the new pull request open for a review. Skipped time counts for this wait, too.

",
        review = time(REVIEW_EVERY_S),
        push = time(FIRST_PUSH_S),
    )
}

fn method(results: &Results) -> String {
    format!(
        "## Method

**Arrivals.** The day has the times of the image-tag commits on the busiest day of a year in `alphagov/govuk-helm-charts`
([busy-day.csv](../../tests/tests/forges/day/busy-day.csv); from the history of the Government Digital Service's repository, MIT licence).

**The rough day** has the same arrivals, but {BAD_PERCENT}% of the changes set a tag that does not exist. The CI reads each commit with Git, and fails if it
finds such a tag. In {naming:.0}% of these failures, the description of its status names the bad files. Other pipelines fail by chance, in {flaky:.0}% of the
cases. A seed chooses the bad changes and the random failures. In all other runs, every pipeline passes.

{reviewed}**Time.** Each run has its own repository and its own clock. The clock skips the time in which all programs only wait, for a pipeline or
for the next change. All other time counts in full: every call of Gitea and of Muster, and every delay of Muster before and after a pipeline.
The time to merge is that of the good changes. It ends when the target branch has the change's value, or a newer one. A file is left with an old
value if Git does not show its newest good tag at the end.

- **Muster** is `muster serve` with its default settings, MySQL and Gitea's webhooks. It has one partition, unless the row names more.
  With three, each environment has one. With six, a hash of the application's name divides each environment in two.
  A partition has one open pull request at a time, so it needs one runner.
  Each job sends one request with its build number as `sequence`, and does not repeat it. A request also counts as refused if it ends neither
  merged, nor FAILED, nor replaced by a newer one.
- **(d)** gives each change its own pull request, and has any number of runners. A job opens its pull request after the pipeline, because Gitea checks all
  open pull requests again after each merge. It waits for the earlier job of its file, so it has no conflict and leaves no old
  value. It runs a failed pipeline once more. **(e)** is (d) with six runners. A job frees its runner before it merges.
{}
{}
",
        other_loads(results),
        machine(results),
        reviewed = reviewed_day(results),
        naming = NAMING_SHARE * 100.0,
        flaky = FLAKY_SHARE * 100.0,
    )
}
