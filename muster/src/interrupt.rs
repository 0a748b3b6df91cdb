//! The signals that ask a server to stop: Ctrl-C, and SIGTERM on Unix.

use anyhow::{Context, Result};
#[cfg(unix)]
use tokio::signal::unix::{Signal, SignalKind, signal};

/// The exit codes that a shell reports for these signals: 128 + the number of the signal.
const AFTER_CTRL_C: u8 = 130;
#[cfg(unix)]
const AFTER_SIGTERM: u8 = 143;

/// After `catch`, the signals do not end the process: the waiting code gets them.
#[cfg(unix)]
pub struct Interrupts {
    interrupts: Signal,
    terminations: Signal,
}

#[cfg(unix)]
impl Interrupts {
    pub fn catch() -> Result<Self> {
        Ok(Self {
            interrupts: signal(SignalKind::interrupt()).context("Ctrl-C cannot be caught")?,
            terminations: signal(SignalKind::terminate()).context("SIGTERM cannot be caught")?,
        })
    }

    /// Waits for the next signal, and returns its exit code.
    pub async fn next(&mut self) -> u8 {
        tokio::select! {
            _ = self.interrupts.recv() => AFTER_CTRL_C,
            _ = self.terminations.recv() => AFTER_SIGTERM,
        }
    }
}

#[cfg(windows)]
pub struct Interrupts(tokio::signal::windows::CtrlC);

#[cfg(windows)]
impl Interrupts {
    pub fn catch() -> Result<Self> {
        tokio::signal::windows::ctrl_c().map(Self).context("Ctrl-C cannot be caught")
    }

    pub async fn next(&mut self) -> u8 {
        self.0.recv().await;
        AFTER_CTRL_C
    }
}
