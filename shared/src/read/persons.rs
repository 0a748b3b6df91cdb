//! Reads which names belong to one person.
//!
//! A link or its removal takes the lock-out gate alone. So a transaction that holds the gate can check the links by a plain read.

use std::collections::BTreeSet;

use model::ids::SubjectId;
use model::rules::Persons;
use serde_json::{Value, json};

use crate::error::StoreError;
use crate::packet::Statement;
use crate::sql::{require, sql};
use crate::store::Store;
use crate::tx::{RowsOf, Trip, Tx};

/// The folded main name of the person with this name. The argument is a column with a folded name.
macro_rules! person_of {
    ($name:literal) => {
        concat!(
            "COALESCE((SELECT linked.person FROM person_name linked FORCE INDEX (PRIMARY) WHERE linked.name = ",
            $name,
            "), ",
            $name,
            ")"
        )
    };
}

/// Whether two columns with folded names name one person. A guard with it must follow the lock on the lock-out gate.
macro_rules! same_person {
    ($name:literal, $other:literal) => {
        concat!("(", person_of!($name), " = ", person_of!($other), ")")
    };
}

/// Whether the account behind a row of `decision` belongs to the subject: by a name that it has or had, or by its `sub`.
macro_rules! by_subjects_account {
    () => {
        concat!(
            "(EXISTS (SELECT 1 FROM sign_in_account account FORCE INDEX (uk_account_principal) \
                WHERE account.principal = decision.principal AND ",
            same_person!("account.person", "decision.folded_subject"),
            ") OR ",
            same_person!("COALESCE(LOWER(decision.principal), '')", "decision.folded_subject"),
            ")"
        )
    };
}
pub(crate) use {by_subjects_account, person_of, same_person};

const READ_NAMES: &str = sql!(
    "/* persons.read_names */ SELECT other.person, other.spelled FROM JSON_TABLE(?, '$[*]' COLUMNS (name {FOLDED_NAME} PATH '$')) AS asked \
    STRAIGHT_JOIN person_name own FORCE INDEX (PRIMARY) ON own.name = asked.name \
    STRAIGHT_JOIN person_name other FORCE INDEX (idx_name_person) ON other.person = own.person"
);

const EXPECT_READ_LINKS: &str = sql!(
    "/* persons.expect_read_links */ SELECT ",
    require!("COUNT(*) = 0"),
    " FROM JSON_TABLE(?, '$[*]' COLUMNS (name {FOLDED_NAME} PATH '$.name', person {FOLDED_NAME} PATH '$.person')) AS asked \
    WHERE asked.person <> ",
    person_of!("asked.name")
);

/// The folded forms of some names, each once.
#[derive(Debug, Default)]
pub struct AskedNames(BTreeSet<String>);

impl AskedNames {
    pub fn of<'n>(names: impl IntoIterator<Item = &'n str>) -> Self {
        Self(names.into_iter().map(edits::folded).collect())
    }

    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(crate) fn read(&self, trip: &mut Trip) -> RowsOf<NameRow> {
        trip.read(READ_NAMES, (json!(self.0).to_string(),))
    }

    /// Fails if one of these names, or of the names in `persons`, has got or lost a link to another of them since the read.
    pub(crate) fn expect_as_read(&self, persons: &Persons) -> Statement {
        let names: BTreeSet<&str> = self.0.iter().map(String::as_str).chain(persons.linked_names()).collect();
        let read: Value = names.into_iter().map(|name| json!({ "name": name, "person": persons.main_name(name) })).collect();
        (EXPECT_READ_LINKS, (read.to_string(),).into())
    }
}

/// The main name of a person, and one of its names.
pub(crate) type NameRow = (String, SubjectId);

pub(crate) fn add_rows(rows: Vec<NameRow>, persons: &mut Persons) {
    for (main_name, name) in rows {
        persons.add(main_name, name);
    }
}

/// The persons who have these names, with all their names.
pub async fn persons(store: &Store, names: &AskedNames) -> Result<Persons, StoreError> {
    let mut persons = Persons::default();
    if !names.is_empty() {
        add_rows(store.rows(READ_NAMES, (json!(names.0).to_string(),)).await?, &mut persons);
    }
    Ok(persons)
}

/// As [`persons`], and also reads which of the names are locked out. These do not count as approvers.
pub async fn with_lockouts(store: &Store, names: &AskedNames) -> Result<Persons, StoreError> {
    let mut persons = persons(store, names).await?;
    let names: Vec<&str> = names.0.iter().map(String::as_str).collect();
    persons.locked_out = super::standing::locked_out(store, &names).await?;
    Ok(persons)
}

/// As [`persons`], in a transaction.
pub(crate) async fn persons_in(tx: &mut Tx<'_>, names: &AskedNames) -> Result<Persons, StoreError> {
    let mut persons = Persons::default();
    add_persons(tx, names, &mut persons).await?;
    Ok(persons)
}

/// As [`persons_in`], for more names.
pub(crate) async fn add_persons(tx: &mut Tx<'_>, names: &AskedNames, persons: &mut Persons) -> Result<(), StoreError> {
    add_rows(tx.look_one(READ_NAMES, (json!(names.0).to_string(),)).await?, persons);
    Ok(())
}

/// This name, then the other names of the person.
pub async fn names_of(store: &Store, name: &SubjectId) -> Result<Vec<SubjectId>, StoreError> {
    Ok(persons(store, &AskedNames::of([name.as_str()])).await?.names_of(name))
}

/// As [`names_of`], in a transaction.
pub(crate) async fn names_in(tx: &mut Tx<'_>, name: &SubjectId) -> Result<Vec<SubjectId>, StoreError> {
    Ok(persons_in(tx, &AskedNames::of([name.as_str()])).await?.names_of(name))
}
