//! Finds the locks that a command takes.

use std::collections::BTreeSet;
use std::sync::Arc;

use super::{Command, State};
use crate::probes::Footprint;

impl Command {
    /// The tables that the command locks in a trial run.
    pub async fn locked_tables(self) -> BTreeSet<String> {
        let trial = self.footprint(&self.prepare().await).await;
        trial.seen().into_iter().map(|lock| lock.table).collect()
    }

    /// As [`Self::prepare`], but these tables have no deleted rows. An earlier test may have used the same key, and an insert would lock
    /// that row until the server has purged it. Building all tables again would be slow.
    pub async fn prepare_purged(self, tables: &BTreeSet<String>) -> State {
        let state = self.prepare().await;
        for table in tables {
            state.world.sql(&format!("ALTER TABLE {table} FORCE"), ()).await;
        }
        state
    }

    /// Runs the command, and returns its locks.
    ///
    /// # Panics
    /// If the command has no outcome.
    pub async fn footprint(self, state: &State) -> Arc<Footprint> {
        let footprint = Footprint::new(state.world.session().await);
        let store = state.world.store_probed(footprint.clone());
        self.run(store, state, "first").await.unwrap_or_else(|error| panic!("{self:?}: {error}"));
        footprint
    }
}
