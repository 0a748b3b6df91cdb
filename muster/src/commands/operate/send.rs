//! Sends a typed order, and reads its answer.

use serde::Serialize;
use serde_json::{Map, Value, json};
use shared::answers::ops::orders::Order;

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};
use crate::commands::options;
use crate::commands::orders::Signed;

/// The server's messages about a malformed event name its members. These are the options that set them.
const OPTIONS: &[(&str, &str)] = &[
    ("reason is not a text", "--reason is not a text"),
    ("reason contains the person's name", "--reason contains the person's name"),
    ("actor is the person to forget, and stays", "you are the person to forget, and your name stays"),
    ("batch_id \"", "the batch \""),
    ("before_batch \"", "--before-batch \""),
    ("operation_id ", "the request "),
    ("subject_id ", "the person "),
    ("target_key ", "the target "),
    ("issuer must be", "--issuer must be"),
    ("max_requests is 0", "--max-requests is 0"),
    ("since must be earlier than until", "--since must be earlier than --until"),
    ("newest and after cannot", "--newest and --after cannot"),
    ("after must be the `next` of an earlier audit's answer", "--after must be the value that an earlier audit has printed"),
    ("give null for no limit", "give none for no limit"),
    ("folders: ", "--folder: "),
    ("the action has no field", "this server does not know"),
];

/// Sends an order that needs no reason.
pub async fn ask<O: Order>(client: &Client, order: &O) -> Result<Answer<O::Answer>, Failure> {
    send(client, order, None).await
}

/// Sends an order that writes.
pub async fn order<O: Order>(client: &Client, order: &O, signed: &Signed) -> Result<Answer<O::Answer>, Failure> {
    send(client, order, Some(signed)).await
}

pub async fn send<O: Order>(client: &Client, order: &O, signed: Option<&Signed>) -> Result<Answer<O::Answer>, Failure> {
    let mut event = members(order);
    event.extend(members(&signed));
    event.insert("action".to_owned(), O::ACTION.into());
    let document = match client.order(event).await {
        Ok(document) => document,
        Err(failure) if failure.kind() == Kind::Usage => return Err(options::named(&failure, OPTIONS)),
        Err(failure) => return Err(failure),
    };
    Answer::of(document)
}

fn members(typed: &impl Serialize) -> Map<String, Value> {
    if let Value::Object(members) = json!(typed) { members } else { Map::new() }
}
