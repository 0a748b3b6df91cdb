//! Who is locked out, and which account belongs to a person.

use std::collections::BTreeSet;

use model::ids::{Principal, SubjectId};
use model::rows::FromRow;
use serde::Serialize;
use serde_json::json;

use crate::error::StoreError;
use crate::packet::Statement;
use crate::sql::{require, sql};
use crate::store::Store;
use crate::tx::{RowsOf, Trip, Tx};

/// Why a caller is refused.
pub const LOCKED_OUT: &str = "you were offboarded, and are locked out until another operator runs `muster unlock`";

/// The parties of a list that are locked out. A principal belongs to the person whom it was bound to last, also after that person has got
/// another account.
macro_rules! locked_parties {
    () => {
        concat!(
            " FROM JSON_TABLE(?, '$[*]' COLUMNS (name {FOLDED_NAME} PATH '$.name', principal {FOLDED_NAME} PATH '$.principal')) AS asked \
            STRAIGHT_JOIN lockout FORCE INDEX (PRIMARY) ON lockout.person = COALESCE(asked.name, \
                (SELECT account.person FROM sign_in_account account FORCE INDEX (uk_account_principal) \
                WHERE account.principal = asked.principal ORDER BY account.bound_at DESC LIMIT 1))"
        )
    };
}

const READ_LOCKED: &str = sql!("/* standing.read_locked */ SELECT asked.name, asked.principal", locked_parties!());

pub(crate) const HOLD_GATE: &str = "/* standing.hold_gate */ SELECT version FROM lockout_gate WHERE id = 1 LOCK IN SHARE MODE";

/// A new lock-out waits for the gate, so a plain read is enough.
const EXPECT_NONE_LOCKED: &str = sql!("/* standing.expect_none_locked */ SELECT ", require!("COUNT(*) = 0"), locked_parties!());

const READ_STANDING: &str = sql!(
    "/* standing.read */ SELECT COUNT(*) > 0, EXISTS (SELECT 1 FROM sign_in_account WHERE person = ? AND is_current = 1), \
        (SELECT person FROM sign_in_account WHERE principal = ? AND is_current = 1 AND issuer = ?), \
        (SELECT login FROM sign_in_account WHERE person = ? AND is_current = 1)",
    locked_parties!()
);

const READ_NAMES_OF_ACCOUNT: &str =
    "/* standing.read_names_of_account */ SELECT person FROM sign_in_account FORCE INDEX (uk_account_principal) WHERE principal = ?";

pub(crate) const READ_PRINCIPAL: &str =
    "/* standing.read_principal */ SELECT principal FROM sign_in_account WHERE person = ? AND is_current = 1";

/// A folded name, or the person whom a principal is bound to.
#[derive(Debug, Clone, PartialEq, Eq, PartialOrd, Ord, Serialize, FromRow)]
pub(crate) struct Party {
    name: Option<String>,
    principal: Option<String>,
}

impl Party {
    pub fn named(name: &str) -> Self {
        Self { name: Some(edits::folded(name)), principal: None }
    }

    /// A caller is locked out by its account, its person or its principal. The ARN of an AWS user or session ends with a name.
    pub fn of_caller(principal: &Principal, person: Option<&SubjectId>) -> Vec<Self> {
        let id = principal.as_str();
        let is_personal = id.starts_with("arn:") && (id.contains(":user/") || id.contains(":assumed-role/") && id.matches('/').count() > 1);
        let name_in_arn = if is_personal { id.rsplit('/').next() } else { None };
        let names = [Some(id), person.map(SubjectId::as_str), name_in_arn];
        names.into_iter().flatten().map(Self::named).chain([Self { name: None, principal: Some(id.to_owned()) }]).collect()
    }
}

/// Those of these parties that are locked out.
pub(crate) fn read_locked(trip: &mut Trip, parties: &impl Serialize) -> RowsOf<Party> {
    trip.read(READ_LOCKED, (json!(parties).to_string(),))
}

/// Those of these names that are locked out.
pub async fn locked_out(store: &Store, names: &[&str]) -> Result<BTreeSet<String>, StoreError> {
    if names.is_empty() {
        return Ok(BTreeSet::new());
    }
    let parties: BTreeSet<Party> = names.iter().map(|name| Party::named(name)).collect();
    let locked: Vec<Party> = store.rows(READ_LOCKED, (json!(parties).to_string(),)).await?;
    Ok(names.iter().filter(|name| locked.contains(&Party::named(name))).map(|name| (*name).to_owned()).collect())
}

