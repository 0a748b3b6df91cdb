//! A forge whose calls end with the invocation that makes them.

use std::future::Future;
use std::time::Instant;

use super::{Answer, Features, Forge, ForgeCondition, ForgeError};
use crate::deadline::FORGE_GRACE;

/// Each call has its own limit, but one method may make several calls. Together they could outlast the function,
/// which would then be killed without its answer and its records.
pub struct Timely<'f, F> {
    forge: &'f F,
    until: Instant,
}

impl<'f, F: Forge> Timely<'f, F> {
    pub fn new(forge: &'f F, until: Instant) -> Self {
        Self { forge, until }
    }

    /// The same forge for a share of the time that ends at `stop_at`. A call that began before may take half of this share longer. So a
    /// hanging call takes little time from the next work.
    #[must_use]
    pub fn within(&self, stop_at: Instant) -> Self {
        let grace = stop_at.saturating_duration_since(Instant::now()) / 2;
        Self { forge: self.forge, until: self.until.min(stop_at + grace.min(FORGE_GRACE)) }
    }

    async fn in_time<T>(&self, call: impl Future<Output = Answer<T>>) -> Answer<T> {
        let late = || ForgeError::Unreachable { detail: "there was no answer before the function's time limit".into() };
        if Instant::now() >= self.until {
            return Err(late());
        }
        // Boxed, because the states of a whole invocation nest too deeply for the compiler to lay them out as one value.
        tokio::time::timeout_at(self.until.into(), Box::pin(call)).await.unwrap_or_else(|_| Err(late()))
    }
}

macro_rules! in_time {
    ($timely:ident, $($call:tt)+) => {
        $timely.in_time($timely.forge.$($call)+).await
    };
}

impl<F: Forge> Forge for Timely<'_, F> {
    fn features(&self) -> Features {
        self.forge.features()
    }

    fn place(&self) -> &str {
        self.forge.place()
    }

    fn condition(&self) -> ForgeCondition {
        self.forge.condition()
    }

    fn heed(&self, condition: &ForgeCondition) {
        self.forge.heed(condition);
    }

    crate::forward_forge_calls!(in_time);
}
