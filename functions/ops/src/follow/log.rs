//! log: lists audit records, newest first. Writes nothing.

use api::ops::log::LogPage;
use api::ops::orders;
use model::ids::{OperationId, PartitionKey, Principal, SubjectId, TargetKey};
use model::moment::Moment;
use model::state::Action;
use pipeline::relay::Relay;
use shared::read::operate::audit_log::{Cursor, Filter, PAGE_MAX, page};

use crate::answer::{Answered, OpsAnswer};
use crate::event::{self, Event, valid, wrong};

pub async fn list(relay: &Relay, event: Event) -> Answered {
    let order: orders::Log = event.read()?;
    let person_or_principal = |name: String| {
        SubjectId::parse(name.as_str()).map(|person| person.to_string()).or_else(|_| Principal::parse(name).map(|one| one.to_string()))
    };
    let asked = |text: &str| Action::from_name(text).ok_or_else(|| "it is not grant, revoke or change".to_owned());
    let filter = Filter {
        since: parsed("since", order.since, Moment::parse)?,
        until: parsed("until", order.until, Moment::parse)?,
        actor: valid("by_actor", order.by_actor.map(person_or_principal).transpose())?,
        subject: valid("subject_id", order.subject_id.map(SubjectId::parse).transpose())?,
        target: valid("target_key", order.target_key.map(TargetKey::parse).transpose())?,
        partitions: order.partitions,
        action: parsed("of_action", order.of_action, action)?,
        asked: parsed("of_request", order.of_request, asked)?,
        partition: valid("partition", order.partition.map(PartitionKey::parse).transpose())?,
        operation: valid("operation_id", order.operation_id.map(OperationId::parse).transpose())?,
        batch: order.batch_id.map(|id| event::batch("batch_id", &id)).transpose()?,
    };
    if filter.since.zip(filter.until).is_some_and(|(since, until)| since >= until) {
        return Err(wrong("since", "since must be earlier than until"));
    }
    let after = parsed("after", order.after, |text| Cursor::parse(text).ok_or_else(|| "it is not a next_after of this action".to_owned()))?;
    let limit = event::page_size(order.limit, PAGE_MAX)?;
    let found = page(&relay.store, &filter, after, limit).await?;
    Ok(OpsAnswer::done(&LogPage { records: found.records, next_after: found.next.map(|next| next.to_string()) }))
}

fn parsed<T>(field: &str, text: Option<String>, parse: impl FnOnce(&str) -> Result<T, String>) -> Answered<Option<T>> {
    text.as_deref().map(parse).transpose().map_err(|why| wrong(field, format!("{field}: {why}")))
}

fn action(text: &str) -> Result<String, String> {
    let is_name = !text.is_empty() && text.chars().all(|letter| letter.is_ascii_lowercase() || letter == '_');
    if is_name { Ok(text.to_owned()) } else { Err("it is not the name of an action, such as admit or set_partition".to_owned()) }
}
