//! Replaces the name in some rows. [`TablePosition`] says where the next rows begin, so a history of any length is done in parts.
//!
//! A row without the name does not change. So a part can be repeated, for example after a crash.
//!
//! Guards: the name is still marked with this pseudonym; each row is as it was read.
//! Refusals: `Over`.
//! Locks, in house order: the name (shared), then the rows of one table, or of a few accesses.

use std::sync::Arc;

use model::decide::operate::forgotten::Forgotten;
use model::decide::operate::tally::Tally;
use model::ids::{OperationId, ProposalId};

use super::tables::TABLES;
use super::{accesses, contents, keys, proposals, revoke_keys, tables};
use crate::packet::Statement;
use crate::sql::{require, sql};
use crate::tx::{Begin, Guarded, Tx, TxResult, outcomes, refuse};

/// Parts before those of [`TABLES`], in their order. Proposals come first, so that no approval adds a request after its table is done.
const PARTS: [&str; 5] = ["proposal", "binding", "idempotency_record", "operation_content", "revoke_key"];

/// A position in a table: the rows up to `after`, in the order of the table's key, are done.
#[derive(Debug, Clone, PartialEq, Eq, Default)]
pub struct TablePosition {
    part: usize,
    pub(super) after: Option<String>,
}

impl TablePosition {
    /// Reads what [`std::fmt::Display`] writes: `TABLE` or `TABLE KEY`.
    pub fn parse(text: &str) -> Option<Self> {
        let (table, after) = text.split_once(' ').map_or((text, None), |(table, after)| (table, Some(after.to_owned())));
        let part = Self::names().position(|name| name == table)?;
        Some(Self { part, after })
    }

    fn names() -> impl Iterator<Item = &'static str> {
        PARTS.into_iter().chain(TABLES.iter().map(|table| table.name))
    }

    /// The next rows of this table, or the next table; `None` after the last table.
    fn next(&self, after: Option<String>) -> Option<Self> {
        match after {
            Some(_) => Some(Self { part: self.part, after }),
            None => (self.part + 1 < Self::names().count()).then_some(Self { part: self.part + 1, after: None }),
        }
    }
}

impl std::fmt::Display for TablePosition {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        let table = Self::names().nth(self.part).unwrap_or_default();
        match &self.after {
            Some(after) => write!(f, "{table} {after}"),
            None => f.write_str(table),
        }
    }
}

#[derive(Debug, Clone)]
pub struct ForgetRows {
    pub person: Arc<Forgotten>,
    pub place: TablePosition,
    /// Counts the rows and changes none.
    pub dry_run: bool,
}

outcomes! {
    pub enum ForgetRowsOutcome {
        Done(Part) = "done",
        /// The name is not marked, because another call has ended the forgetting.
        Over = "over",
        /// Other transactions changed the rows at each attempt.
        Preempted = "preempted",
    }
}

/// The result of one part.
#[derive(Debug, Clone, Default, PartialEq, Eq)]
pub struct Part {
    pub tally: Tally,
    /// Requests for other persons with the name in their contents. The contents stay until the access ends, because its revoke needs them.
    pub kept: Vec<OperationId>,
    /// Open proposals with the name. If there are any, nothing was written: the caller ends them, and repeats this part.
    pub open_proposals: Vec<ProposalId>,
    pub next: Option<TablePosition>,
}

/// The writes of a part, and the rows that they change.
#[derive(Default)]
pub(super) struct Rewrites {
    pub tally: Tally,
    pub kept: Vec<OperationId>,
    pub open_proposals: Vec<ProposalId>,
    pub writes: Vec<Statement>,
    /// The last key that was read; `None`: there are no more rows.
    pub after: Option<String>,
}

const READ_MARK: &str = sql!(
    "/* forget.read_mark */ \
    SELECT 1 FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND folded = ? AND twin = 0 AND forgotten_as = ?"
);

/// Locks the name. A call that ends the forgetting waits for this lock, so no row of a new person with this name is changed.
const EXPECT_MARK: &str = sql!(
    "/* forget.expect_mark */ SELECT ",
    require!("COUNT(*) = 1"),
    " FROM spelling FORCE INDEX (PRIMARY) \
    WHERE kind = {Spelling::Subject} AND folded = ? AND twin = 0 AND forgotten_as = ? LOCK IN SHARE MODE"
);

impl Guarded for ForgetRows {
    const NAME: &'static str = "forget_rows";
    const BEGIN: Begin = Begin::WithFirst;
    type Outcome = ForgetRowsOutcome;

    async fn apply(&self, tx: &mut Tx<'_>) -> TxResult<ForgetRowsOutcome> {
        let mark = (self.person.name(), self.person.pseudonym());
        if !self.dry_run && tx.look_one::<u8>(READ_MARK, mark).await?.is_empty() {
            return refuse(ForgetRowsOutcome::Over);
        }
        let after = self.place.after.as_deref();
        let found = match self.place.part {
            0 => proposals::find(tx, &self.person, after).await?,
            1 => accesses::find(tx, &self.person, after).await?,
            2 => keys::find(tx, &self.person, after).await?,
            3 => contents::find(tx, &self.person, after).await?,
            4 => revoke_keys::find(tx, &self.person, after).await?,
            part => tables::find(tx, &self.person, &TABLES[part - PARTS.len()], after).await?,
        };
        let next = self.place.next(found.after);
        let done = ForgetRowsOutcome::Done(Part { tally: found.tally, kept: found.kept, open_proposals: found.open_proposals, next });
        if self.dry_run || found.writes.is_empty() {
            return refuse(done);
        }
        let writes = std::iter::once((EXPECT_MARK, mark.into())).chain(found.writes).collect();
        tx.end(writes).await?.commit_or_rerun(done, ForgetRowsOutcome::Preempted)
    }

    fn outcome_name(outcome: &ForgetRowsOutcome) -> &'static str {
        match outcome {
            ForgetRowsOutcome::Done(part) if part.tally.rows.is_empty() => "nothing_found",
            other => other.name(),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_saved_position_is_read_back_unchanged() {
        let mut place = Some(TablePosition::default());
        let mut count = 0;
        while let Some(here) = place {
            let within = here.next(Some("a key".to_owned())).expect("the same table");
            assert_eq!(
                (TablePosition::parse(&here.to_string()), TablePosition::parse(&within.to_string())),
                (Some(here.clone()), Some(within))
            );
            place = here.next(None);
            count += 1;
        }
        assert_eq!(count, PARTS.len() + TABLES.len());
        assert_eq!(TablePosition::parse("target x"), None);
    }
}
