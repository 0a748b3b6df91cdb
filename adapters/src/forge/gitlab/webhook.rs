//! Decides whether a delivery comes from GitLab. No other code does.
//!
//! A secret of the form `whsec_<base64>` signs deliveries by the Standard Webhooks specification (GitLab from 19.1). Any other
//! secret is the shared token that GitLab sends with each delivery. Two secrets of either kind are valid while they are rotated.

pub mod event;
mod signature;

use reqwest::header::HeaderMap;
use sha2::{Digest, Sha256};
use subtle::{Choice, ConstantTimeEq};

use crate::config::Secret;
use crate::forge::webhook::only;
use crate::standard_webhooks::{KEY_PREFIX, SIGNATURE_HEADER, SigningKey};

pub const NOT_AUTHENTIC: &str = "the delivery has neither the webhook's secret in X-Gitlab-Token nor a valid signature from the last five \
    minutes; set the same secret in GitLab's webhook and in Muster's WEBHOOK_TOKEN, and check the clock. For Gitea, set FORGE=gitea";
const TOKEN_HEADER: &str = "x-gitlab-token";

/// The secrets that deliveries are checked against.
pub struct Secrets {
    tokens: Vec<Secret>,
    keys: Vec<SigningKey>,
}

impl Secrets {
    /// # Errors
    /// A signing secret is malformed; the sentence does not quote it.
    pub fn new(secrets: Vec<Secret>) -> Result<Self, String> {
        let (signing, tokens): (Vec<_>, Vec<_>) = secrets.into_iter().partition(|secret| secret.expose().starts_with(KEY_PREFIX));
        let keys: Option<Vec<_>> = signing.iter().map(|secret| SigningKey::parse(&secret.expose()[KEY_PREFIX.len()..])).collect();
        let keys = keys.ok_or_else(|| {
            format!("WEBHOOK_TOKEN has a signing secret that is not {KEY_PREFIX} and base64 of at least 16 bytes; copy it from GitLab's webhook again")
        })?;
        Ok(Self { tokens, keys })
    }

    /// `now`: seconds since 1970. The time of a signed delivery may be up to five minutes earlier or later.
    pub fn vouch_for(&self, headers: &HeaderMap, body: &[u8], now: i64) -> bool {
        self.know_the_token_of(headers) || signature::is_signed(headers, body, &self.keys, now)
    }

    pub fn may_accept(&self, headers: &HeaderMap) -> bool {
        self.know_the_token_of(headers) || (!self.keys.is_empty() && headers.contains_key(SIGNATURE_HEADER))
    }

    /// Compares the digest of the given token with the digests of all secrets. So the duration shows nothing about the secrets, not even
    /// their length.
    fn know_the_token_of(&self, headers: &HeaderMap) -> bool {
        let Some(given) = only(headers, TOKEN_HEADER) else { return false };
        let given = Sha256::digest(given);
        let matches = self.tokens.iter().map(|token| Sha256::digest(token.expose()).ct_eq(&given));
        matches.fold(Choice::from(0), |any, one| any | one).into()
    }
}

#[cfg(test)]
mod tests {
    #![allow(clippy::unwrap_used)]
    use reqwest::header::HeaderValue;

    use super::*;

    fn secrets(of: &[&str]) -> Secrets {
        Secrets::new(of.iter().map(|secret| Secret::new(*secret)).collect()).unwrap()
    }

    fn bears(given: &[&'static str], tokens: &[&str]) -> bool {
        let mut headers = HeaderMap::new();
        for value in given {
            headers.append(TOKEN_HEADER, HeaderValue::from_static(value));
        }
        secrets(tokens).vouch_for(&headers, b"{}", 0)
    }

    #[test]
    fn both_secrets_are_valid_during_a_rotation() {
        assert!(bears(&["old"], &["old", "new"]) && bears(&["new"], &["old", "new"]) && bears(&["old"], &["old"]));
        for wrong in [&[][..], &[""], &["ol"], &["oldx"], &["OLD"], &["old,new"], &["old", "old"]] {
            assert!(!bears(wrong, &["old", "new"]), "{wrong:?}");
        }
        assert!(!bears(&[""], &[]), "without a secret nothing is authentic");
    }

    const SIGNING: &str = "whsec_MDEyMzQ1Njc4OTAxMjM0NTY3ODkwMTIzNDU2Nzg5MDE=";

    #[test]
    fn a_signing_secret_is_not_accepted_as_a_token() {
        assert!(!bears(&[SIGNING], &[SIGNING]), "it signs; who sends it has seen it");
        assert!(bears(&["old"], &["old", SIGNING]), "a shared token holds while it is replaced by a signing secret");
        for wrong in ["whsec_", "whsec_!!!!", "whsec_c2hvcnQ="] {
            let error = Secrets::new(vec![Secret::new(wrong)]).err().unwrap();
            let secret = &wrong[KEY_PREFIX.len()..];
            assert!(error.contains("WEBHOOK_TOKEN") && (secret.is_empty() || !error.contains(secret)), "{error}");
        }
    }
}
