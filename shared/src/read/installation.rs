//! What tells the batches of this database from those of another installation.

use model::ids::ClaimToken;
use sha2::{Digest, Sha256};

use crate::error::StoreError;
use crate::store::Store;

const SUFFIX_BYTES: usize = 4;

/// The last bytes of each token of an installation. They come from the time of its first partition, so each copy of the database has them.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub struct TokenSuffix([u8; SUFFIX_BYTES]);

impl TokenSuffix {
    pub fn new_token(self) -> ClaimToken {
        let mut token = ClaimToken::random();
        let start = token.0.len() - SUFFIX_BYTES;
        token.0[start..].copy_from_slice(&self.0);
        token
    }

    pub fn ends(self, token: ClaimToken) -> bool {
        token.0.ends_with(&self.0)
    }
}

/// No partition is ever deleted.
const READ_FIRST_TIME: &str = "/* installation.read_first_time */ SELECT CAST(MIN(created_at) AS CHAR) FROM merge_partition";

pub async fn token_suffix(store: &Store) -> Result<TokenSuffix, StoreError> {
    let first: Option<(Option<String>,)> = store.first(READ_FIRST_TIME, ()).await?;
    let hash = Sha256::digest(first.and_then(|(time,)| time).unwrap_or_default());
    Ok(TokenSuffix([hash[0], hash[1], hash[2], hash[3]]))
}

const READ_SEAL_KEY: &str = "/* installation.read_seal_key */ SELECT secret FROM seal_key WHERE id = 1";

/// A migration has made it, and no function may change it. If its row is missing, it is empty, and no seal fits.
pub async fn seal_key(store: &Store) -> Result<String, StoreError> {
    Ok(store.first(READ_SEAL_KEY, ()).await?.unwrap_or_default())
}
