//! `muster withdraw`: withdraws a request, a proposal or a promotion.

use std::time::Duration;

use api::proposals::ProposalAnswer;
use api::requests::{ReplacedChange, RequestAnswer};
use api::sent_promotions::SentPromotion;
use clap::Args;
use model::state::OperationStatus;
use reqwest::Method;
use serde::de::DeserializeOwned;
use tokio::time::{Instant, sleep};

use crate::client::failure::{Failure, Kind};
use crate::client::{Answer, Call, Client};
use crate::commands::base::ids::id_to_change;
use crate::commands::base::outage::{read_again, until_ctrl_c};
use crate::commands::base::promotions;
use crate::commands::base::{look, proposals, repository};
use crate::screen::Screen;

const LOOK_EVERY: Duration = Duration::from_secs(1);

#[derive(Debug, Args)]
pub struct Withdraw {
    /// Id of the request, the proposal or the promotion; its last 8 characters are enough
    id: String,
    /// For a request in a batch: stop waiting for the result after this time
    #[arg(long, value_parser = crate::moment::timeout, value_name = "DURATION", default_value = "5m")]
    timeout: Duration,
}

pub async fn withdraw(client: &Client, withdraw: &Withdraw, screen: &Screen) -> Result<(), Failure> {
    if let Some(promotion) = promotions::find(client, &withdraw.id).await? {
        return withdraw_promotion(client, &promotion, withdraw.timeout, screen).await;
    }
    let id = &id_to_change(client, &withdraw.id).await?;
    let proposal = match withdraw_request(client, id, withdraw.timeout, screen).await {
        Ok(()) => return Ok(()),
        Err(failure) => proposals::instead_of_request(client, id, failure).await?,
    };
    if let Some(request) = &proposal.operation_id {
        return withdraw_request(client, request, withdraw.timeout, screen).await;
    }
    let mut proposal: Answer<ProposalAnswer> = delete(client, proposals::path(id)).await?;
    repository::name_in(client, &mut proposal.json, screen).await;
    screen.answer(&proposal.json, |screen| screen.say(&format!("Proposal {} is {}.", screen.id(id), proposal.status)));
    Ok(())
}

async fn withdraw_promotion(client: &Client, promotion: &SentPromotion, timeout: Duration, screen: &Screen) -> Result<(), Failure> {
    let until = Instant::now() + timeout;
    let mut requests: Vec<Answer<RequestAnswer>> = Vec::new();
    for service in promotion.services.iter().filter(|service| service.is_underway || service.may_withdraw) {
        let withdrawn = match &service.operation_id {
            Some(id) => delete(client, format!("/requests/{id}")).await.map(|request| requests.push(request)),
            None => delete::<ProposalAnswer>(client, proposals::path(service.id())).await.map(drop),
        };
        match withdrawn {
            // It has ended meanwhile, and the answer below says how.
            Err(failure) if failure.kind() == Kind::No => {}
            withdrawn => withdrawn?,
        }
    }
    for request in requests {
        let stopped = "the command has stopped waiting. Your withdrawal is stored";
        until_ctrl_c(stopped, after_its_batch(client, request, until, screen)).await?;
    }

    let now = promotions::read(client, &promotion.promotion_id).await?;
    screen.answer(&now.json, |screen| now.services.iter().for_each(|service| screen.say(&promotions::state(service, screen))));
    let what = format!("Muster could not stop these services. To undo merged ones, run `muster rollback {}`", screen.id(&now.promotion_id));
    promotions::none_of(&what, now.services.iter().filter(|service| service.is_underway || service.is_merged()), screen)
}

async fn withdraw_request(client: &Client, id: &str, timeout: Duration, screen: &Screen) -> Result<(), Failure> {
    let until = Instant::now() + timeout;
    let mut request: Answer<RequestAnswer> = delete(client, format!("/requests/{}", look::encoded(id))).await?;
    let id = screen.id(id);
    let ends_hold = request.ends_hold;
    let brings_back = request.details.brings_back.clone();
    if waits_for_batch(client, &request).await {
        let batch = request.batch_id.as_deref().unwrap_or_default();
        screen.progress(&format!("Request {id} is in batch {batch}. Muster makes that batch again without it."));
        let stopped = format!("the command has stopped waiting. Your withdrawal is stored. See the result: muster watch {id}");
        request = until_ctrl_c(&stopped, after_its_batch(client, request, until, screen)).await?;
    }
    repository::name_in(client, &mut request.json, screen).await;
    let mut result = match request.status.known() {
        Some(OperationStatus::Merged) => {
            let message = format!(
                "request {id} is MERGED: the merge came before Muster could stop the batch. To undo it, send a revoke or another change"
            );
            return Err(Failure::new(Kind::No, message).with(request.json));
        }
        Some(status @ (OperationStatus::Withdrawn | OperationStatus::Rejected)) => format!("Request {id} is {status}."),
        Some(OperationStatus::Closed) => {
            format!("Request {id} stays CLOSED. Muster does not send its value again, also if the newer request fails.")
        }
        Some(OperationStatus::InBatch) => {
            format!("Muster has stored your withdrawal. Request {id} ends when an operator continues its BLOCKED batch.")
        }
        _ => format!("Muster has stored your withdrawal. Request {id} is still {}. See what happens next: muster why {id}", request.status),
    };
    if ends_hold {
        let when = if request.status == OperationStatus::InBatch { "ends with it" } else { "has ended" };
        result = format!("{result}\nIts hold {when}, so jobs can change its keys again, unless `muster holds` lists another hold of them.");
        request.json["ends_hold"] = true.into();
    }
    for older in &brings_back {
        result = format!("{result}\n{}", sent_again(older, screen));
    }
    if !brings_back.is_empty() {
        request.json["brings_back"] = serde_json::json!(brings_back);
    }
    screen.answer(&request.json, |screen| screen.say(&result));
    Ok(())
}

fn sent_again(older: &ReplacedChange, screen: &Screen) -> String {
    let first = older.values.first().map(|value| format!(": {}", value.in_words())).unwrap_or_default();
    let more = if older.values.len() > 1 { ", …" } else { "" };
    format!("It had replaced request {}, which Muster now sends again{first}{more}", screen.id(&older.operation_id))
}

/// The request when its batch has ended, or needs an operator.
async fn after_its_batch(
    client: &Client,
    mut request: Answer<RequestAnswer>,
    until: Instant,
    screen: &Screen,
) -> Result<Answer<RequestAnswer>, Failure> {
    let id = &request.operation_id.clone();
    while waits_for_batch(client, &request).await {
        if Instant::now() + LOOK_EVERY >= until {
            let id = screen.id(id);
            let message = format!("the batch of request {id} has not ended. Your withdrawal is stored. See the result: muster watch {id}");
            return Err(Failure::new(Kind::TimeOver, message).with(request.json));
        }
        sleep(LOOK_EVERY).await;
        request = read_again(client, id, Some(until), screen, || look::request(client, id)).await?;
    }
    Ok(request)
}

/// Whether the request is in a batch that ends without an operator.
async fn waits_for_batch(client: &Client, request: &RequestAnswer) -> bool {
    if request.status != OperationStatus::InBatch {
        return false;
    }
    let Some(number) = &request.batch_id else { return true };
    !look::batch(client, number).await.is_ok_and(|batch| batch.needs_operator())
}

async fn delete<T: DeserializeOwned>(client: &Client, path: String) -> Result<Answer<T>, Failure> {
    client.read(Call { method: Method::DELETE, ..Call::get(path) }).await
}
