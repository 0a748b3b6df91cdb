//! The end of a job's log.

use std::time::Instant;

use reqwest::header::{HeaderMap, LOCATION};
use reqwest::{Method, StatusCode, Url};

use super::{Client, lost};
use crate::forge::{ForgeError, ForgeResult};

/// Most failed jobs whose output is read.
pub(crate) const JOBS_MAX: usize = 3;
/// Bytes at the end of a log that are kept.
const END_BYTES: usize = 256 * 1024;
const CALL: &str = "read a log";

impl Client {
    /// `route` is relative to the API's root.
    pub async fn log(&self, route: &str) -> String {
        self.log_at(&format!("{}/{route}", self.api.root), self.signature.clone()).await
    }

    /// Empty if the log cannot be read in half of a call's time. The circuit does not count that, because Muster works without logs.
    pub async fn log_at(&self, path: &str, headers: HeaderMap) -> String {
        let late = |_| Err(ForgeError::unreachable("the log is too long, or comes too slowly".into()));
        tokio::time::timeout(self.call_timeout / 2, self.end_of(path, headers)).await.unwrap_or_else(late).unwrap_or_else(|error| {
            tracing::warn!(event = "job_output_unread", %error);
            String::new()
        })
    }

    async fn end_of(&self, path: &str, headers: HeaderMap) -> ForgeResult<String> {
        self.circuit.admit(Instant::now())?;
        let mut response = self.send_to(CALL, Method::GET, path, headers, None).await?;
        // GitHub keeps logs on another host. That address is signed, and gets no token.
        let stored_at = response.headers().get(LOCATION).and_then(|to| Url::parse(to.to_str().ok()?).ok());
        if let Some(url) = stored_at.filter(|url| response.status() == StatusCode::FOUND && may_follow(&self.base, url)) {
            response = self.http(CALL).await?.get(url).send().await.map_err(|error| lost(self.call_timeout, error))?;
        }
        if response.status() != StatusCode::OK {
            return Err(ForgeError::Unexpected { call: CALL, status: response.status().as_u16(), detail: "there is no log".into() });
        }
        let mut end = Vec::new();
        while let Some(chunk) = response.chunk().await.map_err(|error| lost(self.call_timeout, error))? {
            end.extend_from_slice(&chunk);
            if end.len() > 2 * END_BYTES {
                keep_end(&mut end);
            }
        }
        keep_end(&mut end);
        Ok(String::from_utf8_lossy(&end).into_owned())
    }
}

fn may_follow(forge: &Url, to: &Url) -> bool {
    to.scheme() == "https" || to.origin() == forge.origin()
}

/// Cuts at the start of a line, because the rest of a path could look like another path.
fn keep_end(log: &mut Vec<u8>) {
    if let Some(too_many) = log.len().checked_sub(END_BYTES) {
        let rest_of_line = log[too_many..].iter().position(|byte| *byte == b'\n').unwrap_or_default();
        log.drain(..too_many + rest_of_line);
    }
}
