//! Cold start of `migrate`.

use adapters::config::MigrateConfig;
use adapters::function::{serve, start};
use migrate::Migrator;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), lambda_runtime::Error> {
    let migrator = start(MigrateConfig::from, |config| Ok(Migrator::new(config)))?;
    serve(|event, _| migrate::handle(&migrator, event)).await
}
