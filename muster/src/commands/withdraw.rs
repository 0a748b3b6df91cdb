//! `muster withdraw`: withdraws a request or a proposal.

use clap::Args;
use reqwest::Method;
use serde_json::Value;

use super::look::{encoded, given, text};
use super::proposals;
use crate::client::failure::Failure;
use crate::client::{Call, Client};
use crate::screen::Screen;

#[derive(Debug, Args)]
pub struct Withdraw {
    /// Id of the request or the proposal
    operation_id: String,
}

pub async fn withdraw(client: &Client, withdraw: &Withdraw, screen: &Screen) -> Result<(), Failure> {
    let id = &withdraw.operation_id;
    let proposal = match withdraw_request(client, id, screen).await {
        Ok(()) => return Ok(()),
        Err(failure) => proposals::instead_of_request(client, id, failure).await?,
    };
    if let Some(request) = given(&proposal["operation_id"]) {
        return withdraw_request(client, &request, screen).await;
    }
    let proposal = delete(client, proposals::path(id)).await?;
    screen.answer(&proposal, |screen| screen.say(&format!("Proposal {id} is {}", text(&proposal["status"]))));
    Ok(())
}

async fn withdraw_request(client: &Client, id: &str, screen: &Screen) -> Result<(), Failure> {
    let request = delete(client, format!("/requests/{}", encoded(id))).await?;
    screen.answer(&request, |screen| {
        screen.say(&match request["status"].as_str() {
            Some("WITHDRAWN") => format!("Request {id} is WITHDRAWN"),
            Some("CLOSED") => format!("Request {id} stays CLOSED. Muster does not send its value again, also if the newer request fails"),
            Some(status) => {
                format!("Muster has stored your withdrawal. Request {id} is still {status}. See what happens next: muster show {id}")
            }
            None => format!("Muster has stored your withdrawal of request {id}"),
        });
    });
    Ok(())
}

async fn delete(client: &Client, path: String) -> Result<Value, Failure> {
    client.call(Call { method: Method::DELETE, ..Call::get(path) }).await
}
