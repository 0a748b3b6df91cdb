//! Operations that arrive at random times at a given rate, whether or not earlier ones were answered.
//!
//! A latency counts from the time at which the operation was due. Otherwise a stall would hide the operations that it delays.

use std::sync::Arc;
use std::time::{Duration, Instant};

use tokio::sync::mpsc;

use crate::merged::Merged;
use crate::worker::{Tally, micros};

pub async fn run(merged: &Arc<Merged>, rate: f64, until: Instant) -> Tally {
    let (answers, mut answered) = mpsc::unbounded_channel();
    let gathering = tokio::spawn(async move {
        let mut tally = Tally::default();
        // Number of operations under way, and the start of the time without an answer.
        let mut waiting = 0_u64;
        let mut silent_since = Instant::now();
        while let Some(event) = answered.recv().await {
            match event {
                Event::Came(at) => {
                    if waiting == 0 {
                        silent_since = at;
                    }
                    waiting += 1;
                }
                Event::Answered { due, at, answer } => {
                    waiting -= 1;
                    let silence = at.saturating_duration_since(silent_since);
                    tally.longest_silence_us = tally.longest_silence_us.max(micros(silence));
                    silent_since = silent_since.max(at);
                    tally.note(answer, due, at, until);
                }
            }
        }
        tally
    });
    let mut due = Instant::now();
    while due < until {
        tokio::time::sleep_until(due.into()).await;
        let merged = Arc::clone(merged);
        let answers = answers.clone();
        let this = due;
        let _ = answers.send(Event::Came(Instant::now()));
        tokio::spawn(async move {
            let answer = merged.take_one().await.map(|()| 0);
            let _ = answers.send(Event::Answered { due: this, at: Instant::now(), answer });
        });
        // Poisson: the time to the next operation does not depend on the last one.
        due += Duration::from_secs_f64(-(1.0 - rand::random::<f64>()).ln() / rate);
    }
    drop(answers);
    gathering.await.unwrap_or_default()
}

enum Event {
    Came(Instant),
    Answered { due: Instant, at: Instant, answer: Result<u64, String> },
}
