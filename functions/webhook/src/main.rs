//! Cold start of `webhook`.

use adapters::config::WebhookConfig;
use adapters::function::{Function, cannot_start, with_metrics};
use adapters::http_event;
use lambda_http::lambda_runtime::run;
use lambda_http::{Body, service_fn};
use webhook::WebhookState;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_http::Error> {
    let function = &Function::new(WebhookConfig::from, WebhookState::new);
    let respond = |request| async move {
        match function.state().await {
            Ok(state) => with_metrics(webhook::handle(&state, request)).await,
            Err(why) => Ok(cannot_start(&why)?.map(Body::Text)),
        }
    };
    run(service_fn(|event| http_event::answer(event, "http-webhook-push.json", respond))).await
}
