//! Reads for operators: the whole status, one batch, or one request.

use api::ops::orders;
use pipeline::relay::Relay;
use serde_json::json;
use shared::read::operate::{hot_rows, ops_show, status};
use shared::transactions::operate::commanded::Subject;

use crate::answer::{Answered, Halt, OpsAnswer};
use crate::event::Event;

pub async fn status(relay: &Relay, event: Event) -> Answered {
    event.read::<orders::Status>()?;
    let mut seen = json!(status::status(&relay.store).await?);
    // This list contains names of targets, so only operators get it.
    seen["hot_rows"] = json!(hot_rows::hot_rows(&relay.store).await?);
    Ok(OpsAnswer::read("status", seen))
}

pub async fn show(relay: &Relay, event: Event) -> Answered {
    let (name, found) = match event.subject("show")? {
        Subject::Batch(id) => ("batch", ops_show::batch(&relay.store, id).await?.ok_or_else(|| format!("there is no batch {id}"))),
        Subject::Operation(id) => {
            ("operation", ops_show::operation(&relay.store, &id).await?.ok_or_else(|| format!("there is no request {id}")))
        }
    };
    Ok(OpsAnswer::read(name, found.map_err(Halt::refused)?))
}
