//! Files of the repository, which are no JSON.

use std::time::Instant;

use reqwest::header::{CONTENT_TYPE, HeaderValue};
use reqwest::{Method, StatusCode};
use sha2::{Digest, Sha256};

use super::{Client, body_of, lost, take_body, too_large};
use crate::forge::{ForgeError, ForgeResult};

impl Client {
    /// Lower-case hex SHA-256 of a body of any length. The body is never completely in memory.
    pub async fn sha256_of(&self, call: &'static str, route: &str) -> ForgeResult<String> {
        let mut hash = Sha256::new();
        self.each_chunk(call, route, |chunk| hash.update(chunk)).await?;
        Ok(hex::encode(hash.finalize()))
    }

    /// A body without any conversion; `None`: it exceeds `limit`, in bytes.
    pub async fn bytes_of(&self, call: &'static str, route: &str, limit: usize) -> ForgeResult<Option<Vec<u8>>> {
        let mut body = Some(Vec::new());
        let take = |chunk: &[u8]| match &mut body {
            Some(taken) if taken.len() + chunk.len() <= limit => taken.extend_from_slice(chunk),
            _ => body = None,
        };
        self.each_chunk(call, route, take).await?;
        Ok(body)
    }

    async fn each_chunk(&self, call: &'static str, route: &str, mut take: impl FnMut(&[u8]) + Send) -> ForgeResult<()> {
        self.circuit.admit(Instant::now())?;
        let reading = async {
            let mut response = self.send(call, Method::GET, route, None).await?;
            if !response.status().is_success() {
                return Err(take_body(call, self.api.token_needs, self.call_timeout, response).await?.unexpected());
            }
            while let Some(chunk) = response.chunk().await.map_err(|error| lost(self.call_timeout, error))? {
                take(&chunk);
            }
            Ok(())
        };
        self.noted(reading.await)
    }

    /// Sends a command of Git's protocol, version 2. The circuit does not count a failure, because the API can work without Git over HTTP.
    pub async fn upload_pack(&self, repository: &str, command: String) -> ForgeResult<Vec<u8>> {
        const CALL: &str = "fetch Git objects";
        self.circuit.admit(Instant::now())?;
        let mut headers = self.signature.clone();
        headers.insert(CONTENT_TYPE, HeaderValue::from_static("application/x-git-upload-pack-request"));
        headers.insert("git-protocol", HeaderValue::from_static("version=2"));
        let mut response =
            self.send_to(CALL, Method::POST, &format!("{repository}.git/git-upload-pack"), headers, Some(command.into())).await?;
        if response.status() != StatusCode::OK {
            return Err(ForgeError::Unexpected {
                call: CALL,
                status: response.status().as_u16(),
                detail: "check that Git over HTTP is on".into(),
            });
        }
        body_of(self.call_timeout, &mut response).await?.ok_or_else(|| too_large(CALL))
    }
}
