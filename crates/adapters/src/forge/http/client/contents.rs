//! Files of the repository, which are no JSON.

use std::time::Instant;

use reqwest::Method;
use sha2::{Digest, Sha256};

use super::{Client, Taken, lost, take_body, too_large};
use crate::forge::ForgeError;

impl Client {
    /// Lower-case hex SHA-256 of a body of any length. The body is never completely in memory.
    pub async fn sha256_of(&self, call: &'static str, route: &str) -> Result<String, ForgeError> {
        self.circuit.admit(Instant::now())?;
        self.noted(self.hashed(call, route).await)
    }

    /// A body without any conversion; `None`: it exceeds `limit`, in bytes.
    pub async fn bytes_of(&self, call: &'static str, route: &str, limit: usize) -> Result<Option<Vec<u8>>, ForgeError> {
        self.circuit.admit(Instant::now())?;
        let mut body = Some(Vec::new());
        let taken = self.each_chunk(call, route, |chunk| {
            body = body.take().filter(|taken| taken.len() + chunk.len() <= limit).map(|mut taken| {
                taken.extend_from_slice(chunk);
                taken
            });
        });
        let taken = taken.await;
        self.noted(taken)?;
        Ok(body)
    }

    async fn hashed(&self, call: &'static str, route: &str) -> Result<String, ForgeError> {
        let mut hash = Sha256::new();
        self.each_chunk(call, route, |chunk| hash.update(chunk)).await?;
        Ok(hex::encode(hash.finalize()))
    }

    async fn each_chunk(&self, call: &'static str, route: &str, mut take: impl FnMut(&[u8]) + Send) -> Result<(), ForgeError> {
        let mut response = self.send(call, Method::GET, route, None).await?;
        if !response.status().is_success() {
            return match take_body(call, self.api.token_needs, self.call_timeout, response).await? {
                Taken::Whole(reply) => Err(reply.unexpected()),
                Taken::TooLarge => Err(too_large(call)),
            };
        }
        while let Some(chunk) = response.chunk().await.map_err(|error| lost(self.call_timeout, error))? {
            take(&chunk);
        }
        Ok(())
    }
}
