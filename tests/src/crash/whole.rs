//! Runs the whole matrix on several threads, and prints its progress.

use std::sync::{Mutex, PoisonError, mpsc};
use std::thread;
use std::time::{Duration, Instant};

use super::journal::Journal;
use super::matrix::{Row, Task, cells, faulty, good, run};
use super::report::breaches;
use super::story::Story;
use super::verdict::Findings;

const PROGRESS_EVERY: Duration = Duration::from_secs(30);

pub struct Run {
    pub journal: Journal,
    /// Cells that run at the same time.
    pub parallel: usize,
    /// Only one of this many faulty courses runs, and one of this many cells.
    pub every: usize,
}

impl Run {
    /// Counts the boundaries of each course, and then kills a process at each of them.
    pub fn of(mut self, stories: &[Story]) -> Vec<Row> {
        let mut rows = self.all("step 1 of 3, runs without a fault", stories.iter().copied().map(good).collect());
        rows.extend(self.all("step 2 of 3, runs with a fault", self.mixed(rows.iter().flat_map(faulty))));
        rows.extend(self.all("step 3 of 3, cells", self.mixed(rows.iter().flat_map(cells))));
        rows
    }

    /// Mixes cheap and costly stories, always in the same order. So the speed so far predicts the rest.
    fn mixed(&self, tasks: impl Iterator<Item = Task>) -> Vec<Task> {
        let mut tasks: Vec<(Task, u32)> = tasks.zip(0..).collect();
        tasks.sort_by_key(|(_, at)| at.wrapping_mul(0x9E37_79B9));
        tasks.into_iter().map(|(task, _)| task).step_by(self.every).collect()
    }

    fn all(&mut self, step: &str, tasks: Vec<Task>) -> Vec<Row> {
        let total = tasks.len();
        let mut rows = Vec::new();
        let mut open = Vec::new();
        for task in tasks {
            match self.journal.passed(&task) {
                Some(row) => rows.push(row),
                None => open.push(task),
            }
        }
        let stored = rows.len();
        let started = Instant::now();
        let mut told = Instant::now();
        eprintln!("{step}: {total}, of which {stored} passed in an earlier run");
        let open = &Mutex::new(open.into_iter());
        let next = || open.lock().unwrap_or_else(PoisonError::into_inner).next();
        let (sender, results) = mpsc::channel();
        thread::scope(|threads| {
            for sender in vec![sender; self.parallel] {
                threads.spawn(move || std::iter::from_fn(next).try_for_each(|task| sender.send(apart(&task)).ok()));
            }
            for row in results {
                let row = self.journal.keep(row);
                eprint!("{}", breaches(&row));
                rows.push(row);
                if told.elapsed() >= PROGRESS_EVERY {
                    told = Instant::now();
                    let each_s = started.elapsed().as_secs_f64() / (rows.len() - stored) as f64;
                    let done = rows.len();
                    let failed = rows.iter().filter(|row| !row.has_passed()).count();
                    let left_min = (each_s * (total - done) as f64 / 60.0).ceil();
                    eprintln!("{step}: {done} of {total}, {failed} failed, {each_s:.2} s each, about {left_min} min left");
                }
            }
        });
        rows.sort_by_key(|row| row.cell);
        rows
    }
}

/// Runs one cell on its own runtime. A panic fails this cell, and the others go on.
fn apart(task: &Task) -> Row {
    let alone = || {
        let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build().expect("a runtime can be made");
        runtime.block_on(Box::pin(run(task)))
    };
    std::panic::catch_unwind(alone).unwrap_or_else(|panic| {
        let text = panic.downcast_ref::<String>().map(String::as_str).or_else(|| panic.downcast_ref::<&str>().copied());
        let unmet = Some(format!("the test panicked: {}", text.unwrap_or_default()));
        Row { cell: task.cell, boundaries: Vec::new(), verdict: Findings::default(), unmet, tries: 1 }
    })
}
