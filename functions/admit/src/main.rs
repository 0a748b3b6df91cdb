//! Cold start of `admit`.

use std::sync::Arc;

use adapters::config::AdmitConfig;
use adapters::function::{Function, cannot_start, with_metrics};
use adapters::http_event;
use admit::AdmitState;
use lambda_http::lambda_runtime::run_concurrent;
use lambda_http::{Body, Request, service_fn};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_http::Error> {
    let function = Arc::new(Function::new(AdmitConfig::from, |config| AdmitState::new(config).map_err(|why| why.to_string())));
    let respond = move |request: Request| {
        let function = Arc::clone(&function);
        async move {
            match function.state().await {
                Ok(state) => with_metrics(admit::handle(&state, request)).await,
                Err(why) => Ok(cannot_start(&why)?.map(Body::Text)),
            }
        }
    };
    // Lambda may send several requests to one process at the same time. One thread is enough, because the database does the work.
    run_concurrent(service_fn(move |event| http_event::answer(event, "http-post-request.json", respond.clone()))).await
}
