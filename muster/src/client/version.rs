//! Decides whether a server is too old for this command.
//!
//! `GET /health` names the version, also that of a stack's functions. Most commands ask only when a call or an answer was not understood.

use std::time::Duration;

use serde::de::DeserializeOwned;
use serde_json::{Value, json};

use super::failure::{Failure, Kind};
use super::{Answer, Client};

pub(super) const OLDEST_SERVER: &str = "0.5.0";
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

    /// # Errors
    /// If the server is known to be too old.
    pub async fn check_version(&self) -> Result<(), Failure> {
        self.too_old(self.has_answered()).await.map_or(Ok(()), Err)
    }

    /// Replaces a failure that the age of the server can explain.
    pub(super) async fn or_too_old(&self, failure: Failure) -> Failure {
        if !matches!(failure.kind(), Kind::Usage | Kind::NotFound) {
            return failure;
        }
        self.explain_by_version(failure).await
    }

    /// Replaces a failure of any kind if the server is too old.
    pub async fn explain_by_version(&self, failure: Failure) -> Failure {
        let is_of_function = failure.to_json().get("problems").is_some();
        let is_muster = self.has_answered() || is_of_function || !failure.name().is_empty();
        self.too_old(is_muster).await.unwrap_or(failure)
    }

    /// `is_muster`: an earlier answer has come from Muster, and not from another service at a wrong address.
    async fn too_old(&self, is_muster: bool) -> Option<Failure> {
        let health = self.health.get_or_init(|| Box::pin(self.read_health())).await.as_ref()?;
        let version = old_version(health, is_muster)?;
        let message = format!("the server at {} has {version}, but this command needs {OLDEST_SERVER} or later", self.profile.url);
        Some(Failure::new(Kind::Usage, message).then("Upgrade the server, or use the command of its version."))
    }

    /// The status does not matter, because a server without its database names its version, too.
    async fn read_health(&self) -> Option<Value> {
        let request = self.http.get(format!("{}/health", self.profile.url)).timeout(HEALTH_LIMIT);
        request.send().await.ok()?.json().await.ok()
    }
}

/// The version in words. `None`: it is supported, or the answer does not show it.
fn old_version(health: &Value, is_muster: bool) -> Option<String> {
    // API Gateway answers so for a stack without this route.
    if *health == json!({ "message": "Not Found" }) {
        return is_muster.then(|| "a version before 0.3.0".to_owned());
    }
    if !health["healthy"].is_boolean() {
        return None;
    }

    match health["version"].as_str() {
        Some(version) => (major_and_minor(version)? < major_and_minor(OLDEST_SERVER)?).then(|| format!("version {version}")),
        None => is_muster.then(|| "version 0.1.0".to_owned()),
    }
}

fn major_and_minor(version: &str) -> Option<(u32, u32)> {
    let mut numbers = version.split('.').map(str::parse::<u32>);
    Some((numbers.next()?.ok()?, numbers.next()?.ok()?))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn versions_are_compared_as_numbers() {
        for (version, is_old) in [("0.2.0", true), ("0.4.9", true), ("0.5.0", false), ("0.10.0", false), ("1.0.0-rc1", false), ("", false)]
        {
            assert_eq!(old_version(&json!({ "healthy": true, "version": version }), false).is_some(), is_old, "{version}");
        }
    }

    #[test]
    fn an_answer_without_a_version_counts_only_if_it_is_from_muster() {
        for health in [json!({ "healthy": true }), json!({ "message": "Not Found" })] {
            assert!(old_version(&health, true).is_some() && old_version(&health, false).is_none(), "{health}");
        }
        for of_proxy in [json!({ "message": "Forbidden" }), json!({ "version": "0.1.0" }), json!("ok")] {
            assert_eq!(old_version(&of_proxy, true), None, "{of_proxy}");
        }
    }
}
