//! Decides whether a server is too old for this command.
//!
//! `GET /health` names the version, also that of a stack's functions. A command asks only when a call or an answer was not understood.

use std::time::Duration;

use serde::de::DeserializeOwned;
use serde_json::Value;

use super::failure::{Failure, Kind};
use super::{Answer, Client};

pub(super) const OLDEST_SERVER: &str = "0.7.0";
const HEALTH_LIMIT: Duration = Duration::from_secs(5);

impl Client {
    /// The answer in its type.
    ///
    /// # Errors
    /// If it has another form.
    pub async fn typed<T: DeserializeOwned>(&self, answer: Value) -> Result<Answer<T>, Failure> {
        let failure = match Answer::of(answer) {
            Ok(answer) => return Ok(answer),
            Err(failure) => failure,
        };
        Err(self.or_too_old(failure).await)
    }

    /// Passes on the result of printing an answer.
    ///
    /// # Errors
    /// Its failure, or that the server is too old.
    pub async fn understood(&self, shown: Result<(), Failure>) -> Result<(), Failure> {
        let Err(failure) = shown else { return Ok(()) };
        Err(self.or_too_old(failure).await)
    }

    /// The failure for an answer without a member that each supported server sends.
    pub async fn missing_member(&self, name: &str) -> Failure {
        self.or_too_old(Failure::new(Kind::Usage, format!("the server's answer lacks the member {name}"))).await
    }

    /// Replaces a failure that the age of the server can explain.
    pub(super) async fn or_too_old(&self, failure: Failure) -> Failure {
        if !matches!(failure.kind(), Kind::Usage | Kind::NotFound) {
            return failure;
        }
        let health = self.health.get_or_init(|| Box::pin(self.read_health())).await;
        let Some(version) = health.as_ref().and_then(old_version) else { return failure };
        let message = format!("the server at {} has version {version}, but this command needs {OLDEST_SERVER} or later", self.profile.url);
        Failure::new(Kind::Usage, message).then("Upgrade the server, or use the command of its version.")
    }

    /// The status does not matter, because a server without its database names its version, too.
    async fn read_health(&self) -> Option<Value> {
        let request = self.http.get(format!("{}/health", self.profile.url)).timeout(HEALTH_LIMIT);
        request.send().await.ok()?.json().await.ok()
    }
}

/// `None`: the version is supported, or the answer is not from Muster.
fn old_version(health: &Value) -> Option<&str> {
    let version = health["version"].as_str()?;
    let is_old = major_and_minor(version)? < major_and_minor(OLDEST_SERVER)?;
    (health["healthy"].is_boolean() && is_old).then_some(version)
}

fn major_and_minor(version: &str) -> Option<(u32, u32)> {
    let mut numbers = version.split('.').map(str::parse::<u32>);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        for (version, is_old) in [("0.2.0", true), ("0.6.9", true), ("0.7.0", false), ("0.10.0", false), ("1.0.0-rc1", false), ("", false)]
        {
            assert_eq!(old_version(&json!({ "healthy": true, "version": version })).is_some(), is_old, "{version}");
        }
    }

    #[test]
    fn the_answer_of_another_service_names_no_version() {
        for of_proxy in [json!({ "message": "Forbidden" }), json!({ "version": "0.1.0" }), json!("ok")] {
            assert_eq!(old_version(&of_proxy), None, "{of_proxy}");
        }
    }
}
