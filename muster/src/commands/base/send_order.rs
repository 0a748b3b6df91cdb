//! Sends a typed order, and reads its answer.

use api::ops::orders::{self, Order};
use api::ops::partitions::SetPartitionAnswer;
use serde::Serialize;
use serde_json::{Map, Value, json};

use super::options;
use super::orders::Signed;
use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Client};

pub type Done = Result<(), Failure>;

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
        Err(failure) if failure.kind() == Kind::Usage => return Err(options::named(&failure, &[])),
        Err(failure) => return Err(failure),
    };
    client.typed(document).await
}

fn members(typed: &impl Serialize) -> Map<String, Value> {
    if let Value::Object(members) = json!(typed) { members } else { Map::new() }
}

/// Creates or changes a partition, and prints nothing.
pub async fn set_partition(client: &Client, wish: &orders::SetPartition, signed: &Signed) -> Result<Answer<SetPartitionAnswer>, Failure> {
    order(client, wish, signed).await
}
