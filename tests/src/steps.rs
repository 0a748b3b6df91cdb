//! A transaction of single statements, for tests of the runner.

use shared::tx::{Begin, Ended, Inserted};
use shared::{Decision, Guarded, StoreError, Tx, commit, refuse};

/// One statement of a [`Steps`] transaction.
#[derive(Debug, Clone, Copy)]
pub enum Step {
    /// Must change exactly one row.
    Write(&'static str),
    /// Inserts a row. A duplicate is an outcome, not an error.
    InsertNew(&'static str),
    /// As `InsertNew`, but without BEGIN and COMMIT. It must be the only step.
    Alone(&'static str),
    /// Reads a number; a NULL is corruption.
    Read(&'static str),
    /// Ignores the statement's error, which no transaction may do.
    Swallow(&'static str),
    Refuse,
    /// Sends these statements in one packet with COMMIT. BEGIN is then sent with the first step.
    End(&'static [&'static str]),
}

/// Runs its steps in order and commits; the outcome has one word for each step.
#[derive(Debug, Clone)]
pub struct Steps(pub Vec<Step>);

impl Guarded for Steps {
    const NAME: &'static str = "steps";
    type Outcome = Vec<String>;

    fn begin(&self) -> Begin {
        let begin = |step: &Step| match step {
            Step::Alone(_) => Some(Begin::Never),
            Step::End(_) => Some(Begin::WithFirst),
            _ => None,
        };
        self.0.iter().find_map(begin).unwrap_or(Begin::Before)
    }

    async fn apply(&self, tx: &mut Tx<'_>) -> Result<Decision<Vec<String>>, StoreError> {
        let mut answers = Vec::new();
        for step in &self.0 {
            answers.push(match *step {
                Step::Write(sql) => tx.write_exactly(1, sql, ()).await.map(|()| "written".to_owned())?,
                Step::InsertNew(sql) | Step::Alone(sql) => match tx.insert_new(sql, ()).await? {
                    Inserted::New(_) => "new".to_owned(),
                    Inserted::Duplicate(key) => format!("duplicate of {key}"),
                },
                Step::Read(sql) => tx.first::<(i64,)>(sql, ()).await?.map_or("nothing".to_owned(), |(number,)| number.to_string()),
                Step::Swallow(sql) => tx.write(sql, ()).await.map_or_else(|error| error.to_string(), |_| "written".to_owned()),
                Step::Refuse => return refuse(answers),
                Step::End(last) => match tx.end(last.iter().map(|sql| (*sql, ().into())).collect()).await? {
                    Ended::Committed => "committed".to_owned(),
                    Ended::Duplicate(key) => format!("duplicate of {key}"),
                    Ended::GuardLost => "a guard lost".to_owned(),
                },
            });
        }
        commit(answers)
    }

    fn outcome_name(_: &Vec<String>) -> &'static str {
        "any"
    }
}
