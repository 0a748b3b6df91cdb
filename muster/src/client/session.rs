//! Stores the tokens of `muster login`, in one file for each profile and server. Only the user can read it.

use std::fs::{self, File};
use std::io::ErrorKind;
use std::path::PathBuf;

use api::caller::SignInSettings;
use reqwest::StatusCode;
use reqwest::redirect::Policy;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use super::credentials::is_valid;
use super::failure::{Failure, Kind};
use super::http_client;
use super::provider::{Provider, Tokens};
use crate::home;

#[derive(Serialize, Deserialize)]
pub struct Session {
    /// As at the sign-in, so a server cannot direct the refresh token to another provider later.
    pub settings: SignInSettings,
    pub tokens: Tokens,
}

#[derive(Debug)]
pub struct SessionFile {
    folder: PathBuf,
    name: String,
    path: PathBuf,
}

impl SessionFile {
    /// The file's name depends on the address, so a command for another server does not find the tokens. `None`: the user has no home.
    pub fn of(profile: Option<&str>, url: &str) -> Option<Self> {
        let folder = home::profiles()?.with_file_name("sessions");
        let url = reqwest::Url::parse(url).ok()?;
        let name = hex::encode(Sha256::digest(format!("{url} {}", profile.unwrap_or_default())));
        Some(Self { path: folder.join(format!("{name}.json")), folder, name })
    }

    pub fn exists(&self) -> bool {
        self.path.exists()
    }

    /// Whether the server at this address says that it has no sign-in, or another one than that of the session.
    pub async fn is_for_another_server(&self, url: &str) -> bool {
        let (Ok(session), Ok(http)) = (self.read(), http_client(url, Policy::none())) else { return false };
        let Ok(answer) = http.get(format!("{url}/sign-in")).send().await else { return false };
        if answer.status() == StatusCode::NOT_FOUND {
            return true;
        }

        let Ok(present) = answer.json::<SignInSettings>().await else { return false };
        (present.issuer, present.client_id) != (session.settings.issuer, session.settings.client_id)
    }

    /// A valid token. It is renewed if necessary.
    ///
    /// # Errors
    /// If the session has ended, or the provider does not answer.
    pub async fn token(&self) -> Result<String, Failure> {
        let tokens = self.read()?.tokens;
        if is_valid(tokens.expires_at) {
            return Ok(tokens.bearer);
        }
        // Many providers accept a refresh token only once. So one command renews it, and the others read the result.
        let _lock = self.lock().await?;
        let Session { settings, tokens } = self.read()?;
        if is_valid(tokens.expires_at) {
            return Ok(tokens.bearer);
        }
        let refresh = tokens.refresh.ok_or_else(|| ended("the sign-in service gave no refresh token"))?;
        let renewed = Provider::discover(&settings).await?.refresh(&refresh).await;
        let tokens = renewed.map_err(|failure| if failure.kind() == Kind::SignIn { ended(failure.message()) } else { failure })?;
        let session = Session { settings, tokens };
        self.write(&session)?;
        Ok(session.tokens.bearer)
    }

    pub async fn store(&self, session: &Session) -> Result<(), Failure> {
        let _lock = self.lock().await?;
        self.write(session)
    }

    /// Deletes the file, and returns its session if that is readable.
    pub async fn remove(&self) -> Result<Option<Session>, Failure> {
        let _lock = self.lock().await?;
        let session = self.read().ok();
        match fs::remove_file(&self.path) {
            Err(why) if why.kind() != ErrorKind::NotFound => Err(self.unwritable(&why)),
            _ => Ok(session),
        }
    }

    fn read(&self) -> Result<Session, Failure> {
        let bytes = fs::read(&self.path).map_err(|why| ended(&format!("{} cannot be read: {why}", self.path.display())))?;
        serde_json::from_slice(&bytes).map_err(|_| ended(&format!("{} is damaged", self.path.display())))
    }

    fn write(&self, session: &Session) -> Result<(), Failure> {
        let text = serde_json::json!(session).to_string();
        home::write_private(&self.folder, &format!("{}.json", self.name), &text).map(drop).map_err(|why| self.unwritable(&why))
    }

    /// Creates the folder, and waits until no other command changes this session. The lock ends with the returned file.
    async fn lock(&self) -> Result<File, Failure> {
        let file = home::lock_file(&self.folder, &format!("{}.lock", self.name)).map_err(|why| self.unwritable(&why))?;
        let locked = tokio::task::spawn_blocking(move || file.lock().map(|()| file));
        locked.await.unwrap_or_else(|why| Err(why.into())).map_err(|why| self.unwritable(&why))
    }

    fn unwritable(&self, why: &std::io::Error) -> Failure {
        Failure::new(Kind::Usage, format!("the session in {} cannot be changed: {why}", self.folder.display()))
    }
}

fn ended(reason: &str) -> Failure {
    Failure::new(Kind::SignIn, format!("your session has ended: {reason}")).then("Run `muster login`.")
}
