//! The matrix as a document.

use std::fmt::Write as _;

use super::answers::ForgeBehaviour;
use super::matrix::Row;
use super::story::Story;

/// The line with the counts, and whether there is no breach.
pub fn summary(rows: &[Row]) -> (String, bool) {
    let killed = rows.iter().filter(|row| row.killed_at().is_some()).count();
    let bad = |of: fn(&Row) -> bool| rows.iter().filter(|row| of(row)).count();
    let stuck = bad(|row| !row.verdict.stuck.is_empty());
    let double = bad(|row| !row.verdict.double.is_empty());
    let lost = bad(|row| !row.verdict.lost.is_empty());
    let unmet = bad(|row| row.unmet.is_some());
    let all_met = if unmet == 0 { String::new() } else { format!(", {unmet} not met") };
    (
        format!("crash-matrix: {killed} killed processes; {stuck} left work stuck, {double} did work twice, {lost} lost work{all_met}"),
        stuck + double + lost + unmet == 0,
    )
}

/// One line for each story: cells by answer, and breaches.
pub fn table(rows: &[Row]) -> String {
    let mut text = "| killed while |".to_owned();
    for answer in ForgeBehaviour::ALL {
        let _ = write!(text, " {} |", answer.name());
    }
    text += " stuck | double | lost |\n|---|";
    text += &"---:|".repeat(ForgeBehaviour::ALL.len() + 3);
    text.push('\n');
    for story in Story::ALL {
        let here: Vec<&Row> = rows.iter().filter(|row| row.cell.story == story).collect();
        let _ = write!(text, "| {} |", story.name());
        for answer in ForgeBehaviour::ALL {
            let _ = write!(text, " {} |", here.iter().filter(|row| row.cell.answer == answer && row.killed_at().is_some()).count());
        }
        let bad = |of: fn(&Row) -> bool| here.iter().filter(|row| of(row)).count();
        let _ = writeln!(
            text,
            " {} | {} | {} |",
            bad(|row| !row.verdict.stuck.is_empty()),
            bad(|row| !row.verdict.double.is_empty()),
            bad(|row| !row.verdict.lost.is_empty())
        );
    }
    text
}

/// The breaches of a cell, one line each; empty if there are none.
pub fn breaches(row: &Row) -> String {
    let verdict = &row.verdict;
    let of = |kind: &'static str, all: &[String]| all.iter().map(|what| format!("{kind}: {what}\n")).collect::<String>();
    let mut text = of("stuck", &verdict.stuck) + &of("double", &verdict.double) + &of("lost", &verdict.lost);
    if let Some(why) = &row.unmet {
        let _ = writeln!(text, "not met: {why}");
    }
    if text.is_empty() {
        return text;
    }
    format!(
        "{}, {} to call {}, killed at {:?} ({:?}):\n{text}",
        row.cell.story.name(),
        row.cell.answer.name(),
        row.cell.call,
        row.cell.boundary,
        row.killed_at()
    )
}

/// The page of a whole run.
pub fn page(rows: &[Row]) -> String {
    let mut text = INTRODUCTION.to_owned() + &table(rows);
    let wrong: String = rows.iter().map(breaches).collect();
    if !wrong.is_empty() {
        let _ = write!(text, "\n## What went wrong\n\n```\n{wrong}```\n");
    }
    let (summary, _) = summary(rows);
    let _ = write!(text, "\n{summary}\n");
    text
}

const INTRODUCTION: &str = "\
# The crash matrix

`make crash-matrix` writes this page. In each cell, one function runs as its own process, with a real database and the GitLab stand-in. The test
kills the process with SIGKILL at one boundary: before or after a transaction, before its COMMIT, before or after a call of the forge, before or
after a call of the queue. The test finds the boundaries in a complete run of the process, so no list can be outdated.

A column names the forge's answer to one call of the run. The test kills the process at each boundary after that answer.

- *lost answer*: the call takes effect, and its answer does not arrive.
- *409*: the resource is locked.
- *5xx*: a 502 of a proxy without an effect, or a 500 after the effect, in turns.
- *late effect*: the caller gets no answer, and the call takes effect after the process has died: before the recovery or after it, in turns.

The test gives a reading call only the answers 429 and 5xx, because the other answers lead to the same run.

The clock of the stand-in is stopped, so a function passes the same boundaries on a slow machine and on a fast one. A cell counts only if its
process passed exactly the expected boundaries. Otherwise the last line reports it as *not met*, and the run fails.

The recovery moves the clock of the database forward in steps of 100 s. In each step, the pipelines end, and the sweep and the scheduled round run.
If a merge request is open after the last step, one more sweep runs 15 minutes later.
In every second cell, the recovery also repeats the killed invocation. It always repeats a request and an offboarding. Afterwards

- *stuck* counts cells with a request, a batch or an effect that has not ended, or with an open merge request.
- *double* counts cells with two open or merged merge requests of one batch, with two commits for one request on the target branch, or with two
  events for one end.
- *lost* counts cells with a missing request, with a request in a wrong state, without an event, or with a broken invariant.

";
