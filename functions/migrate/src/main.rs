//! Cold start of `migrate`.

use adapters::config::MigrateConfig;
use adapters::function::{Function, with_metrics};
use lambda_runtime::{Error, LambdaEvent, run, service_fn};
use migrate::{Migrator, deployment};
use pipeline::deadline::stop_at;
use serde_json::Value;

#[tokio::main(flavor = "current_thread")]
async fn main() -> Result<(), Error> {
    let function = Function::new(MigrateConfig::from, |config| Ok(Migrator::new(config)));
    let invoke = async |event: LambdaEvent<Value>| {
        let migrator = function.state().await.map_err(|why| why.to_string());
        let migrator = migrator.as_deref().map_err(String::as_str);
        if deployment::is_request(&event.payload) {
            return Ok(deployment::answer(migrator, &event.payload, stop_at(event.context.deadline)).await?);
        }
        migrate::handle(migrator?, event.payload).await
    };
    run(service_fn(|event| with_metrics(invoke(event)))).await
}
