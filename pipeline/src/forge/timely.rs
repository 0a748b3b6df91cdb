//! A forge whose calls end with the invocation that makes them.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::time::Instant;

use shared::BoxFuture;

use super::*;

/// Each call has its own limit, but one method may make several calls. Together they could outlast the function,
/// which would then be killed without its answer and its records.
pub struct Timely {
    forge: Arc<dyn Forge>,
    until: Instant,
}

impl Timely {
    /// If `forge` has a limit already, the earlier limit counts.
    pub fn new(forge: Arc<dyn Forge>, until: Instant) -> Self {
        Self { forge, until }
    }

    fn interrupted(&self) {
        self.forge.note_interruption();
    }

    async fn call<T>(&self, call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        let late = || {
            self.interrupted();
            ForgeError::Unreachable { symptom: Symptom::OutOfTime, detail: "there was no answer before the function's time limit".into() }
        };
        if Instant::now() >= self.until {
            return Err(late());
        }
        tokio::time::timeout_at(self.until.into(), call).await.unwrap_or_else(|_| Err(late()))
    }

    async fn read_commits<T>(&self, _: &str, _: &[&str], _: &(dyn Debug + Sync), call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        self.call(call).await
    }
}

crate::wrap_forge!(Timely);
