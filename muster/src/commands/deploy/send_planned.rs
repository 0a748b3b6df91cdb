//! Sends the requests of a promotion or of its rollback, and waits for them.

use api::admissions::{ItemResult, ItemResults, NewRequest};
use model::request::{PROMOTION_STEP, exact_json};
use reqwest::Method;
use serde_json::{Value, json};
use sha2::{Digest, Sha256};
use tokio::time::Instant;
use uuid::Uuid;

use super::outcome::Outcome;
use crate::client::failure::{Failure, Kind};
use crate::client::{BATCH_PATH, Call, Client};
use crate::commands::base::outage::until_ctrl_c;
use crate::commands::base::repository::Destination;
use crate::commands::base::send_request::Sending;
use crate::commands::base::waiting::{Goal, to_its_end};
use crate::commands::deploy::{Options, addressed, wrong};
use crate::screen::Screen;

/// Hex digits that keep the idempotency keys of the services apart.
const KEY_DIGITS: usize = 12;

/// The idempotency key of one service.
pub(super) fn own_key(key: &str, service: &str) -> String {
    format!("{key}-{}", &hex::encode(Sha256::digest(service))[..KEY_DIGITS])
}

/// One call carries many requests, so that they reach the same round. In a dry run, the server stores none of them.
pub(super) async fn all(
    client: &Client,
    options: &Options,
    to: &Destination,
    outcomes: &mut [Outcome<'_>],
    screen: &Screen,
) -> Result<(), Failure> {
    let key = options.sending.key.clone().unwrap_or_else(|| format!("muster-{}", Uuid::now_v7()));
    let mut items = Vec::new();
    for outcome in outcomes {
        let service = outcome.service;
        let Some(planned) = &service.request else { continue };
        let mut change = exact_json(&planned.change).map_err(wrong)?;
        // A command that is repeated with its --key continues the same promotion.
        if let Some(promotion) = change.get_mut("promotion") {
            promotion["key"] = json!(key);
        }
        let body = addressed(options.body(&planned.subject_id, change), to);
        items.push((outcome, NewRequest { idempotency_key: Some(own_key(&key, &service.service)), ..body }));
    }

    for some in items.chunks_mut(PROMOTION_STEP) {
        let requests: Vec<&NewRequest> = some.iter().map(|(_, body)| body).collect();
        let batch = json!({ "requests": requests, "dry_run": options.dry_run });
        let call = Call { method: Method::POST, body: Some(&batch), ..Call::get(BATCH_PATH) };
        let mut answers = client.read::<ItemResults<ItemResult<Value>>>(call).await.map(|answer| answer.typed.results.into_iter());

        for (outcome, body) in some {
            match answers.as_mut().map(Iterator::next) {
                Ok(Some(ItemResult { request: Some(admitted), .. })) => outcome.admitted = Some(admitted),
                Ok(Some(ItemResult { http_status, problem, .. })) => {
                    let failure = Failure::of_problem(http_status, problem.unwrap_or_default());
                    outcome.failure = Some(Options::explained(failure, body, to, screen));
                }
                Ok(None) => outcome.failure = Some(Failure::new(Kind::Unavailable, "the server's answer lacks this request")),
                Err(failure) => outcome.failure = Some(failure.clone()),
            }
        }
    }
    Ok(())
}

/// Follows one request after the other. `--timeout` counts for all of them together.
pub(super) async fn wait(client: &Client, sending: &Sending, outcomes: &mut [Outcome<'_>], screen: &Screen) -> Result<(), Failure> {
    for outcome in outcomes.iter() {
        outcome.tell_admission(screen);
    }

    let mut until = sending.timeout.map(|limit| Instant::now() + limit);
    let waiting = async {
        for outcome in outcomes {
            let Some(id) = outcome.admitted.as_ref().map(|admitted| admitted.id().to_owned()) else { continue };
            screen.say(&format!("\n{}:", outcome.service.service));
            match to_its_end(client, &id, Goal::of(sending.applied), until, screen).await {
                Ok(ended) => outcome.ended = Some(ended),
                Err(failure) => {
                    // The command has waited through a whole outage. It does not do so again for each service.
                    if failure.kind() == Kind::Unavailable {
                        until = Some(Instant::now());
                    }
                    screen.say(failure.message().lines().next().unwrap_or_default());
                    outcome.failure = Some(failure);
                }
            }
        }
        Ok::<(), Failure>(())
    };
    until_ctrl_c("the command has stopped waiting, and Muster continues. See the result: muster deploys", Box::pin(waiting)).await
}
