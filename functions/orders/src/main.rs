//! Cold start of `orders`.

use std::time::Instant;

use adapters::config::OrdersConfig;
use adapters::function::{Function, cannot_start, with_metrics};
use adapters::http_event;
use lambda_http::lambda_runtime::run;
use lambda_http::{Body, service_fn};
use orders::OrdersState;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_http::Error> {
    let function = &Function::new(OrdersConfig::from, OrdersState::new);
    let respond = |request| async move {
        let arrived_at = Instant::now();
        match function.state().await {
            Ok(state) => with_metrics(orders::handle(&state, request, arrived_at)).await,
            Err(why) => Ok(cannot_start(&why)?.map(Body::Text)),
        }
    };
    run(service_fn(|event| http_event::answer(event, "http-post-ops.json", respond))).await
}
