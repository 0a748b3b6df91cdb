//! The results of a run so far, one line of JSON for each cell, so that a stopped run can go on.

use std::collections::BTreeMap;
use std::fs::{File, OpenOptions};
use std::io::Write as _;
use std::path::{Path, PathBuf};
use std::process::Command;

use super::cell::Cell;
use super::matrix::{Row, Task};

pub struct Journal {
    file: File,
    /// The last result of each cell in earlier runs.
    earlier: BTreeMap<Cell, Row>,
}

/// The journal of this program in `.muster`. Its name is the hash of the program, so other code starts a new one.
///
/// # Panics
/// When `git` cannot read the program.
pub fn of_this_program() -> PathBuf {
    let program = std::env::current_exe().expect("this program has a path");
    let output = Command::new("git").args(["hash-object", "--no-filters"]).arg(program).output().expect("git can be started");
    assert!(output.status.success(), "{}", String::from_utf8_lossy(&output.stderr));
    let hash = String::from_utf8_lossy(&output.stdout);
    local::places::muster().expect("a folder of our own").join(format!("crash-matrix-{}.jsonl", hash.trim()))
}

impl Journal {
    /// # Panics
    /// When the file cannot be read or written.
    pub fn open(path: &Path) -> Self {
        let mut file = OpenOptions::new().create(true).append(true).open(path).expect("the journal can be opened");
        let bytes = std::fs::read(path).expect("the journal can be read");
        // The last line of a killed run may be incomplete. It is ended here, and its cell runs again.
        writeln!(file).expect("the journal can be written");
        let rows = bytes.split(|byte| *byte == b'\n').filter_map(|line| serde_json::from_slice::<Row>(line).ok());
        let mut earlier: BTreeMap<Cell, Row> = rows.map(|row| (row.cell, row)).collect();
        // If a cell was not met, the boundaries of its course may be wrong. They are counted again.
        let unmet: Vec<Cell> = earlier.values().filter(|row| row.unmet.is_some()).map(|row| Cell { boundary: None, ..row.cell }).collect();
        earlier.retain(|cell, row| !unmet.contains(cell) || !row.verdict.is_clean());
        Self { file, earlier }
    }

    /// The result of an earlier run, if the cell passed there on the same path.
    pub fn passed(&self, task: &Task) -> Option<Row> {
        self.earlier.get(&task.cell).filter(|row| row.has_passed() && row.boundaries.starts_with(&task.path)).cloned()
    }

    /// Stores a result. An earlier breach stays in it even if it does not repeat, because the code is the same.
    ///
    /// # Panics
    /// When the file cannot be written.
    pub fn keep(&mut self, mut row: Row) -> Row {
        if row.verdict.is_clean()
            && let Some(earlier) = self.earlier.get(&row.cell)
        {
            row.verdict = earlier.verdict.clone();
        }
        let line = serde_json::to_string(&row).expect("a row is JSON") + "\n";
        self.file.write_all(line.as_bytes()).expect("the journal can be written");
        row
    }
}
