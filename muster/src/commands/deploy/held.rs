//! Calls the routes of holds, and names the keys of a hold.

use api::holds::{Hold, Holds};

use crate::client::failure::Failure;
use crate::client::{Answer, Call, Client};
use crate::commands::base::describe;

pub async fn call(client: &Client, call: Call<'_>) -> Result<Vec<Answer<Hold>>, Failure> {
    Ok(client.read::<Holds<Answer<Hold>>>(call).await?.typed.holds)
}

pub fn keys(hold: &Hold) -> String {
    describe::joined(&hold.keys, ", ").unwrap_or_else(|| "the whole file".to_owned())
}
