//! Cold start of `admit`.

use adapters::config::AdmitConfig;
use adapters::function::{start, with_metrics};
use admit::AdmitState;
use lambda_http::{Request, run_concurrent, service_fn};

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_http::Error> {
    let state = start(AdmitConfig::from, |config| AdmitState::new(config).map_err(|why| why.to_string()))?;
    // Lambda may send several requests to one process at the same time. One thread is enough, because the database does the work.
    run_concurrent(service_fn(move |request: Request| {
        let state = state.clone();
        async move { with_metrics(admit::handle(&state, request)).await }
    }))
    .await
}
