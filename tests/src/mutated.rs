//! Replaces the text of one statement: a guard is removed, or an order is reversed.

use std::sync::{Arc, OnceLock};

use local::mutants::{self, MutantSite};
use shared::tx::{Point, Probe};

use crate::probes::{Reached, name_of};

/// Sends another text to the database for one statement, in every transaction of a store.
pub struct Mutated {
    inner: Option<Arc<dyn Probe>>,
    change: Change,
    /// Created once, because the driver caches a statement by its text.
    text: OnceLock<&'static str>,
}

/// Change of a statement's text.
#[derive(Debug, Clone)]
pub struct Change {
    pub statement: String,
    pub text: String,
    pub replacement: String,
}

impl Change {
    /// # Panics
    /// When the statement does not contain the text exactly once.
    pub fn of(&self, sql: &str) -> String {
        assert_eq!(sql.matches(&self.text).count(), 1, "{:?} does not stand once in {sql}", self.text);
        sql.replace(&self.text, &self.replacement)
    }
}

impl Mutated {
    /// `Mutated::statement("claim.lock_free_gate", " FOR UPDATE SKIP LOCKED", "")`.
    pub fn statement(name: &str, text: &str, replacement: &str) -> Arc<Self> {
        Self::around(None, Change { statement: name.to_owned(), text: text.to_owned(), replacement: replacement.to_owned() })
    }

    /// The change, together with another probe of the store.
    pub fn around(inner: Option<Arc<dyn Probe>>, change: Change) -> Arc<Self> {
        Arc::new(Self { inner, change, text: OnceLock::new() })
    }
}

impl Probe for Mutated {
    fn reached<'a>(&'a self, point: Point<'a>) -> Reached<'a> {
        match &self.inner {
            Some(inner) => inner.reached(point),
            None => Box::pin(async { Ok(()) }),
        }
    }

    fn text(&self, sql: &'static str) -> &'static str {
        let sql = self.inner.as_ref().map_or(sql, |inner| inner.text(sql));
        if name_of(sql) != self.change.statement {
            return sql;
        }
        self.text.get_or_init(|| Box::leak(self.change.of(sql).into_boxed_str()))
    }

    fn is_stepwise(&self) -> bool {
        self.inner.as_ref().is_some_and(|inner| inner.is_stepwise())
    }
}

/// The mutant of SQL for this run of the tests, if there is one.
///
/// # Panics
/// When it names an unknown mutant.
pub fn chosen() -> Option<Change> {
    static CHOSEN: OnceLock<Option<Change>> = OnceLock::new();
    CHOSEN
        .get_or_init(|| {
            let id = local::environment::variable(mutants::VARIABLE)?;
            let all = mutants::all().expect("the list of mutants is of its form");
            let mutant = all.into_iter().find(|one| one.id == id).unwrap_or_else(|| panic!("there is no mutant {id}"));
            match mutant.place() {
                MutantSite::Statement(statement) => {
                    Some(Change { statement: statement.to_owned(), text: mutant.text.clone(), replacement: mutant.replacement.clone() })
                }
                // A mutant of Rust is already part of this program.
                MutantSite::File { .. } => None,
            }
        })
        .clone()
}
