//! Finds the bearer token for a command, and renews it while the command runs.

use adapters::config::Secret;
use jsonwebtoken::get_current_timestamp;
use reqwest::Url;
use serde::Deserialize;
use tokio::sync::Mutex;

use super::failure::{Failure, Kind};
use super::provider::expiry;
use super::session::SessionFile;
use super::{cause, http_client};
use crate::environment::variable;
use crate::installation::Installation;

/// A token is renewed this long before its end, so that it does not expire on its way.
const MARGIN_S: u64 = 30;

/// The source of a command's bearer token.
#[derive(Debug)]
pub enum Credentials {
    None,
    /// `MUSTER_TOKEN`.
    Variable(Secret),
    /// The profile's `token_command`, and its last output.
    Printed(String, Mutex<Secret>),
    /// The token that `muster login` has just received.
    Unstored(Secret),
    Session(SessionFile),
    /// The token of a server of `muster setup`. Each start of the server makes a new one.
    Local(Mutex<Secret>),
    GitHubJob(GitHubJob),
}

impl Credentials {
    /// The first source that has a token.
    pub async fn find(command: Option<&str>, session: Option<SessionFile>, url: &str) -> Result<Self, Failure> {
        if let Some(token) = variable("MUSTER_TOKEN") {
            return Ok(Self::Variable(Secret::new(token.trim())));
        }
        if let Some(command) = command {
            return Ok(Self::Printed(command.to_owned(), Mutex::new(Secret::new(printed(command).await?))));
        }

        let local = Installation::token_for(url);
        if let Some(session) = session.filter(SessionFile::exists) {
            // An earlier installation on this machine may have had the same address.
            let is_left_over = local.is_some() && session.is_for_another_server(url).await;
            if !is_left_over {
                return Ok(Self::Session(session));
            }
        }

        Ok(match local {
            Some(token) => Self::Local(Mutex::new(Secret::new(token))),
            None => GitHubJob::find(url).map_or(Self::None, Self::GitHubJob),
        })
    }

    pub async fn token(&self) -> Result<Option<Secret>, Failure> {
        Ok(Some(match self {
            Self::None => return Ok(None),
            Self::Variable(token) | Self::Unstored(token) => token.clone(),
            Self::Printed(_, last) | Self::Local(last) => last.lock().await.clone(),
            Self::Session(file) => Secret::new(file.token().await?),
            Self::GitHubJob(job) => job.token().await?,
        }))
    }

    /// Gets a new token after the server at `url` has refused the present one. Returns whether this source can do that.
    pub async fn renew(&self, url: &str) -> Result<bool, Failure> {
        match self {
            Self::Printed(command, last) => *last.lock().await = Secret::new(printed(command).await?),
            Self::Local(last) => {
                let starting = || Failure::new(Kind::Unavailable, format!("the Muster at {url} has not finished its start"));
                *last.lock().await = Secret::new(Installation::token_for(url).ok_or_else(starting)?);
            }
            _ => return Ok(false),
        }
        Ok(true)
    }

    /// What the user can do if the server refuses the caller.
    pub fn hint(&self) -> &'static str {
        match self {
            Self::None => "Run `muster login`, or set MUSTER_TOKEN to a bearer token, or give the profile a token_command that prints one.",
            Self::Variable(token) if token.expose().starts_with(admit::bearer::tokens::PREFIX) => "The token comes from MUSTER_TOKEN.",
            Self::Variable(_) => "The token comes from MUSTER_TOKEN: set it to a new one.",
            Self::Printed(..) => "The token comes from the profile's token_command: sign in again with the tool that it calls.",
            Self::Unstored(_) => {
                "The server refuses the token of its sign-in service: ask an operator to check JWT_AUDIENCE and PAGE_TOKEN."
            }
            Self::Local(_) => "Each start of `muster serve` makes a new token: run the command again.",
            Self::Session(_) => "The token comes from your session: run `muster login`.",
            Self::GitHubJob(_) => {
                "The token comes from GitHub Actions: the server needs a job_issuer whose audience is its address, or MUSTER_AUDIENCE."
            }
        }
    }
}

/// Whether a token with this end can still be sent.
pub fn is_valid(expires_at: u64) -> bool {
    get_current_timestamp() + MARGIN_S < expires_at
}

/// A job of GitHub Actions with the permission `id-token: write`. Its tokens last only minutes.
#[derive(Debug)]
pub struct GitHubJob {
    request_url: Url,
    request_token: Secret,
    last: Mutex<Secret>,
}

impl GitHubJob {
    /// By default the audience is the server's address, so that no other service accepts the token.
    fn find(server: &str) -> Option<Self> {
        let mut request_url = Url::parse(&variable("ACTIONS_ID_TOKEN_REQUEST_URL")?).ok()?;
        request_url.query_pairs_mut().append_pair("audience", variable("MUSTER_AUDIENCE").as_deref().unwrap_or(server));
        Some(Self { request_url, request_token: Secret::new(variable("ACTIONS_ID_TOKEN_REQUEST_TOKEN")?), last: Mutex::default() })
    }

    async fn token(&self) -> Result<Secret, Failure> {
        #[derive(Deserialize)]
        struct Answer {
            value: String,
        }
        let mut last = self.last.lock().await;
        if !expiry(last.expose()).is_some_and(is_valid) {
            let http = http_client(self.request_url.as_str(), reqwest::redirect::Policy::none())?;
            let request = http.get(self.request_url.clone()).bearer_auth(self.request_token.expose());
            let answer = async { request.send().await?.error_for_status()?.json::<Answer>().await }.await;
            let failure = |why: reqwest::Error| Failure::new(Kind::SignIn, format!("GitHub Actions returned no token ({})", cause(&why)));
            *last = Secret::new(answer.map_err(failure)?.value);
        }
        Ok(last.clone())
    }
}

async fn in_shell(command: &str) -> std::io::Result<std::process::Output> {
    let output = tokio::process::Command::new("sh").args(["-c", command]).stderr(std::process::Stdio::inherit()).output().await;
    // Windows has `sh` only with tools such as Git Bash.
    #[cfg(windows)]
    if output.as_ref().is_err_and(|why| why.kind() == std::io::ErrorKind::NotFound) {
        let mut shell = tokio::process::Command::new("cmd");
        return shell.raw_arg(format!("/D /S /C \"{command}\"")).stderr(std::process::Stdio::inherit()).output().await;
    }
    output
}

async fn printed(command: &str) -> Result<String, Failure> {
    let output = in_shell(command).await;
    let output = output.map_err(|why| Failure::new(Kind::Usage, format!("the token_command cannot be started: {why}")))?;
    let token = String::from_utf8_lossy(&output.stdout).trim().to_owned();
    if !output.status.success() || token.is_empty() {
        let ended = if output.status.success() { "printed nothing".to_owned() } else { format!("failed ({})", output.status) };
        return Err(Failure::new(Kind::SignIn, format!("the token_command {ended}: {command}")));
    }
    Ok(token)
}
