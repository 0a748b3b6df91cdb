//! Lists the cells: every boundary of every story, and again after each answer to each call.

use serde::{Deserialize, Serialize};

use super::answers::ForgeBehaviour;
use super::cell::{Cell, Outcome};
use super::parent::End;
use super::stop_points::FORGE;
use super::story::Story;
use super::verdict::Findings;

/// Most tries of one cell. A process that gets no processor for seconds can meet a time limit, and then passes other boundaries.
const TRIES: u32 = 6;

/// A cell, and the boundaries with which its process must begin. So a number always means the same boundary and the same call.
#[derive(Clone)]
pub struct Task {
    pub cell: Cell,
    pub path: Vec<String>,
}

/// A cell that was run.
#[derive(Debug, Clone, PartialEq, Eq, Serialize, Deserialize)]
pub struct Row {
    pub cell: Cell,
    /// Every boundary that the process reached.
    pub boundaries: Vec<String>,
    pub verdict: Findings,
    /// Why the run did not test what the cell names.
    pub unmet: Option<String>,
    pub tries: u32,
}

impl Row {
    /// The boundary in words; `None`: the process was not killed as planned.
    pub fn killed_at(&self) -> Option<&String> {
        if self.cell.boundary.is_some() && self.unmet.is_none() { self.boundaries.last() } else { None }
    }

    pub fn has_passed(&self) -> bool {
        self.unmet.is_none() && self.verdict.is_clean()
    }
}

/// The course of a story without a fault and without a kill.
pub fn good(story: Story) -> Task {
    Task { cell: Cell { story, answer: ForgeBehaviour::Ok, call: 0, boundary: None }, path: Vec::new() }
}

/// Every cell of one course: each boundary after the faulty answer, or every boundary if the forge answers normally.
pub fn cells(course: &Row) -> Vec<Task> {
    // Before the faulty answer, the boundaries are those of the course without a fault.
    let from = calls(course).take(course.cell.call as usize).last().unwrap_or(0);
    let last = if course.unmet.is_some() { 0 } else { course.boundaries.len() };
    let task = |at: usize| Task { cell: Cell { boundary: Some(at as u32), ..course.cell }, path: course.boundaries[..at].to_vec() };
    (from + 1..=last).map(task).collect()
}

/// The faulty courses of a good one: each fitting answer to each of its calls.
pub fn faulty(course: &Row) -> Vec<Task> {
    let mut tasks = Vec::new();
    for (at, call) in calls(course).zip(1..) {
        let answers =
            ForgeBehaviour::ALL.into_iter().filter(|answer| *answer != ForgeBehaviour::Ok && answer.fits(&course.boundaries[at - 1]));
        tasks.extend(answers.map(|answer| Task { cell: Cell { answer, call, ..course.cell }, path: course.boundaries[..at].to_vec() }));
    }
    tasks
}

/// The boundaries before the calls of the forge, counted from 1.
fn calls(course: &Row) -> impl Iterator<Item = usize> {
    course.boundaries.iter().zip(1..).filter(|(label, _)| label.starts_with(FORGE) && label.ends_with(": before")).map(|(_, at)| at)
}

/// Runs one cell, and repeats it if its process took another path. A breach counts on every path.
pub async fn run(task: &Task) -> Row {
    let mut tries = 0;
    loop {
        tries += 1;
        let Outcome { end, boundaries, verdict } = task.cell.run().await;
        let unmet = match task.cell.boundary {
            _ if !boundaries.starts_with(&task.path) => Some(difference(&task.path, &boundaries)),
            Some(_) => (end != End::Killed).then(|| "the process was not killed".to_owned()),
            None if end != End::Answered => Some("the process was killed from outside".to_owned()),
            // The cells of a course are made from its boundaries, so a second run must confirm them.
            None => Some(task.cell.boundaries().await).filter(|again| *again != boundaries).map(|again| difference(&boundaries, &again)),
        };
        match unmet {
            Some(why) if tries < TRIES && verdict.is_clean() => eprintln!("{:?} runs again: {why}", task.cell),
            unmet => return Row { cell: task.cell, boundaries, verdict, unmet, tries },
        }
    }
}

fn difference(expected: &[String], found: &[String]) -> String {
    let same = expected.iter().zip(found).take_while(|(expected, found)| expected == found).count();
    let name = |all: &[String]| all.get(same).map_or_else(|| "the end".to_owned(), |label| format!("`{label}`"));
    format!("boundary {} was {} instead of {}", same + 1, name(found), name(expected))
}
