//! Groups operations that wait in one process for the same row.
//!
//! The first operation starts a leader. Operations that arrive while the leader waits for the row's lock join its group; those that arrive
//! during its commit join the next group. The leader is a separate task, so that a dropped request never cancels a group. It ends when no
//! operation waits.

use std::collections::BTreeMap;
use std::future::{Future, poll_fn};
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::pin::pin;
use std::sync::{Arc, Mutex, MutexGuard, OnceLock, PoisonError};
use std::task::Poll;
use std::time::Instant;

use tokio::sync::{Notify, oneshot};

/// The work for one group: one transaction.
pub trait Work: Send + Sync + 'static {
    type Operation: Send + Sync + 'static;
    type Verdict: Send + 'static;
    type Error: Send + Sync + 'static;

    /// Takes the row's lock, then calls [`Drawn::operations`], and returns one verdict for each operation, in their order, after the
    /// commit. There are no operations if all were withdrawn meanwhile.
    fn apply(&self, group: &Drawn<Self>) -> impl Future<Output = Result<Vec<Self::Verdict>, Self::Error>> + Send;
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct Limits {
    /// Most operations in one group. Their rows are written while the lock is held.
    pub group_max: usize,
    /// Most operations that may wait. Any further operation is refused at once.
    pub waiting_max: usize,
}

impl Default for Limits {
    fn default() -> Self {
        Self { group_max: 1_000, waiting_max: 10_000 }
    }
}

/// Why an operation has no verdict.
#[derive(Debug, thiserror::Error)]
pub enum Unanswered<E> {
    #[error("too many operations wait for this row; nothing was done")]
    Full,
    #[error("the deadline passed before a group took the operation; nothing was done")]
    TooLate,
    /// The same error for the whole group. The error itself says whether the group may have been committed.
    #[error("the operation's group failed")]
    Failed(Arc<E>),
    /// A group took the operation, but gave no verdict in time or panicked. The operation's key shows the result.
    #[error("the operation's outcome is unknown; ask again by its key")]
    Unknown,
    /// In every rerun, other transactions changed the rows that the operation depends on.
    #[error("other transactions changed the same rows during each attempt; nothing was done")]
    Lost,
    /// Never returned. It exists so that programs that name it still compile.
    #[error("the database refused the operation; nothing was done, and the log of the process contains the reason")]
    Expelled,
}

type Answer<W> = Result<<W as Work>::Verdict, Unanswered<<W as Work>::Error>>;

type Verdict<W> = oneshot::Receiver<Answer<W>>;

/// Operations, and the channels for their answers.
type Members<W> = (Vec<<W as Work>::Operation>, Mutex<Vec<oneshot::Sender<Answer<W>>>>);

struct Member<W: Work + ?Sized> {
    operation: W::Operation,
    answer: oneshot::Sender<Answer<W>>,
}

/// The waiting operations. An operation leaves them when a group takes it or when it is withdrawn. One lock guards both, so only one of
/// them happens.
struct Waiting<W: Work + ?Sized> {
    next: u64,
    members: BTreeMap<u64, Member<W>>,
    is_led: bool,
}

struct Inner<W: Work> {
    work: W,
    limits: Limits,
    waiting: Arc<Mutex<Waiting<W>>>,
    resting: Notify,
}

pub struct Groups<W: Work> {
    inner: Arc<Inner<W>>,
}

impl<W: Work> Clone for Groups<W> {
    fn clone(&self) -> Self {
        Self { inner: Arc::clone(&self.inner) }
    }
}

/// The members of one group, drawn at the first call of [`Drawn::operations`].
pub struct Drawn<W: Work + ?Sized> {
    waiting: Arc<Mutex<Waiting<W>>>,
    group_max: usize,
    members: OnceLock<Members<W>>,
}

fn locked<T>(mutex: &Mutex<T>) -> MutexGuard<'_, T> {
    mutex.lock().unwrap_or_else(PoisonError::into_inner)
}

impl<W: Work + ?Sized> Drawn<W> {
    /// Call this only while the row is locked: until then, more operations may join the group. A rerun of the transaction gets the same
    /// operations.
    pub fn operations(&self) -> &[W::Operation] {
        &self.members().0
    }

    /// Number of operations that would be drawn now.
    pub(super) fn waiting(&self) -> usize {
        self.members.get().map_or_else(|| locked(&self.waiting).members.len(), |(operations, _)| operations.len())
    }

    fn members(&self) -> &Members<W> {
        self.members.get_or_init(|| {
            let mut waiting = locked(&self.waiting);
            let mut operations = Vec::new();
            let mut answers = Vec::new();
            while operations.len() < self.group_max.max(1) {
                let Some((_, member)) = waiting.members.pop_first() else { break };
                operations.push(member.operation);
                answers.push(member.answer);
            }
            (operations, Mutex::new(answers))
        })
    }

