//! link and unlink: the names of a person.

use pipeline::relay::Relay;
use serde_json::Value;
use shared::answers::ops::persons::Linked;
use shared::ids::SubjectId;
use shared::read::persons::names_of;
use shared::read::spellings;
use shared::read::standing::principal_of;
use shared::transactions::names::{LinkNames, LinkSource, UnlinkName};

use crate::answer::{Answered, OpsAnswer};
use crate::fields::Fields;
use crate::rules;

pub async fn link(relay: &Relay, mut fields: Fields) -> Answered {
    let command = fields.command("link");
    let person = fields.needed_id("subject_id", SubjectId::parse);
    let texts = fields.texts("other_names").unwrap_or_default();
    if texts.is_empty() {
        fields.wrong("other_names must list at least one name");
    }
    let mut names = Vec::new();
    for text in texts {
        match SubjectId::parse(text) {
            Ok(name) => names.push(name),
            Err(why) => fields.wrong(why.to_string()),
        }
    }
    let (command, person) = fields.checked(command.zip(person))?;
    // After the link, Muster knows each of these names.
    let mut unknown_names = Vec::new();
    for name in [std::slice::from_ref(&person), names.as_slice()].concat() {
        if !is_known(relay, &name).await? {
            unknown_names.push(name.to_string());
        }
    }
    let outcome = relay.store.run(&LinkNames { person, names, source: LinkSource::Operator, command }).await?;
    let answer = OpsAnswer::from_outcome(outcome, |why| OpsAnswer::refused(why, Value::Null));
    Ok(if answer.is("refused") { answer } else { answer.and(&Linked { unknown_names }) })
}

async fn is_known(relay: &Relay, name: &SubjectId) -> Answered<bool> {
    let store = &relay.store;
    Ok(spellings::is_stored(store, name).await?
        || names_of(store, name).await?.len() > 1
        || principal_of(store, name).await?.is_some()
        || !rules::naming(store, name).await?.is_empty())
}

pub async fn unlink(relay: &Relay, mut fields: Fields) -> Answered {
    let command = fields.command("unlink");
    let name = fields.needed_id("subject_id", SubjectId::parse);
    let (command, name) = fields.checked(command.zip(name))?;
    let outcome = relay.store.run(&UnlinkName { name, command }).await?;
    Ok(OpsAnswer::from_outcome(outcome, |why| OpsAnswer::refused(why, Value::Null)))
}
