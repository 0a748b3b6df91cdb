//! Cold start of `webhook`.

use adapters::config::WebhookConfig;
use adapters::function::{start, with_metrics};
use lambda_http::{run, service_fn};
use webhook::WebhookState;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_http::Error> {
    let state = start(WebhookConfig::from, WebhookState::new)?;
    run(service_fn(|request| with_metrics(webhook::handle(&state, request)))).await
}
