//! The operations of an open guarded transaction.
//!
//! A guarded write that changes too few rows rolls the transaction back. So a write fails if its state has changed (invariant I6).

mod outcome;
mod packets;
mod probe;
mod rehearsal;
mod trip;

use mysql_async::prelude::{FromRow, Queryable};
use mysql_async::{Conn, Error as MysqlError, Params, Row};
use serde::Serialize;
use serde_json::json;

use crate::error::{Failure, StoreError, classify, code, duplicate_key_name};
use crate::json_rows::without_nulls;
pub use crate::packet::Statement;
use crate::packet::{self, statement_name};
pub use outcome::Outcome;
pub(crate) use outcome::outcomes;
pub use probe::{Point, Probe};
pub use trip::{Answers, RowsOf, Trip};

pub(crate) const BEGIN: &str = "START TRANSACTION";
pub(crate) const COMMIT: &str = "COMMIT";

/// A transaction as a value: its input, and the code that applies it.
pub trait Guarded: Sync {
    /// Name in logs, metrics and fault plans.
    const NAME: &'static str;
    const BEGIN: Begin = Begin::Before;
    type Outcome: Outcome;

    fn apply(&self, tx: &mut Tx<'_>) -> impl Future<Output = TxResult<Self::Outcome>> + Send;

    /// The outcome's stable name, for logs, metrics and answers.
    fn outcome_name(outcome: &Self::Outcome) -> &'static str {
        outcome.name()
    }

    /// Replaces [`Guarded::BEGIN`] if the choice depends on the transaction's input.
    fn begin(&self) -> Begin {
        Self::BEGIN
    }
}

/// When the runner sends BEGIN.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Begin {
    /// Before the transaction is applied.
    Before,
    /// Together with the first statement, which saves a round trip before the first lock. It must be safe to repeat that statement.
    WithFirst,
    /// The transaction writes by one statement, which the server commits by itself. Only for a write that may be repeated: after a lost
    /// answer, it is unknown whether the write was committed.
    Never,
}

/// Decides about the transaction's writes.
#[derive(Debug)]
pub enum Decision<T> {
    Commit(T),
    /// Nothing is written: every row of the database stays as it was.
    Refuse(T),
    /// The transaction lost a race inside itself. It is rolled back and run again at once. The outcome is returned only
    /// after the last rerun.
    Rerun(T),
}

/// A transaction's decision with its outcome, or why it has none.
pub type TxResult<T> = Result<Decision<T>, StoreError>;

pub fn commit<T>(outcome: T) -> TxResult<T> {
    Ok(Decision::Commit(outcome))
}

pub fn refuse<T>(outcome: T) -> TxResult<T> {
    Ok(Decision::Refuse(outcome))
}

pub fn rerun<T>(outcome: T) -> TxResult<T> {
    Ok(Decision::Rerun(outcome))
}

/// Result of an INSERT for which a duplicate is an answer.
#[derive(Debug, PartialEq, Eq)]
pub enum Inserted {
    /// With the AUTO_INCREMENT id, or 0 if the table has none.
    New(u64),
    /// The key that already exists.
    Duplicate(String),
}

/// Result of a transaction's last statements.
#[derive(Debug, PartialEq, Eq)]
pub enum Ended {
    /// Committed. The transaction can only return its outcome now.
    Committed,
    /// The key that already exists. The statements after it did not run, and the transaction is still open.
    Duplicate(String),
    /// A row was not as the transaction had read it. The statements after it did not run, as after a duplicate.
    GuardLost,
}

impl Ended {
    /// Commits with `done`. If another transaction was first, this one runs again, and returns `preempted` after its last rerun.
    pub(crate) fn commit_or_rerun<T>(self, done: T, preempted: T) -> TxResult<T> {
        if self == Self::Committed { commit(done) } else { rerun(preempted) }
    }
}

/// How far a transaction has come.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Phase {
    /// BEGIN will be sent together with the first statement.
    NotBegun,
    Open,
    /// A statement that commits may have been sent. If the connection breaks now, it is unknown whether the transaction was committed.
    Committing,
    Committed,
    /// A statement has failed. A duplicate key that is an answer is no failure.
    Failed,
}

/// When a transaction commits.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Commits {
    /// In the packet of [`Tx::end`], or else after its last statement.
    AtEnd,
    /// [`Tx::end`] leaves it open, because the caller writes more after that.
    Later,
    /// The server commits its one statement, without BEGIN and COMMIT.
    ByItself,
}

