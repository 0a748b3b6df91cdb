//! The tasks that a stopping server waits for.
//!
//! Interrupted work keeps its lease on an effect of the outbox. Its batch then waits until that lease has expired.

use std::time::Duration;

use tokio::sync::watch;
use tokio::task::JoinHandle;
use tokio::time::timeout;

#[derive(Clone, Default)]
pub struct Tasks {
    /// Each running task has a receiver.
    is_stopping: watch::Sender<bool>,
}

impl Tasks {
    pub fn spawn<T: Send + 'static>(&self, work: impl Future<Output = T> + Send + 'static) -> JoinHandle<T> {
        let running = self.is_stopping.subscribe();
        let work = Box::pin(work);
        tokio::spawn(async move {
            let result = work.await;
            drop(running);
            result
        })
    }

    /// Waits for the next piece of work. Returns `None` as soon as the server stops, also if that piece is ready.
    pub async fn unless_stopping<T>(&self, next: impl Future<Output = T>) -> Option<T> {
        tokio::select! {
            biased;
            () = self.stopping() => None,
            found = next => Some(found),
        }
    }

    pub async fn stopping(&self) {
        let _ = self.is_stopping.subscribe().wait_for(|is_stopping| *is_stopping).await;
    }

    /// Tells the tasks to begin no new work. Returns whether all have ended within the limit.
    pub async fn stop(&self, limit: Duration) -> bool {
        self.is_stopping.send_replace(true);
        timeout(limit, self.is_stopping.closed()).await.is_ok()
    }
}
