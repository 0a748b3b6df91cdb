//! Cold start of `ops`.

use adapters::config::OpsConfig;
use adapters::runner::ops_runner;
use adapters::telemetry;
use lambda_runtime::{Error, LambdaEvent, service_fn};
use pipeline::deadline;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    telemetry::init();
    let config = OpsConfig::from_environment().map_err(|why| why.to_string());
    let started = config.and_then(|config| Ok((ops_runner(&config)?, config.provider)));
    let (runner, provider) = started.inspect_err(|why| telemetry::start_refused(why))?;
    let runner = &runner;
    let serve = async |mut event: LambdaEvent<serde_json::Value>| {
        if let Some(provider) = &provider {
            ops::note_sign_in(&mut event.payload, provider);
        }
        let answer = Box::pin(ops::handle(runner, event.payload, deadline::stop_at(event.context.deadline))).await;
        telemetry::flush();
        answer
    };
    lambda_runtime::run(service_fn(serve)).await
}
