//! Cold start of `settle`.

use adapters::config::RunnerConfig;
use adapters::runner::runner;
use adapters::telemetry;
use lambda_runtime::{Error, LambdaEvent, service_fn};
use pipeline::deadline;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    telemetry::init();
    let runner = RunnerConfig::from_environment().map_err(|why| why.to_string()).and_then(|config| runner(&config));
    let runner = runner.inspect_err(|why| telemetry::start_refused(why))?;
    let runner = &runner;
    let serve = async |event: LambdaEvent<serde_json::Value>| {
        let answer = Box::pin(settle::handle(runner, event.payload, deadline::stop_at(event.context.deadline))).await;
        telemetry::flush();
        answer
    };
    lambda_runtime::run(service_fn(serve)).await
}
