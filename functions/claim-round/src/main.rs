//! Cold start of `claim-round`.

use adapters::config::RunnerConfig;
use adapters::function::{serve, start};
use adapters::runner::runner;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_runtime::Error> {
    let relay = start(RunnerConfig::from, |config| runner(&config))?;
    serve(|event, stop_at| claim_round::handle(&relay, event, stop_at)).await
}