/// An open transaction. After a failed statement it accepts no further statement: after error 1213 the session would be in autocommit, and
/// after error 1205 the earlier statements would be committed.
pub struct Tx<'c> {
    conn: &'c mut Conn,
    transaction: &'static str,
    resumed: bool,
    phase: Phase,
    pub(crate) commits: Commits,
    statements: u32,
    probe: Option<&'c dyn Probe>,
}

impl<'c> Tx<'c> {
    pub(crate) fn new(conn: &'c mut Conn, transaction: &'static str, begin: Begin, resumed: bool, probe: Option<&'c dyn Probe>) -> Self {
        let (phase, commits) = match begin {
            Begin::Before => (Phase::Open, Commits::AtEnd),
            Begin::WithFirst => (Phase::NotBegun, Commits::AtEnd),
            Begin::Never => (Phase::Committing, Commits::ByItself),
        };
        Self { conn, transaction, resumed, phase, commits, statements: 0, probe }
    }

    /// An earlier COMMIT of this transaction was not answered: its own rows may already exist.
    pub fn is_resumed(&self) -> bool {
        self.resumed
    }

    pub(crate) fn may_have_committed(&self) -> bool {
        matches!(self.phase, Phase::Committing | Phase::Committed)
    }

    /// Whether a transaction must be rolled back.
    pub(crate) fn is_open(&self) -> bool {
        !matches!(self.phase, Phase::NotBegun | Phase::Committed)
    }

    /// Opens the transaction. `true`: it had not begun, so the caller must send BEGIN.
    fn open(&mut self) -> bool {
        let must_begin = self.phase == Phase::NotBegun;
        if must_begin {
            self.phase = Phase::Open;
        }
        must_begin
    }

    pub(crate) fn statements(&self) -> u32 {
        self.statements
    }

    fn check_open(&self) -> Result<(), StoreError> {
        if self.phase == Phase::Failed || self.phase == Phase::Committed {
            return Err(StoreError::corrupt(format!(
                "the transaction {} went on after a failed statement or its COMMIT",
                self.transaction
            )));
        }
        Ok(())
    }

    /// The text to run: `sql` itself, unless a test replaces it.
    async fn reach(&mut self, sql: &'static str) -> Result<&'static str, StoreError> {
        self.check_open()?;
        self.statements += 1;
        if self.commits == Commits::ByItself && self.statements > 1 {
            self.phase = Phase::Failed;
            return Err(StoreError::corrupt(format!("the transaction {} runs more than its one statement", self.transaction)));
        }
        let Some(probe) = self.probe else { return Ok(sql) };
        let point = Point::Statement { transaction: self.transaction, n: self.statements, sql };
        probe.reached(point).await.inspect_err(|_| self.phase = Phase::Failed)?;
        Ok(probe.text(sql))
    }

    fn fail(&mut self, sql: &str, error: MysqlError) -> StoreError {
        let is_unknown = self.may_have_committed() && !self.is_refusal(sql, &error);
        self.phase = Phase::Failed;
        match statement_error(self.transaction, sql, error) {
            StoreError::Unreachable(why) if is_unknown => StoreError::CommitUnknown(why),
            error => error,
        }
    }

    /// A server that answers with an error has not reached COMMIT. Only if it ends the session during COMMIT, the result is unknown.
    fn is_refusal(&self, sql: &str, error: &MysqlError) -> bool {
        let MysqlError::Server(server) = error else { return false };
        code::READ_ONLY.contains(&server.code) || (sql != COMMIT && self.commits != Commits::ByItself)
    }

    pub async fn rows<T: FromRow + Send + 'static>(
        &mut self,
        sql: &'static str,
        params: impl Into<Params> + Send,
    ) -> Result<Vec<T>, StoreError> {
        typed(sql, self.read(sql, params.into()).await?)
    }

    async fn read(&mut self, sql: &'static str, params: Params) -> Result<Vec<Row>, StoreError> {
        let sql = self.reach(sql).await?;
        if !self.open() {
            let answer = self.conn.exec(sql, without_nulls(sql, params)).await;
            return answer.map_err(|error| self.fail(sql, error));
        }

        let first = packet::text((sql, params))?;
        let sent = packet::run(self.conn, &[BEGIN.to_owned(), first]).await;
        let answer = sent.map_err(|(_, error)| self.fail(sql, error))?.pop();
        answer.map(|answer| answer.rows).ok_or_else(|| StoreError::corrupt(format!("{} has no answer", statement_name(sql))))
    }

