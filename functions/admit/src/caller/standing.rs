//! Refuses a caller who is locked out, and a token whose person belongs to another account. A first sign-in binds person and account.
//! Links the names that the token states, and gives the caller all names of the person.

use adapters::problem::Problem;
use model::ids::SubjectId;
use model::rules::Identity;
use serde_json::Value;
use shared::read::persons::{AskedNames, persons};
use shared::read::standing::{Account, LOCKED_OUT, Standing, standing};
use shared::transactions::access::bind::Bind;
use shared::transactions::access::names::{LinkNames, LinkSource};
use shared::transactions::command::{Command, CommandOutcome};
use shared::{Store, StoreError};

use crate::web::problems;

/// An operator whose account does not fit the person continues without the person, and can repair that. The result is then a warning.
///
/// # Errors
/// The problem to answer.
pub async fn check(store: &Store, identity: &mut Identity) -> Result<Option<String>, Problem> {
    let mut account = Account::new(identity.claims.get("iss").and_then(Value::as_str).unwrap_or_default(), identity.principal.clone());
    account.login = identity.claims.get("preferred_username").and_then(|login| SubjectId::parse(login.as_str()?).ok());
    let name = identity.name().to_owned();
    identity.other_names = other_names(store, identity).await.map_err(problems::store)?;
    let why = match bound(store, identity, &account).await.map_err(problems::store)? {
        Standing::Good | Standing::NewLogin => return link_claimed(store, identity).await.map_err(problems::store),
        Standing::LockedOut => return Err(problems::refused(LOCKED_OUT)),
        Standing::Unbound => return Err(problems::try_again("another call changed your account first")),
        Standing::OtherAccount => format!("{name} is bound to another account of the sign-in service"),
        Standing::OtherPerson => format!("your account is bound to another person than {name}"),
    };
    let Account { issuer, principal, .. } = account;
    let why = format!("{why}; an operator who has checked who you are can run `muster bind {name} --issuer {issuer} --sub {principal}`");
    if !identity.is_operator {
        return Err(problems::refused(&why));
    }
    identity.person = None;
    identity.other_names.clear();
    Ok(Some(format!("Muster does not know which person you are, because {why}.")))
}

async fn other_names(store: &Store, identity: &Identity) -> Result<Vec<SubjectId>, StoreError> {
    let Some(person) = &identity.person else { return Ok(Vec::new()) };
    Ok(persons(store, &AskedNames::of([person.as_str()])).await?.other_names(person))
}

/// Returns a warning if a name cannot be linked. The caller continues without that name.
async fn link_claimed(store: &Store, identity: &mut Identity) -> Result<Option<String>, StoreError> {
    let new_names: Vec<SubjectId> = identity.claimed_names.iter().filter(|name| !identity.is(name.as_str())).cloned().collect();
    let Some(person) = identity.person.clone() else { return Ok(None) };
    if new_names.is_empty() {
        return Ok(None);
    }
    let mut refused = Vec::new();
    for name in new_names {
        let command = Command::new("link", identity.principal.clone(), "a claim of the sign-in");
        let command = Command { person: Some(person.clone()), ..command };
        let link = LinkNames { person: person.clone(), names: vec![name.clone()], source: LinkSource::Claim, command };
        if let CommandOutcome::Refused(_) = store.run(&link).await? {
            refused.push(name.to_string());
        }
    }
    identity.other_names = other_names(store, identity).await?;
    let refused = refused.join(", ");
    Ok((!refused.is_empty())
        .then(|| format!("Your token also names you {refused}, but Muster cannot link that to you. Ask an operator to run `muster link`.")))
}

async fn bound(store: &Store, identity: &Identity, account: &Account) -> Result<Standing, StoreError> {
    let mut found = noting_login(store, account, identity.person.as_ref()).await?;
    // The account of a person may be bound under another of their names. No other account gets that person by a first sign-in.
    if matches!(found, Standing::Unbound | Standing::OtherPerson) {
        for name in &identity.other_names {
            match noting_login(store, account, Some(name)).await? {
                decided @ (Standing::Good | Standing::NewLogin | Standing::LockedOut) => return Ok(decided),
                Standing::OtherAccount => found = Standing::OtherAccount,
                Standing::Unbound | Standing::OtherPerson => {}
            }
        }
    }
    let (Standing::Unbound, Some(person)) = (found, &identity.person) else { return Ok(found) };
    // Another call may be faster, so the stored rows decide.
    let _ = store.run(&binding(account, person)).await?;
    noting_login(store, account, Some(person)).await
}

/// Reads the standing, and stores a new login. If that fails, the next call tries it again.
async fn noting_login(store: &Store, account: &Account, person: Option<&SubjectId>) -> Result<Standing, StoreError> {
    let found = standing(store, account, person).await?;
    if let (Standing::NewLogin, Some(person)) = (found, person) {
        let _ = store.run(&binding(account, person)).await;
    }
    Ok(found)
}

fn binding(account: &Account, person: &SubjectId) -> Bind {
    let command = Command { person: Some(person.clone()), ..Command::new("bind", account.principal.clone(), "the first sign-in") };
    Bind { person: person.clone(), account: account.clone(), replaces: false, command }
}
