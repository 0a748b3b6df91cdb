//! link and unlink: the names of a person.

use pipeline::relay::Relay;
use serde_json::Value;
use shared::ids::SubjectId;
use shared::transactions::names::{LinkNames, LinkSource, UnlinkName};

use crate::answer::{Answered, OpsAnswer};
use crate::fields::Fields;

pub async fn link(relay: &Relay, mut fields: Fields) -> Answered {
    let (command, person) = (fields.command("link"), fields.needed_id("subject_id", SubjectId::parse));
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
    let outcome = relay.store.run(&LinkNames { person, names, source: LinkSource::Operator, command }).await?;
    Ok(OpsAnswer::from_outcome(outcome, |why| OpsAnswer::refused(why, Value::Null)))
}

pub async fn unlink(relay: &Relay, mut fields: Fields) -> Answered {
    let (command, name) = (fields.command("unlink"), fields.needed_id("subject_id", SubjectId::parse));
    let (command, name) = fields.checked(command.zip(name))?;
    let outcome = relay.store.run(&UnlinkName { name, command }).await?;
    Ok(OpsAnswer::from_outcome(outcome, |why| OpsAnswer::refused(why, Value::Null)))
}