/// As [`read_locked`], in a trip of its own.
pub(crate) async fn locked_among(tx: &mut Tx<'_>, parties: &BTreeSet<Party>) -> Result<BTreeSet<Party>, StoreError> {
    Ok(tx.look_one::<Party>(READ_LOCKED, (json!(parties).to_string(),)).await?.into_iter().collect())
}

pub(crate) async fn is_any_locked(tx: &mut Tx<'_>, parties: &[Party]) -> Result<bool, StoreError> {
    Ok(!tx.look_one::<Party>(READ_LOCKED, (json!(parties).to_string(),)).await?.is_empty())
}

/// As [`is_any_locked`], and no lock-out begins until the transaction ends. The gate is the last lock in the house order.
pub(crate) async fn is_any_locked_at_commit(tx: &mut Tx<'_>, parties: &[Party]) -> Result<bool, StoreError> {
    tx.rows::<(u64,)>(HOLD_GATE, ()).await?;
    is_any_locked(tx, parties).await
}

/// The same as a guard at the end of a packet.
pub(crate) fn expect_none_locked(parties: &impl Serialize) -> [Statement; 2] {
    [(HOLD_GATE, ().into()), (EXPECT_NONE_LOCKED, (json!(parties).to_string(),).into())]
}

/// An account at the sign-in service.
#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Account {
    pub issuer: String,
    pub principal: Principal,
    /// The claim `preferred_username`. Users may choose it, so it gives no right.
    pub login: Option<SubjectId>,
}

impl Account {
    /// Width of `sign_in_account.issuer`, in characters.
    const ISSUER_MAX: usize = 255;

    /// A slash at the end of the issuer does not count.
    pub fn new(issuer: &str, principal: Principal) -> Self {
        Self { issuer: issuer.trim().trim_end_matches('/').chars().take(Self::ISSUER_MAX).collect(), principal, login: None }
    }
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Standing {
    Good,
    /// As `Good`, but the login of the account is not stored yet.
    NewLogin,
    LockedOut,
    /// Neither the person nor the account is bound yet.
    Unbound,
    /// The person is bound to another account.
    OtherAccount,
    /// The account is bound to another person.
    OtherPerson,
}

/// `person`: the person whom the caller's token names.
pub async fn standing(store: &Store, account: &Account, person: Option<&SubjectId>) -> Result<Standing, StoreError> {
    let name = person.map(SubjectId::folded);
    let parties = json!(Party::of_caller(&account.principal, person)).to_string();
    let asked = (&name, &account.principal, &account.issuer, &name, parties);
    let read = store.first::<(bool, bool, Option<String>, Option<String>)>(READ_STANDING, asked).await?;
    let (is_locked, has_account, bound, login) = read.unwrap_or_default();
    let has_new_login = account.login.as_ref().is_some_and(|new| Some(new.folded()) != login);
    Ok(match (is_locked, has_account, bound) {
        (true, ..) => Standing::LockedOut,
        (_, true, bound) if has_new_login && bound == name => Standing::NewLogin,
        (_, _, bound) if name.is_none() || bound == name => Standing::Good,
        (_, _, Some(_)) => Standing::OtherPerson,
        (_, true, None) => Standing::OtherAccount,
        (_, false, None) => Standing::Unbound,
    })
}

/// The principal of the account that a name of the person is bound to.
pub async fn principal_of(store: &Store, person: &SubjectId) -> Result<Option<String>, StoreError> {
    for name in super::persons::names_of(store, person).await? {
        if let Some(principal) = store.first(READ_PRINCIPAL, (name.folded(),)).await? {
            return Ok(Some(principal));
        }
    }
    Ok(None)
}

/// The folded names which this account has or had.
pub(crate) fn read_names_of_account(trip: &mut Trip, principal: &Principal) -> RowsOf<String> {
    trip.read(READ_NAMES_OF_ACCOUNT, (principal,))
}

pub(crate) async fn names_of_account(tx: &mut Tx<'_>, principal: &Principal) -> Result<Vec<String>, StoreError> {
    tx.rows(READ_NAMES_OF_ACCOUNT, (principal,)).await
}
