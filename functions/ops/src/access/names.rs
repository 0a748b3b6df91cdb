//! link and unlink: the names of a person.

mod doubt;
pub mod typed;

use api::ops::persons::Linked;
use api::ops::{Refusal, orders};
use model::decide::access::typed_name::meant;
use model::ids::SubjectId;
use model::input_error::InputError;
use pipeline::accesses::linked;
use pipeline::relay::Relay;
use serde_json::Value;
use shared::read::persons::names_of;
use shared::read::spellings;
use shared::read::standing::{locked_out, principal_of};
use shared::transactions::access::names::{LinkNames, LinkSource, UnlinkName};
use shared::transactions::command::{Command, CommandOutcome};

use crate::answer::{Answered, OpsAnswer};
use crate::event::{Event, valid, wrong};
use crate::settings::rules;

pub async fn link(relay: &Relay, event: Event) -> Answered {
    let (command, orders::Link { subject_id, other_names, is_one_person }) = event.signed()?;
    let person = valid("subject_id", SubjectId::parse(subject_id))?;
    if other_names.is_empty() {
        return Err(wrong("other_names", "other_names must list at least one name"));
    }
    let others: Result<Vec<SubjectId>, _> = other_names.into_iter().map(SubjectId::parse).collect();
    let others = others.map_err(|why| InputError::invalid("other_names", why.to_string()).called(why.what))?;
    let store = &relay.store;
    let mut names = Vec::new();
    // After the link, Muster knows each of these names.
    let mut unknown_names = Vec::new();
    for given in [vec![person], others].concat() {
        let forms = typed::to_link(store, given.clone()).await?;
        let is_known_as_typed = is_known(relay, &given).await?;
        for name in &forms {
            if !is_known_as_typed && meant(name.as_str()).is_empty() && !is_known(relay, name).await? {
                unknown_names.push(name.to_string());
            }
        }
        names.extend(forms);
    }
    let person = names.remove(0);
    let present = names_of(store, &person).await?;
    let mut all = present.clone();
    for name in &names {
        if all.iter().all(|known| known.folded() != name.folded()) {
            all.push(name.clone());
        }
    }
    let doubt = if is_one_person { None } else { doubt::of(store, &present, &all[present.len()..]).await? };
    // A refusal that no confirmation can lift comes before the doubt.
    let command = Command { dry_run: command.dry_run || doubt.is_some(), ..command };
    let link = LinkNames { person, names, source: LinkSource::Operator, command };
    let outcome = store.run(&link).await?;
    if let (CommandOutcome::WouldDo { .. }, Some(doubt)) = (&outcome, doubt) {
        let reason = format!("{doubt}; if they are one person, confirm it with --yes, or with the member is_one_person");
        return Ok(OpsAnswer::of_refusal(&Refusal { reason, doubt: Some(doubt), ..Refusal::default() }, Value::Null));
    }
    let answer = OpsAnswer::from_outcome(outcome, |why| OpsAnswer::refused(why, Value::Null));
    if answer.is("refused") {
        return Ok(answer);
    }
    let kept_ends = linked::bring_back(store, &all, None, &link.command).await?;
    let is_locked_out = !locked_out(store, &[link.person.as_str()]).await?.is_empty();
    Ok(answer.and(&Linked { unknown_names, kept_ends, is_locked_out }))
}

async fn is_known(relay: &Relay, name: &SubjectId) -> Answered<bool> {
    let store = &relay.store;
    Ok(spellings::is_stored(store, name).await?
        || names_of(store, name).await?.len() > 1
        || principal_of(store, name).await?.is_some()
        || !rules::naming(store, name).await?.is_empty())
}

pub async fn unlink(relay: &Relay, event: Event) -> Answered {
    let (command, order) = event.signed::<orders::Unlink>()?;
    let name = valid("subject_id", SubjectId::parse(order.subject_id))?;
    let mut forms = typed::to_unlink(&relay.store, name.clone()).await?.into_iter();
    let first = UnlinkName { name: forms.next().unwrap_or(name), command };
    let outcome = relay.store.run(&first).await?;
    if matches!(outcome, CommandOutcome::Done { .. }) {
        for name in forms {
            let next = relay.store.run(&UnlinkName { name, command: first.command.causing("unlink", &first.command.reason) }).await?;
            if !matches!(next, CommandOutcome::Done { .. } | CommandOutcome::Already { .. }) {
                return Ok(OpsAnswer::from_outcome(next, |why| OpsAnswer::refused(why, Value::Null)));
            }
        }
    }
    Ok(OpsAnswer::from_outcome(outcome, |why| OpsAnswer::refused(why, Value::Null)))
}
