//! Statements that share a round trip. Each read returns a handle with the type of its rows, so no caller counts answers.

use std::marker::PhantomData;

use mysql_async::prelude::FromRow;
use mysql_async::{Params, Row};

use super::typed;
use crate::error::StoreError;
use crate::packet::{Statement, statement_name};
use crate::store::Store;

/// The server runs the statements in the order in which they were added.
#[derive(Default)]
pub struct Trip {
    pub(super) statements: Vec<Statement>,
}

/// The handle of one read. [`Answers::take`] exchanges it for the rows.
#[must_use]
pub struct RowsOf<T> {
    position: usize,
    sql: &'static str,
    row: PhantomData<fn() -> T>,
}

/// The rows of each statement of a trip, with its text.
pub struct Answers(Vec<(&'static str, Vec<Row>)>);

impl Trip {
    pub fn read<T>(&mut self, sql: &'static str, params: impl Into<Params>) -> RowsOf<T> {
        let position = self.statements.len();
        self.statements.push((sql, params.into()));
        RowsOf { position, sql, row: PhantomData }
    }

    pub(crate) fn write(&mut self, statement: Statement) {
        self.statements.push(statement);
    }

    /// For a reader without a transaction. Each read makes its own trip.
    pub(crate) async fn read_one_by_one(self, store: &Store) -> Result<Answers, StoreError> {
        let mut answers = Vec::new();
        for (sql, params) in self.statements {
            answers.push((sql, store.rows::<Row>(sql, params).await?));
        }
        Ok(Answers(answers))
    }
}

impl Answers {
    pub(super) fn new(answers: impl Iterator<Item = (&'static str, Vec<Row>)>) -> Self {
        Self(answers.collect())
    }

    /// # Errors
    /// If the read has no answer here, or a row has another form.
    pub fn take<T: FromRow>(&mut self, RowsOf { position, sql, .. }: RowsOf<T>) -> Result<Vec<T>, StoreError> {
        match self.0.get_mut(position) {
            Some((answered, rows)) if *answered == sql => typed(sql, std::mem::take(rows)),
            _ => Err(StoreError::corrupt(format!("the packet has no answer to {}", statement_name(sql)))),
        }
    }

    /// No rows if the read was left out, because it had nothing to ask for.
    pub(crate) fn take_if_asked<T: FromRow>(&mut self, read: Option<RowsOf<T>>) -> Result<Vec<T>, StoreError> {
        read.map_or(Ok(Vec::new()), |read| self.take(read))
    }

    /// Whether the read has found a row.
    pub(crate) fn exists(&mut self, read: RowsOf<Row>) -> Result<bool, StoreError> {
        Ok(!self.take(read)?.is_empty())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const FIRST: &str = "/* test.first */ SELECT 1";
    const SECOND: &str = "/* test.second */ SELECT 2";

    #[test]
    fn a_missing_answer_is_an_error_and_an_empty_one_is_not() {
        let mut trip = Trip::default();
        let first = trip.read::<u8>(FIRST, ());
        let second = trip.read::<u8>(SECOND, ());
        let of_other_trip = Trip::default().read::<u8>(SECOND, ());

        let mut answers = Answers(vec![(FIRST, Vec::new())]);
        assert!(answers.take(first).is_ok_and(|rows| rows.is_empty()));
        assert!(answers.take(second).is_err());
        assert!(answers.take(of_other_trip).is_err());
    }
}
