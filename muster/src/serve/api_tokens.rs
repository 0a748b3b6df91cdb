//! Takes the API tokens from the file of settings, while the server runs.

use std::path::PathBuf;
use std::sync::{Mutex, PoisonError};

use adapters::config::Issuer;
use admit::bearer::Entries;
use admit::bearer::jobs::JobIssuer;
use admit::bearer::tokens::Token;

use super::settings::{Settings, tokens_in};
use crate::input;

pub struct TokenFile {
    path: PathBuf,
    own_token: Option<Token>,
    scraper: Option<Token>,
    company: Option<Issuer>,
    job_issuers: Vec<JobIssuer>,
    /// The result of the last read, and its state.
    last: Mutex<Option<(Result<String, String>, FileState)>>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
pub enum FileState {
    Valid,
    /// The earlier tokens stay, so a typing error stops no job.
    Unusable,
}

impl TokenFile {
    /// `None`: there is no file. A pipe can be read only once, so it counts as none.
    pub fn of(settings: &Settings) -> Option<Self> {
        Some(Self {
            path: settings.file.clone().filter(|path| path.is_file())?,
            own_token: settings.own_token.clone(),
            scraper: settings.scraper.clone(),
            company: settings.admit.callers.issuer.clone(),
            job_issuers: settings.entries.job_issuers.clone(),
            last: Mutex::default(),
        })
    }

    /// Gives all tokens to `take`, if the text has changed. The file's time is too coarse to show that.
    pub fn follow(&self, take: impl FnOnce(Vec<Token>)) -> FileState {
        let mut last = self.last.lock().unwrap_or_else(PoisonError::into_inner);
        let text = input::unicode(&self.path);
        if let Some((known, state)) = &*last
            && *known == text
        {
            return *state;
        }
        let state = match text.clone().and_then(|text| self.checked(&text)).map(take) {
            Ok(()) => FileState::Valid,
            Err(error) => {
                tracing::warn!(event = "api_tokens_not_replaced", error);
                FileState::Unusable
            }
        };
        *last = Some((text, state));
        state
    }

    fn checked(&self, text: &str) -> Result<Vec<Token>, String> {
        let mut entries = Entries { tokens: tokens_in(text)?, job_issuers: self.job_issuers.clone() };
        entries.tokens.extend(self.own_token.clone());
        let mut problems = entries.problems(self.company.as_ref());
        if self.scraper.as_ref().is_some_and(|scraper| entries.tokens.iter().any(|token| token.sha256() == scraper.sha256())) {
            problems.push("METRICS_TOKEN is also an API token".to_owned());
        }
        if problems.is_empty() { Ok(entries.tokens) } else { Err(problems.join("; ")) }
    }
}
