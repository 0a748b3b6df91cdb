//! Refuses a caller who is locked out, and a token whose person belongs to another account. A first sign-in binds person and account.

use adapters::problem::Problem;
use serde_json::Value;
use shared::read::standing::{Account, LOCKED_OUT, Standing, standing};
use shared::rules::Identity;
use shared::transactions::bind::Bind;
use shared::transactions::command::Command;
use shared::{Store, StoreError};

use crate::problems;

/// An operator whose account does not fit the person continues without the person, and can repair that. The result is then a warning.
///
/// # Errors
/// The problem to answer.
pub async fn check(store: &Store, identity: &mut Identity) -> Result<Option<String>, Problem> {
    let account = Account::new(identity.claims.get("iss").and_then(Value::as_str).unwrap_or_default(), identity.principal.clone());
    let name = identity.name().to_owned();
    let why = match bound(store, identity, &account).await.map_err(|error| problems::store(&error))? {
        Standing::Good => return Ok(None),
        Standing::LockedOut => return Err(problems::refused(LOCKED_OUT)),
        Standing::Unbound => return Err(problems::try_again("another call changed your account first")),
        Standing::OtherAccount => format!("{name} is bound to another account of the sign-in service"),
        Standing::OtherPerson => format!("your account is bound to another person than {name}"),
    };
    let Account { issuer, principal } = account;
    let why = format!("{why}; an operator who has checked who you are can run `muster bind {name} --issuer {issuer} --sub {principal}`");
    if !identity.is_operator {
        return Err(problems::refused(&why));
    }
    identity.person = None;
    Ok(Some(format!("Muster does not know which person you are, because {why}.")))
}

async fn bound(store: &Store, identity: &Identity, account: &Account) -> Result<Standing, StoreError> {
    let found = standing(store, account, identity.person.as_ref()).await?;
    let (Standing::Unbound, Some(person)) = (found, &identity.person) else { return Ok(found) };
    let command = Command { person: Some(person.clone()), ..Command::new("bind", identity.principal.clone(), "the first sign-in", false) };
    // Another call may be faster, so the stored rows decide.
    let _ = store.run(&Bind { person: person.clone(), account: account.clone(), replaces: false, command }).await?;
    standing(store, account, Some(person)).await
}
