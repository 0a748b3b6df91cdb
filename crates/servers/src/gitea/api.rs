//! Calls the API of a running Gitea as one of its users.

use std::collections::BTreeMap;
use std::time::Duration;

use anyhow::{Context, Result, ensure};
use reqwest::{Client, RequestBuilder};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::User;
use super::home::Home;
use crate::environment;

/// `local with-gitea` describes its server in this variable.
pub const VARIABLE: &str = "TEST_GITEA";
/// A commit of 1,000 files can take a minute on a loaded machine.
const CALL_LIMIT: Duration = Duration::from_secs(180);

/// Access to a running Gitea. It does not keep the server alive.
#[derive(Debug, Clone)]
pub struct Gitea {
    access: Access,
    http: Client,
}

#[derive(Debug, Clone, Serialize, Deserialize)]
struct Access {
    url: String,
    home: Home,
    tokens: BTreeMap<User, String>,
}

#[derive(Debug, Clone, PartialEq, Eq)]
pub struct Reply {
    pub status: u16,
    /// A body that is no JSON becomes a string.
    pub body: Value,
}

impl Gitea {
    pub(super) fn new(port: u16, home: Home, admin_token: String) -> Result<Self> {
        Self::with(Access { url: format!("http://127.0.0.1:{port}"), home, tokens: BTreeMap::from([(User::Admin, admin_token)]) })
    }

    fn with(access: Access) -> Result<Self> {
        // No connection is kept, because it would be dead after a restart.
        let http = Client::builder().no_proxy().tls_certs_only([]).timeout(CALL_LIMIT).pool_max_idle_per_host(0).build();
        Ok(Self { access, http: http.context("the HTTP client cannot be built")? })
    }

    /// The server that `local with-gitea` has started for this process.
    ///
    /// # Errors
    /// If [`VARIABLE`] is unset or wrong.
    pub fn from_environment() -> Result<Self> {
        let text = environment::variable(VARIABLE).with_context(|| format!("{VARIABLE} is not set: run this with `make test-gitea`"))?;
        Self::with(serde_json::from_str(&text).with_context(|| format!("{VARIABLE} does not come from `local with-gitea`"))?)
    }

    /// The value of [`VARIABLE`] for another process.
    ///
    /// # Errors
    /// If the path of Gitea's folder is not Unicode.
    pub fn to_variable(&self) -> Result<String> {
        Ok(serde_json::to_string(&self.access)?)
    }

    /// `http://127.0.0.1:PORT`
    #[must_use]
    pub fn url(&self) -> &str {
        &self.access.url
    }

    #[must_use]
    pub fn token(&self, user: User) -> &str {
        &self.access.tokens[&user]
    }

    /// Calls `path` below `/api/v1`. `Value::Null` sends no body.
    ///
    /// # Errors
    /// If no answer comes. A refusal is an answer.
    pub async fn call(&self, user: User, method: &str, path: &str, body: Value) -> Result<Reply> {
        let call = self.request(method, path)?.header("authorization", format!("token {}", self.token(user)));
        Reply::to(if body.is_null() { call } else { call.json(&body) }).await
    }

    pub(super) fn request(&self, method: &str, path: &str) -> Result<RequestBuilder> {
        Ok(self.http.request(method.parse()?, format!("{}/api/v1{path}", self.url())))
    }

    /// A call of the protocol between Gitea Actions and its runners.
    pub(super) fn runner_request(&self, procedure: &str) -> RequestBuilder {
        self.http.post(format!("{}/api/actions/runner.v1.RunnerService/{procedure}", self.url()))
    }

    pub(super) fn keep_token(&mut self, user: User, token: &str) {
        self.access.tokens.insert(user, token.to_owned());
    }

    pub(super) fn home(&self) -> &Home {
        &self.access.home
    }
}

impl Reply {
    pub(super) async fn to(call: RequestBuilder) -> Result<Self> {
        let answer = call.send().await.context("Gitea does not answer")?;
        let status = answer.status().as_u16();
        let text = answer.text().await.context("Gitea's answer ended early")?;
        Ok(Self { status, body: serde_json::from_str(&text).unwrap_or(Value::String(text)) })
    }

    /// The body of a success.
    ///
    /// # Errors
    /// If the status is not 2xx.
    pub fn ok(self) -> Result<Value> {
        ensure!((200..300).contains(&self.status), "Gitea answered {}: {}", self.status, self.body);
        Ok(self.body)
    }
}
