//! Actions on who may call: the lock-out of `offboard`, `unlock` and `bind`.

use std::collections::BTreeSet;

use api::ops::orders;
use api::ops::persons::Lockout;
use model::ids::{Principal, SubjectId};
use pipeline::relay::Relay;
use serde_json::Value;
use shared::StoreError;
use shared::read::standing::{Account, LOCKED_OUT, Standing, standing};
use shared::transactions::access::bind::Bind;
use shared::transactions::access::set_lockout::SetLockout;
use shared::transactions::command::{Command, CommandOutcome};

use crate::access::names::typed::Person;
use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::{Event, valid, wrong};

const OWN_LOCKOUT: &str = "the actor is this person, or is locked out; another operator must order it";

/// The answer to every action of an actor who is locked out.
pub async fn refusal(relay: &Relay, action: &str, actor: Option<&Value>) -> Result<Option<OpsAnswer>, StoreError> {
    let Some(actor) = actor.and_then(|actor| Principal::parse(actor.as_str()?).ok()) else { return Ok(None) };
    match standing(&relay.store, &Account::new("", actor), None).await {
        Ok(found) => Ok((found == Standing::LockedOut).then(|| OpsAnswer::refused(LOCKED_OUT, Value::Null))),
        // The doctor must be able to report a missing table or right.
        Err(_) if action == "doctor" => Ok(None),
        Err(error) => Err(error),
    }
}

/// The first step of `offboard`. Returns the member `lockout` of its answer, or its refusal.
pub async fn lock_out(relay: &Relay, person: &Person, order: &Command) -> Answered<Lockout> {
    let mut is_new = false;
    for name in &person.subjects {
        let command = order.causing("lock_out", &order.reason);
        match relay.store.run(&SetLockout { person: name.clone(), is_locked: true, command }).await? {
            CommandOutcome::Done { .. } | CommandOutcome::WouldDo { .. } => is_new = true,
            CommandOutcome::Already { .. } => {}
            other => return Err(Halt::Refused(OpsAnswer::from_outcome(other, |_| OpsAnswer::refused(OWN_LOCKOUT, Value::Null)))),
        }
    }
    Ok(Lockout { is_new, sub: person.account.clone() })
}

/// Lifts the lock-outs that `offboard` sets for the same name.
pub async fn unlock(relay: &Relay, event: Event) -> Answered {
    let (command, order) = event.signed::<orders::Unlock>()?;
    let typed = valid("subject_id", SubjectId::parse(order.subject_id))?;
    let others = Person::read(&relay.store, &typed, &BTreeSet::new()).await?.subjects.split_off(1);
    let mut outcome = relay.store.run(&SetLockout { person: typed, is_locked: false, command: command.clone() }).await?;
    for person in others {
        let next = relay.store.run(&SetLockout { person, is_locked: false, command: command.causing("unlock", &command.reason) }).await?;
        if !matches!(next, CommandOutcome::Already { .. }) {
            outcome = next;
        }
    }
    Ok(OpsAnswer::from_outcome(outcome, |_| OpsAnswer::refused(OWN_LOCKOUT, Value::Null)))
}

pub async fn bind(relay: &Relay, event: Event) -> Answered {
    let (command, orders::Bind { subject_id, issuer, sub }) = event.signed()?;
    let person = valid("subject_id", SubjectId::parse(subject_id))?;
    let sub = valid("sub", Principal::parse(sub))?;
    if !issuer.contains("://") {
        return Err(wrong("issuer", "issuer must be the address in the claim iss"));
    }
    let outcome = relay.store.run(&Bind { person, account: Account::new(&issuer, sub), replaces: true, command }).await?;
    let locked_out = "this person, or the present person of this account, is locked out; run `muster unlock` first";
    Ok(OpsAnswer::from_outcome(outcome, |_| OpsAnswer::refused(locked_out, Value::Null)))
}
