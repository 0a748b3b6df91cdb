//! Sends a typed order, and reads its answer.

use serde::{Deserialize, Serialize};
use serde_json::{Map, Value, json};
use shared::answers::ops::orders::Order;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};
use crate::commands::options;
use crate::commands::orders::Signed;
use crate::screen::Screen;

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

/// An answer, and the document from which it was read.
#[derive(Debug)]
pub struct Answered<T> {
    pub answer: T,
    /// `--json` prints it, also the members that `answer` lacks.
    pub document: Value,
}

impl<T: Serialize> Answered<T> {
    pub fn print(&self, screen: &Screen, show: impl FnOnce(&T, &Screen)) {
        screen.answer(&self.document, |screen| show(&self.answer, screen));
    }

    /// Changes the answer, and the same members of the document.
    pub fn update(&mut self, change: impl FnOnce(&mut T)) {
        let before = json!(self.answer);
        change(&mut self.answer);
        patch(&mut self.document, &before, json!(self.answer));
    }
}

fn patch(document: &mut Value, before: &Value, after: Value) {
    match (document, before, after) {
        (_, before, after) if *before == after => {}
        (Value::Object(document), Value::Object(before), Value::Object(after)) => {
            for (name, is) in after {
                let was = before.get(&name).unwrap_or(&Value::Null);
                if *was != is {
                    patch(document.entry(name).or_insert(Value::Null), was, is);
                }
            }
        }
        (document, _, after) => *document = after,
    }
}

/// Sends an order that needs no reason.
pub async fn ask<O: Order>(client: &Client, order: &O) -> Result<Answered<O::Answer>, Failure> {
    send(client, order, None).await
}

/// Sends an order that writes.
pub async fn order<O: Order>(client: &Client, order: &O, signed: &Signed) -> Result<Answered<O::Answer>, Failure> {
    send(client, order, Some(signed)).await
}

pub async fn send<O: Order>(client: &Client, order: &O, signed: Option<&Signed>) -> Result<Answered<O::Answer>, Failure> {
    let mut event = members(order);
    event.extend(members(&signed));
    event.insert("action".to_owned(), O::ACTION.into());
    let document = match client.order(event).await {
        Ok(document) => document,
        Err(failure) if failure.kind() == Kind::Usage => return Err(options::named(&failure, OPTIONS)),
        Err(failure) => return Err(failure),
    };
    match O::Answer::deserialize(&document) {
        Ok(answer) => Ok(Answered { answer, document }),
        Err(why) => {
            let message = format!("the server has answered, but this version of muster cannot read the answer ({why}); --json prints it");
            Err(Failure::new(Kind::Usage, message).with(document))
        }
    }
}

fn members(typed: &impl Serialize) -> Map<String, Value> {
    if let Value::Object(members) = json!(typed) { members } else { Map::new() }
}
