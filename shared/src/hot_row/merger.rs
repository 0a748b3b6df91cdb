//! Accepts operations on any number of rows; each row has its own groups.

use std::sync::Arc;
use std::sync::atomic::AtomicBool;
use std::time::Instant;

use super::groups::{Drawn, Groups, Limits, Unanswered, Work};
use super::merge::{HotRow, Merge, Operations};
use super::rows::Rows;
use crate::error::StoreError;
use crate::store::Store;

/// How operations on one row are merged.
#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub enum Mode {
    /// Each operation has its own transaction.
    Off,
    /// The operations of one process are merged in groups.
    #[default]
    Auto,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq, Default)]
pub struct Merging {
    pub mode: Mode,
    pub limits: Limits,
}

/// Merges operations on popular rows, each in the groups of its row.
pub struct Merger<R: HotRow> {
    store: Store,
    merging: Merging,
    rows: Rows<Lane<R>>,
}

impl<R: HotRow> Clone for Merger<R> {
    fn clone(&self) -> Self {
        Self { store: self.store.clone(), merging: self.merging, rows: self.rows.clone() }
    }
}

impl<R: HotRow> Merger<R> {
    pub fn new(store: Store, merging: Merging) -> Self {
        Self { store, merging, rows: Rows::new(merging.limits) }
    }

    pub fn merging(&self) -> Merging {
        self.merging
    }

    /// Applies one operation to the row, together with the other operations that wait for this row.
    ///
    /// # Errors
    /// Why the operation has no verdict. Whether it was applied is unknown only for [`Unanswered::Unknown`] and for
    /// errors of the store that say so; its id shows the result.
    pub async fn submit(&self, row: R, operation: R::Operation, deadline: Instant) -> Result<R::Verdict, Unanswered<StoreError>> {
        self.groups(row).submit(operation, deadline).await?
    }

    /// Returns when no group of the row is open. A frozen sandbox must not hold its lock.
    pub async fn rest(&self, row: R) {
        self.groups(row).rest().await;
    }

    fn groups(&self, row: R) -> Groups<Lane<R>> {
        self.rows.of(row.key(), || Lane { row, store: self.store.clone(), mode: self.merging.mode })
    }
}

/// The groups' access to one row.
pub struct Lane<R: HotRow> {
    row: R,
    store: Store,
    mode: Mode,
}

/// Result of one operation in a group.
type Answer<V> = Result<V, Unanswered<StoreError>>;

impl<R: HotRow> Work for Lane<R> {
    type Operation = R::Operation;
    type Verdict = Answer<R::Verdict>;
    type Error = StoreError;

    async fn apply(&self, group: &Drawn<Self>) -> Result<Vec<Answer<R::Verdict>>, StoreError> {
        if self.mode != Mode::Off {
            match self.merge(Operations::Drawn(group)).await {
                Ok(Some(verdicts)) => return Ok(verdicts.into_iter().map(Ok).collect()),
                // The group lost every race, or the database refuses one of the operations. Halving the group isolates this operation.
                Ok(None) | Err(StoreError::Refused { .. }) => {}
                Err(error) => return Err(error),
            }
        }
        let operations = group.operations();
        let size = if self.mode == Mode::Off { 1 } else { operations.len().div_ceil(2).max(1) };
        let mut parts: Vec<&[R::Operation]> = operations.chunks(size).rev().collect();
        let mut answers = Vec::with_capacity(operations.len());
        while let Some(part) = parts.pop() {
            let why = match self.merge(Operations::These(part)).await {
                Ok(Some(verdicts)) => {
                    answers.extend(verdicts.into_iter().map(Ok));
                    continue;
                }
                Ok(None) => None,
                Err(error) => Some(Arc::new(error)),
            };
            if part.len() > 1 && why.as_ref().is_none_or(|why| matches!(**why, StoreError::Refused { .. })) {
                let (first, second) = part.split_at(part.len() / 2);
                parts.extend([second, first]);
            } else {
                answers.extend(part.iter().map(|_| Err(why.clone().map_or(Unanswered::Lost, Unanswered::Failed))));
            }
        }
        Ok(answers)
    }
}

impl<R: HotRow> Lane<R> {
    async fn merge(&self, operations: Operations<'_, R>) -> Result<Option<Vec<R::Verdict>>, StoreError> {
        let merged = self.store.run(&Merge { row: &self.row, operations, looks_first: AtomicBool::new(false) }).await;
        if let Ok(Some(verdicts)) = &merged
            && verdicts.len() > 1
        {
            tracing::info!(event = "group_merged", unit = R::UNIT, operations = verdicts.len(), others = 0);
        }
        merged
    }
}
