//! Finds a request whose rendering ends the process, for example because it fills the memory.
//!
//! A process cannot store its own death. So after a lost attempt, the next one stores a death in advance, and takes it back whenever it
//! waits for the forge. A process that is killed for another reason is almost always waiting, so its death does not count.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::sync::Arc;
use std::sync::atomic::{AtomicUsize, Ordering};
use std::time::Duration;

use model::codes::ROUND_DIED;
use model::ids::BatchId;
use shared::BoxFuture;
use shared::read::settle::batch::Batch;
use shared::read::settle::deaths::{Deaths, deaths};
use shared::store::Store;
use shared::transactions::deliveries::{Delivery, LeaseToken};
use shared::transactions::settle::block::Block;
use shared::transactions::settle::note_look::{Found, NoteLook};
use tokio::sync::{Mutex, MutexGuard};

use super::{Effected, Performed, Relay};
use crate::forge::*;

/// A single request becomes FAILED, so it needs more deaths than smaller batches do, which blame nobody.
const DEATHS_ALONE: u32 = 2;
const DEATHS_TOGETHER: u32 = 1;
/// A call of the forge can end the process too, by the size of its answer. The cause is then not sure, so these limits blame nobody.
const LOST_PASSES_ALONE: u64 = 10;
const LOST_PASSES_TOGETHER: u64 = 4;
/// After this time, the rendering goes on without the note.
const NOTE_LIMIT: Duration = Duration::from_secs(10);

/// Only one batch of a process has a death in advance. Otherwise the request of one partition would be blamed for that of another.
static TURN: Mutex<()> = Mutex::const_new(());

impl Relay {
    /// As [`Self::open`]. It fails the batch instead, if its rendering has ended the process too often.
    pub(super) async fn open_unless_deadly(&self, batch: Batch, delivery: &Delivery, token: LeaseToken) -> Effected {
        if !delivery.was_abandoned || !batch.may_proceed() {
            return Box::pin(self.open(batch, delivery, token)).await;
        }

        let Deaths { count, members } = deaths(&self.store, batch.id).await?;
        let why = "the process ended several times while it rendered the batch; check its log and its limit of memory";
        let is_deadly =
            if members == 1 { count >= DEATHS_ALONE } else { count >= DEATHS_TOGETHER || delivery.lost_passes >= LOST_PASSES_TOGETHER };
        if is_deadly {
            self.blame_content(&batch, ROUND_DIED, why).await?;
            return Ok(Performed::Done);
        }
        if delivery.lost_passes >= LOST_PASSES_ALONE {
            let _ = self.store.run(&Block { batch: batch.id, code: ROUND_DIED.into(), message: why.into() }).await?;
            return Ok(Performed::Done);
        }

        let watched = Arc::new(Watched {
            forge: Arc::clone(&self.forge),
            store: self.store.clone(),
            batch: batch.id,
            earlier_deaths: count,
            calls: AtomicUsize::new(0),
            turn: Mutex::new(None),
        });
        watched.update().await;
        let relay = Self { forge: watched.clone(), ..self.clone() };
        let opened = Box::pin(relay.open(batch, delivery, token)).await;
        // Only deaths in a row count.
        watched.note(0).await;
        opened
    }
}

/// A forge that stores one more death of its batch while none of its calls is open.
struct Watched {
    forge: Arc<dyn Forge>,
    store: Store,
    batch: BatchId,
    earlier_deaths: u32,
    calls: AtomicUsize,
    /// Has the turn while the death is stored.
    turn: Mutex<Option<MutexGuard<'static, ()>>>,
}

/// Also counts the end of a call that its caller gives up.
struct OpenCall<'w>(&'w AtomicUsize);

impl Drop for OpenCall<'_> {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::SeqCst);
    }
}

impl Watched {
    async fn note(&self, deaths: u32) {
        if let Err(error) = self.store.run(&NoteLook { batch: self.batch, found: Found::Deaths(deaths) }).await {
            tracing::warn!(event = "relay_unavailable", batch = %self.batch, %error);
        }
    }

    /// Stores the death or takes it back, as the number of open calls says.
    async fn update(&self) {
        let updated = async {
            let mut turn = self.turn.lock().await;
            let is_waiting = self.calls.load(Ordering::SeqCst) > 0;
            if is_waiting && turn.is_some() {
                self.note(self.earlier_deaths).await;
                *turn = None;
            } else if !is_waiting && turn.is_none() {
                *turn = Some(TURN.lock().await);
                self.note(self.earlier_deaths + 1).await;
            }
        };
        let _ = tokio::time::timeout(NOTE_LIMIT, Box::pin(updated)).await;
    }

    fn interrupted(&self) {
        self.forge.note_interruption();
    }

    async fn call<T>(&self, call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        self.calls.fetch_add(1, Ordering::SeqCst);
        let open = OpenCall(&self.calls);
        self.update().await;

        let answer = call.await;
        drop(open);
        self.update().await;
        answer
    }

    async fn read_commits<T>(&self, _: &str, _: &[&str], _: &(dyn Debug + Sync), call: BoxFuture<'_, ForgeResult<T>>) -> ForgeResult<T> {
        self.call(call).await
    }
}

crate::wrap_forge!(Watched);
