//! `muster withdraw`: withdraws a request or a proposal.

use std::time::Duration;

use clap::Args;
use reqwest::Method;
use serde_json::Value;
use tokio::time::{Instant, sleep};

use super::look::{encoded, given, text};
use super::outage::read_again;
use super::proposals;
use crate::client::failure::{Failure, Kind};
use crate::client::{Call, Client};
use crate::moment::duration;
use crate::screen::Screen;

const LOOK_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub struct Withdraw {
    /// Id of the request or the proposal
    operation_id: String,
    /// For a request in a batch: stop waiting for the result after this time
    #[arg(long, value_parser = duration, value_name = "DURATION", default_value = "5m")]
    timeout: Duration,
}

pub async fn withdraw(client: &Client, withdraw: &Withdraw, screen: &Screen) -> Result<(), Failure> {
    let id = &withdraw.operation_id;
    let proposal = match withdraw_request(client, id, withdraw.timeout, screen).await {
        Ok(()) => return Ok(()),
        Err(failure) => proposals::instead_of_request(client, id, failure).await?,
    };
    if let Some(request) = given(&proposal["operation_id"]) {
        return withdraw_request(client, &request, withdraw.timeout, screen).await;
    }
    let proposal = delete(client, proposals::path(id)).await?;
    screen.answer(&proposal, |screen| screen.say(&format!("Proposal {id} is {}", text(&proposal["status"]))));
    Ok(())
}

async fn withdraw_request(client: &Client, id: &str, timeout: Duration, screen: &Screen) -> Result<(), Failure> {
    let (path, until) = (format!("/requests/{}", encoded(id)), Instant::now() + timeout);
    let mut request = delete(client, path.clone()).await?;
    if request["status"] == "IN_BATCH" && !is_blocked(client, &request).await {
        screen.progress(&format!("Request {id} is in batch {}. Muster makes that batch again without it.", text(&request["batch_id"])));
    }
    while request["status"] == "IN_BATCH" && !is_blocked(client, &request).await {
        if Instant::now() + LOOK_EVERY >= until {
            let message = format!("the batch of request {id} has not ended. Your withdrawal is stored. See the result: muster watch {id}");
            return Err(Failure::new(Kind::TimeOver, message).with(request));
        }
        sleep(LOOK_EVERY).await;
        request = read_again(client, id, Some(until), screen, || client.call(Call::get(path.clone()))).await?;
    }
    if request["status"] == "MERGED" {
        let message = format!(
            "request {id} is MERGED: the merge came before Muster could stop the batch. To undo it, send a revoke or another change"
        );
        return Err(Failure::new(Kind::No, message).with(request));
    }
    screen.answer(&request, |screen| {
        screen.say(&match request["status"].as_str() {
            Some(status @ ("WITHDRAWN" | "REJECTED")) => format!("Request {id} is {status}"),
            Some("CLOSED") => format!("Request {id} stays CLOSED. Muster does not send its value again, also if the newer request fails"),
            Some("IN_BATCH") => {
                format!("Muster has stored your withdrawal. Request {id} ends when an operator continues its BLOCKED batch")
            }
            Some(status) => {
                format!("Muster has stored your withdrawal. Request {id} is still {status}. See what happens next: muster show {id}")
            }
            None => format!("Muster has stored your withdrawal of request {id}"),
        });
    });
    Ok(())
}

async fn is_blocked(client: &Client, request: &Value) -> bool {
    client.call(Call::get(format!("/batches/{}", text(&request["batch_id"])))).await.is_ok_and(|batch| batch["status"] == "BLOCKED")
}

async fn delete(client: &Client, path: String) -> Result<Value, Failure> {
    client.call(Call { method: Method::DELETE, ..Call::get(path) }).await
}
