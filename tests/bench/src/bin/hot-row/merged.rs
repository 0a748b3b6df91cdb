//! The library under test: the only code of this benchmark that uses `shared::hot_row`.

use std::time::{Duration, Instant};

use anyhow::{Context, Result, anyhow, ensure};
use model::ids::{CounterKey, OperationId};
use shared::hot_row::{Counter, Counters, Merging, Verdict};
use shared::{Store, StoreOptions};

/// Longer than any group should take: an operation without a verdict is an error in the table.
const PATIENCE: Duration = Duration::from_secs(30);
/// Connections of a process that serves many clients.
pub const SHARED_CONNECTIONS: usize = 4;

pub struct Merged {
    counters: Counters,
    counter: CounterKey,
}

impl Merged {
    pub fn new(url: &str, counter: &str, connections: usize) -> Result<Self> {
        let store = Store::new(StoreOptions { connections, ..StoreOptions::new(url) }).map_err(|why| anyhow!(why))?;
        let counter = CounterKey::parse(counter).context("the benchmark's own counter has an invalid name")?;
        Ok(Self { counters: Counters::new(store, Merging::default()), counter })
    }

    pub async fn create(&self, value: i64) -> Result<()> {
        let from = Counter { value, low: 0, high: i64::MAX, sequence: 0 };
        ensure!(self.counters.create(&self.counter, from).await?, "the counter exists already");
        Ok(())
    }

    pub async fn look(&self) -> Result<()> {
        self.counters.read(&self.counter).await?.map(drop).context("the counter is gone")
    }

    /// # Errors
    /// The error's text, without the parts that differ each time.
    pub async fn take_one(&self) -> Result<(), String> {
        match self.counters.add(&self.counter, OperationId::new(), -1, Instant::now() + PATIENCE).await {
            Ok(Verdict::Applied { .. }) => Ok(()),
            Ok(refused) => Err(format!("refused: {refused:?}")),
            Err(error) => Err(error.to_string()),
        }
    }
}
