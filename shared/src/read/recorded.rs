//! Finds the audit record of a command.

use serde::de::DeserializeOwned;

use crate::error::StoreError;
use crate::read::view::from_optional_json;
use crate::store::Store;

pub(crate) const READ_RECORDED_COMMAND: &str =
    "/* command.read_recorded_command */ SELECT before_state, after_state FROM audit_record WHERE dedup_key = ?";

pub(crate) fn key(action: &str, token: [u8; 16]) -> String {
    format!("{action}:{}", hex::encode(token))
}

pub(crate) async fn exists(store: &Store, key: String) -> Result<bool, StoreError> {
    Ok(store.first::<(Option<String>, Option<String>)>(READ_RECORDED_COMMAND, (key,)).await?.is_some())
}

pub(crate) async fn state_after<State: DeserializeOwned>(store: &Store, key: String) -> Result<Option<State>, StoreError> {
    let states = store.first::<(Option<String>, Option<String>)>(READ_RECORDED_COMMAND, (key,)).await?;
    from_optional_json("command.read_recorded_command", states.and_then(|(_, after)| after))
}
