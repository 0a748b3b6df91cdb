//! The logins that a person probably has, although nobody has linked them.

use std::collections::BTreeSet;

use model::decide::access::likeness::Likeness;
use model::decide::access::typed_name::{is_similar, meant};
use model::ids::SubjectId;

use crate::error::StoreError;
use crate::read::access::accesses::unended;
use crate::read::persons::names_of;
use crate::read::standing::principal_of;
use crate::sql::sql;
use crate::store::Store;

const READ_OF_ACCOUNTS: &str = "/* logins.read_of_accounts */ SELECT principal, login FROM sign_in_account WHERE person = ?";

/// An account without a stored login is tried with the start of its address.
const LIST_UNLINKED: &str = sql!(
    "/* logins.list_unlinked */ SELECT account.person, spelling.spelled FROM ( \
        SELECT person, SUBSTRING_INDEX(COALESCE(login, person), '@', 1) AS login FROM sign_in_account FORCE INDEX (PRIMARY) \
        WHERE person > ? AND is_current = 1 ORDER BY person LIMIT ?) AS account \
    STRAIGHT_JOIN spelling FORCE INDEX (PRIMARY) ON spelling.kind = {Spelling::Subject} AND spelling.folded = account.login \
    WHERE account.login <> account.person AND (SELECT 1 FROM person_name WHERE name = account.login) IS NULL \
        AND (SELECT 1 FROM binding FORCE INDEX (PRIMARY) WHERE subject_id = spelling.spelled AND status = {AccessStatus::Active} LIMIT 1)"
);

const LIST_LINKED: &str = "/* logins.list_linked */ SELECT spelled, person FROM person_name FORCE INDEX (PRIMARY) WHERE name > ?";

const LIST_SUBJECTS: &str =
    sql!("/* logins.list_subjects */ SELECT spelled FROM spelling FORCE INDEX (PRIMARY) WHERE kind = {Spelling::Subject} AND twin = 0");

/// Names that [`similar`] returns.
pub const SIMILAR_MAX: usize = 10;
/// Accounts that [`unlinked`] looks at.
const ACCOUNTS_MAX: u32 = 10_000;

/// `names`: all names of one person.
pub async fn likeness(store: &Store, names: &[SubjectId]) -> Result<Likeness, StoreError> {
    let mut logins = Vec::new();
    for name in names {
        for (principal, login) in store.rows::<(String, Option<String>)>(READ_OF_ACCOUNTS, (name.folded(),)).await? {
            logins.push(principal);
            logins.extend(login);
        }
    }
    Ok(Likeness::of(names, &logins))
}

/// Whether Muster knows whose login this is: an account has it, or it is linked to an address.
pub async fn has_owner(store: &Store, login: &SubjectId) -> Result<bool, StoreError> {
    let names = names_of(store, login).await?;
    let has_address = names.iter().skip(1).any(|name| name.as_str().contains('@'));
    Ok(has_address || principal_of(store, login).await?.is_some())
}

/// Persons who have signed in, each with a login that has an access and no link.
pub async fn unlinked(store: &Store) -> Result<Vec<(String, String)>, StoreError> {
    store.rows(LIST_UNLINKED, ("", ACCOUNTS_MAX)).await
}

/// A linked name such as `@owl42`, whose login is not linked to the same person. Release 0.3.0 has stored names as they were typed.
#[derive(Debug)]
pub struct TypedLink {
    pub typed: SubjectId,
    pub login: SubjectId,
    /// The folded main name.
    pub person: String,
}

pub async fn typed_links(store: &Store) -> Result<Vec<TypedLink>, StoreError> {
    let rows: Vec<(SubjectId, String)> = store.rows(LIST_LINKED, ("",)).await?;
    let linked: BTreeSet<(String, &String)> = rows.iter().map(|(name, person)| (name.folded(), person)).collect();
    let mut found = Vec::new();
    for (typed, person) in &rows {
        let missing = meant(typed.as_str()).into_iter().filter(|login| !linked.contains(&(login.folded(), person)));
        found.extend(missing.map(|login| TypedLink { typed: typed.clone(), login, person: person.clone() }));
    }
    Ok(found)
}

/// The names that are similar to this one, and whose persons have an access. `except` has folded names.
pub async fn similar(store: &Store, typed: &SubjectId, except: &BTreeSet<String>) -> Result<Vec<SubjectId>, StoreError> {
    let mut names: BTreeSet<SubjectId> = store.rows::<SubjectId>(LIST_SUBJECTS, ()).await?.into_iter().collect();
    names.extend(store.rows::<(SubjectId, String)>(LIST_LINKED, ("",)).await?.into_iter().map(|(name, _)| name));
    names.retain(|name| is_similar(typed.as_str(), name.as_str()) && !except.contains(&name.folded()));
    let mut found = Vec::new();
    for name in names {
        if found.len() < SIMILAR_MAX && !unended(store, &name).await?.is_empty() {
            found.push(name);
        }
    }
    Ok(found)
}
