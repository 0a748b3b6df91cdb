//! A command with the state on which it runs, and its result without faults.

use crate::catalog::{Command, State};
use crate::looks::Saved;
use crate::probes::Count;

/// The runner of a prepared command. The same runner may repeat the command.
pub const RUNNER: &str = "runner";

pub struct Prepared {
    pub command: Command,
    pub state: State,
    /// The [`World::shape`](crate::World::shape) after the command was done once.
    pub done: String,
    pub statements: u32,
    saved: Saved,
}

impl Prepared {
    /// Prepares the state and runs the command once to record its result; [`Self::restore`] restores the state before it.
    pub async fn new(command: Command) -> Self {
        let state = command.prepare().await;
        let saved = state.world.save().await;
        let before = state.world.shape().await;
        let count = Count::new();
        let store = state.world.store_probed(count.clone());
        command.run(store, &state, RUNNER).await.unwrap_or_else(|error| panic!("{command:?}: {error}"));
        let done = state.world.shape().await;
        assert_ne!(done, before, "{command:?} changed nothing");
        assert_eq!(count.commits(), 1, "{command:?}");
        Self { command, state, done, statements: count.statements(), saved }
    }

    /// Restores the state before the command, and returns all its rows.
    pub async fn restore(&self) -> String {
        self.state.world.restore(&self.saved).await;
        self.state.world.snapshot().await
    }

    /// Repeats the command by the same runner, without faults.
    ///
    /// # Panics
    /// If it has no outcome.
    pub async fn again(&self) {
        let command = self.command;
        command.run(self.state.world.store(), &self.state, RUNNER).await.unwrap_or_else(|error| panic!("{command:?} again: {error}"));
    }

    /// # Panics
    /// Unless the command was done exactly once and no invariant is broken.
    pub async fn assert_done_once(&self, here: &str) {
        assert_eq!(self.state.world.shape().await, self.done, "{here}: it was not done exactly once");
        self.state.world.assert_invariants().await;
    }
}