    pub async fn first<T: FromRow + Send + 'static>(
        &mut self,
        sql: &'static str,
        params: impl Into<Params> + Send,
    ) -> Result<Option<T>, StoreError> {
        Ok(self.rows(sql, params).await?.into_iter().next())
    }

    /// Whether the read finds a row.
    pub(crate) async fn exists(&mut self, sql: &'static str, params: impl Into<Params> + Send) -> Result<bool, StoreError> {
        Ok(!self.read(sql, params.into()).await?.is_empty())
    }

    /// A guarded write. Returns the number of rows that the guard allowed to change. Every such statement raises `version`, so every row
    /// that matches is changed.
    pub async fn write(&mut self, sql: &'static str, params: impl Into<Params> + Send) -> Result<u64, StoreError> {
        let answer = self.execute(sql, params.into()).await?;
        answer.map(|()| self.conn.affected_rows()).map_err(|error| self.fail(sql, error))
    }

    /// The inner result is the server's answer: the caller decides whether an error ends the transaction.
    async fn execute(&mut self, sql: &'static str, params: Params) -> Result<Result<(), MysqlError>, StoreError> {
        let sql = self.reach(sql).await?;
        if self.open() {
            self.conn.query_drop(BEGIN).await.map_err(|error| self.fail(sql, error))?;
        }
        Ok(self.conn.exec_drop(sql, without_nulls(sql, params)).await)
    }

    /// A guarded write that must change exactly `expected` rows; anything else is corruption.
    pub async fn write_exactly(&mut self, expected: usize, sql: &'static str, params: impl Into<Params> + Send) -> Result<(), StoreError> {
        let changed = self.write(sql, params).await?;
        if changed == expected as u64 {
            return Ok(());
        }
        Err(StoreError::corrupt(format!("{} of {} changed {changed} rows instead of {expected}", statement_name(sql), self.transaction)))
    }

    /// A write whose only parameter is this list. An empty list needs no statement.
    pub(crate) async fn write_list(&mut self, sql: &'static str, items: &[impl Serialize + Sync]) -> Result<u64, StoreError> {
        if items.is_empty() { Ok(0) } else { self.write(sql, (json!(items).to_string(),)).await }
    }

    /// Inserts an audit record. A duplicate key means that it is recorded already.
    pub(crate) async fn record_once(&mut self, sql: &'static str, params: impl Into<Params> + Send) -> Result<(), StoreError> {
        self.insert_new(sql, params).await.map(drop)
    }

    /// An INSERT for which a duplicate key is an answer. The transaction continues after it.
    pub async fn insert_new(&mut self, sql: &'static str, params: impl Into<Params> + Send) -> Result<Inserted, StoreError> {
        match self.execute(sql, params.into()).await? {
            Ok(()) => Ok(Inserted::New(self.conn.last_insert_id().unwrap_or(0))),
            Err(MysqlError::Server(server)) if server.code == code::DUPLICATE_KEY => {
                Ok(Inserted::Duplicate(duplicate_key_name(&server.message).to_owned()))
            }
            Err(error) => Err(self.fail(sql, error)),
        }
    }
}

pub(crate) fn statement_error(transaction: &'static str, sql: &str, error: MysqlError) -> StoreError {
    match classify(&error) {
        Failure::Undone(code) => StoreError::Undone { code },
        Failure::LockWait => StoreError::LockWait,
        Failure::DiskFull => StoreError::DiskFull(error),
        Failure::Connection | Failure::NoConnection => StoreError::Unreachable(error),
        Failure::Other => StoreError::Refused { transaction, statement: statement_name(sql).to_owned(), source: error },
    }
}

/// Converts rows to values. The driver's own conversion panics on an unexpected NULL; this one returns an error.
pub(crate) fn typed<T: FromRow>(sql: &str, rows: Vec<Row>) -> Result<Vec<T>, StoreError> {
    let mut values = Vec::with_capacity(rows.len());
    for row in rows {
        values.push(T::from_row_opt(row).map_err(|_| of_another_form(sql))?);
    }
    Ok(values)
}

fn of_another_form(sql: &str) -> StoreError {
    StoreError::corrupt(format!("{} read a row of another form than the code expects", statement_name(sql)))
}
