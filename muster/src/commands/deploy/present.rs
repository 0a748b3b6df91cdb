//! Asks for the present values of keys on the target branch.

use std::time::Duration;

use api::values::{GetValue, NoValue, RefusedValue};
use model::request::FileEdit;
use serde::Deserialize;
use serde_json::Value;

use crate::client::Client;
use crate::client::failure::{Failure, Kind};

/// Most keys that `set` looks up, and the time for all of them. Each costs calls of the forge.
pub const CHECKED_KEYS: usize = 3;
pub const CHECK_LIMIT: Duration = Duration::from_secs(5);

/// The server's sentence about the first of these keys that the target branch lacks. `None` also if the caller may not read it.
pub async fn first_missing(client: &Client, target: &str, keys: &[FileEdit]) -> Option<String> {
    let search = async {
        for key in keys.iter().take(CHECKED_KEYS) {
            if let Err(failure) = client.order_by_api(&order(target, key.clone())).await.map_err(explained)
                && RefusedValue::deserialize(failure.to_json()).is_ok_and(|refused| refused.code == NoValue::NotFound)
            {
                return Some(failure.message().to_owned());
            }
        }
        None
    };
    tokio::time::timeout(CHECK_LIMIT, search).await.ok()?
}

pub fn order(target: &str, FileEdit { path, edit }: FileEdit) -> GetValue {
    let document = edit.named.map(Value::from).or(edit.document.map(Value::from));
    GetValue { target_key: target.to_owned(), path, at: edit.at, document, format: edit.format }
}

pub fn explained(failure: Failure) -> Failure {
    let answer = failure.to_json();
    let kind = match RefusedValue::deserialize(&answer).map(|refused| refused.code) {
        Ok(NoValue::Forbidden) => Kind::SignIn,
        Ok(NoValue::NotFound) => Kind::NotFound,
        Ok(NoValue::Unavailable) => Kind::Unavailable,
        _ => failure.kind(),
    };
    Failure::new(kind, failure.message()).with(answer)
}
