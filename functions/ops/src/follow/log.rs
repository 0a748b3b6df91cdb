//! log: lists audit records, newest first. Writes nothing.

use api::ops::log::LogPage;
use model::ids::{OperationId, PartitionKey, Principal, SubjectId, TargetKey};
use model::moment::Moment;
use model::state::Action;
use pipeline::relay::Relay;
use shared::read::operate::audit_log::{Cursor, Filter, PAGE_MAX, page};

use crate::answer::{Answered, OpsAnswer};
use crate::fields::Fields;

pub async fn list(relay: &Relay, mut fields: Fields) -> Answered {
    // `actor` and `action` belong to the event itself.
    let filter = Filter {
        since: parsed(&mut fields, "since", Moment::parse),
        until: parsed(&mut fields, "until", Moment::parse),
        actor: fields.id("by_actor", |name| {
            SubjectId::parse(name.as_str()).map(|person| person.to_string()).or_else(|_| Principal::parse(name).map(|one| one.to_string()))
        }),
        subject: fields.id("subject_id", SubjectId::parse),
        target: fields.id("target_key", TargetKey::parse),
        partitions: fields.texts("partitions"),
        action: parsed(&mut fields, "of_action", action),
        asked: parsed(&mut fields, "of_request", |text| {
            Action::from_name(text).ok_or_else(|| "it is not grant, revoke or change".to_owned())
        }),
        partition: fields.id("partition", PartitionKey::parse),
        operation: fields.id("operation_id", OperationId::parse),
        batch: fields.batch(),
    };
    if filter.since.zip(filter.until).is_some_and(|(since, until)| since >= until) {
        fields.wrong("since", "since must be earlier than until");
    }
    let after = parsed(&mut fields, "after", |text| Cursor::parse(text).ok_or_else(|| "it is not a next_after of this action".to_owned()));
    let limit = fields.limit(PAGE_MAX);
    fields.check()?;
    let found = page(&relay.store, &filter, after, limit).await?;
    Ok(OpsAnswer::done(&LogPage { records: found.records, next_after: found.next.map(|next| next.to_string()) }))
}

fn parsed<T>(fields: &mut Fields, name: &str, parse: impl FnOnce(&str) -> Result<T, String>) -> Option<T> {
    fields.parsed(name, |text| parse(text).map_err(|why| format!("{name}: {why}")))
}

fn action(text: &str) -> Result<String, String> {
    let is_name = !text.is_empty() && text.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_');
    if is_name { Ok(text.to_owned()) } else { Err("it is not the name of an action, such as admit or set_partition".to_owned()) }
}
