//! An invocation of the function `ops` with AWS credentials. Lambda does not tell a function who invokes it, so the caller names the actor.

use std::time::Instant;

use adapters::config::{Invoked, OpsConfig};
use adapters::function::check_stack;
use adapters::runner::ops_runner;
use model::input_error::InputError;
use pipeline::relay::Relay;
use serde_json::Value;

use crate::Deployment;
use crate::answer::OpsAnswer;

/// State that all invocations share.
pub struct Direct {
    pub relay: Relay,
    pub deployment: Deployment,
    /// The API of this stack.
    pub api_id: Option<String>,
}

impl Direct {
    /// # Errors
    /// A sentence naming the setting that is wrong.
    pub fn new(Invoked { config, api_id }: Invoked<OpsConfig>) -> Result<Self, String> {
        Ok(Self { relay: ops_runner(&config)?, deployment: Deployment::of_stack(&config), api_id })
    }

    /// # Errors
    /// As [`crate::handle`].
    pub async fn handle(&self, mut event: Value, stop_at: Instant) -> Result<Value, lambda_runtime::Error> {
        if let Err(problem) = check_stack(&mut event, self.api_id.as_deref()) {
            return Ok(OpsAnswer::malformed(vec![InputError::invalid("api_id", problem)]).into_value(None));
        }
        if event.is_object() {
            event["actor_unverified"] = true.into();
        }
        self.deployment.describe_in(&mut event);
        crate::handle(&self.relay, event, stop_at).await
    }
}