    /// Sends the result to the members. If the work failed before it drew its group, the group is drawn here, so that its operations also
    /// get an answer.
    fn answer(&self, result: Option<Result<Vec<W::Verdict>, W::Error>>) {
        let answers = std::mem::take(&mut *locked(&self.members().1));
        let results: Vec<Answer<W>> = match result {
            Some(Ok(verdicts)) if verdicts.len() == answers.len() => verdicts.into_iter().map(Ok).collect(),
            Some(Err(error)) => std::iter::repeat_n(Arc::new(error), answers.len()).map(Unanswered::Failed).map(Err).collect(),
            Some(Ok(_)) | None => answers.iter().map(|_| Err(Unanswered::Unknown)).collect(),
        };
        for (answer, result) in answers.into_iter().zip(results) {
            // An error is ignored, because a caller may have stopped waiting. The database contains the verdict.
            let _ = answer.send(result);
        }
    }
}

/// Removes an operation when its future is dropped, unless a group has taken it.
struct Ticket<W: Work> {
    waiting: Arc<Mutex<Waiting<W>>>,
    number: u64,
}

type Enlisted<W> = Result<(Ticket<W>, Verdict<W>), Unanswered<<W as Work>::Error>>;

impl<W: Work> Ticket<W> {
    /// Removes the operation if it still waits, and returns whether it did. No group takes a removed operation.
    fn withdraw(&self) -> bool {
        let member = locked(&self.waiting).members.remove(&self.number);
        member.is_some()
    }

    async fn wait(self, mut verdict: Verdict<W>, deadline: Instant) -> Answer<W> {
        match tokio::time::timeout_at(deadline.into(), &mut verdict).await {
            Ok(answered) => answered.unwrap_or(Err(Unanswered::Unknown)),
            Err(_) if self.withdraw() => Err(Unanswered::TooLate),
            // Its group may have answered between the deadline and this check.
            Err(_) => verdict.try_recv().unwrap_or(Err(Unanswered::Unknown)),
        }
    }
}

impl<W: Work> Drop for Ticket<W> {
    fn drop(&mut self) {
        self.withdraw();
    }
}

impl<W: Work> Groups<W> {
    pub fn new(work: W, limits: Limits) -> Self {
        let waiting = Arc::new(Mutex::new(Waiting { next: 0, members: BTreeMap::new(), is_led: false }));
        Self { inner: Arc::new(Inner { work, limits, waiting, resting: Notify::new() }) }
    }

    /// Waits for the verdict of the group that takes the operation, but not beyond the deadline. Groups take
    /// operations in the order in which they were submitted.
    ///
    /// # Errors
    /// Why the operation has no verdict: see [`Unanswered`].
    pub async fn submit(&self, operation: W::Operation, deadline: Instant) -> Answer<W> {
        let (ticket, verdict) = self.enlist(operation)?;
        ticket.wait(verdict, deadline).await
    }

    fn enlist(&self, operation: W::Operation) -> Enlisted<W> {
        let (answer, verdict) = oneshot::channel();
        let mut waiting = locked(&self.inner.waiting);
        if waiting.members.len() >= self.inner.limits.waiting_max {
            return Err(Unanswered::Full);
        }
        let number = waiting.next;
        waiting.next += 1;
        waiting.members.insert(number, Member { operation, answer });
        let must_lead = !std::mem::replace(&mut waiting.is_led, true);
        drop(waiting);
        if must_lead {
            tokio::spawn(lead(Arc::clone(&self.inner)));
        }
        Ok((Ticket { waiting: Arc::clone(&self.inner.waiting), number }, verdict))
    }

    /// Whether an operation waits or is being applied.
    pub(super) fn is_led(&self) -> bool {
        locked(&self.inner.waiting).is_led
    }

    /// Returns when no group is open. A sandbox that is frozen after its answer must not hold the row's lock.
    pub async fn rest(&self) {
        loop {
            let resting = self.inner.resting.notified();
            tokio::pin!(resting);
            resting.as_mut().enable();
            if !locked(&self.inner.waiting).is_led {
                return;
            }
            resting.await;
        }
    }
}

/// Returns `None` if the work panicked. A panic ends this group only: the leader continues, and the other operations still wait.
async fn caught<T>(working: impl Future<Output = T>) -> Option<T> {
    let mut working = pin!(working);
    poll_fn(|context| match catch_unwind(AssertUnwindSafe(|| working.as_mut().poll(context))) {
        Ok(polled) => polled.map(Some),
        Err(_) => Poll::Ready(None),
    })
    .await
}

/// Runs one group after another while an operation waits.
async fn lead<W: Work>(inner: Arc<Inner<W>>) {
    loop {
        {
            let mut waiting = locked(&inner.waiting);
            if waiting.members.is_empty() {
                waiting.is_led = false;
                inner.resting.notify_waiters();
                return;
            }
        }
        let group = Drawn { waiting: Arc::clone(&inner.waiting), group_max: inner.limits.group_max, members: OnceLock::new() };
        let result = caught(inner.work.apply(&group)).await;
        group.answer(result);
        // The answered callers run first. If they send another operation at once, it joins the next group instead of the one after it.
        tokio::task::yield_now().await;
    }
}

#[cfg(test)]
mod tests;
