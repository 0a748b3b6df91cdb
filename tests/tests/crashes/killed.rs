//! Functions as real processes, killed in the middle of their work.

mod slow;

use muster_tests::crash::journal::{self, Journal};
use muster_tests::crash::matrix::{Row, Task, cells, faulty, good, run};
use muster_tests::crash::verdict::Findings;
use muster_tests::crash::whole::Run;
use muster_tests::crash::{ForgeBehaviour, Story, child, report};

/// Cells of each story in each run of the tests; `make crash-matrix` runs all.
const KILLED: usize = 2;

#[tokio::test]
#[ignore = "this is the process that the others kill"]
async fn the_process_that_is_killed() {
    child::run().await;
}

async fn passed(task: &Task) -> Row {
    let row = run(task).await;
    assert_eq!(report::breaches(&row), "");
    row
}

async fn is_survived(story: Story) {
    let good = passed(&good(story)).await;
    let all = cells(&good);
    assert!(all.len() >= KILLED, "{:?}", good.boundaries);
    for cell in all.iter().skip(all.len() / KILLED / 2).step_by(all.len() / KILLED) {
        passed(cell).await;
    }
    // The answer to a call in the middle is lost, and then the process dies.
    let lost: Vec<Task> = faulty(&good).into_iter().filter(|task| task.cell.answer == ForgeBehaviour::Lost).collect();
    if let Some(course) = lost.get(lost.len() / 2) {
        passed(&cells(&passed(course).await)[0]).await;
    }
}

#[tokio::test]
async fn a_round_is_completed_after_a_crash() {
    is_survived(Story::Round).await;
}

#[test]
#[ignore = "long: `make crash-matrix`"]
fn the_whole_crash_matrix() {
    let number = |name: &str| {
        let text = local::environment::variable(name)?;
        Some(text.parse::<std::num::NonZero<usize>>().unwrap_or_else(|_| panic!("{name} is {text:?}, not a number above 0")).get())
    };
    let parallel = number("CRASH_PARALLEL").unwrap_or(8);
    let every = number("CRASH_EVERY").unwrap_or(1);
    let named = local::environment::variable("CRASH_STORIES");
    let stories: Vec<Story> =
        Story::ALL.into_iter().filter(|story| named.as_ref().is_none_or(|named| format!("{story:?}") == *named)).collect();
    assert!(!stories.is_empty(), "CRASH_STORIES must be one of {:?}", Story::ALL);
    let journal = journal::of_this_program();
    eprintln!("results: {}", journal.display());
    let rows = Run { journal: Journal::open(&journal), parallel, every }.of(&stories);
    if named.is_none() && every == 1 {
        let path = concat!(env!("CARGO_MANIFEST_DIR"), "/tests/crashes/CRASH_MATRIX.md");
        std::fs::write(path, report::page(&rows)).expect("CRASH_MATRIX.md can be written");
    }
    let (summary, is_well) = report::summary(&rows);
    println!("\n{}\n{}{summary}", report::table(&rows), rows.iter().map(report::breaches).collect::<String>());
    // Exits here, so that the summary is the last line.
    std::process::exit(i32::from(!is_well));
}
