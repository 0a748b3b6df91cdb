//! Cold start of `ops`.

use adapters::config::OpsConfig;
use adapters::function::{serve, start};
use adapters::runner::ops_runner;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_runtime::Error> {
    let (relay, provider) = start(OpsConfig::from, |config| Ok((ops_runner(&config)?, config.provider)))?;
    serve(|mut event, stop_at| {
        if let Some(provider) = &provider {
            ops::note_sign_in(&mut event, provider);
        }
        ops::handle(&relay, event, stop_at)
    })
    .await
}
