//! Shows how far a download is.

use std::io::{IsTerminal, stderr};

const MEGABYTE: u64 = 1_000_000;
/// Without a terminal, each step is a line.
const STEPS: u64 = 5;

pub struct Progress {
    name: &'static str,
    total_bytes: u64,
    shown_step: Option<u64>,
}

impl Progress {
    pub fn new(name: &'static str, total_bytes: u64) -> Self {
        Self { name, total_bytes: total_bytes.max(1), shown_step: None }
    }

    pub fn show(&mut self, done_bytes: u64) {
        let done_bytes = done_bytes.min(self.total_bytes);
        let text = format!("{}: downloaded {} of {} MB", self.name, done_bytes.div_ceil(MEGABYTE), self.total_bytes.div_ceil(MEGABYTE));
        let step = done_bytes * STEPS / self.total_bytes;
        if stderr().is_terminal() {
            eprint!("\r{text}");
        } else if self.shown_step != Some(step) {
            eprintln!("{text}");
        }
        self.shown_step = Some(step);
    }
}

impl Drop for Progress {
    fn drop(&mut self) {
        if stderr().is_terminal() && self.shown_step.is_some() {
            eprintln!();
        }
    }
}
